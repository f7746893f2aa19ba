import type { RemoveContext } from "../../../shared/release/changes/removal.ts";
import type { ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";

/** Objects that are in the inventory but no longer in the Render. */
export interface StaleObjects {
  entries: readonly ManagedEntry[];
  /**
   * The error message for each object that could not be transferred to the Release that now renders it, by entry ID.
   */
  handoverErrors: ReadonlyMap<string, string>;
}

export type PruneContext =
  & RemoveContext
  & Uses<
    | "events"
    | "status"
    | "now"
    | "rendered"
    | "objects"
    | "artifacts"
    | "metrics"
    | "pruneCache"
    | "inventory"
    | "writer"
  >;
