/** Reads the StorageClasses that are needed to assess unbound PersistentVolumeClaims. @module */
import { LRUCache } from "lru-cache";
import type { StorageClassInfo } from "../../shared/cluster/health/mod.ts";
import { ifReadable, type Resource, type Unstructured } from "../../shared/kube/client/mod.ts";
import { cacheClock, type Clock } from "../../shared/base/runtime/mod.ts";
import type { Target } from "../../shared/cluster/target/mod.ts";
import { builtinResource } from "../../shared/api/mod.ts";

const RESOURCE: Resource = builtinResource("storage.k8s.io", "storageclasses", "StorageClass", false);
const DEFAULT_CLASS_ANNOTATION = "storageclass.kubernetes.io/is-default-class";
/** How long an existing and a missing StorageClass are cached. */
const CACHE_TTL_MS = 600_000;
const NOT_FOUND_TTL_MS = 30_000;

export class StorageClasses {
  readonly #cache: LRUCache<string, { info: StorageClassInfo | undefined }>;

  constructor(readonly target: Target, clock: Clock) {
    this.#cache = new LRUCache({ max: 200, perf: cacheClock(clock), ttlResolution: 0 });
  }

  /** Returns a StorageClass that {@link load} has cached. An undefined name selects the default class. */
  get(name: string | undefined): StorageClassInfo | undefined {
    return this.#cache.get(toCacheKey(name))?.info;
  }

  /** Fetches a StorageClass unless it is cached. A Forbidden response is treated as NotFound. */
  async load(name: string | undefined, signal: AbortSignal): Promise<void> {
    if (this.#cache.has(toCacheKey(name))) return;
    const info = await ifReadable(this.#read(name, signal));
    this.#cache.set(toCacheKey(name), { info }, { ttl: info ? CACHE_TTL_MS : NOT_FOUND_TTL_MS });
  }

  async #read(name: string | undefined, signal: AbortSignal): Promise<StorageClassInfo | undefined> {
    const { client } = this.target;
    if (name !== undefined) return toStorageClassInfo(await client.get<Unstructured>(RESOURCE, { name }, { signal }));
    const all = await client.list<Unstructured>(RESOURCE, { signal });
    // If several classes are marked as the default, Kubernetes uses the newest.
    const defaults = all.items.filter((c) => c.metadata.annotations?.[DEFAULT_CLASS_ANNOTATION] === "true")
      .sort((a, b) => (a.metadata.creationTimestamp ?? "") < (b.metadata.creationTimestamp ?? "") ? 1 : -1);
    return defaults[0] && toStorageClassInfo(defaults[0]);
  }
}

// "=" is not a valid object name, so it can serve as the key of the default class.
const toCacheKey = (name: string | undefined) => name ?? "=";

function toStorageClassInfo(object: Unstructured): StorageClassInfo {
  const mode = object.volumeBindingMode;
  return { volumeBindingMode: typeof mode === "string" ? mode : "Immediate" };
}
