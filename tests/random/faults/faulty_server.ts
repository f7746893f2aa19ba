/**
 * An API server with a deliberate consistency bug, which verifies that the fault suite detects such bugs.
 *
 * Usage: `faulty_server.ts FAULT DATA-DIR PORT STORAGE HISTORY`
 * @module
 */
import { join } from "node:path";
import { startApiServer } from "../../../apiserver/mod.ts";
import type { Storage, StorageEvent, StoredValue } from "../../../apiserver/storage/mod.ts";

/** The available bugs by name. Each one overrides methods of a correct store. */
export const FAULTS: Record<string, (store: Storage) => Partial<Storage>> = {
  /** Acknowledges every 25th update without committing it. */
  "acknowledged before commit": (store) => {
    let n = 0;
    return {
      async update(key, value, expected) {
        if (!isWorkloadKey(key) || ++n % 25 !== 0) return await store.update(key, value, expected);
        const current = await store.get(key);
        if (current?.revision !== expected) return await store.update(key, value, expected);
        return { key, value, revision: await store.currentRevision() + 1 };
      },
    };
  },
  /** Drops every 40th watch event. */
  "event dropped": (store) => {
    let n = 0;
    return {
      watch: (prefix, from, onEvent, onLost) =>
        store.watch(prefix, from, (e) => {
          if (!isWorkloadKey(e.key) || ++n % 40 !== 0) onEvent(e);
        }, onLost),
    };
  },
  /** Swaps every 40th watch event with the next one. */
  "events reordered": (store) => {
    let n = 0;
    return {
      watch(prefix, from, onEvent, onLost) {
        let delayed: StorageEvent | undefined;
        return store.watch(prefix, from, (e) => {
          if (delayed) {
            onEvent(e);
            onEvent(delayed);
            delayed = undefined;
          } else if (isWorkloadKey(e.key) && ++n % 40 === 0) delayed = e;
          else onEvent(e);
        }, onLost);
      },
    };
  },
  /** Returns the previously read value for every 30th get. */
  "stale read": (store) => {
    let n = 0;
    const before = new Map<string, StoredValue>();
    return {
      async get(key) {
        const current = await store.get(key);
        const old = before.get(key);
        if (current) before.set(key, current);
        // Only an outdated value counts, and most reads are a write's own, which its compare-and-set repairs.
        const isOutdated = isWorkloadKey(key) && current && old && old.revision !== current.revision;
        return isOutdated && ++n % 3 === 0 ? old : current;
      },
    };
  },
  /** Ignores the expected revision of an update. */
  "compare and set ignored": (store) => ({
    async update(key, value, expected) {
      if (!isWorkloadKey(key)) return await store.update(key, value, expected);
      // Give a concurrent write time to change the key first.
      await new Promise((resolve) => setTimeout(resolve, 5));
      const current = await store.get(key);
      return await store.update(key, value, current?.revision ?? expected);
    },
  }),
};

function isWorkloadKey(key: string): boolean {
  return key.includes("/default/k");
}

/** Wraps a store so that it has the named bug. */
function injectBug(store: Storage, name: string): Storage {
  const overrides = FAULTS[name]!(store);
  return new Proxy(store, {
    get(target, property) {
      const override = (overrides as Record<PropertyKey, unknown>)[property];
      const value = override ?? Reflect.get(target, property, target);
      return typeof value === "function" ? value.bind(override ? overrides : target) : value;
    },
  });
}

if (import.meta.main) {
  const [fault, dataDir, port, storage, history] = Deno.args as [string, string, string, string, string];
  const server = await startApiServer({
    listen: `127.0.0.1:${port}`,
    dataDir,
    storage,
    history: Number(history),
    wrapStorage: (store) => injectBug(store, fault),
  });
  await server.writeKubeconfig(join(dataDir, "kubeconfig"), { user: "convoy-admin", groups: ["system:masters"] });
  console.log(JSON.stringify({ ready: true, pid: Deno.pid }));
}
