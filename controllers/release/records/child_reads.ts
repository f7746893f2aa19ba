/** Maintains `status.childReads` of a parent: the files that children will read once it has applied their manifests. @module */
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

/** These limit the paths of all children and of one, in characters. */
const MAX_LENGTH = 131_072;
const MAX_CHILD_LENGTH = 16_384;
const MIN_CHILD_LENGTH = 128;
const ARTIFACT_POLL_MS = 5_000;

interface RecordedReads {
  childReads: ReleaseStatus["childReads"];
  /** The ms until another reconcile has to record them. */
  requeueAfter?: number | undefined;
}

/** Updates the written status. Returns the ms until another reconcile has to do that. */
export async function recordChildReads(ctx: ReconcileContext): Promise<number | undefined> {
  const { metadata, status } = ctx.statusWriter.written;
  if (!status || metadata.deletionTimestamp) return undefined;
  const { childReads, requeueAfter } = await findChildReads(ctx, status);
  if (childReads !== status.childReads) await ctx.statusWriter.write({ ...status, childReads });
  return requeueAfter;
}

/** Reads no file for a rollout that applies its manifests within seconds. */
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
  // An unfinished rollout may have applied a child's manifest, or not.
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

/** Whether each child has seen its manifest, and so reports its own files. */
function areChildrenCurrent({ inventory, releases, sets }: ReconcileContext): boolean {
  return managedEntries(inventory()).filter((entry) => isChildId(entryId(entry))).every((entry) => {
    const child = (entry.kind === "Release" ? releases : sets).get(keyOf({ metadata: entry }));
    return child !== undefined && isCurrent(child.status, child);
  });
}
