/**
 * Public types of the generic API server. The server is a request handler without sockets, so it can be served over
 * TLS, called through the in-process transport, or instantiated once per simulated cluster.
 * @module
 */
import type { JsonObject } from "../../shared/base/json/mod.ts";
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import type { OpenApiSchema } from "../../shared/kube/ssa/mod.ts";
import type { Storage, StoredValue } from "../storage/mod.ts";

/** An authenticated user. Users in the `system:masters` group bypass authorization. */
export interface UserInfo {
  name: string;
  uid?: string;
  groups: string[];
  extra?: Record<string, string[]>;
}

/** An API request. Header names are in lower case, and `path` includes the query string. */
export interface ServerRequest {
  method: string;
  path: string;
  headers: Record<string, string>;
  body?: Uint8Array | string;
  user: UserInfo;
  /** Aborted when the client disconnects. */
  signal?: AbortSignal;
  /** The authenticated user who is impersonating `user`, if any. */
  impersonator?: UserInfo;
  /** The client's IP address. Unset for in-process requests. */
  sourceIp?: string;
  /** Verifies the request's credentials again. Unset for in-process requests. @throws StatusError 401 or 403 */
  reauthenticate?(): Promise<UserInfo>;
}

/** An API response. A streaming body, such as a watch, is read until it ends or the request is aborted. */
export interface ServerResponse {
  status: number;
  headers: Record<string, string>;
  body: string | Uint8Array | AsyncIterable<string>;
  /** Marks a stream that is useless if truncated. Unlike a watch, it is not ended early during shutdown. */
  finite?: boolean;
  /** Marks a stream whose end has a meaning, such as a log. Shutdown aborts it instead of ending it. */
  abortsOnShutdown?: boolean;
}

/** A streaming body throws this to abort its response for an expected reason, which is not logged. */
export class StreamInterrupted extends Error {
  override readonly name = "StreamInterrupted";
}

/** Handles API requests. `handle` never rejects, because errors are returned as Status responses. */
export interface ApiHandler {
  handle(request: ServerRequest): Promise<ServerResponse>;
  /** Stops all watches and background workers. The caller remains responsible for closing the storage. */
  close(): Promise<void>;
}

/** An API server whose kinds can change while it runs. */
export interface ApiServer extends ApiHandler {
  /** Replaces the configured kinds. Kinds registered by CustomResourceDefinitions are not affected. */
  setKinds(kinds: KindDefinition[]): void;
  kinds(): KindDefinition[];
  /** Resolves when the background workers have processed all earlier writes. */
  settled(): Promise<void>;
}

export interface AdmissionRequest {
  operation: "CREATE" | "UPDATE";
  group: string;
  version: string;
  kind: string;
  resource: string;
  subresource: string;
  /** The action subresource that was requested. It writes the object itself, so `subresource` is empty. */
  action?: string | undefined;
  /** The body of the request to the action subresource. */
  actionBody?: JsonObject | undefined;
  user: UserInfo;
  /** The field manager of the write. The client chooses it, so it proves no identity. */
  fieldManager?: string;
  /** Whether the client sent a manifest to replace or apply, which cannot name the fields that it removes. */
  isManifest?: boolean;
  dryRun: boolean;
  /** Empty for cluster-scoped kinds. */
  namespace?: string;
  /** Adds a warning to the response. Duplicate warnings are dropped. */
  warn?(text: string): void;
  /** Adds a warning that is returned only if the write succeeds. */
  warnOnSuccess?(text: string): void;
  /** Registers a callback for the stored object. It is not called for a dry run, a no-op or a failed attempt. */
  onStored?(callback: (object: JsonObject) => void): void;
  /** Registers a function that runs around the storing of a valid new object, and around the check of a dry run. */
  guardCreate?(guard: CreateGuard): void;
}

/** Calls `create`, or rejects the object by throwing a StatusError. */
export type CreateGuard = <T>(name: string, create: () => Promise<T>) => Promise<T>;

export interface DeletionNotice extends Pick<AdmissionRequest, "group" | "kind" | "user" | "dryRun"> {
  namespace: string;
  /** True if the object was removed from storage, and false if it is waiting for finalizers. */
  removed: boolean;
  warn(text: string): void;
}

/** Undefined for a namespace that does not exist. */
export type NamespacePhase = "Active" | "Terminating" | undefined;

