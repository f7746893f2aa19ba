/**
 * Maintains `status.childReads` of a parent, which is a Release that applies other Releases and ReleaseSets (its
 * children). The field lists the Git files that the children will read once the parent has applied their manifests.
 * @module
 */
import { listSourceUses, type ReleaseStatus, sourceObjectKey } from "../../../shared/api/mod.ts";
import { isCurrent } from "../../../shared/api/state/mod.ts";
import { unlessRejected } from "../../../shared/base/errors/mod.ts";
import { summarizePaths } from "../../../shared/hub/unaffected/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { isChildId } from "../../../shared/relations/mod.ts";
import { checkGrants } from "../../../shared/release/common/mod.ts";
import { ArtifactError } from "../../../shared/render/artifact/mod.ts";
import { entryId, managedEntries } from "../../../shared/status/inventory/mod.ts";
import type { ReconcileContext } from "../context.ts";
import { indexManifests, type Manifests } from "../status/manifest_differences.ts";
import { HEAD_START_MS } from "./parent_changes.ts";
import { ReadPredictor } from "./read_predictor.ts";

/** The limits on the total length of the recorded paths, in characters: for all children, and for one child. */
const MAX_LENGTH = 131_072;
const MAX_CHILD_LENGTH = 16_384;
const MIN_CHILD_LENGTH = 128;
const ARTIFACT_POLL_MS = 5_000;

interface RecordedReads {
  childReads: ReleaseStatus["childReads"];
  /** Set if `childReads` must be computed again later. It is the delay in ms. */
  requeueAfter?: number | undefined;
}

/**
 * Updates `childReads` in the status that this reconcile has written. Returns the delay in ms before another reconcile
 * has to try again, if one is needed.
 */
export async function recordChildReads(ctx: ReconcileContext): Promise<number | undefined> {
  const { metadata, status } = ctx.statusWriter.written;
  if (!status || metadata.deletionTimestamp) return undefined;
  const { childReads, requeueAfter } = await findChildReads(ctx, status);
  if (childReads !== status.childReads) await ctx.statusWriter.write({ ...status, childReads });
  return requeueAfter;
}

/**
 * Computes `status.childReads`, the Git files that each child will read once its new manifest is applied. That is
 * expensive, and unnecessary if the rollout applies the children quickly. So in the first `HEAD_START_MS` of a rollout,
 * this returns the old value and asks for a requeue.
 */
async function findChildReads(ctx: ReconcileContext, status: ReleaseStatus): Promise<RecordedReads> {
  const { release, renderer, repositories, artifacts, now } = ctx;
  const { next, history, renderRef: applied, childReads } = status;
  const last = history?.at(-1);
  const renderRef = (next ?? last)?.renderRef;
  const use = release.spec.hub && listSourceUses(release).find(({ spec }) => spec.source.git);
  const isApplied = renderRef === applied;
  if (!use || !renderRef || (isApplied && (last?.result !== "Progressing" || areChildrenCurrent(ctx)))) {
    return { childReads: undefined };
  }
  const repository = repositories.get(sourceObjectKey(use));
  const artifact = repository?.status?.artifact;
  const isRecorded = childReads?.renderRef === renderRef && childReads.revision === artifact?.revision;
  if (!repository || !artifact || isRecorded || checkGrants(ctx, release)) return { childReads };
  const headStart = !next && last!.result === "Progressing" ? Date.parse(last!.startedAt) + HEAD_START_MS - now : 0;
  if (headStart > 0) return { childReads, requeueAfter: headStart };
  if (!await artifacts.has(artifact.digest)) return { childReads, requeueAfter: ARTIFACT_POLL_MS };

  const load = async (name: string | undefined): Promise<Manifests> =>
    indexManifests(release, (name ? await renderer.loadContent(release, name) : undefined)?.objects ?? [], new Set());
  const manifests = await load(renderRef);
  // Compare each child's new manifest with every earlier version that could be live. If a new Render waits behind an
  // unfinished rollout, the child can have its manifest from that rollout or from the last fully applied Render.
  const earlier = isApplied ? [history!.at(-2)?.renderRef] : [applied, ...next && last ? [last.renderRef] : []];
  const previous = await Promise.all(earlier.map(load));
  const predictor = new ReadPredictor(ctx, use, repository, manifests);
  const found: { object: string; paths: string[] }[] = [];
  for (const [object, manifest] of manifests) {
    if (!isChildId(object)) continue;
    const before = previous.map((one) => one.get(object));
    const paths = await unlessRejected(ArtifactError, predictor.listNewReads(object, manifest, before));
    if (!paths) return { childReads, requeueAfter: ARTIFACT_POLL_MS };
    if (paths.length > 0) found.push({ object, paths });
  }
  const limit = Math.min(MAX_CHILD_LENGTH, Math.max(MIN_CHILD_LENGTH, MAX_LENGTH / found.length));
  const children = found.map(({ object, paths }) => ({ object, paths: summarizePaths(paths, limit) }));
  return { childReads: { renderRef, revision: artifact.revision, children } };
}

/** Whether every child's status is for its current spec, so that the child itself reports which files it reads. */
function areChildrenCurrent({ inventory, releases, sets }: ReconcileContext): boolean {
  return managedEntries(inventory()).filter((entry) => isChildId(entryId(entry))).every((entry) => {
    const child = (entry.kind === "Release" ? releases : sets).get(keyOf({ metadata: entry }));
    return child !== undefined && isCurrent(child.status, child);
  });
}
