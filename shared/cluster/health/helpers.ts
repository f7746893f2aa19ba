/** Helpers for health rules. They read fields of possibly malformed objects and build assessments. @module */
import { getField, getItems, getNumber, getString } from "../../base/json_fields/mod.ts";
import type { JsonObject, JsonValue } from "../../base/json/mod.ts";
import { type Assessment, DEFAULT_PROGRESS_TIMEOUT_MS, type HealthContext } from "./types.ts";

/** A condition of a live object. Malformed fields are empty or undefined. */
export interface LiveCondition {
  type: string;
  status: string;
  reason: string;
  message: string;
  severity: string;
  observedGeneration: number | undefined;
  /** The `lastTransitionTime` in milliseconds since the epoch. */
  since: number | undefined;
}

export function getCondition(object: JsonObject, type: string): LiveCondition | undefined {
  const found = getItems(object, "status", "conditions").find((c) => getString(c, "type") === type);
  return found && parseCondition(found);
}

const capitalizeWord = (text: string): string => text.replace(/^[a-z](?=[a-z]*$)/, (letter) => letter.toUpperCase());

/** Also accepts the spellings `type: ready` and `status: true`. */
export function parseCondition(found: JsonValue): LiveCondition {
  const since = Date.parse(getString(found, "lastTransitionTime"));
  const status = getField(found, "status");
  return {
    type: capitalizeWord(getString(found, "type")),
    severity: getString(found, "severity"),
    status: capitalizeWord(typeof status === "boolean" ? String(status) : getString(found, "status")),
    reason: getString(found, "reason"),
    message: getString(found, "message"),
    observedGeneration: getNumber(found, "observedGeneration"),
    since: Number.isNaN(since) ? undefined : since,
  };
}

/** Returns the condition of the given type only if it has the given status. */
export function matchCondition(
  object: JsonObject,
  type: string,
  status: "True" | "False" | "Unknown",
): LiveCondition | undefined {
  const c = getCondition(object, type);
  return c?.status === status ? c : undefined;
}

/** Formats a condition as `Reason: message`, omitting empty parts. */
export function formatCondition(c: LiveCondition): string {
  const text = c.message.replace(/\s+/g, " ").trim();
  if (!c.reason) return text || `${c.type} is ${c.status}`;
  return text && text !== c.reason ? `${c.reason}: ${text}` : c.reason;
}

/**
 * Returns Progressing if the object's status describes a different generation, and undefined if the status is current.
 * @param alwaysSet Whether the kind's controller always sets `observedGeneration`, so that a status without it is
 * stale.
 */
export function checkStaleStatus(object: JsonObject, alwaysSet: boolean): Assessment | undefined {
  const generation = getNumber(object, "metadata", "generation");
  // Some controllers write the generation as a string. A long string of digits is a hash of the spec instead.
  const text = getString(object, "status", "observedGeneration");
  const observed = /^\d{1,6}$/.test(text) ? Number(text) : getNumber(object, "status", "observedGeneration");
  if (observed === undefined) {
    return alwaysSet ? progressing("waiting for the object's controller to report a status") : undefined;
  }
  return generation === undefined || observed === generation
    ? undefined
    : progressing(`waiting for generation ${generation} to be observed (currently ${observed})`);
}

/**
 * Returns Progressing, with the remaining time, until `timeoutMs` has passed since `since`. Returns Degraded afterward.
 */
export function degradeAfterTimeout(
  message: string,
  since: number | undefined,
  ctx: HealthContext,
  timeoutMs = DEFAULT_PROGRESS_TIMEOUT_MS,
): Assessment {
  if (since === undefined || ctx.now === undefined) return progressing(message);
  const remainingMs = since + timeoutMs - ctx.now;
  return remainingMs > 0 ? { state: "Progressing", message, after: remainingMs } : degraded(message);
}

/** Reports whether the object was Healthy at its current generation, so that a spec change cannot explain an outage. */
export function wasHealthy(object: JsonObject, ctx: HealthContext): boolean {
  const generation = getNumber(object, "metadata", "generation");
  return generation !== undefined && ctx.healthyGeneration === generation;
}

/** Like {@link wasHealthy}, unless the earlier result may have come from the status of the previous spec. */
export function wasConfirmedHealthy(object: JsonObject, c: LiveCondition | undefined, ctx: HealthContext): boolean {
  const observed = c?.observedGeneration ?? getField(object, "status", "observedGeneration");
  return observed !== undefined && wasHealthy(object, ctx);
}

/**
 * Assesses an error that the controller retries. Such errors are normal while the objects of a wave appear, and
 * Degraded fails the rollout, so a recent one is Progressing.
 */
export function degradeAfterRetries(
  message: string,
  c: LiveCondition,
  object: JsonObject,
  ctx: HealthContext,
  graceMs = 60_000,
): Assessment {
  const since = c.since ?? Date.parse(getString(object, "metadata", "creationTimestamp"));
  const canWait = graceMs > 0 && ctx.now !== undefined && Math.abs(ctx.now - since) < graceMs;
  return canWait && !wasConfirmedHealthy(object, c, ctx)
    ? degradeAfterTimeout(message, since, ctx, graceMs)
    : degraded(message);
}

/** Formats a condition as `Type=Status: Reason: message`, omitting empty parts. */
export function describeCondition(c: LiveCondition): string {
  return `${c.type}=${c.status}${c.reason || c.message ? `: ${formatCondition(c)}` : ""}`;
}

export interface Field<T = JsonValue> {
  path: string;
  value: T;
  parent: JsonValue;
}

/** Returns the fields at a dotted path, in which `*` selects every item or property. */
export function selectFields(object: JsonObject, pattern: string): Field[] {
  let fields: Field[] = [{ path: "", value: object, parent: null }];
  for (const key of pattern.split(".")) {
    fields = fields.flatMap(({ path, value: parent }) =>
      Object.entries(typeof parent === "object" ? parent ?? {} : {}).filter(([name]) => key === "*" || name === key)
        .map(([name, value]) => ({ path: path ? `${path}.${name}` : name, value, parent }))
    );
  }
  return fields;
}

/** Formats a field's value, followed by the explanation that the status gives next to it. */
export function describeField({ path, value, parent }: Field): string {
  const detail = ["message", "errorMessage", "error", "reason", "phaseReason", "description"]
    .map((name) => getString(parent, name)).find(Boolean);
  return `${path} is ${value}${detail ? `: ${detail}` : ""}`;
}

/** Matches a `group/Kind` against patterns in which either part may start with `*`. */
export function matchesKind(patterns: readonly string[], groupKind: string): boolean {
  const parts = groupKind.split("/");
  return patterns.some((pattern) =>
    pattern.split("/").every((part, i) => part.startsWith("*") ? parts[i]?.endsWith(part.slice(1)) : parts[i] === part)
  );
}

export const healthy = (message = ""): Assessment => ({ state: "Healthy", message });
export const progressing = (message: string): Assessment => ({ state: "Progressing", message });
export const degraded = (message: string): Assessment => ({ state: "Degraded", message });
export const suspended = (message: string): Assessment => ({ state: "Suspended", message });
export const unknown = (message: string): Assessment => ({ state: "Unknown", message });
