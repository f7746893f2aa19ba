/**
 * The storage interface of the API server. The memory, SQLite and etcd stores implement it and pass the same
 * conformance suite. A store handles only keys, values and revisions, and is independent of API kinds.
 *
 * Keys have the form `/group/resource/namespace/name`, or `/group/resource/name` for cluster-scoped objects, and are
 * ordered by their UTF-8 bytes.
 *
 * A store has a single revision counter that never decreases, even across restarts. Every successful write increments
 * it. In etcd, writes by other clients also increment it, and keys that expire together may share a revision.
 * @module
 */

/** A stored value. `revision` identifies the write that stored it and serves as the object's resourceVersion. */
export interface StoredValue {
  key: string;
  /** The object serialized as JSON, without its resourceVersion. It can be a getter, which a spread does not copy. */
  value: string;
  revision: number;
}

/** A change to a key. For DELETE, `value` and `previous` hold the last state, and `revision` is that of the delete. */
export interface StorageEvent {
  type: "CREATE" | "UPDATE" | "DELETE";
  key: string;
  value: string;
  /** The previous state, for UPDATE and DELETE. Watches with a selector need it to report ADDED or DELETED. */
  previous?: string;
  revision: number;
}

export interface ListOptions {
  /** Only keys greater than this one are listed. */
  after?: string | undefined;
  limit?: number;
  /** Lists the state at this revision instead of the current state. Continue tokens depend on it. */
  revision?: number | undefined;
  /**
   * Lets a store skip reading or decoding values. The store calls this function with an object's summary: JSON with
   * only the `namespace`, `labels` and `ownerReferences` of its `metadata`. If the function returns false, the store
   * may list the summary in place of the full value. A terminating object is never summarized. By default, all values
   * are read.
   */
  needsValue?: ((summary: string) => boolean) | undefined;
}

/** One page of a list. All items reflect the state at `revision`. */
export interface StoragePage {
  items: StoredValue[];
  revision: number;
  /** True if there are more keys after the last item. */
  more: boolean;
  /** The number of keys after the last item. It is set only when it is cheap to compute. */
  remaining?: number;
}

/** A write was rejected because the key is not at the expected revision. `current` holds its actual state. */
export class StorageConflict extends Error {
  override readonly name = "StorageConflict";
  constructor(readonly current: StoredValue | undefined) {
    super("The stored value is not at the expected revision");
  }
}

/** The requested revision has been compacted (HTTP 410). */
export class StorageCompacted extends Error {
  override readonly name = "StorageCompacted";
  constructor(readonly oldestRevision: number) {
    super("The requested revision has been compacted");
  }
}

/** The requested revision does not exist yet (HTTP 504 "Too large resource version"). */
export class StorageFuture extends Error {
  override readonly name = "StorageFuture";
  constructor(readonly currentRevision: number) {
    super("The requested revision is newer than the current revision of the store");
  }
}

/** The store was closed before or during the operation. */
export class StorageClosed extends Error {
  override readonly name = "StorageClosed";
  constructor() {
    super("The store is closed");
  }
}

/** A stored value is corrupt or its encryption key is missing. The message never includes the value. */
export class StorageUnreadable extends Error {
  override readonly name = "StorageUnreadable";
  constructor(readonly key: string, reason: string) {
    super(`Cannot read the stored object ${key}: ${reason}`);
  }
}

/**
 * The storage backend is unreachable or timed out (HTTP 503, or 504 if `outcomeUnknown` is set). The message is safe to
 * return to clients.
 */
export class StorageUnavailable extends Error {
  override readonly name = "StorageUnavailable";
  /** True if the backend rejected the request, for example because of a wrong password, so a retry will not help. */
  readonly rejected: boolean;
  /** @param outcomeUnknown True if a write may have been applied or may still be applied. */
  constructor(message: string, readonly outcomeUnknown = false, options?: ErrorOptions & { rejected?: boolean }) {
    super(message, options);
    this.rejected = options?.rejected ?? false;
  }
}

