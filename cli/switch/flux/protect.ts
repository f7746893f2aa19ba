/**
 * Keeps objects from being pruned if they belong both to a Flux object that `convoy switch` has suspended and to
 * another application.
 * @module
 */
import { createHash } from "node:crypto";
import { entryId, type EntryKey, entryKey } from "../../../shared/status/inventory/mod.ts";
import { type Step, type SwitchContext, toAdvance } from "../adapter.ts";
import { applyAnnotations, FLUX_PRUNE, forEachLive, hasManager, setKeepMarker } from "./deployed.ts";
import { Connection, type FluxNode } from "./objects.ts";

/**
 * Returns the name of the field manager that protects the shared objects of one suspended Flux object. The manager
 * applies a marker that prevents pruning. Each Flux object has its own manager, so the marker stays on a shared object
 * until the last manager removes it.
 */
export function getProtectionManager({ title }: FluxNode): string {
  return `convoy-switch-keep-${createHash("sha256").update(title).digest("hex").slice(0, 10)}`;
}

export function protectFromPruning(
  node: FluxNode,
  entries: readonly EntryKey[],
  { lease, clock, connectToTarget }: SwitchContext,
): Pick<Step, "advance" | "undo"> {
  const manager = getProtectionManager(node);
  /** The objects that this run was the first to protect. An undo removes the protection only from these objects. */
  const added = new Map<string, EntryKey>();
  return {
    advance: toAdvance(async (signal) => {
      const target = new Connection(await connectToTarget(), clock);
      await forEachLive(target, entries, signal, async (resource, live) => {
        const entry = entryKey({ ...resource, ...live.metadata });
        if (!hasManager(live, manager)) added.set(entryId(entry), entry);
        await applyAnnotations(target, resource, live, { annotations: FLUX_PRUNE, manager }, signal);
      });
    }),
    undo: toAdvance(async (signal) => {
      const live = added.size > 0 && await lease.read(signal);
      // If another run of `convoy switch` has since started to switch this Flux object, that run relies on the
      // protection. Remove it only if this run still holds the lease.
      if (!live || !lease.holds(live)) return;
      const target = new Connection(await connectToTarget(), clock);
      await setKeepMarker(target, [...added.values()], undefined, signal, manager);
    }),
  };
}
