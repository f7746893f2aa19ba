/** Decides which objects of a Release need a drift check, runs the checks and caches their results. @module */
import { hash } from "node:crypto";
import type { Release } from "../../shared/api/mod.ts";
import { canonicalJson } from "../../shared/base/json/mod.ts";
import { backoffDelay, inParallel } from "../../shared/base/runtime/mod.ts";
import { applyOverrides, findSkipMarker, MutationError } from "../../shared/cluster/apply/mod.ts";
import { type Target, unconfined } from "../../shared/cluster/target/mod.ts";
import { isOlder, type Resource } from "../../shared/kube/client/mod.ts";
import { createValueReader, runsStoredRender, withClusterValues } from "../../shared/release/desired/mod.ts";
import { getRender, keepClusterValues, RenderError, RenderStoreError } from "../../shared/render/pipeline/mod.ts";
import { entryId, isObserved, type ManagedEntry, toRenderName } from "../../shared/status/inventory/mod.ts";
import { APPLY_WAIT_MS, type ClusterView, findManifest, isCheckable, type ObserverDeps } from "../live/mod.ts";
import type { CachedCheck, DriftCache, DriftResult, StoredDrift } from "./cache.ts";
import { type CheckInput, checkObject } from "./check.ts";
import type { EntryDrift } from "./condition.ts";
import { CrdSchemas } from "./crd_schemas.ts";
import { getStoredResult, isStoredResultTrusted } from "./entries.ts";
import { createRenderRedactor, isSecret } from "../../shared/masking/mod.ts";

const MAX_CONCURRENT_CHECKS = 4;
/** After this time, a reconcile writes its partial results and requeues the Release. */
const RECONCILE_BUDGET_MS = 5_000;
/** The requeue delay for an object that changed during every attempt to check it. */
const CHANGING_RETRY_MS = 1_000;
/** How soon a drifted replica count is checked again, in case an autoscaler was created for it. */
const SCALED_RECHECK_MS = 60_000;
/** The initial and maximum backoff after a failed check. */
const MIN_BACKOFF_MS = 30_000;
const MAX_BACKOFF_MS = 300_000;
/** The initial backoff before discovery is retried for a kind that the cluster does not serve. */
const UNSERVED_RETRY_MS = 1_000;
/**
 * How long discovery must fail to find a kind before its objects are Missing. This is slightly longer than cached
 * discovery data can be out of date, so that a new CRD is not mistaken for an absent one.
 */
const DISCOVERY_GRACE_MS = 11_000;

interface CheckContext {
  release: Release;
  view: ClusterView;
  cache: DriftCache;
  /** The monotonic time of the first change since the last reconcile. */
  changedAt: number;
  signal: AbortSignal;
}

export interface CheckSummary {
  checked: EntryDrift[];
  /** Whether an entry cannot be checked until it is applied. */
  awaitsApply: boolean;
  /** The requeue delay in milliseconds. */
  after: number;
}

/** Runs the per-object checks of the drift loop. */
export class DriftChecks {
  readonly #deps: ObserverDeps;
  readonly #schemas = new WeakMap<Target, CrdSchemas>();
  readonly #checkCounter;

