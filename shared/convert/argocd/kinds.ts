/** Recognizes Argo CD's objects. @module */
import type { JsonObject } from "../../base/json/mod.ts";
import { getGroupKind, getNamespacedName } from "../objects.ts";
import { UPDATER_GROUP } from "./image_rules.ts";
import { SECRET_TYPE_LABEL } from "./secret_data.ts";

export const SETTINGS = "argocd-cm";
export const PARAMETERS = "argocd-cmd-params-cm";
export const GROUP = "argoproj.io";
export const HOOK_FINALIZER = /^(pre|post)-delete-finalizer\.argocd\.argoproj\.io/;
/** The kinds that Convoy's objects replace. */
export const KINDS: readonly string[] = ["Application", "ApplicationSet", "AppProject"];

export function isReplaced(object: JsonObject): boolean {
  return KINDS.some((kind) => getGroupKind(object) === `${GROUP}/${kind}`);
}

/** Returns what an object configures in Argo CD: `settings`, `updater`, or the type of a Secret. */
export function getConfigurationType(object: JsonObject): string | undefined {
  if (getGroupKind(object) === "/ConfigMap") {
    return [SETTINGS, PARAMETERS].includes(getNamespacedName(object).name) ? "settings" : undefined;
  }
  if (getGroupKind(object) === `${UPDATER_GROUP}/ImageUpdater`) return "updater";
  const type = (object.metadata as { labels?: JsonObject } | null | undefined)?.labels?.[SECRET_TYPE_LABEL];
  const isKnown = type === "cluster" || type === "repository" || type === "repo-creds";
  return getGroupKind(object) === "/Secret" && isKnown ? type : undefined;
}
