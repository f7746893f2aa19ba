import type { Unreadable } from "../../api/live/mod.ts";
import { forEachLimit } from "../../base/runtime/mod.ts";
import {
  apiVersionOf,
  type KubeClient,
  type ListOptions,
  type Resource,
  StatusError,
  type Unstructured,
} from "../../kube/client/mod.ts";
import { isDenied } from "../target/mod.ts";

const PAGE_SIZE = 500;
/** For more namespaces than this, one list of the whole cluster is tried first. */
const MAX_SEPARATE_LISTS = 10;

/**
 * Visits the objects of a kind in some namespaces, one page at a time, and returns what could not be read.
 * @throws TransportError or TargetError if the cluster is unreachable
 */
export async function listByNamespace(
  client: KubeClient,
  resource: Resource,
  namespaces: ReadonlySet<string>,
  options: Pick<ListOptions, "labelSelector" | "fieldSelector" | "signal">,
  visit: (object: Unstructured) => void,
): Promise<Unreadable[]> {
  const { group, kind } = resource;
  async function list(namespace: string): Promise<StatusError | undefined> {
    try {
      let token: string | undefined;
      do {
        const query = { ...options, namespace, limit: PAGE_SIZE, ...(token && { continue: token }) };
        const page = await client.list<Unstructured>(resource, query);
        for (const item of page.items) {
          // The items of a built-in kind's list have no kind.
          if (namespaces.has(item.metadata.namespace ?? "")) {
            visit({ ...item, apiVersion: apiVersionOf(resource), kind });
          }
        }
        token = page.metadata.continue;
      } while (token);
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      return error;
    }
  }
  if (namespaces.size > MAX_SEPARATE_LISTS) {
    const error = await list("");
    if (!error) return [];
    if (!isDenied(error as unknown)) return [{ group, kind, namespace: "", message: error.message }];
  }
  const unreadable: Unreadable[] = [];
  await forEachLimit([...namespaces], async (namespace) => {
    const error = await list(namespace);
    if (error) unreadable.push({ group, kind, namespace, message: error.message });
  });
  return unreadable.sort((a, b) => a.namespace.localeCompare(b.namespace, "en"));
}
