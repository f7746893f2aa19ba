/**
 * The steps of a restore: `check` every record, `begin` until it is ready, `write` every record, and `finish`. All state
 * is in the store and each step can be repeated, so any API server can handle any step.
 * @module
 */
import * as z from "zod";
import { type JsonValue, parseJson, stringifyJson } from "../../shared/base/json/mod.ts";
import { failure, type Unstructured } from "../../shared/kube/client/mod.ts";
import {
  listStoragePages,
  NAMESPACE_BINDINGS,
  readLaterVersion,
  type Storage,
  StorageConflict,
  StorageUnreadable,
  VERSION_KEY,
} from "../storage/mod.ts";
import { RESTORE_KEY, type RestoreMarker } from "./gate.ts";
import { haveSameContent, isBootstrapObject, isUsedByProcesses, markRestored, suspendIfChanged } from "./objects.ts";
import {
  type BackupRecord,
  backupRecord,
  type BackupStore,
  CONVOY_PREFIX,
  decodeRecord,
  encodeRecord,
  getConvoyNamespace,
  getKeyName,
  PLAN_PREFIX,
} from "./record.ts";
import { findReferences } from "./snapshot.ts";

export const restoreRequest = z.object({
  step: z.enum(["check", "begin", "write", "finish"]),
  /** The checksum, revision and mode of the backup. */
  id: z.string(),
  revision: z.int().nonnegative().max(2 ** 48),
  aggregated: z.boolean(),
  overwrite: z.boolean().optional(),
  /** Allows objects that were encrypted to be stored without encryption. */
  plaintext: z.boolean().optional(),
  /** The keys of the host objects that `--ignore-missing` would accept. */
  missing: z.array(z.string()).optional(),
  /** `decrypted` marks a record that the client has decrypted. */
  records: z.array(backupRecord.extend({ decrypted: z.boolean().optional() })),
});
export type RestoreRequest = z.infer<typeof restoreRequest>;

export interface RestoreResponse {
  /** The number of revisions by which the store is still behind. `begin` must be repeated until it is 0. */
  remaining?: number;
}

export async function runRestoreStep(store: BackupStore, request: RestoreRequest): Promise<RestoreResponse> {
  const { storage } = store;
  const { step, id, overwrite } = request;
  const stored = await storage.get(RESTORE_KEY);
  const marker = stored && JSON.parse(stored.value) as RestoreMarker;
  const isStarted = marker?.id === id;
  if (step === "check" || step === "begin") {
    if (store.aggregated && !request.aggregated) {
      throw rejection(
        "the backup is from a standalone server, and an aggregated server cannot serve its Secrets. Restore it to a standalone server",
      );
    }
    const mayReplace = isStarted || overwrite === true;
    if (!mayReplace && marker) {
      throw rejection(
        "the restore of another backup is unfinished. Run convoy restore with that backup again, or add --overwrite",
      );
    }
    if (!mayReplace) await requireUnused(storage);
    if (step === "begin") return await begin(storage, request, isStarted);
    await Promise.all(request.records.map((record) => checkRecord(store, request, record, mayReplace)));
    return {};
  }
  const revision = isStarted ? marker.revision : undefined;
  if (revision === undefined) {
    throw rejection("another run of convoy restore has completed this restore or started a different one");
  }
  if (step === "write") {
    await unbindNamespaces(storage, request.records);
    await Promise.all(request.records.map((record) => writeRecord(store, record, revision, request)));
  } else {
    await storage.compact(await storage.currentRevision());
    await storage.delete(RESTORE_KEY, stored!.revision);
  }
  return {};
}

async function requireUnused(storage: Storage): Promise<void> {
  for await (const items of listStoragePages(storage, CONVOY_PREFIX)) {
    const used = items.find(({ value }) => !isBootstrapObject(parseObject(value)));
    if (used) throw notEmpty(used.key);
  }
}

