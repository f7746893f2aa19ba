/**
 * With `syncPolicy: Manual`, a sync request approves the pending change. This module keeps a request that the
 * controller has not processed yet from also approving changes that were made after the request.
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
 * Marks the Release's existing sync request as approving nothing if this write turns on manual sync, or edits
 * `spec.source` or `spec.render`. Otherwise the request would deploy a change that its author never saw. This can
 * happen because a request may stay unprocessed for a long time, for example while the cluster does not answer.
 */
export function limitEarlierSyncRequest(object: JsonObject, old: JsonObject, { fieldManager }: AdmissionRequest): void {
  const release = object as unknown as Release;
  const before = old as unknown as Release;
  const { metadata: { annotations }, spec } = release;
  const request = before.metadata.annotations?.[SYNC_REQUESTED_AT];
  if (spec?.syncPolicy !== "Manual" || !request || annotations?.[SYNC_REQUESTED_AT] !== request) return;
  const approval = findNewApproval(before);
  // Do not count a write by the Release or ReleaseSet that manages this Release as an edit. Such a write delivers the
  // spec from the very commit that the user wants to sync.
  const isEdited = fieldManager !== APPLY_MANAGER && fieldManager !== SET_MANAGER &&
    !equalJson([spec.source, spec.render ?? {}], [before.spec.source, before.spec.render ?? {}]);
  const approvesEdit = isEdited && approval && !isRenderName(approval.target ?? "");
  if (before.spec.syncPolicy !== "Manual" || approvesEdit) annotations[SYNC_APPROVES] = request;
}
