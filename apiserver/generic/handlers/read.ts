/** Implements the get and list verbs. @module */
import { isObject, type JsonObject, parseJson, stringifyJson } from "../../../shared/base/json/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import type { FieldError, ServerResponse } from "../contract.ts";
import { badRequest, invalid, notFound, resourceExpired, tooLargeResourceVersion } from "../errors.ts";
import { formatMismatchError, type ResponseFormat } from "../codec/negotiate.ts";
import { buildStorageKey, type ServedKind, type ServedResource } from "../registry.ts";
import { matchesListSelector, matchesSummary, parseSelector } from "./selectors.ts";
import {
  type ListOptions,
  type Storage,
  StorageCompacted,
  StorageFuture,
  type StoragePage,
  type StoredValue,
} from "../../storage/mod.ts";
import { cutManagedFields, parseStored, storedToJson } from "../stored.ts";
import { parseIncludeObject, partialMetadata, type RowTime, serializeTable, serializeTableRow } from "./table.ts";
import { forbiddenField, notSupported } from "../field_error.ts";
import { findJsonSyntaxError } from "../codec/go_json.ts";
import { goQuote } from "../go_text.ts";
import { parseInt64 } from "./label_selector.ts";

interface ListContext {
  storage: Storage;
  clock: Clock;
}

/** A list of a large fleet takes seconds. Without pauses, the loops could not renew their Leases meanwhile. */
const ITEMS_PER_PAUSE = 100;

/** Serializes a stored object as JSON in the negotiated representation. */
export function serializeObject(
  served: ServedResource,
  stored: StoredValue,
  format: ResponseFormat,
  query: URLSearchParams,
  time: RowTime,
): string {
  const { kind, version } = served;
  const text = storedToJson(kind, version, stored.value, stored.revision);
  if (format.as === "object") return text;
  if (format.as === "PartialObjectMetadataList") {
    throw formatMismatchError({ ...kind.def, custom: kind.custom }, format.as);
  }
  const object = parseStored(kind, version, stored.value, stored.revision);
  if (format.as === "PartialObjectMetadata") return stringifyJson(partialMetadata(object, format.version));
  const row = serializeTableRow(version, object, () => text, parseIncludeObject(query), time, format);
  return serializeTable(version, [row], { resourceVersion: String(stored.revision) }, format);
}

/** Reads an object at `resourceVersion` or later. @throws StatusError 400, 404, or 504 for a future version. */
export async function getStored(
  storage: Storage,
  served: ServedResource,
  namespace: string,
  name: string,
  resourceVersion = "",
): Promise<StoredValue> {
  if (resourceVersion !== "") {
    const problem = findResourceVersionError(resourceVersion);
    // kube-apiserver returns the same message with a 500.
    if (problem) throw badRequest(problem);
    const requested = Number(resourceVersion);
    const current = requested > 0 ? await storage.currentRevision() : 0;
    if (requested > current) throw tooLargeResourceVersion(requested, current);
  }
  const stored = await storage.get(buildStorageKey(served.kind, namespace, name));
  if (!stored) throw notFound(served.kind.gr, name);
  return stored;
}

/** The revision of a paginated list and its last returned key, relative to the storage prefix of the kind. */
interface ContinueToken {
  rv: number;
  after: string;
}

function encodeContinue(c: ContinueToken): string {
  const bytes = new TextEncoder().encode(JSON.stringify({ v: "convoy/v1", rv: c.rv, after: c.after }));
  return bytes.toBase64({ alphabet: "base64url", omitPadding: true });
}

/** Decodes a continue token. @throws StatusError 400 if it is malformed. */
export function decodeContinue(token: string): ContinueToken {
  try {
    const binary = atob(token.replaceAll("-", "+").replaceAll("_", "/"));
    const json = parseJson(new TextDecoder().decode(Uint8Array.from(binary, (c) => c.charCodeAt(0))));
    if (
      isObject(json) && json.v === "convoy/v1" && typeof json.after === "string" &&
      typeof json.rv === "number" && Number.isSafeInteger(json.rv) && json.rv >= 0
    ) return { rv: json.rv, after: json.after };
  } catch {
    // The malformed token is reported below.
  }
  throw badRequest(`invalid continue token: continue key is not valid: ${describeInvalidToken(token)}`);
}

