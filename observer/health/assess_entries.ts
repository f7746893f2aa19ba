/** Assesses the health of each inventory entry from its live object. @module */
import type { Release } from "../../shared/api/mod.ts";
import { unlessRejected } from "../../shared/base/errors/mod.ts";
import { isObject } from "../../shared/base/json/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import {
  applyGracePeriod,
  assess,
  type Assessment,
  assessOnTarget,
  type CompiledHealthRules,
  type HealthContext,
  trackSpecChange,
} from "../../shared/cluster/health/mod.ts";
import {
  entryId,
  isManifestAssessed,
  isObserved,
  type ManagedEntry,
  toRenderName,
} from "../../shared/status/inventory/mod.ts";
import type { KubeClient, Unstructured } from "../../shared/kube/client/mod.ts";
import { type ClusterView, findManifest, isApplied, type Observation } from "../live/mod.ts";
import { findSkipMarker } from "../../shared/cluster/apply/mod.ts";
import { getRender, RenderStoreError, runsToCompletion } from "../../shared/render/pipeline/mod.ts";
import type { HealthCache } from "./cache.ts";
import { observeEntry } from "./observe.ts";
import type { StorageClasses } from "./storage_classes.ts";
import type { EntryHealth } from "./condition.ts";
import { getRuleSuffix, hasHealthPrefix } from "../../shared/api/state/mod.ts";

/** The polling interval for an object that is not in the watch cache, and may therefore change without an event. */
const UNWATCHED_POLL_MS = 30_000;

export interface EntryResult
  extends EntryHealth, Pick<ManagedEntry, "cause" | "isStarting" | "lastHealthy" | "hasOutdatedPods" | "recovery"> {
  assessedRenderRef: string | undefined;
  /** Names the rule that assessed the object, if one did. */
  ruleSuffix?: string | undefined;
  /** The object that was assessed. */
  object?: Unstructured | undefined;
}

export interface InventoryHealth {
  entries: EntryResult[];
  /** The delay in milliseconds after which a state can change without a watch event. */
  after: number;
  /** Whether the results are incomplete because a watch has not synced yet. */
  pending: boolean;
}

/** Assesses the live object of each entry. */
export async function assessEntries(
  release: Release,
  entries: readonly ManagedEntry[],
  view: ClusterView,
  cache: HealthCache,
  classes: StorageClasses,
  rules: CompiledHealthRules,
  clock: Clock,
  signal: AbortSignal,
): Promise<InventoryHealth> {
  const now = clock.now();
  const monotonic = clock.monotonic();
  const result: InventoryHealth = { entries: [], after: Infinity, pending: false };
  for (const entry of entries) {
    const cached = cache.entry(entryId(entry));
    const isCurrent = isObserved(entry) || entry.assessedRenderRef === entry.renderRef ||
      cached.confirmedRenderRef === entry.renderRef;
    const stored = {
      entry,
      state: entry.state,
      message: entry.message ?? "",
      assessedRenderRef: entry.assessedRenderRef,
      hasOutdatedPods: entry.hasOutdatedPods,
    };
    if (!isCurrent && entry.assessedRenderRef === undefined && !isUnwatchable(release, entry, view)) {
      // The entry has not been applied yet, so an existing object with its name may not belong to this Release.
      result.entries.push({ ...stored, current: false });
      continue;
    }
    const observed = await observeEntry(entry, view, cache, monotonic, signal);
    if (observed.kind === "pending") {
      result.pending = true;
      return result;
    }
    if (observed.unwatched) result.after = Math.min(result.after, UNWATCHED_POLL_MS);
    if (observed.kind === "object") {
      await loadStorageClass(observed.object, classes, signal);
      cache.finished.delete(entryId(entry));
    }
    const object = observed.kind === "object" ? observed.object : cache.finished.get(entryId(entry));
    const { uid, generation } = object?.metadata ?? {};
    const lastHealthy = cached.lastHealthy ??= entry.lastHealthy;
    const ctx: HealthContext & { now: number } = {
      now,
      rules,
      isFollowing: release.spec.render.convert !== undefined,
      storageClass: (name) => classes.get(name),
      ...(lastHealthy && lastHealthy.uid === uid ? { healthyGeneration: lastHealthy.generation } : {}),
    };
    const reported = observed.kind === "object"
      ? await assessOnTarget(
        view.target,
        observed.object,
        ctx,
        isCurrent && entry.assessedRenderRef !== entry.renderRef,
      )
      : assessUnobserved(entry, observed, object, ctx);
    const mayHaveChanged = !isManifestAssessed(entry) || hasHealthPrefix(entry.message, "AwaitingOperator");
    cached.version = trackSpecChange(object, cached.version, mayHaveChanged, monotonic);
    const assessment = applyGracePeriod(reported, cached.version, monotonic);
    if (assessment.state === "Healthy" && uid && generation !== undefined) cached.lastHealthy = { uid, generation };
    if (assessment.after !== undefined) result.after = Math.min(result.after, assessment.after);
    result.entries.push({
      entry,
      object,
      lastHealthy: object && tracksGeneration(object) && !runsToCompletion(entry) ? cached.lastHealthy : undefined,
      ...assessment,
      ruleSuffix: object && observed.kind !== "unwatchable" ? getRuleSuffix(assessment.message) : undefined,
      current: isCurrent || observed.kind === "unwatchable",
      assessedRenderRef: isCurrent ? entry.renderRef : entry.assessedRenderRef,
    });
  }
  return result;
}

