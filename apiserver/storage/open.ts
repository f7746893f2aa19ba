/** Opens the store that the `--storage` flag specifies. @module */
import type { Logger } from "../../shared/base/runtime/mod.ts";
import type { Storage } from "./contract.ts";
import type { EtcdStorageOptions } from "./etcd/mod.ts";
import { MemoryStorage } from "./memory.ts";
import { SqliteStorage, type SqliteStorageOptions } from "./sqlite/store.ts";

/** Options of {@link openStorage}. Each backend ignores the options that do not apply to it. */
export interface OpenStorageOptions extends SqliteStorageOptions {
  etcd?: Omit<EtcdStorageOptions, "codec" | "clock" | "logger" | "onCommit">;
  /** @default silentLogger */
  logger?: Logger;
}

/**
 * Opens the store at `url`, which is `memory`, `sqlite:FILE`, `sqlite::memory:` or `etcd:https://HOST:PORT,https://…`.
 * @throws StorageOpenError if the SQLite file cannot be opened, or Error if the URL is invalid.
 */
export async function openStorage(url: string, options: OpenStorageOptions = {}): Promise<Storage> {
  const { etcd, logger, ...common } = options;
  if (url === "memory") return new MemoryStorage(common);
  if (url.startsWith("sqlite:") && url.length > "sqlite:".length) {
    return new SqliteStorage(url.slice("sqlite:".length), common);
  }
  if (url.startsWith("etcd:") && url.length > "etcd:".length) {
    // The gRPC client takes memory, so it is loaded only for etcd.
    const { EtcdStorage } = await import("./etcd/mod.ts");
    const { codec, clock, onCommit } = common;
    return new EtcdStorage(url.slice("etcd:".length).split(","), {
      ...etcd,
      ...(codec ? { codec } : {}),
      ...(clock ? { clock } : {}),
      ...(logger ? { logger } : {}),
      ...(onCommit ? { onCommit } : {}),
    });
  }
  throw new Error(
    `Cannot open the store "${url}": it must be memory, sqlite:FILE, sqlite::memory: or etcd:https://HOST:PORT,…`,
  );
}