export interface ApiServerOptions {
  kinds: KindDefinition[];
  storage: Storage;
  /** Authorizes each request. If unset, all requests are allowed. */
  authorizer?: Authorizer;
  /** @default systemClock */
  clock?: Clock;
  /** @default silentLogger */
  logger?: Logger;
  /** Overrides fields of the `GET /version` response. The defaults use a format that kubectl accepts. */
  version?: Partial<VersionInfo>;
  /** Whether a namespace must exist before objects are created in it. @default true if Namespaces are served */
  checkNamespaces?: boolean;
  /** Looks up namespaces that another server stores. */
  getNamespacePhase?(name: string): Promise<NamespacePhase>;
  /** Whether CustomResourceDefinitions register new kinds. `kinds` must include that kind. @default false */
  serveCrds?: boolean;
  /** Whether this server runs garbage collection, namespace deletion and CRD cleanup. @default true */
  workers?: boolean;
  /**
   * Admission hook, called after managedFields are updated and before validation. It may mutate the object, or reject
   * it by throwing a StatusError.
   */
  admit?(object: JsonObject, old: JsonObject | undefined, request: AdmissionRequest): void | Promise<void>;
  /**
   * Declares that {@link admit} changes objects of custom kinds only by replacing their top-level fields. Server-side apply can then use cached, frozen
   * objects instead of parsing them for each request.
   * @default true if `admit` is unset
   */
  admitIsReadOnly?: boolean;
  /** Called for each authorized delete or deletecollection request. It may reject it by throwing a StatusError. */
  admitDelete?(request: ServerRequest, attributes: RequestAttributes): Promise<void>;
  /** Called after each successful delete of a single object, before the response is sent. Must not throw. */
  onDeleted?(object: JsonObject, notice: DeletionNotice): void | Promise<void>;
  /**
   * Returns additional warnings about fields that are not in the schema. `problems` contains kube-apiserver's
   * messages, such as `unknown field "spec.x"` or, for an apply, `.spec.x: field not declared in schema`.
   */
  explainUnknown?(kind: KindDefinition, version: KindVersion, problems: readonly string[]): string[];
  /** Additional `/readyz` checks by name. A check fails by rejecting. */
  readyChecks?: Record<string, () => Promise<void>>;
  /** Maximum size of a stored object in bytes. Larger objects are rejected. @default unlimited */
  maxObjectBytes?: number;
  /** Interval between watch bookmarks in milliseconds. @default 60_000 */
  bookmarkMs?: number;
}

/** The response body of `GET /version`. */
export interface VersionInfo {
  major: string;
  minor: string;
  gitVersion: string;
  gitCommit: string;
  gitTreeState: string;
  buildDate: string;
  goVersion: string;
  compiler: string;
  platform: string;
}

/** Decides whether a user may make a request. The reason for a denial is appended to the 403 message. */
export interface Authorizer {
  authorize(user: UserInfo, attributes: RequestAttributes): Promise<{ allowed: boolean; reason?: string }>;
}

/** The verb and target of a request, as in kube-apiserver's RequestInfo. */
export interface RequestAttributes {
  /** The Kubernetes verb, such as `list` or `patch`. For non-resource paths, the HTTP method in lower case. */
  verb: string;
  isResourceRequest: boolean;
  path: string;
  group: string;
  version: string;
  resource: string;
  subresource: string;
  namespace: string;
  name: string;
}

export interface PrinterColumn {
  name: string;
  type: "string" | "integer" | "number" | "boolean" | "date";
  jsonPath: string;
  description?: string;
  format?: string;
  /** Columns with a priority above 0 are shown only with `-o wide`. */
  priority?: number;
  /** A column meant for programs, not people. A Table includes it only if the Accept header has `columns=all`. */
  isHidden?: true;
  /**
   * Computes a cell such as `2/3` for a built-in kind, instead of `jsonPath`. `now` is in epoch milliseconds. `revision`
   * is that of the store when the object was read, if it may have changed since.
   */
  cell?(object: JsonObject, now: number, revision?: number): string | number | boolean | null;
}

export interface KindVersion {
  name: string;
  served: boolean;
  storage: boolean;
  /** The OpenAPI v3 schema of the object. Any `$ref` must point into `KindDefinition.definitions`. */
  schema: OpenApiSchema;
  columns?: PrinterColumn[];
  /** Makes status writable only through /status. Status changes then do not increment the generation. */
  statusSubresource?: boolean;
  scale?: { specReplicasPath: string; statusReplicasPath: string; labelSelectorPath?: string };
  /** Paths such as `spec.cluster.name` that field selectors may use in addition to the name and namespace. */
  selectableFields?: string[];
}

