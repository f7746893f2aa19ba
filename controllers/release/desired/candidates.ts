/** The origins of a Render: the source, a pin, a ReleaseSet, and the active Render as a fallback. @module */
import {
  activeRender,
  appliedRender,
  findOpenRollback,
  pendingFetchRequest,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import {
  Blocked,
  conditionStatus,
  getTarget,
  isReapplyRequested,
  isStoppedOnCluster,
  mayRunUnrecorded,
} from "../../../shared/release/common/mod.ts";
import {
  activePin,
  haveSameRevisions,
  isRolledBack,
  listReferences,
  pickRevisions,
  reasonHas,
  UNREAD,
} from "../../../shared/api/state/mod.ts";
import type { Uses } from "../context.ts";
import { isMovingRemote } from "../../../shared/render/pipeline/mod.ts";
import { renderInputs } from "../../../shared/release/render/renderer.ts";
import { currentArtifact, type FoundSource, getRevisions } from "../../../shared/release/render/source.ts";
import { pickSubmodules } from "../../../shared/release/render/submodules.ts";
import { checkParents, confirmValues, type ParentContext } from "./parent.ts";
import { type Candidate, findPinnedRender } from "../../../shared/release/desired/mod.ts";
import { loadSource, type SourceContext } from "../../../shared/release/render/render_release.ts";
import type { ReadOptions } from "../../../shared/render/inputs/mod.ts";
import { setCandidate, storedCandidate } from "./set_render.ts";
import { describeReads } from "./source_reads.ts";
import { checkCommitOfSpec } from "../../../shared/release/gates/converted_order.ts";

export type CandidateContext =
  & SourceContext
  & ParentContext
  & Pick<ReadOptions, "onRead">
  & Uses<"status" | "syncRequest" | "now" | "wallTime" | "renderer" | "targets" | "peers" | "waitingForCharts">;

/** Returns the pinned Render if there is a pin, otherwise the set's or the source's. `refresh` bypasses cached values. */
export async function preferredCandidate(ctx: CandidateContext, refresh: boolean): Promise<Candidate | Blocked> {
  const { release, status, wallTime } = ctx;
  const pin = activePin(release, wallTime);
  if (!pin) return checkFixIsFetched(ctx) ?? await setCandidate(ctx, refresh, () => sourceCandidate(ctx, refresh));
  const row = findPinnedRender(pin, status);
  return row instanceof Blocked ? row : storedCandidate(ctx, row);
}

/** The end of a rollback's pin fetches the source. The revision from before that fetch may precede the fix. */
function checkFixIsFetched({ release, status, syncRequest }: CandidateContext): Blocked | undefined {
  const isFetching = pendingFetchRequest(release) && syncRequest !== release.metadata.annotations?.[SYNC_REQUESTED_AT];
  const current = { ...release, status };
  if (!isFetching || !status.next || !findOpenRollback(current) || isRolledBack(current)) return undefined;
  return new Blocked(
    "WaitingForSync",
    "The Release was rolled back, and waits for its source to be fetched, because the newest revision may fix the failure",
  );
}

/** Returns the Render of the source's current artifact. */
export async function sourceCandidate(ctx: CandidateContext, refresh: boolean): Promise<Candidate | Blocked> {
  const { release, status, renderer, peers, waitingForCharts } = ctx;
  const target = () => getTarget(ctx);
  const found = currentArtifact(ctx);
  if (found instanceof Blocked) return found;
  const parents = await checkParents(ctx, found);
  if (parents instanceof Blocked) return parents;
  const early = await checkCommitOfSpec(ctx);
  if (early) return early;
  // Register before reading the source object, so that any later change of its dependencies triggers a reconcile.
  const source = await loadSource({ ...ctx, onDependencies: () => waitingForCharts.add(keyOf(release)) }, found);
  if (source instanceof Blocked) return source;
  // A remote that is not fixed to one version can change with any fetch, even if the source's artifact does not.
  if (!source.remotes?.some(({ dependency }) => isMovingRemote(dependency))) waitingForCharts.delete(keyOf(release));
  // Reread the ConfigMaps and Secrets with the values if an earlier reconcile was blocked before it read them. A
  // Release that updates such an object does not wait for blocked readers, so this Release may have missed an update.
  const wasBlocked = listReferences(status).some(({ version }) => version === UNREAD);
  const inputs = await renderer.loader.read(release, target, {
    refresh,
    refreshValues: parents.mayHaveNewValues || wasBlocked,
    onRead: ctx.onRead,
  });
  const outdated = parents.hasManagedValues && await confirmValues(ctx, found, currentArtifact(ctx));
  if (outdated) return outdated;
  if (inputs instanceof Blocked) return inputs;
  const { revision, digest } = source.artifact;
  const reads = await describeReads(ctx, source);
  const submodules = pickSubmodules({
    submodules: source.submodules?.absent,
    submoduleCommits: source.submodules?.commits,
  });
  return {
    inputs: renderInputs(release, source, inputs),
    source: { ...getRevisions(source), digest, ...reads && { reads }, ...submodules },
    async load(cluster) {
      const options = {
        inputs,
        target,
        isStopped: (key: string) => isStoppedOnCluster(ctx, release, key),
        isClusterReplaced: cluster === "Replaced",
        isReapplied: refresh,
        isSynced: refresh && isReapplyRequested(ctx),
      };
      const rendered = await renderer.render({ ...release, status }, source, options);
      if (rendered instanceof Blocked && rendered.reason === "EmptyRender") {
        const renderRef = activeRender(status)?.renderRef ?? "";
        const { generation } = release.metadata;
        peers.recordRender(keyOf(release), { generation, digest, revision, renderRef, isEmpty: true });
      }
      return rendered;
    },
  };
}

/**
 * Returns the fallback: the Render to maintain while the desired one is blocked. Usually that is the active Render,
 * because its rollout may be half applied, and drift correction, mutations and lifecycle actions must keep working.
 * After `spec.remediation` has decided to roll back, it is the Render to roll back to. Returns undefined if there is no
 * Render that is safe to maintain.
 */
export function fallbackCandidate(
  { release, status, wallTime, renderer }: Uses<"release" | "status" | "wallTime" | "renderer">,
  { reason }: Blocked,
): Candidate | undefined {
  const row = activeRender(status);
  // A fallback would revert a newer deployment.
  if (!row || mayRunUnrecorded(release, status)) return undefined;
  const isApplied = row === appliedRender(status);
  const waitsForWave = reasonHas(reason, "waitsForReleases");
  // The user has pinned another Render, which waits for other Releases. Do not finish the half-applied one meanwhile.
  if (!isApplied && waitsForWave && activePin(release, wallTime)) return undefined;
  const rollback = status.remediation?.rollback;
  const stored = status.renders?.find((r) => r.renderRef === rollback?.renderRef);
  if (rollback && stored) {
    const { renderRef, revision } = rollback;
    // Loaded like a pinned Render, so that it runs the rollback hooks and prunes.
    return {
      inputs: `rollback ${renderRef}`,
      source: pickRevisions({ ...stored, revision }),
      load: () => renderer.load(release, { ...stored, revision }, {}),
    };
  }
  const source: Candidate["source"] = isApplied && status.source || pickRevisions(row);
  // A fallback prunes only if it has the artifact digest, which shows whether peers have read the same artifact. The
  // digest is omitted while the desired Render waits for other Releases, which postpones pruning.
  const digest = source.digest === undefined || waitsForWave ? {} : { digest: source.digest };
  return {
    inputs: `fallback ${row.renderRef}`,
    source,
    load: () => renderer.load(release, row, { ...digest, isFallback: true }),
  };
}

/** Returns the stored Render if it was applied successfully from this artifact. The caller checks the generation. */
export function appliedCandidate(
  { release, status, renderer }: Uses<"release" | "status" | "renderer">,
  found: FoundSource,
): Candidate | undefined {
  const { digest, revision } = found.artifact;
  const revisions = getRevisions(found);
  const row = appliedRender(status);
  if (!row || conditionStatus(status, "Applied") !== "True" || status.source?.digest !== digest) return undefined;
  if (!haveSameRevisions({ ...status.source, revision }, revisions)) return undefined;
  return {
    inputs: `applied ${row.renderRef}`,
    source: { ...status.source, ...revisions },
    load: () => renderer.load(release, { ...row, revision, images: revisions.images }, { digest }),
  };
}
