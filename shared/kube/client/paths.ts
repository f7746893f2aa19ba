/** Request paths of the Kubernetes API. @module */
import { unescape } from "node:querystring";
import type { ObjectKey, Resource } from "./types.ts";
import type { ListOptions, WatchOptions } from "./contract.ts";

/** Returns `/api/v1` or `/apis/GROUP/VERSION`. */
function groupVersionPath(resource: { group: string; version: string }): string {
  const version = encodeURIComponent(resource.version);
  return resource.group === "" ? `/api/${version}` : `/apis/${encodeURIComponent(resource.group)}/${version}`;
}

/** Returns the path of a collection. Without a namespace, the path covers all namespaces. */
export function collectionPath(resource: Resource, namespace?: string): string {
  const base = groupVersionPath(resource);
  const plural = encodeURIComponent(resource.plural);
  return resource.namespaced && namespace
    ? `${base}/namespaces/${encodeURIComponent(namespace)}/${plural}`
    : `${base}/${plural}`;
}

/**
 * Returns the path of an object or of one of its subresources.
 * @throws TypeError if the name is empty or a namespaced resource has no namespace.
 */
export function objectPath(resource: Resource, key: ObjectKey, subresource?: string): string {
  if (!key.name) throw new TypeError(`Cannot build the request path for a ${resource.kind}: its name is empty`);
  if (resource.namespaced && !key.namespace) {
    throw new TypeError(
      `Cannot build the request path for ${resource.kind} "${key.name}": the kind is namespaced and no namespace was given`,
    );
  }
  const path = `${collectionPath(resource, key.namespace)}/${encodeURIComponent(key.name)}`;
  return subresource ? `${path}/${subresource.split("/").map(encodeURIComponent).join("/")}` : path;
}

/** Returns a query string with a leading `?` for the values that are set, or "" if none is set. */
export function formatQuery(values: Record<string, string | number | boolean | undefined>): string {
  const params = new URLSearchParams();
  for (const [key, value] of Object.entries(values)) {
    if (value !== undefined && value !== "") params.set(key, String(value));
  }
  const text = params.toString();
  return text ? `?${text}` : "";
}

export function listQuery(options: ListOptions): string {
  return formatQuery({
    labelSelector: options.labelSelector,
    fieldSelector: options.fieldSelector,
    buckets: options.buckets,
    limit: options.limit,
    continue: options.continue,
    resourceVersion: options.resourceVersion,
    resourceVersionMatch: options.resourceVersionMatch,
  });
}

export function watchQuery(options: WatchOptions): string {
  return formatQuery({
    watch: true,
    labelSelector: options.labelSelector,
    fieldSelector: options.fieldSelector,
    buckets: options.buckets,
    resourceVersion: options.resourceVersion,
    resourceVersionMatch: options.resourceVersionMatch,
    sendInitialEvents: options.sendInitialEvents,
    allowWatchBookmarks: options.allowWatchBookmarks,
    timeoutSeconds: options.timeoutSeconds,
  });
}

/** What a request path below `/api` or `/apis` addresses. A discovery path has no `plural`. */
export interface ApiPath {
  group: string;
  version?: string | undefined;
  namespace?: string | undefined;
  plural?: string | undefined;
  name?: string | undefined;
  subresource?: string | undefined;
}

/** Returns undefined for `/api` and `/apis` themselves, and for paths outside them. */
export function parseApiPath(path: string): ApiPath | undefined {
  const [, root, ...segments] = path.split("?")[0]!.split("/").map((segment) =>
    segment.includes("%") ? unescape(segment) : segment
  );
  if (root !== "api" && root !== "apis" || !segments[0]) return undefined;
  const [group = "", version, ...rest] = root === "api" ? ["", ...segments] : segments;
  const isNamespaced = rest[0] === "namespaces" && rest.length > 2 && !["status", "finalize"].includes(rest[2]!);
  const [plural, name, subresource] = isNamespaced ? rest.slice(2) : rest;
  return { group, version, namespace: isNamespaced ? rest[1] : undefined, plural, name, subresource };
}

/** The Accept header for a list whose items need only their metadata. */
export const METADATA_ONLY = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json";
