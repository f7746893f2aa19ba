/** Builds the legacy discovery documents (one per group version) and the aggregated discovery documents. @module */
import { createHash } from "node:crypto";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { VersionInfo } from "../contract.ts";
import type { Registry, ServedKind, ServedResource, ServedVersion } from "../registry.ts";

const VERBS = ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"];
/** kube-apiserver lists the verbs of custom kinds in a different order. */
const CUSTOM_VERBS = ["delete", "deletecollection", "get", "list", "patch", "create", "update", "watch"];
/** Review kinds are never stored, so they support only create. */
const REVIEW_VERBS = ["create"];

/** An API group. Versions are sorted by priority, and kinds are in registration order. */
interface Group {
  name: string;
  /** The served kinds by version name. */
  versions: Map<string, ServedResource[]>;
}

function listGroups(registry: Registry): Group[] {
  const groups = new Map<string, Group>();
  for (const kind of registry.all()) {
    const group = groups.getOrInsertComputed(kind.def.group, () => ({ name: kind.def.group, versions: new Map() }));
    for (const version of kind.versions.values()) {
      if (!version.def.served) continue;
      group.versions.getOrInsert(version.def.name, []).push({ kind, version });
    }
  }
  for (const group of groups.values()) {
    group.versions = new Map([...group.versions].sort(([a], [b]) => compareVersions(b, a)));
  }
  return [...groups.values()].filter((g) => g.versions.size > 0);
}

/** Compares API versions by Kubernetes priority: v10 > v2 > v1 > v11beta2 > v3beta1 > v12alpha1 > foo. */
function compareVersions(a: string, b: string): number {
  const parse = (v: string) => {
    const m = /^v(\d+)(?:(alpha|beta)(\d+))?$/.exec(v);
    if (!m) return undefined;
    return [m[2] === undefined ? 2 : m[2] === "beta" ? 1 : 0, Number(m[1]), Number(m[3] ?? 0)] as const;
  };
  const x = parse(a);
  const y = parse(b);
  if (!x || !y) return x ? 1 : y ? -1 : a < b ? 1 : a > b ? -1 : 0;
  return x[0] - y[0] || x[1] - y[1] || x[2] - y[2];
}

function groupVersion(group: string, version: string): string {
  return group === "" ? version : `${group}/${version}`;
}

function aliasFields(kind: ServedKind): JsonObject {
  const { def } = kind;
  return {
    ...(def.shortNames?.length ? { shortNames: def.shortNames } : {}),
    ...(def.categories?.length ? { categories: def.categories } : {}),
  };
}

function listVerbs({ def, custom }: ServedKind): string[] {
  if (def.review) return REVIEW_VERBS;
  if (custom) return CUSTOM_VERBS;
  return supportsDeleteCollection(def) ? VERBS : VERBS.filter((v) => v !== "deletecollection");
}

export function supportsDeleteCollection(def: { group: string; kind: string }): boolean {
  return def.group !== "" || def.kind !== "Namespace";
}

function singular(kind: ServedKind): string {
  return kind.def.singular ?? kind.def.kind.toLowerCase();
}

interface Subresource {
  name: string;
  kind: { group: string; version: string; kind: string };
  /** Supported HTTP methods, in upper case. */
  methods: string[];
}

/** Lists the subresources of a kind. Both discovery and the OpenAPI documents are built from this list. */
export function listSubresources({ def, custom }: ServedKind, version: ServedVersion): Subresource[] {
  const parent = { group: def.group, version: version.def.name, kind: def.kind };
  const methods = ["GET", "PATCH", "PUT"];
  const list: Subresource[] = [];
  if (version.def.statusSubresource) list.push({ name: "status", kind: parent, methods });
  if (version.def.scale) {
    list.push({ name: "scale", kind: { group: "autoscaling", version: "v1", kind: "Scale" }, methods });
  }
  for (const [name, action] of Object.entries(def.actions ?? {})) {
    list.push({ name, kind: action.kind ?? parent, methods: action.methods });
  }
  for (const [name, { kind }] of Object.entries(def.reads ?? {})) list.push({ name, kind, methods: ["GET"] });
  if (def.group === "" && def.kind === "Namespace") list.push({ name: "finalize", kind: parent, methods: ["PUT"] });
  return custom ? list : list.sort((a, b) => a.name < b.name ? -1 : 1);
}

function methodToVerb(method: string): string {
  return { POST: "create", PUT: "update" }[method] ?? method.toLowerCase();
}

/** Builds the response to `GET /api`. */
export function apiVersions(registry: Registry, host: string): JsonObject {
  const core = listGroups(registry).find((g) => g.name === "");
  return {
    kind: "APIVersions",
    versions: core ? [...core.versions.keys()] : ["v1"],
    serverAddressByClientCIDRs: [{ clientCIDR: "0.0.0.0/0", serverAddress: host }],
  };
}

