/**
 * Finds the Git repositories, registries and remote files that the base commit refers to. It searches the commit's
 * files directly, so it also finds the sources of applications that the plan skips.
 * @module
 */
import { isObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { getField, objectItems } from "../../shared/base/json_fields/mod.ts";
import { tryDecodeText } from "../../shared/base/text/mod.ts";
import { tryParseDocuments } from "../../shared/base/yaml/mod.ts";
import type { ArtifactRef, ArtifactStore } from "../../shared/render/artifact/mod.ts";
import { parseGitUrl } from "../../shared/render/pipeline/mod.ts";
import { type SourceAddress, toFileAddress, toGitAddress, toRegistryAddress } from "./addresses.ts";

type Found = (SourceAddress | undefined)[];

const CHART = /(^|\/)(Chart|requirements)\.yaml$/;
const KUSTOMIZATION = /(^|\/)(kustomization\.ya?ml|Kustomization)$/;

/**
 * Lists the source addresses in the base commit. It reads every chart's dependencies, and the other manifests that
 * mention `hostname`. It reads only source fields, such as `repoURL`, and ignores URLs in comments or Helm values.
 * @param resolveAlias returns the URL for a chart dependency's repository
 */
export async function listBaseAddresses(
  artifacts: ArtifactStore,
  base: ArtifactRef,
  hostname: string,
  resolveAlias: (repository: string) => string,
): Promise<Found> {
  const found: Found = [];
  for (const { path, read } of await artifacts.files(base, ".")) {
    if (!/\.ya?ml$/.test(path) && !KUSTOMIZATION.test(path)) continue;
    // An unreadable file, such as a broken link, names no address.
    const text = await read().then(tryDecodeText, () => undefined) ?? "";
    const isChart = CHART.test(path);
    const isKustomization = KUSTOMIZATION.test(path);
    const mayName = isKustomization || /repoURL|(Git|Helm|OCI)Repository/.test(text);
    if (!(mayName && text.toLowerCase().includes(hostname)) && !(isChart && text.includes("repository"))) continue;
    for (const document of tryParseDocuments(text) ?? []) {
      if (isChart) found.push(...listCharts(document, "dependencies", "repository", resolveAlias));
      else found.push(...isKustomization ? listRemotes(document) : listSources(document));
    }
  }
  return found;
}

function listCharts(document: JsonValue, list: string, field: string, toUrl = (text: string) => text): Found {
  return objectItems(getField(document, list)).map((chart) => toRegistryAddress(toUrl(String(chart[field]))));
}

function listRemotes(kustomization: JsonValue): Found {
  const urls = ["resources", "components", "bases"].flatMap((field) => getField(kustomization, field) ?? []).map(
    String,
  );
  return [
    ...listCharts(kustomization, "helmCharts", "repo"),
    ...urls.flatMap((url) =>
      /\.(ya?ml|json)$/.test(url) ? toFileAddress(url) : toGitAddress(parseGitUrl(url)?.url ?? "")
    ),
  ];
}

function listSources(object: JsonValue): Found {
  if (!isObject(object)) return [];
  const { kind, spec = null } = object;
  // A HelmRelease's `spec.chart` can have the kind OCIRepository, and then has the fields of an OCIRepository.
  if (kind === "HelmRelease") return listSources(getField(spec, "chart") ?? null);
  const url = String(getField(spec, "url"));
  if (kind === "GitRepository") return [toGitAddress(url)];
  const insecure = getField(spec, "insecure") === true;
  if (kind === "HelmRepository") return [toRegistryAddress(url, "", insecure)];
  if (kind === "OCIRepository") return [toArtifactAddress(url, insecure)];
  if (kind !== "Application" && kind !== "ApplicationSet") return [];
  const application = getField(spec, "template", "spec") ?? spec;
  const sources = ["source", "sources"].flatMap((field) => getField(application, field) ?? []);
  return objectItems(sources).map(({ repoURL, chart }) => {
    const url = String(repoURL);
    if (chart) return toRegistryAddress(url.includes("://") ? url : `oci://${url}`);
    return url.startsWith("oci://") ? toArtifactAddress(url, false) : toGitAddress(url);
  });
}

function toArtifactAddress(url: string, insecure: boolean): SourceAddress | undefined {
  const [, registry, repository] = /^(oci:\/\/[^/]+)\/(.+?)\/*$/.exec(url) ?? [];
  return registry === undefined ? undefined : toRegistryAddress(registry, repository, insecure);
}
