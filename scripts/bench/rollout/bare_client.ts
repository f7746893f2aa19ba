/** The baseline of the `commits` benchmark: a client that only sends the applies. @module */
import { inParallel } from "../../../shared/base/runtime/mod.ts";
import { APP_RESOURCES, type Change, changedObjects, type WatchedTarget } from "./kustomizations.ts";

const CONCURRENCY = 32;

/** Applies a change. Returns the time until the target has it, and the target's CPU time, in seconds. */
export async function applyDirectly(target: WatchedTarget, change: Change): Promise<{ seconds: number; cpu: number }> {
  const objects = changedObjects(change);
  const cpu = await target.cpu();
  const startedAt = performance.now();
  const applying = inParallel(objects, async (object) => {
    const resource = APP_RESOURCES.find(({ kind }) => kind === object.kind)!;
    await target.client.apply(resource, object, { fieldManager: "bench", force: true });
  }, CONCURRENCY);
  const [arrivedAt] = await Promise.all([target.waitFor(change), applying]);
  return { seconds: (arrivedAt - startedAt) / 1000, cpu: await target.cpu() - cpu };
}
