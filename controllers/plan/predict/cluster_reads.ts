/** Finds the edits on a cluster that a chart reads. Its objects then depend on which Release is applied first. @module */
import { equalJson } from "../../../shared/base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { ClusterEdits, ReleaseChange } from "./types.ts";
import { hasPlaceholder } from "./placeholders/placeholder.ts";
import { findCustomKinds } from "../../../shared/release/desired/items.ts";
import type { PlanContext } from "./context.ts";
import { type Edit, listEdits } from "./diff.ts";
import { renderChange, type RenderedSides } from "./render_change.ts";
import { RenderFailure } from "./side_renderer.ts";

export const CHANGED_CAPABILITIES =
  "the chart's .Capabilities depend on a CustomResourceDefinition or APIService that the change adds or removes";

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
): Promise<string | undefined> {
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
  return equalJson(summarize(sides), summarize(later)) ? undefined : CHANGED_CAPABILITIES;
}

export function explainChangedLookup({ lookups }: RenderedSides, edits: ClusterEdits): string | undefined {
  const mayEqual = (a: string, b: string) => !a || !b || a === b || hasPlaceholder(a + b);
  const lookup = lookups.find(({ apiVersion, kind, namespace, name }) =>
    [...edits.added, ...edits.removed].some((entry) => [`${apiVersion}/${kind}`, `${apiVersion}/*`].includes(entry)) ||
    edits.objects.some((object) =>
      object.kind === kind && object.group === parseApiVersion(apiVersion).group &&
      mayEqual(object.name, name) && mayEqual(object.namespace, namespace)
    )
  );
  return lookup && `the chart looks up a ${lookup.kind} that another Release adds, edits or removes in this change`;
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
