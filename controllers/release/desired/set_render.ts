/**
 * Selects a stored Render for a Release of a ReleaseSet. A set fixes every input, so the Release needs its source only
 * for a spec that it has not rendered yet.
 * @module
 */
import {
  activeRender,
  findSetReturn,
  getSelectedRender,
  getValuesUse,
  type Release,
  type RenderRow,
  SET_REVISION,
} from "../../../shared/api/mod.ts";
import { pickRevisions, type Revisions } from "../../../shared/api/state/mod.ts";
import { canonicalJson } from "../../../shared/base/json/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import { getSourceArtifact, type SourceDeps } from "../../../shared/hub/source_use/mod.ts";
import { Blocked, isRolloutSucceeded, mayRunUnrecorded } from "../../../shared/release/common/mod.ts";
import type { Candidate } from "../../../shared/release/desired/mod.ts";
import { ArtifactPendingError } from "../../../shared/render/artifact/mod.ts";
import type { Uses } from "../context.ts";

type Context = SourceDeps & Uses<"release" | "status" | "renderer" | "peers">;

/** Returns the value for `status.renders[].renderedSpec`. */
export function digestRenderedSpec({ spec: { source, render, images, pinnedInputs } }: Release): string {
  return sha256(canonicalJson([source, render, images ?? null, pinnedInputs ?? null])).slice(0, 16);
}

/** Loads a Render like a pinned one, unless `source` has the digest of the artifact that it came from. */
export function storedCandidate(
  { release, renderer }: Uses<"release" | "renderer">,
  row: RenderRow,
  source: Candidate["source"] = pickRevisions(row),
): Candidate {
  const { digest } = source;
  return {
    inputs: `pinned ${row.renderRef}`,
    source,
    load: () => renderer.load(release, { ...row, ...pickRevisions(source) }, digest === undefined ? {} : { digest }),
  };
}

/**
 * Returns the Render that the set has selected, or else the source's. The applied Render stands in for a failed source.
 * @param refresh whether to render the source again after the set has selected a Render
 */
export async function setCandidate(
  ctx: Context,
  refresh: boolean,
  readSource: () => Promise<Candidate | Blocked>,
): Promise<Candidate | Blocked> {
  const { release, status } = ctx;
  const target = findSetReturn({ ...release, status });
  if (target) {
    const stored = storedCandidate(ctx, target, readRevisions(ctx, target));
    // The set's content is the same, so a user has changed the settings that the set does not write. Those stay.
    const isEdited = target.setContent === release.metadata.annotations![SET_REVISION] && !isOfSpec(target, release);
    return isEdited ? await readOrKeep(readSource, stored) : stored;
  }
  const row = findRenderOfSpec(ctx);
  if (!row) return await readSource();
  const isApplied = status.renderRef === row.renderRef;
  const applied = storedCandidate(ctx, row, status.source);
  if (getSelectedRender(release) !== row.renderRef) {
    return isApplied ? await readOrKeep(readSource, applied, "SourceFailed") : await readSource();
  }
  if (!isApplied || !isRolloutSucceeded(status)) return storedCandidate(ctx, row, readRevisions(ctx, row));
  const candidate = await readOrKeep(readSource, applied);
  // Other Releases compare their artifacts with this one's, so it reports its source again.
  return refresh || candidate instanceof Blocked
    ? candidate
    : { ...candidate, ...storedCandidate(ctx, row, candidate.source) };
}

/** Returns `stored` while the source is pending or blocked. @param only limits that to one reason */
async function readOrKeep(
  readSource: () => Promise<Candidate | Blocked>,
  stored: Candidate,
  only?: Blocked["reason"],
): Promise<Candidate | Blocked> {
  try {
    const candidate = await readSource();
    const isLost = candidate instanceof Blocked && candidate.reason === (only ?? candidate.reason);
    return isLost ? { ...stored, sourceProblem: candidate } : candidate;
  } catch (error) {
    if (!(error instanceof ArtifactPendingError)) throw error;
    return { ...stored, sourceProblem: new Blocked("Progressing", error.message, error.retryMs) };
  }
}

/** A Render names the first revisions that yielded it, which can be older than those of the spec. */
function readRevisions(ctx: Context, row: RenderRow): Revisions {
  const read = (use: Release | undefined): string | undefined => use && getSourceArtifact(use, ctx)?.revision;
  const revision = read(ctx.release) ?? row.revision;
  return pickRevisions({ ...row, revision, valuesRevision: read(getValuesUse(ctx.release)) ?? row.valuesRevision });
}

/** Returns the active Render if it came from the current spec, and the set has fixed the inputs of that spec. */
function findRenderOfSpec({ release, status, peers }: Context): RenderRow | undefined {
  const row = activeRender(status);
  if (!row?.setContent || mayRunUnrecorded(release, status)) return undefined;
  const set = peers.sets?.findSet(release);
  if (!set || set.spec.strategy.commits === "Follow") return undefined;
  return isOfSpec(row, release) ? row : undefined;
}

/** Version 0.4.0 recorded only the set's content. */
function isOfSpec({ renderedSpec, setContent }: RenderRow, release: Release): boolean {
  return renderedSpec
    ? renderedSpec === digestRenderedSpec(release)
    : setContent === release.metadata.annotations?.[SET_REVISION];
}
