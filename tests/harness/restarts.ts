/**
 * Restarts the Release and ReleaseSet controllers around each change that a scenario makes, to show that no result depends
 * on their caches. `CONVOY_RESTART=before` restarts them before the change, and `CONVOY_RESTART=down` makes the change while
 * they are stopped.
 *
 * @module
 */
import { releaseRole } from "../../controllers/release/mod.ts";
import { releaseSetRole } from "../../controllers/releaseset/mod.ts";
import type { KubeClient, Transport, TransportRequest } from "../../shared/kube/client/mod.ts";
import { getTestTime } from "../support/base/test_time.ts";

export const RESTART_MODE = Deno.env.get("CONVOY_RESTART") || undefined;
if (RESTART_MODE && RESTART_MODE !== "before" && RESTART_MODE !== "down") {
  throw new Error(`CONVOY_RESTART must be "before" or "down", not "${RESTART_MODE}"`);
}

/** Stops a controller. Resolves to a function that starts it again. */
export type StopController = () => Promise<() => Promise<void> | void>;

const running = new Set<() => Promise<void>>();
const starts = new Map<string, number>();
let resumed: Promise<unknown> = Promise.resolve();

for (const role of RESTART_MODE ? [releaseRole, releaseSetRole] : []) {
  const { run } = role;
  role.run = async (ctx) => {
    while (!ctx.signal.aborted) {
      starts.set(role.name, countStarts(role.name) + 1);
      const abort = new AbortController();
      const done = run({ ...ctx, signal: AbortSignal.any([ctx.signal, abort.signal]) });
      const stop = () => (abort.abort(), done);
      const forget = () => running.delete(stop);
      running.add(stop);
      ctx.signal.addEventListener("abort", forget);
      await done.finally(forget);
      await resumed;
    }
  };
}

/** Returns how often a restart mode has started the role in this process. */
export function countStarts(role: string): number {
  return starts.get(role) ?? 0;
}

/** Stops every Release and ReleaseSet controller of this process. */
const stopRoles: StopController = async () => {
  const gate = Promise.withResolvers<void>();
  resumed = Promise.all([resumed, gate.promise]);
  // A controller gives its reconciles some time to finish.
  await getTestTime().passUntil(Promise.all([...running].map((stop) => stop())));
  return () => {
    gate.resolve();
    return new Promise((resolve) => setImmediate(resolve));
  };
};

/** Makes a change, with the restart that `CONVOY_RESTART` selects. */
export async function withRestart<T>(change: () => Promise<T>, stop = stopRoles): Promise<T> {
  if (!RESTART_MODE) return await change();
  const start = await stop();
  if (RESTART_MODE === "down") return await change().finally(start);
  await start();
  return await change();
}

/** Returns a client whose writes count as changes. */
export function restartingClient(client: KubeClient, stop = stopRoles): KubeClient {
  if (!RESTART_MODE) return client;
  return {
    ...client,
    create: (...args) => withRestart(() => client.create(...args), stop),
    update: (...args) => withRestart(() => client.update(...args), stop),
    apply: (...args) => withRestart(() => client.apply(...args), stop),
    patch: (...args) => withRestart(() => client.patch(...args), stop),
    delete: (...args) => withRestart(() => client.delete(...args), stop),
    raw: (request) => request.method === "GET" ? client.raw(request) : withRestart(() => client.raw(request), stop),
  };
}

/** Returns a transport whose writes count as changes: by default, all but dry runs. */
export function restartingTransport(
  inner: Transport,
  isChange: (request: TransportRequest) => boolean = ({ path }) => !path.includes("dryRun="),
): Transport {
  if (!RESTART_MODE) return inner;
  return {
    ...inner.server && { server: inner.server },
    close: () => inner.close(),
    request: (request) =>
      request.method !== "GET" && isChange(request)
        ? withRestart(() => inner.request(request))
        : inner.request(request),
  };
}

/** Wraps a connection of Convoy. A commit or a chart version becomes a change when its source first reports it. */
export function restartAtFetches(inner: Transport): Transport {
  const reported = new Set<string>();
  return restartingTransport(inner, ({ path, body }) => {
    if (!/\/(gitrepositories|helmregistries|ociregistries)\/[^/]+\/status/.test(path)) return false;
    const { size } = reported;
    for (const [revision] of String(body).matchAll(/@sha\d+:\w+/g)) reported.add(revision);
    return reported.size > size;
  });
}
