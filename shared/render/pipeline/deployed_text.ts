/** Keeps the deployed form of a text if only the way in which it was rendered would change it. @module */
import { isObject, type JsonValue } from "../../base/json/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import type { RenderedRelease } from "./render.ts";
import { reprintFolded, trimBreak } from "./kustomize/folded_scalars.ts";

/**
 * Handles the block scalar that ends a template without a line break. Helm adds one to each document, as Convoy does. With
 * a post-renderer, which Flux always has, Helm 4 parses the document before that.
 */
export function keepFinalNewlines(rendered: RenderedRelease, deployed: readonly Unstructured[]): RenderedRelease {
  const endings = new Set(rendered.outputs[0]?.manifests.map(({ text }) => getLastLine(text)).filter(Boolean));
  const objects = mergeTexts(rendered.objects, deployed, (text, old) => {
    const isAdded = text.endsWith("\n") && !old.endsWith("\n") && endings.has(getLastLine(trimBreak(text)));
    return isAdded ? trimBreak(text) : text;
  });
  return withObjects(rendered, objects);
}

/**
 * Keeps a folded scalar that was deployed with fewer blank lines. Helm 3 adds them once instead of twice, and Convoy 0.5.0
 * added none.
 */
export function keepFolds(objects: Unstructured[], deployed: readonly Unstructured[]): Unstructured[] {
  return mergeTexts(objects, deployed, (text, old) => {
    const once = reprintFolded(`${trimBreak(old)}\n`);
    const isReprinted = [once, reprintFolded(once)].includes(`${trimBreak(text)}\n`);
    return isReprinted ? trimBreak(old) + text.slice(trimBreak(text).length) : text;
  });
}

export function withObjects(rendered: RenderedRelease, objects: Unstructured[]): RenderedRelease {
  return objects === rendered.objects ? rendered : { ...rendered, objects, dependsOnTarget: true };
}

/**
 * Calls `select` for each text that differs from the deployed one in the same field. Returns `objects` if that changes none.
 * @param deployed manifests, which may lack their namespace
 */
function mergeTexts(
  objects: Unstructured[],
  deployed: readonly Unstructured[],
  select: (text: string, old: string) => string,
): Unstructured[] {
  const byName = Map.groupBy(deployed, formatName);
  let hasKept = false;
  const keep = (value: JsonValue, old: JsonValue | undefined): JsonValue => {
    if (Array.isArray(value) && Array.isArray(old)) return value.map((item, i) => keep(item, old[i]));
    if (isObject(value) && isObject(old)) {
      return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, keep(item, old[key])]));
    }
    if (typeof value !== "string" || typeof old !== "string" || value === old) return value;
    const text = select(value, old);
    hasKept ||= text !== value;
    return text;
  };
  const merged = objects.map((object) => {
    const old = byName.get(formatName(object))?.find(({ metadata: { namespace } }) =>
      !namespace || namespace === object.metadata.namespace
    );
    return keep(object as never, old as never) as never as Unstructured;
  });
  return hasKept ? merged : objects;
}

function getLastLine(text: string): string {
  return text.slice(text.lastIndexOf("\n") + 1).trim();
}

function formatName({ kind, metadata }: Unstructured): string {
  return `${kind}/${metadata.name}`;
}
