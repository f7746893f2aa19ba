/**
 * Lists the *gaps* of a commit: the Releases and ReleaseSets that have not deployed it on some cluster.
 *
 * `convoy wait --revision` keeps waiting for the gaps. It cannot rely on the rollout of a ReleaseSet or a parent
 * Release alone. That rollout can count as done while one cluster is unreachable, or still waits for a soak period or
 * an approval.
 *
 * @module
 */
import { type Release, type ReleaseSet, SET_NEXT } from "../../api/mod.ts";
import {
  type CommitApplication,
  type CommitClusters,
  describePlacement,
  describeStep,
  findReleaseStep,
  formatNamespaceFlag,
  formatStepFlags,
  getFinalStep,
  listActivePins,
  listSteps,
  parseStepRevision,
} from "../../api/state/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { awaitsOtherDeployer, deploysCommits } from "../branch_inputs.ts";
import { isExempt } from "../commit.ts";
import { bypassesSteps, listFamily } from "../family.ts";
import { addLaterCommits } from "../later_commits.ts";
import { findBranch, type RevisionQuery } from "../queries.ts";
import { findCarrier } from "../results/carrier.ts";
import { hasAppliedCommit } from "../results/parent_result.ts";
import { touchesFiles } from "../results/set_record.ts";
import { CommitScope } from "../scope.ts";
import { StoredHub } from "../stored_view.ts";
import { type Application, findApplication, formatApplication, getChildId, isSet } from "../view.ts";
import { listApplications } from "./commit_report.ts";
import { listPlacements } from "./placement.ts";
import { type CommitGap, explainHold, findUnreportedGap } from "./recorded_gaps.ts";

/** The maximum number of gaps to return for each state, so that a response does not grow with the fleet. */
const MAX_GAPS = 10;
const MAX_NAMES = 5;

/**
 * `SETTLED` lists the states of an application or a cluster in which there is nothing left to deploy for the commit.
 * `OPEN` lists those in which `convoy wait` keeps waiting. Any other state is a failure.
 */
const SETTLED = ["Deployed", "Unchanged", "Observed", "Reverted", "Removed"];
const OPEN = ["Waiting", "RollingOut"];

/**
 * Returns the applications that have yet to deploy the revision on some cluster. `root` is one of these:
 * - A Release that applies other Releases and sets. Its descendants are checked too, if Convoy deploys them.
 * - A ReleaseSet. The result is undefined if the GitRepository's list of commits lacks the revision.
 * @throws StatusError if the client may not read one of these applications
 */
export async function readCommitGaps(
  client: KubeClient,
  root: Application,
  { revision, clock, signal }: RevisionQuery,
): Promise<CommitGap[] | undefined> {
  const hub = new StoredHub(client, root.metadata.namespace!, signal);
  await (isSet(root) ? hub.loadSet(root) : hub.loadAll());
  const view = hub.toView();
  const current = (isSet(root) ? view.sets : view.releases).get(keyOf(root)) ?? root;
  const branch = await findBranch(view, current, revision);
  const relatives = [...(await listFamily(view, [current])).relatives.values()];
  if (branch?.findAge(revision) === undefined) {
    if (isSet(current)) return undefined;
    return limitGaps(relatives.map(({ application }) => findUnreportedGap(view, current, application, revision!)));
  }
  const scope = new CommitScope(view, await addLaterCommits(view, branch), revision, clock.now());
  const roots = [
    ...relatives.filter(({ application, relation }) => !isExempt(scope, application, relation))
      .map(({ application }) => application),
    ...isSet(current)
      ? view.listMembers(current).filter((one) => bypassesSteps(one, current) && deploysCommits(one))
      : [],
  ].filter((one) => isSet(one) || !awaitsOtherDeployer(one));
  return limitGaps((await listApplications(new Map([[scope, roots]]))).map((report) => toGap(scope, report)));
}

function limitGaps(gaps: readonly (CommitGap | undefined)[]): CommitGap[] {
  const byState = Map.groupBy(gaps.filter((gap) => gap !== undefined), ({ state }) => state);
  return [...byState.values()].flatMap((group) => group.slice(0, MAX_GAPS));
}

function toGap(scope: CommitScope, report: CommitApplication): CommitGap | undefined {
  if (SETTLED.includes(report.state)) return undefined;
  const application = findApplication(scope.view, report)!;
  const title = formatApplication(application);
  const lacking = report.clusters.filter(({ state, isExempt }) => !isExempt && !SETTLED.includes(state));
  const places = [...Map.groupBy(lacking, describePlacement)].map(([place, groups]) => {
    const count = groups.reduce((sum, one) => sum + one.count, 0);
    const names = formatNames(groups.flatMap((one) => one.names), MAX_NAMES, count);
    return `${place} on ${count === 1 ? "cluster" : "clusters"} ${names}`;
  });
  const gap = {
    application: title,
    summary: `${title}: ${places.join(", and ") || "not rolled out"}`,
    cause: report.message,
  };
  if (!OPEN.includes(report.state)) return { ...gap, state: "Failed" };
  if (awaitsManifest(scope, application)) return { ...gap, state: "Waiting" };
  const hold = findPausedSource(scope, application) ?? findHold(scope, application, report, lacking);
  if (hold) return { ...gap, state: "Held", cause: hold };
  if (isSet(application)) return { ...gap, state: "Waiting", approval: findApproval(application, lacking) };
  const sync = report.next?.command.startsWith("convoy sync")
    ? `; run "${report.next.command}${formatNamespaceFlag(application)}"`
    : "";
  return { ...gap, state: "Waiting", cause: gap.cause + sync };
}

