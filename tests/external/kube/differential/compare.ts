/** Normalizes and compares the responses of both servers to a write. @module */
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../../shared/base/json/mod.ts";
import type { Reply } from "./target.ts";

/** A response with its server-specific values masked. */
export interface NormalizedReply {
  status: number;
  contentType: string;
  warnings: string[];
  body: JsonValue;
}

const UUID = /[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/g;

/** Masks UIDs and resourceVersions, and sorts causes and warnings, which kube-apiserver returns in random order. */
export function normalizeReply(reply: Reply, previousVersion: string): NormalizedReply {
  const warnings = splitWarnings(reply.headers["warning"] ?? "").map(maskText).sort();
  const body = normalizeValue(reply.body, "", previousVersion);
  return { status: reply.status, contentType: reply.headers["content-type"] ?? "", warnings, body };
}

function maskText(text: string): string {
  return text.replace(UUID, "<uid>").replace(/\b(g-|A)[a-z0-9]{5}\b/g, "<generated>")
    .replace(/(\\*"resourceVersion\\*":\\*"|\bresourceVersion:)\d+/g, "$1<rv>")
    .replace(
      /((?:ResourceVersion in precondition|ResourceVersion in object meta|in the precondition|in record)[: (]+)\d+/g,
      "$1<rv>",
    );
}

function normalizeValue(value: JsonValue, key: string, previousVersion: string): JsonValue {
  if (typeof value === "string") {
    return key === "resourceVersion" ? describeVersionChange(value, previousVersion) : maskText(value);
  }
  if (Array.isArray(value)) {
    const list = value.map((v) => normalizeValue(v, "", previousVersion));
    return key === "causes" ? list.sort((a, b) => stringifyJson(a) < stringifyJson(b) ? -1 : 1) : list;
  }
  if (!isObject(value)) return value;
  const out: JsonObject = {};
  for (const [k, v] of Object.entries(value)) {
    // Compare fieldsV1 as text, because the order of its keys matters.
    out[k] = k === "fieldsV1" ? maskText(stringifyJson(v)) : normalizeValue(v, k, previousVersion);
  }
  if (out.kind === "Status" && typeof out.message === "string" && isObject(out.details)) {
    // kube-apiserver lists errors in the random iteration order of Go maps.
    out.message = out.message.split(/, |\n- |[[\]]|\n/).sort().join(" | ");
  }
  const meta = out.metadata;
  if (
    isObject(meta) && typeof meta.generateName === "string" && typeof meta.name === "string" &&
    meta.generateName !== "" &&
    meta.name.startsWith(meta.generateName)
  ) meta.name = "<generated>";
  return out;
}

function describeVersionChange(version: string, previousVersion: string): string {
  if (!/^\d+$/.test(version)) return version;
  return previousVersion === "" ? "<first>" : version === previousVersion ? "<same>" : "<moved>";
}

/** Extracts the messages from a Warning header. */
export function splitWarnings(header: string): string[] {
  return [...header.matchAll(/299 - "((?:\\.|[^"\\])*)"/g)].map((m) => m[1]!);
}

/** Returns up to 20 differences in the form `PATH: reference VALUE, convoy VALUE`. */
export function diffReplies(reference: NormalizedReply, convoy: NormalizedReply): string[] {
  const out: string[] = [];
  if (reference.status !== convoy.status) {
    const summarize = (n: NormalizedReply) =>
      isObject(n.body) && n.body.kind === "Status" ? stringifyJson(n.body.message ?? "") : "an object";
    return [
      `.status: reference ${reference.status} ${summarize(reference)}, convoy ${convoy.status} ${summarize(convoy)}`,
    ];
  }
  compare(reference as unknown as JsonValue, convoy as unknown as JsonValue, "", out);
  return out.slice(0, 20);
}

/** Whether two timestamps are at most one second apart. A server's clock may tick during a request. */
function isSameTime(a: JsonValue | undefined, b: JsonValue | undefined, path: string): boolean {
  if (!/\.(time|creationTimestamp|deletionTimestamp)$/.test(path)) return false;
  return typeof a === "string" && typeof b === "string" && Math.abs(Date.parse(a) - Date.parse(b)) <= 1000;
}

function formatValue(value: JsonValue | undefined): string {
  return value === undefined ? "(absent)" : stringifyJson(value);
}

function compare(a: JsonValue | undefined, b: JsonValue | undefined, path: string, out: string[]): void {
  if (Array.isArray(a) && Array.isArray(b)) {
    for (let i = 0; i < Math.max(a.length, b.length); i++) compare(a[i], b[i], `${path}[${i}]`, out);
  } else if (isObject(a) && isObject(b)) {
    for (const key of new Set([...Object.keys(a), ...Object.keys(b)])) {
      compare(getOwn(a, key), getOwn(b, key), `${path}.${key}`, out);
    }
  } else if (a !== b && formatValue(a) !== formatValue(b) && !isSameTime(a, b, path)) {
    out.push(`${path}: reference ${formatValue(a)}, convoy ${formatValue(b)}`);
  }
}

function getOwn(object: JsonObject, key: string): JsonValue | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

/** Whether the reference server's clock ticked during a create. Convoy's frozen test clock cannot reproduce that. */
export function spansSeconds({ status, body }: Reply): boolean {
  const meta = status === 201 && isObject(body) ? body.metadata : undefined;
  const entries = isObject(meta) && Array.isArray(meta.managedFields) ? meta.managedFields.filter(isObject) : [];
  return isObject(meta) &&
    entries.some(({ time }) => {
      const apart = Date.parse(String(meta.creationTimestamp)) - Date.parse(String(time));
      return apart > 0 && apart <= 60_000;
    });
}

/** Returns the newest server-set timestamp in a response in milliseconds, or `before` if none is newer. */
export function newestTime(reply: Reply, before: number): number {
  let newest = before;
  const date = Date.parse(reply.headers["date"] ?? "");
  for (const match of reply.text.matchAll(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g)) {
    const at = Date.parse(match[0]);
    // Generated requests only contain old timestamps, so a recent one was set by the server.
    if (at > newest && (Number.isNaN(date) || Math.abs(at - date) < 60_000)) newest = at;
  }
  // The Date header is only a fallback, because it may be a second later than the object's timestamps.
  return newest || date || 0;
}
