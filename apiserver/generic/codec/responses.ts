/** Builds JSON, YAML and Status responses and the Warning header. @module */
import { Buffer } from "node:buffer";
import { type JsonValue, parseJson, stringifyJson } from "../../../shared/base/json/mod.ts";
import { toYaml } from "../../../shared/base/yaml/mod.ts";
import type { ServerResponse } from "../contract.ts";
import type { StatusError } from "../errors.ts";
import { htmlEscape } from "../../../shared/kube/patch/mod.ts";
import { type ResponseFormat, wantsYamlStatus } from "./negotiate.ts";

/** kube-apiserver's limits, in characters. The per-warning limit applies only after the total is exceeded. */
const MAX_TOTAL_WARNING_LENGTH = 4_096;
const MAX_WARNING_LENGTH = 256;

/** Deduplicates warnings. If they exceed the total limit, truncates each one and drops those that still do not fit. */
function limitWarnings(warnings: readonly string[]): string[] {
  const result: string[] = [];
  let written = 0;
  let truncating = false;
  const truncate = (text: string) => [...text.slice(0, 2 * MAX_WARNING_LENGTH)].slice(0, MAX_WARNING_LENGTH).join("");
  const seen = new Set<string>();
  for (const text of warnings) {
    if (truncating && written >= MAX_TOTAL_WARNING_LENGTH) break;
    if (text === "" || seen.has(text)) continue;
    seen.add(text);
    result.push(truncating ? truncate(text) : text);
    written += [...result.at(-1)!].length;
    if (truncating || written <= MAX_TOTAL_WARNING_LENGTH) continue;
    truncating = true;
    for (const [i, w] of result.entries()) result[i] = truncate(w);
    written = result.reduce((sum, w) => sum + [...w].length, 0);
  }
  return result;
}

export function warningHeader(warnings: readonly string[]): string {
  // deno-lint-ignore no-control-regex
  const clean = (text: string) => text.replace(/[\u0000-\u001f\u007f]/g, " ").replace(/[\\"]/g, "\\$&");
  const header = limitWarnings(warnings).map((w) => `299 - "${clean(w)}"`).join(", ");
  // Represent the header as one character per UTF-8 byte. Sockets truncate wider characters, which would turn U+010A
  // into a line feed.
  return Buffer.from(header, "utf8").toString("latin1");
}

/** Builds the response to a failed request, in YAML if the Accept header prefers it. */
export function statusResponse(error: StatusError, accept?: string): ServerResponse {
  const headers: Record<string, string> = { "content-type": "application/json" };
  const retry = error.status.details?.retryAfterSeconds;
  if (retry !== undefined) headers["retry-after"] = String(retry);
  if (wantsYamlStatus(accept)) {
    headers["content-type"] = "application/yaml";
    return { status: error.code, headers, body: toYaml(parseJson(stringifyJson(error.status))) };
  }
  return { status: error.code, headers, body: htmlEscape(stringifyJson(error.status)) };
}

export function jsonResponse(status: number, value: JsonValue, format?: ResponseFormat): ServerResponse {
  return encodeResponse({ status, headers: {}, body: stringifyJson(value) }, format);
}

/** Sets the content type of a response, and converts its JSON body to YAML if that format was negotiated. */
export function encodeResponse(response: ServerResponse, format: ResponseFormat | undefined): ServerResponse {
  if (format?.yaml && typeof response.body === "string") {
    response.headers["content-type"] = "application/yaml";
    response.body = toYaml(parseJson(response.body));
  } else response.headers["content-type"] = "application/json";
  return response;
}
