/** Defaulting and validation for Secret, ConfigMap, Namespace, LimitRange and Node. @module */
import { equalJson, type JsonObject } from "../../shared/base/json/mod.ts";
import { getItems, getString } from "../../shared/base/json_fields/mod.ts";
import {
  type FieldError,
  finalizerErrors,
  invalidOmitted,
  type KindStrategy,
  MAX_ERRORS,
  qualifiedNameErrors,
  required,
  tooLongBytes,
} from "../generic/mod.ts";
import {
  asObject,
  ensureObject,
  forbidden,
  immutable,
  invalidField,
  objectAt,
  setDefault,
  setDefaultString,
  syncLegacyField,
} from "./fields.ts";
import { dataKeyErrors } from "./names.ts";

/** The maximum total data size of a Secret or ConfigMap, in bytes. */
const MAX_DATA_BYTES = 1024 * 1024;

/** Merges a Secret's `stringData` into `data`. Validation errors never contain Secret values. */
export const secret: KindStrategy = {
  prepare(object) {
    const stringData = asObject(object.stringData);
    if (stringData) {
      const data = ensureObject(object, "data");
      for (const [key, value] of Object.entries(stringData)) {
        if (data && typeof value === "string") data[key] = new TextEncoder().encode(value).toBase64();
      }
    }
    delete object.stringData;
    setDefaultString(object, "type", "Opaque");
  },
  validate(object, old) {
    const errors: FieldError[] = [];
    const data = asObject(object.data) ?? {};
    let size = 0;
    for (const [key, value] of Object.entries(data)) {
      if (errors.length >= MAX_ERRORS) break;
      errors.push(...dataKeyErrors(`data[${key}]`, key));
      if (typeof value !== "string") continue;
      size += value.length * 3 / 4;
      if (!isBase64(value)) {
        errors.push(invalidOmitted(`data[${key}]`, "must be base64 (use stringData for plain text)"));
      }
    }
    if (size > MAX_DATA_BYTES) errors.push(tooLongBytes("data", MAX_DATA_BYTES));
    errors.push(...validateSecretType(getString(object, "type"), data, objectAt(object, "metadata", "annotations")));
    if (old) {
      errors.push(...immutable("type", object.type, old.type));
      errors.push(...validateImmutableData(object, old, ["data"]));
    }
    return errors;
  },
};

/** Checks that a Secret has the keys and annotations that its type requires. */
function validateSecretType(type: string, data: JsonObject, annotations: JsonObject | undefined): FieldError[] {
  const missing = (...keys: string[]) =>
    keys.filter((key) => !Object.hasOwn(data, key)).map((key) => required(`data[${key}]`));
  switch (type) {
    case "kubernetes.io/dockercfg":
      return validateDockerConfig(".dockercfg", data);
    case "kubernetes.io/dockerconfigjson":
      return validateDockerConfig(".dockerconfigjson", data);
    case "kubernetes.io/basic-auth": {
      // Either a username or a password is sufficient.
      const errors = missing("username", "password");
      return errors.length === 2 ? errors : [];
    }
    case "kubernetes.io/ssh-auth":
      return data["ssh-privatekey"] ? [] : [required("data[ssh-privatekey]")];
    case "kubernetes.io/tls":
      return missing("tls.crt", "tls.key");
    case "kubernetes.io/service-account-token": {
      const account = "kubernetes.io/service-account.name";
      return getString(annotations, account) ? [] : [required(`metadata.annotations[${account}]`)];
    }
    default:
      return [];
  }
}

function validateDockerConfig(key: string, data: JsonObject): FieldError[] {
  const value = data[key];
  if (value === undefined) return [required(`data[${key}]`)];
  if (typeof value !== "string" || !isBase64(value) || isJsonObject(value)) return [];
  return [
    invalidField(`data[${key}]`, "<secret contents redacted>", "must be a JSON object, as docker login writes it"),
  ];
}

/** Reports whether a base64 string decodes to a JSON object or to null, which kube-apiserver also accepts. */
function isJsonObject(value: string): boolean {
  try {
    const json: unknown = JSON.parse(new TextDecoder().decode(Uint8Array.fromBase64(value)));
    return typeof json === "object" && !Array.isArray(json);
  } catch {
    return false;
  }
}

