/**
 * Plans and injects the faults of a run (the "nemesis" in Jepsen's terms). A seed makes the plan reproducible.
 * @module
 */
import { Random } from "../history/random.ts";
import type { SmallDisk } from "./disk.ts";
import type { ProxyMode, TcpProxy } from "../../support/base/tcp_proxy.ts";
import type { Recorder } from "./recorder.ts";
import type { ServerProcess } from "./server_process.ts";

/** One fault in the plan of a run. */
export interface Fault {
  /** The number of operations between the end of the previous fault and the start of this one. */
  after: number;
  kind:
    | "kill"
    | "pause"
    | "disk-full"
    | "disk-full-kill"
    | "cut"
    | "half-close"
    | "hold"
    | "delay"
    | "refuse"
    | "away"
    | "kill-etcd"
    | "kill-both"
    | "pause-etcd"
    | "cut-etcd"
    | "hold-etcd"
    | "mute-etcd"
    | "refuse-etcd"
    | "compact-etcd"
    | "kill-leader"
    | "pause-leader";
  /** The duration in completed operations, or in acknowledged writes for `away` and `compact-etcd`. */
  for: number;
  /** The index of the affected client proxy. */
  proxy: number;
}

/** Controls an etcd cluster and the connections to it. */
export interface EtcdControl {
  kill(): Promise<void>;
  start(): Promise<void>;
  signal(signal: Deno.Signal): void;
  /** Compacts the history up to the current revision. */
  compact(): Promise<void>;
  /** Returns the current leader of the cluster. */
  leader(): Promise<Pick<EtcdControl, "kill" | "start" | "signal">>;
  proxy: { drop(): void; setMode(withProxyMode: ProxyMode): void };
}

/** The components into which faults can be injected. */
export interface FaultTargets {
  /** The API servers. Some etcd runs have two, with the clients distributed between them. */
  servers: ServerProcess[];
  disk: SmallDisk;
  proxies: TcpProxy[];
  etcd?: EtcdControl;
}

/** Plans `count` random faults. Every plan includes a kill, and may include a full disk if the disk can be filled. */
export function planFaults(
  seed: number,
  count: number,
  options: { disk: boolean; etcd: boolean; members: number; shortHistory: boolean },
): Fault[] {
  const random = new Random(seed ^ 0x5eed);
  const kinds: Fault["kind"][] = ["kill", "kill", "pause", "cut", "half-close", "hold", "delay", "refuse"];
  if (options.disk) kinds.push("disk-full", "disk-full-kill");
  const etcdKinds: Fault["kind"][] = [
    "kill-etcd",
    "kill-both",
    "pause-etcd",
    "cut-etcd",
    "hold-etcd",
    "mute-etcd",
    "refuse-etcd",
  ];
  if (options.members > 1) etcdKinds.push("kill-leader", "kill-leader", "pause-leader", "pause-leader", "pause-leader");
  if (options.etcd) kinds.push(...etcdKinds, "compact-etcd");
  const plan: Fault[] = [];
  for (let i = 0; i < count; i++) {
    plan.push({
      after: random.between(60, 160),
      kind: i === 0
        ? "kill"
        : i === 1 && options.disk && random.chance(0.5)
        ? "disk-full"
        : options.etcd && i < 3
        ? random.pick(etcdKinds)
        : random.pick(kinds),
      for: random.between(4, 10),
      proxy: random.below(3),
    });
  }
  // With a short history, disconnect some clients for long enough that their watches must relist.
  if (options.shortHistory && options.etcd) {
    plan.push({ after: 20, kind: "compact-etcd", for: 100, proxy: random.below(3) });
  } else if (options.shortHistory) plan.push({ after: 20, kind: "away", for: 150, proxy: random.below(3) });
  return plan;
}

/** Injects the planned faults in order. All of them have been reverted when the promise resolves. */
export async function runNemesis(
  plan: readonly Fault[],
  targets: FaultTargets,
  recorder: Recorder,
  onFault: (fault: Fault) => void = () => {},
): Promise<void> {
  for (const fault of plan) {
    onFault(fault);
    await recorder.waitForOperations(recorder.count + fault.after);
    await injectFault(fault, targets, recorder);
  }
}

