/** Runs exchanges in batches and checks the server's health after each batch. @module */
import { BusyThreadMonitor } from "./busy.ts";
import { type ExchangeResult, formatExchange, FuzzWorker, generateExchange } from "./exchange.ts";
import type { Resource } from "./kinds.ts";
import { checkLeaks, findMemoryGrowth } from "./leaks.ts";
import type { FuzzTarget } from "./server.ts";
import { NAMESPACES } from "./values.ts";

/** Number of concurrent exchanges. */
const CONCURRENCY = 12;

export interface FuzzOptions {
  server: FuzzTarget;
  resources: readonly Resource[];
  seed: number;
  /** Number of the first exchange. @default 0 */
  from?: number;
  count: number;
  /** Called after each batch with the findings so far. */
  progress?(findings: Findings): void;
  /** Number of faults after which the run stops. @default 5 */
  maxFaults?: number;
  /** Time within which the server must respond. @default 40_000 */
  responseTimeoutMs?: number;
  /** Number of exchanges between two health checks. @default 500 */
  batch?: number;
  /** Time within which the server must release the resources of disconnected clients. @default 10_000 */
  leakTimeoutMs?: number;
}

/** The results of a fuzz run. */
export interface Findings {
  exchanges: number;
  /** Number of responses by status code. */
  statuses: Record<string, number>;
  /** A description of each fault, with the exchange that caused it and a command to replay it. */
  faults: string[];
  /** The durations and numbers of the slowest exchanges. */
  slowest: { ms: number; n: number }[];
  /** Resident memory of the server after each batch, in MiB. */
  memory: number[];
  /** Live heap of the server after each batch, in MiB. */
  held: number[];
}

/** Creates the namespaces that the fuzzer writes to, and a separate one for the health checks. */
export async function createNamespaces({ client }: FuzzTarget): Promise<void> {
  for (const name of [...NAMESPACES.filter((n) => n !== "none"), HEALTH_NAMESPACE]) {
    const body = { apiVersion: "v1", kind: "Namespace", metadata: { name } };
    const { status, body: response } = await client.send("POST", "/api/v1/namespaces", body);
    if (status !== 201 && status !== 409) {
      throw new Error(`Cannot create the namespace ${name}: ${JSON.stringify(response)}`);
    }
  }
}

/** Runs the fuzzer. Server misbehavior is reported in the findings and never thrown. */
export async function fuzz(options: FuzzOptions): Promise<Findings> {
  const { server, resources, seed, count, from = 0, maxFaults = 5, batch = 500 } = options;
  const findings: Findings = { exchanges: 0, statuses: {}, faults: [], slowest: [], memory: [], held: [] };
  const files = await server.files();
  const workers = Array.from({ length: CONCURRENCY }, () => new FuzzWorker(server, options.responseTimeoutMs));
  const running = new Set<number>();
  /** Set when the fault limit is reached or the server has exited. */
  let stopped = false;
  const fault = (text: string) => {
    if (stopped) return;
    findings.faults.push(text);
    if (findings.faults.length >= maxFaults) stop();
  };
  const stop = () => {
    stopped = true;
    for (const worker of workers) worker.close();
  };
  /** Checks after a failure whether the server has exited. The exit status can arrive slightly later. */
  const checkExited = async () => {
    const inFlight = formatInFlight(seed, resources, running);
    const exitStatus = await server.waitForExit(1_000);
    if (exitStatus && !stopped) {
      fault(`the server ended with ${exitStatus}${inFlight}\n${server.faults().join("\n").slice(0, 4_000)}`);
      stop();
    }
    return exitStatus !== undefined;
  };
  const busy = new BusyThreadMonitor(server, (ms) => {
    fault(`the server sent no response during ${ms} ms of CPU time${formatInFlight(seed, resources, running)}`);
  });
  const runExchange = async (worker: FuzzWorker, n: number) => {
    const x = generateExchange(seed, n, resources);
    const result = await worker.run(x).catch((error): ExchangeResult => ({
      statuses: [],
      ms: 0,
      problem: error.message,
    }));
    if (stopped || (result.problem && result.statuses.length === 0 && await checkExited())) return;
    if (result.statuses.length > 0) busy.recordResponse();
    findings.exchanges++;
    for (const s of result.statuses) findings.statuses[s] = (findings.statuses[s] ?? 0) + 1;
    findings.slowest = [...findings.slowest, { ms: Math.round(result.ms), n }].sort((a, b) => b.ms - a.ms).slice(0, 5);
    if (result.problem) {
      fault(`${result.problem}\nexchange ${n}, replay with: ${replayCommand(seed, n)}\n${formatExchange(x)}`);
    }
  };
  /** Checks the server's log, normal operation and memory use. */
  const checkHealth = async (batchName: string) => {
    const lines = server.faults().slice(0, 8);
    if (lines.length > 0) fault(`the server logged errors during ${batchName}:\n${lines.join("\n")}`);
    if (stopped) return;
    try {
      await checkNormalOperation(server);
      busy.recordResponse();
      const memory = await server.memory();
      if (memory !== undefined) findings.memory.push(Math.round(memory));
      findings.held.push(Math.round(await server.liveHeapMiB() * 10) / 10);
      busy.recordResponse();
    } catch (error) {
      if (!await checkExited()) fault(`${(error as Error).message}, after ${batchName}`);
      return;
    }
    const grown = findMemoryGrowth(findings, batch);
    if (!grown) return;
    fault(`${grown}, after ${batchName}`);
    stop();
  };
  try {
    for (let next = from; next < from + count && !stopped;) {
      const last = Math.min(next + batch, from + count);
      const batchName = `exchanges ${next} to ${last - 1} of seed ${seed}`;
      await Promise.all(workers.map(async (worker) => {
        while (next < last && !stopped) {
          const n = next++;
          running.add(n);
          await runExchange(worker, n);
          running.delete(n);
        }
      }));
      if (!stopped) await checkHealth(batchName);
      options.progress?.(findings);
    }
  } finally {
    busy.stop();
    for (const worker of workers) worker.close();
  }
  if (findings.faults.length === 0) {
    await checkLeaks(server, files, options.leakTimeoutMs ?? 10_000).catch((error) =>
      findings.faults.push(error.message)
    );
  }
  return findings;
}

