/**
 * Finds and replaces the possibly confidential strings in the Argo CD or Flux objects that `convoy bootstrap` copies
 * into a Release's `spec.render.convert.objects`. This module calls them "texts". A text is a string, or a part of one,
 * that such an object passes on to manifests, such as a Helm value or a Flux variable.
 * @module
 */
import { type ConvertSettings, ENTRY_VALUE, ENTRY_VALUE_FIELD, getEntryValueKey } from "../../api/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import { toYaml, tryParseDocuments } from "../../base/yaml/mod.ts";
import { MIN_SECRET_LENGTH } from "../../masking/mod.ts";
import type { SourceFiles } from "../../render/pipeline/mod.ts";
import { REDACTED } from "../credentials.ts";
import { getObjectKey } from "../objects.ts";

/** Matches the fields whose content Argo CD or Flux passes on to manifests. */
const VALUE_FIELD =
  /^(values|valuesObject|parameters|env|substitute|patches|commonAnnotations|extVars|tlas|elements|info|annotations)$/;
/**
 * Matches the paths inside a `VALUE_FIELD` that must not be replaced, because they are instructions and not data.
 * Examples are the name of a Helm parameter, and the `op` and `path` of a JSON patch.
 */
const SYNTAX = new RegExp(
  [
    /\.(parameters|env|extVars|tlas|info)\.name$/,
    /\.patches\.(target\.|patch\.(op|path|from|apiVersion|kind|metadata\.name(space)?)$)/,
    /\.metadata\.annotations\.[^/]*\b(argoproj\.io|fluxcd\.io|convoy\.kumodo\.io|kubernetes\.io|helm\.sh)\//,
  ].map(({ source }) => source).join("|"),
);
/**
 * Matches the parts of a string that are never replaced: template expressions such as `{{ x }}` and `${X}`, line
 * breaks, and surrounding whitespace. Each piece between them is a separate text.
 */
const SEPARATOR = /(\$?\{\{.*?\}\}|\$\{[^}]*\}+|\$\$|\s*\n\s*|^\s+|\s+$)/;
/**
 * Matches the parts of a parameter, such as a Helm parameter, that are never replaced. Besides {@link SEPARATOR}, these
 * are `$NAME`, which Argo CD expands, and backslash escapes and `{a,b}`, which Helm interprets.
 */
const PARAMETER_SEPARATOR = new RegExp(`(${SEPARATOR.source.slice(1, -1)}|${/\$\w+|\\.|^\{.*\}$/.source})`);
const EXPRESSION = /\$?\{\{.*?\}\}|\$\{[^}]*\}+/g;
/**
 * Both patterns match the next YAML token in a template whose expressions have been replaced with NUL characters.
 * `FLOW_TOKEN` is used inside `[…]` and `{…}`, and `BLOCK_TOKEN` everywhere else.
 */
const [BLOCK_TOKEN, FLOW_TOKEN] = ["", ",\\[\\]{}"].map((ends) =>
  new RegExp(
    [
      /(?<header>[|>][-+\d]* *\r?\n(?:[ \0]*\r?\n)*)(?<block>(?<indent> +).*(?:\r?\n(?:\k<indent>.*|[ \0]*$))*)/.source,
      /#(?<comment>.*)/.source,
      /(?<quoted>"(?:[^"\\]|\\[^])*"|'(?:[^']|'')*')/.source,
      `[&*!][^\\s${ends}]*|[-?:](?!\\S)|[\\s,[\\]{}]${ends && "|:"}`,
      `(?<plain>(?:[^\\s:${ends}]|:(?=\\S)| +(?=[^\\s#:${ends}]))+)`,
    ].join("|"),
    "my",
  )
) as [RegExp, RegExp];

/**
 * Returns the replacement for a text. `place` identifies the field that contains it.
 * @param isNumber whether the tool reads the text as a number. The replacement must then be a number too
 */
type Replace = (text: string, place: string, isNumber?: boolean) => string;

type Objects = Pick<ConvertSettings, "tool" | "objects">;

