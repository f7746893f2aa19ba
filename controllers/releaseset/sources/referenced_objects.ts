/** Reads the ConfigMaps and Secrets that the Releases of a set reference. @module */
import { formatReference } from "../../../shared/api/state/mod.ts";
import { type Clock, inParallel } from "../../../shared/base/runtime/mod.ts";
import { ignoreNotFound, type KubeClient, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { DATA_RESOURCES, type DataReference } from "../../../shared/render/inputs/mod.ts";
import type { DataWatches } from "./data_watches.ts";

/**
 * How long a ConfigMap or Secret is cached if no working watch covers it. This is shorter than a set's idle polling
 * interval, so that each poll notices a change.
 */
const CACHE_MS = 5_000;
/** More objects of one kind are read with a single list request. */
const MAX_GETS = 20;

export interface DataObject extends KubeObject {
  data?: Record<string, string>;
  binaryData?: Record<string, string>;
}

/** The objects by {@link formatReference}. The value is undefined for a missing one. */
export type DataObjects = ReadonlyMap<string, DataObject | undefined>;

export class ReferencedObjects {
  #objects: DataObjects = new Map();
  #readAt = -Infinity;

  /** Returns the same map until one of the objects changes. @param refresh bypasses the cache */
  async read(
    { client, clock, dataWatches }: { client: KubeClient; clock: Clock; dataWatches?: DataWatches | undefined },
    namespace: string,
    references: readonly DataReference[],
    refresh: boolean,
    signal: AbortSignal,
  ): Promise<DataObjects> {
    const now = clock.monotonic();
    const ids = new Set(references.map(formatReference));
    const isComplete = ids.size === this.#objects.size && ids.isSubsetOf(this.#objects);
    const isCurrent = ([id, object]: [string, DataObject | undefined]): boolean => {
      const version = dataWatches?.getVersion(namespace, id) ?? "unknown";
      if (version === "unknown") return now - this.#readAt < CACHE_MS;
      return version === (object?.metadata.resourceVersion ?? "absent");
    };
    if (!refresh && isComplete && this.#objects.entries().every(isCurrent)) return this.#objects;
    const objects = new Map<string, DataObject | undefined>();
    for (const [kind, group] of Map.groupBy(references, ({ kind }) => kind)) {
      const names = [...new Set(group.map(({ name }) => name))];
      const listed = names.length > MAX_GETS &&
        await client.list<DataObject>(DATA_RESOURCES[kind], { namespace, signal });
      const byName = listed && new Map(listed.items.map((object) => [object.metadata.name, object]));
      await inParallel(names, async (name) => {
        const object = byName
          ? byName.get(name)
          : await ignoreNotFound(client.get<DataObject>(DATA_RESOURCES[kind], { namespace, name }, { signal }));
        objects.set(formatReference({ kind, name }), object);
      });
    }
    const isSame = isComplete &&
      objects.entries().every(([id, object]) => getVersion(object) === getVersion(this.#objects.get(id)));
    if (!isSame) this.#objects = objects;
    this.#readAt = now;
    return this.#objects;
  }
}

function getVersion(object: DataObject | undefined): string | undefined {
  return object && `${object.metadata.uid} ${object.metadata.resourceVersion}`;
}
