/** The individual requests of an apply. @module */
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import {
  failure,
  isKubeMessage,
  keyOf,
  type ObjectKey,
  type Patch,
  type Resource,
  StatusError,
  type Unstructured,
  type WriteOptions,
} from "../../../kube/client/mod.ts";
import type { Target } from "../../target/mod.ts";
import { hasOtherVersions, migrateEntries } from "./api_versions.ts";
import { APPLY_MANAGER } from "../common/manager.ts";
import { sendWithoutNulls } from "../common/nulls.ts";
import type { OwnershipChange } from "./managed_fields.ts";

export interface Impersonation {
  user: string;
  groups?: string[];
}

export interface RequestOptions {
  impersonate?: Impersonation;
  signal?: AbortSignal;
  onWarning?(text: string): void;
}

type PatchOperation = { op: "test" | "add" | "replace" | "remove"; path: string; value?: unknown };

/** A resourceVersion that no object has. An apply with it either creates the object or fails with 409. */
const NO_VERSION = "9223372036854775807";

export function objectKey(object: Unstructured): ObjectKey {
  const { name, namespace } = object.metadata;
  return { name, ...(namespace ? { namespace } : {}) };
}

/** Returns the live object, or undefined if it does not exist. @throws StatusError, TransportError, TargetError */
export async function getLive(
  target: Pick<Target, "client">,
  resource: Resource,
  key: ObjectKey,
  signal?: AbortSignal,
  impersonate?: Impersonation,
): Promise<Unstructured | undefined> {
  try {
    return await target.client.get<Unstructured>(resource, key, {
      ...(signal ? { signal } : {}),
      ...(impersonate ? { impersonate } : {}),
    });
  } catch (error) {
    if (error instanceof StatusError && error.code === 404) return undefined;
    throw error;
  }
}

/** Sends a server-side apply that forces conflicts. Retries without the nulls that the server rejects. */
export async function sendApply(
  target: Pick<Target, "client">,
  resource: Resource,
  body: Unstructured,
  options: RequestOptions & { dryRun?: boolean },
): Promise<Unstructured> {
  const request = { ...options, fieldManager: APPLY_MANAGER, force: true };
  return await sendWithoutNulls(body, (body) => target.client.apply<Unstructured>(resource, body, request));
}

/** Edits `managedFields`. @throws StatusError 409 if an affected entry changed concurrently */
export async function changeOwnership(
  target: Pick<Target, "client">,
  resource: Resource,
  live: Unstructured,
  { entries }: OwnershipChange,
  options: RequestOptions,
): Promise<Unstructured> {
  // Process the last entry first, so that removals do not shift the remaining indexes.
  const operations = [...entries.entries()].reverse().flatMap(([index, value]): PatchOperation[] => {
    const path = `/metadata/managedFields/${index}`;
    const before = live.metadata.managedFields?.[index];
    if (value === before) return [];
    if (!before) return [{ op: "add", path, value }];
    return [{ op: "test", path, value: before }, value ? { op: "replace", path, value } : { op: "remove", path }];
  });
  const request = { ...options, fieldManager: APPLY_MANAGER };
  const send = (dryRun: boolean) => sendPatch(target, resource, live, operations, { ...request, dryRun });
  // The server silently clears managedFields if it cannot convert the object to the API version of any one entry.
  if (!hasOtherVersions(live) || (await send(true)).metadata.managedFields) return await send(false);
  const managedFields = migrateEntries(entries.filter((entry) => entry !== undefined), live.apiVersion);
  const migrated = { ...live, metadata: { ...live.metadata, managedFields } };
  return await sendChanges(target, resource, live, migrated, { ...request, exact: true });
}

/**
 * Patches the live object into `next`. A concurrent status update is not a conflict unless `exact` is set.
 *
 * @throws StatusError 409 if the object changed concurrently
 */
export function sendChanges(
  target: Pick<Target, "client">,
  resource: Resource,
  live: Unstructured,
  next: Unstructured,
  { exact, ...options }: WriteOptions & { exact: boolean },
): Promise<Unstructured> {
  const version = exact || live.metadata.generation === undefined ? "resourceVersion" : "generation";
  const operations = diffOperations(live as unknown as JsonObject, next as unknown as JsonObject, "");
  if (!options.dryRun) operations.unshift({ op: "test", path: `/metadata/${version}`, value: live.metadata[version] });
  return sendPatch(target, resource, live, operations, options);
}

function diffOperations(from: JsonValue | undefined, to: JsonValue | undefined, path: string): PatchOperation[] {
  if (equalJson(from, to)) return [];
  if (to === undefined) return [{ op: "remove", path }];
  if (!isObject(from) || !isObject(to)) return [{ op: "add", path, value: to }];
  const before = new Map(Object.entries(from));
  const after = new Map(Object.entries(to));
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((key) =>
    diffOperations(before.get(key), after.get(key), `${path}/${key.replaceAll("~", "~0").replaceAll("/", "~1")}`)
  );
}

async function sendPatch(
  target: Pick<Target, "client">,
  resource: Resource,
  live: Unstructured,
  operations: readonly PatchOperation[],
  options: WriteOptions,
): Promise<Unstructured> {
  const body = [{ op: "test", path: "/metadata/uid", value: live.metadata.uid ?? null }, ...operations];
  try {
    return await target.client.patch<Unstructured>(resource, objectKey(live), { type: "json", body } as Patch, options);
  } catch (error) {
    // A failed `test` is a 422 without causes. So are some webhook denials.
    if (!(error instanceof StatusError) || error.code !== 422 || error.status.details?.causes?.length) throw error;
    if (isKubeMessage(error.message, "WebhookDenied")) throw error;
    throw failure(409, "Conflict", `${live.kind} ${keyOf(live)} was modified concurrently; the apply will be retried`);
  }
}

/** Returns an apply body that creates the object and fails if it exists. */
export function withCreatePrecondition(desired: Unstructured): Unstructured {
  return { ...desired, metadata: { ...desired.metadata, resourceVersion: NO_VERSION } };
}

/** Returns an apply body that requires the live object's UID and, optionally, its resourceVersion. */
export function withLivePreconditions(desired: Unstructured, live: Unstructured, withVersion: boolean): Unstructured {
  const { uid, resourceVersion } = live.metadata;
  return {
    ...desired,
    metadata: {
      ...desired.metadata,
      ...(uid ? { uid } : {}),
      ...(withVersion && resourceVersion ? { resourceVersion } : {}),
    },
  };
}
