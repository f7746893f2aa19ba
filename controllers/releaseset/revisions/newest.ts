/** Decides whether the current inputs form a new revision, and describes it for the status. @module */
import {
  type Cluster,
  type ReleaseSet,
  type ReleaseSetStatus,
  type SetRevisionStatus,
  toCommitRevision,
} from "../../../shared/api/mod.ts";
import { isGateEdit, readChanges } from "../../../shared/api/history/mod.ts";
import { findRecord, listShownSources } from "../../../shared/api/state/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import type { PinnedRelease, SetRevision } from "../../../shared/releaseset/resolve/mod.ts";
import type { SetDeps } from "../deps.ts";
import { digestLayout, divideClusters, type Progress } from "../../../shared/releaseset/steps/mod.ts";
import { isImage } from "../sources/images.ts";

type Sources = NonNullable<ReleaseSetStatus["sources"]>;

interface NewRevision extends Pick<SetRevisionStatus, "revision" | "renderRef" | "specSource"> {
  sources: Sources;
  now: number;
}

const MAX_SOURCES = 5;
const MAX_IMAGES = 10;
const MAX_EQUAL_REVISIONS = 10;

/**
 * Whether both revisions yield the same Releases on these Clusters. A Cluster that joins is resolved with both, so it
 * causes no new revision by itself. Neither does a pull request that is still being fetched.
 */
export function yieldsSameReleases(stored: SetRevision, candidate: SetRevision, clusters: readonly Cluster[]): boolean {
  return stored.inputs.deletesItems === candidate.inputs.deletesItems &&
    clusters.every((cluster) => {
      const releases = candidate.resolveCluster(cluster);
      const pending = new Set(
        releases.filter(({ content }) => "reason" in content && content.isPending).map(({ item }) => item),
      );
      const isKnown = ({ item }: PinnedRelease): boolean => !pending.has(item);
      return describe(stored.resolveCluster(cluster).filter(isKnown)) === describe(releases.filter(isKnown));
    });
}

/** Describes the head commits of pull requests that the candidate deploys and the previous revision does not. */
export function listNewHeads(
  { repositories }: Pick<SetDeps, "repositories">,
  previous: SetRevision | undefined,
  candidate: SetRevision,
  clusters: readonly Cluster[],
): NonNullable<SetRevisionStatus["sources"]> {
  const listByCommit = (revision: SetRevision | undefined) =>
    new Map(
      clusters.flatMap((cluster) => revision?.resolveCluster(cluster) ?? [])
        .flatMap(({ content }) => "head" in content ? [[content.head!.commit, content] as const] : []),
    );
  const known = listByCommit(previous);
  return [...listByCommit(candidate)].filter(([commit]) => !known.has(commit)).map(([commit, { head, spec }]) => {
    const [namespace, name] = head!.repository.split("/") as [string, string];
    const revision = toCommitRevision(commit);
    const artifact = repositories.get(`${namespace}/${spec.source.git?.repository}`)?.status?.artifact;
    const details = artifact?.revision === revision && artifact.commit && { commit: artifact.commit };
    return { kind: "GitRepository", namespace, name, reference: `#${head!.number}`, revision, ...details };
  });
}

/** Computes the ID of a revision. A revert yields the same ID again. */
export function identify(candidate: SetRevision, clusters: readonly Cluster[], layout: string): string {
  const releases = clusters.map((cluster) => [cluster.metadata.name, describe(candidate.resolveCluster(cluster))]);
  return sha256(JSON.stringify([layout, candidate.inputs.deletesItems, releases])).slice(0, 12);
}

function describe(releases: readonly PinnedRelease[]): string {
  return releases.map(({ item, content }) => `${item} ${"digest" in content ? content.digest : content.message}`)
    .join();
}

