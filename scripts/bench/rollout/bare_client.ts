/** The baseline of the `commits` benchmark: a client that only sends the applies. @module */
import { inParallel } from "../../../shared/base/runtime/mod.ts";
import { APP_RESOURCES, type Change, changedObjects, type WatchedTarget } from "./kustomizations.ts";

const CONCURRENCY = 32;

/** Applies a change. Returns the time until the target has it, and the target's CPU time, in seconds. */
export async function applyDirectly(target: WatchedTarget, change: Change): Promise<{ seconds: number; cpu: number }> {
  const objects = changedObjects(change);
  const cpu = await target.cpu();
  const seconds = await target.time(change, () =>
    inParallel(objects, async (object) => {
      const resource = APP_RESOURCES.find(({ kind }) => kind === object.kind)!;
      await target.client.apply(resource, object, { fieldManager: "bench", force: true });
    }, CONCURRENCY));
  return { seconds, cpu: await target.cpu() - cpu };
}
