/** The storage backends of the API server. @module */
export * from "./contract.ts";
export * from "./encryption.ts";
export {
  type EncryptionKey,
  type EncryptionRule,
  findEncryptionRule,
  findUnservedResources,
  parseEncryptionConfig,
} from "./encryption_config.ts";
export {
  listStoragePages,
  migrateStorage,
  type MigrationProgressCallback,
  type MigrationReport,
  type MigrationSource,
  type MigrationTarget,
} from "./migrate.ts";
export * from "./migrate_backends.ts";
export { MemoryStorage } from "./memory.ts";
export { checkEtcd } from "./etcd_check.ts";
export { scan } from "./scan.ts";
export { openStorage, type OpenStorageOptions } from "./open.ts";
export { checkSqliteFile, type StorageReport } from "./sqlite/check.ts";
export { SqliteStorage } from "./sqlite/store.ts";
export { syncFolder } from "./sqlite/wal.ts";
export { type EncodedValue, ENCRYPTED, lacksKeys, plainCodec, type ValueCodec } from "./value_codec.ts";
export { follow, type Follower } from "./follow.ts";
export { AGGREGATED_KEY, NAMESPACE_BINDINGS, VERSION_KEY } from "./reserved_keys.ts";
export { readLaterVersion, recordVersion } from "./last_version.ts";
