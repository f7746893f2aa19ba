/** Follows owner references from a Release's objects down to their Pods. @module */
import type { Release } from "../../shared/api/mod.ts";
import { checkOwnership } from "../../shared/cluster/apply/mod.ts";
import {
  hasReason,
  type KubeClient,
  parseApiVersion,
  type Resource,
  type Unstructured,
} from "../../shared/kube/client/mod.ts";
import { entryId, type EntryKey } from "../../shared/status/inventory/mod.ts";
import { listAll } from "../common/list_all.ts";

const RESOURCES = ["/Pod", "apps/ReplicaSet", "apps/Deployment", "apps/StatefulSet", "apps/DaemonSet", "batch/Job"]
  .map((id): Resource => {
    const [group = "", kind = ""] = id.split("/");
    return { group, version: "v1", kind, plural: `${kind.toLowerCase()}s`, namespaced: true };
  });

export interface LiveNode extends EntryKey {
  object: Unstructured;
}

/** The Pods and workloads in the namespaces of a Release. */
export class Workloads {
  readonly #nodes = new Map<string, LiveNode>();
  readonly #children = new Map<string, { node: LiveNode; ownerUid: string }[]>();

  private constructor(private readonly release: Release) {}

  /** Lists each kind once per namespace, however many objects there are. Only the permission for Pods is required. */
  static async read(
    client: KubeClient,
    release: Release,
    owners: readonly EntryKey[],
    podSelector?: string,
  ): Promise<Workloads> {
    const workloads = new Workloads(release);
    for (const namespace of new Set(owners.filter(mayOwnPods).map((owner) => owner.namespace))) {
      await Promise.all(RESOURCES.map(async (resource) => {
        const { group, kind } = resource;
        const options = { namespace, ...(kind === "Pod" && podSelector && { labelSelector: podSelector }) };
        try {
          for await (const object of listAll<Unstructured>(client, resource, options)) {
            workloads.#add({ group, kind, namespace, name: object.metadata.name, object });
          }
        } catch (error) {
          if (kind === "Pod" || !hasReason(error, "Forbidden")) throw error;
        }
      }));
    }
    return workloads;
  }

  #add(node: LiveNode): void {
    this.#nodes.set(entryId(node), node);
    const owner = node.object.metadata.ownerReferences?.find((reference) => reference.controller);
    if (!owner) return;
    const id = entryId({ ...owner, group: parseApiVersion(owner.apiVersion).group, namespace: node.namespace });
    if (!this.#children.has(id)) this.#children.set(id, []);
    this.#children.get(id)!.push({ node, ownerUid: owner.uid });
  }

  /** Whether the live object of this name belongs to another Release, as it may on the wrong cluster. */
  isForeign(key: EntryKey): boolean {
    const node = this.#nodes.get(entryId(key));
    return node !== undefined && checkOwnership(node.object, this.release) === "other";
  }

  /** Returns the objects that an object controls, newest first. Each has one controller, so there are no duplicates. */
  getChildren(key: EntryKey): LiveNode[] {
    // A recreated Job has the name of its predecessor, whose Pods may still exist.
    const uid = this.#nodes.get(entryId(key))?.object.metadata.uid;
    const created = ({ object }: LiveNode): string => object.metadata.creationTimestamp ?? "";
    return (this.#children.get(entryId(key)) ?? [])
      .filter(({ node, ownerUid }) => (uid ?? ownerUid) === ownerUid && !this.#controls(node, key))
      .map(({ node }) => node).sort((a, b) => created(b).localeCompare(created(a)));
  }

  /** Returns the object, if it is live, and everything below it. */
  getSubtree(key: EntryKey): LiveNode[] {
    const node = this.#nodes.get(entryId(key));
    return [...(node ? [node] : []), ...this.getChildren(key).flatMap((child) => this.getSubtree(child))];
  }

  /** Detects a cycle of owner references. */
  #controls(owner: EntryKey, key: EntryKey): boolean {
    const seen = new Set([entryId(owner)]);
    for (const id of seen) for (const { node } of this.#children.get(id) ?? []) seen.add(entryId(node));
    return seen.has(entryId(key));
  }
}

/** Whether an object is a built-in workload, or a custom resource whose operator may create Pods. */
export function mayOwnPods({ group, kind, namespace }: EntryKey): boolean {
  if (namespace === "" || group.endsWith(".k8s.io")) return false;
  return group === "" ? kind === "Pod" || kind === "ReplicationController" : !["policy", "autoscaling"].includes(group);
}
