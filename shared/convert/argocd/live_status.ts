/** Uses the status of an Application that was read from a cluster. @module */
import type { JsonObject } from "../../base/json/mod.ts";
import { addExclusions } from "./exclusions.ts";
import type { Fields } from "../fields.ts";

/** What Argo CD found for one source. */
export interface SourceStatus {
  /** `Helm`, `Kustomize`, `Directory` or `Plugin`. */
  type: string | undefined;
  revision: string | undefined;
}

export function readSourceStatus(application: Fields, index: number): SourceStatus {
  const read = (path: string): string | undefined =>
    (application.items(`status.${path}s`)[index] ?? application.at(`status.${path}`)).string();
  return { type: read("sourceType"), revision: read("sync.revision") };
}

/** Whether Argo CD has found no objects. Only the result of the last sync lists hooks. */
export function isSyncedAndEmpty(application: Fields): boolean {
  const status = application.at("status");
  if (status.string("sync.status") !== "Synced" || status.items("resources").length > 0) return false;
  return !status.items("operationState.syncResult.resources").some((resource) => resource.has("hookType"));
}

/** Removes the objects that Argo CD excludes from the Releases' renders, and reports what a takeover would change. */
export function useApplicationStatus(application: Fields, specs: readonly JsonObject[]): void {
  const status = application.at("status");
  if (status.string("sync.status") === "OutOfSync") {
    status.note("", "it is OutOfSync, so the takeover deploys changes that Argo CD has not: check convoy diff");
  }
  if (status.items("resources").some((resource) => resource.boolean("requiresPruning"))) {
    status.note("", "it has objects that wait to be pruned, and Convoy leaves them in the cluster");
  }
  for (const condition of status.items("conditions")) {
    const type = condition.string("type") ?? "";
    // The message can quote credentials.
    if (type.endsWith("Error")) {
      status.note("", `Argo CD reports ${type}, so the cluster may differ from the source`);
    }
    const excluded = /^Resource (\S*)\/(\w+) (\S+) is excluded/.exec(condition.string("message") ?? "");
    if (type !== "ExcludedResourceWarning" || !excluded) continue;
    const [, group = "", kind = "", name = ""] = excluded;
    for (const spec of specs) addExclusions(spec, [{ groups: [group], kinds: [kind], names: [name] }]);
    status.note("", `${kind} "${name}" is removed from the render, because Argo CD excludes it`, "Minor");
  }
}
