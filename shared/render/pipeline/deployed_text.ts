/**
 * Keeps the deployed value of a string field if the new value differs only in line breaks that come from the renderer.
 * Helm 3, Helm 4 and Convoy can render the same YAML block scalar with different line breaks.
 * @module
 */
import { isObject, type JsonValue } from "../../base/json/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import type { RenderedRelease } from "./render.ts";
import { reprintFolded, trimBreak } from "./kustomize/folded_scalars.ts";

/**
 * Removes the final newline of a string at the end of a YAML document, if the deployed value has no final newline.
 *
 * Helm and Convoy append a newline to each document. If the document ends with a block scalar, that newline becomes
 * part of the string. A value that Flux deployed may lack it: Flux always uses a post-renderer, and in that case Helm 4
 * parses the document before it appends the newline.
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
 * Keeps the deployed value of a folded scalar (`>`) if the new value differs only by extra blank lines. go-yaml adds
 * such lines each time it parses and prints the scalar. That happens twice in Helm 4 and once in Helm 3, and did not
 * happen in Convoy 0.5.0.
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
