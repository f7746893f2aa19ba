/**
 * Builds the warnings about approving, unpinning or rolling back the steps of a ReleaseSet. It sends no requests.
 * @module
 */
import type { Cluster, ReleaseSet } from "../../../shared/api/mod.ts";
import { NOTE } from "../../../shared/api/preview/mod.ts";
import {
  describeRevision,
  describeRollbackGap,
  describeRollbackReturn,
  describeStep,
  findApproval,
  findRolledBackRevision,
  findSkip,
  formatApproveCommand,
  formatFixCommand,
  formatNamespaceFlag,
  getRevision,
  isNewerRevision,
  listActivePins,
  listSteps,
  listToleratedFailures,
  selectUnspent,
  type SetRollback,
  type StepPin,
  type StepRevision,
} from "../../../shared/api/state/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import { findRevisionFailure } from "../../../shared/relations/mod.ts";
import type { PreviewContext } from "./context.ts";

export function* listPinWarnings(set: ReleaseSet, { step, revision, expiresAt }: StepPin): Iterable<string> {
  const { revision: current, ownClusters } = listSteps(set)[step - 1] ?? {};
  if (set.spec.strategy.commits === "Follow") {
    yield "with spec.strategy.commits: Follow, a pin holds only the set's configuration and not the commit, so new commits are still deployed";
  }
  if (ownClusters === 0) return;
  const gap = isNewerRevision(set, current, revision) && describeRollbackGap(set, revision);
  if (gap) yield gap;
  if (current !== revision && (getRevision(set, revision)?.passedSteps ?? 0) < step - 1) {
    yield `revision ${describeRevision(set, revision)} has not passed the earlier steps`;
  }
  if (!expiresAt) return;
  yield `${NOTE}${
    describeStep(set, step)
  } gets revisions that pass its gates again when the pin expires at ${expiresAt}`;
}

/**
 * Yields a message for each group of clusters that a rollback treats differently from the rest of their step:
 * - clusters that return to a different revision
 * - clusters that are not rolled back, because the last change did not affect them
 * - clusters that Convoy has already rolled back automatically
 */
export function* listRollbackExceptions(set: ReleaseSet, { exceptions, returned }: SetRollback): Iterable<string> {
  for (const { clusters, revision } of exceptions) {
    yield revision
      ? `cluster ${formatNames(clusters)}: returns to ${
        describeRevision(set, revision, "Deployed")
      }, which was rolled out successfully there before`
      : `cluster ${formatNames(clusters)}: not affected by the last change, and not rolled back`;
  }
  if (returned.length === 0) return;
  yield `cluster ${
    formatNames(returned)
  }: already rolled back automatically; roll back again to reach an earlier revision`;
}

/**
 * Returns the warnings for an unpin. If a step was rolled back, they say whether the next revision deploys the
 * rolled-back changes again. The user can name a fix in the query parameter `revision`. Without it, the warnings are
 * about the newest revision.
 */
export function listUnpinWarnings(
  { query, now }: PreviewContext,
  before: ReleaseSet,
  set: ReleaseSet,
  isSelected: (step: { step: number }) => boolean,
): string[] {
  const steps = listSteps(before).filter((one) => isSelected(one) && findRolledBackRevision(before, one.step));
  const fix = query.get("revision");
  const canceled = listActivePins(before, now).filter((pin) =>
    isSelected(pin) && pin.rollbackTo !== undefined && listSteps(before)[pin.step - 1]?.revision !== pin.revision
  ).map(({ step }) => `the rollback of ${describeStep(set, step)} has not started, and this cancels it`);
  if (!fix) return [...canceled, ...steps.map(({ step }) => describeNewest(set, step))];
  const isRepeat = steps.some(({ step, repeatsRollback }) =>
    repeatsRollback?.[fix] || findRolledBackRevision(before, step) === fix
  );
  const title = describeRevision(set, fix);
  return [
    ...canceled,
    `${NOTE}Revision ${title} or a later one will be deployed through the usual gates`,
    ...isRepeat ? [`revision ${title} still has the changes that were rolled back, and this deploys them again`] : [],
  ];
}