/**
 * Whether a Release that applies other Releases and sets has yet to apply the commit, and so may still change this
 * application's manifest. The new manifest could unpause the application, or remove a pin to an older version.
 */
function awaitsManifest(scope: CommitScope, application: Application): boolean {
  return scope.view.listParents().some((parent) =>
    parent !== application && scope.concerns(parent) && !hasAppliedCommit(scope, parent) &&
    (keyOf(parent) === getOwner(application)?.release || !explainHold(parent))
  );
}

/**
 * Returns a message if the application's GitRepository is paused and has not fetched the commit. Convoy can still know
 * of the commit, because another GitRepository for the same branch may have fetched it.
 */
function findPausedSource(scope: CommitScope, application: Application): string | undefined {
  const repositories = isSet(application)
    ? scope.listSources(application).map((metadata) => scope.view.repositories.get(keyOf({ metadata })))
    : scope.listInputs(application).map(({ followed }) => followed);
  const { name, namespace } =
    repositories.find((one) => one?.spec.suspend && !scope.isIn(one.status?.artifact?.revision))?.metadata ?? {};
  return name && `GitRepository ${name} is paused; run "convoy unpause gitrepo/${name} -n ${namespace}"`;
}

/**
 * Returns a message if the commit cannot reach a cluster because a Release or ReleaseSet is paused, or is pinned to an
 * older version. The message includes the command that lifts the pause or the pin.
 */
function findHold(
  scope: CommitScope,
  application: Application,
  report: CommitApplication,
  lacking: readonly CommitClusters[],
): string | undefined {
  const { view, changes, age, now } = scope;
  const releases = isSet(application) ? view.listMembers(application) : [application];
  // If the commit removes the application, only a pause can delay its uninstall.
  const parent = view.releases.get(getOwner(application)?.release ?? "");
  if (parent && changes!.getLog(parent).listRemoved(age!).includes(getChildId(application))) {
    return releases.filter(({ spec }) => spec.suspend).map(explainHold).find(Boolean);
  }
  if (!isSet(application)) return report.state === "Waiting" ? explainHold(application) : undefined;
  const steps = new Set(lacking.filter(({ state }) => state !== "RollingOut").map(({ step }) => step));
  if (steps.size === 0) return undefined;
  const { metadata, spec } = application;
  if (spec.strategy.commits !== "Follow") {
    const target = `releaseset/${metadata.name} -n ${metadata.namespace}`;
    if (spec.suspend) return `the set is paused; run "convoy unpause ${target}"`;
    const pin = listActivePins(application, now).find(({ step, revision }) =>
      steps.has(step) && changes!.findRevisionAge(application, revision) > age!
    );
    if (pin) return `${describeStep(application, pin.step)} is pinned; run "convoy unpin ${target}"`;
  }
  const isLacking = (member: Release): boolean =>
    listPlacements(scope, member, () => undefined).some(({ state }) => state === "Waiting" || state === "Stopped");
  const held = releases.find((one) =>
    deploysCommits(one) && explainHold(one) && isLacking(one) && isDue(scope, application, one)
  );
  return held && explainHold(held);
}

/**
 * Whether the commit is expected to change this Release of the set. Until the commit has completed the Release's step,
 * the answer is an estimate: the commit may turn out to leave the Release unchanged.
 */
function isDue(scope: CommitScope, set: ReleaseSet, member: Release): boolean {
  const { name, annotations } = member.metadata;
  if (set.status?.unmatched?.releases.includes(name)) return false;
  if (set.spec.strategy.commits === "Follow") return scope.changes!.isKnownToChange(member, scope.age!);
  const step = findReleaseStep(set, member) ?? getFinalStep(set);
  const hasPassed = (step: number): boolean => step === 0 || findCarrier(scope, set, step).result === "Succeeded";
  const next = parseStepRevision(annotations?.[SET_NEXT])?.revision;
  return hasPassed(step) || scope.changes!.findRevisionAge(set, next) === scope.age ||
    (hasPassed(step - 1) && listSteps(set)[step - 1]?.reason === "WaitingForClusters") ||
    touchesFiles(scope, member, scope.age!);
}

function findApproval(set: ReleaseSet, lacking: readonly CommitClusters[]): CommitGap["approval"] {
  const { step } =
    listSteps(set).find(({ step, state, pending }) =>
      set.spec.strategy.steps?.[step - 1]?.approval === "Required" && (state === "WaitingForApproval" || pending) &&
      lacking.some((one) => one.step === step && one.state === "Waiting")
    ) ?? {};
  if (step === undefined) return undefined;
  return { step: describeStep(set, step), earlierStepFlags: step > 1 ? formatStepFlags(set, step - 1) : undefined };
}
