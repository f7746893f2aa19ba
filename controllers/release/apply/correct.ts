/** Reapplies drifted and missing objects in dependency order, and advances their backoff. @module */
import { durationMs } from "../../../shared/api/mod.ts";
import { getLive, ignoresDrift } from "../../../shared/cluster/apply/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { isPrerequisite } from "../../../shared/render/pipeline/mod.ts";
import { entryId, formatObjectRef, managedEntries, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import { type Correction, describeContest, isContested, nextCorrection } from "../../../shared/status/release/mod.ts";
import {
  type Blocked,
  isHealthyOrSuspended,
  POLL_MS,
  Rejected,
  toObjectKey,
} from "../../../shared/release/common/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { formatList } from "../../../shared/base/format/mod.ts";
import type { Uses } from "../context.ts";
import { type ApplyItem, findPrerequisites } from "../../../shared/release/desired/mod.ts";
import { installCrds } from "./crds.ts";
import { createNamespace } from "./namespace.ts";
import { type SendContext, sendObjects } from "./send.ts";

/** This many server errors in a row are retried without being reported. */
const MAX_TRANSIENT_FAILURES = 3;

type CorrectContext = SendContext & Uses<"objects" | "inventory" | "driftCache">;

interface CorrectionResult {
  /** The new `status.corrections`, if an object was corrected. */
  corrections: Correction[] | undefined;
  /** Why the target namespace or the chart's `crds/` are still unavailable. */
  blocked: Blocked | undefined;
}

/**
 * Sends the items without a result, wave by wave. Unlike in a rollout, a rejected object does not block later waves.
 * Only a missing object waits, until the recreated objects of earlier waves are healthy or `spec.timeout` has passed.
 */
export async function correctDrift(ctx: CorrectContext, items: readonly ApplyItem[]): Promise<CorrectionResult> {
  const { release, now, driftCache, applyCache: { results } } = ctx;
  const entries = new Map(managedEntries(ctx.inventory()).map((entry) => [entryId(entry), entry]));
  const due = new Set(items.filter((item) => !results.has(item.id)));
  const isMissing = ({ id }: ApplyItem): boolean => entries.get(id)?.drift?.state === "Missing";
  const mayLackPrerequisites = due.values().some(({ id }) => entries.get(id)?.drift?.state !== "Drifted");
  const blocked = mayLackPrerequisites || driftCache.arePrerequisitesDue(ctx)
    ? await restorePrerequisites(ctx)
    : undefined;
  await skipExempt(
    ctx,
    [...due].filter((item) => entries.get(item.id)?.drift?.state !== "Drifted" && !isMissing(item)),
  );

  const corrections = driftCache.getCorrections(ctx.status, now);
  const corrected: ManagedEntry[] = [];
  const isStarting = (item: ApplyItem): boolean => {
    const last = corrections.get(item.id);
    return last?.recreated === true && !isContested(last) &&
      now - Date.parse(last.time) < durationMs(release.spec.timeout) &&
      (isMissing(item) || !isHealthyOrSuspended(entries.get(item.id)?.state));
  };
  // Recreating an object needs no checkpoint here. If the controller crashes after the deletion, the drift loop reports
  // the object as missing, and it is corrected again.
  const send = (batch: ApplyItem[]) => sendObjects({ ...ctx, checkpoint: () => Promise.resolve() }, batch, entries);
  let starting: ApplyItem | undefined;
  for (const [number, wave] of [...Map.groupBy(items, (item) => item.wave)].sort(([a], [b]) => a - b)) {
    const batch = wave.filter((item) => due.has(item));
    for (const item of batch) {
      if (!starting || !isMissing(item) || results.has(item.id)) continue;
      results.set(item.id, { state: "waiting", detail: `waits for ${formatObjectRef(starting)} to be healthy` });
    }
    await send(findPrerequisites(batch, items).filter((item) => item.wave > number));
    await send(batch);
    for (const { id } of batch) {
      const result = results.get(id);
      const entry = entries.get(id);
      if (result?.state !== "accepted" || !entry) continue;
      driftCache.recordApply(entry, result.change !== "unchanged", now);
      // Only an apply that changed the object advances its backoff, because the drift result may have been outdated.
      if (result.change === "unchanged") continue;
      const correction = nextCorrection(id, corrections.get(id), now);
      corrections.set(id, result.change === "created" ? { ...correction, recreated: true } : correction);
      corrected.push(entry);
    }
    starting ??= wave.find(isStarting);
  }
  if (corrected.length === 0) return { corrections: undefined, blocked };
  emitEvents(ctx, corrected, corrections);
  return { corrections: driftCache.limitCorrections(corrections.values()), blocked };
}

/**
 * Marks the unchecked objects that are exempt from drift detection as accepted, so that they are not reapplied. The
 * drift loop normally applies this exemption, but it has no result for these objects.
 */
async function skipExempt({ target, signal, applyCache }: CorrectContext, unchecked: ApplyItem[]): Promise<void> {
  await forEachLimit(unchecked, async (item) => {
    const live = item.resource && await getLive(target, item.resource, toObjectKey(item), signal)
      .catch((error) => error instanceof StatusError ? undefined : Promise.reject(error));
    if (ignoresDrift(item.object, live)) applyCache.results.set(item.id, { state: "accepted", change: "unchanged" });
  });
}

/**
 * Recreates the namespace from `spec.createNamespace` and the CRDs from a chart's `crds/`. They are not in the
 * inventory, so the drift loop does not check them. A failure does not block the other corrections.
 */
async function restorePrerequisites(ctx: CorrectContext): Promise<Blocked | undefined> {
  const { release: { spec }, now, driftCache } = ctx;
  const blocked = await createNamespace(ctx, { warns: false }) ?? await installCrds(ctx, { onlyMissing: true });
  if (
    blocked instanceof Rejected && blocked.isTransient && ++driftCache.prerequisiteFailures <= MAX_TRANSIENT_FAILURES
  ) {
    driftCache.prerequisitesDueAt = now + POLL_MS;
    return undefined;
  }
  // Once a failure is reported, the count stays at its limit, so that a later server error does not hide the failure.
  driftCache.prerequisiteFailures = blocked ? MAX_TRANSIENT_FAILURES : 0;
  const hasPrerequisites = spec.createNamespace !== undefined || ctx.objects.some(isPrerequisite);
  driftCache.prerequisitesDueAt = blocked ? 0 : hasPrerequisites ? now + durationMs(spec.interval) : Infinity;
  return blocked;
}

function emitEvents(
  { release, events }: CorrectContext,
  corrected: readonly ManagedEntry[],
  corrections: ReadonlyMap<string, Correction>,
): void {
  const names = formatList(corrected.map(formatObjectRef));
  events.event(release, "Normal", "Corrected", `Reapplied drifted objects: ${names}`);
  const contested = corrected.filter((entry) => isContested(corrections.get(entryId(entry))))
    .map((entry) => `${formatObjectRef(entry)} (${describeContest(entry.drift ?? { state: "Unknown" })})`);
  if (contested.length === 0) return;
  events.event(release, "Warning", "CorrectionBackOff", `Correction is backing off for ${formatList(contested)}`);
}
