/** Defaulting and validation for Job and CronJob. @module */
import { getString } from "../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { type FieldError, type KindStrategy, required } from "../generic/mod.ts";
import {
  asObject,
  ensureObject,
  immutable,
  invalidField,
  objectAt,
  setDefault,
  setDefaultString,
  unsupported,
  validateNonNegative,
} from "./fields.ts";
import { preparePodTemplate, validatePodTemplate } from "./pods.ts";

const RESTART_POLICIES = ["OnFailure", "Never"];

export const job: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    if ((spec.completions ?? null) === null && (spec.parallelism ?? null) === null) spec.completions = 1;
    setDefault(spec, "parallelism", 1);
    setDefault(spec, "backoffLimit", (spec.backoffLimitPerIndex ?? null) === null ? 6 : 2147483647);
    setDefaultString(spec, "completionMode", "NonIndexed");
    setDefault(spec, "suspend", false);
    setDefault(spec, "manualSelector", false);
    setDefaultString(
      spec,
      "podReplacementPolicy",
      asObject(spec.podFailurePolicy) ? "Failed" : "TerminatingOrFailed",
    );
    const labels = objectAt(spec, "template", "metadata", "labels");
    const metadata = ensureObject(object, "metadata");
    if (labels && metadata && Object.keys(asObject(metadata.labels) ?? {}).length === 0) {
      metadata.labels = { ...labels };
    }
    preparePodTemplate(asObject(spec.template));
  },
  allocate(object, old) {
    const spec = objectAt(object, "spec");
    if (!spec || spec.manualSelector === true) return;
    if (old) return preserveSelector(spec, objectAt(old, "spec"));
    const uid = getString(objectAt(object, "metadata"), "uid");
    const name = getString(objectAt(object, "metadata"), "name");
    const template = asObject(spec.template);
    const metadata = ensureObject(template, "metadata");
    const labels = ensureObject(metadata, "labels");
    if (labels) {
      labels["controller-uid"] = uid;
      labels["job-name"] = name;
      labels["batch.kubernetes.io/controller-uid"] = uid;
      labels["batch.kubernetes.io/job-name"] = name;
    }
    const selector = ensureObject(spec, "selector");
    const match = ensureObject(selector, "matchLabels");
    if (match) match["batch.kubernetes.io/controller-uid"] = uid;
  },
  validate(object, old) {
    const spec = objectAt(object, "spec");
    const errors = validateNonNegative(spec, "parallelism", "completions", "backoffLimit", "activeDeadlineSeconds");
    errors.push(
      ...validatePodTemplate(
        objectAt(spec, "template"),
        asObject(spec?.selector),
        "spec.template",
        RESTART_POLICIES,
      ),
    );
    const oldSpec = objectAt(old, "spec");
    if (oldSpec) {
      errors.push(...immutable("spec.selector", spec?.selector, oldSpec.selector));
      if (oldSpec.suspend !== true) {
        errors.push(...immutable("spec.template", spec?.template, oldSpec.template));
      }
      errors.push(...immutable("spec.completionMode", spec?.completionMode, oldSpec.completionMode));
      if (spec?.completionMode !== "Indexed") {
        errors.push(...immutable("spec.completions", spec?.completions, oldSpec.completions));
      }
    }
    return errors;
  },
};

/** Preserves the generated selector and labels of a Job, which a reapplied manifest does not contain. */
function preserveSelector(spec: JsonObject, oldSpec: JsonObject | undefined): void {
  if (!oldSpec) return;
  if (!asObject(spec.selector) && oldSpec.selector) spec.selector = structuredClone(oldSpec.selector);
  const oldLabels = objectAt(oldSpec, "template", "metadata", "labels") ?? {};
  const metadata = objectAt(spec, "template", "metadata");
  for (
    const key of ["controller-uid", "job-name", "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name"]
  ) {
    const value = oldLabels[key];
    if (value === undefined) continue;
    const labels = ensureObject(metadata, "labels");
    setDefault(labels, key, value);
  }
}

export const cronJob: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    setDefaultString(spec, "concurrencyPolicy", "Allow");
    setDefault(spec, "suspend", false);
    setDefault(spec, "successfulJobsHistoryLimit", 3);
    setDefault(spec, "failedJobsHistoryLimit", 1);
    const template = ensureObject(spec, "jobTemplate");
    if (!template) return;
    setDefault(template, "metadata", {});
    preparePodTemplate(objectAt(template, "spec", "template"));
  },
  validate(object) {
    const spec = objectAt(object, "spec");
    const errors: FieldError[] = [];
    const schedule = getString(spec, "schedule");
    if (!schedule) errors.push(required("spec.schedule"));
    else errors.push(...validateSchedule(schedule));
    const policy = getString(spec, "concurrencyPolicy");
    if (!["Allow", "Forbid", "Replace"].includes(policy)) {
      errors.push(unsupported("spec.concurrencyPolicy", policy, ["Allow", "Forbid", "Replace"]));
    }
    const path = "spec.jobTemplate.spec";
    errors.push(
      ...validatePodTemplate(
        objectAt(spec, "jobTemplate", "spec", "template"),
        undefined,
        `${path}.template`,
        RESTART_POLICIES,
      ),
    );
    return errors;
  },
};

function validateSchedule(schedule: string): FieldError[] {
  if (/^@(yearly|annually|monthly|weekly|daily|midnight|hourly|every \S+)$/.test(schedule)) return [];
  if (schedule.startsWith("@")) {
    return [invalidField("spec.schedule", schedule, `unrecognized descriptor: ${schedule}`)];
  }
  const fields = schedule.trim().split(/\s+/);
  if (fields.length !== 5) {
    const found = `found ${fields.length}: [${fields.join(" ")}]`;
    return [invalidField("spec.schedule", schedule, `expected exactly 5 fields, ${found}`)];
  }
  const malformed = fields.find((f) => !/^[\w*?,/-]+$/.test(f));
  return malformed === undefined
    ? []
    : [invalidField("spec.schedule", schedule, `failed to parse int from ${malformed}`)];
}
