/**
 * Records the creations and deletions in a store, and maps random UIDs to names that are stable across runs.
 * @module
 */
import { type JsonObject, parseJson } from "../../shared/base/json/mod.ts";
import type { MemoryStorage, StorageEvent } from "../../apiserver/storage/mod.ts";

export interface Change {
  phase: string;
  type: "CREATE" | "DELETE";
  /** The object's key in the store, as `/group/resource/namespace/name`. */
  key: string;
  uid: string;
}

export class StoreRecorder {
  readonly changes: Change[] = [];
  writes = 0;
  /** Stable object names by UID. A name is the storage key, plus a number if the object was recreated. */
  readonly names = new Map<string, string>();
  readonly #creationCounts = new Map<string, number>();

  constructor(readonly storage: MemoryStorage, private readonly phase: () => string) {}

  /** Watches the store from its first revision. */
  async start(onChange: (event: StorageEvent) => void): Promise<void> {
    await this.storage.watch("/", 1, (event) => {
      this.writes++;
      if (event.type !== "UPDATE") this.#record(event.type, event.key, parseUid(event.value));
      onChange(event);
    });
  }

  #record(type: "CREATE" | "DELETE", key: string, uid: string): void {
    if (type === "CREATE") {
      const number = (this.#creationCounts.get(key) ?? 0) + 1;
      this.#creationCounts.set(key, number);
      this.names.set(uid, `${key}${number === 1 ? "" : ` #${number}`}`);
    }
    this.changes.push({ phase: this.phase(), type, key, uid });
  }
}

function parseUid(value: string): string {
  const { metadata } = parseJson(value) as { metadata?: JsonObject };
  return String(metadata?.uid);
}
