/** Gives the objects of a converted application the folded scalars that its tool deploys. @module */
import { posix } from "node:path";
import { isObject, type JsonValue } from "../../base/json/mod.ts";
import { tryDecodeText } from "../../base/text/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import type { LocatedObject } from "./common/documents.ts";
import type { HelmOutput } from "./engine/mod.ts";
import { hookEvents } from "./helm/chart.ts";
import type { RenderJob } from "./job/job.ts";
import { listFolded, listFoldedInCharts, reprintFolded, trimBreak } from "./kustomize/folded_scalars.ts";
import { KUSTOMIZATION_NAMES } from "./kustomize/kustomization_file.ts";

interface RenderedChart {
  objects: Unstructured[];
  outputs: HelmOutput[];
  dependsOnTarget: boolean;
}

/**
 * Changes the folded scalars of a converted application as its tool does. They are recognized by their text, so one that
 * a JSON patch has already changed is not changed again.
 */
export function reprintObjects(
  job: RenderJob,
  objects: LocatedObject[],
  outputs: readonly HelmOutput[],
): LocatedObject[] {
  const { convertedKind } = job;
  if (convertedKind === undefined) return objects;
  const isChart = job.type === "Helm";
  const files = [
    ...(job.type === "Kustomize" ? job.job : job.postRender)?.files ?? [],
    ...job.type === "Manifests" && convertedKind === "Kustomization" ? job.files : [],
  ];
  const once = new Set([
    ...files.flatMap(({ path, data }) =>
      listFolded(tryDecodeText(data) ?? "", KUSTOMIZATION_NAMES.includes(posix.basename(path)))
    ),
    ...isChart ? [] : listFoldedInCharts(outputs),
  ]);
  // Helm 4 writes the manifests for Flux's post-renderer, which writes them again.
  const twice = new Set(isChart && convertedKind === "HelmRelease" ? listFoldedInCharts(outputs) : []);
  if (once.size + twice.size === 0) return objects;
  const reprint = (text: string): string => {
    if (twice.has(trimBreak(text))) return reprintFolded(reprintFolded(text));
    return once.has(trimBreak(text)) ? reprintFolded(text) : text;
  };
  // Only some versions of Flux post-render hooks, and a blank line could break one that has always worked.
  return objects.map((located) =>
    isChart && hookEvents(located.object as never)
      ? located
      : { ...located, object: mapStrings(located.object, reprint) }
  );
}

/**
 * Keeps a HelmRelease's folded scalar in its deployed form. Helm 3 changes it only once, and Convoy 0.5.0 did not.
 * @param deployed manifests
 */
export function keepDeployedFolds<T extends RenderedChart>(rendered: T, deployed: readonly Unstructured[]): T {
  const folded = listFoldedInCharts(rendered.outputs);
  if (folded.length === 0) return rendered;
  const texts = new Set<string>();
  mapStrings(deployed, (text) => (texts.add(trimBreak(text)), text));
  const kept = new Map<string, string>();
  for (const written of folded) {
    const once = trimBreak(reprintFolded(`${written}\n`));
    const twice = trimBreak(reprintFolded(`${once}\n`));
    const found = [twice, once, written].find((text) => texts.has(text));
    if (found !== undefined && found !== twice) kept.set(twice, found);
  }
  if (kept.size === 0) return rendered;
  const keep = (text: string): string => {
    const found = kept.get(trimBreak(text));
    return found === undefined ? text : found + text.slice(trimBreak(text).length);
  };
  return { ...rendered, objects: mapStrings(rendered.objects, keep), dependsOnTarget: true };
}

function mapStrings<T>(data: T, map: (text: string) => string): T {
  const visit = (value: JsonValue): JsonValue => {
    if (typeof value === "string") return map(value);
    if (Array.isArray(value)) return value.map(visit);
    if (!isObject(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, visit(item)]));
  };
  return visit(data as JsonValue) as T;
}
