/** Finds the edits on a cluster that a chart reads. Its objects then depend on which Release is applied first. @module */
import { equalJson } from "../../../shared/base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { ClusterEdits, PlanContext, ReleaseChange, ReleaseSide } from "./types.ts";
import { hasPlaceholder } from "./placeholders/placeholder.ts";
import { findCustomKinds } from "../../../shared/release/desired/mod.ts";
import { type Edit, listEdits } from "./diff.ts";
import { renderChange, type RenderedSides } from "./render_change.ts";
import { catchFailures, findSideSource, RenderFailure, SideRenderer } from "./side_renderer.ts";
import { activeRender, type Release } from "../../../shared/api/mod.ts";
import { ValuesReader } from "../../../shared/render/inputs/mod.ts";
import type { HelmJob } from "../../../shared/render/pipeline/mod.ts";
import { isDeletedOrRetired, isPassive } from "../../../shared/release/common/mod.ts";
import { Placeholders } from "./placeholders/placeholders.ts";
import type { Gap } from "../../../shared/api/plan/mod.ts";

const CHANGED_CAPABILITIES: Gap = {
  cause: "Limitation",
  message:
    "the chart's .Capabilities depend on a CustomResourceDefinition or APIService that the change adds or removes",
};

export function summarizeEdits(edits: readonly Edit[]): ClusterEdits {
  const before = listServed(edits.flatMap(({ from }) => from ?? []));
  const after = listServed(edits.flatMap(({ to }) => to ?? []));
  return {
    objects: edits.map(({ from, to }) => {
      const { apiVersion, kind, metadata: { namespace = "", name } } = (to ?? from)!;
      return { group: parseApiVersion(apiVersion).group, kind, namespace, name };
    }),
    added: [...after.difference(before)],
    removed: [...before.difference(after)],
  };
}

export async function explainChangedRead(
  ctx: PlanContext,
  change: ReleaseChange,
  sides: RenderedSides,
  getOtherEdits: () => ClusterEdits,
): Promise<Gap | undefined> {
  if (sides.lookups.length === 0 && !sides.readsCapabilities) return undefined;
  const others = getOtherEdits();
  const lookup = explainChangedLookup(sides, others);
  if (lookup || !sides.readsCapabilities) return lookup;
  if (hasUnknownKinds(others)) return CHANGED_CAPABILITIES;
  // A chart is also rendered again after it has applied its own CustomResourceDefinitions.
  const [from, to] = [sides.base, sides.merged].map((side) => side instanceof RenderFailure ? undefined : side?.shown);
  const own = summarizeEdits(to ? listEdits(from ?? [], to) : []);
  const edits = { ...others, added: [...others.added, ...own.added], removed: [...others.removed, ...own.removed] };
  if (!changesCapabilities(edits)) return undefined;
  const later = await renderChange(ctx, change, { editApiVersions: (current) => replaceKinds(current, edits) });
  const summarize = ({ merged }: RenderedSides) => merged instanceof RenderFailure ? merged.message : merged?.shown;
  return equalJson(summarize(sides), summarize(later)) ? undefined : explainCapabilities(later.merged);
}

export function explainChangedLookup({ lookups }: RenderedSides, edits: ClusterEdits): Gap | undefined {
  const mayEqual = (a: string, b: string) => !a || !b || a === b || hasPlaceholder(a + b);
  const lookup = lookups.find(({ apiVersion, kind, namespace, name }) =>
    [...edits.added, ...edits.removed].some((entry) => [`${apiVersion}/${kind}`, `${apiVersion}/*`].includes(entry)) ||
    edits.objects.some((object) =>
      object.kind === kind && object.group === parseApiVersion(apiVersion).group &&
      mayEqual(object.name, name) && mayEqual(object.namespace, namespace)
    )
  );
  return lookup &&
    {
      cause: "Limitation",
      message: `the chart looks up a ${lookup.kind} that another Release adds, edits or removes in this change`,
    };
}

export function changesCapabilities({ added, removed }: ClusterEdits): boolean {
  return added.length + removed.length > 0;
}

export function hasUnknownKinds({ added, removed }: ClusterEdits): boolean {
  return [...added, ...removed].some((entry) => entry.endsWith("/*"));
}

/** Returns `.Capabilities.APIVersions` after the edits. */
export function replaceKinds(current: readonly string[], { added, removed }: ClusterEdits): string[] {
  const listVersions = (kinds: Iterable<string>) => new Set([...kinds].map((kind) => kind.replace(/\/[^/]*$/, "")));
  const entries = new Set(current).difference(new Set(removed)).union(new Set(added));
  const emptied = listVersions(removed).difference(listVersions(entries));
  return [...entries.union(listVersions(added)).difference(emptied)];
}

function listServed(objects: readonly Unstructured[]): Set<string> {
  return new Set([
    ...[...findCustomKinds(objects)].flatMap(([kind, { versions }]) =>
      versions.map((v) => kind.replace("/", `/${v}/`))
    ),
    // The name of an APIService is VERSION.GROUP.
    ...objects.filter(({ kind }) => kind === "APIService")
      .map(({ metadata }) => metadata.name.replace(/^([^.]*)\.(.*)/, "$2/$1/*")),
  ]);
}

/** Decides from the status alone. Only the Render of a chart has `inputs`. */
export function mayRead(release: Release, edits: ClusterEdits): boolean {
  if (isDeletedOrRetired(release)) return false;
  if (!changesCapabilities(edits)) return edits.objects.length > 0 && repeatsLookups(release);
  return isPending(release) || activeRender(release.status)?.inputs !== undefined;
}

/**
 * Checks whether the edits on a cluster make a chart render other objects, although its own inputs stay the same. The
 * Release controller renders it again if its capabilities change, but repeats its lookups only until its rollout starts.
 */
export async function checkReader(
  ctx: PlanContext,
  side: ReleaseSide,
  edits: ClusterEdits,
): Promise<Gap | undefined> {
  const job = await useRenderer(ctx, side, (renderer) => renderer.prepareReal());
  if (job instanceof RenderFailure) return changesCapabilities(edits) ? explainFailure(job) : undefined;
  if (job.type !== "Helm") return undefined;
  if (repeatsLookups(side.release) && mayLookUp(job.job)) {
    const sides = await renderChange(ctx, { before: side, after: { ...side } });
    const gap: Gap | undefined = sides.hidesTemplates
      ? {
        cause: "Limitation",
        message: "Secret data has a template that may look up an object, which a plan cannot check",
      }
      : explainChangedLookup(sides, edits);
    if (gap) return gap;
  }
  if (!job.job.apiVersions || !changesCapabilities(edits)) return undefined;
  if (hasUnknownKinds(edits)) return CHANGED_CAPABILITIES;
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
  return failure ?? (equalJson(now, later) ? undefined : explainCapabilities(results[1]));
}

/** @param later the render with the capabilities that the cluster has after the merge */
function explainCapabilities(later: unknown): Gap {
  if (!(later instanceof RenderFailure)) return CHANGED_CAPABILITIES;
  return { cause: later.cause, message: `${CHANGED_CAPABILITIES.message}, and it cannot be rendered afterwards` };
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
function explainFailure({ kind }: RenderFailure): Gap | undefined {
  const message =
    "the change adds or removes an API, and the Release cannot be rendered to see whether it depends on that API";
  return kind === "Invalid" ? undefined : { message, cause: kind === "Unavailable" ? kind : "Limitation" };
}

export async function useRenderer<T>(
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
  return result instanceof RenderFailure && renderer.reader.hadOutage ? new RenderFailure("Unavailable", "") : result;
}
