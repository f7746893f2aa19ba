/** The Status object that an API server returns for a failed request, and the matching error class. @module */
import { isKubeMessage } from "./kube_messages.ts";

export interface StatusCause {
  reason?: string;
  message?: string;
  field?: string;
}

export interface ApiStatus {
  kind: "Status";
  apiVersion: "v1";
  metadata: { resourceVersion?: string; continue?: string };
  status: "Failure" | "Success";
  message?: string;
  reason?: string;
  details?: {
    name?: string;
    group?: string;
    kind?: string;
    uid?: string;
    causes?: StatusCause[];
    retryAfterSeconds?: number;
  };
  code: number;
}

/** A failed API request. The server throws it to send a Status, and the client throws it after receiving one. */
export class StatusError extends Error {
  override readonly name = "StatusError";
  constructor(readonly status: ApiStatus, options?: ErrorOptions) {
    super(status.message ?? status.reason ?? `HTTP ${status.code}`, options);
  }
  get code(): number {
    return this.status.code;
  }
  /** A machine-readable reason such as `NotFound` or `Conflict`, or "" if the server provided none. */
  get reason(): string {
    return this.status.reason ?? "";
  }
}

export function failure(code: number, reason: string, message: string, details?: ApiStatus["details"]): StatusError {
  return new StatusError({
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Failure",
    message,
    ...(reason ? { reason } : {}),
    ...(details ? { details } : {}),
    code,
  });
}

export function hasReason(error: unknown, ...reasons: [string, ...string[]]): error is StatusError {
  return error instanceof StatusError && reasons.includes(error.reason);
}

/** Whether authentication failed. Credentials that are no longer accepted can also cause a 403 for an anonymous user. */
export function isAuthenticationError(error: unknown): error is StatusError {
  return error instanceof StatusError &&
    (error.code === 401 || error.code === 403 && isKubeMessage(error.message, "AnonymousUser"));
}

/** Resolves with undefined if the request fails with one of the reasons. */
export async function ignoreReasons<T>(request: Promise<T>, ...reasons: [string, ...string[]]): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (hasReason(error, ...reasons)) return undefined;
    throw error;
  }
}

export function ignoreNotFound<T>(request: Promise<T>): Promise<T | undefined> {
  return ignoreReasons(request, "NotFound");
}

export function ignoreForbidden<T>(request: Promise<T>): Promise<T | undefined> {
  return ignoreReasons(request, "Forbidden");
}

/** Resolves with undefined if the object does not exist or the user may not read it. */
export function ifReadable<T>(request: Promise<T>): Promise<T | undefined> {
  return ignoreReasons(request, "NotFound", "Forbidden");
}
