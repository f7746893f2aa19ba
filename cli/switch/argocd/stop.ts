/**
 * Stops an Application in two writes. The first turns automated sync off and requests a refresh, whose end proves that
 * the controller has seen that. The second makes the controller skip the Application, so that it runs no manual sync and
 * does not restore the finalizers of delete hooks. It also makes the destination invalid, because a refresh that is
 * already scheduled still runs, and would carry out a sync or a cascading deletion.
 * @module
 */
import { SWITCH_RECORD } from "../../../shared/api/mod.ts";
import { describeKargoStage } from "../../../shared/convert/argocd/kargo.ts";
import { formatTitle, ignoreNotFound, keyOf, type KubeClient } from "../../../shared/kube/client/mod.ts";
import type { Progress } from "../../../shared/relations/mod.ts";
import type { Part, Step, SwitchContext } from "../adapter.ts";
import {
  type Application,
  APPLICATIONS,
  hasHarmfulFinalizers,
  hasOperation,
  hasStopLeft,
  isDisconnected,
  isRefreshing,
  isSkipped,
  isStopped,
  listCascadeFinalizers,
  listHarmlessFinalizers,
  patchApplication,
  readAutomated,
  readRestore,
  REFRESH,
  type Restore,
  SKIP_RECONCILE,
} from "./application.ts";
import type { Installation } from "./installation.ts";
import { watchParentSyncs } from "./parent_syncs.ts";
import { findChildEntry, findWaitingParents, listGitChanges, listStalledParents } from "./parents.ts";

export const NO_REFRESH = "Argo CD has not refreshed the Application; check that its application controller runs";
/**
 * How long to wait for a parent Application's running sync after `convoy switch` has stopped a child, or has undone
 * that stop. It is shorter than `CLEANUP_MS`, the time limit of an undo.
 */
const PARENT_SYNC_MS = 15_000;

/** What the parents that keep running mean for a stop. */
interface Parents {
  /** Those that may wait for the health of the Application. */
  waiting: Application[];
  gitChanges: string[];
}

export function planStop(
  installation: Installation,
  application: Application,
  context: SwitchContext,
  { waiting, gitChanges }: Parents = {
    waiting: findWaitingParents(installation, application, context.selected),
    gitChanges: [...listGitChanges(installation, application, context.selected)],
  },
): Part {
  const title = formatTitle(application);
  if (application.metadata.deletionTimestamp) {
    const fix = isStopped(application)
      ? "Use --finish to complete the deletion without a cascade."
      : "Wait until it is gone.";
    return { blockers: [`${title} is being deleted. ${fix}`] };
  }
  const blockers = [...listQueuedSync(application), ...listStalledParents(application, waiting)];
  if (isStopped(application) && !hasHarmfulFinalizers(application)) return { blockers, gitChanges };
  const kargo = !readRestore(application) && describeKargoStage(application);
  if (kargo) blockers.push(`${kargo}.`);
  // A refresh with an invalid destination would make the health Unknown, which can stall a parent.
  const disconnects = waiting.length === 0;
  const warning =
    `Do not sync or delete ${title} in Argo CD. For some minutes after the switch, Argo CD may still carry out a sync or a deletion.`;
  const disable = disableSync(installation, application, context);
  return {
    blockers,
    gitChanges,
    notes: [...context.root ? [] : listNotes(installation, application), ...disconnects ? [] : [warning]],
    steps: [disable, skipReconciliation(installation, application, disconnects, disable, context)],
  };
}

function* listNotes({ parents }: Installation, application: Application): Iterable<string> {
  const { finalizers, annotations } = application.metadata;
  const title = formatTitle(application);
  if (finalizers?.some((name) => name.includes("-delete-finalizer."))) {
    yield `${title} has delete hooks, which do not run. Remove it only with --finish.`;
  }
  const tracker = annotations?.["argocd.argoproj.io/tracking-id"]?.split(":")[0];
  if (tracker && !parents.some((parent) => findChildEntry(parent, application))) {
    yield `${title} was applied by the Application ${tracker}, which is not on this cluster. If ${tracker} still exists, ` +
      "first remove automated sync and the resources finalizer in its source.";
  }
}

/** A sync of a skipped Application stays queued, and would run as soon as the controller looks at it. */
export function listQueuedSync(application: Application): string[] {
  if (!isSkipped(application) || !application.operation) return [];
  const { namespace, name } = application.metadata;
  return [
    `${formatTitle(application)} has a queued sync. Remove it: ` +
    `kubectl -n ${namespace} patch applications.argoproj.io ${name} --type=merge -p '{"operation":null}'`,
  ];
}

/** Writes the second half of the stop. */
export async function skip(client: KubeClient, application: Application, disconnects: boolean): Promise<void> {
  const annotations = { [SKIP_RECONCILE]: "true" };
  await patchApplication(client, application, {
    annotations,
    finalizers: listHarmlessFinalizers(application),
    isDisconnected: disconnects,
  });
}

