/** Keeps a sync request from before `spec.syncPolicy: Manual` from approving a Render. @module */
import { type Release, SYNC_APPROVES, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";

/** A request can stay unhandled for long, for example while the Release is paused. Nobody has reviewed anything for it. */
export function limitEarlierSyncRequest(object: JsonObject, old: JsonObject): void {
  const { metadata: { annotations }, spec } = object as unknown as Release;
  const before = old as unknown as Release;
  const request = before.metadata.annotations?.[SYNC_REQUESTED_AT];
  if (spec?.syncPolicy !== "Manual" || before.spec?.syncPolicy === "Manual" || !request) return;
  if (annotations?.[SYNC_REQUESTED_AT] === request) annotations[SYNC_APPROVES] = request;
}
