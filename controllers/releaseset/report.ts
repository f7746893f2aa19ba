/** Writes a set's status with the previews that it refers to, and emits events for its changes. @module */
import { listMembers } from "./indexes.ts";
import { RELEASE_SETS, type ReleaseSet } from "../../shared/api/mod.ts";
import { usesExpressions } from "../../shared/api/releaseset/mod.ts";
import { updateStatus } from "../common/mod.ts";
import type { SourcePins } from "../../shared/releaseset/resolve/mod.ts";
import type { Decision } from "./decide.ts";
import type { SetDeps } from "./deps.ts";
import type { Pass } from "./load.ts";
import { recordOutage } from "./observe/observed_health.ts";
import type { CurrentInputs, InputWait } from "./revisions/current_inputs.ts";
import { recordAttempts } from "./revisions/attempts.ts";
import { digestInputs } from "./revisions/upgrade.ts";
import { withDeployedRevisions } from "./revisions/deployed.ts";
import { applyRetention } from "./revisions/retention.ts";
import { recordVersions, withRunningVersions } from "./revisions/versions.ts";
import { listPinnedArtifacts } from "./sources/pinned_artifacts.ts";
import { nextStatus } from "./status.ts";
import { addPendingChanges, listPendingInstalls } from "./upcoming.ts";
import { describeRevision, describeStep, listSteps } from "../../shared/api/state/mod.ts";
import { type EventRecorder, findCondition } from "../../shared/kube/controller/mod.ts";

export interface Report {
  stored: ReleaseSet;
  /** The pins in use. It is undefined while the inputs are being fetched, because their snapshots are not pinned yet. */
  retained: readonly SourcePins[] | undefined;
}

export async function report(
  deps: SetDeps,
  pass: Pass,
  newest: CurrentInputs | InputWait,
  { fleet, plan, assigned, removals, unknownClusters, addedSince }: Decision,
): Promise<Report> {
  const { set, cache, revisions, now, signal } = pass;
  const { heartbeats } = deps;
  const inputs = "message" in newest ? undefined : newest;
  const clusters = fleet.observe(plan.progress.revisions[0]!.revision);
  const installs = listPendingInstalls(set, fleet, plan);
  const previewed = await cache.previews.update(set, addPendingChanges(set, fleet, plan), installs);
  const counted = withDeployedRevisions(await cache.secrets.update(previewed, fleet, plan), fleet, plan);
  const steps = withRunningVersions(set, counted, plan, fleet.members);
  const progress = applyRetention(set.spec, { ...plan.progress, steps });
  const archive = await cache.store.archive.update(set, { ...plan.progress, steps }, progress, revisions.loaded);
  recordVersions(set, progress.history, () => listMembers(deps.releases, set));
  const retained = [
    ...inputs ? [inputs.sources.pins] : [],
    ...progress.revisions.flatMap(({ revision, renderRef }) => renderRef && revisions.loaded.get(revision)?.pins || []),
  ];
  const requested = "message" in newest ? newest.artifacts ?? [] : newest.sources.artifacts;
  const status = nextStatus(set, {
    plan: { ...plan, progress },
    archive,
    pinnedArtifacts: listPinnedArtifacts(requested, retained),
    clusters,
    assigned,
    sources: inputs?.sources.sources ?? set.status?.sources ?? [],
    reads: inputs ? inputs.sources.reads : set.status?.reads,
    inputsDigest: inputs && usesExpressions(set.spec) ? getInputsDigest(pass, inputs) : set.status?.inputs?.digest,
    itemsRevision: inputs ? inputs.itemsRevision : set.status?.itemsRevision,
    references: inputs?.references,
    removal: fleet.removal,
    addedSince,
    pending: removals.pending,
    unknownClusters,
    sync: inputs || pass.sync?.error || ("message" in newest && newest.isSynced) ? pass.sync : undefined,
    wait: "message" in newest ? newest : undefined,
    now,
  });
  const commitLog = await recordAttempts(deps, set, status);
  if (commitLog) status.commitLog = commitLog;
  const soaking = set.spec.strategy.onChange === "Queue" ? assigned : clusters;
  if (heartbeats) recordOutage(heartbeats, status, plan, soaking.flatMap(({ members }) => members), now);
  return { stored: await writeStatus(deps, set, status, signal), retained: inputs && retained };
}

export async function writeStatus(
  deps: SetDeps,
  set: ReleaseSet,
  status: NonNullable<ReleaseSet["status"]>,
  signal: AbortSignal,
): Promise<ReleaseSet> {
  const stored = await updateStatus(deps.client, RELEASE_SETS, set, status, signal);
  if (stored !== set) deps.writeCache.record(stored);
  emitEvents(deps.events, set, stored);
  return stored;
}

/** Returns `status.inputs.digest`. It covers every Release, so it is computed only if the revision or the Clusters change. */
function getInputsDigest({ cache, selected, revisions }: Pass, inputs: CurrentInputs): string {
  const key = [revisions.progress.revisions[0]!.revision, ...selected.map(({ metadata }) => metadata.name)].join();
  if (cache.inputsDigest?.key !== key) cache.inputsDigest = { key, value: digestInputs(inputs) };
  return cache.inputsDigest.value;
}

/** Emits the events for a change of a set's status. */
function emitEvents(events: EventRecorder, before: ReleaseSet, after: ReleaseSet): void {
  const isSameRevision = before.status?.revision === after.status?.revision;
  for (const type of ["RolloutSucceeded", "DeletionBlocked", "EmptySteps"]) {
    const [a, b] = [before, after].map(({ status }) => findCondition(status?.conditions, type));
    // Every rollout that has an empty step gets its own warning.
    const repeats = type === "EmptySteps" && (a?.message !== b?.message || !isSameRevision);
    if (!b || (a?.status === b.status && a.reason === b.reason && !repeats)) continue;
    // The start of a rollout gets no event, because there is nothing to report yet. An event follows when the rollout
    // first waits or has a result.
    if (b.reason === "Progressing" && (!a || a.status === "True")) continue;
    const isWarning = b.status === "False" || type !== "RolloutSucceeded" || b.reason === "WaitingForClusters";
    events.event(after, isWarning ? "Warning" : "Normal", type === "DeletionBlocked" ? type : b.reason, b.message);
  }
  const earlier = listSteps(before);
  emitPinExpiries(events, before, after);
  for (const { step, approvedBy, approvedAt } of listSteps(after)) {
    const known = earlier[step - 1];
    if (approvedBy !== undefined && (known?.approvedBy !== approvedBy || known.approvedAt !== approvedAt)) {
      events.event(after, "Normal", "Approved", `Step ${step} was approved by ${approvedBy}`);
    }
  }
}

function emitPinExpiries(events: EventRecorder, before: ReleaseSet, after: ReleaseSet): void {
  for (const { step, by, expiresAt } of after.spec.pins ?? []) {
    const pinned = listSteps(before)[step - 1];
    const current = listSteps(after)[step - 1];
    if (!expiresAt || pinned?.trigger !== "Pin" || !current || current.trigger === "Pin") continue;
    if (!after.status?.expired?.includes(expiresAt)) continue;
    const { revision } = current;

    const verb = revision === pinned.revision ? "stays at" : "continues with";
    const outcome = revision
      ? `${verb} revision ${describeRevision(after, revision, current.step)}`
      : "waits for a revision";
    const message = `The pin of ${describeStep(after, step)}${by ? ` by ${by}` : ""} expired at ${expiresAt}`;
    events.event(after, "Normal", "PinEnded", `${message}. The step ${outcome}`);
  }
}