export function listTexts(settings: ConvertSettings): Set<string> {
  const texts = new Set<string>();
  replaceTexts(settings, (text) => (texts.add(text), text));
  return texts;
}

/**
 * Whether `content` contains `text`. A text that consists of digits must be a word of its own, because digits occur by
 * chance in digests and longer numbers.
 */
export function containsText(content: string, text: string): boolean {
  return content.includes(text) &&
    (!/^\d+$/.test(text) || new RegExp(`(?<![a-z\\d])${text}(?![a-z\\d])`, "i").test(content));
}

/** Returns the `texts` that occur in at least one of the files. */
export async function findTexts(files: SourceFiles, texts: readonly string[], clock: Clock): Promise<string[]> {
  const missing = new Set(texts);
  for (const file of files.listFiles("")) {
    if (missing.size === 0) break;
    await clock.awaitTimeSlice?.();
    const content = new TextDecoder().decode(await file.read());
    for (const text of missing) if (containsText(content, text)) missing.delete(text);
  }
  return texts.filter((text) => !missing.has(text));
}

/** Lists the strings of ordinary settings, such as names and URLs. It skips values, patches, status and messages. */
export function listSettings(value: JsonValue): string[] {
  if (typeof value === "string") return [value];
  if (Array.isArray(value)) return value.flatMap(listSettings);
  return Object.entries(isObject(value) ? value : {}).flatMap(([key, item]) =>
    VALUE_FIELD.test(key) || ENTRY_VALUE_FIELD.test(key) || /^(status|data|differences|blockers|error)$/.test(key)
      ? []
      : listSettings(item)
  );
}

/**
 * Returns `settings.objects` with each reference, such as `convoy_private_…`, replaced by the text that it stands for.
 * A reference that is missing from `values` is left as it is.
 * @param values some or all of the data of the Secret to which the texts were moved
 */
export function restoreTexts(settings: Objects, values: Readonly<Record<string, string>>): JsonObject[] {
  return replaceTexts(settings, (text) => text.replace(ENTRY_VALUE, (one) => values[getEntryValueKey(one)] ?? one));
}

export function replaceTexts({ tool, objects }: Objects, replace: Replace): JsonObject[] {
  return (objects as JsonObject[]).map((object) => {
    const replaceIn: Replace = (text, path, isNumber) => replace(text, getObjectKey(object) + path, isNumber);
    const fields = Object.entries(object).map(([key, value]) => {
      // Treat the `data` of a Flux ConfigMap as texts too, because Flux substitutes it into manifests as variables.
      return [key, visit(value, `.${key}`, tool === "Flux" && key === "data", replaceIn)];
    });
    return Object.fromEntries(fields);
  });
}

/**
 * Returns `value` with its texts replaced.
 * @param path the path of `value`, without list indexes
 * @param isValue whether `value` is inside a field whose content is passed on to manifests
 */
