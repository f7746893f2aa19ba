/** Re-encrypts stored values that are unencrypted or use an old key, so that encryption keys can be rotated. @module */
import { unlessRejected } from "../../shared/base/errors/mod.ts";
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import type { KindDefinition } from "../generic/mod.ts";
import {
  type EncryptionFile,
  findEncryptionRule,
  type Storage,
  StorageConflict,
  StorageUnreadable,
  watchEncryptionFile,
} from "../storage/mod.ts";

const PAGE_SIZE = 50;
/** Delay between pages, which keeps re-encryption from competing with API requests. */
const PAUSE_MS = 50;

interface RewriteOptions {
  storage: Storage;
  file: EncryptionFile;
  kinds: readonly KindDefinition[];
  clock: Clock;
  logger: Logger;
}

/**
 * Re-encrypts stale values now and after each configuration change. Only the resourceVersion of an object changes, and
 * watchers receive a MODIFIED event. Returns a function that stops the process.
 */
export function rewriteStale(options: RewriteOptions): () => Promise<void> {
  let stopped = false;
  let rerun = false;
  let cancelPause = () => {};
  let running: Promise<void> | undefined;
  const pause = () =>
    new Promise<void>((resolve) => {
      const cancel = options.clock.after(PAUSE_MS, resolve);
      cancelPause = () => {
        cancel();
        resolve();
      };
    });
  const rewriteAll = async () => {
    const counts = { rewritten: 0, unreadable: 0 };
    for (const kind of options.kinds) {
      const resource = kind.group === "" ? kind.plural : `${kind.plural}.${kind.group}`;
      if (!findEncryptionRule(options.file.codec.rules, resource)) continue;
      await rewriteUnder(`/${kind.group || "core"}/${kind.plural}/`, counts);
    }
    if (stopped || counts.rewritten + counts.unreadable === 0) return;
    if (counts.rewritten > 0) {
      // The history still contains values under the old key. Compacting it allows that key to be removed immediately.
      await options.storage.compact(await options.storage.currentRevision());
      await options.storage.scrub?.();
    }
    options.logger.info("Stored values were rewritten with the current encryption key", counts);
  };
  const rewriteUnder = async (prefix: string, counts: { rewritten: number; unreadable: number }) => {
    await options.storage.reread?.(prefix);
    let after: string | undefined;
    do {
      let page;
      try {
        page = await options.storage.list(prefix, { limit: PAGE_SIZE, after });
      } catch (error) {
        if (!(error instanceof StorageUnreadable)) throw error;
        // One unreadable object must not prevent the others from being re-encrypted.
        counts.unreadable++;
        options.logger.error("Cannot re-encrypt an unreadable stored object", error);
        const next = await rewriteOneByOne(prefix, after, error.key, counts);
        if (next === undefined) return;
        after = next;
        continue;
      }
      for (const { key, value, revision } of page.items) if (await rewrite(key, value, revision)) counts.rewritten++;
      after = page.more ? page.items.at(-1)!.key : undefined;
      if (after !== undefined && !stopped) await pause();
    } while (after !== undefined && !stopped);
  };
  /** Rewrites the values before an unreadable key. Returns that key as the position to resume after. */
  const rewriteOneByOne = async (
    prefix: string,
    after: string | undefined,
    unreadableKey: string,
    counts: { rewritten: number },
  ): Promise<string | undefined> => {
    for (let cursor = after; !stopped;) {
      const page = await unlessRejected(StorageUnreadable, options.storage.list(prefix, { limit: 1, after: cursor }));
      const item = page?.items[0];
      if (!item) break;
      if (await rewrite(item.key, item.value, item.revision)) counts.rewritten++;
      cursor = item.key;
    }
    return stopped ? undefined : unreadableKey;
  };
  const rewrite = async (key: string, value: string, revision: number): Promise<boolean> => {
    if (!options.file.codec.takeStale(key)) return false;
    try {
      await options.storage.update(key, value, revision);
      return true;
    } catch (error) {
      // A concurrent write has already stored the object with the current key.
      if (error instanceof StorageConflict) return false;
      throw error;
    }
  };
  const start = () => {
    if (running) return void (rerun = true);
    running = (async () => {
      do {
        rerun = false;
        await rewriteAll().catch((error) => {
          if (!stopped) options.logger.error("Cannot rewrite stored values with the current encryption key", error);
        });
      } while (rerun && !stopped);
      running = undefined;
    })();
  };
  const stopWatching = watchEncryptionFile(options.file, options.clock, start);
  start();
  return async () => {
    stopped = true;
    stopWatching();
    cancelPause();
    await running;
  };
}
