/** Defaulting and validation for Service, Endpoints and EndpointSlice. @module */
import { equalJson, type JsonObject } from "../../shared/base/json/mod.ts";
import { getItems, getString } from "../../shared/base/json_fields/mod.ts";
import { type FieldError, type KindStrategy, required } from "../generic/mod.ts";
import {
  duplicate,
  ensureObject,
  invalidField,
  numberIn,
  objectAt,
  setDefault,
  setDefaultString,
  unsupported,
} from "./fields.ts";
import { validateName } from "./names.ts";
import { allocateServiceAddresses, isExternal } from "./service_addresses.ts";
import { PROTOCOLS } from "./pods.ts";

const TYPES = ["ClusterIP", "ExternalName", "LoadBalancer", "NodePort"];

export const service: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    setDefaultString(spec, "type", "ClusterIP");
    setDefaultString(spec, "sessionAffinity", "None");
    if (spec.sessionAffinity === "None") delete spec.sessionAffinityConfig;
    else if (!objectAt(spec, "sessionAffinityConfig", "clientIP")?.timeoutSeconds) {
      spec.sessionAffinityConfig = { clientIP: { timeoutSeconds: 10800 } };
    }
    for (const port of getItems(spec, "ports")) {
      setDefaultString(port, "protocol", "TCP");
      if (!port.targetPort) port.targetPort = port.port ?? 0;
    }
    const type = getString(spec, "type");
    if (isExternal(spec)) setDefaultString(spec, "externalTrafficPolicy", "Cluster");
    if (type !== "ExternalName") setDefaultString(spec, "internalTrafficPolicy", "Cluster");
    if (type === "LoadBalancer") setDefault(spec, "allocateLoadBalancerNodePorts", true);
    for (const ingress of getItems(objectAt(object, "status", "loadBalancer"), "ingress")) {
      if (type === "LoadBalancer" && ingress.ip) setDefaultString(ingress, "ipMode", "VIP");
    }
  },
  allocate: allocateServiceAddresses,
  validate(object, old) {
    const spec = objectAt(object, "spec");
    return [...validatePorts(spec), ...validateType(spec), ...validateAddresses(spec, objectAt(old, "spec"))];
  },
};

function validatePorts(spec: JsonObject | undefined): FieldError[] {
  const ports = getItems(spec, "ports");
  const headless = getString(spec, "clusterIP") === "None";
  if (ports.length === 0) {
    return headless || getString(spec, "type") === "ExternalName" ? [] : [required("spec.ports")];
  }
  const errors: FieldError[] = [];
  const names = new Set<string>();
  const pairs = new Set<string>();
  ports.forEach((port, i) => {
    const path = `spec.ports[${i}]`;
    const name = getString(port, "name");
    if (!name && ports.length > 1) errors.push(required(`${path}.name`));
    else if (name && names.has(name)) errors.push(duplicate(`${path}.name`, name));
    else if (name) errors.push(...validateName("dns1123Label", `${path}.name`, name));
    names.add(name);
    const number = numberIn(port, "port");
    if (number < 1 || number > 65535) {
      errors.push(invalidField(`${path}.port`, port.port ?? 0, "must be between 1 and 65535, inclusive"));
    }
    const target = port.targetPort;
    if (typeof target === "number" && (target < 1 || target > 65535)) {
      errors.push(invalidField(`${path}.targetPort`, target, "must be between 1 and 65535, inclusive"));
    }
    const protocol = getString(port, "protocol");
    if (!PROTOCOLS.includes(protocol)) errors.push(unsupported(`${path}.protocol`, protocol, PROTOCOLS));
    const pair = `${number}/${protocol}`;
    if (pairs.has(pair)) errors.push(duplicate(path, { port: number, protocol }));
    pairs.add(pair);
  });
  return errors;
}

function validateType(spec: JsonObject | undefined): FieldError[] {
  const type = getString(spec, "type");
  if (!TYPES.includes(type)) return [unsupported("spec.type", type, TYPES)];
  if (type === "ExternalName" && !getString(spec, "externalName")) return [required("spec.externalName")];
  if (type === "LoadBalancer" && getString(spec, "clusterIP") === "None") {
    return [invalidField("spec.clusterIPs[0]", "None", "may not be set to 'None' for LoadBalancer services")];
  }
  return [];
}

function validateAddresses(spec: JsonObject | undefined, old: JsonObject | undefined): FieldError[] {
  if (!spec || !old || getString(old, "type") === "ExternalName" || getString(spec, "type") === "ExternalName") {
    return [];
  }
  return equalJson(spec.clusterIPs ?? null, old.clusterIPs ?? null) &&
      getString(spec, "clusterIP") === getString(old, "clusterIP")
    ? []
    : [invalidField("spec.clusterIPs[0]", spec.clusterIPs ?? null, "may not change once set")];
}

export const endpoints: KindStrategy = {
  prepare(object) {
    for (const subset of getItems(object, "subsets")) {
      for (const port of getItems(subset, "ports")) setDefaultString(port, "protocol", "TCP");
    }
  },
};

export const endpointSlice: KindStrategy = {
  prepare(object) {
    for (const port of getItems(object, "ports")) {
      setDefault(port, "name", "");
      setDefaultString(port, "protocol", "TCP");
    }
  },
  validate(object) {
    const type = getString(object, "addressType");
    return type ? [] : [required("addressType")];
  },
};
