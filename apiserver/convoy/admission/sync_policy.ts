/** Keeps a sync request that the controller has not seen yet from approving changes that were made after it. @module */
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
 * Stops an existing sync request from approving anything if this write turns on manual sync or edits what the Release
 * renders. A request can stay unprocessed for a long time, for example while the controller waits for a cluster that
 * does not answer.
 */
export function limitEarlierSyncRequest(object: JsonObject, old: JsonObject, { fieldManager }: AdmissionRequest): void {
  const release = object as unknown as Release;
  const before = old as unknown as Release;
  const { metadata: { annotations }, spec } = release;
  const request = before.metadata.annotations?.[SYNC_REQUESTED_AT];
  if (spec?.syncPolicy !== "Manual" || !request || annotations?.[SYNC_REQUESTED_AT] !== request) return;
  const approval = findNewApproval(before);
  // A write by a parent or a ReleaseSet is not an edit: it delivers the spec of the commit that the user wants to sync.
  const isEdited = fieldManager !== APPLY_MANAGER && fieldManager !== SET_MANAGER &&
    !equalJson([spec.source, spec.render ?? {}], [before.spec.source, before.spec.render ?? {}]);
  const approvesEdit = isEdited && approval && !isRenderName(approval.target ?? "");
  if (before.spec.syncPolicy !== "Manual" || approvesEdit) annotations[SYNC_APPROVES] = request;
}
