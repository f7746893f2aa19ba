/**
 * Removes ignored fields, such as those in `spec.drift.ignore`, from the body of a server-side apply, so that they keep
 * their live values. Omitting them does not delete them, because Convoy's field manager does not own them (see
 * {@link ../write/managed_fields.ts}).
 *
 * An ignored field is still sent in three cases:
 * - It is inside a value that the API server replaces as a whole, such as `tolerations`. Its live value is sent.
 * - It is in a list item that the live object lacks. The item is sent as the manifest has it.
 * - Convoy owns the enclosing map or list, and the manifest drops every other entry. If the field were omitted too, the
 *   server would delete the whole map or list. So the live value is sent once, and Convoy then gives up ownership.
 *
 * @module
 */
import { advance, covers, type Pattern } from "../../drift/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue, setKey } from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import type { FieldSet } from "../../../kube/ssa/mod.ts";
import { OWNER_ANNOTATION, OWNER_LABEL } from "../../target/mod.ts";
import { getListKeys, ownFields, resolveElement, unionFields } from "../common/manager.ts";
import { withKeptFields } from "./kept_fields.ts";
import type { ApplyPolicy } from "./policy.ts";

/** The state of the traversal at one path. */
interface Cursor {
  /** The ignore patterns relative to this path. None of them matches the path itself. */
  ignore: readonly Pattern[];
  /** The fields of all managers below this path. They show list keys and atomic values. */
  all: FieldSet | undefined;
  /** Convoy's fields below this path. */
  own: FieldSet | undefined;
  /** Whether Convoy owns this path or anything below it. */
  isOwn: boolean;
  /** Whether the path is inside an atomic value. */
  atomic: boolean;
  /** Set when a live value is copied into the body. */
  used: { live: boolean };
}

interface ApplyBody {
  body: Unstructured;
  /** The body contains live values, so it is valid only for that resourceVersion. */
  usesLive: boolean;
}

/** Metadata that a manifest can set. */
const WRITABLE_METADATA = ["labels", "annotations", "finalizers", "ownerReferences"];

/**
 * Returns the body for a server-side apply, which is the manifest without its ignored fields. A field that a rollback
 * could not restore, such as the size of an enlarged volume, gets its live value (see kept_fields.ts). `live` must
 * include its managedFields.
 */
export function withoutIgnoredPaths(
  manifest: Unstructured,
  live: Unstructured,
  { ignore, enforcedField }: Pick<ApplyPolicy, "ignore" | "enforcedField">,
): ApplyBody {
  const desired = withKeptFields(manifest, live);
  const used = { live: desired !== manifest };
  if (ignore.length === 0) return { body: desired, usesLive: used.live };
  const { apiVersion, kind, metadata, ...content } = desired as unknown as JsonObject;
  const liveContent = { ...live, metadata: {} } as unknown as JsonObject;
  const desiredMeta = metadata as JsonObject;
  const liveMeta = live.metadata as unknown as JsonObject;
  for (const key of WRITABLE_METADATA) {
    if (liveMeta[key] !== undefined) (liveContent.metadata as JsonObject)[key] = liveMeta[key];
  }
  const all = unionFields(live.metadata.managedFields ?? []);
  const cursor = { ignore, all, own: ownFields(live), isOwn: true, atomic: false, used };
  const body = mergeMap({ ...content, metadata: pick(desiredMeta, WRITABLE_METADATA) }, liveContent, cursor);
  const field = enforcedField(live);
  if (field && isObject(content.spec)) {
    body.spec = { ...isObject(body.spec) ? body.spec : {}, ...pick(content.spec, [field]) };
  }
  const { labels, annotations } = desired.metadata;
  const mergedMeta = (isObject(body.metadata) ? body.metadata : {}) as {
    labels?: JsonObject;
    annotations?: JsonObject;
  };
  const object = {
    ...body,
    apiVersion,
    kind,
    metadata: {
      ...pick(desiredMeta, Object.keys(desiredMeta).filter((key) => !WRITABLE_METADATA.includes(key))),
      ...mergedMeta,
      labels: { ...mergedMeta.labels, ...pick(labels ?? {}, [OWNER_LABEL]) },
      annotations: { ...mergedMeta.annotations, ...pick(annotations ?? {}, [OWNER_ANNOTATION]) },
    },
  };
  return { body: object as unknown as Unstructured, usesLive: used.live };
}

function pick(object: JsonObject, keys: readonly string[]): JsonObject {
  return Object.fromEntries(keys.filter((key) => Object.hasOwn(object, key)).map((key) => [key, object[key]!]));
}

function mergeMap(desired: JsonObject, current: JsonObject, cursor: Cursor): JsonObject {
  const out: JsonObject = {};
  for (const key of Object.keys(desired)) {
    const ignore = advance(cursor.ignore, { key });
    // The server drops empty maps, so a missing map means that its keys were removed.
    const live = Object.hasOwn(current, key) ? current[key] : isObject(desired[key]) ? {} : undefined;
    if (cursor.atomic && ignore.length > 0) cursor.used.live = true;
    const value = covers(ignore)
      ? (cursor.atomic ? live : undefined)
      : ignore.length === 0 || live === undefined
      ? desired[key]
      : merge(desired[key]!, live, descend(cursor, `f:${key}`, live, ignore));
    if (value !== undefined) setKey(out, key, value);
  }
  for (const key of Object.keys(current)) {
    if (Object.hasOwn(desired, key)) continue;
    const ignore = advance(cursor.ignore, { key });
    const live = current[key]!;
    if (ignore.length === 0) continue;
    if (cursor.atomic && covers(ignore)) {
      cursor.used.live = true;
      setKey(out, key, live);
    } else if (!cursor.atomic && !covers(ignore)) {
      const value = retainIgnored(live, descend(cursor, `f:${key}`, live, ignore));
      if (value !== undefined) setKey(out, key, value);
    }
  }
  return out;
}

