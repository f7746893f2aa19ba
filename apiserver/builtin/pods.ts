/** Defaulting and validation for pod specs. These defaults are not part of the OpenAPI document. @module */
import { getItems, getString } from "../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { type FieldError, required } from "../generic/mod.ts";
import {
  asObject,
  duplicate,
  ensureObject,
  fieldNotFound,
  invalidField,
  listIn,
  objectAt,
  setDefault,
  setDefaultString,
  unsupported,
} from "./fields.ts";
import { labelErrors, validateName } from "./names.ts";

/** Returns `Always` for an image that is tagged `latest` or has no tag or digest, and `IfNotPresent` otherwise. */
function defaultPullPolicy(image: string): string {
  const withoutDigest = image.split("@")[0]!;
  const tag = withoutDigest.slice(withoutDigest.lastIndexOf("/") + 1).split(":")[1] ?? "";
  if (tag === "latest") return "Always";
  return tag === "" && !image.includes("@") ? "Always" : "IfNotPresent";
}

export function preparePodTemplate(template: JsonObject | undefined): void {
  if (!template) return;
  setDefault(template, "metadata", {});
  const spec = ensureObject(template, "spec");
  if (spec) preparePodSpec(spec);
}

export function preparePodSpec(spec: JsonObject): void {
  setDefaultString(spec, "restartPolicy", "Always");
  setDefault(spec, "terminationGracePeriodSeconds", 30);
  setDefaultString(spec, "dnsPolicy", "ClusterFirst");
  setDefault(spec, "securityContext", {});
  setDefaultString(spec, "schedulerName", "default-scheduler");
  // serviceAccount is a deprecated alias of serviceAccountName, which takes precedence.
  const account = getString(spec, "serviceAccountName") || getString(spec, "serviceAccount");
  if (account) {
    spec.serviceAccountName = account;
    spec.serviceAccount = account;
  }
  for (const volume of getItems(spec, "volumes")) prepareVolume(volume);
  for (const field of ["initContainers", "containers", "ephemeralContainers"]) {
    for (const container of getItems(spec, field)) prepareContainer(container);
  }
}

function prepareContainer(container: JsonObject): void {
  setDefault(container, "resources", {});
  setDefaultString(container, "terminationMessagePath", "/dev/termination-log");
  setDefaultString(container, "terminationMessagePolicy", "File");
  setDefaultString(container, "imagePullPolicy", defaultPullPolicy(getString(container, "image")));
  for (const port of getItems(container, "ports")) setDefaultString(port, "protocol", "TCP");
  for (const env of getItems(container, "env")) {
    setDefaultString(objectAt(env, "valueFrom", "fieldRef"), "apiVersion", "v1");
  }
  for (const field of ["livenessProbe", "readinessProbe", "startupProbe"]) {
    const probe = asObject(container[field]);
    if (!probe) continue;
    for (const [name, value] of PROBE_DEFAULTS) if (!probe[name]) probe[name] = value;
    prepareHttpGet(objectAt(probe, "httpGet"));
    setDefault(objectAt(probe, "grpc"), "service", "");
  }
  prepareHttpGet(objectAt(container, "lifecycle", "postStart", "httpGet"));
  prepareHttpGet(objectAt(container, "lifecycle", "preStop", "httpGet"));
}

const PROBE_DEFAULTS: readonly (readonly [string, number])[] = [
  ["timeoutSeconds", 1],
  ["periodSeconds", 10],
  ["successThreshold", 1],
  ["failureThreshold", 3],
];

function prepareHttpGet(action: JsonObject | undefined): void {
  setDefaultString(action, "path", "/");
  setDefaultString(action, "scheme", "HTTP");
}

function prepareVolume(volume: JsonObject): void {
  const sources = Object.keys(volume).filter((key) => key !== "name" && volume[key] !== null);
  if (sources.length === 0) volume.emptyDir = {};
  for (const field of ["secret", "configMap", "downwardAPI", "projected"]) {
    setDefault(asObject(volume[field]), "defaultMode", 420);
  }
  setDefault(asObject(volume.hostPath), "type", "");
  const image = asObject(volume.image);
  setDefaultString(image, "pullPolicy", defaultPullPolicy(getString(image, "reference")));
  const projections = getItems(objectAt(volume, "projected"), "sources");
  for (const source of projections) setDefault(objectAt(source, "serviceAccountToken"), "expirationSeconds", 3600);
  for (const source of [volume, ...projections]) {
    for (const item of getItems(asObject(source.downwardAPI), "items")) {
      setDefaultString(asObject(item.fieldRef), "apiVersion", "v1");
    }
  }
  setDefaultString(objectAt(volume, "ephemeral", "volumeClaimTemplate", "spec"), "volumeMode", "Filesystem");
}

/**
 * Checks a pod spec for common mistakes.
 * @param restart the allowed restart policies, or an empty list to allow any
 * @param claims the names of additional volumes provided by volume claim templates
 */
