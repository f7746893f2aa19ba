/** Follows owner references from a Release's objects down to their Pods. @module */
import { API_VERSION, type Release, type ReleaseInventory } from "../../api/mod.ts";
import type { LiveKey, LiveNode, LiveTree, Unreadable } from "../../api/live/mod.ts";
import { DiscoveryError, type Resource, type Unstructured } from "../../kube/client/mod.ts";
import { entryId, entryKey } from "../../status/inventory/mod.ts";
import { checkOwnership } from "../apply/mod.ts";
import { listByNamespace } from "./list.ts";
import { toLiveNode } from "./nodes.ts";
import {
  findOwner,
  findRootResource,
  findWorkloadResource,
  isOwned,
  listOwningRoots,
  listRoots,
  MAX_DEPTH,
  type ReadTarget,
  type Root,
  WORKLOADS,
} from "./ownership.ts";

export interface TreeOptions {
  /** Selects among the Pods. */
  labelSelector?: string | undefined;
  /**
   * Also accepts an entry without an owner label, and finds the objects below an unreadable entry by its name. This is only
   * for users who read the cluster with their own credentials.
   */
  trustsNames?: boolean;
  /** The time in milliseconds since the epoch. @default Date.now() */
  now?: number;
  signal?: AbortSignal;
}

/** The kinds between a built-in workload and its Pods. */
const INTERMEDIATE_KINDS: Readonly<Record<string, string>> = { Deployment: "ReplicaSet", CronJob: "Job" };

/**
 * Lists each kind once per namespace, however many objects there are. The result is not masked.
 * @throws TransportError or TargetError if the cluster is unreachable
 */
export async function readTree(
  target: ReadTarget,
  release: Release,
  inventory: ReleaseInventory | undefined,
  { labelSelector, trustsNames = false, now = Date.now(), signal }: TreeOptions = {},
): Promise<LiveTree> {
  const roots = listOwningRoots(release, listRoots(inventory));
  const rootIds = new Set(roots.map(entryId));
  const found = new Map<string, LiveNode>();
  const children = new Map<string, { node: LiveNode; ownerUid: string }[]>();
  const unreadable: Unreadable[] = [];
  // In the namespaces of custom resources, `owners` collects one owner of each kind other than the workloads.
  const operated = new Set(roots.filter((root) => !findWorkloadResource(root)).map(({ namespace }) => namespace));
  const owners = new Map<string, LiveKey>();

  function add(resource: Resource, object: Unstructured): void {
    const id = entryId({ ...resource, ...object.metadata });
    const isAccepted = trustsNames ? checkOwnership(object, release) !== "other" : isOwned(object, release);
    if (rootIds.has(id) && isAccepted) return void found.set(id, toLiveNode(object, now));
    const owner = findOwner(object, release);
    if (!owner) return;
    if (operated.has(owner.namespace) && !findWorkloadResource(owner)) {
      owners.set(entryId({ ...owner, name: "" }), owner);
    }
    const siblings = children.getOrInsert(entryId(owner), []);
    siblings.push({ node: toLiveNode(object, now), ownerUid: owner.uid });
  }
  async function list(resource: Resource, members: readonly LiveKey[], selector?: string): Promise<void> {
    const namespaces = new Set(members.map(({ namespace }) => namespace));
    const options = { ...(selector && { labelSelector: selector }), ...(signal && { signal }) };
    unreadable.push(...await listByNamespace(target.client, resource, namespaces, options, (o) => add(resource, o)));
  }

  await Promise.all(WORKLOADS.map((resource) => {
    const members = roots.filter((root) => mayContain(root, resource));
    return list(resource, members, resource.kind === "Pod" ? labelSelector : undefined);
  }));
  // Most custom resources have no workloads, so only the kinds that an owner reference names are read.
  // Each list can add to `owners`, so the loop continues up to the roots.
  for (let done = 0; done < owners.size;) {
    const byKind = Map.groupBy([...owners.values()].slice(done), ({ group, kind }) => `${group}/${kind}`);
    done = owners.size;
    await Promise.all([...byKind.values()].map(async (members) => {
      const resource = await findRootResource(target, members[0]!).catch((error) => {
        if (!(error instanceof DiscoveryError)) throw error;
        for (const { group, kind, namespace } of members) {
          unreadable.push({ group, kind, namespace, message: error.message });
        }
      });
      if (resource?.namespaced) await list(resource, members);
    }));
  }

  const objects: LiveNode[] = [];
  function visit(node: LiveNode, depth: number): void {
    objects.push(node);
    if (depth === MAX_DEPTH) return;
    // A recreated Job has the name of its predecessor, whose Pods may still exist.
    const own = children.get(entryId(node))?.filter(({ ownerUid }) => ownerUid === node.uid) ?? [];
    for (const child of own.map(({ node }) => node).sort(newestFirst)) {
      visit({ ...child, ownerUid: node.uid }, depth + 1);
    }
  }
  function guessRoot(root: LiveKey): LiveNode | undefined {
    if (!trustsNames || !unreadable.some((u) => entryId({ ...u, name: root.name }) === entryId(root))) return undefined;
    const newest = children.get(entryId(root))?.toSorted((a, b) => newestFirst(a.node, b.node))[0];
    return newest && { ...entryKey(root), uid: newest.ownerUid };
  }
  for (const root of roots) {
    const node = found.get(entryId(root)) ?? guessRoot(root);
    // The inventory has the health of a root, which also accounts for health rules and deadlines.
    if (node && node.kind !== "Pod") delete node.health;
    if (node) visit(node, 0);
  }
  const { namespace = "", name } = release.metadata;
  unreadable.sort((a, b) => a.kind.localeCompare(b.kind, "en"));
  return { apiVersion: API_VERSION, kind: "ReleaseObjects", metadata: { namespace, name }, objects, unreadable };
}

/** Whether the root or an object below it can be of a kind. An operator can create any workload. */
function mayContain(root: Root, { kind }: Resource): boolean {
  return !findWorkloadResource(root) || [root.kind, INTERMEDIATE_KINDS[root.kind], "Pod"].includes(kind);
}

function newestFirst(a: LiveNode, b: LiveNode): number {
  return (b.createdAt ?? "").localeCompare(a.createdAt ?? "", "en") || a.name.localeCompare(b.name, "en");
}
