/** Runs clients against API server processes while injecting faults, then checks the recorded history. @module */
import { Buffer } from "node:buffer";
import { join } from "node:path";
import { checkHistory, type History } from "../history/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { freePort } from "../../support/base/ports.ts";
import { SmallDisk } from "./disk.ts";
import { EtcdUnderTest } from "./etcd.ts";
import { HttpClient } from "./http.ts";
import { type Fault, planFaults, runNemesis } from "./nemesis.ts";
import { RESOURCES } from "./objects.ts";
import { TcpProxy } from "../../support/base/tcp_proxy.ts";
import { Recorder } from "./recorder.ts";
import { ServerProcess } from "./server_process.ts";
import { Watcher } from "./watcher.ts";
import { Workload } from "./workload.ts";

export interface RunOptions {
  seed: number;
  storage: "sqlite" | "etcd";
  /** The name of a deliberate server bug from faulty_server.ts. */
  plant?: string;
  /** The number of faults to inject. @default 5 */
  faults?: number;
}

/** The violations and statistics of a run. */
export interface RunResult {
  violations: string[];
  operations: number;
  unknown: number;
  events: number;
  resumed: number;
  expired: number;
  faults: Fault[];
  /** The number of API server processes that shared the store. */
  servers: number;
  /** The number of etcd members, or 0 for SQLite. */
  members: number;
  /** The file system used for disk-full faults. It is "none" for etcd, or if no tmpfs could be mounted. */
  disk: "tmpfs" | "none";
  history: History;
}

const CLIENTS = 6;
/** A run is aborted if no write is acknowledged for the first duration, or if it exceeds the second. */
const STALL_TIMEOUT_MS = 60_000;
const RUN_TIMEOUT_MS = 300_000;

/** Performs one fault injection run and cleans up its processes and files. */
export async function run(options: RunOptions): Promise<RunResult> {
  const disk = await SmallDisk.make(24);
  const cleanups: (() => Promise<unknown> | unknown)[] = [() => disk.remove()];
  try {
    return await execute(options, disk, cleanups);
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup();
  }
}