function visit(value: JsonValue, path: string, isValue: boolean, replace: Replace): JsonValue {
  if (Array.isArray(value)) return value.map((item) => visit(item, path, isValue, replace));
  if (isObject(value)) {
    return Object.fromEntries(
      Object.entries(value).map((
        [key, item],
      ) => [key, visit(item, `${path}.${key}`, isValue || VALUE_FIELD.test(key), replace)]),
    );
  }
  if (!isValue || value === REDACTED || SYNTAX.test(path)) return value;
  if (typeof value !== "string") {
    const replaced = replaceTyped(String(value), path, replace);
    return replaced === String(value) ? value : tryParseDocuments(replaced)![0]!;
  }
  const isVariable = /^\.(data|spec\.postBuild\.substitute)\.[^.]+$/.test(path);
  if (/\.(helm\.values|patches\.patch)$/.test(path)) return visitYaml(value, path, replace);
  if (isVariable && /^[[{"']/.test(value) && tryParseDocuments(value)) {
    // Write the result as one line of JSON. Flux removes line breaks from a variable, which would break YAML.
    return visitYaml(value, path, replace, stringifyJson);
  }
  const isParameter = /\.(helm\.parameters|plugin\.env|extVars|tlas)\.value$/.test(path);
  // Helm reads a parameter as a number only if it is a plain integer. Values such as `1.5` or `007` are strings.
  const isText = /\.helm\.parameters\./.test(path) && /\d/.test(value) && !/^([1-9]\d*|[-+]\d+)$/.test(value);
  if ((isVariable || isParameter) && !isText && isTyped(value)) return replaceTyped(value, path, replace);
  return replaceParts(value, isParameter ? PARAMETER_SEPARATOR : SEPARATOR, (text) => replace(text, path));
}

function visitYaml(
  text: string,
  path: string,
  replace: Replace,
  format: (value: JsonValue) => string = toYaml,
): string {
  if (/\{\{|\$\{/.test(text)) return visitTemplate(text, path, replace);
  const documents = tryParseDocuments(text);
  if (!documents) return replaceParts(text, SEPARATOR, (part) => replace(part, path));
  const replaced = documents.map((one) =>
    visit(one, isObject(one) || Array.isArray(one) ? path : `${path}.-`, true, replace)
  );
  // Reformat YAML with comments even if nothing was replaced. That drops the comments, which may have old secrets.
  return equalJson(replaced, documents) && !text.includes("#")
    ? text
    : replaced.map((one) => format(one)).join("---\n");
}

/**
 * Replaces the texts in a YAML template. A template cannot be parsed as YAML, so this replaces its scalars and comments
 * token by token, and leaves its structure as it is.
 */
function visitTemplate(text: string, path: string, replace: Replace): string {
  const masked = text.replace(EXPRESSION, ({ length }) => "\0".repeat(length));
  let [result, key, depth] = ["", "", 0];
  for (let at = 0; at < text.length;) {
    const pattern = depth > 0 ? FLOW_TOKEN : BLOCK_TOKEN;
    pattern.lastIndex = at;
    const { 0: { length }, groups: { header = "", block, comment, quoted, plain } = {} } = pattern.exec(masked)!;
    const token = text.slice(at, at += length);
    const place = `${path}.${key}`;
    const hideOne = (part: string): string => part.includes(REDACTED) ? part : replace(part, place);
    const hide = (part: string): string => replaceParts(part, SEPARATOR, hideOne);
    if ((quoted ?? plain) && /^ *:/.test(masked.slice(at, at + 80))) {
      key = quoted ? token.slice(1, -1) : token;
      result += token;
    } else if (comment) result += `#${hide(token.slice(1))}`;
    else if (!(block ?? quoted ?? plain) || SYNTAX.test(place)) {
      if (length === 1) depth = Math.max(0, depth + Number("[{".includes(token)) - Number("]}".includes(token)));
      result += token;
    } else if (block) result += token.slice(0, header.length) + hide(token.slice(header.length));
    else if (plain) result += isTyped(token) ? replaceTyped(token, place, replace) : hide(token);
    else {
      const quote = token[0]!;
      const hideQuoted = (part: string): string => {
        const value = String(tryParseDocuments(quote + part + quote)?.[0] ?? part);
        const replaced = hideOne(value);
        if (replaced === value) return part;
        return quote === "'" ? replaced.replaceAll("'", "''") : stringifyJson(replaced).slice(1, -1);
      };
      result += quote + replaceParts(token.slice(1, -1), SEPARATOR, hideQuoted) + quote;
    }
  }
  return result;
}

/** Whether the tool reads the text as a number or a boolean. */
function isTyped(text: string): boolean {
  return /^[-+.\w]+$/.test(text) && typeof tryParseDocuments(text)?.[0] !== "string";
}

/**
 * Calls `replace` for a number that is long enough to be a password, and returns the replacement. Booleans and short
 * numbers, such as replica counts, are returned unchanged.
 */
function replaceTyped(text: string, path: string, replace: Replace): string {
  return /\d/.test(text) && text.replace(/\W/g, "").length >= MIN_SECRET_LENGTH ? replace(text, path, true) : text;
}

function replaceParts(text: string, separator: RegExp, replace: (part: string) => string): string {
  return text.split(separator).map((part, i) => i % 2 === 0 && part.length >= MIN_SECRET_LENGTH ? replace(part) : part)
    .join("");
}
