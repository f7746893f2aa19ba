/**
 * The client interfaces that all controllers use. One transport reaches any API server over HTTP, and another calls
 * Convoy's API handler in the same process.
 * @module
 */
import type { JsonObject, JsonValue } from "../../base/json/mod.ts";
import type { KubeList, KubeObject, ObjectKey, Resource } from "./types.ts";

/** An HTTP request. `path` includes the query and is relative to the server's base URL. */
export interface TransportRequest {
  method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  path: string;
  /** Headers with lowercase names. An array value is sent as a repeated header. */
  headers?: Record<string, string | string[]>;
  body?: string;
  signal?: AbortSignal;
  /** Called after waiting for credentials and a connection. If it aborts `signal`, the request is not sent. */
  beforeSend?(): void;
  /** Uses a connection of its own, so that a large or slowly read response cannot delay other requests. */
  isolated?: boolean;
}

/** A size limit that is checked while a body is received. */
export interface ByteLimit {
  max: number;
  /** Creates the error to throw. */
  error(): Error;
}

/** An HTTP response. Read the body with only one of its methods. */
export interface TransportResponse {
  status: number;
  headers: Record<string, string>;
  text(limit?: ByteLimit): Promise<string>;
  /** Yields the lines of a streaming response, such as a watch. Throws if the connection is lost before the end. */
  lines(limit?: ByteLimit, options?: { keepEmpty?: boolean }): AsyncIterable<string>;
  /** Yields the text as it arrives. Throws if the connection is lost before the end. */
  chunks?(): AsyncIterable<string>;
}

/** The validity period of a credential, in milliseconds since the epoch. */
export interface CredentialExpiry {
  type: "client certificate" | "token";
  notBefore: number;
  notAfter: number;
}

/** Sends requests to one API server. It throws a {@link TransportError} only when no HTTP response was received. */
export interface Transport {
  /** The server address for use in messages, such as `https://host:6443`. It never contains credentials. */
  readonly server?: string;
  /** The validity period of the transport's credentials, if it is known. */
  readonly expiry?: CredentialExpiry;
  request(request: TransportRequest): Promise<TransportResponse>;
  close(): void;
}

/** A connection error, TLS error or timeout prevented a response. The message never contains credentials. */
export class TransportError extends Error {
  override readonly name = "TransportError";
}

/** A response that is not the API server's answer to the request, such as a proxy's error page. */
export class UnexpectedResponseError extends TransportError {
  /** @param detail what is wrong with the response, such as `without a Status` */
  constructor(operation: string, readonly code: number, detail: string) {
    super(
      `Cannot ${operation}: the server returned ${code} ${detail}; check the server address and any proxy in front of it`,
    );
  }
}

export interface WriteOptions {
  fieldManager?: string;
  dryRun?: boolean;
  fieldValidation?: "Ignore" | "Warn" | "Strict";
  /** The subresource to write, such as `status` or `scale`. */
  subresource?: string;
  signal?: AbortSignal;
  /** The user to impersonate for this request. */
  impersonate?: { user: string; groups?: string[] };
  /** Called for each warning in the response, even if the request failed. */
  onWarning?(text: string): void;
  /** Allows the server to omit `metadata.managedFields` from its response. Convoy's API server does so. */
  dropManagedFields?: boolean;
}

export interface ListOptions extends Pick<WriteOptions, "impersonate" | "dropManagedFields"> {
  namespace?: string;
  labelSelector?: string;
  fieldSelector?: string;
  /** Asks Convoy's API server for only the objects of a shard. Other servers ignore it. */
  buckets?: string;
  limit?: number;
  continue?: string;
  resourceVersion?: string;
  resourceVersionMatch?: "Exact" | "NotOlderThan";
  signal?: AbortSignal;
}

export interface WatchOptions extends Omit<ListOptions, "limit" | "continue"> {
  sendInitialEvents?: boolean;
  resourceVersionMatch?: "NotOlderThan";
  allowWatchBookmarks?: boolean;
  timeoutSeconds?: number;
}

/** A watch event. The object of an ERROR event is a Status. */
export type WatchEvent<T> =
  | { type: "ADDED" | "MODIFIED" | "DELETED"; object: T }
  | { type: "BOOKMARK"; object: KubeObject }
  | { type: "ERROR"; object: JsonObject };

export type Patch =
  | { type: "apply"; body: unknown; force?: boolean }
  | { type: "merge"; body: unknown }
  | { type: "json"; body: { op: string; path: string; value?: JsonValue; from?: string }[] }
  | { type: "strategic"; body: unknown };

interface StreamOptions extends Pick<WriteOptions, "signal" | "impersonate"> {
  subresource: string;
  query?: Record<string, string | number | boolean | undefined>;
}

