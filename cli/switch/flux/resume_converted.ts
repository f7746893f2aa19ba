/** Finds out what Git says about a stopped object of a following root. @module */
import { listAll } from "../../common/list_all.ts";
import { readRecord } from "../record.ts";
import { attachSource } from "../../../shared/convert/flux/switch_edits.ts";
import { readFluxInventory } from "./inventory.ts";
import { type Connection, type FluxNode, type FluxObject, isSuspendedInGit, KUSTOMIZATION } from "./objects.ts";
import type { Restore } from "./stop.ts";

/** Whether `--back` must not resume the object. Its parent must have updated it first. */
export function staysSuspended(live: FluxObject): boolean {
  return isSuspendedInGit(live) ||
    (live.spec.suspend === true && !!readRecord<Restore>(live)?.restore.wasSuspendedByHand);
}

/** Whether a Kustomization has applied the object, and none has it any more. The switch has kept it from being pruned. */
export async function hasLeftGit(flux: Connection, { title }: FluxNode, { metadata }: FluxObject): Promise<boolean> {
  const resource = await flux.mapper.resourceFor(KUSTOMIZATION);
  if (!resource || !metadata.labels?.["kustomize.toolkit.fluxcd.io/name"]) return false;
  for await (const parent of listAll<FluxObject>(flux.client, resource, {})) {
    // A parent that has left Git too keeps its old inventory.
    if (parent.spec.suspend && !readRecord(parent) && attachSource(parent).sourceRef) continue;
    const entries = await readFluxInventory(parent, undefined);
    if (entries.some(({ kind, namespace, name }) => `${kind} ${namespace}/${name}` === title)) return false;
  }
  return true;
}