/** Reports whether the entry is applied but cannot be watched, in which case its health is Unknown. */
function isUnwatchable(release: Release, entry: ManagedEntry, view: ClusterView): boolean {
  return isApplied(release, entry) && view.lookup(entry).kind === "unwatchable";
}

/** Assesses an entry without a live object. `last` is the final state of a Job that finished and was then deleted. */
function assessUnobserved(
  entry: ManagedEntry,
  observed: Observation,
  last: Unstructured | undefined,
  ctx: HealthContext,
): Assessment {
  switch (observed.kind) {
    case "unserved":
      return {
        state: "Missing",
        message: `the cluster does not serve the kind ${entry.kind}${entry.group ? ` in ${entry.group}` : ""}`,
      };
    case "unwatchable":
      return { state: "Unknown", message: observed.message };
    default:
      // A completed Job stays Healthy after ttlSecondsAfterFinished deletes it.
      if (isCompletedJob(entry)) return { state: "Healthy", message: entry.message ?? "" };
      if (!last && isFailedJob(entry)) return { state: "Degraded", message: entry.message ?? "" };
      return assess(last, ctx);
  }
}

/** Reports whether the inventory records that a Job completed with its current manifest. */
export function isCompletedJob(entry: ManagedEntry): boolean {
  return entry.kind === "Job" && entry.group === "batch" && entry.state === "Healthy" && isManifestAssessed(entry);
}

/**
 * Reports whether the object's status has an `observedGeneration` equal to its generation. Only then is the generation
 * known to identify a spec: for a kind without a status subresource, each status write increments it too.
 */
function tracksGeneration({ metadata, status }: Unstructured): boolean {
  return isObject(status) &&
    [status, status.conditions].flat().some((part) =>
      isObject(part) && part.observedGeneration === metadata.generation
    );
}

function isFailedJob({ kind, group, state, renderRef, assessedRenderRef }: ManagedEntry): boolean {
  return kind === "Job" && group === "batch" && state === "Degraded" && assessedRenderRef === renderRef;
}

/** Loads the StorageClass of an unbound PersistentVolumeClaim, because its binding mode affects the claim's health. */
async function loadStorageClass(object: Unstructured, classes: StorageClasses, signal: AbortSignal): Promise<void> {
  if (object.kind !== "PersistentVolumeClaim" || object.apiVersion !== "v1") return;
  const { phase } = (object.status ?? {}) as { phase?: unknown };
  const { storageClassName } = (object.spec ?? {}) as { storageClassName?: unknown };
  if (phase === "Bound" || storageClassName === "") return;
  await classes.load(typeof storageClassName === "string" ? storageClassName : undefined, signal);
}

/**
 * Marks objects as healthy if an annotation or label in their manifest excludes them from the apply, because Convoy
 * does not create them. Such an object is missing or lacks the owner label, so the Render is read only for objects that
 * are not in the watch cache.
 */
export async function markExcluded(
  client: KubeClient,
  release: Release,
  view: ClusterView,
  results: InventoryHealth,
): Promise<void> {
  for (const assessed of results.entries) {
    const { entry, state, current } = assessed;
    const observed = view.lookup(entry).kind;
    const isCandidate = observed === "unserved" || observed !== "object" && current && state !== "Healthy";
    if (!isCandidate || !isApplied(release, entry)) continue;
    const request = getRender(client, release.metadata.namespace ?? "", toRenderName(entry.renderRef));
    const render = await unlessRejected(RenderStoreError, request);
    const manifest = render && findManifest(render, entry, release, { namespaced: entry.namespace !== "" });
    const skip = manifest && findSkipMarker(manifest);
    if (!skip) continue;
    const message = `not applied: its manifest has ${skip.marker}`;
    Object.assign(assessed, {
      state: "Healthy",
      message,
      isUnverified: undefined,
      hasOutdatedPods: undefined,
      pods: undefined,
      ruleSuffix: "",
      current: true,
      assessedRenderRef: entry.renderRef,
    });
  }
}
