/** Finds the stale objects whose deletion makes room in a ResourceQuota. @module */
import { type ClusterReader, unlessForbidden } from "../../../../shared/cluster/deletion/mod.ts";
import { parseQuantity } from "../../../../shared/cluster/drift/mod.ts";
import { parseKubeMessage, type Resource, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { builtinResource } from "../../../../shared/api/mod.ts";
import { getField, getItems } from "../../../../shared/base/json_fields/mod.ts";

const QUOTAS: Resource = builtinResource("", "resourcequotas", "ResourceQuota");

interface QuotaRejection {
  message: string;
  namespace: string;
  /** How many such requests have to fit. */
  copies: number;
  /** For each stale object, what the quota counts for it: the object itself, or its pods. */
  consumers: ReadonlyMap<Unstructured, readonly Unstructured[]>;
  /** Pods that still count, but are already being deleted. */
  terminating?: readonly Unstructured[];
}

/** Returns just enough stale objects to make room, or none if the request would not fit even without all of them. */
export async function findQuotaBlockers(
  { message, namespace, copies, consumers, terminating = [] }: QuotaRejection,
  reader: ClusterReader,
): Promise<Unstructured[]> {
  const [name, ...lists] = parseKubeMessage(message, "QuotaExceeded");
  if (!name || lists.includes(undefined)) return [];
  const [requested, used, hard] = lists.map((list) =>
    Object.fromEntries(list!.split(",").map((pair) => pair.split("=")))
  );
  // Prefer the quota's current status, because the figures in the message may be outdated.
  const status = await unlessForbidden(reader.get(QUOTAS, name, namespace).then((quota) => quota?.status ?? {})) ??
    { used, hard };
  const freed = [...terminating];
  const blockers: Unstructured[] = [];
  const exceeded = () =>
    Object.keys(requested).filter((resource) => {
      const limit = parseQuantity(getField(status, "hard", resource));
      const needed = parseAmount(requested[resource]) * BigInt(copies) +
        parseAmount(getField(status, "used", resource));
      return limit !== undefined && needed - totalUsage(freed, resource) > limit;
    });
  for (const [object, counted] of consumers) {
    if (object.metadata.namespace !== namespace || !exceeded().some((resource) => totalUsage(counted, resource) > 0n)) {
      continue;
    }
    blockers.push(object);
    freed.push(...counted);
  }
  return exceeded().length === 0 ? blockers : [];
}

function totalUsage(objects: readonly Unstructured[], resource: string): bigint {
  return sum(objects.map((object) => getUsage(object, resource)));
}

/** Returns how much of a quota resource an object of the rejected kind uses. */
function getUsage({ kind, spec }: Unstructured, resource: string): bigint {
  if (resource === "services.nodeports") {
    return parseAmount(getItems(spec, "ports").filter((port) => port.nodePort).length);
  }
  if (resource === "services.loadbalancers") return parseAmount(Number(getField(spec, "type") === "LoadBalancer"));
  if (resource.endsWith("requests.storage")) return parseAmount(getField(spec, "resources", "requests", "storage"));
  if (kind !== "Pod" || resource.endsWith("pods")) return parseAmount(1);
  const [, section = "requests", name = ""] = /^(?:(requests|limits)\.)?(.*)$/.exec(resource)!;
  const getContainerUsage = (container: unknown) => parseAmount(getField(container, "resources", section, name));
  const init = getItems(spec, "initContainers");
  const sidecars = init.filter((c) => c.restartPolicy === "Always");
  const running = sum([...getItems(spec, "containers"), ...sidecars].map(getContainerUsage));
  return init.map(getContainerUsage).reduce((a, b) => a > b ? a : b, running);
}

function parseAmount(quantity: unknown): bigint {
  return parseQuantity(quantity) ?? 0n;
}

function sum(amounts: readonly bigint[]): bigint {
  return amounts.reduce((a, b) => a + b, 0n);
}
