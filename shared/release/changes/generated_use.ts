/** Protects a generated ConfigMap or Secret while another Release has deployed its name. @module */
import { Buffer } from "node:buffer";
import { activeRender, type Release } from "../../api/mod.ts";
import { stringifyJson } from "../../base/json/mod.ts";
import type { Denial } from "../../cluster/deletion/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { listGeneratedReferences, readObjectData, removeHashSuffix } from "../../render/inputs/mod.ts";
import type { ManagedEntry } from "../../status/inventory/mod.ts";
import { loadStoredObjects } from "../../hub/mod.ts";
import { isDeletedOrRetired } from "../common/mod.ts";
import type { Uses } from "../context.ts";

/**
 * Denies the deletion while a Release with `useName` may need the object. The check of running pods is not enough, because
 * it misses CronJobs, workloads without replicas, custom resources and the target of an automatic rollback.
 */
export async function checkGeneratedUse(
  { release, peers, client }: Uses<"release" | "peers" | "client">,
  { group, kind, namespace, name }: ManagedEntry,
): Promise<Denial | undefined> {
  if (group !== "" || (kind !== "ConfigMap" && kind !== "Secret")) return undefined;
  for (const reader of peers.listAll(release)) {
    const isReader = listGeneratedReferences(reader).some((from) =>
      from.useName && from.generatedBy === release.metadata.name && from.kind === kind &&
      from.clusterNamespace === namespace && from.name === removeHashSuffix(name)
    );
    if (!isReader || isDeletedOrRetired(reader)) continue;
    const title = `Release ${reader.metadata.name}`;
    if (reader.status?.observedSince) return { kind: "hold", reason: `the observed objects of ${title} may use it` };
    for (const renderRef of listDeployedRenders(reader)) {
      const objects = await loadStoredObjects(renderRef, reader, client);
      if (objects?.some((object) => mentions(object, name))) return { kind: "hold", reason: `${title} uses it` };
    }
  }
  return undefined;
}

/** Lists the Renders since the last successful rollout, because parts of each may still be deployed. */
function listDeployedRenders({ status }: Release): Set<string> {
  const history = status?.history ?? [];
  const rollouts = history.slice(Math.max(0, history.findLastIndex(({ result }) => result === "Succeeded")));
  return new Set([status, activeRender(status), ...rollouts].flatMap((row) => row?.renderRef ?? []));
}

function mentions(object: Unstructured, name: string): boolean {
  const decoded = object.kind === "Secret" ? [...readObjectData(object, true).entries.values()] : [];
  return stringifyJson(object).includes(name) || decoded.some((bytes) => Buffer.from(bytes).includes(name));
}
