/**
 * Reconciles the built-in RBAC objects at startup, as kube-apiserver does. Removed rules and subjects are restored,
 * additions are preserved, and objects annotated with `autoupdate: "false"` are skipped.
 * @module
 */
import { getObject, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, parseJson, stringifyJson } from "../../../shared/base/json/mod.ts";
import type { ApiHandler } from "../../generic/mod.ts";
import { sendLoopback } from "../../serving/mod.ts";
import { AUTOUPDATE, bootstrapPolicy } from "./bootstrap.ts";
import { findMissingRules } from "./covers.ts";
import { parseRules, RBAC_GROUP, ruleToJson } from "./model.ts";

/** Maximum attempts per object when writes conflict with another API server. */
const MAX_ATTEMPTS = 5;

/** Creates or updates all built-in RBAC objects. @throws Error if a write is rejected */
export async function writeBootstrapPolicy(api: ApiHandler, systemNamespace?: string): Promise<void> {
  await Promise.all(bootstrapPolicy(systemNamespace).map((desired) => reconcile(api, desired)));
}

async function reconcile(api: ApiHandler, desired: JsonObject): Promise<void> {
  const collection = collectionPath(desired);
  const meta = desired["metadata"] as { name: string };
  const path = `${collection}/${encodeURIComponent(meta.name)}`;
  for (let attempt = 1;; attempt++) {
    const found = await send(api, "GET", path);
    let response: ApiResponse;
    if (found.status === 404) response = await send(api, "POST", collection, desired);
    else if (found.status === 200) {
      const next = mergeDefaults(found.body, desired);
      if (next === undefined) return;
      if (next === "replace") {
        // A binding's roleRef is immutable, so the binding has to be recreated.
        await send(api, "DELETE", path);
        continue;
      }
      response = await send(api, "PUT", path, next);
    } else response = found;
    if (response.status === 200 || response.status === 201) return;
    // Another API server that shares the storage wrote the object first.
    if (response.status === 409 && attempt < MAX_ATTEMPTS) continue;
    throw new Error(
      `Cannot write ${desired["kind"]} "${meta.name}": the server returned ${response.status} ${
        String(response.body["message"])
      }`,
    );
  }
}

/** Adds missing defaults to `live`. Returns undefined if none are missing, or "replace" if the roleRef differs. */
function mergeDefaults(live: JsonObject, desired: JsonObject): JsonObject | "replace" | undefined {
  const meta = getObject(live, "metadata");
  const desiredMeta = getObject(desired, "metadata");
  if (getObject(meta, "annotations")[AUTOUPDATE] === "false" || desired["kind"] === "ServiceAccount") {
    return undefined;
  }
  const next: JsonObject = { ...live, metadata: { ...meta } };
  let changed = false;
  for (const field of ["labels", "annotations"]) {
    const actual = getObject(meta, field);
    const expected = getObject(desiredMeta, field);
    if (Object.entries(expected).every(([key, value]) => Object.hasOwn(actual, key) && actual[key] === value)) continue;
    (next["metadata"] as JsonObject)[field] = { ...actual, ...expected };
    changed = true;
  }
  if (desired["roleRef"] !== undefined) {
    const actual = getObject(live, "roleRef");
    const expected = getObject(desired, "roleRef");
    if (actual["kind"] !== expected["kind"] || actual["name"] !== expected["name"]) return "replace";
    const missing = missingItems(live["subjects"], desired["subjects"], ["kind", "name", "namespace"]);
    if (missing.length > 0) next["subjects"] = [...objectItems(live["subjects"]), ...missing];
    return changed || missing.length > 0 ? next : undefined;
  }
  if (desired["aggregationRule"] !== undefined) {
    const selectors = (object: JsonObject) => objectItems(getObject(object, "aggregationRule")["clusterRoleSelectors"]);
    const actual = selectors(live).map((s) => stringifyJson(s));
    const missing = selectors(desired).filter((s) => !actual.includes(stringifyJson(s)));
    if (missing.length > 0) next["aggregationRule"] = { clusterRoleSelectors: [...selectors(live), ...missing] };
    return changed || missing.length > 0 ? next : undefined;
  }
  const missing = findMissingRules(parseRules(live), parseRules(desired));
  if (missing.length > 0) next["rules"] = [...objectItems(live["rules"]), ...missing.map(ruleToJson)];
  return changed || missing.length > 0 ? next : undefined;
}

function missingItems(actual: unknown, expected: unknown, fields: readonly string[]): JsonObject[] {
  const key = (object: JsonObject) => JSON.stringify(fields.map((f) => object[f] ?? ""));
  const existing = new Set(objectItems(actual).map(key));
  return objectItems(expected).filter((item) => !existing.has(key(item)));
}

function collectionPath(object: JsonObject): string {
  const plural = `${String(object["kind"]).toLowerCase()}s`;
  const { namespace } = object["metadata"] as { namespace?: string };
  const scope = namespace ? `/namespaces/${namespace}` : "";
  return object["apiVersion"] === "v1" ? `/api/v1${scope}/${plural}` : `/apis/${RBAC_GROUP}/v1${scope}/${plural}`;
}

interface ApiResponse {
  status: number;
  body: JsonObject;
}

async function send(api: ApiHandler, method: string, path: string, object?: JsonObject): Promise<ApiResponse> {
  const { status, body } = await sendLoopback(api, method, path, object);
  const value = typeof body === "string" ? parseJson(body) : {};
  return { status, body: isObject(value) ? value : {} };
}
