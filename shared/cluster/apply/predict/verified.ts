/** Decides whether a drift result that found an object in sync still holds, so that a rollout may skip the object. @module */
import { hash } from "node:crypto";
import type { Release } from "../../../api/mod.ts";
import { canonicalJson } from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import type { IgnoreRules } from "../../drift/mod.ts";
import { type ClusterRules, resolveApplyPolicy } from "../preserve/policy.ts";
import { withoutIgnoredPaths } from "../preserve/ignored_paths.ts";
import { overridesKey } from "../overrides/overrides.ts";
import { checkOwnership } from "../ownership/owner.ts";
import { planOwnershipChange } from "../write/managed_fields.ts";
import { ownsExactly } from "../write/settled.ts";

/** Returns a digest of everything except the manifest and the live object that affects a drift result. */
export function digestDriftSettings(release: Release, clusterRules: IgnoreRules, now: number): string {
  const { drift, serviceAccountName, render, adoptManagers } = release.spec;
  const settings = [
    overridesKey(release, now),
    [...drift.ignore ?? [], ...clusterRules],
    serviceAccountName ?? "",
    render.targetNamespace ?? "",
    adoptManagers ?? null,
  ];
  return hash("sha256", canonicalJson(settings)).slice(0, 16);
}

/** Whether the live object shows no sign that another client has changed, claimed or deleted what Convoy applied. */
export function isUntouched(
  live: Unstructured,
  desired: Unstructured,
  release: Release,
  target: ClusterRules,
): boolean {
  if (checkOwnership(live, release) !== "own" || live.metadata.deletionTimestamp) return false;
  const policy = resolveApplyPolicy(release, desired, live, target);
  return !planOwnershipChange(live, desired, policy) &&
    ownsExactly(live, withoutIgnoredPaths(desired, live, policy).body);
}
