/** Reads the rejection by a ResourceQuota, and counts objects as the quota does. @module */
import { parseQuantity } from "../../cluster/drift/mod.ts";
import { getField, getItems } from "../../base/json_fields/mod.ts";
import { parseKubeMessage, type Resource, type Unstructured } from "../../kube/client/mod.ts";
import { builtinResource, matchesLabels } from "../../api/mod.ts";

export const QUOTAS: Resource = builtinResource("", "resourcequotas", "ResourceQuota");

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

/** Whether objects of this kind use the quota resource. */
export function countsKind(resource: string, { group, plural }: Resource): boolean {
  if (resource.startsWith("count/")) return resource === `count/${plural}${group && `.${group}`}`;
  if (group) return false;
  if (/(requests\.storage|persistentvolumeclaims)$/.test(resource)) return plural === "persistentvolumeclaims";
  if (/^(requests\.|limits\.|hugepages-|cpu$|memory$|ephemeral-storage$)/.test(resource)) return plural === "pods";
  return resource.split(".")[0] === plural;
}

/** Whether the object has all scopes of the quota. */
export function isInScope(quota: Unstructured, object: Unstructured): boolean {
  const scopes = (getField(quota.spec, "scopes") ?? []) as string[];
  const matchExpressions = [
    ...scopes.map((key) => ({ key, operator: "Exists" })),
    ...getItems(quota.spec, "scopeSelector", "matchExpressions").map((one) => ({ ...one, key: one.scopeName })),
  ];
  return matchesLabels({ matchExpressions } as Parameters<typeof matchesLabels>[0], readScopes(object));
}

function readScopes(object: Unstructured): Record<string, string> {
  const { priorityClassName, volumeAttributesClassName, activeDeadlineSeconds } = Object(object.spec);
  if (object.kind !== "Pod") {
    return volumeAttributesClassName ? { VolumeAttributesClass: volumeAttributesClassName } : {};
  }
  const hasResources = ["cpu", "memory", "limits.cpu", "limits.memory"].some((name) => getUsage(object, name) > 0n);
  return {
    [activeDeadlineSeconds ? "Terminating" : "NotTerminating"]: "",
    [hasResources ? "NotBestEffort" : "BestEffort"]: "",
    ...priorityClassName && { PriorityClass: priorityClassName },
    ...hasCrossNamespaceAffinity(object) && { CrossNamespacePodAffinity: "" },
  };
}

function hasCrossNamespaceAffinity({ spec }: Unstructured): boolean {
  const terms = ["podAffinity", "podAntiAffinity"].flatMap((type) => [
    ...getItems(spec, "affinity", type, "requiredDuringSchedulingIgnoredDuringExecution"),
    ...getItems(spec, "affinity", type, "preferredDuringSchedulingIgnoredDuringExecution").map((one) =>
      one.podAffinityTerm
    ),
  ]);
  return terms.map(Object).some(({ namespaces, namespaceSelector }) => namespaces?.length > 0 || namespaceSelector);
}

export function totalUsage(objects: readonly Unstructured[], resource: string): bigint {
  return sumAmounts(objects.map((object) => getUsage(object, resource)));
}

/** Returns how much of a quota resource an object uses, given that it counts that kind. */
function getUsage({ kind, spec }: Unstructured, resource: string): bigint {
  if (resource === "services.nodeports") {
    const allocates = ["NodePort", "LoadBalancer"].includes(`${getField(spec, "type")}`) &&
      getField(spec, "allocateLoadBalancerNodePorts") !== false;
    return parseAmount(getItems(spec, "ports").filter((port) => allocates || port.nodePort).length);
  }
  const [, storageClass] = /^(.*)\.storageclass\.storage\.k8s\.io\//.exec(resource) ?? [];
  if (storageClass && storageClass !== getField(spec, "storageClassName")) return 0n;
  if (resource === "services.loadbalancers") return parseAmount(Number(getField(spec, "type") === "LoadBalancer"));
  if (resource.endsWith("requests.storage")) return parseAmount(getField(spec, "resources", "requests", "storage"));
  if (kind !== "Pod" || resource.endsWith("pods")) return parseAmount(1);
  const [, section = "requests", name = ""] = /^(?:(requests|limits)\.)?(.*)$/.exec(resource)!;
  return getPodUsage(spec, section, name);
}

/** Follows `PodRequests` and `PodLimits` of k8s.io/component-helpers, with the API server's defaults for missing requests. */
function getPodUsage(spec: Unstructured["spec"], section: string, name: string): bigint {
  const read = (owner: unknown): bigint =>
    parseAmount(getField(owner, "resources", section, name) ?? getField(owner, "resources", "limits", name));
  const peaks: bigint[] = [];
  let sidecars = 0n;
  for (const container of getItems(spec, "initContainers")) {
    if (container.restartPolicy === "Always") sidecars += read(container);
    else peaks.push(sidecars + read(container));
  }
  const containers = peaks.reduce(
    (a, b) => a > b ? a : b,
    sidecars + sumAmounts(getItems(spec, "containers").map(read)),
  );
  const usage = parseQuantity(getField(spec, "resources", section, name)) ?? (containers || read(spec));
  return section === "limits" && usage === 0n ? 0n : usage + parseAmount(getField(spec, "overhead", name));
}

export function parseAmount(quantity: unknown): bigint {
  return parseQuantity(quantity) ?? 0n;
}

export function formatAmount(amount: bigint, resource: string): string {
  const units = /(memory|storage)$|hugepages-/.test(resource) ? ["Ti", "Gi", "Mi", "G", "M"] : [];
  const unit = units.find((unit) => amount % parseAmount(`1${unit}`) === 0n) ?? "";
  return `${Number(amount * 1000n / parseAmount(`1${unit}`)) / 1000}${unit}`;
}

export function sumAmounts(amounts: readonly bigint[]): bigint {
  return amounts.reduce((a, b) => a + b, 0n);
}
