/**
 * Checks whether the edits on a cluster make a chart render other objects, although its own inputs stay the same. The
 * Release controller renders it again if its capabilities change, but repeats its lookups only until its rollout starts.
 * @module
 */
import { activeRender, type Release } from "../../../shared/api/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { ValuesReader } from "../../../shared/render/inputs/mod.ts";
import type { HelmJob } from "../../../shared/render/pipeline/mod.ts";
import type { ChangedRead, ClusterEdits, ReleaseSide } from "./types.ts";
import { isDeletedOrRetired, isPassive } from "../../../shared/release/common/queries.ts";
import {
  CHANGED_CAPABILITIES,
  changesCapabilities,
  explainChangedLookup,
  hasUnknownKinds,
  replaceKinds,
} from "./cluster_reads.ts";
import type { PlanContext } from "./context.ts";
import { Placeholders } from "./placeholders/placeholders.ts";
import { renderChange } from "./render_change.ts";
import { catchFailures, findSideSource, RenderFailure, SideRenderer } from "./side_renderer.ts";

/** Decides from the status alone. Only the Render of a chart has `inputs`. */
export function mayRead(release: Release, edits: ClusterEdits): boolean {
  if (isDeletedOrRetired(release)) return false;
  if (!changesCapabilities(edits)) return edits.objects.length > 0 && repeatsLookups(release);
  return isPending(release) || activeRender(release.status)?.inputs !== undefined;
}

export async function checkReader(
  ctx: PlanContext,
  side: ReleaseSide,
  edits: ClusterEdits,
): Promise<ChangedRead | undefined> {
  const job = await useRenderer(ctx, side, (renderer) => renderer.prepareReal());
  if (job instanceof RenderFailure) return changesCapabilities(edits) ? explainFailure(job) : undefined;
  if (job.type !== "Helm") return undefined;
  if (repeatsLookups(side.release) && mayLookUp(job.job)) {
    const sides = await renderChange(ctx, { before: side, after: { ...side } });
    const message = sides.hidesTemplates
      ? "Secret data has a template that may look up an object"
      : explainChangedLookup(sides, edits);
    if (message) return { message };
  }
  if (!job.job.apiVersions || !changesCapabilities(edits)) return undefined;
  if (hasUnknownKinds(edits)) return { message: CHANGED_CAPABILITIES };
  const loader: PlanContext["loader"] = {
    async capabilities(...args) {
      const found = await ctx.loader.capabilities(...args);
      return { ...found, apiVersions: replaceKinds(found.apiVersions ?? [], edits) };
    },
  };
  // The chart and its values are those of the base, so they may have real Secret data. The objects are only compared.
  const resolve = async (renderer: SideRenderer) =>
    (await renderer.render(await renderer.prepareReal(), "Real")).objects;
  const results = [await useRenderer(ctx, side, resolve), await useRenderer({ ...ctx, loader }, side, resolve)];
  const failure = results.filter((result) => result instanceof RenderFailure).map(explainFailure).find(Boolean);
  const [now, later] = results.map((result) => result instanceof RenderFailure ? result.message : result);
  return failure ?? (equalJson(now, later) ? undefined : { message: CHANGED_CAPABILITIES });
}

function isPending({ status }: Release): boolean {
  return !activeRender(status) || status?.next !== undefined ||
    (status?.conditions ?? []).some(({ reason }) => reason === "RenderFailed" || reason === "EmptyRender");
}

function repeatsLookups(release: Release): boolean {
  return isPending(release) && !isPassive(release);
}

function mayLookUp({ files, values = [] }: HelmJob): boolean {
  return values.some(({ text }) => text.includes("lookup")) ||
    files.some(({ path, data }) => path.endsWith(".tgz") || new TextDecoder().decode(data).includes("lookup"));
}

/** Omits the failure's message, which may quote Secret data. */
function explainFailure({ kind }: RenderFailure): ChangedRead | undefined {
  const message = "the change adds or removes an API, and the Release cannot be rendered to see whether it reads that";
  return kind === "Invalid" ? undefined : { message, isTransient: kind === "Transient" };
}

async function useRenderer<T>(
  ctx: PlanContext,
  side: ReleaseSide,
  run: (renderer: SideRenderer) => Promise<T>,
): Promise<T | RenderFailure> {
  const tenant = side.release.metadata.namespace;
  await ctx.pacer.awaitTurn(ctx.signal, tenant);
  const source = await findSideSource(ctx, side);
  if (source instanceof RenderFailure) return source;
  using meter = ctx.gate.enter({ tenant, signal: ctx.signal });
  const shared = { placeholders: new Placeholders(""), meter, values: new ValuesReader(ctx.client, ctx.clock) };
  const renderer = new SideRenderer(ctx, shared, side, source);
  const result = await catchFailures(side.release, () => run(renderer));
  return result instanceof RenderFailure && renderer.reader.hadOutage ? new RenderFailure("Transient", "") : result;
}