/** Returns kube-apiserver's error message for an invalid continue token. */
function describeInvalidToken(token: string): string {
  const bad = /[^A-Za-z0-9_-]/.exec(token);
  if (bad) return `illegal base64 data at input byte ${bad.index}`;
  if (token.length % 4 === 1) return `illegal base64 data at input byte ${token.length - 1}`;
  const text = atob(token.replaceAll("-", "+").replaceAll("_", "/"));
  const problem = findJsonSyntaxError(text);
  if (problem !== undefined) return problem;
  const json = parseJson(text);
  const goType = (v: unknown) => Array.isArray(v) ? "array" : v === true || v === false ? "bool" : typeof v;
  if (json !== null && !isObject(json)) {
    return `json: cannot unmarshal ${goType(json)} into Go value of type storage.continueToken`;
  }
  const { v = "", rv = 0, start = "" } = json ?? {};
  for (const [name, value, type] of [["v", v, "string"], ["rv", rv, "int64"], ["start", start, "string"]] as const) {
    const valid = type === "string" ? typeof value === "string" : Number.isInteger(value) || typeof value === "bigint";
    if (value === null || valid) continue;
    return `json: cannot unmarshal ${goType(value)} into Go struct field continueToken.${name} of type ${type}`;
  }
  if (v !== "meta.k8s.io/v1") return `server does not recognize this encoded version ${v ?? ""}`;
  if (Number(rv) === 0) return `incorrect encoded start resourceVersion (version ${v})`;
  if (start === "" || start === null) return `incorrect encoded start key (version ${v})`;
  return "the token was not issued by this server";
}

/** Parses the resourceVersion of a read. Callers handle the special values "" and "0". @throws StatusError 400 */
export function parseResourceVersion(text: string): number {
  const problem = findResourceVersionError(text);
  if (problem) throw badRequest(`invalid resource version: ${problem}`);
  return Number(text);
}

/** Returns kube-apiserver's error message for a malformed resourceVersion, or undefined if it is valid. */
function findResourceVersionError(text: string): string | undefined {
  const problem = !/^\d+$/.test(text)
    ? "invalid syntax"
    : text.length > 20 || BigInt(text) >= 2n ** 64n
    ? "value out of range"
    : undefined;
  if (!problem) return undefined;
  const quoted = goQuote(text);
  return `resourceVersion: Invalid value: ${quoted}: strconv.ParseUint: parsing ${quoted}: ${problem}`;
}

export async function listObjects(
  ctx: ListContext,
  served: ServedResource,
  namespace: string,
  query: URLSearchParams,
  format: ResponseFormat,
): Promise<ServerResponse> {
  const { kind, version } = served;
  const selector = parseSelector(query, served, format.as === "Table");
  // Like kube-apiserver's watch cache, ignore the limit when resourceVersion is "0".
  const limit = query.get("resourceVersion") === "0" && !query.get("continue") ? 0 : parseLimit(query);
  parseInt64Parameter(query, "timeoutSeconds");
  const token = query.get("continue") ?? "";
  const rvText = query.get("resourceVersion") ?? "";
  const match = query.get("resourceVersionMatch") ?? "";
  checkVersionParameters(query);
  const prefix = namespace ? `${kind.prefix}${namespace}/` : kind.prefix;
  let revision: number | undefined;
  let after: string | undefined;
  if (token) {
    const position = decodeContinue(token);
    revision = position.rv;
    after = kind.prefix + position.after;
  } else if (rvText !== "" && rvText !== "0") {
    const requested = parseResourceVersion(rvText);
    const current = await ctx.storage.currentRevision();
    if (requested > current) throw tooLargeResourceVersion(requested, current);
    if (match === "Exact" || (match === "" && limit > 0)) revision = requested;
  }

  const now = ctx.clock.now();
  const parts: string[] = [];
  const include = format.as === "Table" ? parseIncludeObject(query) : "None";
  let more = false;
  let remaining: number | undefined;
  let lastKey = "";
  let listRevision = revision;
  const addItem = (item: StoredValue): void => {
    let object: JsonObject | undefined;
    const text = () => format.dropManagedFields ? cutManagedFields(item.value) : item.value;
    const parse = () => object ??= parseStored(kind, version, text(), item.revision);
    // Reading the value may decompress it, which the filter of a shard can avoid.
    if (selector?.filter?.(parse, item) === false) return;
    if (!matchesListSelector(selector, item.value, parse, item)) return;
    const toJson = () => storedToJson(kind, version, text(), item.revision);
    if (format.as === "object") parts.push(toListItem(kind, toJson()));
    else if (format.as !== "Table") parts.push(stringifyJson(partialMetadata(parse(), format.version)));
    else {
      const at = { now, revision: listRevision };
      parts.push(serializeTableRow(version, parse(), toJson, include, at, format));
    }
  };
  if (selector?.name && namespace && !token && revision === undefined) {
    listRevision = await ctx.storage.currentRevision();
    const stored = await ctx.storage.get(buildStorageKey(kind, namespace, selector.name));
    if (stored) addItem(stored);
  } else {
    for (;;) {
      // A selector may match few items per storage page, so keep reading at the revision of the first page.
      const page: StoragePage = await readPage(ctx.storage, prefix, {
        ...(after === undefined ? {} : { after }),
        ...(limit > 0 ? { limit: selector ? Math.max(limit, 500) : limit } : {}),
        ...(listRevision === undefined ? {} : { revision: listRevision }),
        // Let the store test the labels on a cached summary of each object, so that it decodes only the objects that
        // match. This is not possible with `selector.filter`, which reads fields that the summary lacks.
        needsValue: selector?.labels.length && !selector.filter
          ? (summary) => matchesSummary(selector, summary)
          : undefined,
      }, token !== "");
      listRevision = page.revision;
      more = page.more;
      remaining = page.remaining;
      for (const [i, item] of page.items.entries()) {
        if ((i + 1) % ITEMS_PER_PAUSE === 0) await ctx.clock.awaitTimeSlice?.();
        addItem(item);
        lastKey = item.key;
        if (limit > 0 && parts.length >= limit) {
          more = page.more || i < page.items.length - 1;
          break;
        }
      }
      if (!more || (limit > 0 && parts.length >= limit)) break;
      after = lastKey;
    }
  }
  if (format.as === "PartialObjectMetadata") throw formatMismatchError({ ...kind.def, custom: kind.custom }, format.as);
  const metadata: JsonObject = { resourceVersion: String(listRevision ?? 0) };
  // Lists of custom resources always include the continue field, even if it is empty.
  if (kind.custom && format.as === "object") metadata.continue = "";
  if (more && limit > 0) {
    metadata.continue = encodeContinue({ rv: listRevision!, after: lastKey.slice(kind.prefix.length) });
    if (!selector && remaining !== undefined) metadata.remainingItemCount = remaining;
  }
  return { status: 200, headers: {}, body: serializeList(served, format, parts, metadata) };
}

