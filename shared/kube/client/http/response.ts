/** Converts HTTP responses to objects and errors. @module */
import { isObject, type JsonObject, parseJson } from "../../../base/json/mod.ts";
import { parseRetryAfter } from "../../../base/net/mod.ts";
import { TransportError, type TransportResponse, UnexpectedResponseError } from "../contract.ts";
import { isLostConnection } from "./http_errors.ts";
import { type ApiStatus, failure, StatusError } from "../status.ts";

/** Maximum number of characters of a non-Status response that an error quotes. */
const MAX_QUOTE_LENGTH = 200;

const REASONS: Record<number, string> = {
  400: "BadRequest",
  401: "Unauthorized",
  403: "Forbidden",
  404: "NotFound",
  405: "MethodNotAllowed",
  406: "NotAcceptable",
  409: "Conflict",
  410: "Gone",
  413: "RequestEntityTooLarge",
  415: "UnsupportedMediaType",
  422: "Invalid",
  429: "TooManyRequests",
  500: "InternalError",
  503: "ServiceUnavailable",
  504: "Timeout",
};

export function isStatus(value: unknown): value is JsonObject {
  return isObject(value) && value.kind === "Status" && value.apiVersion === "v1";
}

/** Wraps a received Status in a StatusError. `httpCode` is used if the Status has no code. */
export function toStatusError(status: JsonObject, httpCode?: number): StatusError {
  const code = typeof status.code === "number" && status.code > 0 ? status.code : httpCode ?? 500;
  return new StatusError({ ...status, code } as unknown as ApiStatus);
}

/** kube-apiserver sets this header on every response. Proxies in front of it do not set it on their own errors. */
export const AUDIT_ID_HEADER = "audit-id";

/**
 * Converts an HTTP error response to a StatusError. As in client-go, a body that is not a Status, such as a proxy's
 * error page, gets the cause `UnexpectedServerResponse`. The exception is the 503 that kube-apiserver returns for an
 * unreachable extension server, because it affects only one API group. The Retry-After of a 429 becomes
 * `retryAfterSeconds`.
 */
export function parseErrorResponse(
  code: number,
  text: string,
  operation: string,
  headers: TransportResponse["headers"] = {},
): StatusError {
  const waitMs = code === 429 ? parseRetryAfter((name) => headers[name], Date.now()) : undefined;
  const retry = waitMs === undefined ? undefined : { retryAfterSeconds: Math.ceil(waitMs / 1000) };
  try {
    const body = parseJson(text);
    if (isStatus(body)) {
      return toStatusError(retry ? { ...body, details: { ...body.details as JsonObject, ...retry } } : body, code);
    }
  } catch {
    // A body that is not JSON is handled below.
  }
  if (code === 503 && headers[AUDIT_ID_HEADER] !== undefined) {
    return failure(code, "ServiceUnavailable", `Cannot ${operation}: the API service for this kind is unavailable`);
  }
  const quote = text.trim().slice(0, MAX_QUOTE_LENGTH);
  const reason = REASONS[code] ?? (code >= 500 ? "InternalError" : "Unknown");
  return failure(code, reason, `Cannot ${operation}: the server returned ${code} without a Status`, {
    causes: [{ reason: "UnexpectedServerResponse", message: quote }],
    ...retry,
  });
}

/** Returns the start of the body if the error is from a response without a Status. */
export function findUnexpectedBody({ status }: StatusError): string | undefined {
  const causes = status.details?.causes;
  return Array.isArray(causes) ? causes.find((c) => c?.reason === "UnexpectedServerResponse")?.message : undefined;
}

/**
 * Reads the body of an error response, or returns "" if the connection is lost, because the status code still counts.
 * kube-apiserver closes an HTTP/2 connection with its 401.
 */
export function readErrorBody(response: TransportResponse): Promise<string> {
  return response.text().catch((error) => isLostConnection(error) ? "" : Promise.reject(error));
}

/**
 * Reads and parses the JSON body of a successful response.
 * @throws TransportError if the response is truncated or is not JSON.
 */
export async function readJsonResponse(response: TransportResponse, operation: string): Promise<unknown> {
  const text = await response.text().catch((error) => {
    if (!isLostConnection(error)) throw error;
    const message = `Cannot ${operation}: the response was truncated after its status code ${response.status}`;
    throw new TransportError(message, { cause: error });
  });
  if (text === "") return undefined;
  try {
    return parseJson(text);
  } catch {
    throw new UnexpectedResponseError(operation, response.status, "with a body that is not JSON");
  }
}

/** Frees the stream of a response that is not needed. A short body is read, so that its connection can be reused. */
export async function discardBody(response: TransportResponse): Promise<void> {
  await response.text({ max: 64 * 1024, error: () => new Error("The body was discarded") }).catch(() => {});
}
