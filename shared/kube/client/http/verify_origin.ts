/**
 * Distinguishes the API server's responses from those of a proxy, a login page or another server at the same address.
 * Such a response says nothing about the cluster, so it becomes a TransportError. Callers can therefore rely on this:
 *
 * - A 404 names the requested object or its namespace, or discovery has succeeded and lacks the resource.
 * - A 403 is a decision about the request itself.
 * - A result has the form that the request calls for. In particular, a list without items is really empty.
 *
 * @module
 */
import { isObject, type JsonObject } from "../../../base/json/mod.ts";
import { type TransportRequest, type TransportResponse, UnexpectedResponseError } from "../contract.ts";
import { type ApiPath, parseApiPath } from "../paths.ts";
import { AUDIT_ID_HEADER, discardBody, findUnexpectedBody } from "./response.ts";
import { failure, hasReason, ignoreNotFound, isAuthenticationError, StatusError } from "../status.ts";
import { isKubeMessage, parseKubeMessage } from "../kube_messages.ts";

/** The cause of the 503 for a resource that discovery no longer describes as the caller knew it. */
export const DISCOVERY_CHANGED = "DiscoveryChanged";

const CRD_GROUP = "apiextensions.k8s.io";
/** Codes that mean the same from a proxy: the request is too large, or must be sent again later. */
const SAME_FROM_PROXY: readonly number[] = [413, 429];

/** A request with its response. */
export interface Exchange {
  request: TransportRequest;
  response: TransportResponse;
  /** Describes the request in messages, such as `get ConfigMap shop/web`. */
  operation: string;
  /** Replaces the check of a successful response's form. */
  isResult?: ((body: JsonObject) => boolean) | undefined;
}

type GetJson = <T>(path: string, signal: AbortSignal | undefined) => Promise<T>;

/** Verifies the responses of one server. */
export class OriginVerifier {
  /** Whether the last successful response had an Audit-Id. Convoy's own server sends none, and a proxy may remove it. */
  #sendsAuditId = false;

  /** @param get reads a discovery path through the client that this verifier belongs to */
  constructor(private readonly get: GetJson) {}

  /** Checks the parsed body of a successful response. @throws UnexpectedResponseError */
  verifyResult(body: unknown, exchange: Exchange): void {
    if (!isExpectedResult(body, exchange)) {
      throw unexpected(exchange, "with a body that is not the expected Kubernetes response");
    }
    this.#sendsAuditId = AUDIT_ID_HEADER in exchange.response.headers;
  }

  /** Checks the headers of a watch, because a caller takes an open watch as proof that its cache is current. */
  async verifyWatch(exchange: Exchange): Promise<void> {
    const { "content-type": type = "application/json", "content-length": length } = exchange.response.headers;
    if (/json/i.test(type) && length !== "0") return;
    await discardBody(exchange.response);
    throw unexpected(exchange, "without a stream of events");
  }

  /** Returns the error that the caller receives for an error response. Throws if discovery is needed and fails. */
  async verifyError(error: StatusError, exchange: Exchange): Promise<Error> {
    const { request, response } = exchange;
    const path = parseApiPath(request.path);
    if (error.code === 404) return await this.#verifyNotFound(error, path, exchange);
    const isAccepted = [SAME_FROM_PROXY.includes(error.code), isAuthenticationError(error), isWebhookDenial(error)];
    if (isAccepted.includes(true)) return error;
    const hasAuditId = AUDIT_ID_HEADER in response.headers;
    const body = findUnexpectedBody(error);
    if (body !== undefined) {
      const isExtension = error.code === 503 && !this.#sendsAuditId && isKubeMessage(body, "ExtensionUnavailable");
      return isExtension || hasAuditId && error.code >= 400 ? error : unexpected(exchange, "without a Status");
    }
    const isFromProxy = error.code < 400 || error.code === 502 ||
      error.code >= 500 && this.#sendsAuditId && !hasAuditId ||
      // Only the resourceVersion or continue token of a collection can expire.
      error.code === 410 && !(path?.plural && !path.name) ||
      error.code === 403 && deniesOtherResource(error, path);
    return isFromProxy ? unexpected(exchange, describeStatus(error)) : error;
  }

