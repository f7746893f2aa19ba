/** Finds the removed children whose objects the parent or another child waits for, as after a rename. @module */
import { isContainerKind } from "../../../../shared/cluster/deletion/mod.ts";
import { GROUP } from "../../../../shared/api/mod.ts";
import { getOwner } from "../../../../shared/cluster/target/mod.ts";
import { listRemovedChildren } from "../../../../shared/release/changes/successors.ts";
import type { ApplyItem } from "../../../../shared/release/desired/mod.ts";
import { listReceivers } from "../../../../shared/release/peers/sharing.ts";
import { apiVersionOf, keyOf } from "../../../../shared/kube/client/mod.ts";
import { entryId, type ManagedEntry } from "../../../../shared/status/inventory/mod.ts";
import type { PruneContext } from "../types.ts";

export async function findBlockingChildren(
  ctx: PruneContext,
  awaited: readonly ApplyItem[],
  stale: readonly ManagedEntry[],
): Promise<Map<ApplyItem, ManagedEntry[]>> {
  const blocked = new Map<ApplyItem, ManagedEntry[]>();
  const children = new Map(
    awaited.filter(({ group }) => group === GROUP).map((item) => [`${item.kind} ${keyOf({ metadata: item })}`, item]),
  );
  for await (const { entry, child, objects } of listRemovedChildren(ctx, stale)) {
    // Several applications can contain a Namespace or a CRD, so its claim does not show that one continues another.
    const exclusive = objects.filter(({ group, version = "", kind }) =>
      !isContainerKind({ apiVersion: apiVersionOf({ group, version }), kind })
    );
    const ids = new Set(exclusive.map(entryId));
    // Check every Release that would take over the removed Release's objects, not only the first. For example, A is
    // renamed to B and then to C. B is the first candidate for A's objects, but B is being removed too.
    for (const { release: receiver, has } of await listReceivers(child.peers, child.release, exclusive)) {
      if (!ids.values().some(has)) continue;
      const taken = keyOf(receiver) === keyOf(ctx.release) && awaited.find(({ id }) => ids.has(id) && has(id));
      if (taken) blocked.getOrInsert(taken, []).push(entry);
      const object = child.peers.sets?.findSet(receiver) ?? receiver;
      const item = children.get(`${object.kind} ${keyOf(object)}`) ??
        children.get(`Release ${getOwner(object)?.release}`);
      if (item) blocked.getOrInsert(item, []).push(entry);
    }
  }
  return blocked;
}
