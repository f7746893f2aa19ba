/** Predicts the result of {@link ./apply.ts applyObject} without changing anything. @module */
import type { Release } from "../../../api/mod.ts";
import { type Resource, StatusError, type Unstructured } from "../../../kube/client/mod.ts";
import type { Target } from "../../target/mod.ts";
import { findSkip } from "../common/annotations.ts";
import { findAutoscaledPaths } from "../preserve/autoscaled.ts";
import type { ClusterRules } from "../preserve/ignore_rules.ts";
import { withoutIgnoredPaths } from "../preserve/ignored_paths.ts";
import { planOwnershipChange } from "../write/managed_fields.ts";
import { resolveApplyPolicy } from "../preserve/policy.ts";
import { explainRejection } from "../common/errors.ts";
import { getLive, objectKey, type RequestOptions } from "../write/requests.ts";
import { isSettled } from "../write/settled.ts";
import { patchMerged, updateObject } from "../write/write.ts";

interface DryRun {
  live: Unstructured;
  /** The object as it would be after an apply. */
  result: Unstructured;
}

/**
 * Sends the apply as a dry run. Resolves to undefined if the object does not exist.
 *
 * @param options `live` is the object from a watch cache; it saves a read if it includes its managedFields
 * @throws StatusError if the target rejects the request, TransportError or TargetError if it is unreachable
 */
export async function dryRunApply(
  target: Pick<Target, "client" | "ignoreRules">,
  resource: Resource,
  desired: Unstructured,
  release: Release,
  options: Omit<RequestOptions, "onWarning"> & {
    live?: Unstructured;
    manifests?: readonly Unstructured[] | undefined;
  } = {},
): Promise<DryRun | undefined> {
  const { live: cached, manifests, ...requests } = options;
  try {
    const live = cached?.metadata.managedFields
      ? cached
      : await getLive(target, resource, objectKey(desired), requests.signal, requests.impersonate);
    if (!live) return undefined;
    if (findSkip(desired, live)) return { live, result: live };
    const autoscaled = await findAutoscaledPaths(target, release, desired, live, { ...requests, manifests });
    const policy = resolveApplyPolicy(release, desired, live, target, autoscaled);
    const { body } = withoutIgnoredPaths(desired, live, policy);
    const context = { target, resource, options: { ...requests, dryRun: true } };
    // A dry run cannot change ownership first, so the server's merge would differ from the real one.
    const entries = planOwnershipChange(live, desired, policy)?.entries.filter((entry) => entry !== undefined);
    const { object } = entries
      ? await patchMerged(context, body, live, policy.ignore, entries)
      : await updateObject(context, body, live, policy.ignore);
    return { live, result: object };
  } catch (error) {
    throw error instanceof StatusError ? explainRejection(error, desired) : error;
  }
}

/** Whether the live object alone shows that an apply would change no value or owner. If not, a dry run must decide. */
export function isApplyNoOp(
  live: Unstructured,
  desired: Unstructured,
  release: Release,
  target: ClusterRules,
): boolean {
  const policy = resolveApplyPolicy(release, desired, live, target);
  return !planOwnershipChange(live, desired, policy) &&
    isSettled(live, withoutIgnoredPaths(desired, live, policy).body);
}
