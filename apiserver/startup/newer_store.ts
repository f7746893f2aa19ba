/**
 * Checks a store that a later version of Convoy has used. Dropping what that version added could lose a hold or a rollback,
 * and keeping it would make every write to the object fail. If it added nothing, as after a failed upgrade, the store opens.
 * @module
 */
import { GROUP } from "../../shared/api/mod.ts";
import { type JsonObject, parseJson } from "../../shared/base/json/mod.ts";
import { VERSION } from "../../shared/base/version/mod.ts";
import { keyOf, type KubeObject } from "../../shared/kube/client/mod.ts";
import { compileSchema, type SchemaNode } from "../../shared/kube/ssa/mod.ts";
import { kindDefinitions } from "../convoy/mod.ts";
import { pruneUnknownFields, validateBySchema } from "../generic/mod.ts";
import { listStoragePages, readLaterVersion, type Storage, VERSION_KEY } from "../storage/mod.ts";

/** @throws Error if the store has a kind, a field or a value that only a later version knows */
export async function refuseNewerStore(storage: Storage): Promise<void> {
  const later = readLaterVersion((await storage.get(VERSION_KEY))?.value);
  if (!later) return;
  const schemas = new Map(kindDefinitions().map(({ kind, versions }) => [kind, compileSchema(versions[0]!.schema)]));
  for await (const items of listStoragePages(storage, `/${GROUP}/`)) {
    for (const { value } of items) {
      const unknown = findUnknown(parseJson(value) as JsonObject, schemas);
      if (!unknown) continue;
      throw new Error(
        `Cannot open the store: Convoy ${later} has used it, and Convoy ${VERSION} does not know ${unknown}. ` +
          `Start Convoy ${later} or later again, or start this version on an empty store and run "convoy restore" with ` +
          "a backup from before the upgrade. The store is unchanged, and your applications keep running",
      );
    }
  }
}

function findUnknown(object: JsonObject, schemas: Map<string, SchemaNode>): string | undefined {
  const schema = schemas.get(String(object.kind));
  if (!schema) return `the kind ${object.kind}`;
  const name = `${object.kind} ${keyOf(object as unknown as KubeObject)}`;
  const { metadata: _, ...content } = object;
  const fields: string[] = [];
  pruneUnknownFields(schema, content, fields);
  if (fields.length > 0) return `the field ${fields[0]} of ${name}`;
  const unsupported = validateBySchema(schema, content).find(({ type }) => type === "FieldValueNotSupported");
  return unsupported && `the value of ${unsupported.field} of ${name}`;
}
