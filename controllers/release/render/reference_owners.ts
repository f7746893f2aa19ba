/** Finds the ConfigMaps and Secrets in the hub that a Release reads and that another Release manages. @module */
import { LRUCache } from "lru-cache";
import type { Release } from "../../../shared/api/mod.ts";
import { cacheClock, type Clock, limitEntries } from "../../../shared/base/runtime/mod.ts";
import { getOwner, OWNER_ANNOTATION, OWNER_LABEL } from "../../../shared/cluster/target/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { DATA_RESOURCES, listHubReferences } from "../../../shared/render/inputs/mod.ts";
import type { Child } from "../../../shared/hub/parent/mod.ts";

/** The owner of an object rarely changes, and one commit makes all Releases look it up. */
const CACHE_MS = 30_000;

export type ManagedReference = Pick<Child, "kind" | "object" | "isMissing">;

interface Ownership {
  owner: ReturnType<typeof getOwner>;
}

export class ReferenceOwners {
  readonly #cache: LRUCache<string, Ownership>;

  constructor(private readonly client: KubeClient, clock: Clock) {
    this.#cache = new LRUCache({ ...limitEntries(10_000), ttl: CACHE_MS, perf: cacheClock(clock) });
  }

  /**
   * Returns the referenced ConfigMaps and Secrets that a Release manages. For an installed child, that includes missing
   * ones, which its parent's next commit may create.
   */
  async listManaged(release: Release): Promise<ManagedReference[]> {
    const { metadata: { namespace = "" }, spec, status } = release;
    // References that a ReleaseSet has pinned need no check, because the set pins only data that belongs to the commit.
    const references = spec.pinnedInputs?.references ? [] : listHubReferences(spec);
    const parent = status?.renderRef === undefined ? undefined : getOwner(release);
    const found = await Promise.all(references.map(async ({ kind, name }): Promise<ManagedReference | undefined> => {
      const live = await this.#find(kind, namespace, name);
      const owner = live ? live.owner : parent;
      return owner && { kind, object: describeOwned(namespace, name, owner), isMissing: !live };
    }));
    return found.filter((reference) => reference !== undefined);
  }

  /** Returns undefined if the object does not exist. */
  async #find(kind: keyof typeof DATA_RESOURCES, namespace: string, name: string): Promise<Ownership | undefined> {
    const id = `${kind} ${namespace}/${name}`;
    const cached = this.#cache.get(id);
    if (cached) return cached;
    const live = await ignoreNotFound(this.client.get(DATA_RESOURCES[kind], { namespace, name }));
    if (!live) return undefined;
    const ownership = { owner: getOwner(live) };
    this.#cache.set(id, ownership);
    return ownership;
  }
}

/** The result has only the name and the owner, because other annotations may contain the object's data. */
function describeOwned(
  namespace: string,
  name: string,
  { uid, release }: NonNullable<Ownership["owner"]>,
): Child["object"] {
  return {
    metadata: { namespace, name, labels: { [OWNER_LABEL]: uid }, annotations: { [OWNER_ANNOTATION]: release } },
  };
}
