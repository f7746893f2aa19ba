/** Describes the differences between the objects and between the settings of two sides. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { createCounterpartFinder } from "../../../shared/render/pipeline/mod.ts";
import type { MergedRender } from "./render_change.ts";
import type { Prediction } from "./types.ts";
import type { RenderFacts } from "../../../shared/masking/mod.ts";
import { type ComparedRenders, compareRenders, toReportDiff } from "../../../shared/release/diff/mod.ts";

type Objects = readonly Unstructured[];
type Spec = Release["spec"];

/** Masks like every other diff. A plan has placeholders for Secret inputs, but the source may contain unencrypted Secrets. */
export function compareSides(release: Release, from: RenderFacts, to: RenderFacts): ComparedRenders {
  const content = compareRenders(release, { ...from, origin: {}, label: "base" }, {
    ...to,
    origin: {},
    label: "merged",
  });
  // Show no diff for a Release that converts an Argo CD or Flux repository, because its manifests are generated and are
  // not what the user has edited.
  return release.spec.render.convert ? { ...content, changes: [] } : content;
}

export function maskObjects(release: Release, { shown, hiddenSpans }: MergedRender): Unstructured[] {
  const { changes } = compareSides(release, { objects: [], hiddenSpans: "" }, { objects: shown, hiddenSpans });
  return changes.map(({ to }) => to!);
}

export function toDiff(content: ComparedRenders): Prediction["diff"] {
  return content.changes.length > 0 ? toReportDiff({ ...content, isStrict: false }, { withSections: true }) : undefined;
}

/**
 * Returns both specs for a comparison. If the Release was converted from Argo CD or Flux, they omit `dependsOn`, because
 * adding or removing another application changes that field. The planner checks the new dependencies separately.
 */
function selectSpecs(before: Release, after: Release): [Spec, Spec] {
  const omitted = after.spec.convertedFrom && { dependsOn: [] };
  return [{ ...before.spec, ...omitted }, { ...after.spec, ...omitted }];
}

export function hasSameSpec(before: Release, after: Release): boolean {
  return equalJson(...selectSpecs(before, after));
}

/** Lists the changed fields of the spec, except those whose only effect is on the objects. */
export function listChangedSettings(before: Release, after: Release): string[] {
  const select = (
    { source: _source, pinnedInputs: _inputs, convertedFrom: _origin, render, ...settings }: Spec,
  ): Record<string, unknown> => ({
    ...settings,
    "render.targetNamespace": render.targetNamespace,
    "render.helm.upgradeCRDs": render.helm?.upgradeCRDs ?? false,
  });
  const specs = selectSpecs(before, after);
  const from = select(specs[0]);
  const to = select(specs[1]);
  return Object.keys({ ...from, ...to }).filter((key) => !equalJson(from[key], to[key])).map((key) => `spec.${key}`);
}

/** An object that is added, changed or removed. */
export interface Edit {
  from?: Unstructured | undefined;
  to?: Unstructured | undefined;
}

export function listEdits(before: Objects, after: Objects): Edit[] {
  const findOld = createCounterpartFinder(before);
  const findNew = createCounterpartFinder(after);
  return [
    ...after.map((to) => ({ from: findOld(to), to })).filter(({ from, to }) => !equalJson(from, to)),
    ...before.filter((object) => !findNew(object)).map((from) => ({ from })),
  ];
}