  constructor(deps: ObserverDeps) {
    this.#deps = deps;
    this.#checkCounter = deps.metrics.counter(
      "convoy_drift_dry_runs_total",
      "Number of per-object drift checks, by result.",
      ["result"],
    );
  }

  /** Checks the entries that have no valid cached result, and returns the results for all entries. */
  async checkEntries(key: string, ctx: CheckContext, managed: readonly ManagedEntry[]): Promise<CheckSummary> {
    const { clock } = this.#deps;
    const { cache } = ctx;
    // After a restart, each Release trusts its stored results for a different time, so that the first checks do not all
    // run together. Users see these results as stale meanwhile, so the spread is short and grows with the number of
    // Releases.
    const spreadMs = Math.min(this.#deps.options.driftSweepMs, 20_000, 2_000 + 20 * this.#deps.releases.size);
    // The stored results do not say which manifests are rejected.
    if (ctx.release.status?.rejection) cache.trustStoredUntil ??= -Infinity;
    cache.trustStoredUntil ??= clock.monotonic() + sweepOffset(key) * spreadMs;
    const needed = managed.filter((entry) => this.#needsCheck(entry, ctx));
    const due = needed.filter((entry) => isCheckable(ctx.release, entry));
    const waiting = new Set(
      needed.filter((entry) => !isCheckable(ctx.release, entry) && mayHaveChanged(entry, ctx, clock.monotonic())),
    );
    for (const entry of managed) if (!waiting.has(entry)) cache.waiting.delete(entryId(entry));
    const deadline = clock.monotonic() + RECONCILE_BUDGET_MS;
    let after = Infinity;
    await inParallel([...due, ...waiting], async (entry) => {
      if (clock.monotonic() >= deadline) return void (after = 1);
      const retryAfter = await (waiting.has(entry) ? this.#checkWaiting(entry, ctx) : this.#checkEntry(entry, ctx));
      after = Math.min(after, retryAfter);
    }, MAX_CONCURRENT_CHECKS);
    const now = clock.monotonic();
    for (const check of cache.checks.values()) {
      if (check.expiresAt > now) after = Math.min(after, check.expiresAt - now);
    }
    if (managed.some((entry) => isStoredResultTrusted(entry, cache, now))) {
      after = Math.min(after, cache.trustStoredUntil - now);
    }
    const checked = managed.map((entry) => {
      const interim = cache.waiting.get(entryId(entry))?.drift;
      const finding = this.#currentResult(entry, ctx);
      // A check made while the entry waits for an apply is newer than the cached result, and overrides its InSync.
      const isRefuted = finding?.state === "InSync" && interim && interim.state !== "InSync";
      return { entry, finding: isRefuted ? undefined : finding, interim };
    });
    return { checked, awaitsApply: due.length < needed.length, after };
  }

  /** Checks one entry and caches the result. Returns the retry delay in ms, or Infinity if there is a result. */
  async #checkEntry(entry: ManagedEntry, ctx: CheckContext): Promise<number> {
    const { view, cache } = ctx;
    const { specKey } = cache;
    const id = entryId(entry);
    const previous = cache.dirty.delete(id) ? undefined : cache.checks.get(id);
    const now = this.#deps.clock.monotonic();
    const failures = cache.checks.get(id)?.failures ?? 0;
    const retryTime = (minMs: number) => now + backoffDelay(failures, { minMs, maxMs: MAX_BACKOFF_MS, jitter: 0 });
    const cacheResult = (finding: DriftResult, version: string | undefined, expiresAt = Infinity) => {
      const check: CachedCheck = { finding, version, specKey, renderRef: entry.renderRef, expiresAt, failures: 0 };
      if (finding.state === "Unknown" || finding.rejection !== undefined) {
        check.failures = failures + 1;
        check.expiresAt = retryTime(MIN_BACKOFF_MS);
      }
      cache.checks.set(id, check);
      this.#checkCounter.inc({ result: finding.state });
      return check;
    };
    const resource = view.findResource(entry);
    const desired = await this.#loadDesired(ctx, entry, resource ?? { namespaced: entry.namespace !== "" });
    const observed = view.lookup(entry);
    const cached = observed.kind === "object" ? observed.object : undefined;
    if (typeof desired !== "string" && findSkipMarker(desired.rendered)) {
      // An excluded object is in sync even if the object or its kind does not exist.
      cacheResult({ state: "InSync" }, cached?.metadata.resourceVersion);
      return Infinity;
    }
    if (resource) cache.unservedSince.delete(id);
    else {
      const since = cache.unservedSince.getOrInsert(id, now);
      if (now - since < DISCOVERY_GRACE_MS && observed.kind !== "unwatchable" && !cache.checks.get(id)?.unserved) {
        // The rollout may have just created the CRD. Retry discovery before reporting the object as missing.
        cache.dirty.add(id);
        return UNSERVED_RETRY_MS;
      }
      const finding: DriftResult = observed.kind === "unwatchable"
        ? { state: "Unknown", message: observed.message }
        : { state: "Missing" };
      const check = cacheResult(finding, undefined, retryTime(UNSERVED_RETRY_MS));
      check.failures = failures + 1;
      check.unserved = true;
      return Infinity;
    }
    if (typeof desired === "string") {
      cacheResult({ state: "Unknown", message: desired }, undefined);
      return Infinity;
    }
    const digestManifest = (): string => hash("sha256", canonicalJson(desired.rendered), "base64");
    if (
      previous?.manifestDigest && previous.specKey === specKey &&
      previous.version === cached?.metadata.resourceVersion && previous.manifestDigest === digestManifest()
    ) {
      previous.renderRef = entry.renderRef;
      return Infinity;
    }
    const result = await this.#compare(ctx, entry, { resource, ...desired, cached }).catch((error) => {
      cache.dirty.add(id);
      throw error;
    });
    if ("changing" in result) {
      cache.dirty.add(id);
      return CHANGING_RETRY_MS;
    }
    // There are no watch events for an object without the owner label, for autoscalers, or for a kind that Convoy may
    // not watch. Let the result expire so that the object is checked again.
    const isUnwatched = result.unlabeled || result.scaled || observed.kind === "unwatchable";
    const validMs = result.scaled && result.finding.state === "Drifted"
      ? SCALED_RECHECK_MS
      : this.#deps.options.driftSweepMs;
    const check = cacheResult(result.finding, result.version, isUnwatched ? now + validMs : Infinity);
    if (observed.kind === "unwatchable") check.unwatchable = true;
    if (result.matchedBy === "DryRun" && !isUnwatched) check.manifestDigest = digestManifest();
    return Infinity;
  }

  /**
   * Checks an entry that waits for an apply, if its check is due. A rollout can be blocked for a long time, and the
   * entry's stored result would otherwise hide changes to the object. Returns the ms until the next check.
   */
  async #checkWaiting(entry: ManagedEntry, ctx: CheckContext): Promise<number> {
    const { view, cache } = ctx;
    const id = entryId(entry);
    const now = this.#deps.clock.monotonic();
    const state = cache.waiting.getOrInsertComputed(id, () => ({ dueAt: Infinity, isOutdated: true }));
    // The change is usually the apply itself, which the Release's status soon confirms.
    if (state.isOutdated) state.dueAt = Math.min(state.dueAt, ctx.changedAt + APPLY_WAIT_MS);
    if (now < state.dueAt) return state.dueAt - now;
    state.isOutdated = false;
    const resource = view.findResource(entry);
    const observed = view.lookup(entry);
    const cached = observed.kind === "object" ? observed.object : undefined;
    state.drift = await checkWaitingEntry(entry, async (renderRef) => {
      const desired = await this.#loadDesired(ctx, { ...entry, renderRef }, { namespaced: entry.namespace !== "" });
      if (typeof desired === "string") return undefined;
      if (findSkipMarker(desired.rendered)) return { state: "InSync" };
      const result = resource && await this.#compare(ctx, entry, { resource, ...desired, cached });
      return result && "finding" in result ? result.finding : undefined;
    });
    state.dueAt = now + this.#deps.options.driftSweepMs;
    return state.dueAt - now;
  }

  async #compare(
    { release, view, cache: { specKey }, signal }: CheckContext,
    entry: ManagedEntry,
    object: Pick<CheckInput, "resource" | "rendered" | "redact" | "cached">,
  ): ReturnType<typeof checkObject> {
    const { target } = view;
    const shared = unconfined(target);
    const observed = view.lookup(entry);
    const schemas = this.#schemas.getOrInsertComputed(shared, () => new CrdSchemas(shared, this.#deps.clock));
    const result = await checkObject({ release, target, schemas, signal, isObserved: isObserved(entry), ...object });
    // `verifiedSettings` lets the Release controller skip the apply of an object whose manifest is unchanged. Set it
    // only if a watch covers every input of the result, so that a change withdraws the result promptly.
    const isWatched = (observed.kind === "object" || observed.kind === "absent") && !observed.isPolled;
    if ("changing" in result || !result.matchedBy || result.unlabeled || result.scaled || !isWatched) return result;
    return { ...result, finding: { ...result.finding, verifiedSettings: specKey } as DriftResult };
  }

  /** Returns the rendered object with overrides applied, or the reason why it is unavailable. */
  async #loadDesired(
    { release, view }: CheckContext,
    entry: ManagedEntry,
    resource: Pick<Resource, "namespaced">,
  ): Promise<Pick<CheckInput, "rendered" | "redact"> | string> {
    try {
      const { client } = this.#deps;
      const renderRef = toRenderName(entry.renderRef);
      const render = await getRender(client, release.metadata.namespace ?? "", renderRef);
      let rendered = findManifest(render, entry, release, resource);
      if (!rendered) return "the object is in the inventory but not in the Render";
      if (isSecret(rendered)) {
        const completed = runsStoredRender(release)
          ? await withClusterValues(client, release, renderRef, render)
          : render;
        rendered = await keepClusterValues(rendered, completed, createValueReader(client, release, view.target));
      }
      return {
        rendered: applyOverrides(rendered, release, this.#deps.clock.now()),
        redact: createRenderRedactor(release, [render]),
      };
    } catch (error) {
      if (error instanceof RenderStoreError || error instanceof MutationError || error instanceof RenderError) {
        return error.message;
      }
      throw error;
    }
  }

  #needsCheck(entry: ManagedEntry, { view, cache }: CheckContext): boolean {
    const id = entryId(entry);
    if (cache.dirty.has(id)) return true;
    const now = this.#deps.clock.monotonic();
    const check = cache.checks.get(id);
    if (!check) return !isStoredResultTrusted(entry, cache, now);
    if (check.renderRef !== entry.renderRef || check.specKey !== cache.specKey || now >= check.expiresAt) return true;
    // Once the watch works, a result that relies on it replaces the one that only expires.
    if (check.unwatchable && view.lookup(entry).kind === "object") return true;
    return hasNewVersion(entry, check, view);
  }

  #currentResult(entry: ManagedEntry, { cache }: CheckContext): DriftResult | undefined {
    const check = cache.checks.get(entryId(entry));
    if (check?.renderRef === entry.renderRef) return check.finding;
    return isStoredResultTrusted(entry, cache, this.#deps.clock.monotonic()) ? getStoredResult(entry) : undefined;
  }
}

