/** Reads and writes backup files without holding them in memory. @module */
import { createReadStream, createWriteStream } from "node:fs";
import { dirname } from "node:path";
import { pipeline } from "node:stream/promises";
import { streamLines } from "../../shared/kube/client/mod.ts";
import { syncFolder } from "../storage/mod.ts";
import { BackupReader } from "./format.ts";
import type { BackupRecord } from "./record.ts";

const BATCH_OBJECTS = 200;
const BATCH_BYTES = 2 ** 20;
const MAX_LINE = 32 * 2 ** 20;

export type BackupSummary = ReturnType<BackupReader["finish"]>;

/** Verifies a backup, and passes its records to `onBatch` in batches that fit into a request. Errors use `name`. */
export async function readBackupFile(
  path: string,
  name: string,
  onBatch?: (records: BackupRecord[]) => Promise<unknown>,
): Promise<BackupSummary> {
  let summary: BackupSummary | undefined;
  async function* readRecords(): AsyncIterable<BackupRecord> {
    const reader = new BackupReader();
    try {
      for await (const line of streamLines(readText(path))) {
        const record = reader.read(line);
        if (record) yield record;
      }
      summary = reader.finish();
    } catch (error) {
      throw new Error(`Cannot read the backup ${name}: ${(error as Error).message}`);
    }
  }
  let batch: BackupRecord[] = [];
  let bytes = 0;
  for await (const record of readRecords()) {
    if ((bytes += record.value.length) > BATCH_BYTES || batch.length === BATCH_OBJECTS) {
      await onBatch?.(batch);
      [batch, bytes] = [[], record.value.length];
    }
    batch.push(record);
  }
  await onBatch?.(batch);
  return summary!;
}

async function* readText(path: string): AsyncIterable<string> {
  const decoder = new TextDecoder();
  let lineBytes = 0;
  for await (const chunk of createReadStream(path)) {
    lineBytes = chunk.includes(10) ? 0 : lineBytes + chunk.length;
    if (lineBytes > MAX_LINE) throw new Error("it was not written by convoy backup");
    yield decoder.decode(chunk, { stream: true });
  }
}

/** Replaces the file only when the new backup is on disk and has been read back. Only its owner can read it. */
export async function writeBackupFile(path: string, chunks: AsyncIterable<string>): Promise<void> {
  const tempPath = `${path}.${crypto.randomUUID()}.new`;
  if (await Deno.stat(path).then(({ isFile }) => !isFile, () => false)) {
    throw new Error(`Cannot write the backup ${path}: it is not a regular file. Use - for standard output`);
  }
  using file = await Deno.open(tempPath, { write: true, createNew: true, mode: 0o600 }).catch((error) => {
    throw new Error(`Cannot write the backup ${path}: ${error.message}`);
  });
  try {
    await pipeline(chunks, createWriteStream(tempPath, { flags: "r+" }));
    await file.sync();
    await readBackupFile(tempPath, path);
    await Deno.rename(tempPath, path);
    syncFolder(dirname(path));
  } finally {
    await Deno.remove(tempPath).catch(() => {});
  }
}
