/** Handles a Release that deploys into its own namespace on the host, while that namespace is being deleted. @module */
import { NAMESPACES } from "../../../shared/api/mod.ts";
import { type EntryKey, entryKey, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import type { Uses } from "../context.ts";
import { hookKey } from "../hooks/context.ts";
import type { DeleteHooks } from "../hooks/uninstall.ts";

interface UninstallWork {
  entries: readonly ManagedEntry[];
  hooks: DeleteHooks | undefined;
}

/**
 * Removes the Release's own namespace, with the objects and hooks in it, from the uninstall if that namespace is being
 * deleted on the cluster that hosts Convoy. Waiting for them would never end: the namespace waits for the Release's
 * finalizer, accepts no new hook objects, and loses the RoleBindings that the deletions need.
 */
export async function omitTerminatingNamespace(
  ctx: Uses<"release" | "client" | "signal">,
  { entries, hooks }: UninstallWork,
): Promise<UninstallWork> {
  const { release, client, signal } = ctx;
  const { namespace = "" } = release.metadata;
  const isOutside = (key: EntryKey) =>
    (key.group === "" && key.kind === "Namespace" ? key.name : key.namespace) !== namespace;
  const remaining = entries.filter((entry) => isOutside(entryKey(entry)));
  const runnable = hooks?.hooks.filter((hook) => isOutside(hookKey(ctx, hook))) ?? [];
  const skipsHooks = runnable.length < (hooks?.hooks.length ?? 0);
  const identity = release.status?.clusterIdentity;
  const read = async (name: string) => (await ignoreNotFound(client.get(NAMESPACES, { name }, { signal })))?.metadata;
  const applies = identity && (skipsHooks || remaining.length < entries.length) &&
    (await read(namespace))?.deletionTimestamp && (await read("kube-system"))?.uid === identity;
  if (!applies) return { entries, hooks };
  return { entries: remaining, hooks: hooks && runnable.length > 0 ? { ...hooks, hooks: runnable } : undefined };
}
