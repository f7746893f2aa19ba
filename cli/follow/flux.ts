/** Finds Flux's entry points and settings among the objects of a cluster. @module */
import { TOOL_NAMES } from "../../shared/api/state/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { getItems, getObject, getString } from "../../shared/base/json_fields/mod.ts";
import { isControllerDeployment } from "../../shared/convert/flux/controllers.ts";
import { deploys, FLUX_GROUPS, FLUX_KINDS, FLUX_NAMESPACE, isFluxObject } from "../../shared/convert/flux/objects.ts";
import { findResourceSet } from "../../shared/convert/flux/resource_sets.ts";
import { getNamespacedName, getObjectKey } from "../../shared/convert/objects.ts";
import {
  type ClusterObjects,
  type Deployer,
  type FollowedTool,
  listAncestors,
  listReached,
  type SecretOrigin,
  type Selection,
} from "./entry.ts";
import { type IsSecret, matchValues, readSecretEntries, reduceObject, reduceSecret } from "./redact.ts";

/** The fields that only name objects, durations and places in Git. A Secret's value can equal one by chance. */
const STRUCTURE =
  /^metadata\.(name|namespace)$|^spec\.(path|interval|timeout|retryInterval|ref\.branch)$|^spec\.(sourceRef|secretRef|decryption|postBuild\.substituteFrom)\b/;

export const flux: FollowedTool = {
  tool: "Flux",
  title: TOOL_NAMES.Flux,
  kinds: [
    ...FLUX_KINDS.filter(({ group, kind }) => FLUX_GROUPS.includes(group) && kind !== "ExternalArtifact"),
    { group: "apps", kind: "Deployment", selector: { labelSelector: "app.kubernetes.io/part-of=flux" } },
  ],
  listReferences: (objects) => objects.flatMap(listVariableSources),
  listDeployers,
  collect,
  buildEntry,
  findLogin,
};

function listVariableSources(object: JsonObject): { kind: string; namespace: string; name: string }[] {
  const { namespace } = getNamespacedName(object);
  return getItems(object, "spec", "postBuild", "substituteFrom")
    .map((from) => ({ kind: getString(from, "kind"), namespace, name: getString(from, "name") }));
}

function listVariableKeys(object: JsonObject): string[] {
  return listVariableSources(object).map(({ kind, namespace, name }) => `${kind} ${namespace}/${name}`);
}

function listSourceKeys(object: JsonObject): string[] {
  const spec = getObject(object, "spec");
  const references = [
    getObject(spec, "sourceRef"),
    getObject(spec, "chartRef"),
    getObject(spec, "chart", "spec", "sourceRef"),
    ...getItems(spec, "sources"),
  ];
  return references.filter(({ name }) => name)
    .map(({ kind, namespace, name }) => `${kind} ${namespace ?? getNamespacedName(object).namespace}/${name}`);
}

function listOwnerKeys(object: JsonObject): string[] {
  return [["kustomize", "Kustomization"], ["helm", "HelmRelease"]].flatMap(([controller, kind]) => {
    const read = (key: string): string =>
      getString(object, "metadata", "labels", `${controller}.toolkit.fluxcd.io/${key}`);
    return read("name") ? [`${kind} ${read("namespace")}/${read("name")}`] : [];
  });
}

/**
 * Whether the object is a HelmRelease that a Flux Operator ResourceSet generates. `convoy bootstrap` leaves such a
 * HelmRelease out of `spec.render.convert.objects`, because a copy would miss later commits to the ResourceSet. A
 * generated Kustomization is copied anyway, because Convoy needs it to find the applications below it.
 */
function isGeneratedChart(object: JsonObject): boolean {
  return object["kind"] === "HelmRelease" && findResourceSet(object) !== undefined;
}

function indexObjects(objects: readonly JsonObject[]): Map<string, JsonObject> {
  return new Map(objects.map((object) => [getObjectKey(object), object]));
}

function listDeployers(objects: readonly JsonObject[]): Deployer[] {
  const byKey = indexObjects(objects);
  const deployers = new Map(
    objects.filter(deploys).map((object): [string, Deployer] => {
      const sources = listSourceKeys(object).flatMap<JsonObject>((key) => byKey.get(key) ?? []);
      const path = object["kind"] === "Kustomization" ? getString(object, "spec", "path") || "." : undefined;
      const uses = sources.filter(({ kind }) => kind === "GitRepository").map((source) => {
        const { commit, name, semver, tag, branch = "master" } = getObject(source, "spec", "ref");
        const revision = String(commit ?? name ?? semver ?? (tag ? `refs/tags/${tag}` : branch));
        return { url: getString(source, "spec", "url"), revision, path };
      });
      const isTracked = listOwnerKeys(object).length > 0;
      return [getObjectKey(object), { object, uses: isGeneratedChart(object) ? [] : uses, parents: [], isTracked }];
    }),
  );
  for (const deployer of deployers.values()) {
    deployer.parents = listOwnerKeys(deployer.object).flatMap((key) => deployers.get(key) ?? []);
  }
  return [...deployers.values()];
}

