/**
 * Validates fields that the schema and its CEL rules cannot, such as health expressions, paths and version ranges.
 * Unchanged values are skipped so that a stricter check does not block unrelated updates. Type errors are left to the
 * schema.
 * @module
 */
import {
  getRestoreState,
  GROUP,
  HEALTH_EXPRESSION_FIELDS,
  type Release,
  VARIABLE_NAME,
} from "../../../shared/api/mod.ts";
import { explainRefusedAction } from "../../../shared/api/state/mod.ts";
import { validateChecks } from "../../../shared/api/checks/mod.ts";
import { parsePattern } from "../../../shared/cluster/drift/mod.ts";
import { healthRuleError } from "../../../shared/cluster/health/mod.ts";
import { asArray, getObject } from "../../../shared/base/json_fields/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../shared/base/json/mod.ts";
import {
  hasSetExpression,
  usesExpressions,
  validateOverride,
  validateWindow,
} from "../../../shared/api/releaseset/mod.ts";
import { Range } from "../../../shared/base/semver/mod.ts";
import type { FieldError } from "../../generic/mod.ts";
import { checkImage, checkImageVariables } from "./images.ts";
import { checkPlanUpdate } from "./plans/plan_erasure.ts";
import { checkPlanFiles, checkPlanRef } from "./plans/plan_fields.ts";
import { checkNestedExpressions, checkSetExpressions } from "./sets/set_expressions.ts";

const MAX_ERRORS = 50;
const MAX_QUOTED_CHARS = 200;

type Check = (value: JsonValue, path: string) => FieldError[];

const IGNORE_CHECKS: readonly (readonly [string, Check])[] = [
  ["spec.drift.ignore[].paths[]", checkIgnorePath],
  ["spec.drift.ignore[].labelSelector.matchLabels", checkQualifiedKeys],
];

const RELEASE_CHECKS: readonly (readonly [string, Check])[] = [
  ["spec.source.chart.version", checkVersionRange],
  ["spec.source.oci.semver", checkVersionRange],
  ["spec.images[].semver", checkVersionRange],
  ["spec.images[]", checkImage],
  ...HEALTH_EXPRESSION_FIELDS.map((field) => [`spec.healthRules[].${field}`, checkExpression] as const),
  ...IGNORE_CHECKS,
  ["spec.mutations[].jsonPatch[]", checkPatchValue],
  ["spec.render.commonLabels", checkQualifiedKeys],
  ["spec.render.commonAnnotations", checkQualifiedKeys],
  ["spec.createNamespace.labels", checkQualifiedKeys],
  ["spec.createNamespace.annotations", checkQualifiedKeys],
  ["spec.render.substitute.variables", checkVariableNames],
];

/** The checks for each kind, by field path. `[]` applies a check to every item of a list. */
const CHECKS: Readonly<Record<string, readonly (readonly [string, Check])[]>> = {
  // A ReleaseSet may set the target namespace in its overrides.
  Release: [...RELEASE_CHECKS, ["spec", checkCreateNamespace], ["spec", checkImageVariables]],
  ReleaseSet: [
    ["spec.clusters.selector.matchLabels", checkQualifiedKeys],
    ["spec.template.metadata.labels", checkQualifiedKeys],
    ["spec.template.metadata.annotations", checkQualifiedKeys],
    ["spec.strategy.steps[]", checkStep],
    ["spec.strategy.windows[]", checkWindow],
    ["spec.strategy.steps[].windows[]", checkWindow],
    ...["template", "overrides[]"].flatMap((part) =>
      ["helm.valuesFrom[]", "substitute.variablesFrom[]"]
        .map((list) => [`spec.${part}.spec.render.${list}`, checkNotGenerated] as const)
    ),
    ...RELEASE_CHECKS.map(([path, check]) => [path.replace("spec.", "spec.template.spec."), check] as const),
  ],
  Cluster: IGNORE_CHECKS,
  Grant: [["spec.clusters.selector.matchLabels", checkQualifiedKeys]],
  Notification: [["spec.releases.selector.matchLabels", checkQualifiedKeys], [
    "spec.webhook.body",
    checkNestedExpressions,
  ]],
  Plan: [["spec.ref", checkPlanRef], ["spec.files", checkPlanFiles]],
  HealthRule: HEALTH_EXPRESSION_FIELDS.map((field) => [`spec.${field}`, checkExpression]),
  GitRepository: [["spec.ref.semver", checkVersionRange]],
};

/** Checks that each ReleaseSet override yields a valid Release spec when merged into the template. */
function checkOverrides(object: JsonObject): FieldError[] {
  const spec = getObject(object, "spec");
  const template = getObject(spec, "template")["spec"];
  return asArray(spec["overrides"]).flatMap((override, i) => {
    const patch = isObject(override) ? override["spec"] : undefined;
    if (!isObject(patch)) return [];
    return validateOverride(template, patch, usesExpressions(spec)).map((cause) =>
      invalid(`spec.overrides[${i}].spec`, patch, cause)
    );
  });
}