/** Reports whether the entry has a stored result that may no longer describe its object. */
function mayHaveChanged(entry: ManagedEntry, { view, cache }: CheckContext, now: number): boolean {
  if (entry.drift?.checkedRenderRef === undefined) return false;
  const id = entryId(entry);
  const check = cache.checks.get(id);
  return check?.specKey !== cache.specKey || cache.dirty.has(id) || now >= check.expiresAt ||
    hasNewVersion(entry, check, view);
}

function hasNewVersion(entry: ManagedEntry, check: CachedCheck, view: ClusterView): boolean {
  const observed = view.lookup(entry);
  if (observed.kind !== "object") return check.version !== undefined && check.expiresAt === Infinity;
  const { resourceVersion = "" } = observed.object.metadata;
  // A check that read the object directly can be newer than the watch cache.
  return check.version !== resourceVersion && !isOlder(resourceVersion, check.version ?? "");
}

/** Hashes a Release key (FNV-1a) to a number in [0, 1), which spreads the Releases over the sweep interval. */
export function sweepOffset(key: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return (hash >>> 0) / 2 ** 32;
}

/**
 * Returns the result to store for an entry that waits for an apply and has a result from an earlier check. The
 * Release's status lags behind the apply, so the object may match either the new Render or the one that it was last
 * checked against. The result retains the old `checkedRenderRef`, so that the Release controller does not treat it as
 * drift to correct.
 *
 * @param compare Compares the object with a Render. Returns undefined if that is not possible.
 */
async function checkWaitingEntry(
  { renderRef, drift }: ManagedEntry,
  compare: (renderRef: string) => Promise<DriftResult | undefined>,
): Promise<StoredDrift> {
  const checkedRenderRef = drift?.checkedRenderRef ?? renderRef;
  const next = await compare(renderRef);
  if (next?.state === "InSync") return { ...next, checkedRenderRef };
  const previous = checkedRenderRef === renderRef ? undefined : await compare(checkedRenderRef);
  // A difference from the earlier Render is drift only if another field manager caused it. Otherwise Convoy itself may
  // have applied a mutation, or a Render between the two.
  const isKnown = previous && previous.state !== "Unknown" &&
    (previous.state !== "Drifted" || previous.changedBy?.length);
  return isKnown ? { ...previous, checkedRenderRef } : { state: "Unknown", checkedRenderRef };
}
