/** Assesses a custom object with its project's rule and the generic rule. @module */
import { getField } from "../../base/json_fields/mod.ts";
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import { type CustomStatus, readCustomStatus } from "./custom_status.ts";
import { isStatusOptional } from "./expected_status.ts";
import { assessGeneric, findFailure, findUnready, findUnrecognizedHealth, isBlank } from "./generic.ts";
import {
  degradeAfterRetries,
  describeCondition,
  describeField,
  healthy,
  matchesKind,
  parseCondition,
  progressing,
  selectFields,
  suspended,
} from "./helpers.ts";
import { PROJECT_RULES } from "./project_rules.ts";
import {
  type AnnotationMatch,
  type Assessment,
  type Check,
  type FieldMatch,
  HEALTH_ANNOTATION,
  type HealthContext,
  type ProjectRule,
} from "./types.ts";

const NO_STATUS = "no controller has reported a status yet. " +
  `If this kind never reports one, set the annotation ${HEALTH_ANNOTATION}: Ignore or add a health rule`;
const NO_PROBLEM = "the status reports no known problem";

/** Returns the rule for a `group/Kind`, if its project has one. */
export function findProjectRule(groupKind: string): ProjectRule | undefined {
  return PROJECT_RULES.find((rule) => matchesKind(rule.kinds, groupKind));
}

/** Describes the project's pause marker, if the object has one. */
export function findPauseMarker(object: JsonObject, rule: ProjectRule | undefined): string | undefined {
  return rule?.pausedBy?.map((match) => matchField(object, match)).find(Boolean);
}

export function assessCustom(
  object: JsonObject,
  groupKind: string,
  rule: ProjectRule | undefined,
  ctx: HealthContext,
): Assessment {
  const status = readCustomStatus(object, findPauseMarker(object, rule), rule);
  const checked = rule?.checks?.map((check) => evaluateCheck(check, status, ctx)).find(Boolean);
  const wait = rule?.promotesWhile?.find((one) => matchField(object, one.when ?? one) && matchField(object, one));
  if (wait && checked?.state !== "Degraded") {
    return { ...progressing(matchField(object, wait)!), isPromoting: true, isTimed: wait.isTimed(object) || undefined };
  }
  const result = checked ?? assessGeneric(status, ctx);
  if (result?.state === "Degraded" || result?.after !== undefined) return result;
  if (checked?.state === "Suspended") return findFailure(status, ctx) ?? checked;
  if (status.pause) {
    if (status.isStopped) return suspended(status.pause);
    const unfinished = checked?.state === "Progressing" ? checked : undefined;
    return findFailure(status, ctx) ?? findUnready(status, ctx) ?? unfinished ?? suspended(status.pause);
  }
  if (result && (checked || result.state !== "Healthy")) return result;
  if (!result && isBlank(object.status)) {
    const isExpected = !isStatusOptional(groupKind) && (ctx.expectsStatus?.(object, false) ?? true);
    return isExpected ? progressing(NO_STATUS) : healthy("no status is expected for this kind");
  }
  const required = rule?.requires;
  if (required && !status.conditions.some((c) => required.includes(c.type) && c.status === "True")) {
    return progressing(`waiting for the condition ${required.join(" or ")}`);
  }
  const awaited = rule?.waitsWhile?.map((match) => matchField(object, match)).find(Boolean);
  if (awaited) return progressing(awaited);
  if (!result && !isStatusOptional(groupKind) && awaitsReadiness(object, ctx)) {
    return progressing("the controller has not reported readiness yet");
  }
  const health = findUnrecognizedHealth(status);
  if (health) return unverified(`no health rule matches the value of ${health.path}`);
  if (result) return result;
  const isRecognized = required ||
    rule?.waitsWhile?.some((match) => "field" in match && selectFields(object, match.field).length > 0);
  return isRecognized ? healthy(NO_PROBLEM) : unverified(`${NO_PROBLEM}, but no health rule matches it`);
}

function unverified(reason: string): Assessment {
  return { ...healthy(`unverified: ${reason}`), isUnverified: true };
}

/** A controller's first write often only acknowledges the object. Without the CRD, an empty phase shows that. */
function awaitsReadiness(object: JsonObject, ctx: HealthContext): boolean {
  const { observedGeneration: _generation, replicas: _replicas, ...rest } = isObject(object.status)
    ? object.status
    : {};
  return isBlank(rest) && (ctx.expectsStatus?.(object, true) ?? ("phase" in rest || "state" in rest));
}

function evaluateCheck(check: Check, { object, conditions }: CustomStatus, ctx: HealthContext): Assessment | undefined {
  const { state, when } = check;
  if (when && !matchField(object, when)) return undefined;
  if ("field" in check) {
    const message = matchField(object, check);
    return message ? { state, message } : undefined;
  }
  const candidates = check.in
    ? selectFields(object, `${check.in}.conditions.*`).map((f) => parseCondition(f.value))
    : conditions;
  const found = candidates.find((c) =>
    `${c.type}=${c.status}` === check.condition && (check.reason?.test(c.reason) ?? true)
  );
  if (!found) return undefined;
  const message = describeCondition(found);
  if (state === "Degraded") return degradeAfterRetries(message, found, object, ctx, check.graceMs);
  return { state, message: state === "Healthy" ? check.condition : message };
}

/** Describes the first field that matches. */
function matchField(object: JsonObject, match: FieldMatch | AnnotationMatch): string | undefined {
  if ("annotation" in match) {
    const value = getField(object, "metadata", "annotations", match.annotation);
    if (typeof value !== "string" || match.is?.test(value) === false) return undefined;
    if (!match.differsFrom) return `annotated with ${match.annotation}`;
    const other = selectFields(object, match.differsFrom).find((field) => field.value !== value);
    return other && `${other.path} does not match the annotation ${match.annotation}`;
  }
  if (match.isUnset) return matchField(object, { field: match.field }) ? undefined : `waiting for ${match.field}`;
  const others = match.differsFrom ? selectFields(object, match.differsFrom) : undefined;
  for (const [index, field] of selectFields(object, match.field).entries()) {
    if (typeof field.value === "object" || field.value === "") continue;
    if (others) {
      const other = others[index]?.value ?? (typeof field.value === "number" ? 0 : "unset");
      if (other !== field.value) return `${field.path} is ${field.value}, but ${match.differsFrom} is ${other}`;
    } else if (match.is?.test(String(field.value)) ?? true) return describeField(field);
  }
  return undefined;
}