async function injectFault(fault: Fault, targets: FaultTargets, recorder: Recorder): Promise<void> {
  const waitForOperations = (n = fault.for) => recorder.waitForOperations(recorder.count + n);
  const proxy = targets.proxies[fault.proxy]!;
  const server = targets.servers[fault.proxy % targets.servers.length]!;
  const withProxyMode = async (
    p: { drop(): void; setMode(withProxyMode: ProxyMode): void },
    m: ProxyMode,
    n?: number,
  ) => {
    p.setMode(m);
    await waitForOperations(n);
    p.setMode("pass");
    p.drop();
  };
  // Some faults last long enough for the server's etcd request to time out and be retried.
  const longer = fault.for % 3 === 0 ? fault.for * 5 : fault.for;
  switch (fault.kind) {
    case "kill":
      await server.kill();
      return await restart(server);
    case "pause":
      server.signal("SIGSTOP");
      await waitForOperations();
      return server.signal("SIGCONT");
    case "disk-full":
      targets.disk.fill();
      await waitForOperations();
      return await targets.disk.free();
    case "disk-full-kill":
      targets.disk.fill();
      await waitForOperations();
      await server.kill();
      // The server may fail to start on a full disk, but it must start once space is available.
      if (await server.start()) return await targets.disk.free();
      await server.kill();
      await targets.disk.free();
      return await restart(server);
    case "cut":
      return proxy.drop();
    case "half-close":
      proxy.halfClose(fault.for % 2 === 0 ? "client" : "server");
      await waitForOperations();
      return proxy.drop();
    case "hold":
      return await withProxyMode(proxy, "hold");
    case "delay":
      return await withProxyMode(proxy, { delayMs: 30 }, fault.for * 4);
    case "refuse":
      proxy.mode = "refuse";
      proxy.drop();
      await waitForOperations();
      proxy.mode = "pass";
      return;
    case "away":
      proxy.mode = "refuse";
      proxy.drop();
      await recorder.waitForWrites(recorder.written + fault.for);
      proxy.mode = "pass";
      return;
    case "kill-etcd":
      await targets.etcd!.kill();
      await waitForOperations();
      return await targets.etcd!.start();
    case "kill-both":
      await Promise.all([targets.etcd!.kill(), ...targets.servers.map((s) => s.kill())]);
      await targets.etcd!.start();
      await Promise.all(targets.servers.map(restart));
      return;
    case "pause-etcd":
      targets.etcd!.signal("SIGSTOP");
      await waitForOperations(longer);
      return targets.etcd!.signal("SIGCONT");
    case "cut-etcd":
      return targets.etcd!.proxy.drop();
    case "hold-etcd":
      return await withProxyMode(targets.etcd!.proxy, "hold", longer);
    case "mute-etcd":
      // etcd applies the writes, but the server never receives the responses.
      targets.etcd!.proxy.setMode("mute");
      await waitForOperations();
      targets.etcd!.proxy.drop();
      targets.etcd!.proxy.setMode("pass");
      return;
    case "refuse-etcd":
      targets.etcd!.proxy.drop();
      return await withProxyMode(targets.etcd!.proxy, "refuse");
    case "kill-leader": {
      const leader = await targets.etcd!.leader();
      await leader.kill();
      await waitForOperations(longer);
      return await leader.start();
    }
    case "pause-leader": {
      // When the member resumes, it still considers itself the leader although another one has been elected.
      const leader = await targets.etcd!.leader();
      leader.signal("SIGSTOP");
      await waitForOperations(longer * 2);
      return leader.signal("SIGCONT");
    }
    case "compact-etcd":
      // While clients are disconnected, discard both etcd's history and the server's cached history.
      proxy.mode = "refuse";
      proxy.drop();
      await recorder.waitForWrites(recorder.written + fault.for);
      await targets.etcd!.compact();
      await server.kill();
      proxy.mode = "pass";
      return await restart(server);
  }
}

/**
 * Restarts a server.
 * @throws Error with the server's stderr if it fails, for example because a kill corrupted the store.
 */
async function restart(server: ServerProcess): Promise<void> {
  if (await server.start()) return;
  throw new Error(`The server failed to restart: ${server.errors.slice(-1500)}`);
}