function collect(
  { objects, unreadable }: ClusterObjects,
  { deployers, entries, leftovers, hasPath, isRepository }: Selection,
): JsonObject[] {
  const byKey = indexObjects(objects);
  const owners = new Map(deployers.map((deployer) => [getObjectKey(deployer.object), deployer]));
  const listOwners = (object: JsonObject): Deployer[] => listOwnerKeys(object).flatMap((key) => owners.get(key) ?? []);
  const above = new Set(entries.flatMap((entry) => [...listAncestors(entry)]));
  const byHand = deployers.filter((deployer) =>
    !hasPath && deployer.parents.length === 0 && !above.has(deployer) && !leftovers.includes(deployer) &&
    !isGeneratedChart(deployer.object)
  );
  const starts = [...new Set([...entries, ...byHand])];
  const reached = listReached(deployers, starts);
  const isFromGit = (object: JsonObject): boolean => listOwners(object).some((owner) => reached.has(owner));
  const users = [...entries.length > 0 ? reached : deployers].map(({ object }) => object);

  const needed = new Set(starts.flatMap(({ object }) => listSourceKeys(object)));
  const used = new Set([...reached].flatMap(({ object }) => listSourceKeys(object)));
  const sources = objects.filter((object) => {
    if (!isFluxObject(object) || deploys(object)) return false;
    const key = getObjectKey(object);
    // helm-controller creates a HelmChart for each HelmRelease.
    const isByHand = listOwners(object).length === 0 && object["kind"] !== "HelmChart";
    return needed.has(key) || isByHand || (used.has(key) && !isFromGit(object));
  });
  const variables = [...new Set(users.flatMap(listVariableKeys))].flatMap<JsonObject>((key) => byKey.get(key) ?? []);

  /** Flux may have substituted values from Secrets into an object that a Kustomization applies. */
  function matchSubstituted(object: JsonObject): IsSecret {
    const secrets = listOwners(object).flatMap((owner) => [owner, ...listAncestors(owner)])
      .flatMap((owner) => listVariableKeys(owner.object)).filter((key) => key.startsWith("Secret "));
    const isKnown = matchValues(
      secrets.flatMap((key) => readSecretEntries(byKey.get(key) ?? {})).map(([, value]) => value),
    );
    const isUnreadable = secrets.some((key) => unreadable.has(key));
    return (text, path) =>
      !STRUCTURE.test(path) && !(path === "spec.url" && isRepository(text)) && (isUnreadable || isKnown(text, path));
  }
  const reduce = (object: JsonObject, fields: JsonObject): JsonObject =>
    reduceObject(object, fields, matchSubstituted(object));
  return [
    ...[...starts.map(({ object }) => object), ...sources].map((object) =>
      reduce(object, { spec: getObject(object, "spec") })
    ),
    ...objects.filter(isControllerDeployment).map((object) => {
      const containers = getItems(object, "spec", "template", "spec", "containers")
        .map(({ name = "", image = "", args = [] }) => ({ name, image, args }));
      const { annotations: _, ...metadata } = getObject(object, "metadata");
      return reduce({ ...object, metadata }, { spec: { template: { spec: { containers } } } });
    }),
    ...variables.flatMap<JsonObject>((object) => {
      if (object["kind"] !== "Secret") {
        return isFromGit(object) ? [] : reduce(object, { data: getObject(object, "data") });
      }
      // The labels do not tell whether a Secret is from Git, because operators copy them from their own objects.
      return reduceSecret({ ...object, metadata: getNamespacedName(object) }, () => false);
    }),
  ];
}

function buildEntry(url: string, branch: string | undefined, path: string): JsonObject[] {
  const metadata = { namespace: FLUX_NAMESPACE, name: FLUX_NAMESPACE };
  return [{
    apiVersion: "kustomize.toolkit.fluxcd.io/v1",
    kind: "Kustomization",
    metadata,
    spec: { interval: "10m", path, prune: true, sourceRef: { kind: "GitRepository", name: FLUX_NAMESPACE } },
  }, {
    apiVersion: "source.toolkit.fluxcd.io/v1",
    kind: "GitRepository",
    metadata,
    spec: { interval: "1m", url, ref: { branch: branch ?? "HEAD" } },
  }];
}

function findLogin(objects: readonly JsonObject[], entry: Deployer): SecretOrigin | undefined {
  const source = indexObjects(objects).get(listSourceKeys(entry.object)[0]!) ?? {};
  const name = getString(source, "spec", "secretRef", "name");
  return name ? { namespace: getNamespacedName(source).namespace, name } : undefined;
}
