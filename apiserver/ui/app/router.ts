/** Keeps the page and its filters in the URL. Plain `<a href="/ui/…">` links navigate without a reload. @module */
import type { Resource } from "./api/resources.ts";
import { restoreScroll, saveScroll } from "./scroll.ts";
import { createStore, useStore } from "./store.ts";

const current = createStore(new URL(location.href));

export function navigate(href: string, { replace = false }: { replace?: boolean } = {}): void {
  if (!replace) saveScroll();
  history[replace ? "replaceState" : "pushState"](null, "", href);
  current.set(new URL(location.href));
}

export function useLocation(): URL {
  return useStore(current);
}

/** Returns the current URL with changed query parameters. An empty value removes a parameter. */
export function withQuery(changes: Record<string, string>): string {
  const url = new URL(location.href);
  for (const [name, value] of Object.entries(changes)) {
    if (value) url.searchParams.set(name, value);
    else url.searchParams.delete(name);
  }
  return url.pathname + url.search;
}

/** Returns a query parameter, or "" if it is absent, and a function that replaces it. */
export function useQuery(name: string): [string, (value: string) => void] {
  const value = useLocation().searchParams.get(name) ?? "";
  return [value, (next) => navigate(withQuery({ [name]: next }), { replace: true })];
}

/** Returns the address of an object's page, such as /ui/releases/default/web. */
export function objectHref(resource: Resource, namespace: string, name: string): string {
  return `/ui/${resource.plural}/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`;
}

export function isCommitHash(text: string): boolean {
  return /^[0-9a-f]{7,64}$/i.test(text);
}

/** @param namespace one in which the user may list Releases, or "" for any */
export function commitHref(sha: string, namespace = ""): string {
  return `/ui/commits/${sha}${namespace && `?namespace=${encodeURIComponent(namespace)}`}`;
}

/** Matches a path against a pattern such as `/ui/releases/:namespace/:name`, and returns the parameters. */
export function matchPath(pattern: string, path: string): Record<string, string> | undefined {
  const expression = new RegExp(`^${pattern.replace(/\/$/, "").replace(/:(\w+)/g, "(?<$1>[^/]+)")}/?$`);
  try {
    const match = expression.exec(path) ?? undefined;
    return match && Object.fromEntries(Object.entries(match.groups ?? {}).map(([k, v]) => [k, decodeURIComponent(v)]));
  } catch {
    return undefined;
  }
}

restoreScroll();
addEventListener("scrollend", saveScroll, { capture: true });
addEventListener("popstate", () => {
  current.set(new URL(location.href));
  restoreScroll();
});
addEventListener("click", (event) => {
  const link = (event.target as Element).closest("a");
  const isModified = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey || event.defaultPrevented;
  if (!link || isModified || link.target || link.hash || link.origin !== location.origin) return;
  event.preventDefault();
  navigate(link.href);
});
