/** Converts between stored objects and the records of a backup. @module */
import { Buffer } from "node:buffer";
import * as z from "zod";
import { GROUP } from "../../shared/api/mod.ts";
import type { KubeObject, ObjectKey, Resource } from "../../shared/kube/client/mod.ts";
import { ENCRYPTED, plainCodec, type Storage, type ValueCodec } from "../storage/mod.ts";

export const CONVOY_PREFIX = `/${GROUP}/`;
/** Plans are neither backed up nor restored, because only admission may name the user whose permissions they use. */
export const PLAN_PREFIX = `${CONVOY_PREFIX}plans/`;

/** The store that is backed up or restored. */
export interface BackupStore {
  storage: Storage;
  /** The codec that encrypts the store, if any. */
  codec?: ValueCodec | undefined;
  /** Whether namespaces, Secrets and ConfigMaps are stored in a host cluster. */
  aggregated: boolean;
  /** Unset if there is no connection to a host cluster. */
  readFromHost?: ((resource: Resource, key: ObjectKey) => Promise<KubeObject | undefined>) | undefined;
}

/** `value` is the stored form in base64. `text` marks plain JSON, which has no format byte. */
export const backupRecord = z.object({
  key: z.string().regex(/^(\/[^/\0]+){3,4}$/),
  value: z.string(),
  text: z.boolean().optional(),
});
export type BackupRecord = z.infer<typeof backupRecord>;

export function encodeRecord(key: string, json: string, codec: ValueCodec = plainCodec): BackupRecord {
  const encoded = codec.encode(key, json);
  return { key, value: Buffer.from(encoded).toString("base64"), ...(typeof encoded === "string" && { text: true }) };
}

/** Returns the object's JSON. @throws StorageUnreadable if `codec` cannot decrypt it */
export function decodeRecord(record: BackupRecord, codec: ValueCodec = plainCodec): string {
  const bytes = Buffer.from(record.value, "base64");
  if (record.text) return bytes.toString("utf8");
  return (bytes[0] === ENCRYPTED ? codec : plainCodec).decode(record.key, bytes);
}

/** Returns the name of the key that encrypts the record, or undefined if it is not encrypted. */
export function getKeyName({ value }: BackupRecord): string | undefined {
  const head = Buffer.from(value.slice(0, 344), "base64");
  return head[0] === ENCRYPTED ? head.toString("utf8", 2, 2 + head[1]!) : undefined;
}

/** Returns the namespace in the key of a Convoy object. Other groups and cluster-scoped kinds have none. */
export function getConvoyNamespace(key: string): string | undefined {
  const [, group, , namespace, name] = key.split("/");
  return group === GROUP && name ? namespace : undefined;
}
