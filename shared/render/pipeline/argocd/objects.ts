/** Filters the objects of a render with `render.argocd`, and names where Argo CD would treat them differently. @module */
import { formatNames } from "../../../base/format/mod.ts";
import { isObject, type JsonValue } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import { tryParseDocuments } from "../../../base/yaml/mod.ts";
import { unsupportedAnnotations } from "../../../cluster/apply/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { getGroupVersionKind } from "../annotations/hooks.ts";
import { createProblem, type RenderProblem } from "../common/error.ts";
import type { HelmJob, HelmOutput } from "../engine/contract.ts";
import type { RenderSettings } from "./override_file.ts";
import { own, words } from "../wording.ts";

const NOT_CONVERTED = "this app of apps is not converted, so it needs its own root (convoy bootstrap --from argocd)";

export function isExcluded({ argocd }: RenderSettings, object: Unstructured): boolean {
  if (!argocd?.exclude) return false;
  const { group, kind } = getGroupVersionKind(object);
  const has = (patterns: readonly string[] | undefined, text: string): boolean =>
    !patterns || patterns.some((one) => one === text || (one.startsWith("*") && text.endsWith(one.slice(1))));
  return argocd.exclude.some(({ groups, kinds, names }) =>
    has(groups, group) && has(kinds, kind) && has(names, object.metadata.name ?? "")
  );
}

/** Returns warnings about Argo CD's own objects, and about its annotations that have no effect in Convoy. */
export function findArgoDifferences(objects: readonly Unstructured[]): RenderProblem[] {
  const byText = new Map<string, string[]>();
  for (const object of objects) {
    const { group, kind } = getGroupVersionKind(object);
    const texts = unsupportedAnnotations(object).filter((text) =>
      // A CronJob is never unhealthy in Convoy.
      text.startsWith("argocd.argoproj.io/") && !(kind === "CronJob" && text.includes("/ignore-healthcheck"))
    );
    if (group === "argoproj.io" && ["Application", "ApplicationSet"].includes(kind)) {
      texts.push(NOT_CONVERTED);
    }
    for (const text of texts) byText.getOrInsert(text, []).push(`${kind} "${object.metadata.name}"`);
  }
  return [...byText].map(([text, names]) =>
    createProblem("", 0, words`${formatNames(names, 3)}: ${text === NOT_CONVERTED ? own(text) : text}`)
  );
}

/** Helm 3 lets a chart's values.yaml remove the default of a dependency with null. Helm 4 does not. */
export function findIgnoredNulls({ files, values }: HelmJob, output: HelmOutput): RenderProblem[] {
  const defaults = files.find(({ path }) => path === "values.yaml");
  if (!defaults || !files.some(({ path }) => path.startsWith("charts/"))) return [];
  const nulls = listNulls(tryParseDocuments(new TextDecoder().decode(defaults.data))?.[0]);
  if (nulls.length === 0) return [];
  const result = JSON.parse(output.values || "{}");
  const supplied = values.flatMap(({ text }) => tryParseDocuments(text) ?? []);
  const isSet = (root: JsonValue, path: string[]): boolean => (getField(root, ...path) ?? null) !== null;
  const ignored = nulls.filter((path) => isSet(result, path) && !supplied.some((root) => isSet(root, path)));
  if (ignored.length === 0) return [];
  const names = formatNames(ignored.map((path) => path.join(".")), 10);
  const wording = " removes the dependency's default in Argo CD before 3.5, but not in Convoy: " +
    "move the null to a file in helm.valueFiles";
  return [createProblem("values.yaml", 0, words`null at ${names}${own(wording)}`)];
}

/** Returns the keys that lead to each null in nested maps. */
export function listNulls(value: JsonValue | undefined): string[][] {
  if (!isObject(value)) return [];
  return Object.entries(value).flatMap(([key, item]) =>
    item === null ? [[key]] : listNulls(item).map((path) => [key, ...path])
  );
}