function replayCommand(seed: number, from: number, count = 1): string {
  return `deno run -A tests/external/clients/fuzz/main.ts --seed ${seed} --from ${from} --count ${count}`;
}

/** Lists the exchanges in flight, any of which may have caused a fault. */
function formatInFlight(seed: number, resources: readonly Resource[], running: ReadonlySet<number>): string {
  if (running.size === 0) return "";
  const numbers = [...running].sort((a, b) => a - b);
  const lines = numbers.map((n) => {
    const { user, violation, requests } = generateExchange(seed, n, resources);
    return `  ${n}: ${user}, ${violation ?? "valid framing"}, ${
      requests.map((q) => `${q.method} ${q.target.slice(0, 200)}`)
    }`;
  });
  const count = numbers.at(-1)! - numbers[0]! + 1;
  return `, with the exchanges below in flight. Replay with: ${replayCommand(seed, numbers[0]!, count)}\n${
    lines.join("\n")
  }`;
}

const HEALTH_NAMESPACE = "fuzz-normal";
/** More server-initiated writes than this between two client writes indicate a controller in a hot loop. */
const MAX_BACKGROUND_WRITES = 100;

/** Verifies that valid create, get, list, update, delete and watch requests work. @throws Error if one fails. */
export async function checkNormalOperation({ client }: FuzzTarget): Promise<void> {
  const base = `/api/v1/namespaces/${HEALTH_NAMESPACE}/configmaps`;
  const object = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "normal" }, data: { a: "1" } };
  const steps: [method: string, path: string, status: number, body?: unknown][] = [
    ["POST", base, 201, object],
    ["GET", `${base}/normal`, 200],
    ["GET", base, 200],
    ["PUT", `${base}/normal`, 200, { ...object, data: { a: "2" } }],
    ["DELETE", `${base}/normal`, 200],
  ];
  let from = "";
  let until = "";
  for (const [method, path, status, body] of steps) {
    const response = await client.send(method, path, body).catch((error) => ({ status: 0, body: error.message }));
    if (response.status !== status) {
      throw new Error(`A normal ${method} ${path} returned ${response.status} ${JSON.stringify(response.body)}`);
    }
    if (method === "POST") from = response.body.metadata.resourceVersion;
    if (method === "PUT") until = response.body.metadata.resourceVersion;
  }
  const others = Number(until) - Number(from) - 1;
  if (others > MAX_BACKGROUND_WRITES) {
    throw new Error(`The server performed ${others} writes without any client request`);
  }
  const signal = AbortSignal.timeout(30_000);
  const seen: string[] = [];
  try {
    for await (const line of client.lines(`${base}?watch=true&resourceVersion=${from}&timeoutSeconds=20`, signal)) {
      seen.push(JSON.parse(line).type);
      if (seen.length === 2) break;
    }
  } catch (error) {
    // For a rejected watch, the client throws the response instead of an Error.
    const cause = error instanceof Error ? error.message : JSON.stringify(error);
    throw new Error(`A normal watch from ${from} failed after ${seen.length} events: ${cause}`);
  }
  if (seen.join() !== "MODIFIED,DELETED") {
    throw new Error(`A normal watch delivered ${seen.join()} instead of MODIFIED,DELETED`);
  }
}