async function execute(options: RunOptions, disk: SmallDisk, cleanups: (() => unknown)[]): Promise<RunResult> {
  const encryptionConfig = (options.seed >> 1) % 2 === 0 && !options.plant
    ? await writeEncryptionConfig(disk.folder)
    : undefined;
  const members = (options.seed % 5 === 4 || options.seed % 20 === 10) && !options.plant ? 3 : 1;
  const etcd = options.storage === "etcd" ? await EtcdUnderTest.start(members) : undefined;
  if (etcd) cleanups.push(() => etcd.stop());
  const servers: ServerProcess[] = [];
  cleanups.push(() => Promise.all(servers.map((s) => s.kill())));
  const useTwoServers = etcd !== undefined && options.seed % 5 < 2 && !options.plant;
  for (let i = 0; i < (useTwoServers ? 2 : 1); i++) {
    const server = new ServerProcess({
      // The servers share a data directory so that clients can use the same certificates with both.
      dataDir: disk.folder,
      port: await freePort(),
      storage: etcd?.storage ?? `sqlite:${join(disk.folder, "convoy.db")}`,
      // Some runs retain so little history that disconnected watches have to relist.
      history: options.seed % 3 === 0 ? 100 : 20_000,
      ...(encryptionConfig ? { encryptionConfig } : {}),
      ...(options.plant ? { plant: options.plant } : {}),
    });
    servers.push(server);
    if (!await server.start()) throw new Error(`The server failed to start: ${server.errors}`);
  }
  const credentials = await servers[0]!.credentials();
  const proxies = await Promise.all([0, 1, 2].map((n) => TcpProxy.start(servers[n % servers.length]!.options.port)));
  cleanups.push(() => Promise.all(proxies.map((p) => p.close())));
  const clients: HttpClient[] = [];
  const client = (n: number) => {
    const proxy = proxies[n % proxies.length]!;
    const httpClient = new HttpClient(credentials, () => proxy.port, (port) => proxy.unreached(port));
    clients.push(httpClient);
    return httpClient;
  };
  cleanups.push(() => clients.forEach((c) => c.close()));
  const recorder = new Recorder();
  const watchers = RESOURCES.flatMap((resource, i) => [
    new Watcher({ number: 100 + i, resource, streaming: false, selecting: false }, client(i), recorder),
    new Watcher({ number: 110 + i, resource, streaming: true, selecting: false }, client(i + 1), recorder),
    new Watcher({ number: 120 + i, resource, streaming: i === 1, selecting: true }, client(i + 2), recorder),
  ]);
  watchers.forEach((w) => w.start());
  cleanups.push(() => Promise.all(watchers.map((w) => w.stop())));

  let stopped = false;
  cleanups.push(() => void (stopped = true));
  const workloads = Array.from({ length: CLIENTS }, (_, n) => new Workload(n, client(n), recorder, options.seed, 3));
  const plan = options.plant
    ? [{ after: 700, kind: "kill", for: 1, proxy: 0 } satisfies Fault]
    : planFaults(options.seed, options.faults ?? 5, {
      disk: disk.mounted && !etcd,
      etcd: !!etcd,
      members,
      shortHistory: options.seed % 3 === 0,
    });
  let stage = "startup";
  let seen = { written: -1, at: 0 };
  const startedAt = performance.now();
  const stuck = Promise.withResolvers<never>();
  // Detect a stall by the absence of acknowledged writes, so that a slow machine does not fail the run.
  const watchdog = setInterval(() => {
    const now = performance.now();
    if (recorder.written !== seen.written) seen = { written: recorder.written, at: now };
    if (now - seen.at < STALL_TIMEOUT_MS && now - startedAt < RUN_TIMEOUT_MS) return;
    const errors = servers.map((s) => s.errors.slice(-500)).join("; ");
    stuck.reject(
      new Error(
        `The run timed out at ${stage}: ${recorder.count} operations, ${recorder.written} acknowledged writes; ${errors}`,
      ),
    );
  }, 1_000);
  const working = Promise.all(workloads.map((w) => w.run(() => stopped)));
  try {
    await Promise.race([
      runNemesis(
        plan,
        { servers, disk, proxies, ...(etcd ? { etcd } : {}) },
        recorder,
        (fault) => stage = JSON.stringify(fault),
      ).then(() => {
        stage = "the final operations";
        return recorder.waitForOperations(recorder.count + 100);
      }),
      stuck.promise,
    ]);
  } finally {
    clearInterval(watchdog);
    stopped = true;
  }
  await working;

  // Restart the servers so that no request is still in flight when the final state is read.
  for (const server of servers) {
    await server.kill();
    if (!await server.start()) throw new Error(`The server failed to restart after the last fault: ${server.errors}`);
  }
  const last = new Workload(99, client(0), recorder, options.seed, 1);
  for (const resource of RESOURCES) await last.writeSentinel(resource);
  for (const resource of RESOURCES) await last.list(resource, false, () => false, true);
  const finalRevisions = new Map(recorder.history.final.map((l) => [l.scope, l.items.get(`${l.scope}mark`)!.revision]));
  const violations: string[] = [];
  await eventually(
    () => watchers.every((w) => w.cursor >= finalRevisions.get(`${w.options.resource.plural}/`)!),
    { timeout: 30_000, on: "all watches to reach the final write" },
  ).catch(() => violations.push("watch-complete: at least one watch never received the final write"));
  await Promise.all(watchers.map((w) => w.stop()));
  // All resources share one revision counter, so compare each watch at the last write to its own resource.
  for (const list of recorder.history.final) {
    recorder.history.lists.push({ ...list });
    list.revision = finalRevisions.get(list.scope)!;
  }
  violations.push(...recorder.unexpected, ...checkHistory(recorder.history).map((v) => `${v.rule}: ${v.message}`));
  const entries = recorder.history.watches.flatMap((w) => w.entries);
  return {
    violations,
    operations: recorder.count,
    unknown: recorder.history.operations.filter((x) => x.outcome === "unknown").length,
    events: entries.filter((e) => e.entry === "event").length,
    resumed: entries.filter((e) => e.entry === "resumed").length,
    expired: entries.filter((e) => e.entry === "expired").length,
    faults: plan,
    servers: servers.length,
    members: etcd ? members : 0,
    disk: disk.mounted && !etcd ? "tmpfs" : "none",
    history: recorder.history,
  };
}

async function writeEncryptionConfig(folder: string): Promise<string> {
  const file = join(folder, "encryption.yaml");
  await Deno.writeTextFile(
    file,
    `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets, renders.convoy.kumodo.io]
  providers: [{aesgcm: {keys: [{name: k1, secret: "${Buffer.alloc(32, 7).toString("base64")}"}]}}]
`,
    { mode: 0o600 },
  );
  return file;
}
