/** Undoes the edits of `convoy switch` in a copy of the other tool's object, so that no root converts them. @module */
import { SWITCH_RECORD } from "../../shared/api/mod.ts";
import { cloneJson, type JsonObject, parseJsonObject } from "../../shared/base/json/mod.ts";
import { asStrings, getItems, getObject, getString } from "../../shared/base/json_fields/mod.ts";
import { readArgoDestination } from "../../shared/convert/argocd/destination.ts";
import { isStopGenerator, SKIP_RECONCILE } from "../../shared/convert/argocd/stop_fields.ts";
import { attachSource } from "../../shared/convert/flux/switch_edits.ts";
import { mergePatch } from "../../shared/kube/patch/mod.ts";

export function withoutStop(live: JsonObject): JsonObject {
  const record = parseJsonObject(getString(live, "metadata", "annotations", SWITCH_RECORD));
  if (!record) return live;
  const restored = mergePatch(cloneJson(live), createUndoPatch(live, getObject(record, "restore")));
  return mergePatch(restored, { metadata: { annotations: { [SWITCH_RECORD]: null } } }) as JsonObject;
}

/**
 * Whether `convoy switch` has stopped this Argo CD or Flux object, and the object is a child. A child is an object that
 * another Application, ApplicationSet or Kustomization creates. An object that was applied by hand, such as the top
 * Application, is not a child, and has `isEntryPoint` in its switch annotation.
 */
export function isStoppedChild(live: JsonObject): boolean {
  const record = parseJsonObject(getString(live, "metadata", "annotations", SWITCH_RECORD));
  return asStrings(record?.["releases"]).length > 0 && !record!["isEntryPoint"];
}

function createUndoPatch(live: JsonObject, restore: JsonObject): JsonObject {
  if (live["kind"] === "ApplicationSet") {
    return { spec: { generators: getItems(live, "spec", "generators").filter((one) => !isStopGenerator(one)) } };
  }
  if (live["kind"] !== "Application") {
    const spec = { ...getObject(restore, "spec"), ...attachSource(live) };
    return { metadata: { annotations: getObject(restore, "annotations") }, spec };
  }
  const { automated, wasSkipped } = restore;
  const finalizers = [
    ...new Set([getObject(live, "metadata"), restore].flatMap((one) => asStrings(one["finalizers"]))),
  ];
  const { name = null, server = null } = readArgoDestination(getObject(live, "spec", "destination"));
  return {
    metadata: { annotations: wasSkipped ? {} : { [SKIP_RECONCILE]: null }, ...finalizers.length > 0 && { finalizers } },
    spec: { destination: { name, server }, ...automated && { syncPolicy: { automated } } },
  };
}
