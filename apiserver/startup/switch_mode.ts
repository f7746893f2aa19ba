/**
 * Prepares a store that was last used in the other mode. The built-in objects that Convoy's objects depend on then come from
 * another server, and their absence must not change or delete an application.
 * @module
 */
import { CONFIG_MAPS, GROUP, SECRETS, SYSTEM_NAMESPACE } from "../../shared/api/mod.ts";
import { getObject, objectItems } from "../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue, parseJson } from "../../shared/base/json/mod.ts";
import type { Logger } from "../../shared/base/runtime/mod.ts";
import { parseApiVersion, type Resource } from "../../shared/kube/client/mod.ts";
import type { Aggregation } from "../aggregated/mod.ts";
import { type ApiHandler, editStored, type KindDefinition } from "../generic/mod.ts";
import { sendLoopback } from "../serving/mod.ts";
import { AGGREGATED_KEY, scan, type Storage, StorageConflict } from "../storage/mod.ts";

/** This ConfigMap is stored while the store is used in aggregated mode. */
const MARKER = {
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { namespace: SYSTEM_NAMESPACE, name: "convoy-aggregated" },
};

interface SwitchOptions {
  storage: Storage;
  /** The server, which must not have handled a request yet, because that starts its garbage collector. */
  api: ApiHandler;
  /** The kinds of standalone mode. */
  kinds: readonly KindDefinition[];
  /** Undefined in standalone mode. */
  aggregation: Pick<Aggregation, "read"> | undefined;
  logger: Logger;
}

/** Does nothing unless the mode has changed. An interrupted switch is repeated at the next start. */
export async function switchMode(options: SwitchOptions): Promise<void> {
  const { storage, api, aggregation, logger } = options;
  const marker = await storage.get(AGGREGATED_KEY);
  if (Boolean(marker) === Boolean(aggregation)) return;
  const keys: string[] = [];
  await scan(storage, `/${GROUP}/`, ({ key }) => void keys.push(key), () => {}, { needsValue: () => false });
  const namespaces = Map.groupBy(
    keys.filter((key) => !key.startsWith(`/${GROUP}/renders/`)),
    (key) => key.split("/").slice(3, -1).join(),
  );
  for (const [namespace, members] of namespaces) {
    const missing = new Set<string>();
    for (const key of members) {
      await editStored(storage, key, (object) => dropBuiltinOwners(object, options.kinds));
      const { spec } = parseJson((await storage.get(key))?.value ?? "{}") as JsonObject;
      for (const { resource, name } of findOptionalInputs(spec)) {
        const stored = await storage.get(`/core/${resource.plural}/${namespace}/${name}`);
        // A standalone server cannot determine whether the host had the input.
        const isMissing = aggregation ? stored && !await aggregation.read(resource, { namespace, name }) : !stored;
        if (isMissing) missing.add(`${resource.kind} ${name}`);
      }
    }
    if (missing.size === 0) continue;
    for (const key of members) if (key.startsWith(`/${GROUP}/clusters/`)) await editStored(storage, key, suspend);
    logger.error(
      "Suspended the Clusters of a namespace whose optional inputs (ConfigMaps or Secrets) are missing after the switch between standalone and aggregated mode. Create the missing objects, then unset spec.suspend of the Clusters",
      undefined,
      { namespace, missing: [...missing].join(", ") },
    );
  }
  // Cluster-scoped objects are grouped under the empty name.
  namespaces.delete("");
  for (const name of aggregation ? [] : namespaces.keys()) {
    const { status } = await sendLoopback(api, "POST", "/api/v1/namespaces", { metadata: { name } });
    if (status !== 201 && status !== 409) {
      throw new Error(`Cannot create the namespace "${name}": the API responded with ${status}`);
    }
  }
  try {
    await (marker
      ? storage.delete(AGGREGATED_KEY, marker.revision)
      : storage.create(AGGREGATED_KEY, JSON.stringify(MARKER)));
  } catch (error) {
    // Another replica has completed the switch.
    if (!(error instanceof StorageConflict)) throw error;
  }
}

/** The other server has no owner with the same UID, so its garbage collector would delete the object. */
function dropBuiltinOwners(object: JsonObject, kinds: readonly KindDefinition[]): boolean {
  const metadata = getObject(object, "metadata");
  const owners = objectItems(metadata.ownerReferences);
  const remaining = owners.filter((owner) => {
    const { group } = parseApiVersion(String(owner.apiVersion));
    return group === GROUP || !kinds.some((kind) => kind.group === group && kind.kind === owner.kind);
  });
  if (remaining.length > 0) metadata.ownerReferences = remaining;
  else delete metadata.ownerReferences;
  return remaining.length < owners.length;
}

/** A missing required input blocks a Release, but a missing optional one would change what it renders. */
function findOptionalInputs(value: JsonValue | undefined): { resource: Resource; name: string }[] {
  if (Array.isArray(value)) return value.flatMap(findOptionalInputs);
  if (!isObject(value)) return [];
  if (value.optional === true && typeof value.name === "string") {
    return [{ resource: value.kind === "Secret" ? SECRETS : CONFIG_MAPS, name: value.name }];
  }
  return Object.entries(value).flatMap(([field, child]) => field === "values" ? [] : findOptionalInputs(child));
}

function suspend(cluster: JsonObject): void {
  const metadata = getObject(cluster, "metadata");
  getObject(cluster, "spec").suspend = true;
  metadata.generation = Number(metadata.generation) + 1;
}
