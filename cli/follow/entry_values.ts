/** Moves the values that only the cluster has out of a root's spec, which every reader of Releases sees. @module */
import { type ConvertSettings, ENTRY_VALUE_FIELD, ENTRY_VALUE_PREFIX } from "../../shared/api/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue, stringifyJson } from "../../shared/base/json/mod.ts";
import { toYaml, tryParseDocuments } from "../../shared/base/yaml/mod.ts";
import { REDACTED } from "../../shared/convert/credentials.ts";
import { getObjectKey } from "../../shared/convert/objects.ts";
import { sha256 } from "../../shared/hub/mod.ts";
import { MIN_SECRET_LENGTH } from "../../shared/masking/mod.ts";

/** The fields of either tool whose content is passed on to manifests. */
const VALUE_FIELD =
  /^(values|valuesObject|parameters|env|substitute|patches|commonAnnotations|extVars|tlas|elements|info|annotations)$/;
/** What a tool or a patch itself interprets within those fields. */
const SYNTAX = new RegExp(
  [
    /\.(parameters|env|extVars|tlas|info)\.name$/,
    /\.patches\.(target\.|patch\.(op|path|from|apiVersion|kind|metadata\.name(space)?)$)/,
    /\.metadata\.annotations\.[^/]*\b(argoproj\.io|fluxcd\.io|convoy\.kumodo\.io|kubernetes\.io|helm\.sh)\//,
  ].map(({ source }) => source).join("|"),
);
/** Expressions stay in the spec, and each line is a value of its own. */
const SEPARATOR = /(\$?\{\{.*?\}\}|\$\{[^}]*\}+|\$\$|\s*\n\s*|^\s+|\s+$)/;
/** Argo CD expands `$NAME` in a parameter, and Helm interprets backslashes and `{a,b}`. */
const PARAMETER_SEPARATOR = new RegExp(`(${SEPARATOR.source.slice(1, -1)}|${/\$\w+|\\.|^\{.*\}$/.source})`);
/** A line of YAML with a key and a scalar without escapes. */
const SIMPLE_ENTRY = /^([ -]*([\w./-]+): +)(["']?)([^\s"'\\][^\n\r"'\\]*?)\3 *\r?$/gm;

type Replace = (text: string, place: string) => string;

export interface Repository {
  /** Returns those of the texts that a file contains. */
  findTexts(texts: readonly string[]): Promise<string[]>;
  /** Returns the Releases and sources of a root with these settings. */
  convert(settings: ConvertSettings): Promise<JsonValue[]>;
}

export interface EntryValues {
  settings: ConvertSettings;
  /** The data of the Secret. */
  values: Record<string, string>;
}

/**
 * A text stays in the settings if the repository has it, or if it is a part of a name, a namespace, an address or another
 * setting of an application.
 * @param live the tool's objects on the cluster
 * @param open returns undefined if the repository cannot be read from here
 */
export async function extractEntryValues(
  settings: ConvertSettings,
  live: readonly JsonObject[],
  open: () => Promise<Repository | undefined>,
): Promise<EntryValues> {
  const hidden = new Set<string>();
  replaceTexts(settings, (text) => (hidden.add(text), text));
  const keepSettings = (objects: readonly JsonValue[]): void => {
    const known = objects.flatMap(listSettings).join("\n");
    for (const text of hidden) if (known.includes(text)) hidden.delete(text);
  };
  keepSettings([...live.filter(({ kind }) => kind !== "Secret"), ...settings.objects as JsonObject[]]);
  const repository = hidden.size > 0 ? await open() : undefined;
  // Without the repository, an ordinary word is more likely to select a branch of a template than to be a password.
  const found = await repository?.findTexts([...hidden]) ?? [...hidden].filter((text) => /^[a-z]{1,12}$/.test(text));
  for (const text of found) hidden.delete(text);
  if (repository && hidden.size > 0) keepSettings(await repository.convert(settings));

  const values: Record<string, string> = {};
  const counts = new Map<string, number>();
  const objects = replaceTexts(settings, (text, place) => {
    counts.set(place, (counts.get(place) ?? 0) + 1);
    if (!hidden.has(text)) return text;
    // A digest of the text would confirm a guess.
    const reference = ENTRY_VALUE_PREFIX + sha256(`${place} ${counts.get(place)}`).slice(0, 12);
    values[reference] = text;
    return reference;
  });
  return { settings: { ...settings, objects }, values };
}

