/**
 * Keeps an upgrade of Convoy from running a chart's install hook Jobs again. Converting an Argo CD Application now sets
 * `render.argocd.runAllHooks`, which runs install hooks on upgrades too, but an older Convoy did not set it.
 * @module
 */
import type { JsonObject } from "../../base/json/mod.ts";
import { getField, getObject } from "../../base/json_fields/mod.ts";

/**
 * Removes `render.argocd.runAllHooks` from the spec of a Release that already deploys without it. The setting is kept
 * if the previous or the new spec has `observeOnly`.
 * @param last the Release's spec from the previous conversion of the repository
 */
export function keepHookJobs(spec: JsonObject, last: JsonObject | undefined): void {
  if (!last || last.observeOnly || spec.observeOnly || getField(last, "render", "argocd", "runAllHooks")) return;
  delete getObject(spec, "render", "argocd").runAllHooks;
}
