/** Decides what an approval, a rollback or the removal of a pin means for the steps of a ReleaseSet. @module */
import { compareVersions, parseVersion } from "../../../base/semver/version/mod.ts";
import { withChangingCommit } from "../../history/mod.ts";
import { SET_NEXT, SET_ROLLOUT } from "../../metadata_keys.ts";
import type { SetHistoryEntry, SetRevisionStatus, StepStatus } from "../../kinds/release_set_status.ts";
import { parseImageReference, removeImageName } from "../../queries/images.ts";
import { MIN_HASH_LENGTH, shortenRevisions } from "../../queries/revision.ts";
import type { Release, ReleaseSet } from "../../kinds/types.ts";
import { listSteps, parseStepRevision } from "./promotion.ts";
import { isRetainedRevision, listSetRevisions } from "./archived_revisions.ts";
import { findRecord } from "./set_records.ts";

type SetSteps = { spec: Pick<ReleaseSet["spec"], "strategy"> };
type SetState = Pick<ReleaseSet, "spec" | "status">;

/** Selects the implicit step for the remaining clusters, unless a step has this name. */
export const FINAL_STEP_NAME = "final";

/** Returns the number of the implicit step for the remaining clusters. */
export function getFinalStep({ spec }: SetSteps): number {
  return (spec.strategy.steps?.length ?? 0) + 1;
}

/** Returns the number of a step, which is given by its number or name. A string explains why there is none. */
export function findStep(set: SetSteps, step: number | string): number | string {
  const { steps = [] } = set.spec.strategy;
  if (typeof step === "number" || /^\d+$/.test(step)) {
    if (Number(step) >= 1 && Number(step) <= getFinalStep(set)) return Number(step);
    return `has only ${steps.length} steps, so step ${step} does not exist`;
  }
  const found = steps.flatMap(({ name }, i) => name === step ? i + 1 : []);
  if (found.length > 1) return `has several steps named "${step}": use one of the numbers ${found.join(", ")}`;
  if (found.length === 0 && step === FINAL_STEP_NAME) return getFinalStep(set);
  const names = [...steps.map(({ name }, i) => name ?? i + 1), FINAL_STEP_NAME];
  return found[0] ?? `has no step "${step}": use one of ${names.join(", ")}`;
}

/** Returns a text such as `step 2 (prod)`. */
export function describeStep(set: SetSteps, step: number): string {
  const name = step === getFinalStep(set) ? FINAL_STEP_NAME : set.spec.strategy.steps?.[step - 1]?.name;
  return `step ${step}${name === undefined ? "" : ` (${name})`}`;
}

/** Returns the step whose status names the cluster. */
export function findClusterStep(set: Pick<ReleaseSet, "status">, cluster: string): number | undefined {
  return findRecord(set, cluster)?.step ??
    listSteps(set).find(({ clusterNames }) => clusterNames?.includes(cluster))?.step;
}

/** Returns the clusters that the status assigns to a step, or to any step. */
export function listStepClusters(set: Pick<ReleaseSet, "status">, step?: number): string[] {
  const named = listSteps(set).flatMap(({ clusterNames = [] }) => clusterNames);
  const recorded = (set.status?.records ?? []).flatMap(({ step, clusters }) => step ? Object.keys(clusters) : []);
  return [...new Set([...named, ...recorded])].filter((name) => !step || findClusterStep(set, name) === step);
}

/** Returns the step that a Release of the set belongs to, as far as the status and the Release's annotations show it. */
export function findReleaseStep(set: Pick<ReleaseSet, "status">, { metadata, spec }: Release): number | undefined {
  const read = (name: string): number | undefined => parseStepRevision(metadata.annotations?.[name])?.step;
  return findClusterStep(set, spec.cluster.name) ?? (read(SET_NEXT) || read(SET_ROLLOUT) || undefined);
}

/** Returns the steps, without the implicit final one if it has neither clusters nor work. */
export function listShownSteps(set: SetState): StepStatus[] {
  return listSteps(set).filter(({ step, ownClusters, state }) =>
    step === 1 || step < getFinalStep(set) || ownClusters !== 0 || !["Pending", "Done", "Pinned"].includes(state)
  );
}

