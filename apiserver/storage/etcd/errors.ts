/** Classifies gRPC and etcd errors and converts them to storage errors. @module */
import { type ServiceError, status as Code } from "./grpc.ts";
import { StorageTooLarge, StorageUnavailable } from "../contract.ts";

/**
 * The effect of a failure on a request.
 * - `notSent`: The request did not reach etcd, or etcd declined it before executing it. A retry is safe.
 * - `unknown`: etcd may have executed the request, or may still execute it.
 * - `invalidToken`: The client must log in again.
 * - `rejected`: etcd returned an error that a retry will not fix.
 */
type FailureKind = "notSent" | "unknown" | "invalidToken" | "rejected";

/** The bytes reserved in a request in addition to the key and the value. */
export const REQUEST_OVERHEAD_BYTES = 512;

/** Matches the messages of grpc-js for calls that failed before the server accepted a stream. */
const NOT_STARTED =
  /^\d+ \w+: (?:No connection established|Name resolution failed|Channel closed before call started|Failed to start HTTP\/2 stream|Stream refused by server|Deadline exceeded .*(?:Waiting for LB pick|waiting for name resolution)$)/;
/**
 * Matches the Unavailable errors that etcd returns before proposing a request. "server stopped" is not among them,
 * because etcd also returns it for proposals that the other members may still commit.
 */
const NOT_PROPOSED =
  /no leader|too many requests|not capable|not ready|learner|connection (?:error|refused)|ECONNREFUSED/;

export function classifyFailure(error: unknown): FailureKind {
  if (matches(error, NOT_STARTED)) return "notSent";
  switch ((error as ServiceError).code) {
    case Code.UNAUTHENTICATED:
      return "invalidToken";
    case Code.INVALID_ARGUMENT:
      // etcd invalidates tokens that were issued before a change to its users or roles.
      return matches(error, /revision of auth store is old/) ? "invalidToken" : "rejected";
    case Code.UNAVAILABLE:
      return matches(error, NOT_PROPOSED) ? "notSent" : "unknown";
    case Code.RESOURCE_EXHAUSTED:
      // grpc-js reports a stream that was reset or ran out of memory locally with this code too.
      if (matches(error, /Bandwidth exhausted/)) return "unknown";
      return matches(error, /too many requests/) ? "notSent" : "rejected";
    case Code.DEADLINE_EXCEEDED:
    case Code.CANCELLED:
    case Code.UNKNOWN:
    case Code.INTERNAL:
    case Code.ABORTED:
    case Code.DATA_LOSS:
      return "unknown";
    default:
      return "rejected";
  }
}

export function isCompacted(error: unknown): boolean {
  return matches(error, /required revision has been compacted/);
}

export function isFuture(error: unknown): boolean {
  return matches(error, /required revision is a future revision/);
}

export function isDeadlineExceeded(error: unknown): boolean {
  return (error as Partial<ServiceError> | undefined)?.code === Code.DEADLINE_EXCEEDED;
}

export function isPermissionDenied(error: unknown): boolean {
  return (error as Partial<ServiceError> | undefined)?.code === Code.PERMISSION_DENIED;
}

export function isLeaseNotFound(error: unknown): boolean {
  return matches(error, /requested lease not found/);
}

/** Reports whether the request exceeded the size limit of etcd or of its gRPC server. */
export function isTooLarge(error: unknown): boolean {
  return matches(error, /larger than max|too large/i);
}

/**
 * Reports whether etcd has exceeded its storage quota. The write may have been applied nevertheless: etcd checks the
 * quota again when it applies a committed transaction, and at that point it applies the write and returns this error.
 */
export function isQuotaExceeded(error: unknown): boolean {
  return matches(error, /database space exceeded/);
}

function matches(error: unknown, pattern: RegExp): boolean {
  return pattern.test((error as Partial<Error> | undefined)?.message ?? "");
}

export function checkRequestSize(key: string, value: Uint8Array, limit: number): void {
  if (value.length + key.length + REQUEST_OVERHEAD_BYTES > limit) throw valueTooLarge(key, value.length, limit);
}

/** Returns the error for a value that exceeds Convoy's request size `limit`, or that etcd rejected as too large. */
export function valueTooLarge(key: string, bytes: number, limit: number): StorageTooLarge {
  const reason = bytes + REQUEST_OVERHEAD_BYTES + key.length > limit
    ? `the encoded object is ${bytes} bytes, and etcd requests are limited to ${limit} bytes (--etcd-max-request-bytes)`
    : `the encoded object is ${bytes} bytes, which etcd rejected as too large although --etcd-max-request-bytes is ${limit}`;
  return new StorageTooLarge(
    key,
    `${reason}. Make the object smaller, or raise etcd's --max-request-bytes and Convoy's --etcd-max-request-bytes to the same value`,
  );
}

/** Wraps an error in StorageUnavailable. Set `outcomeUnknown` for a write that may have been applied. */
export function unavailable(error: unknown, outcomeUnknown = false): StorageUnavailable {
  if (error instanceof StorageUnavailable && (error.outcomeUnknown || !outcomeUnknown)) return error;
  const { details, message } = error as Partial<ServiceError>;
  const reason = (details || message || String(error)).replace(/^\d+ [A-Z_]+: /, "").split("\n")[0]!
    .replace(/^No connection established\. Last error: (?:\w*Error(?: \[\w+\])?: )?/, "no connection: ")
    .replace(/\.? ?Resolution note: *$/, "");
  const summary = outcomeUnknown ? "the write to etcd may or may not have been applied" : "etcd is unavailable";
  const hint = isQuotaExceeded(error)
    ? ". Free space with etcdctl compact, defrag and alarm disarm, or raise etcd's --quota-backend-bytes"
    : "";
  return new StorageUnavailable(`${summary}: ${reason}${hint}`, outcomeUnknown, {
    cause: error,
    rejected: classifyFailure(error) === "rejected",
  });
}

export function throwUnavailable(error: unknown): never {
  throw unavailable(error);
}
