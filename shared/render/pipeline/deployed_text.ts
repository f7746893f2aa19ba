/**
 * Keeps the deployed value of a string field if a new render differs from it only in line breaks that depend on the
 * tool or version that rendered it.
 * @module
 */
import { isObject, type JsonValue } from "../../base/json/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import type { RenderedRelease } from "./render.ts";
import { reprintFolded, trimBreak } from "./kustomize/folded_scalars.ts";

/**
 * Removes the final newline of a string if the deployed value lacks it and the string ends a template. Helm and Convoy
 * add a newline to each document, which becomes part of a block scalar at its end. With a post-renderer, which Flux
 * always uses, Helm 4 parses the document before it adds the newline.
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
 * Keeps the deployed value of a folded scalar (`>`) if the new value differs only by the blank lines that go-yaml adds.
 * Helm 4 adds them twice, Helm 3 adds them once, and Convoy 0.5.0 added none.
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
 * Replaces each string that differs from the same field of the deployed object with the result of `select`. Returns
 * `objects` itself if nothing changes.
 * @param deployed the deployed manifests, which may lack their namespace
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