/** Returns the state of a step, or its reason where that is more specific. */
export function formatStepState({ state, reason }: Pick<StepStatus, "state" | "reason">): string {
  return state === "Waiting" || state === "Failed" ? reason ?? state : state;
}

export function getRevision(
  set: Pick<ReleaseSet, "status">,
  id: string | undefined,
): SetRevisionStatus | undefined {
  return listSetRevisions(set).find(({ revision }) => revision === id);
}

/** Whether the set saw the first revision after the second one. One that it no longer lists is the oldest. */
export function isNewerRevision(
  set: Pick<ReleaseSet, "status">,
  id: string | undefined,
  other: string | undefined,
): boolean {
  if (id === other || id === undefined) return false;
  const [first, second] = listSetRevisions(set).filter(({ revision }) => revision === id || revision === other);
  // A revision that was recorded only for a pin is listed behind the one that was the newest then.
  const isForPin = second?.discarded && !first!.discarded && second.sequence !== undefined &&
    second.sequence === first!.sequence;
  return (isForPin ? second : first)?.revision === id;
}

/** Whether an approval of the step lets the same Releases through in both revisions. */
export function hasSameContent(
  set: Pick<ReleaseSet, "status">,
  step: number,
  id: string,
  other: string | undefined,
): boolean {
  const digest = getRevision(set, id)?.stepDigests?.[step];
  return id === other || (digest !== undefined && digest === getRevision(set, other)?.stepDigests?.[step]);
}

/** Returns the flags with which a command names a step and a revision, with a leading space. */
export function formatStepFlags(set: SetSteps, step: number, revision?: string): string {
  const { name = "" } = set.spec.strategy.steps?.[step - 1] ?? {};
  const isNameUsable = /^[\w.][\w.-]*$/.test(name) && findStep(set, name) === step;
  return ` --step ${isNameUsable ? name : step}${revision ? ` --revision ${revision}` : ""}`;
}

/**
 * Whether a revision can contain the changes of one that the set saw before it. It does not if its chart has returned
 * to a lower version. Nothing is known about a commit at which a user has fixed the repository since.
 */
export function mayInclude(revision: SetRevisionStatus, earlier: SetRevisionStatus): boolean {
  return (revision.sources ?? []).every(({ kind, name, artifact, reference = "", revision: own = "" }) => {
    const isImage = parseImageReference(reference) !== undefined;
    const other = earlier.sources?.find((source) =>
      source.kind === kind && source.name === name && source.artifact === artifact &&
      (!isImage || source.reference === reference)
    )?.revision ?? own;
    if (kind === "GitRepository") {
      return own.includes("@") || !other.includes("@") || other.endsWith(own);
    }
    const [a, b] = [own, other].map((text) =>
      parseVersion(removeImageName(text).split("@")[0]!)
    );
    return !a || !b || compareVersions(a, b) >= 0;
  });
}

/** The parts of a revision that identify it to a user. They are empty if it has no source that moves. */
export interface RevisionSummary {
  /** The abbreviated commit or the version of each source. */
  version: string;
  subject: string;
  author: string;
}

/** Returns the commit that changed the set, if a parent has applied one, and then the sources that the set follows. */
export function listShownSources(revision: SetRevisionStatus | undefined): NonNullable<SetRevisionStatus["sources"]> {
  return [revision?.specSource ?? [], revision?.sources ?? []].flat().map(withChangingCommit);
}

/**
 * The context in which a revision is displayed. A Git revert can give one revision two commits, and the context decides
 * which of them is shown (see {@link listNamingSources}).
 * - A number: the step with that number runs the revision, or is being rolled back to it.
 * - `Deployed`: an unspecified step runs the revision, or is being rolled back to it.
 * - A history entry: the revision is shown as part of that rollout.
 * - Undefined: there is no context, so the revision's newest commit is shown.
 */
