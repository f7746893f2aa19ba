/** Decides which removals from Git make Argo CD delete the objects of an Application. @module */
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import { asStrings, getField, getString } from "../../base/json_fields/mod.ts";
import { CASCADE } from "../argocd/application_set/generate.ts";
import { readSetPolicy, type Settings } from "../argocd/context.ts";
import { SKIP_RECONCILE } from "../argocd/stop_fields.ts";
import { getObjectKey, type ToolNode } from "../objects.ts";
import type { Entry } from "./argocd_tree.ts";

/** Whether the entry's parent deletes it, without anybody's help, when it leaves Git. */
export function isPruned({ object, parent }: Entry, settings: Settings): boolean {
  return parent !== undefined && prunes(parent, object, settings);
}

export function toToolNode(entry: Entry, settings: Settings): ToolNode {
  return {
    object: entry.object,
    parents: entry.parent ? [getObjectKey(entry.parent.object), ...entry.otherParents ?? []] : [],
    prunes: (child) => !entry.problem && prunes(entry, child, settings),
    cascades: (child = {}) => cascades(entry, child, settings),
  };
}

function prunes(parent: Entry, child: JsonObject, settings: Settings): boolean {
  if (parent.object.kind === "ApplicationSet") return allowsDeletion(parent, settings);
  const automated = getField(parent.object, "spec", "syncPolicy", "automated");
  return isObject(automated) && automated.enabled !== false && automated.prune === true &&
    !isProtected(child, parent, "Prune");
}

/** Returns the ancestors whose removal from Git does not reach the entry. */
export function listKeptWithout(entry: Entry, settings: Settings): string[] {
  const kept: string[] = [];
  let isReached = true;
  for (let child = entry; child.parent; child = child.parent) {
    isReached &&= cascades(child.parent, child.object, settings);
    if (!isReached || !isPruned(child.parent, settings)) kept.push(getObjectKey(child.parent.object));
  }
  return kept;
}

export function isSkipped({ object }: Entry): boolean {
  return getString(object, "metadata", "annotations", SKIP_RECONCILE) === "true";
}

/** Whether deleting the parent deletes the child. */
function cascades(parent: Entry, child: JsonObject, settings: Settings): boolean {
  if (parent.object.kind === "ApplicationSet") return allowsDeletion(parent, settings);
  const finalizers = asStrings(getField(parent.object, "metadata", "finalizers"));
  return finalizers.some((name) => name.startsWith(CASCADE)) && !isProtected(child, parent, "Delete");
}

/** Whether an ApplicationSet deletes the Applications that it no longer generates. */
export function allowsDeletion({ object }: Entry, settings: Settings): boolean {
  return ["sync", "create-delete"].includes(readSetPolicy(object, settings));
}

function isProtected(child: JsonObject, parent: Entry, option: "Prune" | "Delete"): boolean {
  const options = [
    ...asStrings(getField(parent.object, "spec", "syncPolicy", "syncOptions")),
    ...getString(child, "metadata", "annotations", "argocd.argoproj.io/sync-options").split(","),
  ];
  return isSkipped(parent) || options.some((one) => [`${option}=false`, `${option}=confirm`].includes(one.trim()));
}