function describeNewest(set: ReleaseSet, step: number): string {
  const newest = set.status!.revision!;
  const subject = `newest revision, ${describeRevision(set, newest)},`;
  const title = describeStep(set, step);
  const repeats = findRolledBackRevision(set, step) ? listSteps(set)[step - 1]?.repeatsRollback?.[newest] : false;
  if (repeats === false) return `${NOTE}The ${subject} will be deployed to ${title} through the usual gates`;
  const state = `${repeats ? "still has" : "may still have"} the changes that were rolled back`;
  if (findApproval(selectUnspent(set), step, newest) ?? findSkip(selectUnspent(set), step, newest)) {
    return `the ${subject} ${state}. It is approved, so it will be deployed to ${title}`;
  }
  const unless = set.spec.strategy.steps?.[step - 1]?.approval === "Required" ? " unless it gets a new approval" : "";
  return `${NOTE}The ${subject} ${state}, and ${
    repeats ? "will" : "would then"
  } not be deployed to ${title}${unless}. ` +
    `If it needs no further fix, run "${formatFixCommand(set, step, newest)}${formatNamespaceFlag(set)}"`;
}

/**
 * Returns a warning if a step has deployed nothing yet, but one of its clusters has objects that an earlier Release
 * left behind. The step's diff has no deployed version to compare with, so it shows those existing objects as added.
 */
export function describeTakeover(set: ReleaseSet, step: number, clusters: readonly Cluster[]): string | undefined {
  const { namespace = "", name } = set.metadata;
  const { revision, clusterNames = [] } = listSteps(set)[step - 1] ?? {};
  const used = !revision && clusters.find(({ metadata, status }) => {
    const { count = 0, objects = [] } = status?.untracked ?? {};
    return clusterNames.includes(metadata.name) &&
      (count > objects.length || objects.some(({ release }) => release.startsWith(`${namespace}/${name}-`)));
  });
  if (!used) return undefined;
  return `Cluster ${used.metadata.name} already has objects of an earlier Release, although the diff shows them as ` +
    `added. A Release that would change them waits for "convoy sync --rebuilt${formatNamespaceFlag(set)}"`;
}

/**
 * Yields the warnings for an approval: the revision's risks, such as undoing a rollback, and anything that still delays
 * the step after the approval, such as a pin or an earlier step that has not passed.
 */
export function* listApprovalWarnings(
  { body, now }: PreviewContext,
  before: ReleaseSet,
  set: ReleaseSet,
  { step, revision }: StepRevision,
): Iterable<string> {
  const title = describeStep(set, step);
  const { failedRevision, nextRevision, retrying, state, revision: running } = listSteps(set)[step - 1] ?? {};
  const returning = !body["waive"] && describeRollbackReturn(before, step, revision);
  if (returning) yield returning;
  yield* listToleratedFailures(before, step);
  if (listActivePins(set, now).some((pin) => pin.step === step)) {
    yield `${title} is pinned, so it gets the revision only when the pin is removed or expires`;
  }
  const unpassed = listSteps(set).slice(getRevision(set, revision)?.passedSteps ?? step, step - 1)[0];
  if (unpassed) {
    const failure = findRevisionFailure(set, revision, unpassed.step);
    const earlier = describeStep(set, unpassed.step);
    yield failure
      ? `the revision has failed in ${earlier}, so ${title} gets it only if a retry passes there: ${failure}`
      : `the revision has not passed ${earlier} yet, and ${title} gets it only after that`;
  }
  if (failedRevision === revision && !retrying) {
    yield `${title} has rolled the revision back; "convoy sync releaseset/${set.metadata.name}${
      formatNamespaceFlag(set)
    }" tries it again`;
  }
  if (state !== "WaitingForApproval") return;
  const command = formatApproveCommand(set, step);
  if (body["skip"] || body["waive"]) yield `the clusters of ${title} still need "${command}"`;
  else if (running === revision && nextRevision !== revision) {
    yield "the step already has this revision, so nothing new is deployed. " +
      "A later commit, image or Secret change is waiting for approval: " +
      `review it with "${command} --dry-run"`;
  }
}
