/** Sends requests to the API server with the user's token. @module */
import { session, signOut } from "./session.ts";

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

/** Returns a successful response. @throws ApiError */
export async function request(path: string, options: RequestOptions = {}): Promise<Response> {
  const { method = "GET", body, accept = "application/json", signal = null } = options;
  const { token } = session.get();
  const type = method === "PATCH"
    ? `application/${Array.isArray(body) ? "json" : "merge"}-patch+json`
    : "application/json";
  const response = await fetch(path, {
    method,
    headers: { accept, authorization: `Bearer ${token}`, ...body === undefined ? {} : { "content-type": type } },
    body: body === undefined ? null : JSON.stringify(body),
    cache: "no-store",
    signal,
  }).catch((error) => Promise.reject(toApiError(error)));
  if (response.ok) return response;
  if (response.status === 401 && session.get().token === token) signOut("The token is not valid, or it has expired.");
  const status = await response.json().catch(() => undefined);
  throw new ApiError(response.status, status?.message ?? `The server responded with status ${response.status}`);
}

/** @throws ApiError */
export async function requestJson<T>(path: string, options?: RequestOptions): Promise<T> {
  return await (await request(path, options)).json();
}

export function toApiError(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(0, "Cannot reach the API server");
}
