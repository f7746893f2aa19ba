/** The generic health rule, which follows the status conventions that operators share. @module */
import { getField, getItems, getNumber, getString } from "../../base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import {
  degradeAfterRetries,
  degraded,
  describeCondition,
  describeField,
  type Field,
  healthy,
  type LiveCondition,
  progressing,
  selectFields,
  wasConfirmedHealthy,
} from "./helpers.ts";
import type { Counter } from "./counters.ts";
import type { CustomStatus } from "./custom_status.ts";
import { assessContainers } from "./embedded_containers.ts";
import { FINITE_KIND } from "./finite_kinds.ts";
import type { Assessment, HealthContext } from "./types.ts";
import * as words from "./vocabulary.ts";

/** Condition types that report a failure when True, even if the object is also ready. */
const FAILURE_TYPES = ["Stalled", "Failed", "Failure", "Degraded", "Unhealthy", "Error", "Invalid", "InvalidSpec"];
/** Condition types that report whether the spec took effect. An object can be ready with its previous spec. */
const SYNC_TYPES = ["Synced", "Reconciled", "ReconcileSuccess"];
/** Condition types for which False is a rejection, unless the reason reports progress. */
const ACCEPTANCE_TYPES = ["Accepted", "Admitted", "Valid", "ResolvedRefs"];
const ERROR_FIELDS = [
  "error",
  "errorMessage",
  "errorDescription",
  "errMsg",
  "error.message",
  "errors.*",
  "failureMessage",
  "failureReason",
];
const READY_FIELDS = ["ready", "readyToUse", "healthy"];

/** Returns the worst state that the status reports, or undefined if it follows no known convention. */
export function assessGeneric(status: CustomStatus, ctx: HealthContext): Assessment | undefined {
  return findFailure(status, ctx) ?? findUnready(status, ctx) ?? findProgress(status) ?? findSuccess(status) ??
    findNegativeEvidence(status) ?? findIndirectSuccess(status);
}

/** Returns a health field whose value has no known meaning. Weaker fields cannot show health in its place. */
export function findUnrecognizedHealth({ health }: CustomStatus): Field<string> | undefined {
  return health.find(({ value }) => !namesSuccess(value) && !words.namesGoodHealth(value));
}

export function findFailure(status: CustomStatus, ctx: HealthContext): Assessment | undefined {
  const { object, conditions, summary, phases } = status;
  const terminal = conditions.find((c) =>
    c.status === "True" && FAILURE_TYPES.includes(c.type) ||
    c.status === "False" && c.type === "Progressing" && /DeadlineExceeded|Aborted/.test(c.reason)
  );
  if (terminal) return degraded(describeCondition(terminal));
  const phase = phases.find(({ value }) => words.namesFailure(value)) ??
    status.health.find(({ value }) => words.namesBadHealth(value));
  if (phase) return degraded(describeField(phase));
  const containers = assessContainers(status);
  if (containers?.state === "Degraded") return containers;

  const isReady = summary?.status === "True";
  const error = getUnmetConditions(status).find(reportsError) ??
    conditions.find((c) => !isReady && c.status === "True" && words.namesFailure(c.type));
  if (error) return degradeAfterRetries(describeCondition(error), error, object, ctx);
  // An error field can outlive its cause, so it counts only if nothing reports success.
  if (findSuccess(status)) return undefined;
  const field = ERROR_FIELDS.flatMap((path) => selectFields(object, `status.${path}`)).find(({ value }) =>
    value && typeof value === "string"
  );
  return field && degraded(`${field.path}: ${field.value}`);
}

function reportsError(c: LiveCondition): boolean {
  if (c.status === "Unknown" || c.severity === "Info") return false;
  const cause = c.reason || c.message;
  if (c.severity === "Error" || words.namesFailure(cause) || /^(error|failed)\b/i.test(c.message)) return true;
  // A run that is still in progress has Succeeded=Unknown, or a reason such as Running or NotStarted.
  if (c.type === "Succeeded" && c.reason && !/ing$|Started$/.test(c.reason) && !words.namesUnready(c.reason)) {
    return !words.namesProgress(c.reason);
  }
  return !words.namesProgress(cause) && (ACCEPTANCE_TYPES.includes(c.type) || words.namesMissingReference(cause));
}