/** Makes a revision the newest. It has to pass every step, even if it has done so before. */
export function addRevision(
  { repositories }: Pick<SetDeps, "repositories">,
  set: ReleaseSet,
  progress: Progress,
  { revision, renderRef, sources, specSource, now }: NewRevision,
): void {
  const isKnown = (source: Sources[number]): boolean =>
    set.status?.sources?.some((one) => isSameImage(one, source) && one.revision === source.revision) ?? false;
  const described = limitSources(sources, (source) => !isKnown(source)).map((source) => {
    const key = `${source.namespace ?? set.metadata.namespace}/${source.name}`;
    const artifact = source.kind === "GitRepository" ? repositories.get(key)?.status?.artifact : undefined;
    return artifact?.commit && artifact.revision === source.revision ? { ...source, commit: artifact.commit } : source;
  });
  const change = readChanges(set).findLast((one) =>
    ["Creation", "SpecChange"].includes(one.trigger) && !isGateEdit(one)
  );
  const isNewChange = change && progress.revisions.every((other) => (other.change?.id ?? -1) < change.id);
  const before = progress.revisions.find((other) => other.revision === revision);
  const added: SetRevisionStatus = {
    revision,
    createdAt: rfc3339(now),
    sequence: (progress.revisions[0]?.sequence ?? 0) + 1,
    renderRef,
    ...(described.length > 0 && { sources: described }),
    ...(specSource && { specSource }),
    ...(isNewChange && { change: { id: change.id, by: change.by, reason: change.reason } }),
    passedSteps: 0,
  };
  const shown = listShownSources(before);
  if (shown.length > 0) {
    noteSources(added, before?.sources ?? []);
    // A stored revision can become the newest again, for example after a revert. It then reuses its Git snapshots,
    // which are fixed at the old commits. Its Releases therefore report the old commits, so record those in `original`.
    if (before?.renderRef) added.original = before.original ?? { createdAt: before.createdAt, sources: shown };
    for (const entry of progress.history) if (entry.revision === revision) entry.sources ??= shown;
  }
  progress.revisions = [added, ...progress.revisions.filter((other) => other !== before)];
}

function isSameImage(a: Sources[number], b: Sources[number]): boolean {
  return a.name === b.name && a.artifact === b.artifact && a.reference === b.reference;
}

/**
 * Truncates a revision's list of sources. It keeps up to `MAX_IMAGES` container images, and up to `MAX_SOURCES` other
 * sources, such as Git repositories and charts.
 * @param isPreferred selects the images to keep first if there are too many
 */
function limitSources(sources: Sources, isPreferred: (image: Sources[number]) => boolean): Sources {
  const images = sources.filter(isImage);
  if (images.length > MAX_IMAGES) images.sort((a, b) => Number(isPreferred(b)) - Number(isPreferred(a)));
  return [
    ...sources.filter((source) => !isImage(source)).slice(0, MAX_SOURCES),
    ...images.slice(0, MAX_IMAGES),
  ];
}

/**
 * Records commits and versions that changed none of the revision's Releases, so that users can also refer to the
 * revision by them.
 */
export function noteSources(revision: SetRevisionStatus, sources: Sources): void {
  const known = [...revision.sources?.map((source) => source.revision) ?? [], ...revision.equalSourceRevisions ?? []];
  const isListed = (image: Sources[number]): boolean =>
    revision.sources?.some((one) => isSameImage(one, image)) ?? false;
  const added = limitSources(sources, isListed).flatMap((source) => source.revision ?? []).filter((r) =>
    !known.includes(r)
  );
  if (added.length === 0) return;
  revision.equalSourceRevisions = [...revision.equalSourceRevisions ?? [], ...added].slice(-MAX_EQUAL_REVISIONS);
}

/**
 * Starts all steps again after their layout has changed. The clusters keep their records. No step starts an older revision,
 * because its approvals and skips name steps that now have other clusters.
 */
export function restartSteps(set: ReleaseSet, progress: Progress, clusters: readonly Cluster[]): void {
  const passedRevision = progress.revisions.find(({ finishedAt, withdrawn }) => finishedAt && !withdrawn)?.revision;
  for (const revision of progress.revisions) revision.passedSteps = 0;
  for (const revision of progress.revisions.slice(1)) {
    revision.discarded = true;
    delete revision.stepDigests;
  }
  progress.records = progress.records?.map((record) =>
    record.failure ? { ...record, failure: { ...record.failure, step: undefined } } : record
  );
  progress.steps = divideClusters(set, clusters).map(({ step, own }, i) => {
    // A soak period moves with its clusters. It continues only if all of the step's have been steady for as long.
    const { soak, checks } = own.values().map(({ metadata }) =>
      progress.steps[(findRecord(set, metadata.name)?.step ?? 0) - 1]
    )
      .find((before) => before?.soak?.steadySince) ?? {};
    return { step: i + 1, clusters: 0, updated: 0, state: "Pending", passedRevision, ...step.soak && { soak, checks } };
  });
}

/** Whether a step's number means other clusters than before the last edit of the steps, or no step at all. */
export function hasOtherClusters(set: ReleaseSet, step: number, clusters: readonly Cluster[]): boolean {
  const { stepLayout = digestLayout(set), records } = set.status ?? {};
  if (step > (set.spec.strategy.steps?.length ?? 0) + 1) return true;
  if (stepLayout === digestLayout(set)) return false;
  const own = new Set(divideClusters(set, clusters)[step - 1]!.own);
  return !records || clusters.some((cluster) => {
    const before = findRecord(set, cluster.metadata.name)?.step;
    return before !== undefined && (before === step) !== own.has(cluster);
  });
}