function disableSync(installation: Installation, planned: Application, context: SwitchContext): Step {
  const { client } = installation;
  let isWritten = false;
  let before: Application | undefined;
  let undo: Step["advance"] | undefined;
  return {
    description: `Turn off automated sync of ${formatTitle(planned)}, and wait until Argo CD has no sync in progress`,
    async advance(signal) {
      const application = await client.get<Application>(APPLICATIONS, planned.metadata, { signal });
      if (!isSkipped(application) && isRefreshing(application)) return { pending: NO_REFRESH };
      if (isWritten && !isReverted(application, context)) return checkIdle(application, context) ?? { done: true };
      const stored = readRestore(application);
      const cascade = listCascadeFinalizers(application);
      const automated = readAutomated(application);
      const restore: Restore = {
        automated: automated ?? stored?.automated,
        finalizers: [...new Set([...stored?.finalizers ?? [], ...cascade])],
        ...(stored ? stored.wasSkipped : isSkipped(application)) && { wasSkipped: true },
      };
      if (!before || !context.lease.holds(application)) before = application;
      await patchApplication(client, application, {
        annotations: {
          [SWITCH_RECORD]: context.lease.formatRecord(context.releases, restore),
          ...!isSkipped(application) && { [REFRESH]: "normal" },
        },
        finalizers: (application.metadata.finalizers ?? []).filter((name) => !cascade.includes(name)),
        automated: automated && null,
      });
      isWritten = true;
      return { pending: NO_REFRESH };
    },
    undo: async (...args) =>
      before ? await (undo ??= createUndo(installation, before, context))(...args) : { done: true },
  };
}

/**
 * Whether a sync has undone the stop by `convoy switch`. The Application's own sync, or a parent's sync that was
 * already running, can write the old settings back. This is checked only if a root Release (one with
 * `spec.render.convert`) reads the Application from Git. Otherwise the result is false.
 */
function isReverted(application: Application, { root }: SwitchContext): boolean {
  return root !== undefined && (readAutomated(application) !== undefined || !readRestore(application));
}

function createUndo(installation: Installation, before: Application, { lease, clock }: SwitchContext): Step["advance"] {
  const { client } = installation;
  let findParentSync: ReturnType<typeof watchParentSyncs> | undefined;
  return async (signal) => {
    const pending = await findParentSync?.(signal);
    if (pending) return { pending };
    const live = await ignoreNotFound(client.get<Application>(APPLICATIONS, before.metadata, { signal }));
    if (!live) return { done: true };
    const hasReturned = findParentSync && !readRestore(live) && hasStopLeft(live, readAutomated(before));
    if (!lease.holds(live) && !hasReturned) return { done: true };
    if (live.metadata.deletionTimestamp) return { failed: `${formatTitle(live)} is being deleted` };
    await undoStop(client, live, before);
    if (findParentSync) return { done: true };
    findParentSync = watchParentSyncs(installation, before, clock, PARENT_SYNC_MS);
    return { pending: "a sync of a parent may stop the Application again" };
  };
}

/**
 * Restores the annotations, finalizers, automated sync and destination of a stopped Application in one patch. It keeps
 * what other clients have changed since.
 */
async function undoStop(client: KubeClient, live: Application, before: Application): Promise<void> {
  const { annotations = {}, finalizers = [] } = before.metadata;
  const harmless = listHarmlessFinalizers(before);
  await patchApplication(client, live, {
    annotations: {
      [SWITCH_RECORD]: annotations[SWITCH_RECORD] ?? null,
      [SKIP_RECONCILE]: annotations[SKIP_RECONCILE] ?? null,
      ...!isSkipped(before) && { [REFRESH]: isSkipped(live) ? "normal" : null },
    },
    finalizers: [
      ...new Set([...finalizers.filter((name) => !harmless.includes(name)), ...live.metadata.finalizers ?? []]),
    ],
    automated: live.spec.syncPolicy?.automated ? undefined : readAutomated(before),
    isDisconnected: isDisconnected(before),
  });
}

function skipReconciliation(
  installation: Installation,
  planned: Application,
  disconnects: boolean,
  disable: Step,
  context: SwitchContext,
): Step {
  const { client } = installation;
  let isRepeating = false;
  let findParentSync: ReturnType<typeof watchParentSyncs> | undefined;
  return {
    description: `Make Argo CD skip ${formatTitle(planned)}, and remove its finalizers`,
    async advance(signal, warn) {
      const pending = await findParentSync?.(signal);
      if (pending) return { pending };
      const application = await client.get<Application>(APPLICATIONS, planned.metadata, { signal });
      if (isRepeating || isReverted(application, context)) {
        const progress = await disable.advance(signal, warn);
        isRepeating = !("done" in progress);
        return isRepeating ? progress : { pending: "the Application is not stopped yet" };
      }
      const busy = checkIdle(application, context);
      if (busy) return busy;
      if (isSkipped(application) && !hasHarmfulFinalizers(application)) return { done: true };
      await skip(client, application, disconnects);
      // Wait for the parents' running syncs, because they can overwrite the stop with the Application's old settings.
      if (context.root) findParentSync = watchParentSyncs(installation, planned, context.clock, PARENT_SYNC_MS);
      return { pending: "the Application is not stopped yet" };
    },
  };
}

/** Returns undefined if the Application neither syncs nor can start to. */
function checkIdle(application: Application, { root }: SwitchContext): Progress<never> | undefined {
  if (readAutomated(application) || !readRestore(application) || application.metadata.deletionTimestamp) {
    return {
      failed: `Another client has changed Application ${keyOf(application)} back, or deleted it. ` +
        (root
          ? "Check that its parent ignores changes to its sync policy and finalizers"
          : "Remove spec.syncPolicy.automated and the resources finalizer where the Application is defined"),
    };
  }
  return hasOperation(application) ? { pending: "a sync is in progress; wait for it, or terminate it" } : undefined;
}
