/** Follows the host's Namespaces. @module */
import { API_SERVICES, GROUP, NAMESPACES, VERSION } from "../../shared/api/mod.ts";
import { createInformer, dropManagedFields, type KubeObject } from "../../shared/kube/client/mod.ts";
import type { KeyQueue, NamespacePhase } from "../generic/mod.ts";
import { scan } from "../storage/mod.ts";
import { type HostContext, readFromHost } from "./context.ts";

export type NamespaceLookup = (name: string) => Promise<KubeObject | undefined>;

export function toPhase(namespace: KubeObject | undefined): NamespacePhase {
  return namespace && (namespace.metadata.deletionTimestamp ? "Terminating" : "Active");
}

/** Reads the phase without a cache. Decisions about deletion depend on it being current. */
export async function readPhase(ctx: HostContext, name: string): Promise<NamespacePhase> {
  return toPhase(await readFromHost(ctx, NAMESPACES, { name }));
}

/**
 * Unregisters the API when the system namespace terminates. Returns a lookup for admission that trusts the cache only for
 * active namespaces, so that a new namespace can be used immediately.
 */
export function watchNamespaces(ctx: HostContext, queue: KeyQueue): NamespaceLookup {
  const informer = createInformer<KubeObject>({ ...ctx, resource: NAMESPACES, transform: dropManagedFields });
  const check = ({ metadata }: KubeObject) => {
    if (metadata.name === ctx.systemNamespace && metadata.deletionTimestamp) {
      queue.add("unregister", () => unregister(ctx));
    }
  };
  informer.addHandler({ onAdd: check, onUpdate: (_old, namespace) => check(namespace) });
  informer.start();
  return async (name) =>
    toPhase(informer.get(name)) === "Active" ? informer.get(name) : await readFromHost(ctx, NAMESPACES, { name });
}

/** Logs the namespaces that were deleted while the API was not registered, whose Releases are still stored. */
export async function reportMissingNamespaces(ctx: HostContext): Promise<void> {
  const names = new Set<string>();
  await scan(ctx.storage, `/${GROUP}/releases/`, ({ key }) => void names.add(key.split("/")[3]!), () => {});
  for (const namespace of names) {
    if (await readPhase(ctx, namespace)) continue;
    const message =
      "Releases are stored for a namespace that does not exist. Recreate and unlock the namespace, or delete the Releases";
    ctx.logger.error(message, undefined, { namespace });
  }
}

/**
 * An APIService without a server blocks the deletion of every namespace. The namespace controller waits five seconds
 * before it deletes any pod, which leaves time to remove it.
 */
async function unregister(ctx: HostContext): Promise<void> {
  const key = { name: `${VERSION}.${GROUP}` };
  const found = await readFromHost<KubeObject & { spec: { service?: { namespace: string } } }>(ctx, API_SERVICES, key);
  if (found?.spec.service?.namespace !== ctx.systemNamespace) return;
  await ctx.client.delete(API_SERVICES, key, { preconditions: { uid: found.metadata.uid! } });
  ctx.logger.info("Deleted the APIService because Convoy's namespace is terminating", key);
}