/** The message of {@link StorageUnavailable} while a restore is unfinished. */
export const RESTORING = "A restore is in progress. If it was interrupted, run convoy restore again";

/** The store cannot write to its disk (HTTP 500). The message is safe to return to clients. */
export class StorageDiskError extends Error {
  override readonly name = "StorageDiskError";
}

/** The value exceeds the size limit of the store (HTTP 413). The message names the key and the limit. */
export class StorageTooLarge extends Error {
  override readonly name = "StorageTooLarge";
  constructor(readonly key: string, reason: string) {
    super(`Cannot store ${key}: ${reason}`);
  }
}

export interface WriteOptions {
  /**
   * The time after which the store deletes the key, which is used for Events. Stores without {@link Storage.expires}
   * ignore it, and the API server deletes expired objects instead. An update that omits it preserves the current
   * expiry.
   */
  ttlSeconds?: number;
}

/** A key-value store with revisions. All methods may be called concurrently. A write is durable once it resolves. */
export interface Storage {
  /** True if the store itself deletes keys whose `ttlSeconds` have elapsed, as etcd does with leases. @default false */
  readonly expires?: boolean;
  get(key: string): Promise<StoredValue | undefined>;
  /**
   * Returns a value without a round trip, if one is cached. It may be outdated, so use it only where a
   * compare-and-swap or a watch event corrects that. Only remote stores implement it.
   */
  getCached?(key: string): StoredValue | undefined;
  /** Lists the values whose keys start with `prefix`, in key order. @throws StorageCompacted, StorageFuture */
  list(prefix: string, options?: ListOptions): Promise<StoragePage>;
  /** Stores a new key. @throws StorageConflict if the key already exists. */
  create(key: string, value: string, options?: WriteOptions): Promise<StoredValue>;
  /** Replaces the value of a key. @throws StorageConflict if the key is not at the revision `expected`. */
  update(key: string, value: string, expected: number, options?: WriteOptions): Promise<StoredValue>;
  /**
   * Deletes a key and returns the new revision.
   * @throws StorageConflict if the key is not at the revision `expected`.
   */
  delete(key: string, expected: number): Promise<number>;
  /**
   * Calls `onEvent` exactly once, in revision order, for each change under `prefix` after the revision `from`. Past
   * events are delivered before or immediately after the promise resolves. Returns a function that cancels the watch.
   *
   * `onLost` is called once if the watch is terminated because the store closed, the connection was lost or `onEvent`
   * threw. The caller must then start a new watch.
   * @throws StorageCompacted if `from` is too old.
   */
  watch(
    prefix: string,
    from: number,
    onEvent: (event: StorageEvent) => void,
    onLost?: (error: Error) => void,
  ): Promise<() => void>;
  currentRevision(): Promise<number>;
  /**
   * Decodes all values under `prefix` again, so that the codec can detect stale ones after a key rotation. Only stores
   * that cache decoded values implement it.
   */
  reread?(prefix: string): Promise<void>;
  /** Discards the history before `revision`. Watches and lists from older revisions then fail with StorageCompacted. */
  compact(revision: number): Promise<void>;
  /**
   * Raises the revision above `revision`, by as wide a margin as is cheap, and may discard the history. One call does a
   * bounded amount of work. Returns the number of revisions that remain. Only persistent stores implement it.
   */
  raiseRevision?(revision: number): Promise<number>;
  /** Checks that a value can be stored. Only stores with a size limit implement it. @throws StorageTooLarge */
  checkSize?(key: string, value: string): void;
  /** Returns the cause and the fix if the store rejects writes although it can be read, as with a full disk. */
  describeWriteProblem?(): string | undefined;
  /** Returns the cause if the periodic compaction fails, so that the store keeps growing. */
  describeCompactionProblem?(): string | undefined;
  /** Erases the remnants of replaced, deleted and compacted values from disk. Only file-based stores implement it. */
  scrub?(): Promise<void>;
  close(): Promise<void>;
}
