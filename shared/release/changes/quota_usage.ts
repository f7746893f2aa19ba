/** Reads the rejection by a ResourceQuota, and counts objects as the quota does. @module */
import { parseQuantity } from "../../cluster/drift/mod.ts";
import { getField, getItems } from "../../base/json_fields/mod.ts";
import { parseKubeMessage, type Unstructured } from "../../kube/client/mod.ts";

/** The quantities are by resource, and cover only those that are exceeded. */
type ExceededQuota = { name: string } & Record<"requested" | "used" | "hard", Record<string, string>>;

export function parseExceededQuota(message: string): ExceededQuota | undefined {
  const [name, ...lists] = parseKubeMessage(message, "QuotaExceeded");
  if (!name || lists.includes(undefined)) return undefined;
  const [requested, used, hard] = lists.map((list) =>
    Object.fromEntries(list!.split(",").map((pair) => pair.split("=")))
  );
  return { name, requested, used, hard };
}

export function totalUsage(objects: readonly Unstructured[], resource: string): bigint {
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

export function parseAmount(quantity: unknown): bigint {
  return parseQuantity(quantity) ?? 0n;
}

function sum(amounts: readonly bigint[]): bigint {
  return amounts.reduce((a, b) => a + b, 0n);
}
