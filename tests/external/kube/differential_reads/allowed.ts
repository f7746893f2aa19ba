/**
 * Lists the intended differences between the read responses of Convoy and kube-apiserver. Keep this list short.
 * @module
 */
import { isObject, type JsonObject, type JsonValue } from "../../../../shared/base/json/mod.ts";
import type { TestRequest } from "./pair.ts";

/** An intended difference. Responses to matching requests are normalized before they are compared. */
export interface AllowedDifference {
  reason: string;
  applies(request: TestRequest): boolean;
  normalize(response: JsonObject): JsonObject;
}

const GROUPS = new Set(["demo.example", "convoy.kumodo.io", "coordination.k8s.io"]);
/** The built-in resources that both servers serve. */
const BUILTIN = new Set(["namespaces", "secrets", "configmaps", "events", "leases"]);

const objects = (value: JsonValue | undefined): JsonObject[] => Array.isArray(value) ? value.filter(isObject) : [];
const byName = (key: string) => (a: JsonObject, b: JsonObject) => String(a[key]) < String(b[key]) ? -1 : 1;

/** The number of columns in Convoy's table of Releases. */
const RELEASE_COLUMNS = 17;
/** The positions of the computed columns in that table: State, and those from Version to Subject. */
const COMPUTED = [2, 9, 10, 11, 12, 13, 14, 15];

/** Removes those columns if the object is such a table. In a watch, only the first event names the columns. */
export function omitComputedColumns(table: JsonObject): JsonObject {
  if (table["kind"] !== "Table") return table;
  const omit = (list: JsonValue | undefined): JsonValue =>
    Array.isArray(list) && list.length === RELEASE_COLUMNS
      ? list.filter((_, i) => !COMPUTED.includes(i))
      : list ?? null;
  const rows = objects(table["rows"]).map((row) => ({ ...row, cells: omit(row["cells"]) }));
  return { ...table, columnDefinitions: omit(table["columnDefinitions"]), ...rows.length > 0 && { rows } };
}

/** Sorts a discovery document and removes the groups and kinds that only kube-apiserver serves. */
function normalizeDiscovery(body: JsonObject): JsonObject {
  const kinds = (list: JsonObject[], key: string, all: boolean) =>
    list.filter((r) => all || BUILTIN.has(String(r[key]).split("/")[0]!)).sort(byName(key));
  switch (body["kind"]) {
    case "APIVersions":
      return {
        ...body,
        serverAddressByClientCIDRs: objects(body["serverAddressByClientCIDRs"]).map(({ clientCIDR }) => ({
          clientCIDR: clientCIDR!,
        })),
      };
    case "APIGroupList":
      return {
        ...body,
        groups: objects(body["groups"]).filter((g) => GROUPS.has(String(g["name"]))).sort(byName("name")),
      };
    case "APIResourceList":
      return {
        ...body,
        resources: kinds(objects(body["resources"]), "name", /demo|convoy/.test(String(body["groupVersion"]))),
      };
    case "APIGroupDiscoveryList": {
      const name = (g: JsonObject) => isObject(g["metadata"]) ? String(g["metadata"]["name"] ?? "") : "";
      const groups = objects(body["items"]).filter((g) => name(g) === "" || GROUPS.has(name(g)));
      groups.sort((a, b) => name(a) < name(b) ? -1 : 1);
      return {
        ...body,
        items: groups.map((g) => ({
          ...g,
          versions: objects(g["versions"]).map((v) => ({
            ...v,
            resources: kinds(objects(v["resources"]), "resource", /demo|convoy/.test(name(g))),
          })),
        })),
      };
    }
  }
  return body;
}

/** The intended differences from kube-apiserver in read responses. */
export const ALLOWED_DIFFERENCES: readonly AllowedDifference[] = [
  {
    reason:
      "Convoy computes the columns for the state, version and commit of Releases on read, which a CustomResourceDefinition cannot express",
    applies: ({ path }) => /\/releases\b/.test(path),
    normalize: (response) =>
      isObject(response["body"]) ? { ...response, body: omitComputedColumns(response["body"]) } : response,
  },
  {
    reason: "kube-apiserver serves more groups and kinds, and lists kinds in random order",
    applies: ({ path }) => /^\/apis?(\/v1|\/[a-z0-9.]+\/v[0-9a-z]+)?\/?(\?|$)/.test(path),
    normalize: (response) =>
      isObject(response["body"]) ? { ...response, body: normalizeDiscovery(response["body"]) } : response,
  },
  {
    reason: "kube-apiserver serves more paths than Convoy",
    applies: ({ path }) => path === "/",
    normalize: (response) => {
      const { body } = response;
      if (!isObject(body) || !Array.isArray(body["paths"])) return response;
      const commonPaths =
        /^\/(apis?|api\/v1|apis\/(demo\.example|convoy\.kumodo\.io|coordination\.k8s\.io)(\/.*)?|version|healthz|livez|readyz)$/;
      return { ...response, body: { ...body, paths: body["paths"].filter((p) => commonPaths.test(String(p))) } };
    },
  },
  {
    reason: "the two servers have different build information",
    applies: ({ path }) => path === "/version",
    normalize: (response) => {
      const { body } = response;
      if (!isObject(body) || !body["gitVersion"]) return response;
      return { ...response, body: { major: body["major"]!, minor: body["minor"]!, gitVersion: body["gitVersion"] } };
    },
  },
  {
    reason: "the OpenAPI documents cover different kinds, and other tests compare the schemas",
    applies: ({ path }) => path.startsWith("/openapi/"),
    normalize: ({ status, headers }) => ({ status: status!, headers: headers! }),
  },
  {
    reason: "kube-apiserver returns 500 for these client errors, while Convoy returns 4xx with the same message",
    applies: ({ path, headers }) =>
      /\/(g1\?resourceVersion=x|c0\?resourceVersion=-1)$/.test(path) ||
      (path.endsWith("/gadgets/g1") && (headers?.["accept"]?.includes("as=PartialObjectMetadataList") ?? false)),
    normalize: ({ body }) => ({ message: isObject(body) ? body["message"] ?? null : body! }),
  },
  {
    reason: "the runtime's HTTP parser rejects an unknown method with 400 and closes the connection",
    applies: ({ method }) => method === "FOO",
    normalize: () => ({}),
  },
  {
    reason: "the two servers have different health checks",
    applies: ({ path }) => /^\/(healthz|livez|readyz)\?.*verbose/.test(path),
    normalize: ({ status, headers }) => ({ status: status!, headers: headers! }),
  },
  {
    reason: "Convoy does not encode responses as protobuf, because clients that request it also accept JSON",
    applies: ({ headers }) => headers?.["accept"]?.includes("protobuf") ?? false,
    normalize: ({ status }) => ({ status: status! }),
  },
  {
    reason: "Convoy has its own descriptions and types for the table columns of built-in kinds",
    applies: ({ path, headers }) => !path.includes("gadgets") && (headers?.["accept"]?.includes("as=Table") ?? false),
    normalize: (response) => {
      const { body } = response;
      if (!isObject(body) || !Array.isArray(body["columnDefinitions"])) return response;
      const columns = (body["columnDefinitions"] as JsonObject[]).map(({ name }) => ({ name: name! }));
      return { ...response, body: { ...body, columnDefinitions: columns } };
    },
  },
];
