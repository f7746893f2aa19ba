/** The final steps of a write: restoring fields that the subresource cannot change, and detecting no-ops. @module */
import type { KindInfo, Obj, Value } from "./contract.ts";
import { equalValue, getKey, isObj } from "./value.ts";

const CUSTOM_PROTECTED = [["metadata"], ["spec"]];
const BUILTIN_PROTECTED = [["spec"]];

/** Returns the paths that a /status write to this kind cannot change. */
export function getProtectedPaths(kind: KindInfo): readonly (readonly string[])[] {
  return kind.statusResetFields ?? (kind.flavor === "custom" ? CUSTOM_PROTECTED : BUILTIN_PROTECTED);
}

/**
 * Restores the fields that a write to `subresource` cannot change. A write to the main resource retains the live
 * status, or drops status on create. A /status write changes only the status and managedFields of a custom resource,
 * and anything outside the protected paths of a built-in kind.
 */
export function resetFields(
  kind: KindInfo,
  subresource: string | undefined,
  live: Obj | undefined,
  next: Obj,
): Obj {
  if (!kind.statusSubresource) return next;
  if (!subresource) {
    const status = live && getKey(live, "status");
    if (status === getKey(next, "status")) return next;
    const { status: _status, ...rest } = next;
    return status === undefined ? rest : { ...rest, status };
  }
  if (subresource !== "status" || !live) return next;
  if (kind.flavor === "builtin") {
    return getProtectedPaths(kind).reduce((object, path) => restorePath(object, live, path), next);
  }
  const { status: _old, ...rest } = live;
  const status = getKey(next, "status");
  return {
    ...rest,
    ...(isObj(live.metadata) ? { metadata: restoreMetadata(live.metadata, next) } : {}),
    ...(status === undefined ? {} : { status }),
  };
}

/** Copies the value at a path from `live` into a copy of `object`, or removes it if `live` has no such value. */
function restorePath(object: Obj, live: Obj, [key, ...subpath]: readonly string[]): Obj {
  const liveValue = getKey(live, key!);
  const { [key!]: newValue, ...rest } = object;
  if (subpath.length > 0) {
    const inner = restorePath(isObj(newValue) ? newValue : {}, isObj(liveValue) ? liveValue : {}, subpath);
    return { ...object, [key!]: inner };
  }
  if (key === "metadata" && isObj(liveValue)) return { ...object, metadata: restoreMetadata(liveValue, object) };
  return liveValue === undefined ? rest : { ...object, [key!]: liveValue };
}

/** Returns the live metadata with the managedFields of `next`. */
function restoreMetadata(live: Obj, next: Obj): Obj {
  const { managedFields: _fields, ...metadata } = live;
  const fields = isObj(next.metadata) ? getKey(next.metadata, "managedFields") : undefined;
  return fields === undefined ? metadata : { ...metadata, managedFields: fields };
}

interface FinishResult {
  object: Obj;
  /** True if nothing changed. The caller then skips the write, so there is no new resourceVersion or watch event. */
  noop: boolean;
}

/**
 * Detects a no-op write and restores the managedFields times if nothing else changed. Call it after defaulting,
 * admission and validation. `next` must carry the live resourceVersion, generation and other server-set metadata.
 */
export function finishWrite(live: Obj | undefined, next: Obj): FinishResult {
  if (!live) return { object: next, noop: false };
  const before = getEntries(live);
  const after = getEntries(next);
  if (!equalExcept(live, next, "metadata") || !equalMetadata(live.metadata, next.metadata)) {
    return { object: next, noop: false };
  }
  if (equalValue(before, after)) return { object: next, noop: true };
  if (!equalIgnoringTimes(before, after)) return { object: next, noop: false };
  return { object: { ...next, metadata: { ...next.metadata as Obj, managedFields: before! } }, noop: true };
}

function getEntries(object: Obj): Value | undefined {
  return isObj(object.metadata) ? getKey(object.metadata, "managedFields") : undefined;
}

function equalIgnoringTimes(before: Value | undefined, after: Value | undefined): boolean {
  if (!Array.isArray(before) || !Array.isArray(after) || before.length !== after.length) return false;
  return before.every((entry, i) => {
    const other = after[i];
    if (!isObj(entry) || !isObj(other)) return false;
    return equalExcept(entry, other, "time");
  });
}

function equalMetadata(a: Value | undefined, b: Value | undefined): boolean {
  return isObj(a) && isObj(b) ? equalExcept(a, b, "managedFields") : equalValue(a, b);
}

function equalExcept(a: Obj, b: Obj, except: string): boolean {
  let n = 0;
  for (const key of Object.keys(a)) {
    if (key === except) continue;
    n++;
    if (!Object.hasOwn(b, key) || !equalValue(a[key], b[key])) return false;
  }
  return n === Object.keys(b).length - (Object.hasOwn(b, except) ? 1 : 0);
}
