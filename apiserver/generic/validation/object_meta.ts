/** Validation of ObjectMeta on create and update, as k8s.io/apimachinery/pkg/api/validation does it. @module */
import { asString, asStrings } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import {
  dns1123LabelErrors,
  finalizerErrors,
  labelValueErrors,
  nameErrors,
  type NameRule,
  qualifiedNameErrors,
} from "./names.ts";
import type { FieldError } from "../contract.ts";
import { byteLength, goQuote } from "../go_text.ts";
import { addErrors, forbiddenField, invalidValue, MAX_ERRORS, required, tooLongBytes } from "../field_error.ts";

const MAX_ANNOTATION_BYTES = 256 * 1024;
/** Maximum number of errors for extra controller references, because each error quotes all owner references. */
const MAX_CONTROLLERS = 5;
const MAX_MANAGER_BYTES = 128;
const MAX_SUBRESOURCE_BYTES = 256;

export function validateMetaCreate(meta: JsonObject, namespaced: boolean, format: NameRule): FieldError[] {
  const errors: FieldError[] = [];
  const name = asString(meta.name);
  const generateName = asString(meta.generateName);
  const namespace = asString(meta.namespace);
  if (generateName) {
    for (const e of nameErrors(format, generateName, true)) {
      errors.push(invalidValue("metadata.generateName", generateName, e));
    }
  }
  if (name === "") errors.push(required("metadata.name", "name or generateName is required"));
  else for (const e of nameErrors(format, name)) errors.push(invalidValue("metadata.name", name, e));
  if (namespaced) {
    if (namespace === "") errors.push(required("metadata.namespace"));
    else for (const e of dns1123LabelErrors(namespace)) errors.push(invalidValue("metadata.namespace", namespace, e));
  } else if (namespace !== "") {
    errors.push(forbiddenField("metadata.namespace", "not allowed on this type"));
  }
  addErrors(errors, validateMetaCommon(meta));
  addErrors(errors, validateFinalizers(meta));
  return errors;
}

export function validateMetaUpdate(meta: JsonObject, old: JsonObject): FieldError[] {
  const errors: FieldError[] = [];
  if (old.deletionTimestamp !== undefined) {
    const before = new Set(asStrings(old.finalizers));
    const added = asStrings(meta.finalizers).filter((f) => !before.has(f)).sort();
    if (added.length) {
      const names = `[]string{${added.map(goQuote).join(", ")}}`;
      errors.push(forbiddenField(
        "metadata.finalizers",
        `no new finalizers can be added if the object is being deleted, found new finalizers ${names}`,
      ));
    }
  }
  const generation = Number(meta.generation ?? 0);
  if (generation < 0) {
    errors.push(invalidValue("metadata.generation", generation, "must be greater than or equal to 0"));
  }
  if (generation < Number(old.generation ?? 0)) {
    errors.push(invalidValue("metadata.generation", generation, "must not be decremented"));
  }
  for (const key of ["name", "namespace", "uid", "creationTimestamp", "deletionTimestamp"]) {
    if ((meta[key] ?? "") !== (old[key] ?? "")) {
      errors.push(invalidValue(`metadata.${key}`, meta[key] as JsonValue, "field is immutable"));
    }
  }
  if ((meta.deletionGracePeriodSeconds ?? null) !== (old.deletionGracePeriodSeconds ?? null)) {
    const value = meta.deletionGracePeriodSeconds as JsonValue;
    errors.push(invalidValue("metadata.deletionGracePeriodSeconds", value, "field is immutable"));
  }
  addErrors(errors, validateMetaCommon(meta));
  return errors;
}

/** Validates labels, annotations and owner references, on both create and update. */
export function validateMetaCommon(meta: JsonObject): FieldError[] {
  const errors: FieldError[] = [];
  if (isObject(meta.labels)) {
    for (const [key, value] of Object.entries(meta.labels)) {
      if (errors.length >= MAX_ERRORS) break;
      for (const e of qualifiedNameErrors(key)) {
        errors.push(invalidValue("metadata.labels", key, e));
      }
      for (const e of labelValueErrors(asString(value))) {
        errors.push(invalidValue("metadata.labels", asString(value), e));
      }
    }
  }
  if (isObject(meta.annotations)) {
    let size = 0;
    for (const [key, value] of Object.entries(meta.annotations)) {
      // The rule for annotation keys is case-insensitive, hence the lower case.
      if (errors.length < MAX_ERRORS) {
        for (const e of qualifiedNameErrors(key.toLowerCase())) {
          errors.push(invalidValue("metadata.annotations", key, e));
        }
      }
      size += byteLength(key) + byteLength(asString(value));
    }
    if (size > MAX_ANNOTATION_BYTES) errors.push(tooLongBytes("metadata.annotations", MAX_ANNOTATION_BYTES));
  }
  addErrors(errors, validateOwnerReferences(meta.ownerReferences));
  return errors;
}

