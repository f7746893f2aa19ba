/** Follows workloads whose Pods another controller runs. @module */
import { isObserved } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { getField, getString } from "../../../shared/base/json_fields/mod.ts";
import { type Clock, rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { isIgnored } from "../../../shared/cluster/health/mod.ts";
import { digestSpec, type LiveObject } from "../../live/mod.ts";
import type { EntryResult } from "../assess_entries.ts";
import type { Standing } from "../standing.ts";
import type { PodFacts } from "../pods/tracker.ts";
import { advancePeriod, type Period } from "../pods/verdict.ts";

const REFERENCE_FIELDS = new Map([["flagger.app/Canary", "targetRef"], ["argoproj.io/Rollout", "workloadRef"]]);

/** Maps each Canary and Rollout to the workload of the same Release from which it takes its template. */
export function findReferences(results: readonly EntryResult[]): Map<EntryResult, EntryResult> {
  return new Map(results.flatMap((result) => {
    const field = REFERENCE_FIELDS.get(`${result.entry.group}/${result.entry.kind}`);
    const object = result.object as LiveObject | undefined;
    if (!field || !object || isIgnored(object) || isObserved(result.entry) || getField(object, "spec", "suspend")) {
      return [];
    }
    const target = results.find(({ entry, object: workload }) =>
      entry.name === getString(object, "spec", field, "name") &&
      entry.kind === getString(object, "spec", field, "kind") &&
      entry.namespace === result.entry.namespace && getField(workload, "spec", "template")
    );
    return target ? [[result, target] as const] : [];
  }));
}

/** Returns the Rollout with the template of its workload. It is Progressing until its controller has read that. */
export function resolveWorkloadRef(result: EntryResult, target: LiveObject): LiveObject {
  const rollout = result.object as LiveObject;
  const observed = getString(rollout, "status", "workloadObservedGeneration");
  if (observed && Number(observed) < (target.metadata.generation ?? 0)) {
    Object.assign(result, {
      state: "Progressing",
      isPromoting: undefined,
      message: "waiting for Argo Rollouts to observe the change of the workload",
    });
  }
  const spec = rollout.spec as JsonObject;
  const { selector = {}, template = {} } = target.spec as JsonObject;
  return Object.assign({}, rollout, { spec: { ...spec, selector: spec.selector ?? selector, template } });
}

/** Lets an object that a rollout has changed settle by its health alone. Returns its facts and the ms until they change. */
export function followHealth(
  { object, state }: EntryResult,
  known: PodFacts | undefined,
  { rollout }: Standing,
  cached: { period?: Period | undefined },
  clock: Clock,
): [PodFacts, number] {
  // Between rollouts, only controllers such as an autoscaler change the spec.
  const template = known && !rollout ? known.template : digestSpec(getField(object, "spec") ?? {});
  const isChanged = rollout !== undefined && template !== known?.template;
  const facts = { template, instance: "", replicas: 0 };
  if (!isChanged && known?.phase !== "Settling") return [{ ...facts, phase: "Stable" }, Infinity];
  const now = clock.monotonic();
  const isHealthy = state === "Healthy" || state === "Suspended";
  const before = isHealthy && !isChanged ? cached.period : undefined;
  cached.period = isHealthy ? advancePeriod(before ?? {}, now, -Infinity) : undefined;
  if (!cached.period) return [{ ...facts, phase: isHealthy ? "Stable" : "Settling" }, Infinity];
  const remainingMs = cached.period.endsAt! - now;
  const settlesAt = (before && known?.settlesAt) ?? rfc3339(clock.now() + remainingMs);
  return [{ ...facts, phase: "Settling", settlesAt }, remainingMs];
}
