/** Converts an AppProject to Grants. @module */
import { type Conversion, unlessEmpty } from "../../../shared/convert/conversion.ts";
import { removeCredentials } from "../../../shared/convert/credentials.ts";
import { ConversionError, type Fields } from "../../../shared/convert/fields.ts";
import { createName } from "../../../shared/convert/names.ts";
import type { Clusters } from "../../../shared/convert/argocd/clusters.ts";
import { canBlock } from "../../../shared/convert/argocd/sync_windows/mod.ts";
import { compact, dropIfSet, isSet } from "../../../shared/convert/argocd/values.ts";

/** A source object that one of the project's Releases uses. */
export interface UsedSource {
  kind: string;
  name: string;
}

const LOST_RESTRICTIONS = Object.entries({
  signatureKeys: "signatures are not verified. Set spec.verify on the GitRepositories",
  sourceIntegrity: "signatures are not verified. Set spec.verify on the GitRepositories",
  destinationServiceAccounts: "Releases use the Cluster's credentials. Set spec.serviceAccountName on them",
});

/**
 * Adds Grants for the namespace `project-NAME`. A Grant applies to a whole namespace, so it cannot give different
 * limits to the imported Releases, which share one. No Grant is ever wider than the project.
 * @param name the project's name as a unique DNS label
 */
export function convertProject(conversion: Conversion, name: string, clusters: Clusters, sources: UsedSource[]): void {
  const spec = conversion.fields.at("spec");
  conversion.fields.ignore("metadata.finalizers", "spec.description");
  dropIfSet(spec, "sourceNamespaces", "RBAC on Convoy's API server decides who may create Releases", "Minor");
  if (canBlock(spec.items("syncWindows"))) {
    spec.note("syncWindows", "they are converted for the imported Applications, but do not apply to new Releases");
  }
  spec.ignore("syncWindows");
  for (const [key, text] of LOST_RESTRICTIONS) dropIfSet(spec, key, `RESTRICTION LOST: ${text}`);
  dropIfSet(spec, "roles", "give users and CI access with RBAC on Convoy's API server", "Minor");
  dropIfSet(spec, "orphanedResources", "Convoy reports only untracked objects that have its owner label", "Minor");

  const reject = (field: Fields): never => {
    throw new ConversionError(
      `RESTRICTIONS LOST: a Grant cannot express ${field.path}, so nothing in this project limits its Releases. ` +
        "Write a Grant with a ServiceAccount, and enforce the limits with that account's RBAC",
    );
  };
  const readPattern = (field: Fields, text: string = field.string() ?? "*"): string =>
    /^[^*!?[{]*\**$/.test(text) ? text.replace(/\*+$/, "*") : reject(field);
  const readExact = (field: Fields, text: string): string =>
    text === "*" || !/[*!?[{]/.test(text) ? text : reject(field);
  const readKinds = (key: string) =>
    spec.items(key).map((item) => {
      if (item.string("name")) reject(item.at("name"));
      return { group: readExact(item, item.string("group") ?? ""), kind: readExact(item, item.requireString("kind")) };
    });
  const hasAll = (kinds: { group: string; kind: string }[]) => kinds.some((k) => k.group === "*" && k.kind === "*");
  for (const key of ["clusterResourceBlacklist", "namespaceResourceBlacklist", "permitOnlyProjectScopedClusters"]) {
    if (isSet(spec, key)) reject(spec.at(key));
    spec.ignore(key);
  }
  const namespacedKinds = readKinds("namespaceResourceWhitelist");
  const kinds = readKinds("clusterResourceWhitelist");
  if (namespacedKinds.length > 0 && !hasAll(namespacedKinds)) reject(spec.at("namespaceResourceWhitelist"));
  const urls = spec.items("sourceRepos").map((item) => readPattern(item, removeCredentials(item.requireString())))
    .map((url) => /^\*$|:/.test(url) ? url : `oci://${url}`);

  const namespacesByCluster = new Map<string, Set<string>>();
  for (const item of spec.items("destinations")) {
    // A destination matches by name or by server.
    const given = (["name", "server"] as const).filter((key) => item.string(key));
    const matched = given.map((key) => {
      const text = readExact(item.at(key), item.requireString(key));
      return text === "*" ? text : clusters.resolve({ [key]: text }, item).name;
    });
    const namespace = readPattern(item.at("namespace"), item.string("namespace") ?? "");
    for (const cluster of namespace ? matched : []) {
      namespacesByCluster.set(cluster, (namespacesByCluster.get(cluster) ?? new Set()).add(namespace));
    }
  }
  const everywhere = namespacesByCluster.get("*") ?? new Set();
  const metadata = conversion.copyMetadata();
  const allowsAll = everywhere.has("*") && urls.includes("*") && hasAll(kinds);
  const hasGrant = !allowsAll && urls.length > 0 && namespacesByCluster.size > 0 &&
    clusters.local.namespace === undefined;
  if (!hasGrant && unlessEmpty(metadata)) conversion.note("its labels and annotations are not copied", "Minor");
  if (allowsAll) return;

  const lost = "RESTRICTIONS NOT ENFORCED: the project's sourceRepos, destinations and kinds do not limit its Releases";
  if (!hasGrant) {
    return spec.report("spec", `${lost}: write a Grant in the namespace of the Clusters`);
  }
  const grantee = createName(["project", name]);
  spec.report("spec", `${lost} until you move them to the namespace ${grantee}, to which the printed Grant applies`);
  for (const [cluster, namespaces] of namespacesByCluster) {
    conversion.add(
      "Grant",
      // The first Grant by name applies, so the one for all Clusters, which allows the least, sorts last.
      createName([name, ...cluster !== "*" ? ["cluster", cluster] : namespacesByCluster.size > 1 ? ["other"] : []]),
      compact({
        namespaces: [grantee],
        clusters: cluster === "*" ? { selector: {} } : { names: [cluster] },
        targetNamespaces: [...new Set([...namespaces, ...everywhere])],
        clusterScopedKinds: kinds,
        sourceURLs: urls.includes("*") ? undefined : urls,
        sources,
      }),
      metadata,
    );
  }
}