/** Validates finalizer names, and checks that `orphan` and `foregroundDeletion` are not both set. */
export function validateFinalizers(meta: JsonObject): FieldError[] {
  const finalizers = asStrings(meta.finalizers);
  const errors: FieldError[] = [];
  for (const f of finalizers) {
    if (errors.length >= MAX_ERRORS) break;
    for (const e of qualifiedNameErrors(f)) errors.push(invalidValue("metadata.finalizers", f, e));
  }
  if (finalizers.includes("orphan") && finalizers.includes("foregroundDeletion")) {
    const detail = "finalizer orphan and foregroundDeletion cannot be both set";
    errors.push(invalidValue("metadata.finalizers", finalizers, detail));
  }
  return errors;
}

/** Applies {@link finalizerErrors} to each finalizer and reports the errors by list index. */
export function bareFinalizerErrors(meta: JsonObject): FieldError[] {
  return asStrings(meta.finalizers).slice(0, MAX_ERRORS).flatMap((name, i) =>
    finalizerErrors(name).map((detail) => invalidValue(`metadata.finalizers[${i}]`, name, detail))
  );
}

export function validateManagedFields(meta: JsonObject): FieldError[] {
  const errors: FieldError[] = [];
  if (!Array.isArray(meta.managedFields)) return errors;
  meta.managedFields.forEach((entry, i) => {
    if (!isObject(entry) || errors.length >= MAX_ERRORS) return;
    const at = `metadata.managedFields[${i}]`;
    if (byteLength(asString(entry.manager)) > MAX_MANAGER_BYTES) {
      errors.push(tooLongBytes(`${at}.manager`, MAX_MANAGER_BYTES));
    }
    if (byteLength(asString(entry.subresource)) > MAX_SUBRESOURCE_BYTES) {
      errors.push(tooLongBytes(`${at}.subresource`, MAX_SUBRESOURCE_BYTES));
    }
  });
  return errors;
}

function validateOwnerReferences(owners: JsonValue | undefined): FieldError[] {
  if (!Array.isArray(owners)) return [];
  const errors: FieldError[] = [];
  let controller: string | undefined;
  let extraControllers = 0;
  for (const owner of owners) {
    if (errors.length >= MAX_ERRORS) break;
    if (!isObject(owner)) continue;
    const at = "metadata.ownerReferences";
    const version = asString(owner.apiVersion);
    if (version === "" || /^[^/]*\/$|\/.*\//.test(version)) {
      errors.push(invalidValue(`${at}.apiVersion`, version, "version must not be empty"));
    }
    if (asString(owner.kind) === "") errors.push(invalidValue(`${at}.kind`, "", "must not be empty"));
    if (asString(owner.name) === "") errors.push(invalidValue(`${at}.name`, "", "must not be empty"));
    if (asString(owner.uid) === "") errors.push(invalidValue(`${at}.uid`, "", "must not be empty"));
    if (version === "v1" && owner.kind === "Event") {
      const { kind, name, uid, ...rest } = owner;
      const inOrder = { apiVersion: version, kind, name: name!, uid: uid!, ...rest };
      errors.push(invalidValue(at, inOrder, "/v1, Kind=Event is disallowed from being an owner"));
    }
    if (owner.controller === true) {
      const reference = `${asString(owner.kind)}/${asString(owner.name)}`;
      if (controller === undefined) controller = reference;
      else if (++extraControllers <= MAX_CONTROLLERS) {
        const found = `Found "true" in references for ${controller} and ${reference}`;
        errors.push(invalidValue(at, owners, `Only one reference can have Controller set to true. ${found}`));
      }
    }
  }
  return errors;
}

/** Returns warnings for newly added finalizers that lack a domain prefix. `old` is the metadata before an update. */
export function finalizerWarnings(meta: JsonObject, old?: JsonObject): string[] {
  const known = new Set(["orphan", "foregroundDeletion", ...asStrings(old?.finalizers)]);
  const unqualified = asStrings(meta.finalizers).filter((f) => !f.includes("/") && !known.has(f));
  return unqualified.slice(0, MAX_ERRORS).map((f) =>
    `metadata.finalizers: ${goQuote(f)}: prefer a domain-qualified finalizer name ${
      f.includes(".") ? "including a path (/) " : ""
    }to avoid accidental conflicts with other finalizer writers`
  );
}