  async #verifyNotFound(error: StatusError, path: ApiPath | undefined, exchange: Exchange): Promise<Error> {
    const { request: { method, signal }, response, operation } = exchange;
    const subject = error.status.details?.name;
    if (path?.plural) {
      if (!isWebhookDenial(error) && namesRequestedObject(error, path)) return error;
      if (method !== "GET" && (isWebhookDenial(error) || namesRelatedObject(error, path))) {
        // Admission has rejected the write, and the object may well exist.
        return method === "POST" ? error : new StatusError({ ...error.status, code: 400, reason: "BadRequest" });
      }
    }
    const fromProxy = unexpected(exchange, describeStatus(error));
    const hasAuditId = AUDIT_ID_HEADER in response.headers;
    const root = exchange.request.path.split("?")[0];
    if (subject || root === "/apis" || root === "/version") return fromProxy;
    // An extension API server does not serve the core group.
    if (path?.group === "" && !path.plural || root === "/api") return hasAuditId ? error : fromProxy;
    const versions = path?.group === "" ? ["v1"] : await this.#listVersions(path?.group, signal);
    if (!path?.plural) {
      const isListed = path?.version ? versions.includes(path.version) : versions.length > 0;
      // kube-apiserver lists the group of a CRD before the CRD is established, and briefly after it was deleted.
      return isListed && !hasAuditId ? fromProxy : error;
    }
    const changed = (detail: string): StatusError =>
      failure(503, "ServiceUnavailable", `Cannot ${operation}: ${detail}`, { causes: [{ reason: DISCOVERY_CHANGED }] });
    if (versions.includes(path.version!) && await this.#serves(path, signal)) {
      return hasAuditId ? changed("the API server lists the kind, but does not serve it at the moment") : fromProxy;
    }
    if (!path.name || !["GET", "DELETE"].includes(method)) return error;
    // An object outlives the version in which it was requested.
    for (const version of versions) {
      if (version !== path.version && await this.#serves({ ...path, version }, signal)) {
        return changed(`the kind is served in version ${version} instead of ${path.version}`);
      }
    }
    return await this.#isDiscoveryBehind(path, versions, signal)
      ? changed("the versions of the kind are changing")
      : error;
  }

  /**
   * Whether a kind that discovery lacks still exists. When one update of a CRD replaces its served version, discovery
   * briefly has neither. The CRD decides. Without the permission to read it, the discovery documents must agree.
   */
  async #isDiscoveryBehind(path: ApiPath, versions: string[], signal: AbortSignal | undefined): Promise<boolean> {
    type Definition = {
      spec?: { scope?: string; versions?: { served?: boolean }[] };
      status?: { conditions?: { type: string; status: string }[] | null };
    };
    if (!path.group.includes(".") || path.group === CRD_GROUP || path.subresource) return false;
    const group = encodeURIComponent(path.group);
    const read = <T>(path: string): Promise<T | undefined> => ignoreNotFound(this.get<T>(`/apis/${path}`, signal));
    try {
      const name = `${encodeURIComponent(path.plural!)}.${group}`;
      const { spec, status } = await read<Definition>(`${CRD_GROUP}/v1/customresourcedefinitions/${name}`) ?? {};
      const isEstablished = status?.conditions?.some((c) => c.type === "Established" && c.status === "True") ?? false;
      const hasScope = spec?.scope === (path.namespace === undefined ? "Cluster" : "Namespaced");
      return isEstablished && hasScope && spec.versions?.some(({ served }) => served) === true;
    } catch (error) {
      if (!hasReason(error, "Forbidden")) throw error;
    }
    const listed = (await read<{ versions: { version: string }[] | null }>(group))?.versions ?? [];
    if (listed.some(({ version }) => !versions.includes(version))) return true;
    const lists = await Promise.all(versions.map((version) => read(`${group}/${encodeURIComponent(version)}`)));
    return lists.includes(undefined);
  }

  async #listVersions(group: string | undefined, signal: AbortSignal | undefined): Promise<string[]> {
    type Groups = { groups: { name?: string; versions?: { version: string }[] }[] | null };
    const { groups } = await this.get<Groups>("/apis", signal);
    return groups?.find(({ name }) => name === group)?.versions?.map(({ version }) => version) ?? [];
  }

  async #serves(path: ApiPath, signal: AbortSignal | undefined): Promise<boolean> {
    type Resources = { resources: { name: string; namespaced?: boolean }[] | null };
    const { group, version, namespace, plural, name, subresource } = path;
    const prefix = group === "" ? "/api" : `/apis/${encodeURIComponent(group)}`;
    const list = await ignoreNotFound(this.get<Resources>(`${prefix}/${encodeURIComponent(version!)}`, signal));
    const found = list?.resources?.find((r) => r.name === (subresource ? `${plural}/${subresource}` : plural));
    if (!found) return false;
    return found.namespaced ? namespace !== undefined || name === undefined : namespace === undefined;
  }
}

