import type { IgnoreRule, Release } from "../../../api/mod.ts";
import {
  type CompiledIgnore,
  compileIgnore,
  type IgnoreRules,
  listImmutableSuffixes,
  type Pattern,
} from "../../drift/mod.ts";
import { isObject } from "../../../base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";
import { type Adoption, resolveAdoption } from "../ownership/adoption.ts";
import { isOwnEntry, ownFields, parseEntryFields } from "../common/manager.ts";
import { preservedPaths } from "./preserved.ts";
import { isSuspendable, REPLICAS_ANNOTATION } from "../overrides/overrides.ts";
import type { Target } from "../../target/mod.ts";
import { findManagerPaths } from "../ownership/attribution.ts";

/** Combines the Release's spec, the object's annotations and the built-in rules. */
export interface ApplyPolicy extends Adoption {
  /** Paths that keep their live values. */
  ignore: readonly Pattern[];
  /** Returns the field of the object's spec that Convoy manages even if it is ignored. */
  enforcedField(live: Unstructured): string | undefined;
}

export type ClusterRules = Pick<Target, "ignoreRules">;

// Compiled rules are cached by identity, because an unchanged Release or Cluster keeps the same rules object.
const compiled = new WeakMap<IgnoreRules, CompiledIgnore>();

/** Builds the policy for one apply. `live` must include its managedFields. */
export function resolveApplyPolicy(
  release: Release,
  desired: Unstructured,
  live: Unstructured,
  target: ClusterRules,
  autoscaled: readonly Pattern[] = [],
): ApplyPolicy {
  const ignored = resolveIgnoreRules(release, desired, live, target);
  const configured = resolveAdoption(release, desired, live);
  const adoption: Adoption = {
    ...configured,
    // Adopting an ignored manager would erase the record of which fields are its own.
    adoptedFields: (entry) =>
      ignored.managers.includes(entry.manager ?? "") ? undefined : configured.adoptedFields(entry),
  };
  const isManaged = (path: readonly string[]): boolean => {
    const owners = (live.metadata.managedFields ?? []).filter((entry) => parseEntryFields(entry)?.has(path));
    return owners.length > 0 && owners.every((entry) => isOwnEntry(entry) || adoption.adoptedFields(entry)?.has(path));
  };
  return {
    ...adoption,
    ignore: [
      ...ignored.paths,
      ...autoscaled,
      ...preservedPaths(desired, live, isManaged),
      ...listImmutableSuffixes(release, desired, live),
    ],
    enforcedField: (object) => suspensionField(object, release),
  };
}

/**
 * Returns the field that `spec.desiredState: Suspended` sets. Convoy manages it until the Release is resumed, even if it
 * is ignored, because an autoscaler does not scale up from 0.
 */
function suspensionField(live: Unstructured, release: Release): string | undefined {
  const { kind, spec, metadata } = live;
  if (!isSuspendable({ ...parseApiVersion(live.apiVersion), kind })) return undefined;
  const field = kind === "CronJob" ? "suspend" : "replicas";
  if (!isObject(spec) || !Object.hasOwn(spec, field)) return undefined;
  if (release.spec.desiredState === "Suspended") return field;
  // If the replica count was recorded, the resume action restores it.
  const isSuspended = (spec[field] === 0 || spec[field] === true) && !metadata.annotations?.[REPLICAS_ANNOTATION];
  return isSuspended && ownFields(live)?.has(["f:spec", `f:${field}`]) ? field : undefined;
}

/**
 * Returns the field managers and the paths to ignore in an object, according to `spec.drift.ignore` of the Release and
 * of its Cluster. The paths include those that the ignored managers own, so `live` must include its managedFields.
 * Applies, drift checks and diffs all use the result.
 * @param isSelected if set, only the rules for which it returns true are used
 */
export function resolveIgnoreRules(
  release: Release,
  { apiVersion, kind, metadata }: Unstructured,
  live: Unstructured,
  target: ClusterRules,
  isSelected?: (rule: IgnoreRule) => boolean,
): { paths: Pattern[]; managers: string[] } {
  const ruleSets = [release.spec.drift?.ignore, target.ignoreRules].flatMap((rules) => {
    if (!rules?.length) return [];
    if (isSelected && !rules.every(isSelected)) return compileIgnore(rules.filter(isSelected));
    return compiled.getOrInsertComputed(rules, () => compileIgnore(rules));
  });
  const { name, namespace = "", labels = {} } = metadata;
  const object = { group: parseApiVersion(apiVersion).group, kind, namespace, name, labels };
  const managers = ruleSets.flatMap((rules) => rules.managersFor(object));
  return { managers, paths: [...ruleSets.flatMap((rules) => rules.for(object)), ...findManagerPaths(live, managers)] };
}