function validateImmutableData(object: JsonObject, old: JsonObject, fields: string[]): FieldError[] {
  if (old.immutable !== true) return [];
  const detail = "field is immutable when `immutable` is set";
  const errors = object.immutable === true ? [] : [forbidden("immutable", detail)];
  for (const field of fields) {
    if (!equalJson(object[field] ?? null, old[field] ?? null)) errors.push(forbidden(field, detail));
  }
  return errors;
}

function isBase64(text: string): boolean {
  const clean = text.replace(/[\r\n]/g, "");
  return clean.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(clean);
}

export const configMap: KindStrategy = {
  validate(object, old) {
    const errors: FieldError[] = [];
    const data = asObject(object.data) ?? {};
    const binary = asObject(object.binaryData) ?? {};
    let size = 0;
    for (const [key, value] of Object.entries(data)) {
      if (errors.length >= MAX_ERRORS) break;
      errors.push(...dataKeyErrors(`data[${key}]`, key));
      if (Object.hasOwn(binary, key)) {
        errors.push(invalidOmitted(`data[${key}]`, `"${key}": duplicate of key present in binaryData`));
      }
      if (typeof value === "string") size += value.length;
    }
    for (const [key, value] of Object.entries(binary)) {
      if (errors.length >= MAX_ERRORS) break;
      errors.push(...dataKeyErrors(`binaryData[${key}]`, key));
      if (typeof value !== "string") continue;
      size += value.length * 3 / 4;
      if (!isBase64(value)) {
        errors.push(invalidOmitted(`binaryData[${key}]`, "must be base64 (use data for plain text)"));
      }
    }
    if (size > MAX_DATA_BYTES) errors.push(tooLongBytes("", MAX_DATA_BYTES));
    if (old) errors.push(...validateImmutableData(object, old, ["data", "binaryData"]));
    return errors;
  },
};

export const namespace: KindStrategy = {
  prepare(object) {
    const metadata = ensureObject(object, "metadata");
    const name = getString(metadata, "name");
    const labels = metadata && name ? ensureObject(metadata, "labels") : undefined;
    if (labels) labels["kubernetes.io/metadata.name"] = name;
    setDefaultString(ensureObject(object, "status"), "phase", "Active");
  },
  allocate(object, old) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    const existing = (old ? objectAt(old, "spec") : spec)?.finalizers;
    const finalizers = Array.isArray(existing) ? existing : [];
    if (!old && !finalizers.includes("kubernetes")) finalizers.push("kubernetes");
    if (finalizers.length > 0) spec.finalizers = finalizers;
    else delete spec.finalizers;
  },
  validate(object, old) {
    const finalizers = objectAt(object, "spec")?.finalizers;
    // On update, spec.finalizers changes only through the finalize subresource.
    if (!Array.isArray(finalizers) || (old && equalJson(finalizers, objectAt(old, "spec")?.finalizers))) return [];
    const fieldPath = (i: number) => old ? `spec.finalizers[${i}]` : "spec.finalizers";
    return finalizers.slice(0, MAX_ERRORS).map(String).flatMap((name, i) =>
      [...qualifiedNameErrors(name), ...finalizerErrors(name)].map((detail) => invalidField(fieldPath(i), name, detail))
    );
  },
};

/** For containers, the default limit falls back to `max`, and the default request to that limit or to `min`. */
export const limitRange: KindStrategy = {
  prepare(object) {
    for (const item of getItems(objectAt(object, "spec"), "limits")) {
      if (getString(item, "type") !== "Container") continue;
      const limits = ensureObject(item, "default");
      const requests = ensureObject(item, "defaultRequest");
      if (!limits || !requests) continue;
      for (const [key, value] of Object.entries(asObject(item.max) ?? {})) setDefault(limits, key, value);
      for (const [key, value] of Object.entries(limits)) setDefault(requests, key, value);
      for (const [key, value] of Object.entries(asObject(item.min) ?? {})) setDefault(requests, key, value);
    }
  },
};

export const node: KindStrategy = {
  prepare(object) {
    const spec = asObject(object.spec);
    if (spec) syncLegacyField(spec, "podCIDR", "podCIDRs", (cidr) => cidr);
    const status = asObject(object.status);
    const capacity = asObject(status?.capacity);
    if (status && capacity && !asObject(status.allocatable)) status.allocatable = { ...capacity };
  },
};