export type RevisionPlace = number | "Deployed" | SetHistoryEntry | undefined;

/**
 * Returns the source commits to show for a revision of a ReleaseSet. One revision can have two commits. For example,
 * commit C reverts B and so restores the content of A. The set then reuses the revision of A.
 * - If `place` shows the revision as deployed, this returns A, because the manifests were rendered from A.
 * - If `place` shows the revision as waiting, being promoted or failed, this returns C.
 */
export function listNamingSources(
  set: Pick<ReleaseSet, "status">,
  id: string | undefined,
  place?: RevisionPlace,
): NonNullable<SetRevisionStatus["sources"]> {
  if (typeof place === "number") {
    const sources = listNamingSources(set, id, "Deployed");
    const followed = sources.findLastIndex(({ kind }) => kind === "GitRepository");
    const { madeBy } = set.status?.history?.findLast((one) =>
      one.step === place && one.revision === id && one.madeBy
    ) ?? {};
    return madeBy && followed >= 0 ? sources.with(followed, madeBy) : sources;
  }
  const revision = getRevision(set, id);
  const entry = place === "Deployed" ? undefined : place;
  const original = place && entry?.trigger !== "Promotion" ? revision?.original : undefined;
  return original?.sources ?? entry?.sources ?? listShownSources(revision);
}

export function summarizeRevision(
  set: Pick<ReleaseSet, "status">,
  id: string | undefined,
  place?: RevisionPlace,
): RevisionSummary {
  const sources = listNamingSources(set, id, place);
  const versions = sources.flatMap(({ kind, artifact, reference = "", revision }) => {
    if (revision && parseImageReference(reference)) return `${artifact}:${shortenRevisions(removeImageName(revision))}`;
    const [, name, hash] = /^(?:(.*)@)?sha\d+:([0-9a-f]+)$/.exec(revision ?? "") ?? [];
    return (kind === "HelmRegistry" ? name : hash?.slice(0, MIN_HASH_LENGTH)) ?? revision ?? [];
  });
  const { subject = "", author = "" } = sources.find(({ commit }) => commit)?.commit ?? {};
  return { version: [...new Set(versions)].join(", "), subject, author };
}

/**
 * Returns `STEP/REVISION`, for use as the start or the end of a request for a commit range. If the step has ever
 * received the revision, the server resolves this to the commit that brought the revision to the step.
 */
export function formatRangeEnd(step: number, id: string): string {
  return `${step}/${id}`;
}

/** Returns a text such as `3c1f0a9b2d4e (4f2a9c1 "Fix the cart" by renovate)`. */
export function describeRevision(
  set: Pick<ReleaseSet, "status">,
  id: string,
  place?: RevisionPlace,
): string {
  const { version, subject, author } = summarizeRevision(set, id, place);
  const details = [version, subject && `"${subject}"`, author && `by ${author}`].filter(Boolean).join(" ");
  return details ? `${id} (${details})` : id;
}

/** Whether the step runs the revision or can still get it without a pin, so that an approval or skip can take effect. */
export function canReachStep(set: SetState, id: string, step: number): boolean {
  const steps = listSteps(set);
  if (id === set.status?.revision || id === steps[step - 1]?.nextRevision) return true;
  const revision = getRevision(set, id);
  if (set.spec.strategy.onChange !== "Queue" || !revision || !isRetainedRevision(set, id)) return false;
  return steps.slice(Math.min(revision.passedSteps, step - 1), step).every((status) => {
    if (isDiscardedFromStep(status, revision)) return false;
    if (id === status.failedRevision) return status.retrying === true;
    const last = status.trigger === "Pin" ? status.passedRevision : status.failedRevision ?? status.revision;
    return !isNewerRevision(set, last, id);
  });
}

/** Whether the end of a rollback has discarded the revision from the step. */
export function isDiscardedFromStep(
  status: Pick<StepStatus, "discardedBefore"> | undefined,
  revision: SetRevisionStatus | undefined,
): boolean {
  return (revision?.sequence ?? Infinity) < (status?.discardedBefore ?? 0);
}
