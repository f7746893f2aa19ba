/** Starts the heartbeat with which the drift or health loop shows that its stored results are current. @module */
import { type Release, RELEASE_INVENTORIES, RELEASES, SYSTEM_NAMESPACE } from "../../shared/api/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";
import { HeartbeatSender, LOOP_CONDITIONS, type LoopName } from "../../shared/status/heartbeat/mod.ts";

/**
 * Sends heartbeats until `stop` is called. Results that were stored before this loop started are of unknown age, so the
 * heartbeat lists their Releases as overdue until the loop has reassessed them.
 */
export function startHeartbeat(
  ctx: RoleContext,
  loop: LoopName,
  enqueue: (key: string) => void,
): { sender: HeartbeatSender; stop(): Promise<void> } {
  const releases = ctx.informers.for<Release>(RELEASES);
  const informers = [releases, ctx.informers.for(RELEASE_INVENTORIES)];
  const invalidate = (release: Release): void => {
    if (findCondition(release.status?.conditions, LOOP_CONDITIONS[loop])) sender.invalidate(keyOf(release));
  };
  const sender = new HeartbeatSender({
    ...ctx,
    loop,
    namespace: ctx.options.systemNamespace ?? SYSTEM_NAMESPACE,
    identity: ctx.options.identity,
    isConnected: () => informers.every(({ synced, isLost }) => synced && !isLost),
    reassessAll() {
      for (const release of releases.list()) {
        invalidate(release);
        enqueue(keyOf(release));
      }
    },
  });
  const removeHandler = releases.addHandler({ onAdd: invalidate });
  const abort = new AbortController();
  const running = ctx.heartbeats && sender.run(AbortSignal.any([ctx.signal, abort.signal]));
  if (!ctx.shard) ctx.heartbeats?.localLoops.add(loop);
  return {
    sender,
    async stop() {
      ctx.heartbeats?.localLoops.delete(loop);
      removeHandler();
      abort.abort();
      await running;
    },
  };
}