function unexpected({ operation, response }: Exchange, detail: string): UnexpectedResponseError {
  return new UnexpectedResponseError(operation, response.status, detail);
}

/** Describes a response without its message, which may quote the request. */
function describeStatus(error: StatusError): string {
  if (findUnexpectedBody(error) !== undefined) return "without a Status";
  const { kind = "object", name } = error.status.details ?? {};
  return name ? `with a Status about ${`${kind} "${name}"`.slice(0, 200)}` : "with a Status that names no object";
}

/** A webhook can deny a request with any code. */
function isWebhookDenial(error: StatusError): boolean {
  return isKubeMessage(error.message, "FromWebhook");
}

function namesRequestedObject({ status: { details }, message }: StatusError, path: ApiPath): boolean {
  const { name, group, kind } = details ?? {};
  // OpenShift also reports a missing Project as its Namespace.
  if (kind === "namespaces" && !group && name) return name === (path.namespace ?? path.name);
  if (!path.name) return false;
  if (path.subresource && !["status", "scale"].includes(path.subresource)) {
    // Convoy's subresources also report a missing Render, mutation or source of the object.
    if (kind ? group === path.group : message.includes(`"${path.name}"`)) return true;
  }
  return name === path.name && (!group || group === path.group) && (!kind || isResourceName(kind, path.plural!));
}

/** `details.kind` is the plural name of the resource, but some extension servers report the kind. */
function isResourceName(kind: string, plural: string): boolean {
  const lower = String(kind).toLowerCase();
  return [lower, `${lower}s`, `${lower}es`, lower.replace(/y$/, "ies")].includes(plural);
}

/** Whether a Status names another object that a write can depend on, such as the Role of a RoleBinding. */
function namesRelatedObject({ status: { details } }: StatusError, { group, subresource }: ApiPath): boolean {
  return Boolean(details?.name) && (details?.group ?? "") === group && (group !== "" || subresource !== undefined);
}

/** Whether a Status denies access to a gateway's own object for the cluster, such as a Cluster of Rancher. */
function deniesOtherResource({ status: { details }, message }: StatusError, path: ApiPath | undefined): boolean {
  const [verb, resource = ""] = parseKubeMessage(message, "RbacDenied");
  if (!verb || verb === "impersonate" || path?.subresource) return false;
  return resource.endsWith("/proxy") || resource === "clusters" && (details?.group ?? "") !== path?.group;
}

function isExpectedResult(body: unknown, { request: { method, path }, isResult }: Exchange): boolean {
  if (isResult) return isObject(body) && isResult(body);
  const root = path.split("?")[0]!;
  const target = parseApiPath(path);
  if (!target && !["/api", "/apis", "/version"].includes(root)) return true;
  if (!isObject(body) || body.kind === "Status" && body.status === "Failure") return false;
  if (root === "/version") return typeof body.gitVersion === "string";
  if (!target) {
    return hasList(body, body.kind === "APIGroupDiscoveryList" ? "items" : root === "/api" ? "versions" : "groups");
  }
  if (!target.plural) return hasList(body, target.version ? "resources" : "versions");
  if (target.subresource) return method === "GET" || typeof body.kind === "string" || isObject(body.metadata);
  if (method === "GET" && body.kind === "Table") return hasList(body, "rows");
  if (method === "GET" && !target.name) return isObject(body.metadata) && hasList(body, "items");
  if (body.kind === "Status") return method === "DELETE" || method === "POST";
  // Reviews and other requests that are not stored have no name.
  if (!target.name) return typeof body.kind === "string" || isObject(body.metadata);
  return isObject(body.metadata) && typeof body.metadata.name === "string";
}

/** Go encodes an empty list as null. */
function hasList(body: JsonObject, field: string): boolean {
  return Array.isArray(body[field]) || body[field] === null && typeof body.kind === "string";
}
