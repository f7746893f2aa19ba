/** The part of an informer that its users see: a store whose changes are delivered to handlers. @module */
import type { Logger } from "../../../base/runtime/mod.ts";
import type { Informer, InformerHandler } from "../contract.ts";
import { Store } from "./store.ts";
import { keyOf, type KubeObject, type Resource } from "../types.ts";

export class InformerCache<T extends KubeObject> {
  readonly #store = new Store<T>();
  readonly #handlers = new Set<InformerHandler<T>>();

  constructor(private readonly resource: Resource, private readonly logger: Logger) {}

  get(key: string): T | undefined {
    return this.#store.get(key);
  }

  keys(): Iterable<string> {
    return this.#store.keys();
  }

  /** Stores an object and notifies the handlers. Storing the cached object again delivers a resync. */
  set(object: T): void {
    const old = this.#store.set(object);
    if (old && old.metadata.uid === object.metadata.uid) return this.#notify((h) => h.onUpdate?.(old, object));
    // The object was deleted and recreated while the watch was disconnected.
    if (old) this.#notify((h) => h.onDelete?.(old));
    this.#notify((h) => h.onAdd?.(object));
  }

  /** Removes an object, if it is cached, and passes the arguments to the handlers. */
  remove(finalState: T, hasMoved?: boolean): void {
    if (this.#store.delete(keyOf(finalState))) this.#notify((h) => h.onDelete?.(finalState, hasMoved));
  }

  /** Returns an informer that reads this cache. `state` describes the watch that fills it. */
  toInformer(state: Pick<Informer<T>, "synced" | "isLost" | "listedVersion" | "whenSynced">): Informer<T> {
    const store = this.#store;
    return {
      resource: this.resource,
      get: (key) => store.get(key),
      list: () => store.list(),
      addIndex: (name, getValues) => store.addIndex(name, getValues),
      byIndex: (name, value) => store.byIndex(name, value),
      addHandler: (handler) => this.#addHandler(handler),
      whenSynced: (signal) => state.whenSynced(signal),
      get size() {
        return store.size;
      },
      get synced() {
        return state.synced;
      },
      get isLost() {
        return state.isLost ?? false;
      },
      get listedVersion() {
        return state.listedVersion ?? "";
      },
    };
  }

  #addHandler(handler: InformerHandler<T>): () => void {
    // Wrap the handler, so that two roles can register and remove the same handler independently.
    const registration: InformerHandler<T> = {
      onAdd: (object) => handler.onAdd?.(object),
      onUpdate: (old, object) => handler.onUpdate?.(old, object),
      onDelete: (object, hasMoved) => handler.onDelete?.(object, hasMoved),
    };
    this.#handlers.add(registration);
    for (const object of [...this.#store.list()]) this.#notify((h) => h.onAdd?.(object), [registration]);
    return () => void this.#handlers.delete(registration);
  }

  #notify(deliver: (handler: InformerHandler<T>) => void, handlers = [...this.#handlers]): void {
    for (const handler of handlers) {
      try {
        deliver(handler);
      } catch (error) {
        this.logger.error("Informer handler failed", error, { resource: this.resource.plural });
      }
    }
  }
}