/** An observe-only Release cannot carry out a lifecycle request, which would otherwise take effect at the takeover. */
function checkObserveOnly(object: JsonObject, old: JsonObject | undefined): FieldError[] {
  const spec = getObject(object, "spec");
  const before = getObject(old ?? {}, "spec");
  if (spec["observeOnly"] !== true || (!old && getRestoreState(object as unknown as Release))) return [];
  // Build the error message's advice from the stored Release, because the new object has not been validated yet.
  const isRollback = getObject(spec, "lifecycle")["action"] === "Rollback";
  const advice = before["convertedFrom"] && before["observeOnly"]
    ? `. ${explainRefusedAction(old as unknown as Release, isRollback)}`
    : "; remove that field first";
  const message = `Forbidden: may not be requested while spec.observeOnly is true${advice}`;
  // A copy of a Release has the record of its last action.
  return (old ? ["desiredState", "lifecycle"] : ["desiredState"])
    .filter((field) => spec[field] !== undefined && spec[field] !== "Running" && !equalJson(spec[field], before[field]))
    .map((field) => ({ field: `spec.${field}`, type: "FieldValueForbidden", message }));
}

/** The Releases of a set cannot change their Cluster. */
function checkClusterNamespace(object: JsonObject, old: JsonObject | undefined): FieldError[] {
  const get = (set: JsonObject) => getObject(set, "spec", "clusters")["namespace"] ?? "";
  if (!old || get(old) === get(object)) return [];
  return [invalid("spec.clusters.namespace", get(object), "cannot change: create another ReleaseSet")];
}

/** Only the Release of the same name may own a ReleaseInventory, because the owner controls when it is deleted. */
function checkInventoryOwner(object: JsonObject, old: JsonObject | undefined): FieldError[] {
  const owners = getOwners(object);
  if (old && equalJson(owners, getOwners(old))) return [];
  const name = getObject(object, "metadata")["name"] ?? "";
  return owners.flatMap((owner, i) => {
    if (!isObject(owner) || owner["kind"] !== "Release" || owner["name"] === name) return [];
    if (!String(owner["apiVersion"]).startsWith(`${GROUP}/`)) return [];
    const cause = `must be ${stringifyJson(name)}: a ReleaseInventory is owned by the Release of the same name`;
    return [invalid(`metadata.ownerReferences[${i}].name`, owner["name"] ?? "", cause)];
  });
}

function getOwners(object: JsonObject): JsonValue[] {
  return asArray(getObject(object, "metadata")["ownerReferences"]);
}

/** Returns the additional validation for a kind, or undefined if the kind has none. */
export function createValidator(
  kind: string,
): ((object: JsonObject, old: JsonObject | undefined) => FieldError[]) | undefined {
  if (kind === "ReleaseInventory") return checkInventoryOwner;
  const checks = Object.hasOwn(CHECKS, kind) ? CHECKS[kind] : undefined;
  if (!checks) return undefined;
  return (object, old) => {
    if (old && kind === "Plan") return checkPlanUpdate(object, old);
    if (old && equalJson(object["spec"], old["spec"])) return [];
    const errors: FieldError[] = [];
    const spec = getObject(object, "spec");
    const isExpanded = kind === "ReleaseSet" && usesExpressions(spec);
    for (const [path, check] of checks) {
      visitChanged(object, old, path.split("."), "", (value, field) => {
        // The result of an expression is checked when the set writes the Release.
        if (!(isExpanded && field.startsWith("spec.template.") && hasSetExpression(value))) {
          errors.push(...check(value, field));
        }
      });
    }
    if (kind === "Release") errors.push(...checkObserveOnly(object, old));
    if (kind === "ReleaseSet") errors.push(...checkSetExpressions(spec));
    if (kind === "ReleaseSet") errors.push(...checkOverrides(object), ...checkClusterNamespace(object, old));
    return errors.slice(0, MAX_ERRORS);
  };
}

function visitChanged(
  value: JsonValue | undefined,
  old: JsonValue | undefined,
  steps: readonly string[],
  path: string,
  onChanged: (value: JsonValue, path: string) => void,
): void {
  if (value === undefined || (old !== undefined && equalJson(value, old))) return;
  const [step, ...rest] = steps;
  if (step === undefined) return onChanged(value, path);
  if (!isObject(value)) return;
  const key = step.replace("[]", "");
  const child = Object.hasOwn(value, key) ? value[key] : undefined;
  const before = isObject(old) && Object.hasOwn(old, key) ? old[key] : undefined;
  const fieldPath = path === "" ? key : `${path}.${key}`;
  if (!step.endsWith("[]")) return visitChanged(child, before, rest, fieldPath, onChanged);
  if (!Array.isArray(child)) return;
  const known = asArray(before);
  child.forEach((item, i) => {
    // Skip items that were already in the old list, even if they moved.
    if (!known.some((o) => equalJson(o, item))) visitChanged(item, undefined, rest, `${fieldPath}[${i}]`, onChanged);
  });
}

