/** Normalizes and compares the responses of both servers to a read. @module */
import {
  isObject,
  type JsonObject,
  type JsonValue,
  parseJson,
  stringifyJson,
} from "../../../../shared/base/json/mod.ts";
import { parseYaml } from "../../../../shared/base/yaml/mod.ts";
import { ALLOWED_DIFFERENCES } from "./allowed.ts";
import type { Reply, ServerClient, ServerPair, TestRequest } from "./pair.ts";

/** The response headers that clients depend on. */
const HEADERS = [
  "content-type",
  "warning",
  "retry-after",
  "cache-control",
  "vary",
  "allow",
  "location",
  "x-content-type-options",
];

const UID = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;
const TIME = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g;

/** Masks the UIDs, timestamps and resourceVersions in a response body. */
export function maskText(server: ServerClient, text: string): string {
  for (const [name, value] of server.variables) {
    if (name.startsWith("rv.") || name.startsWith("list.")) {
      text = text.replaceAll(new RegExp(`(resourceVersion"?: ?"?|version: |\\()${value}\\b`, "g"), `$1<${name}>`);
    } else if (name.startsWith("uid.")) text = text.replaceAll(value, `<${name}>`);
  }
  return text.replace(UID, "<uid>").replace(TIME, (t) => t.startsWith("20") && !t.startsWith("200") ? "<time>" : t)
    .replace(/current: \d+/g, "current: <rv>");
}

/** Parses a response and masks its server-specific values. */
function normalizeReply(server: ServerClient, reply: Reply): unknown {
  let body: unknown = maskText(server, reply.text);
  if (reply.headers["content-type"]?.includes("json")) {
    const text = String(body);
    try {
      body = maskListFields(parseJson(text) as JsonValue);
    } catch {
      // A watch response has one JSON event per line.
      try {
        body = text.trimEnd().split("\n").map((line) => maskListFields(parseJson(line) as JsonValue));
      } catch { /* Any other body is compared as text. */ }
    }
  } else if (reply.headers["content-type"]?.includes("yaml")) {
    // Compare parsed YAML, because quoting and line folding depend on the serializer.
    body = maskListFields(parseYaml(String(body)).value as JsonValue);
  }
  const headers = Object.fromEntries(HEADERS.map((h) => [h, reply.headers[h]]).filter(([, v]) => v !== undefined));
  return { status: reply.status, headers, body };
}

/** Masks the continue token and resourceVersion of a list, and the ages in a Table, in place. */
export function maskListFields(value: JsonValue): JsonValue {
  if (!isObject(value)) return value;
  const meta = value["metadata"];
  if (isObject(meta) && ("items" in value || value["kind"] === "Table")) {
    if (typeof meta["continue"] === "string" && meta["continue"] !== "") meta["continue"] = "<continue>";
    if (/^\d+$|^<(rv|list)\./.test(String(meta["resourceVersion"]))) meta["resourceVersion"] = "<list>";
  }
  if (value["kind"] === "Table" && Array.isArray(value["rows"])) {
    for (const row of value["rows"] as JsonObject[]) {
      const cells = row["cells"];
      if (Array.isArray(cells)) {
        row["cells"] = cells.map(maskAge);
      }
    }
  }
  return value;
}

/** Masks a Table cell that holds the age of an object created during the test, such as `45s` or `2m5s`. */
export function maskAge(cell: JsonValue): JsonValue {
  return typeof cell === "string" && /^(\d{1,3}[sm]|\dm\d{1,2}s)$/.test(cell) ? "<age>" : cell;
}

/** Describes the unintended differences between two responses. Returns undefined if there are none. */
export function describeDifference(
  pair: ServerPair,
  request: TestRequest,
  reference: Reply,
  convoy: Reply,
): string | undefined {
  let a = normalizeReply(pair.reference, reference) as JsonObject;
  let b = normalizeReply(pair.convoy, convoy) as JsonObject;
  for (const rule of ALLOWED_DIFFERENCES) if (rule.applies(request)) [a, b] = [rule.normalize(a), rule.normalize(b)];
  const found = diffValues(a, b, "");
  if (found.length === 0) return undefined;
  return `${request.method ?? "GET"} ${request.path} ${request.headers ? JSON.stringify(request.headers) : ""}\n${
    found.slice(0, 12).map((l) => `  ${l}`).join("\n")
  }`;
}

/** Returns one line for each path at which two values differ. */
export function diffValues(a: JsonValue | undefined, b: JsonValue | undefined, path: string): string[] {
  if (isObject(a) && isObject(b)) {
    const keys = new Set([...Object.keys(a), ...Object.keys(b)]);
    return [...keys].flatMap((k) => diffValues(a[k], b[k], `${path}/${k}`));
  }
  if (Array.isArray(a) && Array.isArray(b) && a.length === b.length) {
    return a.flatMap((v, i) => diffValues(v, b[i], `${path}/${i}`));
  }
  const [left, right] = [a, b].map((v) => v === undefined ? "absent" : stringifyJson(v));
  return left === right ? [] : [`${path}: ${left!.slice(0, 400)}  !=  ${right!.slice(0, 400)}`];
}

/** Sends requests to both servers and collects the differences between their responses. */
export class Comparison {
  readonly differences: string[] = [];
  count = 0;

  constructor(readonly pair: ServerPair) {}

  async send(request: TestRequest): Promise<{ reference: Reply; convoy: Reply }> {
    const replies = await this.pair.sendToBoth(request);
    this.count++;
    const found = describeDifference(this.pair, request, replies.reference, replies.convoy);
    if (found) this.differences.push(found);
    return replies;
  }

  /** Throws an error that lists the collected differences, if there are any. */
  assertNoDifferences(): void {
    if (this.differences.length > 0) {
      throw new Error(
        `${this.differences.length} of ${this.count} responses differ:\n\n${
          this.differences.slice(0, 400).join("\n\n")
        }`,
      );
    }
  }
}
