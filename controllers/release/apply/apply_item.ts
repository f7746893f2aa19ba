/** Applies one object of a Render and classifies the result. @module */
import { GROUP, isDeletionPaused, type Release } from "../../../shared/api/mod.ts";
import { isObject } from "../../../shared/base/json/mod.ts";
import {
  applyObject,
  desiredObject,
  type FindChange,
  findSkipMarker,
  getLive,
  impersonation,
  isSuspendable,
  listKeptFields,
  type Past,
} from "../../../shared/cluster/apply/mod.ts";
import type { Redact } from "../../../shared/masking/mod.ts";
import { confirmResource, type Target } from "../../../shared/cluster/target/mod.ts";
import { DiscoveryError, isKubeMessage, StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { ApplyResult } from "../caches/apply_cache.ts";
import type { ApplyItem } from "../../../shared/release/desired/mod.ts";
import type { AcceptedOutcome } from "./apply_events.ts";
import type { OperatorWait } from "./operator_secrets.ts";
import { type AppliedRender, dropRestoredKeys, saveRemovedKeys } from "./removed_keys.ts";
import { getItems } from "../../../shared/base/json_fields/mod.ts";

export interface ApplyContext {
  target: Target;
  release: Release;
  signal: AbortSignal;
  /** Results by item ID. Items with a result are skipped, and new results are added. */
  results: Map<string, ApplyResult>;
  /**
   * All manifests of the Render, used to find out whether an autoscaler controls a workload's replica count. If this is
   * unset, the Release's live autoscalers are used instead.
   */
  manifests?: readonly Unstructured[] | undefined;
  /** Whether the object is expected not to exist, which saves a read. */
  isNew?(item: ApplyItem): boolean;
  /** Returns the object from a watch cache, which can also save the read. */
  findCached?(item: ApplyItem): Unstructured | undefined;
  findPast?(item: ApplyItem): Past | undefined;
  findChange?(item: ApplyItem): FindChange | undefined;
  findOperatorWait?(item: ApplyItem): Promise<OperatorWait | undefined>;
  /** Whether to leave the remaining items unsent. */
  shouldYield?(): boolean;
  /**
   * The Render (snapshot of manifests) being applied. Setting it protects generated values, such as a chart's random
   * password. If the apply removes such a value from a Secret, the value is saved in a second Secret.
   */
  render?: AppliedRender;
  /** Awaited before an object is deleted for recreation. */
  onRecreate?(item: ApplyItem): Promise<void>;
  /** Removes Secret data from messages that the target cluster returns. */
  mask: Redact;
  onAccepted?(item: ApplyItem, outcome: AcceptedOutcome): void;
}

/**
 * Applies the item. A rejection by the target is returned, not thrown.
 *
 * @param established caches, by name, whether a CustomResourceDefinition is established
 * @throws TargetError, TransportError when the target cannot be reached
 */
export async function applyItem(
  item: ApplyItem,
  ctx: ApplyContext,
  established: Map<string, boolean>,
): Promise<ApplyResult> {
  const { target, release, signal, render } = ctx;
  // Check for an exclusion first, because the cluster may not serve the kind of an excluded object.
  const skipped = findSkipMarker(item.object);
  if (skipped) return acceptOutcome(item, { kind: "unchanged", object: item.object, adopted: false, skipped }, ctx);
  if (item.crd && !await isEstablished(item.crd.name, target, established, signal)) {
    return { state: "waiting", detail: `waits for CustomResourceDefinition ${item.crd.name} to be established` };
  }
  try {
    const { group, kind, version } = item;
    const found = item.resource ?? await confirmResource(target, { group, kind, version });
    item.resource = "hasApiVersion" in found ? undefined : found;
  } catch (error) {
    if (error instanceof StatusError && error.code < 500) return describeUnserved(item);
    if (!(error instanceof DiscoveryError || error instanceof StatusError)) throw error;
    return waitsForService(item);
  }
  if (!item.resource) return describeUnserved(item);
  try {
    const wait = await ctx.findOperatorWait?.(item);
    if (wait && !wait.object) return { state: "waiting", detail: wait.detail };
    const desired = desiredObject(wait?.object ?? item.object, release, item.resource);
    const outcome = await applyObject(target, item.resource, desired, release, {
      ...impersonation(release),
      signal,
      manifests: ctx.manifests,
      absent: ctx.isNew?.(item) ?? false,
      cached: ctx.findCached?.(item),
      past: ctx.findPast?.(item),
      findChange: ctx.findChange?.(item),
      onRecreate: async () => await ctx.onRecreate?.(item),
      onUpdate: async (live) => render && await saveRemovedKeys({ ...ctx, ...render }, live, desired),
    });
    if (render && "object" in outcome) await dropRestoredKeys({ ...ctx, ...render }, desired, outcome);
    switch (outcome.kind) {
      case "conflict":
        return {
          state: "conflict",
          detail: `belongs to Release ${outcome.owner}${sharingHint(item)}`,
          owner: outcome.owner,
        };
      case "terminating":
        // Count the manifest as applied if its object is a Release that is both paused and terminating. That deletion
        // finishes only after a user acts, so waiting for it would block the other manifests.
        if (item.group === GROUP && item.kind === "Release" && isDeletionPaused(outcome.live as unknown as Release)) {
          return { state: "accepted", change: "unchanged", modified: false };
        }
        return {
          state: "waiting",
          detail: `waits for its predecessor to be deleted${describeFinalizers(outcome.live, ctx.mask)}`,
        };
      default:
        return wait ? { state: "waiting", detail: wait.detail } : acceptOutcome(item, outcome, ctx);
    }
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return classifyError(error, item, ctx);
  }
}

function acceptOutcome(item: ApplyItem, outcome: AcceptedOutcome, ctx: ApplyContext): ApplyResult {
  const { skipped, live, warnings = [], removedFields = [] } = outcome;
  if (skipped && live && ctx.release.spec.desiredState === "Suspended" && isSuspendable(item) && isRunning(live)) {
    return { state: "failed", detail: `it cannot be suspended until ${skipped.marker} is removed` };
  }
  ctx.onAccepted?.(item, { ...outcome, warnings: warnings.map(ctx.mask), removedFields: removedFields.map(ctx.mask) });
  const change = outcome.adopted ? "adopted" : outcome.kind;
  return { state: "accepted", change, modified: isModified(outcome), kept: listKeptFields(outcome.object) };
}

function isRunning({ spec }: Unstructured): boolean {
  return isObject(spec) && spec.replicas !== 0 && spec.suspend !== true;
}

function sharingHint({ object }: ApplyItem): string {
  if (object.metadata.namespace) return "";
  const hint = ": move shared objects to a separate Release with a lower spec.clusterWave";
  return object.kind === "Namespace" ? `${hint}, or use spec.createNamespace` : hint;
}

/** Whether the apply created the object or changed its generation. */
export function isModified({ live, object, skipped }: AcceptedOutcome): boolean {
  if (skipped) return false;
  return live?.metadata.uid !== object.metadata.uid || live?.metadata.generation !== object.metadata.generation;
}

function describeUnserved({ kind, version, object, crd }: ApplyItem): ApplyResult {
  const cause = `kind ${kind} in ${object.apiVersion} is not served by the cluster`;
  if (!crd) return { state: "failed", detail: `${cause}: install it or correct the manifest`, isUnserved: true };
  const { name, versions } = crd;
  return versions.includes(version)
    ? { state: "waiting", detail: `waits for its kind to be served by CustomResourceDefinition ${name}` }
    : {
      state: "failed",
      detail: `the cluster has no kind ${kind} in ${object.apiVersion}: ` +
        `CustomResourceDefinition ${name} serves ${versions.join(", ") || "no version"}`,
    };
}

function waitsForService({ object }: ApplyItem): ApplyResult {
  return { state: "waiting", detail: `waits for the API service of ${object.apiVersion}, which is unavailable` };
}

/** Distinguishes errors that resolve themselves from errors that the user must fix. */
function classifyError(error: StatusError, item: ApplyItem, { target, mask }: ApplyContext): ApplyResult {
  if (error.code === 503) return waitsForService(item);
  if (isKubeMessage(error.message, "WebhookUnreachable")) {
    return { state: "waiting", detail: `waits for an admission webhook: ${mask(error.message)}` };
  }
  if (error.code === 404 && error.status.details?.kind === "namespaces") {
    return { state: "waiting", detail: `waits for namespace ${item.namespace}, which does not exist` };
  }
  if (error.code === 404) {
    target.invalidateDiscovery();
    item.resource = undefined;
    if (!error.status.details?.name) return describeUnserved(item);
  }
  // The status code of this error differs between Kubernetes versions.
  if (isKubeMessage(error.message, "CrdTerminating")) {
    return { state: "waiting", detail: "waits for its CustomResourceDefinition, which is being deleted" };
  }
  if (error.code === 403 && error.status.details?.causes?.some((c) => c.reason === "NamespaceTerminating")) {
    return { state: "waiting", detail: `waits for namespace ${item.namespace}, which is being deleted` };
  }
  return { state: "failed", detail: mask(error.message), isTransient: error.code >= 500 || error.code === 429 };
}

function describeFinalizers({ metadata }: Unstructured, mask: Redact): string {
  const { finalizers = [], deletionTimestamp } = metadata;
  if (finalizers.length === 0) return "";
  return ` (held by ${mask(`finalizers ${finalizers.join(", ")}`)} since ${deletionTimestamp})`;
}

async function isEstablished(
  name: string,
  target: Target,
  cache: Map<string, boolean>,
  signal: AbortSignal,
): Promise<boolean> {
  let established = cache.get(name);
  if (established === undefined) {
    const resource = await target.resourceFor({ group: "apiextensions.k8s.io", kind: "CustomResourceDefinition" });
    const crd = resource && await getLive(target, resource, { name }, signal);
    established = getItems(crd, "status", "conditions").some((c) => c.type === "Established" && c.status === "True");
    cache.set(name, established);
    if (established) target.invalidateDiscovery();
  }
  return established;
}