function invalid(field: string, value: JsonValue, cause: string): FieldError {
  const text = stringifyJson(value);
  const quoted = text.length > MAX_QUOTED_CHARS ? `${text.slice(0, MAX_QUOTED_CHARS)}…` : text;
  return { field, type: "FieldValueInvalid", message: `Invalid value: ${quoted}: ${cause}` };
}

function checkCreateNamespace(spec: JsonValue, path: string): FieldError[] {
  if (!isObject(spec) || !spec["createNamespace"]) return [];
  if (isObject(spec["render"]) && spec["render"]["targetNamespace"]) return [];
  const message = "Required value: name the namespace to create, or remove spec.createNamespace";
  return [{ field: `${path}.render.targetNamespace`, type: "FieldValueRequired", message }];
}

function checkNotGenerated(entry: JsonValue, path: string): FieldError[] {
  if (!isObject(entry) || entry["generatedBy"] === undefined) return [];
  const message =
    "Forbidden: values that are read with generatedBy would bypass the steps of a ReleaseSet; use helm.valuesFiles";
  return [{ field: `${path}.generatedBy`, type: "FieldValueForbidden", message }];
}

function checkVersionRange(value: JsonValue, path: string): FieldError[] {
  if (typeof value !== "string" || value === "" || Range.parse(value)) return [];
  return [invalid(path, value, "must be a version or a range of versions such as 1.4.2, ^1.4 or >=1.2.0 <2")];
}

function checkExpression(value: JsonValue, path: string): FieldError[] {
  if (typeof value !== "string" || value === "") return [];
  const type = path.endsWith(".message") ? "string" : "boolean";
  const cause = healthRuleError(value, type);
  if (cause === undefined) return [];
  return [invalid(path, value, `must be a ${type} CEL expression over object: ${cause.slice(0, MAX_QUOTED_CHARS)}`)];
}

function checkIgnorePath(value: JsonValue, path: string): FieldError[] {
  // The schema already reports a missing leading slash.
  if (typeof value !== "string" || !value.startsWith("/")) return [];
  try {
    parsePattern(value);
    return [];
  } catch {
    const hint = "must be a path such as /spec/replicas or /spec/containers[name=c]/image, with [key=value] selectors";
    return [invalid(path, value, hint)];
  }
}

function checkStep(step: JsonValue, path: string): FieldError[] {
  if (!isObject(step)) return [];
  const soak = typeof step["soak"] === "string" ? step["soak"] : undefined;
  return validateChecks(asArray(step["checks"]).slice(0, MAX_ERRORS), soak).map(([field, cause]) => ({
    field: `${path}.${field}`,
    type: "FieldValueInvalid",
    message: `Invalid value: ${cause}`,
  }));
}

function checkWindow(value: JsonValue, path: string): FieldError[] {
  if (!isObject(value) || typeof value["schedule"] !== "string" || value["schedule"] === "") return [];
  const { schedule, timeZone = "Etc/UTC" } = value;
  if (typeof timeZone !== "string" || timeZone === "") return [];
  const error = validateWindow({ schedule, timeZone });
  return error ? [invalid(`${path}.${error.field}`, value[error.field] ?? "", error.message)] : [];
}

function checkPatchValue(operation: JsonValue, path: string): FieldError[] {
  if (!isObject(operation) || typeof operation["op"] !== "string") return [];
  const { op } = operation;
  if (!["add", "replace", "test"].includes(op) || Object.hasOwn(operation, "value")) return [];
  return [{ field: `${path}.value`, type: "FieldValueRequired", message: `Required value: ${op} needs a value` }];
}

const VARIABLE = new RegExp(VARIABLE_NAME);

function checkVariableNames(value: JsonValue, path: string): FieldError[] {
  const invalidNames = isObject(value) ? Object.keys(value).filter((name) => !VARIABLE.test(name)) : [];
  return invalidNames.map((name) =>
    invalid(path, name, 'must use only letters, digits and "_", and not start with a digit')
  );
}

const NAME = /^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/;
const PREFIX = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;

/** Checks that label or annotation keys have the form `[DOMAIN/]NAME`. */
function checkQualifiedKeys(value: JsonValue, path: string): FieldError[] {
  if (!isObject(value)) return [];
  return Object.keys(value).flatMap((key) => {
    const slash = key.indexOf("/");
    const isValid = NAME.test(key.slice(slash + 1)) &&
      (slash < 0 || (slash <= 253 && PREFIX.test(key.slice(0, slash))));
    const detail = "must be a key such as team or example.com/team, with a name part of at most 63 characters";
    return isValid ? [] : [invalid(path, key, detail)];
  });
}
