/** Parses DeleteOptions and deletes single objects. @module */
import { asArray, asRecord } from "../../../shared/base/json_fields/mod.ts";
import { cloneJson, isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { type ParsedBody, parseJsonBody, parseYamlBody } from "../codec/body.ts";
import type { FieldError } from "../contract.ts";
import { badRequest, conflict, forbidden, invalid, notFound } from "../errors.ts";
import { GoJsonError } from "../codec/go_json.ts";
import { findTypeMetaError } from "./decode.ts";
import { dryRunErrors } from "./query_options.ts";
import { buildStorageKey, type ServedResource, writeOptions } from "../registry.ts";
import { parseInt64Parameter } from "./read.ts";
import { isTrue } from "../request_info.ts";
import { StorageConflict } from "../../storage/mod.ts";
import { ensureMetadata, getMetaString, parseStored, toStored } from "../stored.ts";
import { formatNonObjectError, goValueName } from "../schema/normalize_builtin.ts";
import { invalidValue, notSupported } from "../field_error.ts";
import type { WriteHost } from "./write.ts";

/** Finalizers that a propagation policy adds and the garbage collector removes. */
export const FOREGROUND = "foregroundDeletion";
export const ORPHAN = "orphan";

const POLICIES = ["Foreground", "Background", "Orphan"];

/** The scalar fields of DeleteOptions, each with its JSON type and its Go type. */
const TYPES = [
  ["propagationPolicy", "string", "v1.DeletionPropagation"],
  ["orphanDependents", "boolean", "bool"],
  ["gracePeriodSeconds", "number", "int64"],
] as const;

export interface ParsedDeleteOptions {
  dryRun: boolean;
  propagationPolicy?: string;
  gracePeriodSeconds?: number;
  uid?: string;
  resourceVersion?: string;
  /** Set by `orphanDependents: false`. The response code is then 202 if finalizers delay the deletion. */
  accepted?: boolean;
}

/** Parses DeleteOptions from the body, or from the query if the body is empty. @throws StatusError 400, 422 */
export function parseDeleteOptions(params: URLSearchParams, text: string, yaml: boolean): ParsedDeleteOptions {
  let body: JsonObject = {};
  let numbers: ParsedBody["numbers"];
  // kube-apiserver ignores the query parameters when there is a body.
  const query = text === "" ? params : new URLSearchParams();
  if (text !== "") {
    try {
      const parsed: ParsedBody = yaml ? parseYamlBody(text) : parseJsonBody(text);
      const { value } = parsed;
      numbers = parsed.numbers;
      // A `null` body sets no options.
      if (!isObject(value) && value !== null) throw new GoJsonError(formatNonObjectError(value));
      body = value ?? {};
    } catch (error) {
      if (error instanceof GoJsonError) {
        throw badRequest(`couldn't get version/kind; json parse error: ${error.message}`);
      }
      throw error;
    }
  }
  const detail = findTypeMetaError(body);
  if (detail !== undefined) throw badRequest(detail);
  if (body.kind && body.kind !== "DeleteOptions") {
    const { kind, apiVersion } = body as { kind: string; apiVersion?: string | null };
    throw badRequest(
      `no kind "${kind}" is registered for version "${apiVersion ?? ""}" in scheme "pkg/runtime/scheme.go:111"`,
    );
  }
  if (body.preconditions !== undefined && body.preconditions !== null && !isObject(body.preconditions)) {
    throw wrongType(body.preconditions, "preconditions", "v1.Preconditions");
  }
  for (const [field, type, go] of TYPES) {
    const value = body[field];
    if (value !== undefined && value !== null && typeof value !== type) throw wrongType(value, field, go);
  }
  if (body.dryRun !== undefined && body.dryRun !== null && !Array.isArray(body.dryRun)) {
    throw wrongType(body.dryRun, "dryRun", "[]string");
  }
  if (isObject(body.preconditions)) {
    for (const [field, go] of [["uid", "types.UID"], ["resourceVersion", "string"]] as const) {
      const value = body.preconditions[field];
      if (value !== undefined && value !== null && typeof value !== "string") {
        throw wrongType(value, `preconditions.${field}`, go, "Preconditions");
      }
    }
  }
  const dryRun = [...query.getAll("dryRun"), ...asArray(body.dryRun).map(String)];
  const options: ParsedDeleteOptions = { dryRun: dryRun.length > 0 };
  const errors: FieldError[] = [];
  const policy = query.get("propagationPolicy") ?? body.propagationPolicy ?? undefined;
  const orphan = query.has("orphanDependents") ? isTrue(query.get("orphanDependents")) : body.orphanDependents;
  if (orphan === false) options.accepted = true;
  if (typeof policy === "string") {
    if (typeof orphan === "boolean") {
      const detail = "orphanDependents and deletionPropagation cannot be both set";
      errors.push(invalidValue("propagationPolicy", policy, detail));
    }
    if (!POLICIES.includes(policy)) errors.push(notSupported("propagationPolicy", policy, [...POLICIES, "nil"]));
    options.propagationPolicy = policy;
  } else if (typeof orphan === "boolean") options.propagationPolicy = orphan ? "Orphan" : "Background";
  errors.push(...dryRunErrors(dryRun));
  const grace = query.get("gracePeriodSeconds") ?? numbers?.get("gracePeriodSeconds") ?? body.gracePeriodSeconds;
  if (grace !== undefined && grace !== null) {
    parseInt64Parameter(query, "gracePeriodSeconds");
    if (!/^-?\d{1,15}$/.test(String(grace))) {
      throw badRequest(
        `json: cannot unmarshal number ${grace} into Go struct field DeleteOptions.gracePeriodSeconds of type int64`,
      );
    }
    options.gracePeriodSeconds = Number(grace);
  }
  if (isObject(body.preconditions)) {
    const { uid, resourceVersion } = body.preconditions;
    if (typeof uid === "string") options.uid = uid;
    if (typeof resourceVersion === "string") options.resourceVersion = resourceVersion;
  }
  if (errors.length) throw invalid("meta.k8s.io", "DeleteOptions", "", errors);
  return options;
}

function wrongType(value: JsonValue, field: string, type: string, struct = "DeleteOptions") {
  return badRequest(
    `json: cannot unmarshal ${goValueName(value, type)} into Go struct field ${struct}.${field} of type ${type}`,
  );
}

interface DeleteResult {
  object: JsonObject;
  removed: boolean;
}

/**
 * Removes an object from storage, or sets its deletionTimestamp if it has finalizers.
 * @throws StatusError 403 if the object is protected, 404 if it does not exist, or 409 if a precondition fails.
 */
export async function deleteObject(
  host: WriteHost,
  served: ServedResource,
  namespace: string,
  name: string,
  options: ParsedDeleteOptions,
): Promise<DeleteResult> {
  const { kind, version } = served;
  if (kind.def.undeletable?.includes(name)) {
    throw forbidden(kind.gr, name, `this ${kind.def.kind.toLowerCase()} may not be deleted`);
  }
  const key = buildStorageKey(kind, namespace, name);
  for (;;) {
    const stored = await host.storage.get(key);
    if (!stored) throw notFound(kind.gr, name);
    const object = parseStored(kind, version, stored.value, stored.revision);
    checkPreconditions(served, name, object, options);
    const now = rfc3339(host.clock.now());
    const next = toTerminating(served, object, options, now, host.finalizesCrds);
    if (next === undefined && kind.def.setsDeletionTimestamp) markDeleting(ensureMetadata(object), now);
    if (options.dryRun) return { object: next ?? object, removed: next === undefined };
    try {
      if (next === undefined) {
        const revision = await host.storage.delete(key, stored.revision);
        ensureMetadata(object).resourceVersion = String(revision);
        return { object, removed: true };
      }
      const text = toStored({ ...next, apiVersion: kind.storage.apiVersion });
      if (text !== stored.value) {
        const written = await host.storage.update(key, text, stored.revision, writeOptions(kind));
        ensureMetadata(next).resourceVersion = String(written.revision);
      }
      return { object: next, removed: false };
    } catch (error) {
      if (!(error instanceof StorageConflict)) throw error;
    }
  }
}

function checkPreconditions(
  served: ServedResource,
  name: string,
  object: JsonObject,
  options: ParsedDeleteOptions,
): void {
  const { group, kind } = served.kind.def;
  const gk = { group, resource: kind };
  const uid = getMetaString(object, "uid");
  const version = getMetaString(object, "resourceVersion");
  if (options.uid !== undefined && options.uid !== uid) {
    throw conflict(
      gk,
      name,
      `the UID in the precondition (${options.uid}) does not match the UID in record (${uid}). The object might have been deleted and then recreated`,
    );
  }
  if (options.resourceVersion !== undefined && options.resourceVersion !== version) {
    throw conflict(
      gk,
      name,
      `the ResourceVersion in the precondition (${options.resourceVersion}) does not match the ResourceVersion in record (${version}). The object might have been modified`,
    );
  }
}

/** Returns a terminating copy of the object, or undefined if it has no finalizers and can be removed immediately. */
function toTerminating(
  served: ServedResource,
  object: JsonObject,
  options: ParsedDeleteOptions,
  now: string,
  finalizesCrds: boolean,
): JsonObject | undefined {
  const next = cloneJson(object);
  const meta = ensureMetadata(next);
  const finalizers = applyPropagationPolicy(options, asArray(meta.finalizers).map(String));
  const { orphan } = served.kind.def.strategy ?? {};
  if (orphan && finalizers.includes(ORPHAN)) {
    orphan(next);
    finalizers.splice(finalizers.indexOf(ORPHAN), 1);
  }
  const spec = asRecord(next.spec);
  const namespace = isNamespace(served) && Array.isArray(spec.finalizers) && spec.finalizers.length > 0;
  if (finalizesCrds && isCrd(served) && meta.deletionTimestamp === undefined) finalizers.push(CRD_CLEANUP);
  if (finalizers.length === 0 && !namespace) return undefined;
  if (finalizers.length > 0) meta.finalizers = finalizers;
  else delete meta.finalizers;
  markDeleting(meta, now);
  if (namespace) next.status = { ...asRecord(next.status), phase: "Terminating" };
  return next;
}

/** Adds the finalizer of the requested propagation policy and removes those of other policies. */
function applyPropagationPolicy({ propagationPolicy }: ParsedDeleteOptions, finalizers: string[]): string[] {
  if (!propagationPolicy) return finalizers;
  const required = { Foreground: FOREGROUND, Orphan: ORPHAN }[propagationPolicy];
  const gcFinalizers: string[] = finalizers.filter((f) => f === FOREGROUND || f === ORPHAN);
  if (gcFinalizers.length === (required ? 1 : 0) && gcFinalizers[0] === required) return finalizers;
  return [...finalizers.filter((f) => !gcFinalizers.includes(f)), ...(required ? [required] : [])];
}

function markDeleting(meta: JsonObject, now: string): void {
  if (meta.deletionTimestamp !== undefined) return;
  meta.deletionTimestamp = now;
  meta.deletionGracePeriodSeconds = 0;
  if (meta.generation !== undefined) meta.generation = Number(meta.generation) + 1;
}

/** The finalizer that retains a CustomResourceDefinition until its custom resources are deleted. */
export const CRD_CLEANUP = "customresourcecleanup.apiextensions.k8s.io";

function isNamespace(served: ServedResource): boolean {
  return served.kind.def.group === "" && served.kind.def.kind === "Namespace";
}

function isCrd(served: ServedResource): boolean {
  return served.kind.def.group === "apiextensions.k8s.io" && served.kind.def.kind === "CustomResourceDefinition";
}
