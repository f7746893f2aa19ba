/** Limits the revisions and the history in a set's status. @module */
import type { ReleaseSetSpec, SetRevisionStatus } from "../../../shared/api/mod.ts";
import { MAX_READY_REVISIONS, MAX_WAITING_REVISIONS } from "../../../shared/api/state/mod.ts";
import { listKnownRevisions, type Progress } from "../../../shared/releaseset/steps/mod.ts";

/** How many of the newest revisions, and of the last ones that were deployed, stay available for a pin. */
const NEWEST = 3;
const DEPLOYED = 5;
/** How many revisions the status describes besides those that it retains. */
const DESCRIBED = 20;
/** How many older ones it describes for each approval, because a retained revision has the same content. */
const REVIEWABLE = 50;
const MAX_HISTORY = 60;

/**
 * Drops old history entries and revisions. A retained revision keeps its `renderRef`, so it can still be deployed.
 * Other recent revisions stay in the status without it, so that the history can show their commits.
 */
export function applyRetention(spec: ReleaseSetSpec, progress: Progress): Progress {
  const { revisions, steps, history, records = [] } = progress;
  const ids = revisions.map(({ revision }) => revision);
  // Of those with equal content, the newest stands for all.
  const waitingFor = (index: number): string[] => {
    const groups = Map.groupBy(
      listWaiting(progress, index).filter(({ renderRef }) => renderRef),
      (one) => one.stepDigests?.[index + 1] ?? one.revision,
    );
    return [...groups.values()].slice(0, MAX_READY_REVISIONS).map(([newest]) => newest!.revision);
  };
  const needsApproval = (index: number) => spec.strategy.steps?.[index]?.approval === "Required";
  const restorable = [
    ...ids.slice(0, NEWEST),
    ...[...new Set(history.map(({ revision }) => revision).reverse())].slice(0, DEPLOYED),
    ...revisions.filter(({ finishedAt }) => finishedAt).slice(0, 2).map(({ revision }) => revision),
    ...steps.flatMap((s) => [s.revision, s.nextRevision, s.passedRevision, s.previousRevision, s.failedRevision]),
    ...records.flatMap(({ failure, rolledBack = [] }) => [failure?.revision, ...rolledBack]),
    // What the clusters of each step passed last, and what two rollbacks in a row need.
    ...[...Map.groupBy(records, ({ step }) => step).values()].flatMap((own) =>
      [0, 1, 2].flatMap((age) =>
        ids.filter((id) => own.some(({ passed }) => passed?.[age]?.revision === id)).slice(0, DEPLOYED)
      )
    ),
    ...spec.strategy.onChange === "Queue"
      ? steps.flatMap((_, i) => needsApproval(i) ? waitingFor(i) : waitingFor(i).slice(0, 1))
      : [],
    ...listRequested(spec),
    // Until its revision starts, an approval is compared with what the branch had when it was given.
    ...(spec.approvals?.steps ?? []).flatMap(({ step, revision, at }) =>
      steps[step - 1] && listWaiting(progress, step - 1).some((one) => one.revision === revision)
        ? listKnownRevisions(revisions, at).slice(0, 1)
        : []
    ),
  ];
  // A set of pull requests never returns to an older revision.
  const retained = new Set(spec.items?.pullRequests ? ids.slice(0, 1) : restorable);
  // A busy first step must not push the entries of the later ones out.
  const perStep = Math.max(2, Math.floor(MAX_HISTORY / new Set(history.map(({ step }) => step)).size));
  const recent = new Set([...Map.groupBy(history, ({ step }) => step).values()].flatMap((own) => own.slice(-perStep)));
  const keptHistory = history.filter((entry) => recent.has(entry));
  // Keep the revision that records the last spec change. `addRevision` would otherwise attribute the next commit to
  // that change's user.
  const changed = revisions.find(({ change }) => change)?.revision;
  const reviewable = steps.flatMap(({ step }, i) => {
    const open = new Set(
      revisions.flatMap(({ revision, stepDigests }) => retained.has(revision) && stepDigests?.[step] || []),
    );
    return listWaiting(progress, i).filter(({ stepDigests }) => open.has(stepDigests?.[step] ?? "")).slice(-REVIEWABLE)
      .map(({ revision }) => revision);
  });
  const described = new Set([
    changed,
    ...reviewable,
    ...ids.slice(0, DESCRIBED),
    ...keptHistory.map(({ revision }) => revision),
  ]);
  return {
    ...progress,
    history: keptHistory,
    revisions: revisions.flatMap((entry) => {
      const { renderRef: _, equalSourceRevisions: __, ...description } = entry;
      return retained.has(entry.revision) ? entry : described.has(entry.revision) ? description : [];
    }),
  };
}

/** Returns the IDs of the revisions that a user has pinned, approved or let skip a step. */
export function listRequested({ pins = [], approvals }: ReleaseSetSpec): string[] {
  return [...pins, ...approvals?.steps ?? [], ...approvals?.skips ?? []].map(({ revision }) => revision);
}

function listWaiting({ revisions, steps }: Progress, index: number): SetRevisionStatus[] {
  const own = steps[index]!.revision;
  const end = own === undefined ? undefined : Math.max(0, revisions.findIndex(({ revision }) => revision === own));
  return revisions.slice(0, end).filter(({ passedSteps, discarded }) => passedSteps >= index && !discarded);
}

/**
 * Returns the revisions that still wait for an approval although `kept` does not retain their content, newest first.
 * @param kept the result of {@link applyRetention} for `progress`
 */
export function selectArchived(
  spec: ReleaseSetSpec,
  progress: Progress,
  kept: Progress,
  canArchive: (entry: SetRevisionStatus) => boolean,
): SetRevisionStatus[] {
  if (spec.strategy.onChange !== "Queue" || spec.items?.pullRequests) return [];
  const retained = kept.revisions.filter(({ renderRef }) => renderRef);
  const selected = new Set(progress.steps.flatMap(({ step }, index) => {
    if (spec.strategy.steps?.[index]?.approval !== "Required") return [];
    const identify = ({ revision, stepDigests }: SetRevisionStatus): string => stepDigests?.[step] ?? revision;
    const ready = new Set(retained.map(identify));
    return listWaiting(progress, index).filter((entry) => !ready.has(identify(entry)) && canArchive(entry))
      .slice(0, MAX_WAITING_REVISIONS - MAX_READY_REVISIONS);
  }));
  return progress.revisions.filter((entry) => selected.has(entry));
}