interface DeleteOptions extends Pick<WriteOptions, "dryRun" | "signal" | "impersonate"> {
  preconditions?: { uid?: string; resourceVersion?: string };
  propagationPolicy?: "Background" | "Foreground" | "Orphan";
  gracePeriodSeconds?: number;
}

/**
 * A client for one API server. Methods throw a StatusError for an error response and a {@link TransportError} when
 * there was no response from the API server itself. A 404 proves that the object or its kind does not exist. Callers
 * may modify the returned objects.
 */
export interface KubeClient {
  get<T extends KubeObject>(
    resource: Resource,
    key: ObjectKey,
    options?: Pick<WriteOptions, "subresource" | "signal" | "impersonate" | "onWarning">,
  ): Promise<T>;
  list<T extends KubeObject>(resource: Resource, options?: ListOptions): Promise<KubeList<T>>;
  watch<T extends KubeObject>(resource: Resource, options?: WatchOptions): Promise<AsyncIterable<WatchEvent<T>>>;
  create<T extends KubeObject>(resource: Resource, object: T, options?: WriteOptions): Promise<T>;
  /** Replaces an object with PUT. With `subresource: "status"`, this is equivalent to UpdateStatus in client-go. */
  update<T extends KubeObject>(resource: Resource, object: T, options?: WriteOptions): Promise<T>;
  patch<T extends KubeObject>(resource: Resource, key: ObjectKey, patch: Patch, options?: WriteOptions): Promise<T>;
  apply<T extends KubeObject>(
    resource: Resource,
    object: { apiVersion: string; kind: string; metadata: { name: string; namespace?: string } },
    options: WriteOptions & { fieldManager: string; force?: boolean },
  ): Promise<T>;
  /** Deletes an object. Returns a Status with its UID if it was removed, or the object if it is still terminating. */
  delete(resource: Resource, key: ObjectKey, options?: DeleteOptions): Promise<unknown>;
  /** Sends a JSON request to any path, such as `/version`, and returns the parsed response. */
  raw<T>(
    request: {
      method: TransportRequest["method"];
      path: string;
      body?: unknown;
      contentType?: string;
      /** The Accept header. @default "application/json" */
      accept?: string;
      /** Further headers, with lowercase names. */
      headers?: Record<string, string>;
      /** Recognizes the result of an endpoint below `/apis` that returns no API object. */
      isResult?: (body: JsonObject) => boolean;
      signal?: AbortSignal;
    } & Pick<WriteOptions, "impersonate" | "onWarning">,
  ): Promise<T>;
  /**
   * Opens a subresource that is text, such as `pods/log`, and yields it only as fast as the caller reads it. The timeout
   * covers only the response headers. The caller must read to the end, stop reading or abort the signal.
   */
  stream?(resource: Resource, key: ObjectKey, options: StreamOptions): Promise<AsyncIterable<string>>;
  /** Whether requests are waiting for a limit on concurrent requests. */
  isSaturated?(): boolean;
  close(): void;
}

/** Receives the events of an informer. A periodic resync calls `onUpdate` with the same object twice. */
export interface InformerHandler<T> {
  onAdd?(object: T): void;
  onUpdate?(old: T, object: T): void;
  /** @param hasMoved the object still exists, but another process now reconciles it */
  onDelete?(object: T, hasMoved?: boolean): void;
}

/** A cache of one resource, maintained by list and watch. Cached objects are shared and must not be modified. */
export interface Informer<T extends KubeObject> {
  readonly resource: Resource;
  get(key: string): T | undefined;
  list(): Iterable<T>;
  readonly size: number;
  /** The resourceVersion of the latest list. */
  readonly listedVersion?: string;
  /** Adds an index; call before `start`. */
  addIndex(name: string, getValues: (object: T) => string[]): void;
  byIndex(name: string, value: string): T[];
  /** Registers a handler and calls its `onAdd` for each cached object. Returns a function that removes the handler. */
  addHandler(handler: InformerHandler<T>): () => void;
  readonly synced: boolean;
  /** Whether the watch has failed and is not open again yet, so that the cache may be stale. */
  readonly isLost?: boolean;
  /**
   * Exists if objects can move to another process. It keeps an object from moving until `release` is called, and
   * returns undefined if the move has already begun. The signal aborts when a move begins.
   */
  retain?(key: string): { signal: AbortSignal; release(): void } | undefined;
  whenSynced(signal?: AbortSignal): Promise<void>;
}

/** Provides one informer per resource, shared by all roles of a process. An informer starts on first use. */
export interface InformerFactory {
  for<T extends KubeObject>(resource: Resource): Informer<T>;
  /** Resolves when all informers requested so far have synced. */
  whenSynced(signal?: AbortSignal): Promise<void>;
}
