/**
 * Reproduces a bug of Argo CD and Flux, which add or remove line breaks in some folded YAML scalars (`>`). A Release
 * that was converted from one of these tools then deploys the same strings as the tool did.
 * @module
 */
import { posix } from "node:path";
import { isObject, type JsonValue } from "../../base/json/mod.ts";
import { tryDecodeText } from "../../base/text/mod.ts";
import type { LocatedObject } from "./common/documents.ts";
import type { HelmOutput } from "./engine/mod.ts";
import { hookEvents } from "./helm/chart.ts";
import type { RenderJob } from "./job/job.ts";
import { listFolded, listFoldedInCharts, reprintFolded, trimBreak } from "./kustomize/folded_scalars.ts";
import { KUSTOMIZATION_NAMES } from "./kustomize/kustomization_file.ts";

/**
 * If the Release was converted from Argo CD or Flux, alters the line breaks of folded scalars as that tool would. It
 * recognizes a scalar by comparing its text with the source files. So it skips a scalar that a JSON patch has changed.
 */
export function reprintObjects(
  job: RenderJob,
  objects: LocatedObject[],
  outputs: readonly HelmOutput[],
): { objects: LocatedObject[]; hasReprinted: boolean } {
  const { once, twice } = findReprinted(job, outputs);
  if (once.size + twice.size === 0) return { objects, hasReprinted: false };
  const reprint = (text: string): string => {
    if (twice.has(trimBreak(text))) return reprintFolded(reprintFolded(text));
    return once.has(trimBreak(text)) ? reprintFolded(text) : text;
  };
  // Leave a chart's hooks unchanged. Only some versions of Flux post-render hooks, and an added blank line could break
  // a hook that has always worked.
  const reprinted = objects.map((located) =>
    job.type === "Helm" && hookEvents(located.object as never)
      ? located
      : { ...located, object: mapStrings(located.object, reprint) }
  );
  return { objects: reprinted, hasReprinted: true };
}

/**
 * Returns the folded scalars that Argo CD or Flux alters, grouped by whether the tool passes them through go-yaml once
 * or twice. Each pass can alter the line breaks again.
 */
function findReprinted(job: RenderJob, outputs: readonly HelmOutput[]): Record<"once" | "twice", Set<string>> {
  const { convertedKind } = job;
  if (convertedKind === undefined) return { once: new Set(), twice: new Set() };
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
  // A Flux HelmRelease's manifests pass through go-yaml twice: first in Helm 4, and then in Flux's post-renderer.
  const twice = new Set(isChart && convertedKind === "HelmRelease" ? listFoldedInCharts(outputs) : []);
  return { once, twice };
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
