/**
 * Ensures that a sync request does not approve later changes. With `syncPolicy: Manual`, a sync request approves the
 * pending change, but the Release can be edited before the controller processes the request.
 * @module
 */
import {
  findNewApproval,
  isRenderName,
  type Release,
  SYNC_APPROVES,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import { equalJson, type JsonObject } from "../../../shared/base/json/mod.ts";
import { APPLY_MANAGER } from "../../../shared/cluster/apply/mod.ts";
import type { AdmissionRequest } from "../../generic/mod.ts";
import { SET_MANAGER } from "./sets/set_member.ts";

/**
 * Keeps an unprocessed sync request from deploying a change that its author never saw. A request can wait for a long
 * time, for example while the cluster does not answer. The request loses its approval in two cases:
 * - This write turns on manual sync.
 * - This write edits `spec.source` or `spec.render`, and the request does not name a specific Render.
 */
export function limitEarlierSyncRequest(object: JsonObject, old: JsonObject, { fieldManager }: AdmissionRequest): void {
  const release = object as unknown as Release;
  const before = old as unknown as Release;
  const { metadata: { annotations }, spec } = release;
  const request = before.metadata.annotations?.[SYNC_REQUESTED_AT];
  if (spec?.syncPolicy !== "Manual" || !request || annotations?.[SYNC_REQUESTED_AT] !== request) return;
  const approval = findNewApproval(before);
  // Ignore edits by the parent Release or ReleaseSet. Such an edit comes from the commit that the user wants to sync.
  const isEdited = fieldManager !== APPLY_MANAGER && fieldManager !== SET_MANAGER &&
    !equalJson([spec.source, spec.render ?? {}], [before.spec.source, before.spec.render ?? {}]);
  const approvesEdit = isEdited && approval && !isRenderName(approval.target ?? "");
  if (before.spec.syncPolicy !== "Manual" || approvesEdit) annotations[SYNC_APPROVES] = request;
}