function descend(cursor: Cursor, element: string, live: JsonValue, ignore: readonly Pattern[]): Cursor {
  const node = cursor.all?.nodes.get(element);
  const isAtomic = Array.isArray(live)
    ? getListKeys(node?.below) === undefined
    : node !== undefined && !node.below && isObject(live) && Object.keys(live).length > 0;
  const own = cursor.own?.nodes.get(element);
  return {
    ...cursor,
    ignore,
    all: node?.below,
    own: own?.below,
    isOwn: own !== undefined,
    atomic: cursor.atomic || isAtomic,
  };
}

/** Omits the ignored paths from a manifest value. Returns undefined if nothing remains to be sent. */
function merge(desired: JsonValue, current: JsonValue, cursor: Cursor): JsonValue | undefined {
  if (isObject(desired) && isObject(current)) {
    const out = mergeMap(desired, current, cursor);
    return Object.keys(out).length > 0 || Object.keys(desired).length === 0 || cursor.atomic
      ? out
      : retainIgnored(current, cursor);
  }
  if (!Array.isArray(desired) || !Array.isArray(current)) return desired;
  if (cursor.atomic) return desired.map((item, index) => mergeAtomicItem(item, index, current, cursor));
  const out = mergeKeyed(desired, current, cursor);
  return out.length > 0 || desired.length === 0 ? out : retainIgnored(current, cursor);
}

function mergeAtomicItem(item: JsonValue, index: number, current: JsonValue[], cursor: Cursor): JsonValue {
  // An atomic list has no keys, so a pattern may select an item by any of its fields.
  const keys = isObject(item) ? Object.entries(item) : [];
  const ignore = advance(cursor.ignore, { index, keys });
  if (ignore.length === 0) return item;
  const named = cursor.ignore.flatMap((p) => p[0] && "keys" in p[0] ? [...p[0].keys] : []);
  const live = named.length > 0 && isObject(item)
    ? current.find((candidate) => isObject(candidate) && named.every(([k]) => equalJson(candidate[k], item[k])))
    : current[index];
  cursor.used.live = true;
  if (live === undefined) return item;
  return covers(ignore) ? live : merge(item, live, { ...cursor, ignore }) ?? item;
}

function mergeKeyed(desired: JsonValue[], current: JsonValue[], cursor: Cursor): JsonValue[] {
  const names = getListKeys(cursor.all) ?? [];
  return desired.flatMap((item, index): JsonValue[] => {
    if (!isObject(item)) return [item];
    const live = findItem(current, item, names, cursor.own);
    const keys = names.flatMap((k): [string, JsonValue][] => {
      const value = live?.[k] ?? item[k];
      return value === undefined ? [] : [[k, value]];
    });
    const ignore = advance(cursor.ignore, { index, keys, item: live ?? item });
    if (covers(ignore)) return [];
    if (ignore.length === 0 || !live) return [item];
    const element = [...cursor.all!.nodes.keys()].find((e) =>
      e.startsWith("k:") && resolveElement(e, [live]).value !== undefined
    );
    const merged = merge(item, live, element ? descend(cursor, element, live, ignore) : { ...cursor, ignore });
    return [{ ...pick(item, names), ...(merged as JsonObject | undefined) }];
  });
}

/**
 * Finds the live item with the manifest item's keys. An omitted key has its default: TCP for ports, and for custom
 * resources the value of the item that Convoy owns except for that key.
 */
function findItem(
  current: JsonValue[],
  item: JsonObject,
  names: readonly string[],
  own: FieldSet | undefined,
): JsonObject | undefined {
  const matchesKeys = (candidate: JsonValue): candidate is JsonObject =>
    isObject(candidate) && names.every((k) => item[k] === undefined || equalJson(item[k], candidate[k]));
  const found = current.filter(matchesKeys);
  const missing = names.filter((k) => item[k] === undefined);
  if (found.length < 2) return found[0];
  const isDefault = (candidate: JsonObject) =>
    [...own?.nodes ?? []].some(([element, { below }]) =>
      below && resolveElement(element, [candidate]).value !== undefined &&
      missing.every((k) => !below.nodes.has(`f:${k}`))
    );
  return found.find((candidate) => missing.every((k) => candidate[k] === "TCP")) ?? found.find(isDefault) ?? found[0];
}

/** Returns the ignored values that would be removed along with a parent that Convoy owns. */
function retainIgnored(current: JsonValue, cursor: Cursor): JsonValue | undefined {
  if (cursor.atomic || !cursor.isOwn) return undefined;
  if (isObject(current)) {
    const out: JsonObject = {};
    for (const [key, live] of Object.entries(current)) {
      const ignore = advance(cursor.ignore, { key });
      if (ignore.length === 0) continue;
      const value = covers(ignore)
        ? live
        : retainIgnored(live, { ...descend(cursor, `f:${key}`, live, ignore), isOwn: true });
      if (value !== undefined) setKey(out, key, value);
    }
    if (Object.keys(out).length === 0) return undefined;
    cursor.used.live = true;
    return out;
  }
  const names = getListKeys(cursor.all);
  if (!Array.isArray(current) || !names) return undefined;
  // Sending an item's keys preserves the entire item.
  const items = current.flatMap((item, index) => {
    if (!isObject(item)) return [];
    const keys = names.flatMap((k): [string, JsonValue][] => item[k] === undefined ? [] : [[k, item[k]!]]);
    return covers(advance(cursor.ignore, { index, keys, item })) ? [pick(item, names)] : [];
  });
  return items.length > 0 ? items : undefined;
}
