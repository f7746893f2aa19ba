/** Finds Argo CD's entry points and settings among the objects of a cluster. @module */
import { TOOL_NAMES } from "../../shared/api/state/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { getItems, getObject, getString } from "../../shared/base/json_fields/mod.ts";
import { IN_CLUSTER } from "../../shared/convert/argocd/clusters.ts";
import { getConfigurationType, GROUP, KINDS, PARAMETERS, SETTINGS } from "../../shared/convert/argocd/kinds.ts";
import { CREDENTIAL_KEYS } from "../../shared/convert/argocd/repositories.ts";
import { SECRET_TYPE_LABEL } from "../../shared/convert/argocd/secret_data.ts";
import { isReportedSetting } from "../../shared/convert/argocd/settings.ts";
import { getNamespacedName, getObjectKey } from "../../shared/convert/objects.ts";
import {
  type ClusterObjects,
  type Deployer,
  type FollowedTool,
  listReached,
  normalizeUrl,
  type SecretOrigin,
  type Selection,
  type Use,
} from "./entry.ts";
import { readSecretEntries, reduceObject, reduceSecret } from "./redact.ts";

/**
 * The keys that Convoy needs from each of Argo CD's ConfigMaps to convert Applications to Releases. Other keys are left
 * out, because they may hold credentials.
 */
const RELEVANT_KEYS: Record<string, RegExp> = {
  [SETTINGS]:
    /^(resource\.(?!links|customizations\.(actions|ignoreResourceUpdates))|application\.(?!links)|kustomize\.|helm\.(?!repositories)|jsonnet\.|timeout\.reconciliation$|cluster\.|globalProjects$|installationID$)/,
  [PARAMETERS]:
    /^(applicationsetcontroller\.|application\.|controller\.(sync|diff)\.|reposerver\.(enable\.git|include\.hidden|allow\.oob)\.)/,
};
export const PUBLIC_KEY =
  /^(name|server|url|type|project|namespaces|clusterResources|shard|enableOCI|enableLfs|insecure|insecureOCIForceHttp|forceHttpBasicAuth|useAzureWorkloadIdentity)$/;

export const argocd: FollowedTool = {
  tool: "ArgoCD",
  title: TOOL_NAMES.ArgoCD,
  kinds: [
    ...KINDS.map((kind) => ({ group: GROUP, kind })),
    { group: "", kind: "Secret", selector: { labelSelector: SECRET_TYPE_LABEL } },
    ...[SETTINGS, PARAMETERS].map((name) => ({
      group: "",
      kind: "ConfigMap",
      selector: { fieldSelector: `metadata.name=${name}` },
    })),
  ],
  listDeployers,
  collect,
  buildEntry,
  findLogin,
};

/** Includes the projects, because an Application can apply them. */
function listDeployers(objects: readonly JsonObject[]): Deployer[] {
  const all = objects.filter(({ kind }) => KINDS.includes(String(kind)))
    .map((object): Deployer => ({ object, uses: listUses(object["spec"]), parents: [], isTracked: false }));
  const byKey = new Map(all.map((deployer) => [getObjectKey(deployer.object), deployer]));
  for (const deployer of all) {
    const { object } = deployer;
    const { namespace } = getNamespacedName(object);
    for (const { group, kind, namespace, name } of getItems(object, "status", "resources")) {
      if (group === GROUP) byKey.get(`${kind} ${namespace}/${name}`)?.parents.push(deployer);
    }
    // A parent that cannot render lists no resources.
    const tracker = getString(object, "metadata", "annotations", "argocd.argoproj.io/tracking-id").split(":")[0]!;
    const parent = byKey.get(
      `Application ${tracker.includes("_") ? tracker.replace("_", "/") : `${namespace}/${tracker}`}`,
    );
    if (parent) deployer.parents.push(parent);
    deployer.isTracked = tracker !== "";
    for (const { kind, name } of getItems(object, "metadata", "ownerReferences")) {
      const set = kind === "ApplicationSet" && byKey.get(`${kind} ${namespace}/${name}`);
      if (!set) continue;
      deployer.parents.push(set);
      // The set's template may have the URL only as a parameter.
      set.uses.push(...deployer.uses);
    }
  }
  return all;
}

