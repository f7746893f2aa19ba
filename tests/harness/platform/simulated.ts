/** A platform with simulated clusters, sources in memory and virtual time. Only servers on 127.0.0.1 get real requests. @module */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { inProcessTransport } from "../../../apiserver/generic/mod.ts";
import { SimCluster } from "../../../apiserver/simcluster/cluster.ts";
import { HttpSession } from "../../../shared/base/net/mod.ts";
import { type Clock, silentLogger } from "../../../shared/base/runtime/mod.ts";
import { Http1Agent } from "../../../shared/kube/client/http/http1.ts";
import type { Transport } from "../../../shared/kube/client/mod.ts";
import { runWithClock } from "../run_convoy.ts";
import { MemorySources } from "./memory_sources.ts";
import { patch } from "./patch.ts";
import { GIT_HOST_PATH, type Platform, type TargetCluster } from "./platform.ts";
import { ADMIN, connectSimCluster } from "./sim_cluster.ts";
import { VirtualTime } from "./virtual_time.ts";

type ClusterOptions = Partial<Pick<ConstructorParameters<typeof SimCluster>[0], "delays" | "children" | "nodes">>;
type SimulatedTarget = TargetCluster & { sim: SimCluster };

export interface SimulatedPlatform extends Platform {
  time: VirtualTime;
  clusters: Record<string, SimulatedTarget>;
}

interface SimulatedOptions {
  cluster?: ClusterOptions;
  /** The administrator who runs all commands. The credentials of a kubeconfig have no effect. @default "admin" */
  cliUser?: string;
  /** Runs the engine for equal jobs again, so that a chart's random values differ. @default false */
  repeatsRenders?: boolean;
  /**
   * Whether intervals vary. Their random numbers are seeded, but the order of real file accesses decides which timer gets
   * which number. A scenario that checks the state after a fixed time must turn this off.
   * @default true
   */
  hasJitter?: boolean;
}

/** The path selects the server, and no request leaves the process. */
function formatKubeconfig(name: string): string {
  return JSON.stringify({
    "current-context": name,
    contexts: [{ name, context: { cluster: name, user: name } }],
    clusters: [{ name, cluster: { server: `http://servers.invalid/${name}` } }],
    users: [{ name, user: {} }],
  });
}

export async function startSimulatedCluster(
  name: string,
  clock: Clock,
  stack: AsyncDisposableStack,
  options: ClusterOptions = {},
): Promise<SimulatedTarget> {
  const cluster = new SimCluster({
    name,
    clock,
    logger: silentLogger,
    delays: { ready: 1500, job: 2000, bind: 300, address: 800 },
    children: true,
    nodes: 1,
    kubeconfig: () => formatKubeconfig(name),
    ...options,
  });
  stack.defer(() => cluster.close());
  return {
    sim: cluster,
    client: await cluster.client(),
    connect: () => connectSimCluster(() => cluster),
    kubeconfig: formatKubeconfig(name),
    crash: (names) => cluster.faults.set({ crash: names.map((name) => ({ name })) }),
  };
}

/** Serves the requests for the proxy of any Service. */
function addServiceProxy(inner: Transport, serve: (url: URL) => Response | undefined): Transport {
  return {
    ...inner.server && { server: inner.server },
    close: () => inner.close(),
    async request(request) {
      const [, path] = /\/services\/[^/]+\/proxy(\/.*)$/.exec(request.path) ?? [];
      const response = path && serve(new URL(path, "http://service.invalid"));
      if (!response) return await inner.request(request);
      const text = await response.text();
      return {
        status: response.status,
        headers: Object.fromEntries(response.headers),
        text: async () => text,
        async *lines() {
          yield text;
        },
      };
    },
  };
}

/** Reads the body, so that time stands still until it has arrived. */
async function bufferBody(response: Response): Promise<Response> {
  const body = response.body && await response.bytes();
  return Object.defineProperty(new Response(body, response), "url", { value: response.url });
}

/** Replaces global functions until it is disposed, so only one can exist at a time. */
export async function startSimulatedPlatform(
  names: readonly string[],
  usesRegistries: boolean,
  options: SimulatedOptions = {},
): Promise<SimulatedPlatform> {
  const stack = new AsyncDisposableStack();
  // The artifact store syncs every file, which is slow on a disk.
  const dir = await Deno.makeTempDir({ prefix: "convoy-whole-", ...existsSync("/dev/shm") && { dir: "/dev/shm" } });
  stack.defer(() => Deno.remove(dir, { recursive: true }));
  const time = stack.use(new VirtualTime(options.repeatsRenders, options.hasJitter));
  stack.defer(() => time.settle());
  const receiver: Platform["receiver"] = { url: "http://receiver.invalid", requests: [] };
  stack.use(patch(HttpSession.prototype, "send", (send) =>
    async function (this: HttpSession, url, request) {
      if (url.hostname === "127.0.0.1") return await time.track(send.call(this, url, request).then(bufferBody));
      if (url.pathname.startsWith(GIT_HOST_PATH)) {
        return await time.track(receiver.serveGitHost!(new Request(url, request as RequestInit)));
      }
      const response = receiver.serveCheck?.(url);
      if (response) return response;
      receiver.requests.push({ path: url.pathname, text: String(request?.body) });
      return new Response(null, { status: 204 });
    }));
  const started = names.map(async (name) => {
    const cluster = await startSimulatedCluster(name, time.clock, stack, options.cluster);
    const connect = (): Transport => addServiceProxy(cluster.connect(), (url) => receiver.serveCheck?.(url, name));
    return [name, { ...cluster, connect }] as const;
  });
  const clusters = Object.fromEntries(await Promise.all(started));
  return {
    time,
    clock: time.hostClock,
    lagMs: 0,
    dir,
    clusters,
    sources: new MemorySources(usesRegistries),
    receiver,
    async connectCli(server, wrap = (hub) => hub) {
      const file = join(dir, "kubeconfig");
      await Deno.writeTextFile(file, formatKubeconfig("hub"));
      const hub = wrap(inProcessTransport(server.handler, { ...ADMIN, name: options.cliUser ?? ADMIN.name }));
      stack.use(patch(Http1Agent.prototype, "request", () => (request) => {
        const [, name, path] = /^\/([\w-]+)(.*)$/.exec(request.path)!;
        const transport = name === "hub" ? hub : clusters[name!]!.connect();
        return time.sendForCommand(() => transport.request({ ...request, path: path! }));
      }));
      return (args, answer) => time.runCommand((clock) => runWithClock(clock, [...args, "--kubeconfig", file], answer));
    },
    settle: () => time.settle(),
    advance: (ms) => time.advance(ms),
    noteActivity: () => void time.activity++,
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
