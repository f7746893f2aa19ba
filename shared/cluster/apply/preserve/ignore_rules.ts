/** Evaluates `spec.drift.ignore` of a Release and its Cluster. Applies, drift checks and diffs all use the result. @module */
import type { Release } from "../../../api/mod.ts";
import { type CompiledIgnore, compileIgnore, type IgnoreRules, type Pattern } from "../../drift/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";
import type { Target } from "../../target/mod.ts";
import { findManagerPaths } from "../ownership/attribution.ts";

export type ClusterRules = Pick<Target, "ignoreRules">;

// Compiled rules are cached by identity, because an unchanged Release or Cluster keeps the same rules object.
const compiled = new WeakMap<IgnoreRules, CompiledIgnore>();

/** Returns an object's ignored field managers, and its ignored paths including theirs. `live` needs its managedFields. */
export function resolveIgnoreRules(
  release: Release,
  { apiVersion, kind, metadata }: Unstructured,
  live: Unstructured,
  target: ClusterRules,
): { paths: Pattern[]; managers: string[] } {
  const ruleSets = [release.spec.drift?.ignore, target.ignoreRules].flatMap((rules) => {
    if (!rules?.length) return [];
    return compiled.getOrInsertComputed(rules, () => compileIgnore(rules));
  });
  const { name, namespace = "", labels = {} } = metadata;
  const object = { group: parseApiVersion(apiVersion).group, kind, namespace, name, labels };
  const managers = ruleSets.flatMap((rules) => rules.managersFor(object));
  return { managers, paths: [...ruleSets.flatMap((rules) => rules.for(object)), ...findManagerPaths(live, managers)] };
}