function apiGroup(group: Group, withKind: boolean): JsonObject {
  const versions = [...group.versions.keys()].map((version) => ({
    groupVersion: groupVersion(group.name, version),
    version,
  }));
  return {
    ...(withKind ? { kind: "APIGroup", apiVersion: "v1" } : {}),
    name: group.name,
    versions,
    preferredVersion: versions[0]!,
  };
}

/** Builds the response to `GET /apis`. */
export function apiGroupList(registry: Registry): JsonObject {
  const groups = listGroups(registry).filter((g) => g.name !== "").map((g) => apiGroup(g, false));
  return { kind: "APIGroupList", apiVersion: "v1", groups };
}

/** Builds the response to `GET /apis/GROUP`. Returns undefined for an unknown group. */
export function findApiGroup(registry: Registry, name: string): JsonObject | undefined {
  const group = listGroups(registry).find((g) => g.name === name);
  return group && name !== "" ? apiGroup(group, true) : undefined;
}

/** Builds the response to `GET /api/VERSION` or `GET /apis/GROUP/VERSION`. Returns undefined if it is not served. */
export function apiResourceList(registry: Registry, group: string, version: string): JsonObject | undefined {
  const kinds = listGroups(registry).find((g) => g.name === group)?.versions.get(version);
  if (!kinds) return undefined;
  const resources: JsonObject[] = [];
  for (const { kind, version: v } of kinds) {
    resources.push({
      name: kind.def.plural,
      singularName: singular(kind),
      namespaced: kind.def.namespaced,
      kind: kind.def.kind,
      verbs: listVerbs(kind),
      ...aliasFields(kind),
      ...(kind.def.review
        ? {}
        : { storageVersionHash: computeShortHash(`${kind.def.group}/${kind.storage.def.name}/${kind.def.kind}`) }),
    });
    for (const sub of listSubresources(kind, v)) {
      const sameGroup = sub.kind.group === group;
      resources.push({
        name: `${kind.def.plural}/${sub.name}`,
        singularName: "",
        namespaced: kind.def.namespaced,
        ...(sameGroup ? {} : { group: sub.kind.group, version: sub.kind.version }),
        kind: sub.kind.kind,
        verbs: sub.methods.map(methodToVerb),
      });
    }
  }
  return {
    kind: "APIResourceList",
    // kube-apiserver omits apiVersion for the core group.
    ...(group === "" ? {} : { apiVersion: "v1" }),
    groupVersion: groupVersion(group, version),
    resources,
  };
}

/** Builds the aggregated discovery document for `/api` if `core` is true, and for `/apis` otherwise. */
export function buildAggregatedDiscovery(registry: Registry, core: boolean): JsonObject {
  const items = listGroups(registry).filter((g) => (g.name === "") === core).map((group): JsonObject => ({
    metadata: group.name ? { name: group.name } : {},
    versions: [...group.versions].map(([version, kinds]): JsonObject => ({
      version,
      resources: kinds.map(({ kind, version: v }): JsonObject => ({
        resource: kind.def.plural,
        responseKind: responseKind(kind, { group: kind.def.group, version, kind: kind.def.kind }),
        scope: kind.def.namespaced ? "Namespaced" : "Cluster",
        singularResource: singular(kind),
        verbs: listVerbs(kind),
        ...aliasFields(kind),
        ...subresourceList(kind, v),
      })),
      freshness: "Current",
    })),
  }));
  return { kind: "APIGroupDiscoveryList", apiVersion: "apidiscovery.k8s.io/v2", metadata: {}, items };
}

/** Like kube-apiserver, leaves the group and version empty for a built-in kind in the enclosing group. */
function responseKind({ custom, def }: ServedKind, gvk: Subresource["kind"]): JsonObject {
  return custom || gvk.group !== def.group ? { ...gvk } : { group: "", version: "", kind: gvk.kind };
}

function subresourceList(kind: ServedKind, version: ServedVersion): JsonObject {
  const list = listSubresources(kind, version).map((sub): JsonObject => ({
    subresource: sub.name,
    responseKind: responseKind(kind, sub.kind),
    verbs: sub.methods.map(methodToVerb),
  }));
  return list.length ? { subresources: list } : {};
}

/** Returns the first eight bytes of a SHA-256 digest in base64, which is the format of `storageVersionHash`. */
export function computeShortHash(text: string): string {
  return createHash("sha256").update(text).digest().subarray(0, 8).toString("base64");
}

/**
 * Reports the implemented Kubernetes API version as `major.minor`, because kubectl compares it with its own version.
 * The suffix of `gitVersion` identifies the server as Convoy.
 */
export function versionInfo(overrides: Partial<VersionInfo> = {}): VersionInfo {
  return {
    major: "1",
    minor: "36",
    gitVersion: "v1.36.3+convoy",
    gitCommit: "",
    gitTreeState: "clean",
    buildDate: "1970-01-01T00:00:00Z",
    goVersion: "deno",
    compiler: "deno",
    platform: `${Deno.build.os}/${Deno.build.arch}`,
    ...overrides,
  };
}
