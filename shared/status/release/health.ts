/** The only writer of a Release's `Healthy` condition, `healthSummary` and `assessedRenderRef`. The health loop calls it. @module */
import { type Release, RELEASES, type ReleaseStatus } from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import type { Condition } from "../../kube/client/mod.ts";
import { findCondition, setCondition } from "../../kube/controller/mod.ts";
import type { ConditionResult } from "./in_sync.ts";
import { type Ownership, patchHeader, sendOwned, skipWrite, type WriterDeps, type WriteResult } from "./writer.ts";

const MANAGER = "convoy-health";

export const OWNERSHIP: Ownership = {
  manager: MANAGER,
  fields: { "status.conditions": ["Healthy"], status: ["healthSummary", "assessedRenderRef"] },
};

export type HealthSummary = NonNullable<ReleaseStatus["healthSummary"]>;

/**
 * Writes `Healthy` and `healthSummary` if either, or the Render that they describe, has changed.
 * @param cached The Release from the informer cache. Its generation becomes the observed generation.
 * @param now The current time in milliseconds.
 */
export async function writeHealth(
  deps: WriterDeps,
  cached: Release,
  { renderRef, ...condition }: ConditionResult,
  healthSummary: HealthSummary,
  now: number,
): Promise<WriteResult> {
  const release = deps.writeCache.newest(cached);
  const previous = release.status?.conditions as Condition[] | undefined;
  const next = { type: "Healthy", ...condition, observedGeneration: cached.metadata.generation! };
  const conditions = setCondition(previous, next, now);
  const isSameRender = release.status?.assessedRenderRef === renderRef;
  if (conditions === previous && isSameRender && equalJson(release.status?.healthSummary, healthSummary)) {
    return skipWrite(deps, MANAGER);
  }
  const status = {
    conditions: [findCondition(conditions, "Healthy")],
    healthSummary,
    ...renderRef && { assessedRenderRef: renderRef },
  };
  const body = { ...patchHeader(RELEASES, release.metadata), status };
  return await sendOwned(deps, { manager: MANAGER, resource: RELEASES, subresource: "status", body });
}
