/** Sends the apply patches of all status and inventory writers, counts them and caches their responses. @module */
import { API_VERSION } from "../../api/mod.ts";
import {
  hasReason,
  keyOf,
  type KubeClient,
  type KubeObject,
  type Resource,
  trackWrite,
} from "../../kube/client/mod.ts";
import type { Metrics } from "../../base/runtime/mod.ts";
import { WriteThroughCache } from "./write_through_cache.ts";

/** The outcome of a write. It is `skipped` if nothing changed or the object no longer exists. */
export type WriteResult = "written" | "skipped";

/** The fields that a writer owns. Each writer exports one as `OWNERSHIP`, from which `deno task docs` builds its table. */
export interface Ownership {
  manager: string;
  /** Field names by the path of their parent, such as `status` or `hooks[]`. `status.conditions` lists condition types. */
  fields: Record<string, readonly string[]>;
}

/** The dependencies of the status and inventory writers. Each loop has its own instance. */
export interface WriterDeps {
  client: KubeClient;
  metrics: Metrics;
  writeCache: WriteThroughCache;
  signal?: AbortSignal;
}

export function createWriterDeps({ client, metrics, signal }: Omit<WriterDeps, "writeCache">): WriterDeps {
  return { client, metrics, writeCache: new WriteThroughCache(), ...(signal ? { signal } : {}) };
}

/** Copies the listed fields, omitting those that are undefined. */
export function pickDefined<T, K extends keyof T>(object: T, fields: readonly K[]): Pick<T, K> {
  const picked = {} as Pick<T, K>;
  for (const field of fields) if (object[field] !== undefined) picked[field] = object[field];
  return picked;
}

/** Returns the identifying fields of an apply patch. The UID prevents a late patch from recreating a deleted object. */
export function patchHeader(
  { kind }: Resource,
  { name, namespace, uid }: { name: string; namespace?: string | undefined; uid?: string | undefined },
): KubeObject {
  return {
    apiVersion: API_VERSION,
    kind,
    metadata: { name, ...(namespace ? { namespace } : {}), ...(uid ? { uid } : {}) },
  };
}

/** An apply patch that contains only the fields of one writer. */
interface OwnedPatch {
  /** The field manager, which is also the `writer` label of the write metric. */
  manager: string;
  resource: Resource;
  body: KubeObject;
  subresource?: "status";
}

function countWrite(deps: WriterDeps, writer: string, result: "written" | "skipped" | "gone" | "failed"): void {
  deps.metrics.counter(
    "convoy_status_writes_total",
    "Number of status and inventory writes, by field manager and result: written, skipped (unchanged), gone (object deleted) or failed.",
    ["writer", "result"],
  ).inc({ writer, result });
}

export function skipWrite(deps: WriterDeps, manager: string): WriteResult {
  countWrite(deps, manager, "skipped");
  return "skipped";
}

/**
 * Sends an apply patch with `force: true`. The write is skipped if the object was deleted or recreated, because a
 * recreated object gets its own reconcile.
 */
export async function sendOwned(deps: WriterDeps, patch: OwnedPatch): Promise<WriteResult> {
  const { manager, resource, body, subresource } = patch;
  try {
    const write = deps.client.apply<KubeObject>(resource, body, {
      fieldManager: manager,
      force: true,
      dropManagedFields: true,
      ...(subresource ? { subresource } : {}),
      ...(deps.signal ? { signal: deps.signal } : {}),
    });
    deps.writeCache.record(await trackWrite(`${body.kind} ${keyOf(body)}`, write));
    countWrite(deps, manager, "written");
    return "written";
  } catch (error) {
    if (hasReason(error, "NotFound") || await isReplaced(deps, patch, error)) {
      deps.writeCache.forget(body.kind, keyOf(body));
      countWrite(deps, manager, "gone");
      return "skipped";
    }
    countWrite(deps, manager, "failed");
    throw error;
  }
}

// Checks whether the write failed because the object was deleted or recreated. The patch carries the old UID, so a
// deleted object gives 409, or 403 if the writer may not create it, and a recreated object gives 422. Other errors use
// the same codes, so read the object to distinguish them.
async function isReplaced(deps: WriterDeps, patch: OwnedPatch, error: unknown): Promise<boolean> {
  const { uid, name, namespace } = patch.body.metadata;
  if (!uid || !(hasReason(error, "Conflict", "Invalid", "Forbidden"))) return false;
  try {
    const live = await deps.client.get<KubeObject>(patch.resource, { name, ...(namespace ? { namespace } : {}) });
    return live.metadata.uid !== uid;
  } catch (lookupError) {
    return hasReason(lookupError, "NotFound");
  }
}
