/** Mode Retire: deletes the objects, but keeps the Release, its Renders and its history. @module */
import { activeRender } from "../../../shared/api/mod.ts";
import { awaitReadersOfRemoval, type ReaderContext } from "../status/value_readers.ts";
import {
  managedEntries,
  membershipWriter,
  monitoredEntries,
  recordedHooks,
} from "../../../shared/status/inventory/mod.ts";
import { Blocked, catchTargetErrors, type ConnectedCluster } from "../../../shared/release/common/mod.ts";
import { checkRetirement } from "../restore/restore.ts";
import { writeRecords } from "../hooks/context.ts";
import { loadDeleteHooks } from "../hooks/uninstall.ts";
import type { ActionProgress } from "../lifecycle/progress.ts";
import { uninstall, type UninstallContext } from "../lifecycle/uninstall.ts";
import { checkPreconditions } from "../preconditions.ts";
import type { Mode } from "./mode.ts";
import { findFirstHold, RETIREMENT_GATES } from "../../../shared/release/gates/gates.ts";

export const retireMode: Mode<ConnectedCluster> = {
  select: async (ctx) => ({ subject: await checkPreconditions(ctx) }),
  findHold: (ctx, cluster) => findFirstHold(ctx, { Restore: checkRetirement, ...RETIREMENT_GATES }, cluster),
  async act(ctx, { subject, blocked }) {
    if (!subject) return { blocked };
    const outcome = await catchTargetErrors(ctx.release, () => retire({ ...ctx, target: subject.target }));
    return outcome instanceof Blocked ? { blocked: outcome } : outcome;
  },
};

/** Continues the retirement. The inventory is emptied last, so that a crash leaves no untracked objects. */
async function retire(
  ctx: UninstallContext & ReaderContext,
): Promise<{ blocked: Blocked; retirement: "InProgress" | "Done"; action: ActionProgress }> {
  const { release, status, inventory, writer } = ctx;
  const { name } = release.spec.cluster;
  const entries = managedEntries(inventory());
  const progress = (own: ActionProgress): ActionProgress =>
    status.lifecycle?.action === "Retire"
      ? own
      : { failed: "the Release is retired (spec.desiredState: Retired); resume it first" };
  const hooks = entries.length > 0 ? await loadDeleteHooks(ctx) : undefined;
  const remaining = hooks instanceof Blocked
    ? hooks
    : await uninstall(ctx, entries, hooks) ?? (entries.length > 0 ? await awaitReadersOfRemoval(ctx) : undefined);
  if (remaining) {
    const { message: pending, requeueAfter } = remaining;
    const blocked = new Blocked("Retired", `Removing objects from Cluster ${name}. ${pending}`, requeueAfter);
    return { blocked, retirement: "InProgress", action: progress({ pending }) };
  }
  if (monitoredEntries(inventory()).length > 0) {
    await membershipWriter.run({ writer, release, inventory: inventory(), entries: [] });
  }
  await writeRecords(ctx, [], recordedHooks(inventory()));
  const hasApplied = entries.length > 0 || activeRender(status) !== undefined;
  const nothing = `was removed from Cluster ${name}, because the Release has applied no object`;
  const message = hasApplied
    ? `Removed all unprotected objects from Cluster ${name} because spec.desiredState is Retired; run convoy resume to reinstall them`
    : `Nothing ${nothing}. spec.desiredState is Retired; run convoy resume to install it`;
  const action = progress({
    done: hasApplied ? `removed all unprotected objects from Cluster ${name}` : `nothing ${nothing}`,
  });
  return { blocked: new Blocked("Retired", message), retirement: "Done", action };
}
