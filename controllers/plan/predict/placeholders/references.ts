/** Provides the ConfigMaps and Secrets that one side of a change references. @module */
import { Buffer } from "node:buffer";
import { isEntryJsonKey, isEntryNumberKey } from "../../../../shared/api/mod.ts";
import { isObject, stringifyJson } from "../../../../shared/base/json/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import {
  describeReference,
  getStableName,
  isPrivateConfigMap,
  readObjectData,
  type ReplaceData,
} from "../../../../shared/render/inputs/mod.ts";
import { hasPlaceholder } from "./placeholder.ts";
import type { ReleaseSide } from "../types.ts";
import type { Placeholders } from "./placeholders.ts";
import { isEntryValuesSecret, type IsPublic } from "./public_values.ts";
import { tryParseDocuments } from "../../../../shared/base/yaml/mod.ts";

type Reference = Parameters<ReplaceData>[0];

/** Returns the referenced object as the change leaves it: null if it is removed, and undefined if it does not change. */
export function findEdited(
  { release, hubObjects, targetObjects }: ReleaseSide,
  reference: Reference,
): Unstructured | null | undefined {
  const { kind, clusterNamespace } = reference;
  return (clusterNamespace ? targetObjects : hubObjects)?.get(
    `${kind}/${clusterNamespace ?? release.metadata.namespace}/${getStableName(release, reference)}`,
  );
}

/** Returns the real data. It must be used only for the base. */
export function readRealData(side: ReleaseSide): ReplaceData {
  return async (reference, read) => {
    const edited = reference.kind === "ConfigMap" && findEdited(side, reference);
    return edited && !hasPlaceholder(stringifyJson(edited)) ? readObjectData(edited, false) : await read();
  };
}

/**
 * Returns a function that replaces the data of Secrets with placeholders when a render reads them. It also replaces the
 * data of a ConfigMap in two cases:
 * - The ConfigMap is in `placeholders.privateConfigMaps`.
 * - The ConfigMap is on the target cluster, and was not read before the change.
 *
 * If the change itself supplies a ConfigMap's data, that data is never replaced.
 */
export function readWithPlaceholders(side: ReleaseSide, placeholders: Placeholders): ReplaceData {
  const { release } = side;
  return async (reference, read) => {
    const { kind, key, targetPath, clusterNamespace } = reference;
    const title = describeReference(release, reference);
    const isDocument = !targetPath && release.spec.render.helm?.valuesFrom?.some((from) => from === reference);
    const isReviewed = placeholders.isReviewed(`${title} ${key} ${isDocument}`);
    if (isPrivateConfigMap(release, reference)) placeholders.privateConfigMaps.add(title);
    const isPrivate = placeholders.privateConfigMaps.has(title);
    const edited = findEdited(side, reference);
    const data = edited === undefined ? await read() : edited && readObjectData(edited, kind === "Secret");
    if (!data) return undefined;
    if (reference.useName) {
      if (edited && kind === "Secret") placeholders.doubts.add(`the new name of ${title} depends on its data`);
      return { ...data, entries: new Map(), binary: new Map() };
    }
    if (kind === "ConfigMap" && (edited || (!isPrivate && (isReviewed || !clusterNamespace)))) {
      if (edited && hasPlaceholder(stringifyJson(edited))) {
        placeholders.doubts.add(`${title} changes, and is rendered from Secret data`);
      }
      return data;
    }
    const isSetting = isPrivate || isEntryValuesSecret(release, reference);
    const isKept = isSetting && isReviewed ? placeholders.isPublic : undefined;
    const replace = (name: string, text: string): string => {
      // An edited Secret was itself rendered with placeholders, so its text reveals nothing and shows what changes.
      const seed = `${kind}/${clusterNamespace}/${reference.name}/${name}/${edited ? text : ""}`;
      if (!isDocument && isKept?.(text)) return text;
      if (isEntryNumberKey(name)) return placeholders.create(seed, name, "number");
      if (!isDocument) {
        const field = targetPath?.match(/[a-z_][\w-]*/gi)?.at(-1) ?? name;
        const hasStructure = isEntryJsonKey(name) || (isPrivate && isReviewed && !targetPath && /^[[{]/.test(text));
        const [value] = (hasStructure && tryParseDocuments(text)) || [];
        return value === undefined
          ? placeholders.replaceText(text, seed, field)
          : stringifyJson(placeholders.replaceValue(value, seed, field, isKept));
      }
      // The keys of a document are shown, so the change must not choose which text is parsed as one.
      const document = isReviewed && !edited ? replaceDocuments(text, seed, placeholders, isKept) : undefined;
      if (document === undefined) placeholders.omitInput(`a plan does not read new or changed values from ${title}`);
      return document ?? "{}";
    };
    const replaceAll = (entries: ReadonlyMap<string, Uint8Array>) =>
      new Map(
        [...entries].filter(([name]) => (key ?? name) === name)
          .map(([name, bytes]) => [name, Buffer.from(replace(name, Buffer.from(bytes).toString()))]),
      );
    return { entries: replaceAll(data.entries), binary: replaceAll(data.binary) };
  };
}

function replaceDocuments(
  text: string,
  seed: string,
  placeholders: Placeholders,
  isKept?: IsPublic,
): string | undefined {
  return tryParseDocuments(text)?.filter(isObject)
    .map((value, i) => stringifyJson(placeholders.replaceValue(value, `${seed}/${i}`, "", isKept))).join("\n---\n");
}