async function checkRecord(
  store: BackupStore,
  { plaintext, missing = [] }: RestoreRequest,
  record: RestoreRequest["records"][number],
  mayReplace: boolean,
): Promise<void> {
  const { storage, codec } = store;
  const { key } = record;
  const object = decodeObject(store, record);
  const later = key === VERSION_KEY && readLaterVersion(stringifyJson(object));
  if (later) {
    throw rejection(
      `the backup is from Convoy ${later}. Restore it with that version or a later one, or use an earlier backup`,
    );
  }
  storage.checkSize?.(key, stringifyJson(object));
  if ((record.decrypted || getKeyName(record)) && !plaintext && !getKeyName(encodeRecord(key, "", codec))) {
    throw rejection(`${key} was encrypted, and this store would not encrypt it. Enable encryption, or add --plaintext`);
  }
  for (const input of findReferences(object.spec as JsonValue, "", object.metadata.namespace ?? "")) {
    if (!input.optional || !missing.includes(input.key)) continue;
    throw rejection(
      `${key} would be deployed without its optional input, ${input.resource.kind} ${input.name}. ` +
        "Create that ConfigMap or Secret first. It can be empty if it is no longer needed",
    );
  }
  const current = await storage.get(key);
  if (!current || mayReplace || isUsedByProcesses(key)) return;
  const existing = parseObject(current.value);
  if (!isBootstrapObject(existing) && !haveSameContent(existing, object)) throw notEmpty(key);
}

async function begin(storage: Storage, { id, revision }: RestoreRequest, isStarted: boolean): Promise<RestoreResponse> {
  if (!isStarted) await putMarker(storage, { id });
  const remaining = await storage.raiseRevision?.(revision) ?? 0;
  if (remaining === 0) {
    await putMarker(storage, { id, revision: await storage.currentRevision() });
  }
  return { remaining };
}

/** Restored objects belong to the host's current namespaces, whatever their UIDs are. */
async function unbindNamespaces(storage: Storage, records: BackupRecord[]): Promise<void> {
  const names = records.flatMap(({ key }) => getConvoyNamespace(key) ?? []);
  for (const name of new Set(names)) {
    const key = NAMESPACE_BINDINGS + name;
    const binding = await storage.get(key);
    if (binding) await storage.delete(key, binding.revision);
  }
}

async function writeRecord(
  store: BackupStore,
  record: BackupRecord,
  revision: number,
  { aggregated }: RestoreRequest,
): Promise<void> {
  if (record.key.startsWith(PLAN_PREFIX)) return;
  if (isUsedByProcesses(record.key) && await store.storage.get(record.key)) return;
  const object = decodeObject(store, record);
  const currentSet = object.kind === "ReleaseSet" && await store.storage.get(record.key);
  if (currentSet) suspendIfChanged(object, parseObject(currentSet.value));
  markRestored(object, revision, aggregated);
  await put(store.storage, record.key, stringifyJson(object));
}

function putMarker(storage: Storage, marker: RestoreMarker): Promise<void> {
  return put(storage, RESTORE_KEY, JSON.stringify({ metadata: { name: "current" }, ...marker }));
}

/** Creates or replaces a key. */
async function put(storage: Storage, key: string, value: string, expected?: number): Promise<void> {
  try {
    await (expected ? storage.update(key, value, expected) : storage.create(key, value));
  } catch (error) {
    if (!(error instanceof StorageConflict)) throw error;
    if (error.current?.value !== value) await put(storage, key, value, error.current?.revision);
  }
}

function decodeObject({ codec }: BackupStore, record: BackupRecord): Unstructured {
  try {
    const object = parseObject(decodeRecord(record, codec));
    if (record.key !== RESTORE_KEY && record.key.endsWith(`/${object.metadata.name}`)) return object;
  } catch (error) {
    if (error instanceof StorageUnreadable) {
      throw rejection(
        `${record.key} needs the encryption key "${getKeyName(record)}" of the server that was backed up. ` +
          "Pass that server's configuration as --encryption-provider-config",
      );
    }
  }
  throw rejection(`${record.key} is not a valid object`);
}

function parseObject(json: string): Unstructured {
  return parseJson(json) as unknown as Unstructured;
}

function notEmpty(key: string): Error {
  return rejection(
    `the store already contains ${key}. Use a new installation, or add --overwrite to replace the objects that are in the backup`,
  );
}

function rejection(cause: string): Error {
  return failure(409, "Conflict", `Cannot restore: ${cause}`);
}
