import type { KubeClient, KubeObject, ListOptions, Resource } from "../../shared/kube/client/mod.ts";

const PAGE_SIZE = 500;

/** Yields all objects of a list, reading one page at a time. */
export async function* listAll<T extends KubeObject>(
  client: KubeClient,
  resource: Resource,
  options: ListOptions,
): AsyncIterable<T> {
  let token: string | undefined;
  do {
    const page = await client.list<T>(resource, { ...options, limit: PAGE_SIZE, ...(token && { continue: token }) });
    // The items of a built-in kind's list have no kind.
    for (const item of page.items) yield { ...item, kind: resource.kind };
    token = page.metadata.continue;
  } while (token);
}
