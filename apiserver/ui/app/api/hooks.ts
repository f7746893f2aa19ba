/** Hooks that read from the API server. @module */
import { useEffect, useState } from "preact/hooks";
import { ApiError, request, requestJson, toApiError, untilAnswered } from "./client.ts";
import { listAndWatch, type ListFormat, type Loaded } from "./list_watch.ts";
import { apiPath, type KubeObject, RELEASES, type Resource } from "./resources.ts";
import { parseStaleWarnings } from "../../../../shared/api/state/mod.ts";
import { parseWarnings } from "../../../../shared/base/format/mod.ts";

export type { Loaded };

/** Runs `load` whenever `key` or `refresh` changes. The result for the same key stays visible during a refresh. */
function useLoaded<T>(
  key: string | undefined,
  load: (signal: AbortSignal, set: (state: Loaded<T>) => void) => Promise<void>,
  refresh?: unknown,
): Loaded<T> {
  const [state, setState] = useState<{ key?: string; loaded: Loaded<T> }>({ loaded: {} });
  useEffect(() => {
    if (key === undefined) return;
    const abort = new AbortController();
    function set(loaded: Loaded<T>): void {
      if (abort.signal.aborted) return;
      setState((old) => loaded.isPartial && old.key === key && !old.loaded.isPartial ? old : { key: key!, loaded });
    }
    load(abort.signal, set).catch((error) => set({ error: toApiError(error) }));
    return () => abort.abort();
  }, [key, refresh]);
  return state.key === key ? state.loaded : {};
}

export interface ListOptions<T> {
  /** @default all namespaces */
  namespace?: string | undefined;
  labelSelector?: string;
  fieldSelector?: string;
  /** Sends no request, for example while the selector is not known yet. */
  skip?: boolean;
  format?: ListFormat<T>;
  /**
   * Marks a list as less important. Over HTTP/1.1, such a list is polled instead of watched. Browsers allow only six
   * HTTP/1.1 connections per server. All watches share them, so one more watch would delay the others.
   */
  isSecondary?: boolean;
  /** Lists again whenever this value changes. */
  refresh?: unknown;
}

/** Lists and watches objects. */
export function useList<T extends KubeObject>(resource: Resource, options: ListOptions<T> = {}): Loaded<T[]> {
  const query = new URLSearchParams();
  for (const name of ["labelSelector", "fieldSelector"] as const) if (options[name]) query.set(name, options[name]);
  const path = apiPath(resource, options.namespace) + (query.size ? `?${query}` : "");
  return useLoaded<T[]>(
    options.skip ? undefined : path,
    (signal, set) => listAndWatch(path, options.format, signal, set, options.isSecondary),
    options.refresh,
  );
}

/** Watches one object. A missing object is an error with code 404. Without a name, it sends no request. */
export function useObject<T extends KubeObject>(resource: Resource, namespace: string, name?: string): Loaded<T> {
  const { data, error } = useList<T>(resource, { namespace, fieldSelector: `metadata.name=${name}`, skip: !name });
  // A user may have permission to get an object but not to list it.
  const fallback = useGet<T>(error?.code === 403 ? apiPath(resource, namespace, name) : undefined, error);
  if (error?.code === 403) return fallback;
  if (data?.length !== 0) return { data: data?.[0], error };
  return { error: error ?? new ApiError(404, `${resource.kind} ${name} was not found in namespace ${namespace}`) };
}

/** Reads JSON once, and again whenever `refresh` changes. Without a path, it sends no request. */
export function useGet<T>(path: string | undefined, refresh?: unknown): Loaded<T> {
  return useLoaded<T>(path, async (signal, set) => set({ data: await requestJson<T>(path!, { signal }) }), refresh);
}

/** Like {@link useGet}, for several paths. The result of a failed request is undefined. */
export function useGetAll<T>(paths: readonly string[], refresh?: unknown): Loaded<(T | undefined)[]> {
  return useLoaded(paths.join() || undefined, async (signal, set) => {
    set({ data: await Promise.all(paths.map((path) => requestJson<T>(path, { signal }).catch(() => undefined))) });
  }, refresh);
}

export interface Access {
  verb: string;
  resource: Resource;
  namespace?: string | undefined;
  name?: string | undefined;
  subresource?: string | undefined;
}

/** Checks a permission of the user with a SelfSubjectAccessReview. */
export async function canI({ resource: { group, plural }, ...attributes }: Access): Promise<boolean> {
  const spec = { resourceAttributes: { group, resource: plural, ...attributes } };
  const { status } = await requestJson<{ status: { allowed: boolean } }>(
    "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
    { method: "POST", body: { apiVersion: "authorization.k8s.io/v1", kind: "SelfSubjectAccessReview", spec } },
  );
  return status.allowed;
}

/** The reviews in progress. The buttons of a page share a few permissions. */
const reviews = new Map<string, Promise<boolean>>();

/** Returns whether the user has a permission, or undefined until that is known. */
export function useCanI(access: Access): boolean | undefined {
  const key = JSON.stringify(access);
  return useLoaded<boolean>(key, async (signal, set) => {
    function review(): Promise<boolean> {
      if (!reviews.has(key)) reviews.set(key, canI(access).finally(() => reviews.delete(key)));
      return reviews.get(key)!;
    }
    set({ data: await untilAnswered(signal, review, false) });
  }).data;
}

/** The causes of stale results, by condition type. */
export type StaleCauses = Partial<Record<string, string>>;

/**
 * Returns which conditions are stale and why, for one Release or for all. It polls the API server and reads the
 * `Warning` headers. Reading the heartbeat Leases directly would need another permission, and a watch of Releases gets
 * no event when a controller or the observer stops.
 */
export function useStale(namespace: string, release?: string): StaleCauses {
  const path = release ? apiPath(RELEASES, namespace, release) : `${apiPath(RELEASES, namespace)}?limit=1`;
  return useLoaded<StaleCauses>(path, async (signal, set) => {
    for (let last = ""; !signal.aborted; await new Promise((resolve) => setTimeout(resolve, 3_000))) {
      const response = await request(path, { signal }).catch(() => undefined);
      await response?.text().catch(() => {});
      const warning: string = response ? response.headers.get("warning") ?? "" : last;
      if (warning !== last) set({ data: parseStaleWarnings(parseWarnings(warning)) });
      last = warning;
    }
  }).data ?? NOT_STALE;
}

const NOT_STALE: StaleCauses = {};
