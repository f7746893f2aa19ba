/** Checks the size and media type of request bodies and parses them. @module */
import type { JsonPatchOp } from "../../../shared/kube/patch/mod.ts";
import { isObject, type JsonObject, type JsonValue, parseJson } from "../../../shared/base/json/mod.ts";
import { parseYaml, startsLikeJson, YamlError } from "../../../shared/base/yaml/mod.ts";
import { badRequest, tooLarge, unsupportedMediaType } from "../errors.ts";
import { checkJsonSize, checkValueSize } from "./body_size.ts";
import { findJsonSyntaxError, GoJsonError, replaceLoneSurrogates, scanJson } from "./go_json.ts";
import { byteLength } from "../go_text.ts";
import { formatGoYamlError, SURROGATE_ESCAPE_MESSAGE } from "./go_yaml.ts";
import { goValueName } from "../schema/normalize_builtin.ts";

export const MAX_BODY_BYTES = 3 * 1024 * 1024;
const MAX_JSON_PATCH_OPS = 10_000;

/** Decodes a request body as UTF-8. @throws StatusError 413 if it exceeds `max` bytes or has too many values. */
export function readBodyText(body: Uint8Array | string | undefined, max: number): string {
  if (body === undefined) return "";
  // A UTF-16 code unit takes at most three bytes.
  const size = typeof body === "string" && body.length * 3 > max ? byteLength(body) : body.length;
  if (size > max) throw tooLarge(`limit is ${max}`);
  const text = typeof body === "string" ? body : new TextDecoder().decode(body);
  if (startsLikeJson(text)) checkJsonSize(text);
  return text;
}

/** Returns the media type of a Content-Type header in lower case, without parameters. */
export function mediaType(contentType: string | undefined): string {
  return (contentType ?? "").split(";")[0]!.trim().toLowerCase();
}

/** Returns the format of a POST or PUT body. @throws StatusError 415 for an unsupported media type. */
export function bodyFormat(contentType: string | undefined, custom: boolean): "json" | "yaml" {
  const type = mediaType(contentType);
  if (type === "" || type === "application/json" || type === "*/*") return "json";
  if (type === "application/yaml") return "yaml";
  const accepted = ["application/json", "application/yaml"];
  throw unsupportedMediaType(custom ? accepted : [...accepted, "application/vnd.kubernetes.protobuf"]);
}

/** A parsed body, with the details of its source text that strict decoding needs. */
export interface ParsedBody {
  value: JsonValue;
  /** Duplicate fields, as paths for a JSON body and as error messages for a YAML body. */
  duplicates: string[];
  /** The original number literals by path. See `JsonScanResult.numbers`. */
  numbers?: ReadonlyMap<string, string>;
  overflow?: string | undefined;
}

/** Parses a JSON body. @throws GoJsonError with the message that Go's decoder would return. */
export function parseJsonBody(text: string): ParsedBody {
  // The scan also limits the nesting depth, so later recursion cannot overflow the stack.
  const { duplicates, numbers, overflow } = scanJson(text);
  try {
    return { value: parseJson(replaceLoneSurrogates(text)), duplicates, numbers, overflow };
  } catch (error) {
    throw new GoJsonError(findJsonSyntaxError(text) ?? String(error));
  }
}

/** Parses YAML or JSON text by the rules of YAML, which forbid escaped UTF-16 surrogates. @throws YamlError */
function readYaml(text: string): ReturnType<typeof parseYaml> {
  if (startsLikeJson(text) && text.includes("\\u") && /\\u[dD][89a-fA-F]/.test(text)) {
    for (const { 1: surrogate, index } of text.matchAll(/\\(u[dD][89a-fA-F])?./gs)) {
      if (surrogate) throw new YamlError(SURROGATE_ESCAPE_MESSAGE, "", text.slice(0, index).split("\n").length, 1);
    }
  }
  return parseYaml(text, { duplicates: "report" });
}

/** Parses the YAML body of a POST or PUT. @throws GoJsonError */
export function parseYamlBody(text: string): ParsedBody {
  try {
    const { value, duplicates } = readYaml(text);
    if (!startsLikeJson(text)) checkValueSize(value);
    return { value, duplicates };
  } catch (error) {
    if (error instanceof YamlError) throw new GoJsonError(formatGoYamlError(text, error));
    throw error;
  }
}