/** Returns the conditions that keep the object from being healthy. A summary condition overrides the detailed ones, except `Healthy`. */
function getUnmetConditions({ conditions, summary, phases }: CustomStatus): LiveCondition[] {
  const hasCompleted = phases.some(({ value }) => words.namesCompletion(value));
  return conditions.filter((c) => {
    if (c.type === "NotReady") return c.status === "True";
    if (c.status === "True" || words.namesPause(c.reason)) return false;
    if (c === summary || SYNC_TYPES.includes(c.type) || ACCEPTANCE_TYPES.includes(c.type)) return true;
    if (words.namesDisabledFeature(c.reason)) return false;
    if (c.type === "Healthy") return true;
    if (summary?.status === "True" || hasCompleted) return false;
    // The polarity of an unknown type shows if it is False because of a failure.
    return words.isPositiveType(c.type) || c.severity === "Error" ||
      words.namesFailure(c.reason) && !words.namesFailure(c.type) ||
      isWaiting(c) && !phases.some(({ value }) => namesSuccess(value));
  });
}

/** Reports whether the reason of a condition that is not True shows that the controller is waiting for something. */
function isWaiting({ type, reason }: LiveCondition): boolean {
  if (words.namesIdleState(reason) || words.namesCompletion(reason)) return false;
  const isBlocked = words.namesObstacle(reason) || words.namesMissingReference(reason);
  if (type === "Progressing") return isBlocked || words.namesWait(reason);
  return words.isLikelyPositiveType(type) && (isBlocked || words.namesProgress(reason));
}

/** Finds a condition of an unknown type that suggests a problem. It counts only if nothing suggests success. */
function findNegativeEvidence({ conditions }: CustomStatus): Assessment | undefined {
  const goals = conditions.filter((c) => words.isLikelyPositiveType(c.type));
  if (goals.some((c) => c.status === "True")) return undefined;
  const harmless = [words.namesIdleState, words.namesDisabledFeature, words.namesPause, words.namesCompletion];
  const found = conditions.find((c) => c.status === "True" && words.namesObstacle(c.type)) ??
    goals.find((c) => !harmless.some((matches) => matches(c.reason)));
  return found && progressing(describeCondition(found));
}

/** Reports an object that is not ready or has unready replicas, which pausing it does not explain. */
export function findUnready(status: CustomStatus, ctx: HealthContext): Assessment | undefined {
  const { object, summary } = status;
  const hasRegressed = wasConfirmedHealthy(object, summary, ctx);
  if (summary?.status === "False" && !words.namesPause(summary.reason)) {
    const message = describeCondition(summary);
    return hasRegressed && !words.namesProgress(summary.reason) ? degraded(message) : progressing(message);
  }
  const ready = countReadyReplicas(object);
  const total = getNumber(object, "status", "replicas") ?? 0;
  if (ready !== undefined && ready < total) {
    return (ready === 0 && hasRegressed ? degraded : progressing)(`${ready} of ${total} replicas ready`);
  }
  const part = getUnmetConditions(status).find((c) =>
    c.status === "False" && /(Ready|Available|Healthy)$/.test(c.type)
  );
  if (part) return progressing(describeCondition(part));
  const flag = READY_FIELDS.find((name) => getField(object, "status", name) === false);
  if (flag) return progressing(`status.${flag} is false`);
  const health = status.health.find(({ value }) =>
    /^false$/i.test(value) || words.namesUnready(value) || words.namesReducedHealth(value)
  );
  if (health) return progressing(describeField(health));
  const containers = assessContainers(status);
  return containers?.state === "Progressing" ? containers : findUnfinishedCounter(status, "Readiness");
}

function findUnfinishedCounter({ counters }: CustomStatus, type: Counter["type"]): Assessment | undefined {
  const counter = counters.find((candidate) => candidate.type === type && candidate.state === "Unfinished");
  return counter && progressing(counter.description);
}

function countReadyReplicas(object: JsonObject): number | undefined {
  const count = (name: string) => getNumber(object, "status", name);
  // Controllers omit a count of zero. These two fields show that the kind has the counts of a Deployment.
  const omitted = count("updatedReplicas") || count("unavailableReplicas") ? 0 : undefined;
  return count("availableReplicas") ?? count("readyReplicas") ?? count("updatedReadyReplicas") ?? omitted;
}

