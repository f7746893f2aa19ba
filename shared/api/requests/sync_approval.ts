/** What a sync request approves under `spec.syncPolicy: Manual`, or after a rollback. @module */
import { SYNC_REQUESTED_AT } from "../resources.ts";
import type { Release } from "../kinds/types.ts";

/**
 * Release annotation of the form `REQUEST TARGET`, which limits the sync request with that timestamp to a revision or a
 * Render. With an empty target it approves nothing. The API server sets it.
 */
export const SYNC_APPROVES = "convoy.kumodo.io/sync-approves";

/**
 * Returns the sync request that the controller has not seen yet, unless it approves nothing. Without a `target` it
 * approves the newest revision.
 */
export function findNewApproval({ metadata, status }: Release): { request: string; target?: string } | undefined {
  const request = metadata.annotations?.[SYNC_REQUESTED_AT];
  const limit = metadata.annotations?.[SYNC_APPROVES] ?? "";
  if (!request || request === status?.handledSyncRequest || request === status?.approval?.request) return undefined;
  if (limit !== request && !limit.startsWith(`${request} `)) return { request };
  const target = limit.slice(request.length).trim();
  return target ? { request, target } : undefined;
}
