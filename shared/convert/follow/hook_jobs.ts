/**
 * Prevents a newer converter from running the install hook Jobs of an application that was switched to Convoy without
 * `runAllHooks`.
 * @module
 */
import type { JsonObject } from "../../base/json/mod.ts";
import { getField, getObject } from "../../base/json_fields/mod.ts";

/**
 * Removes `render.argocd.runAllHooks` from the spec of a Release that already deploys without it. The setting is
 * allowed again once the Release only observes.
 * @param last the Release's spec in the root's last Render
 */
export function keepHookJobs(spec: JsonObject, last: JsonObject | undefined): void {
  if (!last || last.observeOnly || spec.observeOnly || getField(last, "render", "argocd", "runAllHooks")) return;
  delete getObject(spec, "render", "argocd").runAllHooks;
}
