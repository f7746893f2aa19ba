import type { JsonValue } from "../../../base/json/mod.ts";

/** Parses the text of a `targetPath` entry as `helm --set` does. Quotes around the text keep it a string, as in Flux. */
export function parseSetValue(text: string): JsonValue {
  const isQuoted = /^(["']).*\1$/s.test(text);
  const inner = isQuoted ? text.slice(1, -1) : text;
  const parseItem = (item: string) => isQuoted ? removeEscapes(item) : parseScalar(removeEscapes(item));
  if (/^\{[^{}"\n\\]+\}$/.test(inner)) return inner.slice(1, -1).split(",").map(parseItem);
  // `--set` cannot express such a text as one value, so it is used as it is.
  if (inner.startsWith("{") || inner.replace(/\\./gs, "").includes(",")) return inner;
  return parseItem(inner);
}

function parseScalar(text: string): JsonValue {
  if (/^(true|false|null)$/i.test(text)) return JSON.parse(text.toLowerCase());
  // Helm reads the numbers of a document as floats, and a template prints a float with more digits as 1e+06.
  return /^(0|-?[1-9]\d{0,5})$/.test(text) ? Number(text) : text;
}

export function removeEscapes(text: string): string {
  return text.replace(/\\(.)/gs, "$1");
}
