/** Reads from a live Argo CD or Flux object, such as an Application, whether that tool still deploys it. @module */
import { SWITCH_RECORD } from "../../api/mod.ts";
import { type JsonObject, parseJsonObject } from "../../base/json/mod.ts";
import { asStrings, getField, getObject, getString } from "../../base/json_fields/mod.ts";
import type { KubeObject } from "../../kube/client/mod.ts";
import { STOPPED_DESTINATION } from "../argocd/destination.ts";
import { SKIP_RECONCILE } from "../argocd/stop_fields.ts";

/**
 * Whether Argo CD or Flux still deploys an object such as an Application or a Kustomization:
 * - `Active`: it does. This includes an Application with manual sync.
 * - `Suspended`: a user has turned the object off.
 * - `Stopped`: `convoy switch` has turned it off.
 * - `Detached`: Flux runs the object again after a `convoy switch`, but its parent Kustomization does not update it
 *   from Git, because it still has the annotation `reconcile: disabled`. This happens while it is handed back to Flux.
 */
export type ToolState = "Active" | "Suspended" | "Stopped" | "Detached";

export function readToolState(live: KubeObject): ToolState {
  const { annotations = {}, labels = {} } = live.metadata;
  const hasRecord = SWITCH_RECORD in annotations;
  if (live.kind === "ApplicationSet") return hasRecord ? "Stopped" : "Active";
  // `convoy switch` stops an Application by setting its destination to the invalid STOPPED_DESTINATION. Treat that
  // value as `Stopped` even if the command's annotation is gone. A sync of the parent Application can write the value
  // again after the annotation is removed.
  if (Object.values(getObject(live, "spec", "destination")).includes(STOPPED_DESTINATION)) return "Stopped";
  const isOff = live.kind === "Application"
    ? /^(1|t|true)$/i.test(annotations[SKIP_RECONCILE] ?? "") || (hasRecord && !canSync(live))
    : getField(live, "spec", "suspend") === true;
  if (isOff) return hasRecord ? "Stopped" : "Suspended";
  const isDetached = hasRecord && "kustomize.toolkit.fluxcd.io/name" in labels &&
    annotations["kustomize.toolkit.fluxcd.io/reconcile"] === "disabled";
  return isDetached ? "Detached" : "Active";
}

/** Returns the time until which `convoy switch` is working on the object, in milliseconds since the epoch, or 0. */
export function readSwitchDeadline(live: KubeObject): number {
  return Date.parse(getString(parseRecord(live), "until")) || 0;
}

/** Returns the Releases that took over when `convoy switch` stopped the object, as `NAMESPACE/NAME`. */
export function listRecordedReleases(live: KubeObject): string[] {
  return asStrings(getField(parseRecord(live), "releases"));
}

/**
 * Parses the annotation that `convoy switch` puts on an object. An invalid one gives undefined instead of an error,
 * because `convoy switch` itself reports it.
 */
function parseRecord({ metadata }: KubeObject): JsonObject | undefined {
  return parseJsonObject(metadata.annotations?.[SWITCH_RECORD] ?? "{}");
}

/** Whether an Application has automated sync, or a sync that is queued or running. */
function canSync(application: KubeObject): boolean {
  const automated = getField(application, "spec", "syncPolicy", "automated");
  return Boolean(automated && getField(automated, "enabled") !== false) || Boolean(getField(application, "operation"));
}