export function validatePodSpec(
  spec: JsonObject | undefined,
  path: string,
  restart: readonly string[] = [],
  claims: readonly string[] = [],
): FieldError[] {
  const errors: FieldError[] = [];
  const volumes = new Set<string>();
  getItems(spec, "volumes").forEach((volume, i) => {
    const name = getString(volume, "name");
    if (!name) errors.push(required(`${path}.volumes[${i}].name`));
    else if (volumes.has(name)) errors.push(duplicate(`${path}.volumes[${i}].name`, name));
    else errors.push(...validateName("dns1123Label", `${path}.volumes[${i}].name`, name));
    volumes.add(name);
  });
  for (const claim of claims) volumes.add(claim);
  const containers = getItems(spec, "containers");
  if (containers.length === 0) errors.push(required(`${path}.containers`));
  const names = new Set<string>();
  for (const field of ["containers", "initContainers"]) {
    getItems(spec, field).forEach((container, i) => {
      errors.push(...validateContainer(container, `${path}.${field}[${i}]`, names, volumes));
    });
  }
  if (restart.length > 0 && !restart.includes(getString(spec, "restartPolicy"))) {
    errors.push(
      restart.length === 1
        ? unsupported(`${path}.restartPolicy`, spec?.restartPolicy, restart)
        : required(`${path}.restartPolicy`, `valid values: ${restart.map((r) => `"${r}"`).join(", ")}`),
    );
  }
  return errors;
}

function validateContainer(
  container: JsonObject,
  path: string,
  names: Set<string>,
  volumes: Set<string>,
): FieldError[] {
  const errors: FieldError[] = [];
  const name = getString(container, "name");
  if (!name) errors.push(required(`${path}.name`));
  else if (names.has(name)) errors.push(duplicate(`${path}.name`, name));
  else errors.push(...validateName("dns1123Label", `${path}.name`, name));
  names.add(name);
  if (!getString(container, "image")) errors.push(required(`${path}.image`));
  getItems(container, "ports").forEach((port, i) => {
    const number = port.containerPort;
    if (typeof number !== "number" || number === 0) errors.push(required(`${path}.ports[${i}].containerPort`));
    else if (number < 1 || number > 65535) {
      errors.push(
        invalidField(`${path}.ports[${i}].containerPort`, number, "must be between 1 and 65535, inclusive"),
      );
    }
    const protocol = getString(port, "protocol");
    if (!PROTOCOLS.includes(protocol)) {
      errors.push(unsupported(`${path}.ports[${i}].protocol`, protocol, PROTOCOLS));
    }
  });
  getItems(container, "env").forEach((env, i) => {
    if (!getString(env, "name")) errors.push(required(`${path}.env[${i}].name`));
    if (getString(env, "value") && asObject(env.valueFrom)) {
      errors.push(invalidField(`${path}.env[${i}].valueFrom`, "", "may not be specified when `value` is not empty"));
    }
  });
  getItems(container, "volumeMounts").forEach((mount, i) => {
    const volume = getString(mount, "name");
    if (!volume) errors.push(required(`${path}.volumeMounts[${i}].name`));
    else if (!volumes.has(volume)) {
      errors.push(fieldNotFound(`${path}.volumeMounts[${i}].name`, volume));
    }
    if (!getString(mount, "mountPath")) errors.push(required(`${path}.volumeMounts[${i}].mountPath`));
  });
  return errors;
}

export const PROTOCOLS = ["SCTP", "TCP", "UDP"];

/**
 * Validates a pod template and checks that the workload's selector matches its labels. A null selector matches nothing.
 * Pass undefined to skip the selector check.
 */
export function validatePodTemplate(
  template: JsonObject | undefined,
  selector: JsonObject | null | undefined,
  path: string,
  restart: readonly string[] = ["Always"],
  claims: readonly string[] = [],
): FieldError[] {
  const labels = objectAt(template, "metadata", "labels");
  const errors = labelErrors(labels, `${path}.metadata.labels`);
  if (selector === null || (selector && !selectorMatches(selector, labels))) {
    errors.push(invalidField(`${path}.metadata.labels`, labels ?? null, "`selector` does not match template `labels`"));
  }
  errors.push(...validatePodSpec(objectAt(template, "spec"), `${path}.spec`, restart, claims));
  return errors;
}

export function selectorMatches(selector: JsonObject, labels: JsonObject | undefined): boolean {
  for (const [key, value] of Object.entries(objectAt(selector, "matchLabels") ?? {})) {
    if (!labels || !Object.hasOwn(labels, key) || labels[key] !== value) return false;
  }
  return getItems(selector, "matchExpressions").every((e) => {
    const key = getString(e, "key");
    const has = labels !== undefined && Object.hasOwn(labels, key);
    const values = listIn(e, "values");
    switch (e.operator) {
      case "In":
        return has && values.includes(labels[key]!);
      case "NotIn":
        return !has || !values.includes(labels[key]!);
      case "Exists":
        return has;
      default:
        return !has;
    }
  });
}
