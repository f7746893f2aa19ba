/**
 * Decides which live objects belong to a Release. An object belongs to it directly, as a "root", if both hold:
 * - The Release lists it in its inventory or as a hook. That alone is not enough, because the inventory also lists
 *   objects that Convoy only observed or failed to apply.
 * - The live object has Convoy's owner label with the Release's UID. Alternatively, the Release observes an Argo CD or
 *   Flux application, and that application deployed the object.
 *
 * Any other object, such as a Pod, belongs to the Release only if its chain of ownerReferences leads to a root. Each
 * reference must have the UID of the live owner, and the chain must stay within one namespace.
 * @module
 */
import { goesToHub, type Release, type ReleaseInventory } from "../../api/mod.ts";
import type { LiveKey } from "../../api/live/mod.ts";
import { isObservedApplication } from "../../api/state/mod.ts";
import {
  DiscoveryError,
  hasReason,
  ignoreNotFound,
  parseApiVersion,
  type Resource,
  type Unstructured,
} from "../../kube/client/mod.ts";
import {
  entryId,
  entryKey,
  hookObject,
  managedEntries,
  monitoredEntries,
  recordedHooks,
  toRenderName,
} from "../../status/inventory/mod.ts";
import { checkOwnership } from "../apply/mod.ts";
import { findToolOwnership } from "../drift/mod.ts";
import { isDenied, OWNER_LABEL, type Target } from "../target/mod.ts";

export type ReadTarget = Pick<Target, "client" | "resourceFor">;

/** An inventory entry or a hook. */
export interface Root extends LiveKey {
  version?: string | undefined;
  /** The name of the Render that contains the object. */
  renderRef: string;
  isHook?: true;
}

export interface OwnedObject {
  root: Root;
  /** The object, followed by its owners up to the root. */
  chain: Unstructured[];
}

/** The kinds below a root whose manifests users can read. */
export const WORKLOADS: readonly Resource[] = [
  "/Pod",
  "/ReplicationController",
  "apps/ReplicaSet",
  "apps/Deployment",
  "apps/StatefulSet",
  "apps/DaemonSet",
  "batch/Job",
  "batch/CronJob",
].map((id) => {
  const [group = "", kind = ""] = id.split("/");
  return { group, version: "v1", kind, plural: `${kind.toLowerCase()}s`, namespaced: true };
});

/** The maximum number of owners above an object. It also ends cycles of owner references. */
export const MAX_DEPTH = 8;

export function findWorkloadResource({ group, kind }: Pick<LiveKey, "group" | "kind">): Resource | undefined {
  return WORKLOADS.find((resource) => resource.group === group && resource.kind === kind);
}

/** Whether an object is a built-in workload, or a custom resource whose operator may create Pods. */
export function mayOwnPods({ group, kind, namespace }: LiveKey): boolean {
  if (namespace === "") return false;
  if (group.endsWith(".k8s.io")) return kind === "Gateway";
  return group.includes(".") || findWorkloadResource({ group, kind }) !== undefined;
}

/** Returns the hooks and inventory entries by their `entryId`. */
export function listRoots(inventory: ReleaseInventory | undefined): Map<string, Root> {
  const hooks = recordedHooks(inventory).toSorted((a, b) => (a.run ?? "").localeCompare(b.run ?? "", "en"))
    .map((hook): Root => ({ ...hookObject(hook), renderRef: hook.renderRef, isHook: true }));
  const entries = [...managedEntries(inventory), ...monitoredEntries(inventory)]
    .map((entry): Root => ({ ...entryKey(entry), version: entry.version, renderRef: toRenderName(entry.renderRef) }));
  return new Map([...hooks, ...entries].map((root) => [entryId(root), root]));
}

/** Returns the roots that can have objects below them. */
export function listOwningRoots(release: Release, roots: ReadonlyMap<string, Root>): Root[] {
  return [...roots.values()].filter((root) => mayOwnPods(root) && !goesToHub(release, root.group));
}

