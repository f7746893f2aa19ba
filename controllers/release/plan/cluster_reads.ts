/** Finds the edits of other Releases that a chart reads. Its objects then depend on which Release is applied first. @module */
import { equalJson } from "../../../shared/base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { ReleaseChange } from "../../common/plan/mod.ts";
import { findCustomKinds } from "../desired/items.ts";
import type { PlanContext } from "./context.ts";
import type { Edit } from "./diff.ts";
import { renderChange, type RenderedSides } from "./render_change.ts";
import { RenderFailure } from "./side_renderer.ts";

export async function explainChangedRead(
  ctx: PlanContext,
  change: ReleaseChange,
  sides: RenderedSides,
  edits: readonly Edit[],
): Promise<string | undefined> {
  if (sides.lookups.length === 0 && !sides.readsCapabilities) return undefined;
  const before = listServedKinds(edits.flatMap(({ from }) => from ?? []));
  const after = listServedKinds(edits.flatMap(({ to }) => to ?? []));
  const changed = before.symmetricDifference(after);
  const lookup = sides.lookups.find(({ apiVersion, kind, namespace, name }) =>
    changed.has(`${apiVersion}/${kind}`) ||
    edits.map(({ from, to }) => (to ?? from)!).some(({ metadata, ...type }) =>
      type.kind === kind && parseApiVersion(type.apiVersion).group === parseApiVersion(apiVersion).group &&
      (!name || metadata.name === name) && (!namespace || (metadata.namespace ?? namespace) === namespace)
    )
  );
  if (lookup) return `the chart looks up a ${lookup.kind} that another Release adds, edits or removes in this change`;
  if (!sides.readsCapabilities || changed.size === 0) return undefined;
  const later = await renderChange(ctx, change, {
    editApiVersions: (current) => replaceKinds(current, before.difference(after), after),
  });
  const summarize = ({ merged }: RenderedSides) => merged instanceof RenderFailure ? merged.message : merged?.shown;
  return equalJson(summarize(sides), summarize(later))
    ? undefined
    : "the chart's .Capabilities depend on a CustomResourceDefinition that another Release adds or removes in this change";
}

/** Returns entries of `.Capabilities.APIVersions`, in the form `GROUP/VERSION/KIND`. */
function listServedKinds(objects: readonly Unstructured[]): Set<string> {
  return new Set(
    [...findCustomKinds(objects)].flatMap(([kind, { versions }]) => versions.map((v) => kind.replace("/", `/${v}/`))),
  );
}

function replaceKinds(current: readonly string[], removed: Set<string>, added: Set<string>): string[] {
  const listVersions = (kinds: Set<string>) => new Set([...kinds].map((kind) => kind.replace(/\/[^/]*$/, "")));
  const entries = new Set(current).difference(removed).union(added);
  const emptied = listVersions(removed).difference(listVersions(entries));
  return [...entries.union(listVersions(added)).difference(emptied)];
}
