/** Backup and restore of the store, through the API or directly. See docs/operations/backup.md. @module */
export { readBackupFile, writeBackupFile } from "./file.ts";
export { BackupChecksum, backupHeader } from "./format.ts";
export { openRestoreGate } from "./gate.ts";
export { serveBackups } from "./handler.ts";
export { type BackupRecord, decodeRecord, encodeRecord, getKeyName } from "./record.ts";
export { type RestoreRequest, type RestoreResponse, runRestoreStep } from "./restore.ts";
export { type BackupPage, type BackupRequest, readBackupPage } from "./snapshot.ts";
