/** The `inspect` role, which serves live objects and logs to the API server. It writes no status. @module */
import { whenAborted } from "../../shared/kube/controller/mod.ts";
import {
  type InspectHandler,
  type Inspector,
  misdirected,
  type Role,
  type RoleContext,
} from "../../shared/role/mod.ts";
import { serveAndAnnounce } from "./announce.ts";
import { createInspectHandler } from "./handler.ts";

export function createInspectRole(): Role {
  return {
    name: "inspect",
    group: "observer",
    shardable: "optional",
    async run(ctx) {
      const { localInspector = {}, inspectListen } = ctx.options;
      const inspector = localInspector.current = limitToShard(ctx, createInspectHandler(ctx));
      try {
        await (inspectListen ? serveAndAnnounce(ctx, inspector, inspectListen) : whenAborted(ctx.signal));
      } finally {
        localInspector.current = undefined;
      }
    },
  };
}

/** Rejects requests for the buckets of other shards. Aborts a request when its bucket moves or the role stops. */
function limitToShard({ shard, signal }: RoleContext, handle: InspectHandler): Inspector {
  const running = new Map<AbortController, number>();
  const isServed = (bucket: number) => !signal.aborted && (shard?.buckets.has(bucket) ?? true);
  const abortMoved = () => running.forEach((bucket, abort) => isServed(bucket) || abort.abort(misdirected()));
  const unsubscribe = shard?.onChange(abortMoved);
  signal.addEventListener("abort", () => {
    unsubscribe?.();
    abortMoved();
  });
  return async (request, bucket) => {
    request.signal.throwIfAborted();
    if (!isServed(bucket)) throw misdirected();
    const abort = new AbortController();
    running.set(abort, bucket);
    abort.signal.addEventListener("abort", () => running.delete(abort));
    request.signal.addEventListener("abort", () => abort.abort(request.signal.reason));
    try {
      const response = await handle({ ...request, signal: abort.signal });
      // A shard that has lost the Cluster reports its objects as missing.
      abort.signal.throwIfAborted();
      return { ...response, body: failIfAborted(response.body, abort.signal) };
    } catch (error) {
      throw abort.signal.aborted ? abort.signal.reason : error;
    }
  };
}

async function* failIfAborted(body: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncIterable<Uint8Array> {
  yield* body;
  signal.throwIfAborted();
}