/** Strips apiVersion and kind from a list item of a built-in kind, as kube-apiserver does. */
export function toListItem(kind: ServedKind, text: string): string {
  return kind.custom ? text : `{${text.slice(text.indexOf('"metadata":'))}`;
}

function serializeList(served: ServedResource, format: ResponseFormat, parts: string[], metadata: JsonObject): string {
  const { kind, version } = served;
  if (format.as === "Table") return serializeTable(version, parts, metadata, format);
  const [listKind, apiVersion] = format.as === "object"
    ? [kind.def.listKind ?? `${kind.def.kind}List`, version.apiVersion]
    : ["PartialObjectMetadataList", `meta.k8s.io/${format.version}`];
  // kube-apiserver serializes the items of an empty PartialObjectMetadataList as null.
  const items = format.as !== "object" && parts.length === 0 ? "null" : `[${parts.join(",")}]`;
  return `{"kind":"${listKind}","apiVersion":"${apiVersion}","metadata":${stringifyJson(metadata)},"items":${items}}`;
}

async function readPage(
  storage: Storage,
  prefix: string,
  options: ListOptions,
  continued: boolean,
): Promise<StoragePage> {
  try {
    return await storage.list(prefix, options);
  } catch (error) {
    if (error instanceof StorageCompacted) {
      throw resourceExpired(
        continued
          ? "The provided continue parameter is too old to display a consistent list result. Start a new list without the continue parameter."
          : `too old resource version: ${options.revision} (${error.oldestRevision})`,
      );
    }
    if (error instanceof StorageFuture) throw tooLargeResourceVersion(options.revision ?? 0, error.currentRevision);
    throw error;
  }
}

/** Parses the limit parameter. Returns 0 (unlimited) if it is absent or negative. @throws StatusError 400 */
function parseLimit(query: URLSearchParams): number {
  return Math.max(0, Number(parseInt64Parameter(query, "limit") ?? 0n));
}

/** Parses an integer query parameter. Returns undefined if it is absent. @throws StatusError 400 */
export function parseInt64Parameter(query: URLSearchParams, name: string): bigint | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  const value = parseInt64(text);
  if (value !== undefined) return value;
  const detail = /^[+-]?\d+$/.test(text) ? "value out of range" : "invalid syntax";
  throw badRequest(`strconv.ParseInt: parsing ${goQuote(text)}: ${detail}`);
}

/** Validates the resourceVersion, resourceVersionMatch and continue parameters. @throws StatusError 422 */
export function checkVersionParameters(query: URLSearchParams): void {
  const rv = query.get("resourceVersion") ?? "";
  const match = query.get("resourceVersionMatch") ?? "";
  const errors: FieldError[] = [];
  if (match !== "") {
    const forbid = (detail: string) => errors.push(forbiddenField("resourceVersionMatch", detail));
    if (rv === "") forbid("resourceVersionMatch is forbidden unless resourceVersion is provided");
    if (query.get("continue")) forbid("resourceVersionMatch is forbidden when continue is provided");
    if (match !== "Exact" && match !== "NotOlderThan") {
      errors.push(notSupported("resourceVersionMatch", match, ["Exact", "NotOlderThan", ""]));
    }
    if (match === "Exact" && rv === "0") forbid(`resourceVersionMatch "exact" is forbidden for resourceVersion "0"`);
  }
  if (query.has("sendInitialEvents")) {
    errors.push(forbiddenField("sendInitialEvents", "sendInitialEvents is forbidden for list"));
  }
  if (errors.length) throw invalid("meta.k8s.io", "ListOptions", "", errors);
}
