/** The annotations that request a reconcile of a Release. @module */
import { CHANGE_REASON } from "../../../shared/api/history/mod.ts";
import {
  FETCH_REQUESTED_AT,
  findNewApproval,
  pendingFetchRequest,
  type Release,
  RESTART_REQUESTED_AT,
  SYNC_APPROVES,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import { getObject } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject } from "../../../shared/base/json/mod.ts";

const RFC3339 = /^(\d{4}-\d{2}-\d{2})[Tt](\d{2}:\d{2}:\d{2})(?:\.(\d{1,9})\d*)?([Zz]|[+-]\d{2}:\d{2})$/;
/** A previous timestamp an hour or more in the future is treated as a typo or a clock error, and ignored. */
const MAX_AHEAD_NS = 3_600_000_000_000n;

/** Parses an RFC 3339 time into nanoseconds since the epoch. Returns undefined if the time is invalid. */
export function parseTime(text: string): bigint | undefined {
  const match = RFC3339.exec(text);
  if (!match) return undefined;
  const ms = Date.parse(`${match[1]}T${match[2]}${match[4]!.toUpperCase()}`);
  // Date.parse accepts nonexistent dates such as February 30, so check that the day survives a round trip.
  const day = new Date(`${match[1]}T00:00:00Z`);
  if (Number.isNaN(ms) || !day.toISOString().startsWith(match[1]!)) return undefined;
  return BigInt(ms) * 1_000_000n + BigInt((match[3] ?? "").padEnd(9, "0") || "0");
}

/** Returns an RFC 3339 timestamp that sorts after `before`, so that requests in the same instant are distinct. */
export function nextRequestTime(nowMs: number, before: string | undefined): string {
  let ns = BigInt(Math.trunc(nowMs)) * 1_000_000n;
  const last = before === undefined ? undefined : parseTime(before);
  if (last !== undefined && last >= ns && last - ns < MAX_AHEAD_NS) ns = last + 1n;
  const seconds = new Date(Number(ns / 1_000_000_000n) * 1000).toISOString().slice(0, 19);
  return `${seconds}.${String(ns % 1_000_000_000n).padStart(9, "0")}Z`;
}

/**
 * Records a sync request on a Release. With `fetch`, its source is fetched first.
 * @param approves what the request approves, if a Render needs a sync; without a `target`, the newest revision
 */
export function requestSync(
  release: JsonObject,
  nowMs: number,
  fetch = false,
  approves?: { target?: string | undefined },
): void {
  const metadata = getObject(release, "metadata");
  const annotations = getObject(metadata, "annotations");
  const before = annotations[SYNC_REQUESTED_AT];
  // A request that replaces an unhandled one inherits its fetch and its approval.
  const current = { ...release, metadata } as unknown as Release;
  const inheritsFetch = pendingFetchRequest(current) !== undefined;
  const approval = approves ?? findNewApproval(current);
  annotations[SYNC_REQUESTED_AT] = nextRequestTime(nowMs, typeof before === "string" ? before : undefined);
  if (fetch || inheritsFetch) annotations[FETCH_REQUESTED_AT] = annotations[SYNC_REQUESTED_AT];
  const isLimited = approval ? !!approval.target : current.spec?.syncPolicy === "Manual";
  if (!isLimited) delete annotations[SYNC_APPROVES];
  else annotations[SYNC_APPROVES] = `${annotations[SYNC_REQUESTED_AT]} ${approval?.target ?? ""}`.trim();
  metadata["annotations"] = annotations;
  release["metadata"] = metadata;
}

/** Like {@link requestSync}, but nothing is applied again, unless the request replaces an unhandled sync. */
export function requestRestart(release: JsonObject, nowMs: number): void {
  const before = getObject(release, "metadata", "annotations")[SYNC_REQUESTED_AT];
  requestSync(release, nowMs);
  const annotations = getObject(release, "metadata", "annotations");
  const settled = [undefined, getObject(release, "status")["handledSyncRequest"], annotations[RESTART_REQUESTED_AT]];
  if (settled.includes(before)) annotations[RESTART_REQUESTED_AT] = annotations[SYNC_REQUESTED_AT]!;
}

/** Passes a request's reason on to admission, which records it with the user. Call it after {@link requestSync}. */
export function setChangeReason(release: JsonObject, reason: string | null | undefined): void {
  if (reason) getObject(release, "metadata", "annotations")[CHANGE_REASON] = reason;
}

/** Returns the object's mutable spec, creating it if it is missing. */
export function ensureSpec(release: JsonObject): JsonObject {
  if (!isObject(release["spec"])) release["spec"] = {};
  return release["spec"] as JsonObject;
}
