/** Reads the subresources that show a Release's live objects. They have no watch, so they are polled. @module */
import { useEffect, useState } from "preact/hooks";
import type { Release } from "../../../../../shared/api/mod.ts";
import { parseJson } from "../../../../../shared/base/json/mod.ts";
import { ApiError, request, toApiError } from "../../api/client.ts";
import { canI, type Loaded } from "../../api/hooks.ts";
import { apiPath, RELEASES } from "../../api/resources.ts";

export interface LiveRequest {
  release: Release;
  subresource: "objects" | "diff" | "log";
  query?: Record<string, string>;
}

export interface Live<T> extends Loaded<T> {
  /** When `data` was read. */
  time?: string;
  /** Whether `data` could not be refreshed in time. */
  isStale?: boolean;
}

/** A request that the user's own RBAC rules deny, as opposed to the Grant or the target cluster. */
export class MissingPermission extends ApiError {
  constructor(subresource: string) {
    super(403, `You need the permission "get" on releases/${subresource}, which the role edit includes.`);
  }
}

const POLL_MS = 5_000;
const GRACE_MS = 10_000;
const TIMEOUT_MS = 60_000;

function formatPath({ release: { metadata }, subresource, query }: LiveRequest): string {
  const path = apiPath(RELEASES, metadata.namespace, metadata.name, subresource);
  return query ? `${path}?${new URLSearchParams(query)}` : path;
}

/** @throws MissingPermission or another ApiError */
export async function requestLive(live: LiveRequest, signal: AbortSignal): Promise<Response> {
  try {
    return await request(formatPath(live), { signal, accept: "application/json, */*" });
  } catch (error) {
    if (toApiError(error).code !== 403) throw error;
    const { namespace, name } = live.release.metadata;
    for (const subresource of live.subresource === "diff" ? ["diff", "objects"] : [live.subresource]) {
      const isAllowed = await canI({ verb: "get", resource: RELEASES, namespace, name, subresource }).catch(() => true);
      if (!isAllowed) throw new MissingPermission(subresource);
    }
    throw error;
  }
}

/** Resolves once the browser tab is visible, or the signal aborts. */
export async function untilVisible(signal: AbortSignal): Promise<void> {
  if (!document.hidden || signal.aborted) return;
  await new Promise((resolve) => {
    document.addEventListener("visibilitychange", resolve, { once: true, signal });
    signal.addEventListener("abort", resolve, { once: true });
  });
}

/** Polls while the browser tab is visible. Slow responses lengthen the interval, to spare the target cluster. */
export function useLive<T>(live: LiveRequest | undefined): Live<T> {
  const path = live && formatPath(live);
  const [state, setState] = useState<{ path?: string | undefined; value: Live<T> }>({ value: {} });
  useEffect(() => {
    if (!live) return;
    const abort = new AbortController();
    poll<T>(live, abort.signal, (value) => abort.signal.aborted || setState({ path, value }));
    return () => {
      abort.abort();
      setState({ value: {} });
    };
  }, [path]);
  return state.path === path ? state.value : {};
}

async function poll<T>(live: LiveRequest, signal: AbortSignal, publish: (value: Live<T>) => void): Promise<void> {
  let value: Live<T> = {};
  let lastText: string | undefined;
  let staleTimer: ReturnType<typeof setTimeout> | undefined;
  while (!signal.aborted) {
    const started = performance.now();
    const interval = () => Math.max(POLL_MS, 5 * (performance.now() - started));
    try {
      const response = await requestLive(live, AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]));
      const text = await response.text();
      const data = text === lastText && value.data ? value.data : parseJson(text) as T;
      lastText = text;
      value = { data, time: new Date().toISOString() };
      clearTimeout(staleTimer);
      staleTimer = setTimeout(() => publish(value = { ...value, isStale: true }), interval() + GRACE_MS);
    } catch (cause) {
      const error = toApiError(cause);
      value = [403, 404].includes(error.code) ? { error } : { ...value, error, isStale: true };
    }
    publish(value);
    if (value.error instanceof MissingPermission) return;
    await new Promise((resolve) => setTimeout(resolve, value.error ? POLL_MS : interval()));
    await untilVisible(signal);
  }
}
