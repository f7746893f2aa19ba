/** Reads what has been applied to a cluster, without the defaults that Kubernetes adds. @module */
import type { JsonObject, JsonValue } from "../../../shared/base/json/mod.ts";
import { asArray, asRecord } from "../../../shared/base/json_fields/mod.ts";
import { ignoreNotFound, type KubeClient, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { listResources } from "../cluster/leftovers.ts";
import { getId } from "./cases.ts";
import { isToolObject, readContent } from "./content.ts";

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
/** Flux adds these fields as empty maps, which `managedFields` cannot tell from a value that is owned as a whole. */
const ADDED_EMPTY = ["spec", "strategy", "updateStrategy"];
/** Kubernetes creates and removes these at any time. */
const SYSTEM_KINDS = ["Endpoints", "Lease", "APIService", "FlowSchema", "PriorityLevelConfiguration"];
const SYSTEM_OBJECTS = /^(ServiceAccount \S+\/default|ConfigMap \S+\/kube-root-ca\.crt)$|^\S+ (kube-|system:)/;

/** Returns the objects by ID, without those that Kubernetes derives from others, and without Helm's records. */
export async function listObjects(client: KubeClient): Promise<Map<string, Unstructured>> {
  const resources = (await listResources(client)).filter(({ kind }) => !SYSTEM_KINDS.includes(kind));
  const lists = await Promise.all(resources.map(async (resource) => {
    const { group, version, kind } = resource;
    const { items = [] } = await ignoreNotFound(client.list<Unstructured>(resource)) ?? {};
    return items.map((item): Unstructured => ({ ...item, kind, apiVersion: group ? `${group}/${version}` : version }));
  }));
  const isDerived = (object: Unstructured): boolean =>
    object.type === "helm.sh/release.v1" || SYSTEM_OBJECTS.test(getId(object)) ||
    Boolean(object.metadata.ownerReferences?.length) && !isToolObject(object);
  return new Map(lists.flat().filter((object) => !isDerived(object)).map((object) => [getId(object), object]));
}

export function readAppliedContent(object: Unstructured): JsonObject {
  if (isToolObject(object)) return {};
  const { annotations, managedFields = [] } = object.metadata;
  const applied = managedFields.find(({ operation, subresource }) => operation === "Apply" && !subresource);
  const fields = applied
    ? selectFields(object as JsonObject, asRecord(applied.fieldsV1))
    : JSON.parse(annotations?.[LAST_APPLIED] ?? "{}");
  return readContent({ ...fields, apiVersion: object.apiVersion });
}

/** Returns the part of a value that a `fieldsV1` set names. */
function selectFields(value: JsonValue, fields: JsonObject): JsonValue {
  const keys = Object.keys(fields).filter((key) => key !== ".");
  if (keys.length === 0) return value;
  if (!Array.isArray(value)) {
    const own = Object.entries(asRecord(value)).filter(([name]) =>
      `f:${name}` in fields && !(ADDED_EMPTY.includes(name) && Object.keys(asRecord(fields[`f:${name}`])).length === 0)
    );
    return Object.fromEntries(own.map(([name, item]) => [name, selectFields(item!, asRecord(fields[`f:${name}`]))]));
  }
  return asArray(value).flatMap((item) => {
    const key = keys.find((key) => {
      const wanted = JSON.parse(key.slice(2));
      return key.startsWith("k:")
        ? Object.keys(wanted).every((name) => asRecord(item)[name] === wanted[name])
        : item === wanted;
    });
    return key ? [selectFields(item, asRecord(fields[key]))] : [];
  });
}
