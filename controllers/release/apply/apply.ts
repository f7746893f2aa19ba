/** Applies the objects of a wave in the order of their kinds. @module */
import { applyRank } from "../../../shared/render/pipeline/mod.ts";
import { type EntryKey, formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import type { ApplyResult } from "../caches/apply_cache.ts";
import { groupByRank } from "../../../shared/release/common/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { formatCount, formatList, formatNames } from "../../../shared/base/format/mod.ts";
import { type AppliedReason, omitRejectedName } from "../../../shared/api/state/mod.ts";
import { type ApplyItem, isCrd } from "../../../shared/release/desired/mod.ts";
import { type ApplyContext, applyItem } from "./apply_item.ts";

const MAX_NAMES = 3;

/** Whether the result needs a user's intervention. */
export function isRejected(result: ApplyResult | undefined): boolean {
  return result?.state === "failed" || result?.state === "conflict" || result?.state === "withheld";
}

/**
 * Sends the items without a result, in kind order. Items of the same rank are sent concurrently.
 *
 * @param items in apply order
 * @param stopsOnRejection whether to stop at the first rejected object
 * @throws TargetError, TransportError when the target cannot be reached
 */
export async function applyItems(
  items: readonly ApplyItem[],
  ctx: ApplyContext,
  stopsOnRejection = false,
): Promise<void> {
  const established = new Map<string, boolean>();
  let stopped = stopsOnRejection && items.some((item) => isRejected(ctx.results.get(item.id)));
  for (const group of groupByRank(items, (item) => applyRank(item.group, item.kind))) {
    let hasChangedCrds = false;
    await forEachLimit(group, async (item) => {
      if (stopped || ctx.results.has(item.id) || ctx.shouldYield?.()) return;
      const result = await applyItem(item, ctx, established);
      ctx.results.set(item.id, result);
      stopped ||= stopsOnRejection && isRejected(result);
      hasChangedCrds ||= isCrd(item.object) && result.state === "accepted" && result.change !== "unchanged";
    });
    if (hasChangedCrds) ctx.target.invalidateDiscovery();
  }
}

/** The objects that the target has refused for one cause. */
export interface Rejection {
  /** Their entry IDs. */
  objects: string[];
  message: string;
}

/** The state of an apply, for the `Applied` condition. */
export interface ApplySummary {
  reason: AppliedReason;
  message: string;
  /** Whether the target accepted every object. */
  complete: boolean;
  /** Whether the apply is incomplete although the target rejected no object. */
  onlyWaiting: boolean;
  /** Whether all failures are 429 or 5xx responses. */
  onlyTransient?: boolean;
  rejections?: Rejection[];
}

/**
 * Summarizes the apply results.
 * @param unsentReason why the remaining objects were not sent
 */
export function summarizeApply(
  items: readonly (EntryKey & { id: string })[],
  results: ReadonlyMap<string, ApplyResult>,
  revision: string,
  unsentReason = "not sent yet",
): ApplySummary {
  const unsent = items.filter((item) => !results.has(item.id)).length;
  const unapplied = items.flatMap((item) => {
    const result = results.get(item.id);
    return !result || result.state === "accepted" ? [] : [{ item, result }];
  });
  if (unapplied.length === 0 && unsent > 0) {
    const message = `${items.length - unsent} of ${
      formatCount(items.length, "object")
    } of ${revision} applied: ${unsentReason}`;
    return { reason: "Progressing", message, complete: false, onlyWaiting: true };
  }
  if (unapplied.length === 0) {
    const message = `${formatCount(items.length, "object")} of ${revision} applied`;
    return { reason: "Applied", message, complete: true, onlyWaiting: false };
  }
  const order = ["conflict", "failed", "waiting"];
  unapplied.sort((a, b) => order.indexOf(a.result.state) - order.indexOf(b.result.state));
  const worst = unapplied[0]!.result.state;
  const groups = [
    ...Map.groupBy(unapplied, ({ item, result }) => {
      const cause = omitRejectedName(result.detail);
      return result.state === "waiting" ? item.id : cause.replaceAll(`"${item.name}"`, "");
    }).values(),
  ].map((members) => {
    const { result } = members[0]!;
    return { items: members.map(({ item }) => item), result, cause: omitRejectedName(result.detail) };
  });
  const texts = groups.map(({ items, result, cause }) =>
    `${formatNames(items.map(formatObjectRef), MAX_NAMES)} ${result.state === "failed" ? "failed: " : ""}${
      items.length > 1 ? cause : result.detail
    }`
  );
  return {
    reason: worst === "conflict" ? "OwnershipConflict" : worst === "failed" ? "ApplyFailed" : "Progressing",
    message: `${unapplied.length + unsent} of ${formatCount(items.length, "object")} of ${revision} not applied: ${
      formatList(texts)
    }`,
    complete: false,
    onlyWaiting: worst === "waiting",
    rejections: groups.filter(({ result }) => isRejected(result))
      .map(({ items, cause }) => ({ objects: items.map(({ id }) => id), message: cause })),
    onlyTransient: unapplied.every(({ result }) =>
      result.state === "waiting" || result.state === "failed" && result.isTransient
    ),
  };
}