/** Finds sources, Git generators and the sources of templates. */
function listUses(value: JsonValue | undefined): Use[] {
  if (Array.isArray(value)) return value.flatMap(listUses);
  if (!isObject(value)) return [];
  const nested = Object.entries(value).flatMap(([key, item]) => key === "helm" ? [] : listUses(item));
  const url = getString(value, "repoURL");
  const revision = getString(value, "targetRevision") || getString(value, "revision") || "HEAD";
  if (!url || value["chart"] || `${url}${revision}`.includes("{{")) return nested;
  return [{ url, revision, path: getString(value, "path") || undefined }, ...nested];
}

function collect({ objects }: ClusterObjects, { deployers, entries }: Selection): JsonObject[] {
  const reached = listReached(deployers, entries);
  const projects = deployers.filter((deployer) => deployer.object["kind"] === "AppProject" && !reached.has(deployer));
  const settings = objects.filter((object) => getConfigurationType(object) !== undefined);
  // A cluster can have several installations.
  const homes = new Set(listNamespaces(settings)).intersection(
    new Set(listNamespaces(entries.map(({ object }) => object))),
  );
  const isOwn = (object: JsonObject): boolean => homes.size === 0 || homes.has(getNamespacedName(object).namespace);
  return [
    ...entries.map(({ object }) => reduceObject(object, { spec: getObject(object, "spec") })),
    ...projects.map(({ object }) => object).filter(isOwn).map((object) => {
      const { roles: _, ...spec } = getObject(object, "spec");
      return reduceObject(object, { spec });
    }),
    ...settings.filter(isOwn).map((object) => {
      if (object["kind"] === "Secret") return reduceSecret(object, (key) => PUBLIC_KEY.test(key));
      const { name } = getNamespacedName(object);
      const data = Object.entries(getObject(object, "data")).flatMap(([key, value]) => {
        if (RELEVANT_KEYS[name]!.test(key)) return [[key, value]];
        return value && isReportedSetting(key, value, name === PARAMETERS) ? [[key, "set"]] : [];
      });
      return reduceObject(object, { data: Object.fromEntries(data) });
    }),
  ];
}

function listNamespaces(objects: readonly JsonObject[]): string[] {
  return objects.map((object) => getNamespacedName(object).namespace);
}

function buildEntry(url: string, branch: string | undefined, path: string): JsonObject[] {
  return [{
    apiVersion: `${GROUP}/v1alpha1`,
    kind: "Application",
    metadata: { namespace: "argocd", name: "root" },
    spec: {
      project: "default",
      source: { repoURL: url, targetRevision: branch ?? "HEAD", path },
      destination: { server: IN_CLUSTER.server, namespace: "argocd" },
    },
  }];
}

/** Like Argo CD, it prefers the repository's own Secret, and then the credential template with the longest URL. */
function findLogin(objects: readonly JsonObject[], _entry: Deployer, url: string): SecretOrigin | undefined {
  const isSsh = (text: string): boolean => !/^(https?|file):/.test(text);
  const logins = objects.flatMap((object) => {
    const type = getConfigurationType(object);
    const data = new Map(type?.startsWith("repo") ? readSecretEntries(object) : []);
    const own = data.get("url")?.trim();
    const keys = CREDENTIAL_KEYS.filter(([key]) => data.get(key)).map(([from, to]) => [to, from]);
    if (!own || keys.length === 0 || isSsh(own) !== isSsh(url)) return [];
    const isExact = type === "repository" && normalizeUrl(own) === normalizeUrl(url);
    if (!isExact && !(type === "repo-creds" && url.toLowerCase().startsWith(own.toLowerCase()))) return [];
    const origin = { ...getNamespacedName(object), keys: Object.fromEntries(keys) };
    return [{ origin, rank: isExact ? Number.MAX_SAFE_INTEGER : own.length }];
  });
  return logins.sort((a, b) => b.rank - a.rank)[0]?.origin;
}
