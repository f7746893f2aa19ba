/** Finds the ConfigMaps and Secrets in the hub that a Release reads and that another Release manages. @module */
import { LRUCache } from "lru-cache";
import { CONFIG_MAPS, type Release, SECRETS } from "../../../shared/api/mod.ts";
import { cacheClock, type Clock, limitEntries } from "../../../shared/base/runtime/mod.ts";
import { getOwner, OWNER_ANNOTATION, OWNER_LABEL } from "../../../shared/cluster/target/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { listHubReferences } from "../../../shared/render/inputs/mod.ts";
import type { Child } from "../../../shared/hub/parent/mod.ts";

/** The owner of an object rarely changes, and one commit makes all Releases look it up. */
const CACHE_MS = 30_000;
const RESOURCES = { Secret: SECRETS, ConfigMap: CONFIG_MAPS };

export type ManagedReference = Pick<Child, "kind" | "object">;

export class ReferenceOwners {
  readonly #cache: LRUCache<string, { managed?: ManagedReference }>;

  constructor(private readonly client: KubeClient, clock: Clock) {
    this.#cache = new LRUCache({ ...limitEntries(10_000), ttl: CACHE_MS, perf: cacheClock(clock) });
  }

  /**
   * Returns the referenced ConfigMaps and Secrets that a Release manages. Each has only its name and owner, because
   * other annotations may contain its data.
   */
  async listManaged({ metadata: { namespace = "" }, spec }: Release): Promise<ManagedReference[]> {
    // References that a ReleaseSet has pinned need no check, because the set pins only data that belongs to the commit.
    const references = spec.pinnedInputs?.references ? [] : listHubReferences(spec);
    const found = await Promise.all(references.map(({ kind, name }) => this.#find(kind, namespace, name)));
    return found.filter((reference) => reference !== undefined);
  }

  async #find(kind: keyof typeof RESOURCES, namespace: string, name: string): Promise<ManagedReference | undefined> {
    const id = `${kind} ${namespace}/${name}`;
    const cached = this.#cache.get(id);
    if (cached) return cached.managed;
    const live = await ignoreNotFound(this.client.get(RESOURCES[kind], { namespace, name }));
    if (!live) return undefined;
    const owner = getOwner(live);
    const managed = owner && {
      kind,
      object: {
        metadata: {
          namespace,
          name,
          labels: { [OWNER_LABEL]: owner.uid },
          annotations: { [OWNER_ANNOTATION]: owner.release },
        },
      },
    };
    this.#cache.set(id, managed ? { managed } : {});
    return managed;
  }
}
