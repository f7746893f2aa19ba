/** Caches parsed and serialized storage events, so that all watchers share the work. @module */
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { ServedKind, ServedVersion } from "../registry.ts";
import type { StorageEvent } from "../../storage/mod.ts";
import { parseStored, storedToJson } from "../stored.ts";

/** A storage event with lazily computed representations. */
export class SharedEvent {
  #texts = new Map<string, string>();
  #current: JsonObject | undefined;
  #previous: JsonObject | undefined;
  constructor(readonly event: StorageEvent) {}

  /** Returns the object after the event, or before it if `previous` is true. The result must not be mutated. */
  object(kind: ServedKind, previous: boolean): JsonObject {
    const { event } = this;
    if (kind.isView) return parseStored(kind, kind.storage, previous ? event.previous! : event.value, event.revision);
    if (previous) return this.#previous ??= parseStored(kind, kind.storage, event.previous!, event.revision);
    return this.#current ??= parseStored(kind, kind.storage, event.value, event.revision);
  }

  /** Returns the text cached under `key`, calling `serialize` on first use. */
  text(key: string, serialize: () => string): string {
    return this.#texts.getOrInsertComputed(key, () => serialize());
  }

  /** Returns the object's JSON in an API version, with the event's revision as its resourceVersion. */
  json(kind: ServedKind, version: ServedVersion, previous: boolean, dropManagedFields = false): string {
    return this.text(`${version.apiVersion} ${previous} ${dropManagedFields}`, () => {
      const text = previous ? this.event.previous! : this.event.value;
      return storedToJson(kind, version, text, this.event.revision, dropManagedFields);
    });
  }
}

export class EventCache {
  #events = new Map<number, SharedEvent>();
  #units = 0;

  /**
   * @param capacity Maximum number of events. A few suffice, because an event goes to all watchers before the next one.
   * @param units Maximum total length of their JSON in UTF-16 code units. Actual memory use is several times higher.
   */
  constructor(private readonly capacity = 16, private readonly units = 16 * 1024 * 1024) {}

  get size(): number {
    return this.#events.size;
  }

  getOrAdd(event: StorageEvent): SharedEvent {
    const cached = this.#events.get(event.revision);
    if (cached && cached.event.key === event.key) return cached;
    if (cached) this.#evict(cached);
    const shared = new SharedEvent(event);
    this.#events.set(event.revision, shared);
    this.#units += measureEvent(event);
    for (const old of this.#events.values()) {
      if (this.#events.size <= this.capacity && this.#units <= this.units || old === shared) break;
      this.#evict(old);
    }
    return shared;
  }

  #evict({ event }: SharedEvent): void {
    this.#events.delete(event.revision);
    this.#units -= measureEvent(event);
  }
}

function measureEvent({ value, previous = "" }: StorageEvent): number {
  return value.length + previous.length;
}
