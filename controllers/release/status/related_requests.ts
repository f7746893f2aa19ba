/** Lists the requests to a Release's Cluster and sources in its history, if the user gave a reason. @module */
import { type Cause, readChanges } from "../../../shared/api/history/mod.ts";
import { clusterKey, getSourceRef, isHubOnly, listAllUses, type ReleaseStatus } from "../../../shared/api/mod.ts";
import { getSourceObject, type SourceDeps } from "../../../shared/hub/source_use/mod.ts";
import type { Uses } from "../context.ts";
import { checkGrants } from "../../../shared/release/common/mod.ts";
import { appendOperations } from "./history.ts";

/** Returns the status with the latest unpause, end of a freeze or sync of each of these objects since the last rollout started. */
export function addRelatedRequests(
  ctx: Uses<"release" | "status" | "clusters" | "listGrants"> & SourceDeps,
): ReleaseStatus {
  const { release, status } = ctx;
  const since = Date.parse(status.history?.at(-1)?.startedAt ?? "");
  const related = [
    { kind: "Cluster", object: isHubOnly(release) ? undefined : ctx.clusters.get(clusterKey(release)) },
    ...listAllUses(release).map((use) => ({
      kind: getSourceRef(use).resource.kind,
      object: getSourceObject(ctx, use),
    })),
  ];
  let { history } = status;
  for (const { kind, object } of related) {
    const change = object && readChanges(object).findLast(({ trigger, reason }) => reason && trigger !== "Pause");
    const time = Date.parse(change?.at ?? "");
    if (!change || !(time >= since)) continue;
    const detail = `${change.detail ? `${change.detail} of ` : ""}${kind} ${object.metadata.name}`;
    const cause: Cause = { trigger: change.trigger, by: change.by, reason: change.reason, detail };
    const isListed = history!.some(({ operations }) =>
      operations?.some((other) => other.detail === detail && Date.parse(other.time) === time)
    );
    // Without a Grant, the status must disclose nothing about the object.
    if (!isListed && !checkGrants(ctx, release)) history = appendOperations(history, [cause], time);
  }
  return history === status.history ? status : { ...status, history };
}
