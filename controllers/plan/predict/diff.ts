/** Describes the differences between the objects and between the settings of two sides. @module */
import { GROUP, type Release } from "../../../shared/api/mod.ts";
import { listImageChanges } from "../../../shared/api/preview/mod.ts";
import { canonicalJson, equalJson } from "../../../shared/base/json/mod.ts";
import {
  type DiffContent,
  formatChanges,
  type ObjectChange,
  toReportEntries,
} from "../../../shared/cluster/diff/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { createCounterpartFinder } from "../../../shared/render/pipeline/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import type { Prediction } from "./types.ts";
import type { Findings } from "./findings.ts";
import type { RenderFacts } from "../../../shared/masking/mod.ts";
import { compareRenders } from "../../../shared/release/diff/mod.ts";
import { entryKey } from "../../../shared/status/inventory/mod.ts";

type Objects = readonly Unstructured[];

const MAX_TEXT_LENGTH = 256 * 1024;

/** Masks like every other diff. A plan has placeholders for Secret inputs, but the source may contain unencrypted Secrets. */
export function compareSides(release: Release, from: RenderFacts, to: RenderFacts): DiffContent {
  return compareRenders(release, { ...from, origin: {}, label: "base" }, { ...to, origin: {}, label: "merged" });
}

/** As in the diff of a ReleaseSet, the key covers the changed values, but not the unchanged lines around them. */
export function toDiff({ from, to, changes }: DiffContent): Prediction["diff"] {
  if (changes.length === 0) return undefined;
  const added = changes.flatMap(({ from, to }) => from ? [] : to);
  let text = "";
  for (const part of formatChanges({ from, to, changes })) {
    text += part;
    if (text.length > MAX_TEXT_LENGTH) break;
  }
  const entries = [...toReportEntries(changes)];
  return {
    key: sha256(canonicalJson([entries, added])),
    objects: entries.map((entry) => ({ ...entryKey(entry), change: entry.change })),
    text: text.slice(0, text.lastIndexOf("\n", MAX_TEXT_LENGTH) + 1),
    ...text.length > MAX_TEXT_LENGTH + 1 && { truncated: true },
  };
}

/** The `image` fields of a schema or of another Release's values describe no workload. */
export function addImageChanges(findings: Findings, changes: readonly ObjectChange[]): void {
  for (const change of changes) {
    if (!change.from || !change.to || [GROUP, "apiextensions.k8s.io"].includes(change.group)) continue;
    for (const { container, from = "none", to = "none" } of listImageChanges([change])) {
      findings.add("Image", change, `${container}: ${from} -> ${to}`);
    }
  }
}

/** Lists the changed fields of the spec, except those whose only effect is on the objects. */
export function listChangedSettings(before: Release, after: Release): string[] {
  const select = ({ spec: { source: _, render, ...settings } }: Release): Record<string, unknown> => ({
    ...settings,
    "render.targetNamespace": render.targetNamespace,
    "render.helm.upgradeCRDs": render.helm?.upgradeCRDs ?? false,
  });
  const from = select(before);
  const to = select(after);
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
