/** The grace period after a spec change, for operators that report no `observedGeneration`. @module */
import { isDeepStrictEqual } from "node:util";
import { getNumber } from "../../base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import { isCustomKind, isIgnored } from "./assess.ts";
import { isBlank } from "./generic.ts";
import { selectFields } from "./helpers.ts";
import type { Assessment } from "./types.ts";
import { getRuleSuffix, HEALTH_PREFIXES } from "../../api/state/mod.ts";

/** `HEALTH_PREFIXES.AwaitingOperator` names this period. */
const GRACE_MS = 10_000;
const GENERATION_PARENTS = ["status", "status.conditions.*", "status.*.*.conditions.*"];

export interface ObservedVersion {
  generation: number;
  status: JsonValue | undefined;
  /** The end of the grace period, in milliseconds on the monotonic clock, which makes clock skew irrelevant. */
  graceEndsAt: number;
}

/**
 * Starts the grace period if the generation changed but the status did not, and ends it when the status changes.
 * Returns undefined for an object that needs no grace period.
 * @param mayHaveChanged whether to assume a recent spec change if there is no previous version to compare with
 */
export function trackSpecChange(
  object: object | undefined,
  previous: ObservedVersion | undefined,
  mayHaveChanged: boolean,
  now: number,
): ObservedVersion | undefined {
  if (!isObject(object) || !isCustomKind(object) || isIgnored(object) || reportsGeneration(object)) return undefined;
  const { status } = object;
  const generation = getNumber(object, "metadata", "generation") ?? 1;
  if (isBlank(status) || previous && !isDeepStrictEqual(previous.status, status)) {
    return { generation, status, graceEndsAt: 0 };
  }
  const hasChanged = previous ? generation > previous.generation : mayHaveChanged && generation > 1;
  return { generation, status, graceEndsAt: hasChanged ? now + GRACE_MS : previous?.graceEndsAt ?? 0 };
}

function reportsGeneration(object: JsonObject): boolean {
  const generation = getNumber(object, "metadata", "generation");
  return GENERATION_PARENTS.some((path) =>
    selectFields(object, `${path}.observedGeneration`).some(({ value }) =>
      value === generation || value === `${generation}`
    )
  );
}

/** Replaces a Healthy or Suspended result with Progressing during the grace period. */
export function applyGracePeriod(result: Assessment, version: ObservedVersion | undefined, now: number): Assessment {
  const after = version ? version.graceEndsAt - now : 0;
  if (after <= 0 || result.state !== "Healthy" && result.state !== "Suspended") return result;
  return { state: "Progressing", message: HEALTH_PREFIXES.AwaitingOperator + getRuleSuffix(result.message), after };
}
