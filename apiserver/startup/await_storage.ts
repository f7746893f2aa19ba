/** Delays startup until the storage is reachable, because etcd may start later than the API server. @module */
import type { Logger } from "../../shared/base/runtime/mod.ts";
import { type Storage, StorageUnavailable } from "../storage/mod.ts";
import { orAbort } from "../../shared/kube/client/mod.ts";

/**
 * Resolves when the storage responds. Logs once if it has to wait.
 * @throws StorageUnavailable if the storage rejects this client, or the signal's reason if it aborts
 */
export async function awaitStorage(
  storage: Storage,
  { logger, signal }: { logger: Logger; signal?: AbortSignal | undefined },
): Promise<void> {
  for (let waited = false;;) {
    signal?.throwIfAborted();
    try {
      // No backoff is needed here, because the storage client waits before it fails.
      await orAbort(storage.currentRevision(), signal);
      if (waited) logger.info("Storage is now reachable");
      return;
    } catch (error) {
      if (!(error instanceof StorageUnavailable) || error.rejected) throw error;
      if (!waited) logger.error("Storage is unreachable, waiting for it before starting the API server", error);
      waited = true;
    }
  }
}
