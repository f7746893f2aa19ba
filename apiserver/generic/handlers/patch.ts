/** Implements JSON patch, merge patch, strategic merge patch and server-side apply. @module */
import {
  cloneInGoOrder,
  jsonPatch,
  mergePatch,
  PatchError,
  serializePatched,
  type SortedObjects,
  strategicMerge,
} from "../../../shared/kube/patch/mod.ts";
import { badRequest, conflict, failure, tooLarge, unprocessablePatch, unsupportedMediaType } from "../errors.ts";
import { asString } from "../../../shared/base/json_fields/mod.ts";
import { cloneJson, isObject, type JsonObject, type JsonValue, parseJson } from "../../../shared/base/json/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { applyPatch, ConflictError, goText, type Obj, TypedError } from "../../../shared/kube/ssa/mod.ts";
import { mediaType, parseApplyBody, parseJsonPatchBody, parseMergeBody, parseStrategicBody } from "../codec/body.ts";
import { applyFieldValidation, decodeObject, findTypeMetaError, normalizeApplyResult } from "./decode.ts";
import { goQuote } from "../go_text.ts";
import type { FieldValidation } from "./query_options.ts";
import type { ServedKind, ServedResource } from "../registry.ts";
import { mayEmbed } from "../schema/embedded.ts";
import { findConversionError } from "../schema/go_convert.ts";
import { getGoSchema } from "../schema/go_schema.ts";
import { DecodeError, formatNonObjectError } from "../schema/normalize_builtin.ts";
import { findTimeError } from "../schema/time.ts";
import { getMetaString } from "../stored.ts";
import {
  type Change,
  storeNewObject,
  trackManagedFields,
  updateStoredObject,
  type WriteHost,
  type WriteRequest,
  type WriteResult,
} from "./write.ts";
import { checkObjectName, checkObjectNamespace, missingNameError } from "./write_rules.ts";
import { ENTRY_STRING_FIELDS } from "../schema/normalize_metadata.ts";

export type PatchType = "json" | "merge" | "strategic" | "apply";

const TYPES: Record<string, PatchType> = {
  "application/json-patch+json": "json",
  "application/merge-patch+json": "merge",
  "application/strategic-merge-patch+json": "strategic",
  "application/apply-patch+yaml": "apply",
};

/** Returns the patch type for a Content-Type header. @throws StatusError 415 if the kind does not support it. */
export function parsePatchType(contentType: string | undefined, kind: ServedKind): PatchType {
  const type = TYPES[mediaType(contentType)];
  if (type && !(type === "strategic" && kind.custom)) return type;
  if (!kind.custom) throw failure(415, "UnsupportedMediaType", "415: Unsupported Media Type", {});
  throw unsupportedMediaType(Object.keys(TYPES).filter((t) => TYPES[t] !== "strategic"));
}

interface PatchResult {
  /** The patched value. A patch can replace the object with an array. */
  value: JsonObject | JsonValue[];
  /** Returns the text to quote in the error message if the result cannot be decoded. */
  format(): string;
}

/** A parsed patch and the paths of its duplicate fields. `run` does not mutate the live object. */
interface ParsedPatch {
  run(live: JsonObject): PatchResult;
  duplicates: string[];
}

/** Parses a JSON, merge or strategic merge patch. @throws StatusError 400, 413 */
export function parsePatch(
  type: Exclude<PatchType, "apply">,
  text: string,
  served: ServedResource,
  validation: FieldValidation,
): ParsedPatch {
  const node = served.kind.custom ? undefined : getGoSchema(served.kind.def, served.version.def);
  if (type === "strategic") {
    const { patch, duplicates } = parseStrategicBody(text);
    const run = (live: JsonObject): PatchResult => {
      const remainingPatch = cloneJson(patch);
      return { value: strategicMerge(cloneJson(live), remainingPatch, node), format: () => goText(remainingPatch) };
    };
    return { run, duplicates };
  }
  const createPatch = (
    change: (object: JsonObject, sorted?: SortedObjects) => JsonObject | JsonValue[],
    duplicates: string[],
  ) => ({
    run: (live: JsonObject): PatchResult => ({
      value: change(cloneJson(live)),
      format() {
        const sorted: SortedObjects = new Set();
        return serializePatched(change(cloneInGoOrder(node, live, sorted) as JsonObject, sorted), sorted);
      },
    }),
    duplicates,
  });
  const strict = validation !== "Ignore";
  if (type === "json") {
    const { ops, duplicates } = parseJsonPatchBody(text, strict);
    return createPatch((object, sorted) => {
      try {
        return jsonPatch(object, ops, sorted);
      } catch (error) {
        if (!(error instanceof PatchError)) throw error;
        throw error.reason === "TooLarge" ? tooLarge(error.message) : unprocessablePatch();
      }
    }, duplicates);
  }
  const { patch, duplicates } = parseMergeBody(text, strict);
  // A merge patch that is an array replaces the entire object.
  return createPatch(
    (object, sorted) => mergePatch(isObject(patch) ? object : undefined, cloneJson(patch), sorted) as typeof patch,
    duplicates,
  );
}

