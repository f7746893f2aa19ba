/** Implements the scale subresource, which exposes an object's replica counts as an autoscaling/v1 Scale. @module */
import { asArray, asRecord, valueAt } from "../../../shared/base/json_fields/mod.ts";
import {
  cloneJson,
  isObject,
  type JsonObject,
  type JsonValue,
  setKey,
  stringifyJson,
} from "../../../shared/base/json/mod.ts";
import { decodeObject } from "./decode.ts";
import { parseApplyBody, parseJsonBody } from "../codec/body.ts";
import { badRequest, failure, internal } from "../errors.ts";
import { GoJsonError } from "../codec/go_json.ts";
import { handleApply, parsePatch, type PatchType } from "./patch.ts";
import { formatNonObjectError } from "../schema/normalize_builtin.ts";
import type { ServedResource } from "../registry.ts";
import { ensureMetadata, getMetaString } from "../stored.ts";
import {
  type Change,
  trackManagedFields,
  updateStoredObject,
  type WriteHost,
  type WriteRequest,
  type WriteResult,
} from "./write.ts";
import { checkObjectName } from "./write_rules.ts";

type Paths = NonNullable<ServedResource["version"]["def"]["scale"]>;

function setAt(object: JsonObject, path: string, value: JsonValue): void {
  const keys = path.split(".").filter(Boolean);
  let current = object;
  for (const key of keys.slice(0, -1)) {
    const next = Object.hasOwn(current, key) ? current[key] : undefined;
    const inner = asRecord(next);
    if (next !== inner) setKey(current, key, inner);
    current = inner;
  }
  setKey(current, keys.at(-1)!, value);
}

function buildScale(paths: Paths, object: JsonObject): JsonObject {
  const meta = ensureMetadata(object);
  const metadata: JsonObject = {};
  for (const key of ["name", "namespace", "uid", "resourceVersion", "creationTimestamp"]) {
    if (meta[key] !== undefined) metadata[key] = meta[key];
  }
  const selector = paths.labelSelectorPath ? valueAt(object, paths.labelSelectorPath) : undefined;
  const replicas = Number(valueAt(object, paths.specReplicasPath) ?? 0);
  return {
    kind: "Scale",
    apiVersion: "autoscaling/v1",
    metadata,
    spec: replicas === 0 ? {} : { replicas },
    status: {
      replicas: Number(valueAt(object, paths.statusReplicasPath) ?? 0),
      ...(selector === undefined ? {} : { selector: formatSelector(selector) }),
    },
  };
}

function formatSelector(selector: JsonValue): string {
  if (typeof selector === "string") return selector;
  if (!isObject(selector)) return "";
  const labels = asRecord(selector.matchLabels);
  return Object.keys(labels).sort().map((k) => `${k}=${String(labels[k])}`).join(",");
}

/** Returns the Scale of an object. @throws StatusError 500 if the replicas field is unset, as in kube-apiserver. */
export function getScale(served: ServedResource, object: JsonObject): JsonObject {
  const paths = served.version.def.scale!;
  if (valueAt(object, paths.specReplicasPath) === undefined) {
    throw internal(`the spec replicas field ${JSON.stringify(paths.specReplicasPath)} does not exist`);
  }
  return buildScale(paths, object);
}

/** Updates the replica count through the scale subresource. `type` is undefined for a PUT. */
export async function writeScale(
  host: WriteHost,
  req: WriteRequest,
  type: PatchType | undefined,
  text: string,
): Promise<JsonObject> {
  const { served } = req;
  const paths = served.version.def.scale!;
  if (type === "apply") return buildScale(paths, (await applyScale(host, req, paths, text)).object);
  const patch = type ? parsePatch(type, text, served, req.query.fieldValidation) : undefined;
  const put = patch ? undefined : parseScale(text);
  const written = await updateStoredObject(host, req, {
    change(live, now): Change {
      const scale = patch ? patch.run(buildScale(paths, live)).value : put!;
      if (!isObject(scale)) {
        throw badRequest(`couldn't get version/kind; json parse error: ${formatNonObjectError(scale)}`);
      }
      checkObjectName(scale, req.name);
      const replicas = isObject(scale.spec) ? scale.spec.replicas ?? 0 : 0;
      if (!Number.isSafeInteger(replicas)) {
        throw badRequest("json: cannot unmarshal value into Go struct field ScaleSpec.spec.replicas of type int32");
      }
      const next = cloneJson(live);
      setAt(next, paths.specReplicasPath, replicas);
      const version = getMetaString(scale, "resourceVersion");
      if (version !== "") ensureMetadata(next).resourceVersion = version;
      const decoded = decodeObject(served, next, live, (error) => badRequest(error.message));
      // kube-apiserver records a scale write only if the field already has a manager, and omits the timestamp.
      const tracked = isOwned(live, paths.specReplicasPath)
        ? withoutTime(trackManagedFields(req, live, decoded.object, now), req.manager)
        : decoded.object;
      return { next: tracked, mayDropManagedFields: true };
    },
  });
  return buildScale(paths, written.object);
}

/** Reports whether any field manager owns the field at `path`. */
function isOwned(object: JsonObject, path: string): boolean {
  const fieldPath = path.split(".").filter(Boolean).map((key) => `f:${key}`).join(".");
  const entries = asArray(ensureMetadata(object).managedFields);
  return entries.some((entry) => valueAt(entry, `fieldsV1.${fieldPath}`) !== undefined);
}

function withoutTime(object: JsonObject, manager: string): JsonObject {
  const entries = ensureMetadata(object).managedFields;
  for (const entry of asArray(entries)) {
    if (isObject(entry) && entry.subresource === "scale" && entry.manager === manager) delete entry.time;
  }
  return object;
}

function parseScale(text: string): JsonObject {
  try {
    const { value } = parseJsonBody(text);
    if (isObject(value) && value.kind === "Scale") return value;
  } catch (error) {
    if (!(error instanceof GoJsonError)) throw error;
    throw badRequest(`couldn't get version/kind; json parse error: ${error.message}`);
  }
  throw badRequest("the body of a scale request must be a Scale of autoscaling/v1");
}

/** Performs a server-side apply of a Scale. As in kube-apiserver, this fails for custom resources. */
function applyScale(host: WriteHost, req: WriteRequest, paths: Paths, text: string): Promise<WriteResult> {
  const { served, name } = req;
  const { config } = parseApplyBody(text);
  if (config.apiVersion !== "autoscaling/v1" || config.kind !== "Scale") {
    throw badRequest("invalid object type: the body must be a Scale of autoscaling/v1");
  }
  if (served.kind.custom) {
    throw failure(
      500,
      "",
      `failed to convert new object (/${name}; autoscaling/v1, Kind=Scale) to proper version: request to convert CR to an invalid group/version: autoscaling/v1`,
    );
  }
  const replicas = isObject(config.spec) ? config.spec.replicas : undefined;
  const body: JsonObject = { apiVersion: served.version.apiVersion, kind: served.kind.def.kind, metadata: { name } };
  if (replicas !== undefined) setAt(body, paths.specReplicasPath, replicas);
  return handleApply(host, req, stringifyJson(body), undefined);
}