function findProgress(status: CustomStatus): Assessment | undefined {
  const { object, conditions, outdated, summary, phases } = status;
  // Conditions of a finished step or a former parent are never updated, so only the deciding ones must be current.
  const hasCurrent = conditions.some((c) => words.isPositiveType(c.type));
  const lacksParent =
    conditions.filter((c) => c.type === "Accepted").length < getItems(object, "spec", "parentRefs").length;
  const stale = outdated.find((c) =>
    c.type === "Ready" || c.type === "Accepted" && lacksParent ||
    !summary && (c.type === "Available" || !hasCurrent && (words.isPositiveType(c.type) || conditions.length === 0))
  );
  if (stale) {
    const generation = getNumber(object, "metadata", "generation");
    return progressing(`the ${stale.type} condition is for generation ${stale.observedGeneration}, not ${generation}`);
  }
  const unmet = getUnmetConditions(status)[0] ?? conditions.find((c) => reportsProgress(c, summary));
  if (unmet) return progressing(describeCondition(unmet));
  const isReady = summary?.status === "True" || findSuccessfulPhase(status) !== undefined;
  const phase = phases.find(({ value }) =>
    words.namesProgress(value) || summary?.status !== "True" && words.namesUnready(value) ||
    (!isReady || FINITE_KIND.test(getString(object, "kind"))) && /ing\b/i.test(value)
  );
  if (phase) return progressing(describeField(phase));
  return findMissingReplicas(object) ?? (status.hasCompleted ? undefined : findUnfinishedCounter(status, "Completion"));
}

function findMissingReplicas(object: JsonObject): Assessment | undefined {
  const count = (name: string) => getNumber(object, "status", name);
  const desired = count("desiredReplicas") ?? count("desiredNumberScheduled") ??
    getNumber(object, "spec", "replicas") ?? 0;
  const ready = countReadyReplicas(object) ?? desired;
  if (ready < desired) return progressing(`${ready} of ${desired} replicas ready`);
  const strategy = getField(object, "spec", "updateStrategy");
  const partition = getNumber(strategy, "rollingUpdate", "partition") ?? getNumber(strategy, "partition") ?? 0;
  const goal = count("expectedUpdatedReplicas") ?? desired - partition;
  const updated = count("updatedReplicas") ?? count("updatedNumberScheduled") ?? goal;
  if (updated < goal && getString(strategy, "type") !== "OnDelete") {
    return progressing(`${updated} of ${goal} replicas updated`);
  }
  return undefined;
}

function reportsProgress(c: LiveCondition, summary: LiveCondition | undefined): boolean {
  if (c.status !== "True" || words.namesPause(c.reason)) return false;
  // As on a Deployment, Progressing can stay True after the rollout, with a reason such as NewReplicaSetAvailable.
  if (c.type === "Progressing") return !/Available$/.test(c.reason) && !words.namesCompletion(c.reason);
  return /^Reconciling$|(Updating|Upgrading|RollingOut|^RollingUpdate)$/.test(c.type) ||
    !summary && words.namesProgress(c.type) && !words.namesReadiness(c.type);
}

const namesSuccess = (phase: string): boolean => words.namesReadiness(phase) || words.namesCompletion(phase);

function findSuccessfulPhase({ phases, health }: CustomStatus): Field<string> | undefined {
  return phases.find(({ value }) => namesSuccess(value)) ?? health.find(({ value }) => words.namesGoodHealth(value));
}

function findSuccess(status: CustomStatus): Assessment | undefined {
  const { object, conditions, summary } = status;
  const condition = summary ?? conditions.find((c) => words.isPositiveType(c.type));
  // The condition's message is omitted, because a timestamp or counter in it would cause a write on every change.
  if (condition?.status === "True") return healthy(`${condition.type}=True`);
  const phase = findSuccessfulPhase(status);
  if (phase) return healthy(`${phase.path} is ${phase.value}`);
  const flag = READY_FIELDS.find((name) => getField(object, "status", name) === true);
  if (flag) return healthy(`status.${flag} is true`);
  if (getNumber(object, "spec", "replicas") === 0 && isObject(object.status)) return healthy("scaled to zero");
  return countReadyReplicas(object) ? healthy("all replicas ready") : undefined;
}

/** Counters and running containers show health only if nothing else reports on it. They do not outweigh an error field. */
function findIndirectSuccess(status: CustomStatus): Assessment | undefined {
  const { counters } = status;
  if (counters.length === 0) return assessContainers(status);
  return counters.every(({ state }) => state === "Met") ? healthy(counters[0]!.description) : undefined;
}

/** Reports whether a status has only zero values, which defaulting and serialization produce. */
export function isBlank(value: JsonValue | undefined): boolean {
  return typeof value === "object" && value !== null ? Object.values(value).every(isBlank) : !value;
}
