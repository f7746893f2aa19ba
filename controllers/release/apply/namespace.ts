/** Implements `spec.createNamespace`. @module */
import { ensureNamespace } from "../../../shared/cluster/apply/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { type Blocked, Rejected } from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";

/** Creates or updates the target namespace. Returns `Blocked` if the cluster rejects that. */
export async function createNamespace(
  { release, target, events, signal }: Uses<"release" | "target" | "events" | "signal">,
  { warns = true } = {},
): Promise<Blocked | undefined> {
  try {
    const warning = await ensureNamespace(target, release, signal);
    if (warning && warns) events.event(release, "Warning", "NamespaceConflict", warning);
    return undefined;
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return new Rejected(`Cannot apply spec.createNamespace: ${error.message}`, error);
  }
}
