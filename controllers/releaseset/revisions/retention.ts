/** Limits the revisions and the history in a set's status. @module */
import type { ReleaseSetSpec, SetRevisionStatus } from "../../../shared/api/mod.ts";
import type { Progress } from "../../../shared/releaseset/steps/mod.ts";

/** How many of the newest revisions, and of the last ones that were deployed, stay available for a pin. */
const NEWEST = 3;
const DEPLOYED = 5;
/** How many different contents that wait for a step stay available, so that new commits do not void a review. */
const WAITING = 10;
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
  const listWaiting = (index: number): SetRevisionStatus[] =>
    revisions.slice(
      0,
      steps[index]!.revision === undefined ? undefined : Math.max(0, ids.indexOf(steps[index]!.revision!)),
    )
      .filter(({ passedSteps, discarded }) => passedSteps >= index && !discarded);
  // Of those with equal content, the newest stands for all.
  const waitingFor = (index: number): string[] => {
    const groups = Map.groupBy(
      listWaiting(index).filter(({ renderRef }) => renderRef),
      (one) => one.stepDigests?.[index + 1] ?? one.revision,
    );
    return [...groups.values()].slice(0, WAITING).map(([newest]) => newest!.revision);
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
    ...[...spec.pins ?? [], ...spec.approvals?.steps ?? []].map(({ revision }) => revision),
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
    return listWaiting(i).filter(({ stepDigests }) => open.has(stepDigests?.[step] ?? "")).slice(-REVIEWABLE).map((
      { revision },
    ) => revision);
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
