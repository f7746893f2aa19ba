/** Checks and adjustments in the write path that need no storage access. @module */
import { asArray, asRecord, asString } from "../../../shared/base/json_fields/mod.ts";
import {
  canonicalJson,
  cloneJson,
  equalJson,
  isObject,
  type JsonObject,
  type JsonValue,
} from "../../../shared/base/json/mod.ts";
import type { FieldError } from "../contract.ts";
import { badRequest, conflict, failure, invalid, OBJECT_MODIFIED } from "../errors.ts";
import { byteLength } from "../go_text.ts";
import type { ServedResource } from "../registry.ts";
import { ensureMetadata, getMetaString, toStored } from "../stored.ts";
import { invalidValue } from "../field_error.ts";

/** Defaults the namespace of an object from the URL. @throws StatusError 400 if they differ. */
export function checkObjectNamespace(object: JsonObject, served: ServedResource, namespace: string): void {
  const meta = ensureMetadata(object);
  if (!served.kind.def.namespaced) {
    delete meta.namespace;
    return;
  }
  const actual = getMetaString(object, "namespace");
  if (actual === "") meta.namespace = namespace;
  else if (actual !== namespace) {
    throw badRequest("the namespace of the provided object does not match the namespace sent on the request");
  }
}

/** Checks that the name of an object matches the URL. @throws StatusError 400 */
export function checkObjectName(object: JsonObject, name: string): void {
  const actual = getMetaString(object, "name");
  if (actual === "") throw missingNameError(name);
  if (actual !== name) {
    throw badRequest(`the name of the object (${actual}) does not match the name on the URL (${name})`);
  }
}

export function missingNameError(name: string) {
  return badRequest(`the name of the object (${name} based on URL) was undeterminable: name must be provided`);
}

/** Rejects an update whose resourceVersion is malformed (400), stale (409), or required but missing (422). */
export function checkResourceVersion(served: ServedResource, name: string, next: JsonObject, revision: number): void {
  const { def, gr } = served.kind;
  const text = getMetaString(next, "resourceVersion");
  if (text !== "" && !/^\d{1,20}$/.test(text)) {
    throw malformedVersionError(text);
  }
  if (text === "" || Number(text) === 0) {
    if (def.allowUnconditionalUpdate ?? def.flavor === "builtin") return;
    throw invalid(gr.group, gr.resource, name, [
      invalidValue("metadata.resourceVersion", 0, "must be specified for an update"),
    ]);
  }
  if (text !== String(revision)) throw conflict(gr, name, OBJECT_MODIFIED);
}

export function malformedVersionError(text: string) {
  return badRequest(`strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`);
}

/** Removes duplicate owner references and adds kube-apiserver's warning about them. */
export function dedupeOwnerReferences(object: JsonObject, warnings: string[], admitted: boolean): void {
  const owners = ensureMetadata(object).ownerReferences;
  if (!Array.isArray(owners) || owners.length < 2) return;
  const unique: JsonValue[] = [];
  const repeated: string[] = [];
  const seen = new Set<string>();
  for (const owner of owners) {
    const text = canonicalJson(owner);
    if (!seen.has(text)) unique.push(owner);
    else repeated.push(isObject(owner) ? asString(owner.uid) : "");
    seen.add(text);
  }
  if (repeated.length === 0) return;
  ensureMetadata(object).ownerReferences = unique;
  warnings.push(
    `.metadata.ownerReferences contains duplicate entries${
      admitted ? " after mutating admission happens" : ""
    }; API server dedups owner references in 1.20+, and may reject such requests as early as 1.24; ` +
      `please fix your requests; duplicate UID(s) observed: ${repeated.join(", ")}`,
  );
}

/** Copies the metadata fields that clients may omit or cannot change from the live object. */
export function preserveServerFields(next: JsonObject, live: JsonObject): void {
  const meta = ensureMetadata(next);
  const old = ensureMetadata(live);
  meta.resourceVersion = old.resourceVersion!;
  for (const key of ["uid", "namespace", "deletionGracePeriodSeconds"]) {
    if (meta[key] === undefined && old[key] !== undefined) meta[key] = old[key];
  }
  for (const key of ["creationTimestamp", "generation"]) {
    if (old[key] === undefined) delete meta[key];
    else meta[key] = old[key];
  }
  if (old.deletionTimestamp !== undefined) meta.deletionTimestamp = old.deletionTimestamp;
}

/**
 * Increments the generation if a field outside metadata changed. Status counts only for kinds without a status
 * subresource, and annotations only with `generationOnAnnotations`.
 */
export function updateGeneration(
  served: ServedResource,
  subresource: string,
  next: JsonObject,
  live: JsonObject,
): void {
  const { def } = served.kind;
  if (def.noGeneration || subresource === "status") return;
  const stripped = (object: JsonObject) => {
    const { apiVersion: _a, kind: _k, metadata: _m, status, ...rest } = object;
    return served.version.def.statusSubresource ? rest : { ...rest, status: status! };
  };
  const annotations = (object: JsonObject) => ensureMetadata(object).annotations ?? {};
  const changed = !equalJson(stripped(next), stripped(live)) ||
    (def.generationOnAnnotations === true && !equalJson(annotations(next), annotations(live)));
  if (changed) ensureMetadata(next).generation = Number(ensureMetadata(live).generation ?? 0) + 1;
}

export function throwIfInvalid(served: ServedResource, object: JsonObject, errors: FieldError[]): void {
  if (errors.length === 0) return;
  const { kind } = served.kind.def;
  const group = served.kind.isView ? "" : served.kind.def.group;
  // For custom resources, kube-apiserver's message uses the group and kind from the object.
  const { custom } = served.kind;
  const reportedKind = custom ? asString(object.kind) : kind;
  const apiVersion = custom ? asString(object.apiVersion) : "";
  const reportedGroup = custom ? apiVersion.slice(0, Math.max(0, apiVersion.indexOf("/"))) : group;
  throw invalid(reportedGroup, reportedKind, getMetaString(object, "name"), errors);
}

/** Reports whether an object is terminating and has no finalizers left. */
export function isFinalized(object: JsonObject): boolean {
  const { finalizers, deletionTimestamp } = ensureMetadata(object);
  if (deletionTimestamp === undefined || asArray(finalizers).length > 0) return false;
  const isNamespace = object.kind === "Namespace" && object.apiVersion === "v1";
  return !isNamespace || asArray(asRecord(object.spec).finalizers).length === 0;
}

/**
 * Serializes an object for storage. If it exceeds `maxBytes`, drops its managedFields unless `keepManagedFields` is set.
 * @throws StatusError 500 if the object is still too large.
 */
export function serializeWithinLimit(
  maxBytes: number,
  object: JsonObject,
  keepManagedFields: boolean,
  apiVersion?: string,
): string {
  let text = toStored(apiVersion ? { ...object, apiVersion } : object);
  // A UTF-16 code unit takes at most three bytes.
  if (text.length * 3 <= maxBytes || byteLength(text) <= maxBytes) return text;
  if (!keepManagedFields) {
    const stripped = cloneJson(object);
    delete ensureMetadata(stripped).managedFields;
    text = toStored(apiVersion ? { ...stripped, apiVersion } : stripped);
    if (byteLength(text) <= maxBytes) {
      delete ensureMetadata(object).managedFields;
      return text;
    }
  }
  throw failure(500, "", "etcdserver: request is too large");
}