export function patchObject(
  host: WriteHost,
  req: WriteRequest,
  type: Exclude<PatchType, "apply">,
  text: string,
): Promise<WriteResult> {
  const { served } = req;
  let parsedBody: ParsedPatch | undefined;
  return updateStoredObject(host, req, {
    change(live, now): Change {
      // Parse the patch only now, so a missing object is reported before a malformed patch.
      const patch = parsedBody ??= parsePatch(type, text, served, req.query.fieldValidation);
      const { value, format } = patch.run(live);
      if (!isObject(value)) {
        throw invalidPatchError(format(), `${TYPE_META_ERROR_PREFIX}${formatNonObjectError(value)}`);
      }
      const detail = type === "strategic"
        ? checkStrategicResult(served, value)
        : checkPatchedTypeMeta(served, value, format);
      if (detail) throw invalidPatchError(format(), detail);
      if (!served.kind.custom && !value.apiVersion) throw missingNameError(req.name);
      const decoded = decodeObject(served, value, live, (error) => {
        const text = format();
        const inOrder = served.kind.custom || type === "strategic";
        // kube-apiserver reports the first error in the serialized result, whose field order can differ.
        return invalidPatchError(text, inOrder ? error.message : findDecodeError(served, text) ?? error.message);
      });
      const problems = [...patch.duplicates.map((d) => `duplicate field ${goQuote(d)}`), ...decoded.problems];
      // Discard the warnings of an earlier attempt.
      req.warnings.length = 0;
      const strict = applyFieldValidation(problems, req.query.fieldValidation, req.warnings);
      req.explain?.(problems);
      if (strict) throw invalidPatchError(format(), strict);
      checkObjectNamespace(decoded.object, served, req.namespace);
      checkObjectName(decoded.object, req.name);
      return { next: trackManagedFields(req, live, decoded.object, now), mayDropManagedFields: true };
    },
  });
}

function findDecodeError(served: ServedResource, text: string): string | undefined {
  try {
    decodeObject(served, parseJson(text) as JsonObject, undefined, (error) => error);
    return undefined;
  } catch (error) {
    if (error instanceof DecodeError) return error.message;
    throw error;
  }
}

/**
 * Returns the type error in the result of a strategic merge patch, if any. Resets kind and apiVersion, because
 * kube-apiserver ignores changes to them.
 */
function checkStrategicResult(served: ServedResource, value: JsonObject): string | undefined {
  const problem = findConversionError(getGoSchema(served.kind.def, served.version.def), value);
  value.kind = served.kind.def.kind;
  value.apiVersion = served.version.apiVersion;
  return problem;
}

const TYPE_META_ERROR_PREFIX = "couldn't get version/kind; json parse error: ";

/**
 * Returns an error message if a patched object has a missing or invalid kind or apiVersion. For custom resources, a
 * mismatch is left to validation.
 */
function checkPatchedTypeMeta(
  { kind, version }: ServedResource,
  value: JsonObject,
  format: () => string,
): string | undefined {
  // kube-apiserver decodes the serialized result, in which the keys are sorted.
  const problem = findTypeMetaError(value, ["apiVersion", "kind"]);
  if (problem !== undefined) return problem;
  const actualVersion = String(value.apiVersion ?? "");
  if (kind.custom) {
    if (!value.kind) return `Object 'Kind' is missing in '${format()}'`;
    if (value.apiVersion === null) return ".apiVersion accessor error: <nil> is of the type <nil>, expected string";
  }
  if (actualVersion.split("/").length > 2) return `unexpected GroupVersion string: ${actualVersion}`;
  if (kind.custom) return undefined;
  value.kind ||= kind.def.kind;
  if (actualVersion === "" || (actualVersion === version.apiVersion && value.kind === kind.def.kind)) return undefined;
  return `no kind ${goQuote(String(value.kind))} is registered for version ${
    goQuote(actualVersion)
  } in scheme "pkg/runtime/scheme.go:111"`;
}

/** Builds the 422 error for a patch result that cannot be decoded. Like kube-apiserver's, it quotes the result. */
function invalidPatchError(value: string, detail: string) {
  const message = `Invalid value: ${goQuote(value)}: ${detail}`;
  return failure(422, "Invalid", ` "" is invalid: patch: ${message}`, {
    causes: [{ reason: "FieldValueInvalid", message, field: "patch" }],
  });
}

