/**
 * Finds the namespaces in which a user may list Releases. Kubernetes has no API that tells this to a user who may not
 * list namespaces.
 * @module
 */
import { GROUP, RELEASES } from "../../shared/api/mod.ts";
import type { Authorizer, UserInfo } from "../generic/mod.ts";
import type { Storage } from "../storage/mod.ts";

export type ListNamespaces = (user: UserInfo) => Promise<string[]>;

const PREFIX = `/${GROUP}/${RELEASES.plural}/`;
/**
 * The number of namespaces for which the user's permission is checked concurrently. If Convoy runs as an aggregated API
 * server, each check is a request to kube-apiserver.
 */
const BATCH_SIZE = 16;

/**
 * Returns a function that finds the namespaces in which a user may list Releases. It skips namespaces that have no
 * Releases.
 */
export function createNamespaceLister(storage: Storage, authorizer: Authorizer): ListNamespaces {
  const { group, version, plural: resource } = RELEASES;
  const access = {
    verb: "list",
    isResourceRequest: true,
    path: "",
    group,
    version,
    resource,
    subresource: "",
    name: "",
  };
  return async (user) => {
    const namespaces = await listUsedNamespaces(storage);
    const permitted: string[] = [];
    for (let start = 0; start < namespaces.length; start += BATCH_SIZE) {
      const batch = namespaces.slice(start, start + BATCH_SIZE);
      const decisions = await Promise.all(
        batch.map((namespace) => authorizer.authorize(user, { ...access, namespace })),
      );
      permitted.push(...batch.filter((_, index) => decisions[index]!.allowed));
    }
    return permitted;
  };
}

/** Returns the namespaces that contain Releases. It reads only one key in each. */
async function listUsedNamespaces(storage: Storage): Promise<string[]> {
  const namespaces: string[] = [];
  for (;;) {
    // A tilde sorts after every character of a name, so this skips the rest of the last namespace.
    const after = namespaces.length > 0 ? `${PREFIX}${namespaces.at(-1)}/~` : undefined;
    const [first] = (await storage.list(PREFIX, { after, limit: 1 })).items;
    if (!first) return namespaces;
    namespaces.push(first.key.slice(PREFIX.length).split("/")[0]!);
  }
}
