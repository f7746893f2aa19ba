/** Keeps objects that a stopped application shares with others from being pruned. @module */
import { createHash } from "node:crypto";
import { entryId, type EntryKey, entryKey } from "../../../shared/status/inventory/mod.ts";
import { type Step, type SwitchContext, toAdvance } from "../adapter.ts";
import { applyAnnotations, FLUX_PRUNE, forEachLive, hasManager, setKeepMarker } from "./deployed.ts";
import { Connection, type FluxNode } from "./objects.ts";

/**
 * Returns the field manager that writes the prune protection for a stopped Flux object. Each stopped object has its own
 * manager, so a shared object stays protected for as long as any of them needs that.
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
      // If another run has taken over the switch record, it relies on the protection, so leave it in place.
      if (!live || !lease.holds(live)) return;
      const target = new Connection(await connectToTarget(), clock);
      await setKeepMarker(target, [...added.values()], undefined, signal, manager);
    }),
  };
}
