/**
 * Refuses a rollback without a named target if the newest change never reached the cluster and the running version is
 * healthy. The user means to undo that change, but the rollback would undo the healthy version instead.
 * @module
 */
import {
  type GitRepository,
  GROUP,
  type Release,
  RELEASE_SET,
  type ReleaseSet,
  SET_ROLLOUT,
  type SetHistoryEntry,
} from "../../../shared/api/mod.ts";
import {
  describeRevision,
  describeStep,
  findReleaseStep,
  findStep,
  findStoppedChange,
  formatStepFlags,
  getRolloutCondition,
  isNewerRevision,
  isPendingFetch,
  isReachedBySet,
  isUnfinishedRollback,
  isUnrenderedEntry,
  listActivePins,
  listSteps,
  parseAwaitedParent,
  parseStepRevision,
  planRollback,
  type StoppedChange,
  UNRENDERED,
} from "../../../shared/api/state/mod.ts";
import { equalJson, type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { setLabel } from "../../../shared/hub/mod.ts";
import { describeFailedRepository } from "../../../shared/hub/source_use/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { type Application, awaitsParent, isSet } from "../../../shared/relations/mod.ts";
import type { AdmissionRequest } from "../../generic/mod.ts";
import { isWell, requireFault } from "../actions/rollback.ts";
import { setConflict } from "../actions/set_step.ts";
import type { FreezeDeps } from "./freeze.ts";

const UNRENDERED_MANIFEST =
  "its parent could not fetch or render the newest commit, and that commit may change this object's manifest";
const CAUSES: Record<StoppedChange["cause"], string> = {
  Unrendered: "could not be rendered",
  Failed: "has failed",
  Withdrawn: "was withdrawn",
  Retrying: "has failed",
  FailingPods: "has failing Pods",
  Overdue: "is still rolling out",
};

/** @throws StatusError 409 */
export async function checkDefaultRollback(
  deps: FreezeDeps,
  object: JsonObject,
  old: JsonObject,
  { kind, action, actionBody: body = {} }: AdmissionRequest,
): Promise<void> {
  if (kind === "ReleaseSet" && action === "pin" && body["rollback"] === true && !body["revision"]) {
    const set = old as unknown as ReleaseSet;
    const named = body["step"] as string | number | undefined;
    return await requireSetFault(deps, set, named ? findStep(set, named) as number : undefined);
  }
  if (action !== "lifecycle" || body["action"] !== "Rollback" || equalJson(object["spec"], old["spec"])) return;
  const release = old as unknown as Release;
  // Refuse to roll back a healthy Release if the newest change never reached it. The change can be stuck in the parent
  // Release, which applies this Release's manifest, or in the ReleaseSet. Skip the ReleaseSet check if the request has
  // `renderRef`, because the user then knows which version the rollback deploys.
  const cause = await hasUnrenderedManifest(deps, release)
    ? UNRENDERED_MANIFEST
    : !body["renderRef"] && await describeMissedChange(deps, release);
  if (cause) requireFault(release, cause, deps.clock.now());
}

/**
 * Whether the parent of `child` has failed to fetch or render a commit that may change the child's manifest. The parent
 * is the Release that applies this manifest.
 * - If both read the same repository, a failure counts only while the child reports that it waits for the parent.
 * - If they read different repositories, every failure counts, because the commit's effect on the child is unknown.
 */
async function hasUnrenderedManifest({ storage }: FreezeDeps, child: Application): Promise<boolean> {
  const owner = getOwner(child)?.release;
  const stored = owner && await storage.get(`/${GROUP}/releases/${owner}`);
  if (!stored) return false;
  const parent = parseJson(stored.value) as unknown as Release;
  const { source, render } = isSet(child) ? child.spec.template.spec : child.spec;
  const repositories = [source?.git?.repository, render?.helm?.valuesRepository].filter(Boolean);
  return UNRENDERED.includes(findCondition(parent.status?.conditions, "Applied")?.reason ?? "") &&
    (!repositories.includes(parent.spec.source.git?.repository) || awaitsParent(child, parent));
}

/**
 * Returns why the ReleaseSet's newest change has not reached this Release, for example because it failed in staging.
 * Returns undefined if no change is stuck, or if the Release's own step runs a failed revision.
 */
async function describeMissedChange(deps: FreezeDeps, release: Release): Promise<string | undefined> {
  const { namespace, labels } = release.metadata;
  if (!labels?.[RELEASE_SET]) return undefined;
  const set = (await deps.storage.list(`/${GROUP}/releasesets/${namespace}/`)).items
    .map(({ value }) => parseJson(value) as unknown as ReleaseSet).find((set) => isMember(set, release));
  const step = set && findReleaseStep(set, release);
  if (!step || hasFailed(set, step)) return undefined;
  const change = findStoppedChange(set, step);
  if (!change) return await describeUnreadInputs(deps, set);
  return hasChange(set, release, change) ? undefined : describeChange(set, change);
}

/**
 * Returns why the set's newest commit could not be fetched or rendered, or undefined if there is no such failure. The
 * set creates no revision for such a commit, so the status of its steps does not show the failure.
 */
async function describeUnreadInputs(deps: FreezeDeps, set: ReleaseSet): Promise<string | undefined> {
  const { reason, message = "" } = getRolloutCondition(set) ?? {};
  const isBlocked = reason === "WaitingForSource" && !isPendingFetch(message) && !parseAwaitedParent(message);
  const failure = isBlocked || reason === "LimitExceeded"
    ? message
    : await describeFailedRepository(set, (key) => getRepository(deps, key));
  if (failure) return `its newest revision could not be fetched or rendered (${failure})`;
  return await hasUnrenderedManifest(deps, set) ? UNRENDERED_MANIFEST : undefined;
}

async function getRepository({ storage }: FreezeDeps, key: string): Promise<GitRepository | undefined> {
  const stored = await storage.get(`/${GROUP}/gitrepositories/${key}`);
  return stored ? parseJson(stored.value) as unknown as GitRepository : undefined;
}

/**
 * Refuses to roll back a set if its Releases are healthy and its newest change got stuck before it reached them, for
 * example by failing in an earlier step. The user means to undo that change, but the rollback would undo the good
 * version that the Releases still run.
 * @param only the step to roll back, or undefined for all steps
 * @throws StatusError 409 if the rollback is refused
 */
async function requireSetFault(deps: FreezeDeps, set: ReleaseSet, only: number | undefined): Promise<void> {
  const { namespace = "default", name } = set.metadata;
  const now = deps.clock.now();
  const steps = listSteps(set).filter(({ step, ownClusters }) => only ? step === only : ownClusters !== 0)
    .map(({ step }) => step);
  const change = steps.map((step) => findStoppedChange(set, step)).find(Boolean);
  const cause = change ? describeChange(set, change) : await describeUnreadInputs(deps, set);
  const rollback = planRollback(set, only, now);
  if (!cause || typeof rollback === "string" || steps.some((step) => hasFailed(set, step))) return;
  // Allow the request in these two cases, because it then undoes no good version:
  // - It repeats an unfinished rollback.
  // - The change failed in one of these steps, and Convoy has already rolled back the affected clusters automatically.
  if (listActivePins(set, now).some((pin) => steps.includes(pin.step) && isUnfinishedRollback(set, pin))) return;
  if (change?.cause === "Failed" && steps.includes(change.step) && rollback.returned.length > 0) return;

  const members = (await deps.storage.list(`/${GROUP}/releases/${namespace}/`)).items
    .map(({ value }) => parseJson(value) as unknown as Release)
    .filter((one) => isMember(set, one) && (!only || only === (findReleaseStep(set, one) ?? only)));
  if (change && members.some((one) => hasChange(set, one, change))) return;
  // Ignore the problems of Releases that the set cannot update, such as paused, pinned or unreachable ones. Those
  // problems are no reason to roll back the healthy Releases.
  const judged = members.filter((one) => isReachedBySet(one) || isWell(one, now));
  if (judged.length === 0 || !judged.every((one) => isWell(one, now))) return;

  const further = planRollback(omitUndoneContent(set), only, now);
  const flags = typeof further === "object" &&
    (only ? formatStepFlags(set, only, further.revision) : ` --revision ${further.revision}`) +
      (namespace === "default" ? "" : ` -n ${namespace}`);
  throw setConflict(
    set,
    `cannot be rolled back: ${cause}. ${only ? `The clusters of ${describeStep(set, only)}` : "Its clusters"} ` +
      "still run versions that have succeeded and are healthy" +
      (flags ? `. To go further back, run "convoy rollback releaseset/${name}${flags}"` : ""),
  );
}

function isMember(set: ReleaseSet, { metadata }: Release): boolean {
  return metadata.labels?.[RELEASE_SET] === setLabel(set.metadata.name);
}

/** Whether the Release has applied the set's revision `revision`, or a newer one. */
function hasChange(set: ReleaseSet, { metadata, status }: Release, { revision }: StoppedChange): boolean {
  const given = parseStepRevision(metadata.annotations?.[SET_ROLLOUT])?.revision;
  return (given === revision || isNewerRevision(set, given, revision)) &&
    findCondition(status?.conditions, "Applied")?.status === "True";
}

function findRunningEntry({ status }: ReleaseSet, step: number | undefined): SetHistoryEntry | undefined {
  return status?.history?.findLast((entry) => entry.step === step && !isUnrenderedEntry(entry));
}

/** Whether the revision that the step runs has failed. Its Releases can still be healthy, as after a failed check. */
function hasFailed(set: ReleaseSet, step: number): boolean {
  return findRunningEntry(set, step)?.result === "Failed";
}

/**
 * Returns a copy of the set that forgets changes that were already undone. If a step runs its `passedRevision`, the
 * copy clears the step's `failure` and `unproven` (deployed, but not passed yet). Planning a rollback from the copy
 * therefore selects the revision before the running one.
 */
function omitUndoneContent(set: ReleaseSet): ReleaseSet {
  const records = set.status!.records!.map((record) =>
    findRunningEntry(set, record.step)?.revision === listSteps(set)[record.step! - 1]?.passedRevision
      ? { ...record, unproven: false, failure: undefined }
      : record
  );
  return { ...set, status: { ...set.status!, records } };
}

function describeChange(set: ReleaseSet, { cause, revision, step }: StoppedChange): string {
  return `revision ${describeRevision(set, revision)} ${CAUSES[cause]} in ${describeStep(set, step)}`;
}
