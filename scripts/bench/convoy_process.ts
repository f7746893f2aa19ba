/** Runs the benchmarks' child processes and measures their resource usage. @module */
import { join } from "node:path";
import { bundleCommand, convoyCommand } from "../../cli/common/self.ts";
import {
  createKubeClient,
  type KubeClient,
  kubeconfigFileTransport,
  type Transport,
} from "../../shared/kube/client/mod.ts";
import { goProgram } from "../../tests/external/kube/binaries.ts";
import { buildBundle, DIST } from "../build/bundle.ts";
import { SPLIT_BUNDLE } from "../build/split_bundle.ts";

export interface MeasuredProcess {
  pid: number;
  /** The JSON line that the process printed when it became ready. */
  ready: Record<string, unknown>;
  /** Sends SIGTERM and waits for the process to exit. */
  stop(): Promise<void>;
}

/** Starts a program that prints one line of JSON when it is ready. @throws Error if it exits before that */
export async function startMeasured(
  command: readonly string[],
  env: Record<string, string> = {},
): Promise<MeasuredProcess> {
  const [program, ...args] = command;
  const child = new Deno.Command(program!, { args, env, stdin: "null", stdout: "piped", stderr: "inherit" }).spawn();
  const stop = async () => {
    try {
      child.kill("SIGTERM");
    } catch { /* The process has already exited. */ }
    await child.status;
  };
  try {
    return { pid: child.pid, ready: await readReadyLine(child.stdout), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function readReadyLine(stream: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<Record<string, unknown>> {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  while (!text.includes("\n")) {
    const { value, done } = await reader.read();
    if (done) throw new Error("Cannot measure the process: it exited before it was ready");
    text += value;
  }
  void (async () => {
    while (!(await reader.read()).done);
  })();
  return JSON.parse(text.split("\n")[0]!);
}

/** A Convoy process that runs the API server with its own storage. */
export interface ConvoyProcess extends MeasuredProcess {
  client: KubeClient;
  transport: Transport;
  metrics(): Promise<Samples>;
}

let bundle: Promise<string> | undefined;

/** Builds the split bundle once and returns its command. The npm package and the image run it. */
export async function packagedCommand(): Promise<string[]> {
  await (bundle ??= buildBundle());
  return bundleCommand(join(DIST, SPLIT_BUNDLE));
}

/**
 * Starts Convoy with default worker counts and data in `dir`.
 * @param inspect the V8 inspector's `HOST:PORT`. Convoy then runs from source, so that profiles name its files.
 * @param command starts another build of Convoy
 */
export async function startConvoy(
  dir: string,
  inspect?: string,
  env: Record<string, string> = {},
  flags = ["--role=all"],
  command?: string[],
): Promise<ConvoyProcess> {
  const [program, verb, ...rest] = inspect ? convoyCommand() : command ?? await packagedCommand();
  const started = await startMeasured([
    ...[program!, verb!, ...(inspect ? [`--inspect=${inspect}`] : []), ...rest],
    ...["run", ...flags, "--listen=127.0.0.1:0", `--data-dir=${join(dir, "data")}`],
    ...["--allow-file-repositories", "--log-level=error"],
  ], env);
  const { kubeconfig, metrics } = started.ready as { kubeconfig: string; metrics: string };
  const transport = await kubeconfigFileTransport(kubeconfig);
  const client = createKubeClient(transport);
  return {
    ...started,
    client,
    transport,
    metrics: async () => new Samples(await (await fetch(`http://${metrics}/metrics`)).text()),
    async stop() {
      client.close();
      await started.stop();
    },
  };
}

/** Metrics parsed from the Prometheus text format. */
export class Samples {
  readonly #samples: { name: string; labels: Record<string, string>; value: number }[] = [];

  constructor(text: string) {
    for (const line of text.split("\n")) {
      const match = /^([a-z_]+)(?:\{(.*)\})? (\S+)$/.exec(line);
      if (!match) continue;
      const labels = Object.fromEntries([...(match[2] ?? "").matchAll(/(\w+)="([^"]*)"/g)].map((m) => [m[1], m[2]]));
      this.#samples.push({ name: match[1]!, labels, value: Number(match[3]) });
    }
  }

  /** Sums the samples of a metric whose labels match. @throws Error if the metric does not exist */
  sum(name: string, matches: (labels: Record<string, string>) => boolean = () => true): number {
    const found = this.#samples.filter((s) => s.name === name);
    if (found.length === 0) throw new Error(`Metric ${name} not found`);
    return found.filter((s) => matches(s.labels)).reduce((sum, s) => sum + s.value, 0);
  }

  /** Sums the samples of a metric by a key. Samples without a key are omitted. */
  sumBy(name: string, keyOf: (labels: Record<string, string>) => string | undefined): Map<string, number> {
    const sums = new Map<string, number>();
    for (const sample of this.#samples) {
      const key = sample.name === name ? keyOf(sample.labels) : undefined;
      if (key !== undefined) sums.set(key, (sums.get(key) ?? 0) + sample.value);
    }
    return sums;
  }
}

/** Returns the current and peak resident memory (MiB) and CPU time (seconds) of a process and its children. */
export async function readUsage(pid: number): Promise<{ rss: number; peak: number; cpu: number; childCpu: number }> {
  const status = await Deno.readTextFile(`/proc/${pid}/status`);
  const mib = (field: string) => Number(new RegExp(`^${field}:\\s+(\\d+) kB`, "m").exec(status)?.[1] ?? 0) / 1024;
  const stat = await Deno.readTextFile(`/proc/${pid}/stat`);
  // The process name may contain spaces, so parsing starts after it, at field 3. Fields 14 to 17 are the user and
  // system time of the process and of its exited children.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ").map(Number);
  let rss = mib("VmRSS");
  const children = await Deno.readTextFile(`/proc/${pid}/task/${pid}/children`).catch(() => "");
  for (const child of children.split(" ").filter(Boolean)) {
    rss += (await readUsage(Number(child)).catch(() => ({ rss: 0 }))).rss;
  }
  const childCpu = (fields[13]! + fields[14]!) / 100;
  return { rss, peak: Math.max(rss, mib("VmHWM")), cpu: (fields[11]! + fields[12]!) / 100 + childCpu, childCpu };
}

/** Returns the resident memory of a process without its children, in MiB. */
export async function readRss(pid: number): Promise<number> {
  const status = await Deno.readTextFile(`/proc/${pid}/status`);
  return Number(/^VmRSS:\s+(\d+)/m.exec(status)![1]) / 1024;
}

/** Runs a program in tests/external/kube that reads and prints JSON. */
export async function runGoProgram<T>(name: "loadgen" | "smdbench", input: unknown, errorPrefix: string): Promise<T> {
  const child = new Deno.Command(await goProgram(name), { stdin: "piped", stdout: "piped", stderr: "piped" }).spawn();
  await Response.json(input).body!.pipeTo(child.stdin);
  const { code, stdout, stderr } = await child.output();
  if (code !== 0) throw new Error(`${errorPrefix}: ${new TextDecoder().decode(stderr).slice(0, 2000)}`);
  return JSON.parse(new TextDecoder().decode(stdout));
}

export const wait = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Waits until a counter has not changed for `stableMs`, or until `timeoutMs` has passed. */
export async function waitUntilStable(
  read: () => Promise<number>,
  stableMs: number,
  timeoutMs = Infinity,
): Promise<void> {
  let last = -1;
  let since = performance.now();
  for (const end = since + timeoutMs; performance.now() < Math.min(since + stableMs, end); await wait(500)) {
    const value = await read();
    if (value !== last) [last, since] = [value, performance.now()];
  }
}
