/** The fast path for a fully applied Render: it is evaluated from the inventory, without any request. @module */
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { entryId, entryKey, managedEntries } from "../../../shared/status/inventory/mod.ts";
import { summarizeApply } from "../apply/apply.ts";
import type { Uses } from "../context.ts";
import type { SettledContext } from "../desired/select_render.ts";
import type { SettledState } from "../../../shared/release/desired/mod.ts";
import { rolloutEntries, type RolloutResult, toRolloutResult } from "./result.ts";

/** Evaluates the waves and the rollout from the health in the inventory. */
export function evaluateSettled(
  ctx: SettledContext & Uses<"peers" | "healthOutage" | "healthRecoveredAt">,
  { settledRef: renderRef, source }: SettledState,
  isFallback: boolean,
): RolloutResult {
  const { release, peers, driftCache } = ctx;
  const { digest, revision } = source;
  const inventory = ctx.inventory();
  if (digest !== undefined && !isFallback) {
    peers.recordRender(keyOf(release), { generation: release.metadata.generation, digest, revision, renderRef });
  }
  const items = managedEntries(inventory).map((entry) => ({
    ...entryKey(entry),
    id: entryId(entry),
    wave: entry.wave ?? 0,
  }));
  return toRolloutResult(ctx, {
    applied: summarizeApply(items, ctx.applyCache.results, revision),
    entries: rolloutEntries(ctx, items, inventory, renderRef),
    completed: { renderRef, source },
    requeueAfter: driftCache.untilDue(ctx, managedEntries(inventory)),
  });
}
