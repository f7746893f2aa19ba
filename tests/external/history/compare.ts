/** Compares a plan and the commit statuses with what a merge did to the cluster. @module */
import { isDeepStrictEqual } from "node:util";
import { GROUP } from "../../../shared/api/mod.ts";
import type { PlanObject, PlanReport } from "../../../shared/api/plan/mod.ts";
import { findAppliedFields, formatId, type Snapshot } from "./cluster.ts";
import type { LiveObject } from "./stand_ins.ts";

const WORKLOADS = ["Deployment", "StatefulSet", "DaemonSet"];
const VISIBLE_CONSEQUENCES = ["Delete", "Recreate", "Restart", "Hook", "Image"];

export interface Failure {
  message: string;
  /** Whether the render or the API server refused it, which a plan must predict. It cannot predict health. */
  isRejected: boolean;
}

export function isOnlyUnhealthy(failures: Map<string, Failure>): boolean {
  return failures.size > 0 && !failures.values().some(({ isRejected }) => isRejected);
}

export interface Merge {
  before: Snapshot;
  /** Taken as soon as the commit had its result, so that a premature success shows. */
  after: Snapshot;
  /** The commit status for the applications, and the one that also covers a set which awaits approval, and which no commit changes. */
  statuses: { applications: string; all: string };
  /** By the name of the Release, like `renders`. */
  failures: Map<string, Failure>;
  renders: Map<string, string | undefined>;
  /** The hooks in the Renders, as `RELEASE/KIND/NAME`. A diff shows their manifests, whether or not they run. */
  hooks: Set<string>;
}

export interface CheckedPlan {
  report: PlanReport;
  hasPassed: boolean;
}

/** Returns each statement of the plan or the statuses that the cluster contradicts. */
export function listMistakes({ report, hasPassed }: CheckedPlan, merge: Merge): string[] {
  const mistakes = listStatusMistakes(merge);
  for (const [name, { isRejected, message }] of merge.failures) {
    if (isRejected && hasPassed) mistakes.push(`The check passed, but ${name} was rejected: ${message}`);
  }
  for (const { name, consequences, renderRef } of report.releases) {
    if (merge.failures.has(name) || !merge.renders.has(name)) continue;
    const rejection = consequences.find(({ type }) => type === "Reject");
    if (rejection) mistakes.push(`${name} rolled out, but the plan says: ${rejection.message}`);
    if (renderRef && renderRef !== merge.renders.get(name)) mistakes.push(`${name} has another Render than planned`);
  }
  // A failed rollout is applied only in part. Objects without a namespace may belong to it.
  const isComparable = (effect: string): boolean => {
    const namespace = /^\w+ \S+ ([^/\s]+)\//.exec(effect)?.[1];
    return namespace ? !merge.failures.has(namespace) : merge.failures.size === 0;
  };
  const planned = new Set(listPlannedEffects(report, merge).filter(isComparable));
  const actual = new Set(listEffects(merge).filter(isComparable));
  for (const effect of planned.difference(actual)) {
    // A failed Release holds the deletions of its parent, and those of objects that it may take over.
    const isHeld = merge.failures.size > 0 && effect.startsWith("Delete ");
    if (!isHeld) mistakes.push(`Planned, but did not happen: ${effect}`);
  }
  for (const effect of actual.difference(planned)) mistakes.push(`Happened, but was not planned: ${effect}`);
  return mistakes;
}

function listStatusMistakes({ statuses, failures, before, after }: Merge): string[] {
  const mistakes: string[] = [];
  const expected = failures.size > 0
    ? { applications: "failed", all: "failed" }
    : { applications: "success", all: "success" };
  if (
    isOnlyUnhealthy(failures) ? Object.values(statuses).includes("success") : !isDeepStrictEqual(statuses, expected)
  ) {
    mistakes.push(`The commit statuses are ${JSON.stringify(statuses)} instead of ${JSON.stringify(expected)}`);
  }
  for (const [id, object] of after.objects) {
    if (object.metadata.namespace === "gated-production") mistakes.push(`${id} was deployed without its approval`);
    if (statuses.applications === "success" && hasNewPods(before.objects.get(id), object) && !isRunning(object)) {
      mistakes.push(`The commit succeeded before ${id} had its new Pods`);
    }
  }
  return mistakes;
}

function listPlannedEffects({ releases, diffs }: PlanReport, { before, after, hooks }: Merge): string[] {
  const effects: string[] = [];
  for (const { name, action, consequences, diff } of releases) {
    const add = (effect: string, object: PlanObject): void => {
      // A manifest may leave its namespace to the Release.
      const id = formatId({ ...object, namespace: object.namespace || name });
      if (object.group !== GROUP) effects.push(`${effect} ${after.objects.has(id) ? id : formatId(object)}`);
    };
    // Each Release has createNamespace.
    if (action === "Install" && !before.objects.has(`Namespace ${name}`)) effects.push(`Added Namespace ${name}`);
    for (const object of diffs[diff ?? -1]?.objects ?? []) {
      const isHook = hooks.has(`${name}/${object.kind}/${object.name}`) && !after.objects.has(formatId(object));
      if (object.change !== "Removed" && !isHook) add(object.change, object);
    }
    for (const { type, object } of consequences) if (object && VISIBLE_CONSEQUENCES.includes(type)) add(type, object);
  }
  return effects;
}

export function listEffects({ before, after }: Pick<Merge, "before" | "after">): string[] {
  const effects = [...after.created.difference(after.objects)].map((id) => `Hook ${id}`);
  for (const id of before.objects.keys()) if (!after.objects.has(id)) effects.push(`Delete ${id}`);
  for (const [id, object] of after.objects) {
    const old = before.objects.get(id);
    if (!old) {
      effects.push(`Added ${id}`);
      continue;
    }
    if (isChanged(old, object)) effects.push(`Changed ${id}`);
    if (old.metadata.uid !== object.metadata.uid) effects.push(`Recreate ${id}`);
    else if (hasNewPods(old, object)) effects.push(`Restart ${id}`);
    if (!isDeepStrictEqual(listImages(old), listImages(object))) effects.push(`Image ${id}`);
  }
  return effects;
}

/** The time of Convoy's managed fields tells its changes from those of Kubernetes' controllers. */
function isChanged(old: LiveObject, object: LiveObject): boolean {
  const read = (live: LiveObject): unknown[] => {
    const { metadata, status: _, ...content } = live;
    return [content, metadata.labels, metadata.annotations, findAppliedFields(live)!.fieldsV1];
  };
  return !isDeepStrictEqual(findAppliedFields(old), findAppliedFields(object)) &&
    !isDeepStrictEqual(read(old), read(object));
}

function hasNewPods(old: LiveObject | undefined, { kind, spec }: LiveObject): boolean {
  return WORKLOADS.includes(kind!) && spec!.replicas !== 0 && Object(spec!.updateStrategy).type !== "OnDelete" &&
    !isDeepStrictEqual(old?.spec?.template, spec!.template);
}

function isRunning({ status = {} }: LiveObject): boolean {
  const { replicas, updatedReplicas, readyReplicas, desiredNumberScheduled, updatedNumberScheduled = 0 } = status;
  if (desiredNumberScheduled !== undefined) return updatedNumberScheduled === desiredNumberScheduled;
  return Boolean(readyReplicas) && updatedReplicas === replicas;
}

function listImages({ spec }: LiveObject): string[] {
  return JSON.stringify(spec ?? {}).match(/"image":"[^"]*"/g)?.sort() ?? [];
}
