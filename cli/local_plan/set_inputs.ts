/** Estimates which files an ApplicationSet's Applications read, if Convoy cannot generate those Applications. @module */
import { posix } from "node:path";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { asStrings, getField, getItems, getObject, getString } from "../../shared/base/json_fields/mod.ts";
import { normalizeGitUrl } from "../../shared/convert/checkout.ts";
import { toSourcePath } from "../../shared/convert/flux/locate.ts";
import type { ArtifactCheckout } from "../../shared/convert/follow/artifact_checkout.ts";
import { ACTION, listGeneratedFolders } from "./entry_points/argocd_graph.ts";
import { getFolder } from "./entry_points/repository.ts";

/** Matches a `repoURL` that is taken from a cluster's labels or annotations. Such a URL may name this repository. */
const FROM_CLUSTER = /\{\{.*\bmetadata\./;

/**
 * Returns the paths of the files that the sources in an ApplicationSet's template can select, including the files that
 * their kustomizations reference. A template expression such as `{{name}}` counts as a wildcard.
 */
export async function listPossibleInputs(checkout: ArtifactCheckout, set: JsonObject): Promise<Set<string>> {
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
  const valuesFiles = sources.flatMap((source) =>
    asStrings(getField(source, "helm", "valueFiles")).flatMap((file) => {
      const [, ref, path] = /^\$([^/]+)\/(.+)/.exec(file) ?? [];
      if (ref) return own.some((other) => other.ref === ref) ? [path!] : [];
      return own.includes(source) ? [file.startsWith("/") ? file : posix.join(getString(source, "path"), file)] : [];
    })
  ).map(toPattern);
  const paths = checkout.listFiles("").map(({ path }) => path);
  const inputs = new Set(paths.filter((path) => valuesFiles.some((pattern) => pattern.test(path))));
  for (const folder of new Set(paths.map(getFolder))) {
    if (!folders.some((pattern) => pattern.test(folder))) continue;
    for (const { path } of await checkout.listInputs(folder)) inputs.add(path);
  }
  return inputs;
}

function toPattern(path: string): RegExp {
  const parts = toSourcePath(path.replace(ACTION, "*")).split(/\*+/);
  return new RegExp(`^${parts.map((part) => RegExp.escape(part)).join(".*")}$`);
}
