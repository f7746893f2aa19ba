/** Sends requests to the API server with the user's token. @module */
import { createStore } from "../store.ts";
import { canRefresh, refreshSession } from "./refresh.ts";
import { session, signOut } from "./session.ts";

/** The number of requests and watches that have lost the server and are being retried. */
export const disconnectedRequests = createStore(0);

export const MAX_RETRY_MS = 5_000;

/** A failed request. `code` is the HTTP status, or 0 if there was no response. */
export class ApiError extends Error {
  constructor(readonly code: number, message: string) {
    super(message);
  }
}

export interface RequestOptions {
  /** @default "GET" */
  method?: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** Sent as JSON. For PATCH, an array is a JSON patch and an object is a JSON merge patch. */
  body?: unknown;
  accept?: string | undefined;
  signal?: AbortSignal;
}

/** Returns a successful response. If the token is rejected, refreshes it and tries once more. @throws ApiError */
export async function request(path: string, options: RequestOptions = {}): Promise<Response> {
  const { startedAt, expiresAt = Infinity } = session.get();
  // A request must not be sent as another user who has signed in meanwhile.
  const isSameSession = (): boolean => session.get().startedAt === startedAt;
  if (Date.now() >= expiresAt) await refreshSession();
  if (!isSameSession()) throw new ApiError(401, "Your session has ended");
  let { token } = session.get();
  let response = await send(path, token, options);
  if (response.status === 401 && isSameSession()) {
    if (session.get().token === token) await refreshSession();
    if (isSameSession() && session.get().token !== token) {
      token = session.get().token;
      response = await send(path, token, options);
    } else if (canRefresh()) {
      throw new ApiError(0, "Cannot refresh the session: the OIDC issuer is not available. Try again in a moment");
    }
  }
  if (response.ok) return response;
  if (response.status === 401 && token && session.get().token === token) signOut(explainRejectedToken());
  const status = await response.json().catch(() => undefined);
  throw new ApiError(response.status, status?.message ?? `The server responded with status ${response.status}`);
}

function send(path: string, token: string | undefined, options: RequestOptions): Promise<Response> {
  const { method = "GET", body, accept = "application/json", signal = null } = options;
  const type = method === "PATCH"
    ? `application/${Array.isArray(body) ? "json" : "merge"}-patch+json`
    : "application/json";
  return fetch(path, {
    method,
    headers: { accept, authorization: `Bearer ${token}`, ...body === undefined ? {} : { "content-type": type } },
    body: body === undefined ? null : JSON.stringify(body),
    cache: "no-store",
    signal,
  }).catch((error) => Promise.reject(toApiError(error)));
}

function explainRejectedToken(): string {
  const { expiresAt } = session.get();
  if (expiresAt === undefined) return "The token is not valid, or it has expired.";
  // The API server's clock may be somewhat ahead of the issuer's.
  return expiresAt - Date.now() < 60_000
    ? "Your session has expired."
    : "The API server rejected the issuer's ID token. The reason is in the API server's log.";
}

/** @throws ApiError */
export async function requestJson<T>(path: string, options?: RequestOptions): Promise<T> {
  return await (await request(path, options)).json();
}

/**
 * Repeats a request until the server answers it, and reports a lost connection meanwhile.
 * @param refused the result if the server refuses the request
 */
export async function untilAnswered<T>(signal: AbortSignal, run: () => Promise<T>, refused: T): Promise<T> {
  for (let failures = 0;; failures++) {
    signal.throwIfAborted();
    try {
      return await run();
    } catch (error) {
      const { code } = toApiError(error);
      if (code >= 400 && code < 500 && code !== 429) return refused;
    }
    disconnectedRequests.set(disconnectedRequests.get() + 1);
    await new Promise((resolve) => setTimeout(resolve, Math.min(MAX_RETRY_MS, 250 * 2 ** failures)));
    disconnectedRequests.set(disconnectedRequests.get() - 1);
  }
}

export function toApiError(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(0, "Cannot reach the API server");
}