/** Describes a served kind: a Convoy kind, a built-in kind, or a kind from a CustomResourceDefinition. */
export interface KindDefinition {
  group: string;
  kind: string;
  listKind?: string;
  plural: string;
  singular?: string;
  shortNames?: string[];
  categories?: string[];
  namespaced: boolean;
  versions: KindVersion[];
  /** Shared schemas by name for `$ref: "#/components/schemas/NAME"`. */
  definitions?: Record<string, OpenApiSchema>;
  /** Selects whether the kind follows kube-apiserver's rules for custom resources or for built-in types. */
  flavor: "custom" | "builtin";
  /** Disables `metadata.generation`, as for ConfigMaps, Secrets, Events and Leases. */
  noGeneration?: boolean;
  /** Paths, in addition to `spec`, that a write to the status subresource of a built-in kind cannot change. */
  statusResetFields?: readonly (readonly string[])[];
  /** Increments the generation when annotations change, as for Deployments. */
  generationOnAnnotations?: boolean;
  /** The format of `metadata.name`. @default "dns1123Subdomain" */
  nameRule?: "dns1123Subdomain" | "dns1123Label" | "pathSegment";
  /** Allows updates without a resourceVersion. @default true for built-in kinds */
  allowUnconditionalUpdate?: boolean;
  /** Lets a PUT create a missing object, as for Leases and Events. */
  createOnUpdate?: boolean;
  /** Makes a completed delete return the final object instead of a Status, as for Pods and Services. */
  returnsDeleted?: boolean;
  /** Sets a deletionTimestamp on the returned object even if it is removed immediately, as for Pods. */
  setsDeletionTimestamp?: boolean;
  /** Expires objects this many seconds after their last write, if the storage backend supports expiry. */
  ttlSeconds?: number;
  strategy?: KindStrategy;
  /** Returns a filter for lists and watches from query parameters of this kind. @throws StatusError 400 */
  parseFilter?(query: URLSearchParams, isTable: boolean): ObjectFilter | undefined;
  /** A create records no managedFields, so fields are tracked only from the first apply. @default false */
  omitsCreator?: boolean;
  /**
   * Retains objects that the finalizers of other objects may need. In a terminating namespace, they are deleted after
   * all other kinds. During foreground deletion, they outlive an owner whose deletion they do not block.
   */
  deleteLast?: boolean;
  /** Names of objects whose deletion is rejected with a 403, such as the `default` Namespace. */
  undeletable?: readonly string[];
  /** Action subresources by name, such as `POST releases/NAME/sync`. */
  actions?: Record<string, ActionHandler>;
  /** Read-only subresources that are computed on request, such as `GET releases/NAME/render`. */
  reads?: Record<string, ReadHandler>;
  /** Computes the response for a review kind, which supports only create and is never stored. */
  review?(object: JsonObject, context: ReviewContext): Promise<JsonObject>;
}

export interface ReviewContext {
  user: UserInfo;
  /** Empty for cluster-scoped kinds. */
  namespace: string;
}

/** Optional kind-specific hooks in the write path. They perform no I/O and run in the order listed. */
export interface KindStrategy {
  /** Sets defaults that the schema cannot express. Mutates `object`. */
  prepare?(object: JsonObject, old: JsonObject | undefined): void;
  /**
   * Sets server-assigned fields, such as cluster IPs and Job selectors, by mutating `object`. It runs after
   * managedFields are updated, so the client does not own these fields. `metadata.uid` is already set.
   */
  allocate?(object: JsonObject, old: JsonObject | undefined): void;
  /** Performs validation that the schema cannot express. */
  validate?(object: JsonObject, old: JsonObject | undefined): FieldError[];
  /**
   * Records a deletion with orphan propagation in `object`, for a kind whose own finalizer deletes its dependents. It
   * takes the place of the `orphan` finalizer, so the garbage collector still deletes what the object owns.
   */
  orphan?(object: JsonObject): void;
}

/** A field error, as in k8s.io/apimachinery/pkg/util/validation/field. */
export interface FieldError {
  field: string;
  type:
    | "FieldValueRequired"
    | "FieldValueInvalid"
    | "FieldValueNotSupported"
    | "FieldValueForbidden"
    | "FieldValueNotFound"
    | "FieldValueDuplicate"
    | "FieldValueTooLong"
    | "FieldValueTooMany"
    | "FieldValueTypeInvalid";
  /** The message as it appears in a 422 response, such as `Invalid value: "x": must be …`. */
  message: string;
}

export interface ActionContext {
  method: string;
  namespace: string;
  name: string;
  query: URLSearchParams;
  body: JsonObject | undefined;
  user: UserInfo;
  now: number;
  /** Applies `change` to a copy, validates and stores it, and returns the result. Retries on conflict. */
  modify(change: (object: JsonObject) => void): Promise<JsonObject>;
}

/** Handles an action subresource. `run` returns the JSON response body or throws a StatusError. */
export interface ActionHandler {
  methods: string[];
  run(ctx: ActionContext): Promise<JsonObject>;
  /** The kind that discovery and OpenAPI report for the subresource. @default the kind of the parent resource */
  kind?: { group: string; version: string; kind: string };
  /** The HTTP status code of a successful response. @default 200 */
  code?: number;
}

export interface ReadContext {
  user: UserInfo;
  /** The stored parent object. */
  object: JsonObject;
  query: URLSearchParams;
  /** The value of the Accept header. */
  accept: string | undefined;
  /** Aborts when the response is no longer needed. */
  signal?: AbortSignal | undefined;
  /** Checks that the credentials are still valid and may get this subresource of the object. @throws StatusError */
  authorize(subresource: string): Promise<void>;
}

/** Handles GET requests for a computed subresource. `run` may throw a StatusError. */
export interface ReadHandler {
  run(ctx: ReadContext): Promise<ServerResponse>;
  /** The kind that discovery and OpenAPI report for the subresource. */
  kind: { group: string; version: string; kind: string };
}

/** Selects objects. A list also passes the immutable stored value, by which the filter may cache its work. */
export type ObjectFilter = (parse: () => JsonObject, stored?: StoredValue) => boolean;
