/** Allocates the IP families, cluster IPs and node ports of a Service like an IPv4-only kube-apiserver. @module */
import { equalJson, type JsonObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { getItems, getString } from "../../shared/base/json_fields/mod.ts";
import { asObject, listIn, numberIn, objectAt, setDefault } from "./fields.ts";

/** Allocates addresses in place. An update preserves omitted values and drops those that the new type does not use. */
export function allocateServiceAddresses(object: JsonObject, old: JsonObject | undefined): void {
  const spec = objectAt(object, "spec");
  if (!spec) return;
  const oldSpec = objectAt(old, "spec");
  if (oldSpec) preserveAllocations(spec, oldSpec);
  syncAddresses(spec, oldSpec);
  if (hasAddress(spec)) {
    setFamilies(spec, oldSpec);
    setAddresses(object, spec);
  }
  if (hasNodePorts(spec)) setNodePorts(object, spec);
  if (hasHealthPort(spec) && !spec.healthCheckNodePort) {
    spec.healthCheckNodePort = allocatePort(object, "health", takenPorts(spec));
  }
  if (oldSpec) dropUnused(object, spec, oldSpec);
}

/** Reports whether a Service is reachable from outside the cluster and so has an external traffic policy. */
export function isExternal(spec: JsonObject): boolean {
  return hasNodePorts(spec) || getString(spec, "type") === "ClusterIP" && listIn(spec, "externalIPs").length > 0;
}

function hasAddress(spec: JsonObject): boolean {
  return getString(spec, "type") !== "ExternalName";
}

function hasNodePorts(spec: JsonObject): boolean {
  return ["NodePort", "LoadBalancer"].includes(getString(spec, "type"));
}

function hasHealthPort(spec: JsonObject): boolean {
  return getString(spec, "type") === "LoadBalancer" && getString(spec, "externalTrafficPolicy") === "Local";
}

/** Preserves allocated values that an update omits, so that the original manifest can be submitted again. */
function preserveAllocations(spec: JsonObject, oldSpec: JsonObject): void {
  if (hasAddress(spec) && hasAddress(oldSpec)) {
    if (!spec.clusterIP && oldSpec.clusterIP) spec.clusterIP = oldSpec.clusterIP;
    if (listIn(spec, "clusterIPs").length === 0 && oldSpec.clusterIPs) {
      spec.clusterIPs = structuredClone(oldSpec.clusterIPs);
    }
  }
  if (hasNodePorts(spec) && hasNodePorts(oldSpec)) {
    const requested = takenPorts(spec);
    const byName = new Map(getItems(oldSpec, "ports").map((p) => [getString(p, "name"), numberIn(p, "nodePort")]));
    for (const port of getItems(spec, "ports")) {
      const before = byName.get(getString(port, "name"));
      if (!port.nodePort && before && !requested.has(before)) port.nodePort = before;
    }
  }
  if (hasHealthPort(spec) && hasHealthPort(oldSpec) && !spec.healthCheckNodePort && oldSpec.healthCheckNodePort) {
    spec.healthCheckNodePort = oldSpec.healthCheckNodePort;
  }
}

/** Derives `clusterIPs` from `clusterIP` for older clients that set only the singular field. */
function syncAddresses(spec: JsonObject, oldSpec: JsonObject | undefined): void {
  const clusterIP = getString(spec, "clusterIP");
  const clusterIPs = listIn(spec, "clusterIPs");
  if (!oldSpec) {
    if (clusterIP && clusterIPs.length === 0) spec.clusterIPs = [clusterIP];
  } else if (clusterIP !== getString(oldSpec, "clusterIP") && equalJson(clusterIPs, listIn(oldSpec, "clusterIPs"))) {
    if (clusterIP) spec.clusterIPs = [clusterIP];
    else delete spec.clusterIPs;
  }
}

function setFamilies(spec: JsonObject, oldSpec: JsonObject | undefined): void {
  // A headless Service without a selector has manually managed endpoints, which may use both IP families.
  const manual = spec.clusterIP === "None" && Object.keys(objectAt(spec, "selector") ?? {}).length === 0;
  setDefault(spec, "ipFamilyPolicy", oldSpec?.ipFamilyPolicy ?? (manual ? "RequireDualStack" : "SingleStack"));
  const single = spec.ipFamilyPolicy === "SingleStack";
  if (oldSpec && single) {
    for (const field of ["clusterIPs", "ipFamilies"]) {
      const list = listIn(spec, field);
      if (list.length > 1 && equalJson(list, listIn(oldSpec, field))) spec[field] = list.slice(0, 1);
    }
  }
  let families = listIn(spec, "ipFamilies");
  const addresses = listIn(spec, "clusterIPs").filter((ip) => ip !== "None");
  families = [...families, ...addresses.slice(families.length).map((ip) => String(ip).includes(":") ? "IPv6" : "IPv4")];
  if (families.length === 0) families = ["IPv4"];
  if (manual && !single && families.length === 1) families.push(families[0] === "IPv4" ? "IPv6" : "IPv4");
  spec.ipFamilies = families;
}

function setAddresses(object: JsonObject, spec: JsonObject): void {
  if (listIn(spec, "clusterIPs").length === 0) spec.clusterIPs = [deriveClusterIp(object)];
  setDefault(spec, "clusterIP", listIn(spec, "clusterIPs")[0]!);
}

function setNodePorts(object: JsonObject, spec: JsonObject): void {
  // Disabling node port allocation does not remove explicitly requested node ports.
  if (spec.type === "LoadBalancer" && spec.allocateLoadBalancerNodePorts === false) return;
  const taken = takenPorts(spec);
  for (const port of getItems(spec, "ports")) {
    if (!port.nodePort) port.nodePort = allocatePort(object, String(port.port), taken);
  }
}

function takenPorts(spec: JsonObject): Set<JsonValue> {
  return new Set([...getItems(spec, "ports").map((p) => p.nodePort ?? 0), spec.healthCheckNodePort ?? 0]);
}

/** Derives a node port from the Service name and `purpose`, skipping the ports in `taken`, and adds it to `taken`. */
function allocatePort(object: JsonObject, purpose: string, taken: Set<JsonValue>): number {
  let number = 30000 + fnv1a(`${getServiceKey(object)}/${purpose}`) % 2768;
  while (taken.has(number)) number = number === 32767 ? 30000 : number + 1;
  taken.add(number);
  return number;
}

/** Drops the fields that the new Service type does not use. Fields that the update changed are left to validation. */
function dropUnused(object: JsonObject, spec: JsonObject, oldSpec: JsonObject): void {
  const drop = (...fields: string[]) => {
    for (const field of fields) if (equalJson(spec[field], oldSpec[field])) delete spec[field];
  };
  if (hasAddress(oldSpec) && !hasAddress(spec)) {
    drop("clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy", "internalTrafficPolicy");
  }
  if (hasNodePorts(oldSpec) && !hasNodePorts(spec)) {
    const before = takenPorts(oldSpec);
    const ports = getItems(spec, "ports");
    if (ports.every((p) => before.has(p.nodePort ?? 0) || !p.nodePort)) {
      for (const port of ports) delete port.nodePort;
    }
  }
  if (hasHealthPort(oldSpec) && !hasHealthPort(spec)) drop("healthCheckNodePort");
  if (isExternal(oldSpec) && !isExternal(spec)) drop("externalTrafficPolicy");
  if (oldSpec.type === "LoadBalancer" && spec.type !== "LoadBalancer") {
    drop("allocateLoadBalancerNodePorts", "loadBalancerClass");
    const status = asObject(object.status);
    if (status) status.loadBalancer = {};
  }
}

function getServiceKey(object: JsonObject): string {
  const metadata = objectAt(object, "metadata");
  return `${getString(metadata, "namespace")}/${getString(metadata, "name")}`;
}

/** Computes a 32-bit FNV-1a hash. Hashing makes allocations repeatable, including in dry runs. */
function fnv1a(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193) >>> 0;
  return hash;
}

/** Derives a cluster IP in 10.96.0.0/12 from the namespace and name of a Service. */
function deriveClusterIp(object: JsonObject): string {
  const n = fnv1a(getServiceKey(object));
  return `10.${96 + ((n >>> 16) & 15)}.${(n >>> 8) & 255}.${1 + (n & 255) % 254}`;
}
