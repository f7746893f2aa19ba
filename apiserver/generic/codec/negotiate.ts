/** Content negotiation based on the Accept header. @module */
import { LRUCache } from "lru-cache";
import { failure, notAcceptable, type StatusError } from "../errors.ts";

/** The representation of a response. Protobuf is not listed because the serving layer transcodes it from JSON. */
type Representation = "object" | "Table" | "PartialObjectMetadata" | "PartialObjectMetadataList";

export interface ResponseFormat {
  as: Representation;
  /** The meta.k8s.io version (`v1` or `v1beta1`) to use for a Table or PartialObjectMetadata. */
  version: string;
  yaml: boolean;
  /** Omits managedFields, which are half of an object, from lists, watch events and the responses to writes. */
  dropManagedFields?: true;
  /** Whether a Table includes the columns marked `isHidden`. Clients request this with `columns=all` in Accept. */
  allColumns?: true;
}

interface Clause {
  type: string;
  params: Record<string, string>;
}

/** Media types listed in a 406 error. kube-apiserver includes protobuf even for custom kinds, which lack it. */
const ACCEPTED = ["application/json", "application/yaml", "application/vnd.kubernetes.protobuf"];

/** Clients send the same few headers with every request. The sizes are in characters. */
const parsedHeaders = new LRUCache<string, Clause[]>({
  maxSize: 4096,
  sizeCalculation: (_clauses, accept) => accept.length + 1,
  memoMethod: parseAccept,
});

/**
 * Parses an Accept header as kube-apiserver does. Media types are case-sensitive, and malformed ones are skipped.
 * Clauses are sorted by descending `q`, with wildcards last among equals.
 */
function parseAccept(accept: string): Clause[] {
  const parsed = accept.split(",").map((part) => {
    const [type = "", ...rest] = part.split(";").map((s) => s.trim());
    const params: Record<string, string> = {};
    for (const p of rest) {
      const eq = p.indexOf("=");
      if (eq > 0) params[p.slice(0, eq).toLowerCase()] = p.slice(eq + 1).replace(/^"|"$/g, "");
    }
    const q = Number(params["q"] ?? "1");
    delete params["q"];
    return { type: type === "*" ? "*/*" : type, params, q: Number.isNaN(q) ? 1 : q };
  }).filter((c) => c.type.split("/").length === 2);
  const wildcardRank = (type: string) => type.startsWith("*/") ? 2 : type.endsWith("/*") ? 1 : 0;
  return parsed.sort((a, b) => b.q - a.q || wildcardRank(a.type) - wildcardRank(b.type));
}

function requestsConversion({ params }: Clause): boolean {
  return params["as"] !== undefined || params["g"] !== undefined || params["v"] !== undefined;
}

/**
 * Selects the response format for an Accept header. Clauses are tried by `q` value, then in order.
 * @param list Whether the response is a list, which determines the valid PartialObjectMetadata kind.
 * @param deferListCheck Accepts both PartialObjectMetadata kinds. The caller rejects the wrong one with {@link
 * formatMismatchError} after reading the object.
 * @throws StatusError 406
 */
export function negotiate(
  accept: string | undefined,
  list: boolean,
  convertible = true,
  deferListCheck = false,
): ResponseFormat {
  if (!accept) return { as: "object", version: "v1", yaml: false };
  for (const clause of parsedHeaders.memo(accept)) {
    const { type, params } = clause;
    const yaml = type === "application/yaml";
    if (!yaml && type !== "application/json" && type !== "*/*" && type !== "application/*") continue;
    const drop = params["drop"] === "metadata.managedFields" && { dropManagedFields: true } as const;
    if (!requestsConversion(clause)) return { as: "object", version: "v1", yaml, ...drop };
    if (!convertible || params["g"] !== "meta.k8s.io" || !/^v1(beta1)?$/.test(params["v"] ?? "")) continue;
    const as = params["as"];
    const all = params["columns"] === "all" && { allColumns: true } as const;
    if (as === "Table") return { as, version: params["v"]!, yaml, ...drop, ...all };
    if (as !== "PartialObjectMetadata" && as !== "PartialObjectMetadataList") continue;
    if (deferListCheck || (as === "PartialObjectMetadataList") === list) return { as, version: params["v"]!, yaml };
  }
  throw notAcceptable(ACCEPTED);
}

/** Returns the offered media type that the Accept header prefers. @throws StatusError 406 if none matches. */
export function negotiateMediaType<T extends string>(accept: string | undefined, offered: readonly [T, ...T[]]): T {
  if (!accept) return offered[0];
  for (const { type } of parseAccept(accept)) {
    const found = offered.find((o) => type === o || type === "*/*" || type === `${o.split("/")[0]}/*`);
    if (found) return found;
  }
  throw notAcceptable(offered);
}

export function wantsYamlStatus(accept: string | undefined): boolean {
  for (const clause of parseAccept(accept ?? "")) {
    if (requestsConversion(clause)) continue;
    if (clause.type === "application/yaml") return true;
    if (["application/json", "application/*", "*/*"].includes(clause.type)) return false;
  }
  return false;
}

/** The media types of each route type. kube-apiserver's router checks them before it calls a handler. */
export const ROUTE_MEDIA_TYPES: Record<"item" | "list" | "json", readonly string[]> = {
  item: ACCEPTED,
  list: [...ACCEPTED, "application/json;stream=watch", "application/vnd.kubernetes.protobuf;stream=watch"],
  json: ["application/json"],
};

/** Checks that the Accept header allows a media type that a built-in route produces. @throws StatusError 406 */
export function checkRoute(accept: string | undefined, produces: readonly string[]): void {
  if (!accept) return;
  const types = accept.split(",").map((part) => part.split(";")[0]!.trim());
  if (types.some((t) => t === "*/*" || produces.includes(t))) return;
  throw failure(
    406,
    "NotAcceptable",
    `406: Not Acceptable\n\nAvailable representations: ${produces.join(", ")}`,
    {},
  );
}

/** Builds the error for requesting PartialObjectMetadata of a list, or PartialObjectMetadataList of one object. */
export function formatMismatchError(
  kind: { group: string; kind: string; custom: boolean },
  representation: Representation,
): StatusError {
  // kube-apiserver's message names the Go type from the internal package of the group.
  const group = kind.group === "events.k8s.io" ? "core" : kind.group.split(".")[0] || "core";
  if (representation === "PartialObjectMetadata") {
    const type = kind.custom ? "unstructured.UnstructuredList" : `${group}.${kind.kind}List`;
    return failure(
      406,
      "NotAcceptable",
      `you requested ${representation}, but the requested object is a list (*${type})`,
    );
  }
  // kube-apiserver returns this message with a 500, but it is a client error.
  if (kind.custom) return failure(406, "NotAcceptable", "content is not a list");
  return failure(
    406,
    "NotAcceptable",
    `you requested ${representation}, but the requested object is not a list (*${group}.${kind.kind})`,
  );
}

/** Reports whether the Accept header requests aggregated discovery v2. v2beta1 is not served. */
export function wantsAggregated(accept: string | undefined): boolean {
  return parseAccept(accept ?? "").some(({ type, params }) =>
    ["application/json", "application/*", "*/*"].includes(type) &&
    params.as === "APIGroupDiscoveryList" && params.g === "apidiscovery.k8s.io" && params.v === "v2"
  );
}
