/** The `health` role, which assesses the health of live objects and hooks. @module */
import {
  HEALTH_RULES,
  type HealthRuleObject,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../shared/api/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { usesGenericRules } from "../../shared/cluster/health/mod.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import { wasCreatedAsHook } from "../../shared/render/pipeline/mod.ts";
import type { Role, RoleContext } from "../../shared/role/mod.ts";
import { runObserverLoop } from "../live/mod.ts";
import { watchHealthRules } from "./custom_rules.ts";
import { hasFinished } from "./hooks.ts";
import { watchSoaks } from "./pods/soaks.ts";
import { HealthObserver } from "./reconcile.ts";
import { reconnectWhenReachable } from "./reconnect.ts";
import type { HealthCache } from "./cache.ts";

export const healthRole: Role = { name: "health", group: "observer", shardable: true, run };

async function run(ctx: RoleContext): Promise<void> {
  const healthRules = ctx.informers.for<HealthRuleObject>(HEALTH_RULES);
  const sets = ctx.informers.for<ReleaseSet>(RELEASE_SETS);
  let observer: HealthObserver | undefined;
  const stopReconnecting = reconnectWhenReachable(ctx);
  await runObserverLoop(ctx, {
    name: "health",
    debounceMs: 100,
    waitForInformers: [healthRules],
    addSource(inventories, enqueue) {
      const stops = [
        watchHealthRules(healthRules, inventories, enqueue),
        watchSoaks(sets, ctx.informers.for<Release>(RELEASES), enqueue),
      ];
      return () => stops.forEach((stop) => stop());
    },
    createObserver: (deps) => observer = new HealthObserver({ ...deps, healthRules, sets }),
    onChange({ release, entry, object, old }, cache: HealthCache | undefined) {
      if (object) observer?.causes.observe(release, entry, object);
      // Forget a cached NotFound, because the object exists now. A lookup would not always notice: under a Grant, the
      // objects of an observe-only Release are read with GET requests instead of from the watch cache.
      if (object) delete cache?.entries.get(entry)?.absentAt;
      // ttlSecondsAfterFinished can delete a Job before the next reconcile, so cache its final state.
      if (!object && old && mayHoldResult(old)) {
        const { deletionTimestamp: _, ...metadata } = old.metadata;
        cache?.finished.set(entry, { ...old, metadata });
      }
      return true;
    },
  }).finally(() => {
    stopReconnecting();
    observer?.causes.close();
  });
}

function mayHoldResult(object: Unstructured): boolean {
  const isJob = object.kind === "Job" && object.apiVersion.startsWith("batch/");
  // A hook that is a custom resource may hold a result too, but `hasFinished` understands only Jobs and Pods. So always
  // return true for such a hook. Convoy then keeps its last state, and assesses it later.
  if (wasCreatedAsHook(object) && usesGenericRules(object as JsonObject)) return true;
  return (isJob || wasCreatedAsHook(object)) && hasFinished(object);
}
