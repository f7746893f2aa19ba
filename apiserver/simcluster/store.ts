/** Object access for simulated controllers, which read from storage directly and write through the API. @module */
import { type ApiStatus, failure, type Resource } from "../../shared/kube/client/mod.ts";
import { equalJson, isObject, type JsonObject, parseJson, stringifyJson } from "../../shared/base/json/mod.ts";
import { getObject } from "../../shared/base/json_fields/mod.ts";
import type { ApiHandler, UserInfo } from "../generic/mod.ts";
import type { Storage, StoredValue } from "../storage/mod.ts";
import { getName, getNamespace } from "./controllers/fields.ts";
import type { SimStore } from "./controllers/mod.ts";

const CONTROLLER: UserInfo = { name: "system:kube-controller-manager", groups: ["system:masters"] };
const MANAGER = "kube-controller-manager";

export function storagePrefix(resource: Resource): string {
  return `/${resource.group || "core"}/${resource.plural}/`;
}

export function storageKey(resource: Resource, namespace: string, name: string): string {
  return resource.namespaced ? `${storagePrefix(resource)}${namespace}/${name}` : storagePrefix(resource) + name;
}

export function parseStored(stored: StoredValue): JsonObject {
  const object = parseJson(stored.value) as JsonObject;
  getObject(object, "metadata")["resourceVersion"] = String(stored.revision);
  return object;
}

function buildPath(resource: Resource, namespace: string, name = "", subresource = ""): string {
  const root = resource.group ? `/apis/${resource.group}/${resource.version}` : `/api/${resource.version}`;
  const scope = resource.namespaced ? `/namespaces/${namespace}` : "";
  return `${root}${scope}/${resource.plural}${name ? `/${name}` : ""}${subresource ? `/${subresource}` : ""}`;
}

export function createSimStore(handler: ApiHandler, storage: Storage): SimStore {
  const send = async (method: string, path: string, body?: JsonObject): Promise<ApiStatus | undefined> => {
    const response = await handler.handle({
      method,
      path: method === "DELETE" ? path : `${path}?fieldManager=${MANAGER}`,
      headers: { "content-type": "application/json", accept: "application/json" },
      ...(body ? { body: stringifyJson(body) } : {}),
      user: CONTROLLER,
    });
    if (response.status < 300) return undefined;
    const text = typeof response.body === "string" ? response.body : "{}";
    return parseJson(text) as unknown as ApiStatus;
  };
  /** Throws an API error unless its code is one of the tolerated ones, which result from races with other writers. */
  const throwUnless = (status: ApiStatus | undefined, ...tolerated: number[]): void => {
    if (!status || tolerated.includes(status.code)) return;
    throw failure(status.code, status.reason ?? "", status.message ?? "");
  };
  return {
    async get(resource, namespace, name) {
      const stored = await storage.get(storageKey(resource, namespace, name));
      return stored && parseStored(stored);
    },
    async list(resource, namespace) {
      const prefix = namespace && resource.namespaced
        ? `${storagePrefix(resource)}${namespace}/`
        : storagePrefix(resource);
      return (await storage.list(prefix)).items.map(parseStored);
    },
    async create(resource, object) {
      const namespace = getNamespace(object);
      if (await storage.get(storageKey(resource, namespace, getName(object)))) return;
      throwUnless(await send("POST", buildPath(resource, namespace), object), 409);
    },
    async update(resource, object) {
      throwUnless(await send("PUT", buildPath(resource, getNamespace(object), getName(object)), object), 404, 409);
    },
    async writeStatus(resource, object, status) {
      if (equalJson(omitNulls(getObject(object, "status")), omitNulls(status))) return;
      const path = buildPath(resource, getNamespace(object), getName(object), "status");
      throwUnless(await send("PUT", path, { ...object, status }), 404, 409);
    },
    async remove(resource, namespace, name) {
      throwUnless(await send("DELETE", buildPath(resource, namespace, name)), 404);
    },
  };
}

function omitNulls(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(omitNulls);
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).filter(([, v]) => v !== null).map(([k, v]) => [k, omitNulls(v)]));
}
