/** Returns an Application to Argo CD, after Argo CD has shown that its sync would delete nothing. @module */
import { SWITCH_RECORD } from "../../../shared/api/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import { STOPPED_DESTINATION } from "../../../shared/convert/argocd/destination.ts";
import { formatTitle, keyOf } from "../../../shared/kube/client/mod.ts";
import { entryId, formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import { type Part, type Step, type SwitchContext, toAdvance } from "../adapter.ts";
import {
  type Application,
  APPLICATIONS,
  hasOldComparison,
  hasOperation,
  hasStopLeft,
  isDisconnected,
  isRefreshing,
  isSkipped,
  listResources,
  patchApplication,
  readAutomated,
  readRestore,
  REFRESH,
  type Restore,
  SKIP_RECONCILE,
} from "./application.ts";
import type { Installation } from "./installation.ts";
import { watchParentSyncs } from "./parent_syncs.ts";
import { findChildEntry, listChildren } from "./parents.ts";
import { listQueuedSync, NO_REFRESH, skip } from "./stop.ts";
import { listHarmfulOptions } from "./sync_options.ts";

const PARENT_WAIT_MS = 60_000;

export async function planResume(
  installation: Installation,
  application: Application,
  context: SwitchContext,
): Promise<Part> {
  const title = formatTitle(application);
  const restore = readRestore(application);
  if (application.metadata.deletionTimestamp) {
    return { blockers: [`${title} is being deleted. Complete the deletion with --finish, and then create it again.`] };
  }
  if (!restore && context.releases.every(({ release }) => release.spec.observeOnly)) return {};
  const automated = restore?.automated ?? readAutomated(application);
  const children = installation.applications.filter((child) => {
    const stopped = child !== application && findChildEntry(application, child) && readRestore(child);
    return stopped && (stopped.automated || stopped.finalizers.length > 0) && !context.selected.has(formatTitle(child));
  });
  return {
    blockers: [
      ...listQueuedSync(application),
      ...children.map((child) =>
        `${title} would undo the stop of ${formatTitle(child)}. Select the Releases of that stopped Application too.`
      ),
      ...automated ? await listHarmfulOptions(installation.client, application, context) : [],
    ],
    notes: [
      automated
        ? `${title} deploys its own source and values, without later changes to the Release. A sync may run its hooks.`
        : `${title} has no automated sync, so it applies nothing until you sync it or enable automated sync where it is defined.`,
    ],
    checks: [compare(installation, application, context, restore)],
    steps: restore ? [restoreSettings(installation, application, context, restore)] : [],
  };
}

/** A skipped Application's status is out of date, so Argo CD must compare it again. Automated sync stays off. */
export function compare(
  installation: Installation,
  planned: Application,
  context: SwitchContext,
  wanted: Restore | undefined,
): Step {
  const { client } = installation;
  let requested: Application | undefined;
  return {
    description: `Let Argo CD compare ${formatTitle(planned)}, and check that a sync would delete nothing`,
    async advance(signal, warn) {
      const application = await client.get<Application>(APPLICATIONS, planned.metadata, { signal });
      if (!requested) {
        const [queued] = listQueuedSync(application);
        if (queued) return { failed: queued };
        if (isSkipped(application) && readAutomated(application)) {
          // A parent has restored it, so Argo CD cannot compare without syncing.
          if (context.root) return { done: true };
          return {
            failed: `Automated sync of ${
              formatTitle(planned)
            } is on again. Run the command without --back to turn it off, and then repeat --back`,
          };
        }
        requested = await patchApplication(client, application, {
          annotations: { [SKIP_RECONCILE]: null, [REFRESH]: "normal" },
          isDisconnected: false,
        });
        return { pending: NO_REFRESH };
      }
      if (isRefreshing(application)) return { pending: NO_REFRESH };
      const risk = findRisk(installation, application, context, wanted);
      // `convoy switch` stops an Application by making its destination invalid. A parent's sync can write back that
      // destination, or the error that it caused. Neither fails the step, which asks Argo CD for another refresh.
      const isOwnError = isDisconnected(application) || risk?.includes(STOPPED_DESTINATION);
      if (risk && !isOwnError) {
        if (readRestore(application) && !hasOperation(application)) {
          await skip(client, application, isDisconnected(planned));
        }
        return { failed: `${risk}. Its Releases were not changed` };
      }
      if (isOwnError || hasOldComparison(application, requested)) {
        requested = undefined;
        return { pending: NO_REFRESH };
      }
      const ids = new Set(listResources(application).map(entryId));
      const left = context.releases.flatMap(({ objects }) => objects).filter((object) => !ids.has(entryId(object)));
      if (left.length > 0) {
        const names = left.map(formatObjectRef).join(", ");
        warn(`${formatTitle(planned)} does not have these objects, so they stay and no tool updates them: ${names}`);
      }
      return { done: true };
    },
    undo: toAdvance(async (signal) => {
      const application = await client.get<Application>(APPLICATIONS, planned.metadata, { signal });
      if (!isSkipped(planned) || isSkipped(application) || hasOperation(application)) return;
      if (context.lease.holds(application)) await skip(client, application, isDisconnected(planned));
    }),
  };
}

function findRisk(
  installation: Installation,
  application: Application,
  context: SwitchContext,
  wanted: Restore | undefined,
): string | undefined {
  const title = formatTitle(application);
  const error = application.status?.conditions?.find(({ type }) =>
    /^(Comparison|InvalidSpec|Unknown)Error$/.test(type)
  );
  if (error || !["Synced", "OutOfSync"].includes(application.status?.sync?.status ?? "")) {
    return `Argo CD cannot compare ${title}: ${error?.message ?? "its sync status is unknown"}`;
  }
  const managed = new Set(context.releases.flatMap(({ objects }) => objects.map(entryId)));
  const prunes = (wanted?.automated ?? readAutomated(application))?.prune;
  const pruned = listResources(application)
    .filter((entry) => entry.requiresPruning && (prunes || managed.has(entryId(entry))));
  if (pruned.length > 0) {
    return `A sync of ${title} would prune ${formatNames(pruned.map(formatObjectRef))}. ` +
      "Point it at a source that has these objects, or delete them yourself";
  }
  const existing = new Set(installation.applications.map(keyOf));
  const removed = listChildren(application).map((metadata) => keyOf({ metadata })).filter((key) => !existing.has(key));
  if (removed.length === 0 || !installation.isLocal(application)) return undefined;
  return `A sync of ${title} would create the Applications ${
    formatNames(removed)
  }, whose objects a Release may manage. ` +
    "Remove them from its source, or first return them to Argo CD with --back";
}

export function restoreSettings(
  installation: Installation,
  planned: Application,
  { clock }: SwitchContext,
  restore: Restore,
  awaitsSync = true,
): Step {
  const { client } = installation;
  let earlierSync = "";
  let findParentSync: ReturnType<typeof watchParentSyncs> | undefined;
  return {
    description: `Restore the sync policy and the finalizers of ${formatTitle(planned)}, and wait for Argo CD`,
    async advance(signal, warn) {
      const pending = await findParentSync?.(signal);
      const application = await client.get<Application>(APPLICATIONS, planned.metadata, { signal });
      const sync = application.status?.operationState;
      if (readRestore(application) || hasStopLeft(application, restore.automated)) {
        findParentSync = undefined;
        earlierSync = sync?.startedAt ?? "";
        const trigger = restore.wasSkipped
          ? { [SKIP_RECONCILE]: "true" }
          : { [SKIP_RECONCILE]: null, [REFRESH]: "normal" };
        await patchApplication(client, application, {
          annotations: { [SWITCH_RECORD]: null, ...trigger },
          finalizers: [...new Set([...application.metadata.finalizers ?? [], ...restore.finalizers])],
          automated: restore.automated,
          isDisconnected: false,
        });
        return restore.wasSkipped ? { done: true } : { pending: NO_REFRESH };
      }
      if (isRefreshing(application)) return { pending: NO_REFRESH };
      if (pending) return { pending };
      // Wait for the parents' syncs that are already running, because they can write back the settings that stopped the
      // Application. A sync that starts later reads the restored settings, so it is harmless.
      if (!findParentSync) {
        findParentSync = watchParentSyncs(installation, planned, clock, PARENT_WAIT_MS);
        return await this.advance(signal, warn);
      }
      if (!awaitsSync) return { done: true };
      if (hasOperation(application)) return { pending: `a sync is in progress: ${sync?.message ?? "it is queued"}` };
      const { phase = "", startedAt = "", message } = sync ?? {};
      if (startedAt <= earlierSync || !["Failed", "Error"].includes(phase)) return { done: true };
      return { failed: `Argo CD has resumed ${formatTitle(planned)}, but its sync failed: ${message}` };
    },
  };
}
