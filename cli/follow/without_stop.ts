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
 * Whether `convoy switch` has stopped this Argo CD or Flux object so that a Release can replace it, and the object is a
 * child: another Application, ApplicationSet or Kustomization creates it. Returns false for an object that is applied
 * by hand, such as the top Application. The command's annotation marks those with `isEntryPoint`.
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
