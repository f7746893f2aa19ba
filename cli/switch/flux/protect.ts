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
 * Returns the name of the field manager that marks the shared objects of one suspended Flux object as not to be pruned.
 * Each Flux object has its own manager, so the mark stays on a shared object until all managers have removed it.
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
  /** The objects that this run has protected and that no earlier run had protected. An undo affects only these. */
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
      // Keep the protection if another run of `convoy switch` has since taken over the Flux object's switch annotation,
      // because that run relies on the protection.
      if (!live || !lease.holds(live)) return;
      const target = new Connection(await connectToTarget(), clock);
      await setKeepMarker(target, [...added.values()], undefined, signal, manager);
    }),
  };
}