/** Parses a server-side apply body. `duplicates` contains an error message for each repeated key. */
export function parseApplyBody(text: string): { config: JsonObject; duplicates: string[] } {
  let value: JsonValue;
  let duplicates: string[];
  try {
    ({ value, duplicates } = readYaml(text));
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    throw badRequest(`error decoding YAML: ${formatGoYamlError(text, error)}`);
  }
  if (!startsLikeJson(text)) checkValueSize(value);
  if (value === null) value = {};
  if (!isObject(value)) {
    throw badRequest(
      `error decoding YAML: error unmarshaling JSON: while decoding JSON: ${formatUnmarshalError(value)}`,
    );
  }
  return { config: value, duplicates };
}

/** Parses a strategic merge patch. @throws StatusError 400 */
export function parseStrategicBody(text: string): { patch: JsonObject; duplicates: string[] } {
  const { value, duplicates, overflow } = parsePatchJson(text, (detail) => detail);
  if (overflow) throw badRequest(formatOverflowError(overflow));
  if (value === null) return { patch: {}, duplicates };
  if (!isObject(value)) throw badRequest(formatUnmarshalError(value));
  return { patch: value, duplicates };
}

function formatUnmarshalError(value: JsonValue, type = "map[string]interface {}"): string {
  return `json: cannot unmarshal ${goValueName(value)} into Go value of type ${type}`;
}

const INVALID_PATCH = "Invalid JSON Patch";

/** Parses a JSON merge patch. An array is accepted unless `strict` is set. @throws StatusError 400 */
export function parseMergeBody(
  text: string,
  strict: boolean,
): { patch: JsonObject | JsonValue[]; duplicates: string[] } {
  const { value, duplicates, overflow } = parsePatchJson(text, strict ? formatPatchError : () => INVALID_PATCH);
  if (overflow) throw badRequest(formatPatchError(formatOverflowError(overflow)));
  if (isObject(value) || (Array.isArray(value) && !strict)) return { patch: value, duplicates };
  if (value === null || !strict) throw badRequest(INVALID_PATCH);
  throw badRequest(formatPatchError(formatUnmarshalError(value)));
}

/** Parses a JSON patch. @param strict Whether field validation is enabled. @throws StatusError 400, 413 */
export function parseJsonPatchBody(text: string, strict: boolean): { ops: JsonPatchOp[]; duplicates: string[] } {
  const formatError = strict ? formatPatchError : (detail: string) => detail;
  const [listType, type] = strict
    ? ["[]handlers.jsonPatchOp", "handlers.jsonPatchOp"]
    : ["jsonpatch.Patch", "jsonpatch.Operation"];
  const { value, duplicates, overflow } = parsePatchJson(text, formatError);
  if (overflow) throw badRequest(formatPatchError(formatOverflowError(overflow, "struct field jsonPatchOp.value")));
  if (value === null) return { ops: [], duplicates };
  if (!Array.isArray(value)) throw badRequest(formatError(formatUnmarshalError(value, listType)));
  if (value.length > MAX_JSON_PATCH_OPS) {
    throw tooLarge(`The allowed maximum operations in a JSON patch is ${MAX_JSON_PATCH_OPS}, got ${value.length}`);
  }
  const ops = value.map((op) => {
    // A null decodes to an empty operation, which fails when it is applied.
    if (op === null) return {};
    if (!isObject(op)) throw badRequest(formatError(formatUnmarshalError(op, type)));
    for (const key of strict ? ["op", "from", "path"] : []) {
      const fieldValue = op[key] ?? "";
      if (typeof fieldValue === "string") continue;
      const detail = `json: cannot unmarshal ${
        goValueName(fieldValue)
      } into Go struct field jsonPatchOp.${key} of type string`;
      throw badRequest(formatError(detail));
    }
    return op;
  });
  return { ops, duplicates };
}

/** Returns Go's error message for a number that overflows a float64. */
export function formatOverflowError(text: string, into = "value"): string {
  return `json: cannot unmarshal number ${text} into Go ${into} of type float64`;
}

function formatPatchError(detail: string): string {
  return `error decoding patch: ${detail}`;
}

function parsePatchJson(text: string, formatError: (detail: string) => string): ParsedBody {
  try {
    return parseJsonBody(text);
  } catch (error) {
    if (error instanceof GoJsonError) throw badRequest(formatError(error.message));
    throw error;
  }
}

/** Abbreviates a body for an error message. A body that is not a JSON object is shown in hexadecimal. */
export function summarizeBody(text: string): string {
  if (text === "") return "<empty>";
  const bytes = new TextEncoder().encode(text.slice(0, 64));
  const ellipsis = bytes.length > 30 ? " ..." : "";
  if (text.startsWith("{")) return new TextDecoder().decode(bytes.slice(0, 30)) + ellipsis;
  return bytes.slice(0, 30).toHex() + ellipsis;
}
