/** Names what keeps depending on Argo CD while a root follows its repository. @module */
import { CONVERTED_LIMITS, type ConvertedFrom, type KindDifference } from "../../api/mod.ts";
import { cloneJson, type JsonObject } from "../../base/json/mod.ts";
import { objectItems } from "../../base/json_fields/mod.ts";
import { CASCADE } from "../argocd/application_set/generate.ts";
import { type ApplicationRef, findRules } from "../argocd/image_rules.ts";
import { type ClusterReference, IN_CLUSTER } from "../argocd/clusters.ts";
import type { ProjectContext } from "../argocd/context.ts";
import { matchPattern } from "../argocd/patterns.ts";
import { isSet } from "../argocd/values.ts";
import type { Conversion } from "../conversion.ts";
import { Fields } from "../fields.ts";
import type { Entry } from "./argocd_tree.ts";
import { getFile, limitText } from "./assemble.ts";

const OTHER_RESTRICTIONS = [
  "clusterResourceBlacklist",
  "namespaceResourceBlacklist",
  "permitOnlyProjectScopedClusters",
  "destinationServiceAccounts",
  "signatureKeys",
  "sourceIntegrity",
];

const KNOWN_PROJECT_FIELDS = [
  ...OTHER_RESTRICTIONS,
  // If one of these fields restricts an Application, `listBlockers` reports that, so they need no warning here.
  ...["sourceRepos", "destinations", "clusterResourceWhitelist", "namespaceResourceWhitelist", "syncWindows"],
  // These decide who may use Argo CD, and what it displays.
  ...["description", "roles", "sourceNamespaces", "orphanedResources"],
];

/** Returns a warning for each field in an AppProject's spec that Convoy does not know. */
export function describeUnknownFields(project: JsonObject): string[] {
  const spec = new Fields(project).at("spec");
  return Object.keys(spec.peek() ?? {}).filter((key) => !KNOWN_PROJECT_FIELDS.includes(key) && spec.key(key).has())
    .map((key) => `${spec.key(key).path}: Convoy has no equivalent`);
}

/**
 * Returns the kind-specific settings in argocd-cm, such as a Lua health check, that apply to `cluster` and that Convoy
 * does not reproduce. The result includes kinds that the application does not use, because it is not rendered yet.
 */
export function listKindDifferences(
  { settings, clusters }: ProjectContext,
  cluster: ClusterReference,
): KindDifference[] {
  const server = cluster.name === clusters.local.name
    ? IN_CLUSTER.server
    : clusters.list.find(({ name }) => name === cluster.name)?.server;
  const limit = (patterns: string[]): string[] =>
    patterns.slice(0, CONVERTED_LIMITS.kinds).map((one) => one.slice(0, 600));
  return (settings.kindDifferences ?? [])
    .filter((one) => !server || (one.clusters?.some((pattern) => matchPattern(pattern, server)) ?? true))
    .slice(0, CONVERTED_LIMITS.differences)
    .map(({ kinds, except, message }) => ({
      kinds: limit(kinds),
      ...except && { except: limit(except) },
      message: limitText(message),
    }));
}

/** Returns what `convoy switch` cannot read from the cluster, because the parent ignores it there. */
export function describeForSwitch({ object, parent }: Entry): ConvertedFrom["argocd"] {
  const fields = new Fields(object);
  const automated = fields.object("spec.syncPolicy.automated");
  const finalizers = fields.strings("metadata.finalizers").filter((name) => name.startsWith(CASCADE));
  return {
    ...parent?.location && { parentFile: getFile(parent) },
    ...automated && automated.enabled !== false && { automated },
    ...finalizers.length > 0 && { finalizers },
  };
}

export function noteImageUpdater(conversion: Conversion, updaters: readonly ApplicationRef[]): void {
  // Image Updater keeps running, so its other settings need no report.
  const metadata = new Fields(cloneJson(conversion.fields.peek("metadata") ?? {}));
  const images = findRules(metadata, updaters).filter(({ writesToGit }) => !writesToGit);
  if (images.length === 0) return;
  const message =
    `Image Updater writes the tags of ${images.map(({ image }) => image.replace(/:[^/]*$/, "")).join(", ")} to the ` +
    "Application on the cluster, and the Release renders those in Git: set its write-back method to git";
  conversion.note(message);
  conversion.blockers.push({ reason: "Unsupported", message });
}

/** Returns the fields with which an AppProject limits its Applications. */
export function listRestrictions(project: JsonObject): string[] {
  const spec = new Fields(project).at("spec");
  const hasEntry = (key: string, isOpen: (entry: JsonObject) => boolean): boolean =>
    objectItems(spec.peek(key)).some(isOpen);
  const hasAllKinds = (key: string): boolean => hasEntry(key, ({ group, kind }) => group === "*" && kind === "*");
  const repositories = spec.strings("sourceRepos");
  const isLimited = {
    sourceRepos: !repositories.includes("*") || repositories.some((url) => url.startsWith("!")),
    destinations:
      !hasEntry("destinations", ({ server, name, namespace }) => namespace === "*" && [server, name].includes("*")) ||
      hasEntry("destinations", (entry) => Object.values(entry).some((text) => String(text).startsWith("!"))),
    clusterResourceWhitelist: !hasAllKinds("clusterResourceWhitelist"),
    namespaceResourceWhitelist: isSet(spec, "namespaceResourceWhitelist") && !hasAllKinds("namespaceResourceWhitelist"),
  };
  return [
    ...Object.entries(isLimited).filter(([, limits]) => limits).map(([key]) => key),
    ...OTHER_RESTRICTIONS.filter((key) => isSet(spec, key)),
  ];
}
