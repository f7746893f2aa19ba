/**
 * Hides a partly restored store from clients and from the garbage collector. Every API server follows a marker in the
 * store. Changes arrive in revision order, so a server sees the marker before any restored object.
 * @module
 */
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import { follow, RESTORING, type Storage, StorageCompacted, StorageUnavailable } from "../storage/mod.ts";
import { CONVOY_PREFIX } from "./record.ts";

export const RESTORE_KEY = "/convoy/restores/current";

/** The value of {@link RESTORE_KEY}, which exists until the restore is complete. */
export interface RestoreMarker {
  /** The checksum of the backup. */
  id: string;
  /** Every restored object has a higher revision. Unset until objects may be written. */
  revision?: number;
}

/** Namespaces, RBAC, ServiceAccounts and Leases stay available, because startup and authentication need them. */
const HIDDEN = [CONVOY_PREFIX, "/core/secrets/", "/core/configmaps/"];
const isHidden = (key: string): boolean => HIDDEN.some((prefix) => key.startsWith(prefix));

/** Returns a view of the store that is unavailable during a restore. Closing it leaves the store open. */
export async function openRestoreGate(storage: Storage, deps: { clock: Clock; logger: Logger }): Promise<Storage> {
  const watches = new Set<{ prefix: string; end(): void }>();
  let isRestoring = false;
  let oldestRevision = 0;
  const onMarker = (_key: string, value?: string) => {
    const wasRestoring = isRestoring;
    isRestoring = value !== undefined;
    if (value) oldestRevision = ((JSON.parse(value) as RestoreMarker).revision ?? oldestRevision) + 1;
    // The garbage collector watches "/". It gets no events during the restore, and rescans the store afterward.
    for (const watch of [...watches]) if (isRestoring ? watch.prefix !== "/" : wasRestoring) watch.end();
  };
  const stop = await follow({
    ...deps,
    storage,
    prefix: RESTORE_KEY,
    follower: { reset: ([marker]) => onMarker(RESTORE_KEY, marker?.value), set: onMarker, remove: onMarker },
  });
  const check = (key: string, revision = Infinity) => {
    if (isRestoring && isHidden(key)) throw new StorageUnavailable(RESTORING);
    // A resumed watch would replay the restore one object at a time.
    if (revision < oldestRevision && isHidden(key)) throw new StorageCompacted(oldestRevision);
  };
  const read = async <T>(key: string, run: () => Promise<T>, revision?: number) => {
    check(key, revision);
    const result = await run();
    check(key);
    return result;
  };
  const write = <T>(key: string, run: () => Promise<T>) =>
    isRestoring && isHidden(key) ? Promise.reject(new StorageUnavailable(RESTORING)) : run();
  return {
    expires: storage.expires ?? false,
    get: (key) => read(key, () => storage.get(key)),
    getCached: (key) => isRestoring ? undefined : storage.getCached?.(key),
    list: (prefix, options) => read(prefix, () => storage.list(prefix, options), options?.revision),
    create: (key, ...rest) => write(key, () => storage.create(key, ...rest)),
    update: (key, ...rest) => write(key, () => storage.update(key, ...rest)),
    delete: (key, expected) => write(key, () => storage.delete(key, expected)),
    async watch(prefix, from, onEvent, onLost) {
      if (prefix !== "/" && !isHidden(prefix)) return await storage.watch(prefix, from, onEvent, onLost);
      check(prefix, from);
      const end = (error: Error = new StorageUnavailable("The store is being restored from a backup")) => {
        if (watches.delete(watch)) onLost?.(error);
      };
      const watch = { prefix, end };
      watches.add(watch);
      try {
        const cancel = await storage.watch(prefix, from, (event) => {
          if (!isRestoring && watches.has(watch)) onEvent(event);
        }, end);
        return () => {
          watches.delete(watch);
          cancel();
        };
      } catch (error) {
        watches.delete(watch);
        throw error;
      }
    },
    currentRevision: () => storage.currentRevision(),
    compact: (revision) => storage.compact(revision),
    close: async () => stop(),
  };
}
