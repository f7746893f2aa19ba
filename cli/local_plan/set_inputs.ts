/** Estimates which files an ApplicationSet's Applications read, if Convoy cannot generate those Applications. @module */
import { posix } from "node:path";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { getField, getItems, getObject, getString } from "../../shared/base/json_fields/mod.ts";
import { normalizeGitUrl } from "../../shared/convert/checkout.ts";
import { toSourcePath } from "../../shared/convert/flux/locate.ts";
import type { ArtifactCheckout } from "../../shared/convert/follow/artifact_checkout.ts";
import { listOwnValuesFiles } from "../../shared/convert/follow/failed_inputs.ts";
import { KUSTOMIZATION_NAMES } from "../../shared/render/pipeline/mod.ts";
import { ACTION, listGeneratedFolders } from "./entry_points/argocd_graph.ts";
import { getFolder } from "./entry_points/repository.ts";
import type { UnreadFile } from "./unread_files.ts";

/** Matches a `repoURL` that is taken from a cluster's labels or annotations. Such a URL may name this repository. */
const FROM_CLUSTER = /\{\{.*\bmetadata\./;

/**
 * Whether a source in an ApplicationSet's template can read one of `files`, directly or through a kustomization. A
 * template expression such as `{{name}}` counts as a wildcard.
 */
export async function mayReadAny(
  checkout: ArtifactCheckout,
  set: JsonObject,
  files: readonly Omit<UnreadFile, "isExample">[],
): Promise<boolean> {
  const spec = getObject(set, "spec", "template", "spec");
  const sources = [getObject(spec, "source"), ...getItems(spec, "sources")];
  const own = sources.filter((source) => {
    const url = getString(source, "repoURL");
    return FROM_CLUSTER.test(url) || checkout.remotes.includes(normalizeGitUrl(url));
  });
  const generated = listGeneratedFolders(getField(set, "spec", "generators"));
  const folders = own.flatMap(({ path }) => {
    if (typeof path !== "string") return [];
    // A path such as `{{path}}` would match every folder, so use the folders that the generators name.
    return path.replace(ACTION, "") === "" && generated.length > 0 ? generated : [path];
  }).map(toPattern);
  const valuesFiles = listOwnValuesFiles(sources, own).map(toPattern);
  if (files.some(({ path }) => valuesFiles.some((pattern) => pattern.test(path)))) return true;
  for (const folder of new Set(checkout.listFiles("").map(({ path }) => getFolder(path)))) {
    if (!folders.some((pattern) => pattern.test(folder))) continue;
    // A kustomization or a chart can read any type of file. From any other folder, Argo CD reads only manifests.
    const readsAnyType = [...KUSTOMIZATION_NAMES, "Chart.yaml"].some((name) => checkout.file(posix.join(folder, name)));
    const inputs = new Set((await checkout.listInputs(folder)).map(({ path }) => path));
    if (files.some(({ path, isDeployable }) => inputs.has(path) && (isDeployable || readsAnyType))) return true;
  }
  return false;
}

function toPattern(path: string): RegExp {
  const parts = toSourcePath(path.replace(ACTION, "*")).split(/\*+/);
  return new RegExp(`^${parts.map((part) => RegExp.escape(part)).join(".*")}$`);
}