/** Lists the texts outside of values, patches and reports. */
function listSettings(value: JsonValue): string[] {
  if (typeof value === "string") return [value];
  if (Array.isArray(value)) return value.flatMap(listSettings);
  return Object.entries(isObject(value) ? value : {}).flatMap(([key, item]) =>
    VALUE_FIELD.test(key) || ENTRY_VALUE_FIELD.test(key) || /^(status|data|differences|blockers|error)$/.test(key)
      ? []
      : listSettings(item)
  );
}

function replaceTexts({ tool, objects }: ConvertSettings, replace: Replace): JsonObject[] {
  return (objects as JsonObject[]).map((object) => {
    const replaceIn: Replace = (text, path) => replace(text, getObjectKey(object) + path);
    const fields = Object.entries(object).map(([key, value]) => {
      // The data of Flux's ConfigMaps are variables.
      return [key, visit(value, `.${key}`, tool === "Flux" && key === "data", replaceIn)];
    });
    return Object.fromEntries(fields);
  });
}

/** @param path omits list indexes */
function visit(value: JsonValue, path: string, isValue: boolean, replace: Replace): JsonValue {
  if (Array.isArray(value)) return value.map((item) => visit(item, path, isValue, replace));
  if (isObject(value)) {
    return Object.fromEntries(
      Object.entries(value).map((
        [key, item],
      ) => [key, visit(item, `${path}.${key}`, isValue || VALUE_FIELD.test(key), replace)]),
    );
  }
  if (typeof value !== "string" || !isValue || value === REDACTED || SYNTAX.test(path)) return value;
  const isVariable = /^\.(data|spec\.postBuild\.substitute)\.[^.]+$/.test(path);
  if (/\.(helm\.values|patches\.patch)$/.test(path)) return visitYaml(value, path, replace);
  if (isVariable && /^[[{"']/.test(value) && tryParseDocuments(value)) {
    // Flux removes line breaks from a variable, which JSON does not need.
    return visitYaml(value, path, replace, stringifyJson);
  }
  const isParameter = /\.(helm\.parameters|plugin\.env|extVars|tlas)\.value$/.test(path);
  if ((isVariable || isParameter) && isTyped(value)) return value;
  return replaceParts(value, isParameter ? PARAMETER_SEPARATOR : SEPARATOR, (text) => replace(text, path));
}

function visitYaml(
  text: string,
  path: string,
  replace: Replace,
  format: (value: JsonValue) => string = toYaml,
): string {
  if (/\{\{|\$\{/.test(text)) {
    // A template is not YAML yet, so its structure must stay as it is.
    return text.replace(SIMPLE_ENTRY, (line, start: string, key: string, quote: string, value: string) => {
      const isKept = (!quote && (isTyped(value) || /^[[{|>&*!"']|\s#/.test(value))) || SYNTAX.test(`${path}.${key}`);
      return isKept ? line : start + quote + visit(value, `${path}.${key}`, true, replace) + quote;
    });
  }
  const documents = tryParseDocuments(text);
  if (!documents) return replaceParts(text, SEPARATOR, (part) => replace(part, path));
  const replaced = documents.map((one) =>
    visit(one, isObject(one) || Array.isArray(one) ? path : `${path}.-`, true, replace)
  );
  // Formatting drops the comments, which may have earlier values.
  return equalJson(replaced, documents) && !text.includes("#")
    ? text
    : replaced.map((one) => format(one)).join("---\n");
}

/** Whether the tool reads the text as a number or a boolean, which a reference is not. */
function isTyped(text: string): boolean {
  return /^[-+.\w]+$/.test(text) && typeof tryParseDocuments(text)?.[0] !== "string";
}

function replaceParts(text: string, separator: RegExp, replace: (part: string) => string): string {
  return text.split(separator).map((part, i) => i % 2 === 0 && part.length >= MIN_SECRET_LENGTH ? replace(part) : part)
    .join("");
}
