/** Derives the verb and target of a request from its method and path, like kube-apiserver's RequestInfo. @module */
import { trimSurrounding } from "../../shared/base/runtime/mod.ts";
import type { RequestAttributes } from "./contract.ts";

export interface RequestInfo extends RequestAttributes {
  method: string;
  query: URLSearchParams;
  /** Path segments after the subresource. */
  extra: string[];
}

/** Subresources of a Namespace. Any other segment after `/namespaces/NAME/` is a resource in that namespace. */
const NAMESPACE_SUBRESOURCES = new Set(["status", "finalize"]);

/** Parses a method and a path with its query string. Returns undefined if the path has invalid percent-encoding. */
export function parseRequest(method: string, path: string): RequestInfo | undefined {
  const queryStart = path.indexOf("?");
  const rawPath = queryStart < 0 ? path : path.slice(0, queryStart);
  const query = parseQuery(queryStart < 0 ? "" : path.slice(queryStart + 1));
  const parts: string[] = [];
  // Like kube-apiserver, keep empty segments. `RESOURCE//x` is subresource x of an object with an empty name.
  for (const part of trimSurrounding(rawPath, "/").split("/")) {
    try {
      parts.push(part.includes("%") ? decodeURIComponent(part) : part);
    } catch {
      return undefined;
    }
  }
  const info: RequestInfo = {
    method,
    query,
    verb: method.toLowerCase(),
    isResourceRequest: false,
    path: rawPath,
    group: "",
    version: "",
    resource: "",
    subresource: "",
    namespace: "",
    name: "",
    extra: [],
  };
  let rest: string[];
  if (parts[0] === "api" && parts.length >= 3) {
    info.version = parts[1]!;
    rest = parts.slice(2);
  } else if (parts[0] === "apis" && parts.length >= 4) {
    info.group = parts[1]!;
    info.version = parts[2]!;
    rest = parts.slice(3);
  } else return info;
  info.isResourceRequest = true;
  // The legacy /apis/GROUP/VERSION/watch/ paths watch a collection or a single object.
  const legacyWatch = rest[0] === "watch" && rest.length > 1;
  if (legacyWatch) rest = rest.slice(1);
  if (rest[0] === "namespaces" && rest.length > 1) {
    info.namespace = rest[1]!;
    if (rest.length > 2 && !NAMESPACE_SUBRESOURCES.has(rest[2]!)) rest = rest.slice(2);
  }
  info.resource = rest[0]!;
  info.name = rest[1] ?? "";
  info.subresource = rest[2] ?? "";
  info.extra = rest.slice(3);
  info.verb = legacyWatch ? "watch" : resolveVerb(info);
  return info;
}

/**
 * Returns the attributes to authorize. A list or watch with a `metadata.name` field selector is authorized for that
 * name, so that an RBAC rule with resourceNames can allow it.
 */
export function getAuthorizationAttributes(info: RequestInfo): RequestAttributes {
  if (info.name !== "" || (info.verb !== "list" && info.verb !== "watch")) return info;
  for (const term of (info.query.get("fieldSelector") ?? "").split(",")) {
    const name = /^metadata\.name==?([^=].*)$/s.exec(term)?.[1];
    if (name !== undefined && name !== "." && name !== ".." && !/[/%\\]/.test(name)) return { ...info, name };
  }
  return info;
}

/** Parses a query string. Like Go, skips parameters that contain a semicolon or an invalid escape. */
function parseQuery(text: string): URLSearchParams {
  if (!/[%;]/.test(text)) return new URLSearchParams(text);
  const valid = text.split("&").filter((p) => !p.includes(";") && !/%(?![0-9A-Fa-f]{2})/.test(p));
  return new URLSearchParams(valid.join("&"));
}

function resolveVerb(info: RequestInfo): string {
  const { query, name } = info;
  switch (info.method) {
    case "GET":
    case "HEAD":
      if (name) return "get";
      return isTrue(query.get("watch")) ? "watch" : "list";
    case "POST":
      return "create";
    case "PUT":
      return "update";
    case "PATCH":
      return "patch";
    case "DELETE":
      return name ? "delete" : "deletecollection";
    default:
      return "";
  }
}

/** Parses a boolean query parameter. As in Kubernetes, any value except "0" and "false" (in any case) is true. */
export function isTrue(value: string | null): boolean {
  return value !== null && value !== "0" && value.toLowerCase() !== "false";
}
