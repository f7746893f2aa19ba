/** Compares the settings with which a Release or a ReleaseSet limits its own deletions. @module */
import { durationMs, isOrphaned, type Release, type ReleaseSet, type ReleaseSpec } from "../../../api/mod.ts";
import { equalJson } from "../../../base/json/mod.ts";

type Limit = number | string;

/** A Release, or the part of one that a ReleaseSet manages. Omitted fields have their defaults. */
export interface Guarded {
  spec: Partial<
    Pick<ReleaseSpec, "prune" | "maxPrune" | "pruneHandover" | "deletionPolicy" | "hub" | "createNamespace">
  >;
  annotations?: Record<string, string> | undefined;
}

/** The spec fields of a Release or a ReleaseSet that limit deletions. */
export const GUARD_FIELDS: readonly string[] = [
  ...["prune", "maxPrune", "pruneHandover", "deletionPolicy", "hub"],
  ...["maxDelete", "deletionDelay"],
];

/** Whether a spec or an override has a field that limits deletions. */
export function setsGuard(spec: object): boolean {
  return GUARD_FIELDS.some((field) => field in spec) ||
    (spec as Guarded["spec"]).createNamespace?.deletionPolicy !== undefined;
}

export function toGuarded({ spec, metadata }: Release): Guarded {
  return { spec, annotations: metadata.annotations };
}

/** Returns which guard of a Release the change loosens, or undefined if there is none. */
export function explainLoosenedGuard(before: Guarded, after: Guarded): string | undefined {
  if (before.spec.hub && !after.spec.hub) return "loses spec.hub";
  if (before.spec.hub && allowsMore(before.spec.hub.maxDelete ?? 0, after.spec.hub?.maxDelete ?? 0)) {
    return "gets a higher spec.hub.maxDelete";
  }
  if (allowsMore(getPruneLimit(before), getPruneLimit(after))) return "may prune more objects";
  if (keepsObjects(before) && !keepsObjects(after)) return "loses deletionPolicy: Orphan";
  if (!deletesNamespace(before) && deletesNamespace(after)) return "gets createNamespace.deletionPolicy: Delete";
  if (before.spec.pruneHandover !== "None" && after.spec.pruneHandover === "None") return "gets pruneHandover: None";
  return undefined;
}

/** Whether the set may delete more Releases, or delete them sooner. */
export function loosensSetDeletion({ spec: old }: ReleaseSet, { spec }: ReleaseSet): boolean {
  return spec.onUnmatch === "Delete" &&
    (old.onUnmatch !== "Delete" || allowsMore(old.maxDelete, spec.maxDelete) ||
      durationMs(spec.deletionDelay) < durationMs(old.deletionDelay) ||
      !equalJson(old.approvals?.deletion, spec.approvals?.deletion));
}

/** Whether the Release has a guard that it would lose by omitting the field. */
export function hasGuard(release: Guarded): boolean {
  return explainLoosenedGuard(release, { spec: {} }) !== undefined;
}

function deletesNamespace({ spec }: Guarded): boolean {
  return spec.createNamespace?.deletionPolicy === "Delete";
}

function getPruneLimit({ spec }: Guarded): Limit {
  return spec.prune === false ? 0 : spec.maxPrune ?? "100%";
}

/**
 * Whether deleting the Release orphans its objects because of its deletion policy. `observeOnly` also has that effect,
 * but is ignored here, because removing it starts a takeover and deletes nothing.
 */
function keepsObjects({ spec: { deletionPolicy }, annotations }: Guarded): boolean {
  return isOrphaned({ spec: { deletionPolicy }, metadata: { annotations } } as Release);
}

/**
 * Whether the limit `after` allows more deletions than `before` for any total number of objects. A switch between a
 * count and a percentage usually does, because later commits can change the total.
 */
function allowsMore(before: Limit, after: Limit): boolean {
  const old = Number.parseFloat(String(before));
  const next = Number.parseFloat(String(after));
  if (next === 0 || (typeof before === "string" && old >= 100)) return false;
  return typeof before !== typeof after || next > old;
}
