/** Lists all values under a prefix and skips the unreadable ones. @module */
import { setImmediate } from "node:timers/promises";
import { type ListOptions, type Storage, type StoragePage, StorageUnreadable, type StoredValue } from "./contract.ts";

const PAGE_SIZE = 500;

/**
 * Calls `onItem` for each value under `prefix` at a single revision, in key order, and returns that revision.
 * Unreadable values are reported to `onUnreadable`, so that one missing encryption key does not hide the other objects.
 * Other storage errors are thrown.
 */
export async function scan(
  storage: Storage,
  prefix: string,
  onItem: (item: StoredValue) => void,
  onUnreadable: (error: StorageUnreadable) => void,
  { needsValue }: Pick<ListOptions, "needsValue"> = {},
): Promise<number> {
  const revision = await storage.currentRevision();
  const list = (after: string | undefined, limit: number): Promise<StoragePage | StorageUnreadable> =>
    storage.list(prefix, { limit, revision, after, needsValue }).catch((error) => {
      if (error instanceof StorageUnreadable) return error;
      throw error;
    });
  let after: string | undefined;
  let limit = PAGE_SIZE;
  for (;;) {
    const page = await list(after, limit);
    if (page instanceof StorageUnreadable) {
      if (limit > 1) limit = 1;
      else {
        onUnreadable(page);
        after = page.key;
        limit = PAGE_SIZE;
      }
      continue;
    }
    for (const item of page.items) onItem(item);
    const last = page.items.at(-1);
    if (!page.more || !last) return revision;
    after = last.key;
    // A cache returns pages without I/O, so a large scan would block the liveness probe.
    await setImmediate();
  }
}