/**
 * Performs a server-side apply. Checks run in kube-apiserver's order: kind, managedFields, field types, conflicts,
 * namespace and name, resourceVersion, and validation.
 * @param authorizeCreate Throws unless the user may create a missing object. Undefined for subresources, which cannot
 * create objects.
 */
export function handleApply(
  host: WriteHost,
  req: WriteRequest,
  text: string,
  authorizeCreate: (() => Promise<void>) | undefined,
): Promise<WriteResult> {
  const { served } = req;
  let parsedBody: { config: JsonObject; duplicates: string[] } | undefined;
  const merge = (live: JsonObject | undefined, now: string): JsonObject => {
    // Parse the body only now, so a missing object is reported before a malformed body.
    const { config, duplicates } = parsedBody ??= parseApplyConfig(served, text);
    const object = mergeConfig(req, live, config, now);
    normalizeApplyResult(served, object, live, config);
    req.warnings.length = 0;
    if (duplicates.length && req.query.fieldValidation === "Strict") {
      const list = duplicates.map((d) => `\n  ${d}`).join("");
      throw badRequest(
        `error strict decoding YAML: error converting YAML to JSON: yaml: unmarshal errors:${list}`,
      );
    }
    if (req.query.fieldValidation === "Warn") { for (const text of duplicates) req.warnings.push(text); }
    const uid = live ? "" : getMetaString(config, "uid");
    if (uid) {
      throw conflict(
        served.kind.gr,
        req.name,
        `uid mismatch: the provided object specified uid ${uid}, and no existing object was found`,
      );
    }
    // Check the merged object, because the body may omit the name of an existing object.
    checkObjectNamespace(object, served, req.namespace);
    checkObjectName(object, req.name);
    return object;
  };
  return updateStoredObject(host, req, {
    change: (live, now): Change => ({ next: merge(live, now), mayDropManagedFields: false }),
    readOnly: true,
    ...(authorizeCreate
      ? {
        async create(): Promise<WriteResult> {
          await authorizeCreate();
          const object = merge(undefined, rfc3339(host.clock.now()));
          return await storeNewObject(host, req, object, "apply");
        },
      }
      : {}),
  });
}

function parseApplyConfig(served: ServedResource, text: string): { config: JsonObject; duplicates: string[] } {
  const parsedBody = parseApplyBody(text);
  checkType(parsedBody.config, served.version.apiVersion, served.kind.def.kind);
  if (hasManagedFields(parsedBody.config)) throw badRequest("metadata.managedFields must be nil");
  return parsedBody;
}

function checkType(config: JsonObject, apiVersion: string, kind: string): void {
  const actualVersion = asString(config.apiVersion);
  const actualKind = asString(config.kind);
  if (actualVersion === apiVersion && actualKind === kind) return;
  const groupVersion = actualVersion.includes("/") ? actualVersion : `/${actualVersion}`;
  throw badRequest(`invalid object type: ${groupVersion}, Kind=${actualKind}`);
}

/** Reports whether the configuration has well-formed managedFields. Malformed entries are rejected later. */
function hasManagedFields(config: JsonObject): boolean {
  const meta = config.metadata;
  return isObject(meta) && Object.hasOwn(meta, "managedFields") && Array.isArray(meta.managedFields) &&
    meta.managedFields.every((entry) =>
      isObject(entry) && ENTRY_STRING_FIELDS.every((key) => isOptionalString(entry[key])) && isOptionalTime(entry.time)
    );
}

function isOptionalString(value: JsonValue | undefined): boolean {
  return value === undefined || value === null || typeof value === "string";
}

function isOptionalTime(value: JsonValue | undefined): boolean {
  return typeof value !== "string" || findTimeError(value) === undefined;
}

function mergeConfig(req: WriteRequest, live: JsonObject | undefined, config: JsonObject, now: string): JsonObject {
  try {
    return applyPatch({
      kind: req.served.kind.info,
      apiVersion: req.served.version.apiVersion,
      subresource: req.subresource,
      live: live as Obj | undefined,
      config: config as Obj,
      manager: req.query.fieldManager,
      force: req.query.force,
      now,
      // Cached values are already defaulted and pruned, so they can be shared. Embedded resources are the exception,
      // because they are normalized again in place.
      shareFrozen: req.served.kind.custom && !mayEmbed(req.served.version.node),
    }).object as JsonObject;
  } catch (error) {
    if (error instanceof TypedError) {
      req.explain?.(error.errors.map((e) => `${e.field}: ${e.message}`));
      throw badRequest(
        error.message,
        error.errors.map((e) => ({ reason: "FieldValueInvalid", message: e.message, field: e.field })),
      );
    }
    if (error instanceof ConflictError) {
      throw failure(409, "Conflict", error.message, {
        causes: error.causes.map((c) => ({ reason: "FieldManagerConflict", message: c.message, field: c.field })),
      });
    }
    throw error;
  }
}
