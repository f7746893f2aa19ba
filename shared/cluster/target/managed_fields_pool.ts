/** Deduplicates the `managedFields` of cached objects to save memory. @module */
import { stringifyJson } from "../../base/json/mod.ts";
import { rfc3339 } from "../../base/runtime/mod.ts";
import type { ManagedFieldsEntry, Unstructured } from "../../kube/client/mod.ts";

type Entries = NonNullable<Unstructured["metadata"]["managedFields"]>;

/** Limits on the number of distinct `managedFields` lists and on the JSON length of each. */
const MAX_LISTS = 4_096;
const MAX_LENGTH = 16_384;

/** The timestamps (ms) that were removed from each object's `managedFields`, in the order of the entries. */
const removedTimes = new WeakMap<Unstructured["metadata"], number[]>();

/** Returns the time of one of the object's `managedFields` entries, even if the object is from a watch cache. */
export function getManagedFieldsTime({ metadata }: Unstructured, entry: ManagedFieldsEntry): string | undefined {
  const ms = removedTimes.get(metadata)?.[metadata.managedFields?.indexOf(entry) ?? -1];
  return ms ? rfc3339(ms) : entry.time;
}

/**
 * `managedFields` make up about half of an object, but allow detecting a no-op apply without a request. Most lists are
 * equal apart from their timestamps, so objects can share one copy. Lists beyond the limits are dropped, and checking
 * those objects then takes a request.
 */
export class ManagedFieldsPool {
  readonly #lists = new Map<string, WeakRef<Entries>>();
  readonly #cleanup = new FinalizationRegistry<string>((text) => {
    if (!this.#lists.get(text)?.deref()) this.#lists.delete(text);
  });

  /** Replaces the object's `managedFields` in place with the shared copy, or removes them if a limit is exceeded. */
  share(object: Unstructured): Unstructured {
    const { managedFields } = object.metadata;
    const shared = managedFields && this.#intern(managedFields);
    if (shared) {
      removedTimes.set(object.metadata, managedFields.map(({ time = "" }) => Date.parse(time)));
      object.metadata.managedFields = shared;
    } else delete object.metadata.managedFields;
    return object;
  }

  #intern(entries: Entries): Entries | undefined {
    const normalized = entries.map(({ time: _time, ...entry }: ManagedFieldsEntry) => entry);
    const text = stringifyJson(normalized);
    const known = this.#lists.get(text)?.deref();
    if (known) return known;
    if (text.length > MAX_LENGTH || this.#lists.size >= MAX_LISTS) return undefined;
    Object.freeze(normalized);
    this.#lists.set(text, new WeakRef(normalized));
    this.#cleanup.register(normalized, text);
    return normalized;
  }
}