/**
 * Whether the object has the label that marks it as deployed by this Release. If the Release only observes an
 * application that Argo CD or Flux deploys, an object that the tool has deployed for that application counts too.
 */
export function isOwned(object: Unstructured, release: Release): boolean {
  const owner = checkOwnership(object, release);
  return owner === "own" ||
    (owner !== "other" && isObservedApplication(release) && findToolOwnership(object, release) === "own");
}

/** Returns the object's controller, or else its only owner. An object of another Release has none. */
export function findOwner(object: Unstructured, release: Release): LiveKey & { uid: string } | undefined {
  const { namespace = "", labels, ownerReferences = [] } = object.metadata;
  // The annotation alone does not count, because a ReplicaSet keeps a copy of it after its Deployment is handed over.
  if (labels?.[OWNER_LABEL] && checkOwnership(object, release) === "other") return undefined;
  const owner = ownerReferences.length === 1 ? ownerReferences[0] : ownerReferences.find((r) => r.controller);
  // Following an owner means reading it.
  if (!owner?.uid || owner.kind === "Secret") return undefined;
  const { kind, name, uid } = owner;
  return { group: parseApiVersion(owner.apiVersion).group, kind, namespace, name, uid };
}

/** Resolves the kind of a root or an owner. Returns undefined if the cluster does not serve it. */
export async function findRootResource(
  target: ReadTarget,
  root: Omit<Root, "renderRef">,
): Promise<Resource | undefined> {
  const { group, kind, version } = root;
  return findWorkloadResource(root) ?? (version ? await target.resourceFor({ group, kind, version }) : undefined) ??
    await target.resourceFor({ group, kind });
}

/**
 * Reads an object and its owners. Returns undefined if it does not exist or does not belong to the Release.
 * @throws StatusError, DiscoveryError, TransportError or TargetError if the object cannot be read
 */
export async function findOwnedObject(
  target: ReadTarget,
  release: Release,
  roots: ReadonlyMap<string, Root>,
  key: LiveKey,
  signal: AbortSignal,
): Promise<OwnedObject | undefined> {
  const hasPodOwners = listOwningRoots(release, roots).some(({ namespace }) => namespace === key.namespace);
  if (!roots.has(entryId(key)) && !(hasPodOwners && findWorkloadResource(key))) return undefined;
  const chain: Unstructured[] = [];
  let next: LiveKey & { uid?: string } | undefined = key;
  while (next && chain.length <= MAX_DEPTH) {
    const root = roots.get(entryId(next));
    if (root && chain.length > 0 && !mayOwnPods(root) || !isPathSegment(next.name)) return undefined;
    const resource: Resource | undefined = await findRootResource(target, root ?? next).catch((error) => {
      if (root || !(error instanceof DiscoveryError)) throw error;
      return undefined;
    });
    if (!resource || resource.namespaced !== (next.namespace !== "")) return undefined;
    const { namespace, name }: LiveKey = next;
    const object: Unstructured | undefined = await ignoreNotFound(
      target.client.get<Unstructured>(resource, { namespace, name }, { signal }),
    ).catch((error) => {
      // An error about an owner would reveal that the object exists, and who owns it.
      if (chain.length > 0 && (isDenied(error) || hasReason(error, "BadRequest"))) return undefined;
      throw error;
    });
    if (!object || next.uid !== undefined && next.uid !== object.metadata.uid) return undefined;
    chain.push(object);
    if (root && isOwned(object, release)) return { root, chain };
    // An object that is not a workload counts only as an owner.
    next = findWorkloadResource(key) && findOwner(object, release);
  }
  return undefined;
}

/** Whether a name is valid in a request path, by the rule of Kubernetes. */
function isPathSegment(name: string): boolean {
  return !/^\.{0,2}$|[/%]/.test(name);
}
