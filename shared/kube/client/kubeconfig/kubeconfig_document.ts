/** Parses the YAML of a kubeconfig within size and nesting limits. @module */
import { Buffer } from "node:buffer";
import { isObject, type JsonValue, setKey } from "../../../base/json/mod.ts";
import { formatByteLimit } from "../../../base/net/mod.ts";
import { parseYaml, YamlError } from "../../../base/yaml/mod.ts";
import { formatNumber } from "../../../base/format/mod.ts";

/** A kubeconfig cannot be used. The message states its origin, the invalid field and how to fix it. */
export class KubeconfigError extends Error {
  override readonly name = "KubeconfigError";
}

const MAX_SECRET_BYTES = 2 ** 20;
/** A user's own files can have thousands of contexts. */
const MAX_FILE_BYTES = 16 * 2 ** 20;
const MAX_DEPTH = 32;
/** Applies to Secrets. Parsing 1 MiB of short values would take 200 MiB. */
const MAX_SECRET_ITEMS = 100_000;

/** Fields that are not strings. */
const TYPED_FIELDS = new Set(["insecure-skip-tls-verify", "provideClusterInfo", "extensions"]);

/**
 * Parses a kubeconfig as YAML 1.1, like kubectl, except that a word such as `no` in a string field remains a string.
 * The last of two equal keys wins.
 * @param options `allowFiles` marks a kubeconfig from local files, which has a higher size limit.
 * @throws KubeconfigError that never quotes the text.
 */
export function parseKubeconfigDocument(text: string, options: { label: string; allowFiles?: boolean }): JsonValue {
  const fail = (cause: string) => new KubeconfigError(`Cannot use the kubeconfig in ${options.label}: ${cause}`);
  const maxBytes = options.allowFiles ? MAX_FILE_BYTES : MAX_SECRET_BYTES;
  const tooLarge = `it exceeds the limit of ${formatByteLimit(maxBytes)}`;
  const tooDeep = `its nesting exceeds the limit of ${MAX_DEPTH} levels`;
  if (Buffer.byteLength(text) > maxBytes) throw fail(`${tooLarge}; remove the contexts that are not needed`);
  // The depth is checked while parsing, so brackets need not be counted.
  if (!options.allowFiles && text.split(/[\n\r]+|,|[-?] /, MAX_SECRET_ITEMS + 1).length > MAX_SECRET_ITEMS) {
    throw fail(`it exceeds the limit of ${formatNumber(MAX_SECRET_ITEMS)} lines and list items`);
  }

  let expandedLength = 0;
  /** Combines the two readings of a value. It also checks the limits for JSON and for aliases. */
  function combine(value: JsonValue, asText: JsonValue | undefined, depth: number): JsonValue {
    if (depth > MAX_DEPTH) throw fail(tooDeep);
    expandedLength += typeof value === "string" ? value.length : 1;
    if (expandedLength > maxBytes) throw fail(`${tooLarge} after expanding its aliases`);
    if (Array.isArray(value)) {
      return value.map((item, i) => combine(item, Array.isArray(asText) ? asText[i] : undefined, depth + 1));
    }
    if (!isObject(value)) return typeof asText === "string" ? asText : value;
    const result = {};
    for (const [key, item] of Object.entries(value)) {
      expandedLength += key.length;
      const itemAsText = isObject(asText) && !TYPED_FIELDS.has(key) ? asText[key] : undefined;
      setKey(result, key, combine(item, itemAsText, depth + 1));
    }
    return result;
  }

  try {
    const parse = (version: "1.1" | "1.2") =>
      parseYaml(text, { version, maxDepth: MAX_DEPTH, duplicates: "report" }).value;
    return combine(parse("1.1"), parse("1.2"), 0);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    if (error.details.code === "TooDeep") throw fail(tooDeep);
    if (error.details.code === "TooLarge") throw fail(error.problem);
    // The parser's message may quote the file, so it is not passed on.
    const hint = error.details.code === "TabIndentation" ? "; indent with spaces, not tabs" : "";
    throw fail(`it is not valid YAML (line ${error.line}, column ${error.column})${hint}`);
  }
}
