/** Describes the differences between the objects and between the settings of two sides. @module */
import { GROUP, type Release } from "../../../shared/api/mod.ts";
import { listImageChanges } from "../../../shared/api/preview/mod.ts";
import { canonicalJson, equalJson, isObject } from "../../../shared/base/json/mod.ts";
import {
  compareObjects,
  listKnownSecrets,
  type ObjectChange,
  toReportEntries,
  unifiedDiff,
} from "../../../shared/cluster/diff/mod.ts";
import { getOwn } from "../../../shared/cluster/drift/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { createCounterpartFinder } from "../../../shared/render/pipeline/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import type { Prediction } from "./types.ts";
import { type Findings, toPlanObject } from "./findings.ts";

type Objects = readonly Unstructured[];

const MAX_TEXT_LENGTH = 256 * 1024;
const LABELS = { from: "base", to: "merged" };

/** Masks the Secrets among the objects, which the source may contain unencrypted. */
export function listChanges(from: Objects, to: Objects): ObjectChange[] {
  return [...compareObjects(from, to, listKnownSecrets({ objects: [...from, ...to] }))];
}

/** As in the diff of a ReleaseSet, the key covers the changed values, but not the unchanged lines around them. */
export function toDiff(changes: readonly ObjectChange[]): Prediction["diff"] {
  if (changes.length === 0) return undefined;
  const added = changes.flatMap(({ from, to }) => from ? [] : to);
  let text = "";
  for (const change of changes) if (text.length <= MAX_TEXT_LENGTH) text += unifiedDiff(change, LABELS);
  return {
    key: sha256(canonicalJson([[...toReportEntries(changes)], added])),
    objects: changes.map((one) => ({
      ...toPlanObject(one),
      change: !one.from ? "Added" : one.to ? "Changed" : "Removed",
    })),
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

/** Hides the texts of a stored Render that the merged objects lack, except images. A chart may have generated them. */
export function hideStoredTexts(stored: Objects, merged: Objects): Objects {
  const findMerged = createCounterpartFinder(merged);
  const hide = (value: unknown, other: unknown, key: string): unknown => {
    if (Array.isArray(value)) {
      return value.map((item, i) => hide(item, Array.isArray(other) ? other[i] : undefined, key));
    }
    if (isObject(value)) {
      return Object.fromEntries(
        Object.entries(value).map(([k, item]) => [k, hide(item, isObject(other) ? getOwn(other, k) : undefined, k)]),
      );
    }
    const isPublic = ["apiVersion", "kind", "name", "namespace", "image"].includes(key);
    return typeof value !== "string" || value === other || isPublic ? value : "***";
  };
  return stored.map((object) => hide(object, findMerged(object), "") as Unstructured);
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
