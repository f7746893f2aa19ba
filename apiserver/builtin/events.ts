/** Defaulting and validation for both Event APIs. As in kube-apiserver, errors use core/v1 field names. @module */
import { equalJson, type JsonObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { getString } from "../../shared/base/json_fields/mod.ts";
import { convertEvent, type FieldError, type KindStrategy, qualifiedNameErrors, required } from "../generic/mod.ts";
import { asObject, immutable, invalidField, numberIn, objectAt, setDefault } from "./fields.ts";

/** The byte limits for an Event's short fields (reason, action, reportingInstance) and for its message. */
const MAX_TEXT = 128;
const MAX_MESSAGE = 1024;
/** The string fields that a core/v1 Event serializes even when they are empty. */
const ALWAYS_SERIALIZED = ["reportingComponent", "reportingInstance"];

/** Unset fields of a core/v1 Event are stored as null or empty strings and have no field manager. */
export const event: KindStrategy = {
  prepare(object) {
    for (const field of ALWAYS_SERIALIZED) if (object[field] === "") delete object[field];
  },
  allocate(object) {
    for (const field of ["firstTimestamp", "lastTimestamp", "eventTime"]) setDefault(object, field, null);
    for (const field of ALWAYS_SERIALIZED) setDefault(object, field, "");
  },
  validate: (object) => validateEvent(object, "reportingComponent"),
};

/** An events.k8s.io/v1 Event is validated strictly. Only its series and metadata can be updated. */
export const eventsV1Event: KindStrategy = {
  allocate(object) {
    for (const field of ["deprecatedFirstTimestamp", "deprecatedLastTimestamp"]) setDefault(object, field, null);
  },
  validate(view, oldView) {
    const object = convertEvent(view, "v1");
    const errors = validateEvent(object, "reportingController");
    if (oldView) return [...errors, ...validateUpdate(object, convertEvent(oldView, "v1"))];
    return [...errors, ...validateSeries(object), ...validateCreate(object)];
  },
};

/** An Event with an eventTime requires the reporting fields. Other Events must be in their object's namespace. */
function validateEvent(object: JsonObject, controllerField: string): FieldError[] {
  const namespace = getString(objectAt(object, "metadata"), "namespace");
  const involved = getString(objectAt(object, "involvedObject"), "namespace");
  const mismatch = [invalidField("involvedObject.namespace", involved, "does not match event.namespace")];
  if (!object.eventTime) {
    const matches = involved === "" ? namespace === "" || namespace === "default" : involved === namespace;
    return matches ? [] : mismatch;
  }
  const errors = involved === "" && namespace !== "default" && namespace !== "kube-system" ? mismatch : [];
  const controller = getString(object, "reportingComponent");
  if (controller === "") errors.push(required(controllerField));
  errors.push(...qualifiedNameErrors(controller).map((detail) => invalidField(controllerField, controller, detail)));
  for (const field of ["reportingInstance", "action", "reason"]) {
    if (getString(object, field) === "") errors.push(required(field));
    errors.push(...validateLength(object, field, MAX_TEXT));
  }
  return [...errors, ...validateLength(object, "message", MAX_MESSAGE)];
}

function validateLength(object: JsonObject, field: string, max: number): FieldError[] {
  const tooLong = new TextEncoder().encode(getString(object, field)).length > max;
  return tooLong ? [invalidField(field, "", `can have at most ${max} characters`)] : [];
}

function validateSeries(object: JsonObject): FieldError[] {
  const series = asObject(object.series);
  if (!series) return [];
  return [
    ...(numberIn(series, "count") < 2 ? [invalidField("series.count", "", "should be at least 2")] : []),
    ...(series.lastObservedTime ? [] : [required("series.lastObservedTime")]),
  ];
}

function validateCreate(object: JsonObject): FieldError[] {
  const errors = object.eventTime ? [] : [required("eventTime")];
  const type = getString(object, "type");
  if (type !== "Normal" && type !== "Warning") errors.push(invalidField("type", "", `has invalid value: ${type}`));
  const source = objectAt(object, "source");
  const set: [field: string, isSet: boolean][] = [
    ["firstTimestamp", Boolean(object.firstTimestamp)],
    ["lastTimestamp", Boolean(object.lastTimestamp)],
    ["count", numberIn(object, "count") !== 0],
    ["source", getString(source, "component") !== "" || getString(source, "host") !== ""],
  ];
  for (const [field, isSet] of set) if (isSet) errors.push(invalidField(field, "", "needs to be unset"));
  return errors;
}

function validateUpdate(object: JsonObject, old: JsonObject): FieldError[] {
  const checkImmutable = (field: string, value: (obj: JsonObject) => JsonValue, errorField = field) =>
    immutable(errorField, value(object), value(old));
  const text = (field: string, errorField = field) => checkImmutable(field, (obj) => getString(obj, field), errorField);
  const time = (field: string) => checkImmutable(field, (obj) => obj[field] ?? null);
  return [
    ...(equalJson(object.series ?? null, old.series ?? null) ? [] : validateSeries(object)),
    ...checkImmutable("involvedObject", (obj) => goReference(objectAt(obj, "involvedObject") ?? {})),
    ...text("reason"),
    ...text("message"),
    ...checkImmutable("source", (obj) => goSource(objectAt(obj, "source"))),
    ...time("firstTimestamp"),
    ...time("lastTimestamp"),
    ...checkImmutable("count", (obj) => numberIn(obj, "count")),
    // kube-apiserver checks reason twice and reports both errors.
    ...text("reason"),
    ...text("type"),
    ...time("eventTime"),
    ...text("action"),
    ...checkImmutable("related", (obj) => goReference(asObject(obj.related))),
    ...text("reportingComponent", "reportingController"),
    ...text("reportingInstance"),
  ];
}

/** Converts an object reference to the internal Go form that kube-apiserver prints in errors. */
function goReference(reference: JsonObject | undefined): JsonValue {
  if (!reference) return null;
  return {
    Kind: getString(reference, "kind"),
    Namespace: getString(reference, "namespace"),
    Name: getString(reference, "name"),
    UID: getString(reference, "uid"),
    APIVersion: getString(reference, "apiVersion"),
    ResourceVersion: getString(reference, "resourceVersion"),
    FieldPath: getString(reference, "fieldPath"),
  };
}

function goSource(source: JsonObject | undefined): JsonValue {
  return { Component: getString(source, "component"), Host: getString(source, "host") };
}
