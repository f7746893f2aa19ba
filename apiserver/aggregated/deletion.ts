/** Rejects deletions by the host's controllers that would lose deployed applications or their records. @module */
import { GROUP, RELEASES } from "../../shared/api/mod.ts";
import { parseApiVersion } from "../../shared/kube/client/mod.ts";
import { type ApiServerOptions, conflict, type KindDefinition, type RequestAttributes } from "../generic/mod.ts";
import { type HostContext, readStored } from "./context.ts";
import type { LockCheck } from "./namespace_lock.ts";
import { readPhase } from "./namespaces.ts";

/** The suffix of the garbage collector's User-Agent. Its user name depends on the distribution. */
const GARBAGE_COLLECTOR = "generic-garbage-collector";
const MAX_NAMED = 10;

/** Rejections are conflicts, which the host's controllers retry. */
export function createDeletionCheck(
  ctx: HostContext,
  kinds: readonly KindDefinition[],
  checkLock: LockCheck,
): NonNullable<ApiServerOptions["admitDelete"]> {
  /** The namespace controller deletes all collections, in no particular order. */
  async function checkNamespace({ verb, resource, namespace }: RequestAttributes): Promise<string | undefined> {
    const isSystem = namespace === ctx.systemNamespace;
    const isDeletedLast = verb === "deletecollection" && kinds.some((k) => k.plural === resource && k.deleteLast);
    if (!(isSystem || isDeletedLast) || !namespace || await readPhase(ctx, namespace) !== "Terminating") {
      return undefined;
    }
    if (isSystem) {
      return "Convoy's own namespace is terminating, and its objects are retained to protect deployed applications";
    }
    const { items } = await ctx.storage.list(`/${GROUP}/${RELEASES.plural}/${namespace}/`, { limit: MAX_NAMED + 1 });
    if (items.length === 0) return undefined;
    // The host cluster copies this message to the conditions of the terminating Namespace, where users see it.
    const names = items.map(({ key }, index) => index < MAX_NAMED ? key.split("/").at(-1) : "...");
    return `these objects are retained until the Releases in this namespace are deleted: ${names.join(", ")}`;
  }

  /**
   * The garbage collector takes any 404 from the aggregator for a deleted owner. During foreground deletion, it also deletes
   * the inventory that the owner's finalizer needs.
   */
  async function checkOwners({ resource, namespace, name }: RequestAttributes): Promise<string | undefined> {
    const object = await readStored(ctx.storage, `/${GROUP}/${resource}/${namespace}/${name}`);
    for (const reference of object?.metadata.ownerReferences ?? []) {
      const { group } = parseApiVersion(reference.apiVersion);
      const kind = kinds.find((k) => k.group === group && k.kind === reference.kind);
      const owner = kind && await readStored(ctx.storage, `/${GROUP}/${kind.plural}/${namespace}/${reference.name}`);
      if (owner?.metadata.uid !== reference.uid) continue;
      const { deletionTimestamp, finalizers } = owner.metadata;
      const isWaiting = deletionTimestamp && finalizers?.includes("foregroundDeletion") && reference.blockOwnerDeletion;
      if (!isWaiting) return `its owner, ${reference.kind} ${reference.name}, still exists`;
    }
    return undefined;
  }

  return async ({ headers }, attributes) => {
    const reason = await checkLock(attributes.namespace) ?? await checkNamespace(attributes) ??
      (headers["user-agent"]?.endsWith(GARBAGE_COLLECTOR) ? await checkOwners(attributes) : undefined);
    if (reason) throw conflict(attributes, attributes.name, reason);
  };
}
