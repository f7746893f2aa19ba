/** Records the health loop's verdicts about a rollout as spans. @module */
import type { Release } from "../../shared/api/mod.ts";
import { isTracing, recordSpan } from "../../shared/base/tracing/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { getChangeTrace, getRolloutKey } from "../../shared/release/diff/mod.ts";
import type { ConditionResult, HealthSummary } from "../../shared/status/release/mod.ts";

/** A change of health later than this after a successful rollout is not part of its trace. */
const SETTLE_MS = 60_000;

/**
 * The spans of one Release. Each lasts from the start of the rollout, or from the previous verdict, to a verdict. A
 * rollout that changes only hooks may have no span.
 */
export class HealthSpans {
  #rolloutStart: string | undefined;
  #since = 0;

  /** Notes the start of a new rollout. Call it before each assessment. */
  observe({ status }: Release, now: number): void {
    const startedAt = status?.history?.at(-1)?.startedAt;
    if (!isTracing() || !startedAt || startedAt === this.#rolloutStart) return;
    this.#rolloutStart = startedAt;
    // The stored time has whole seconds.
    this.#since = Math.min(now, Date.parse(startedAt) + 1000);
  }

  /** Records a stored condition if it is a new verdict about the latest rollout. `release` has the previous condition. */
  record(release: Release, condition: ConditionResult, summary: HealthSummary, now: number): void {
    if (!isTracing() || condition.status === "Unknown") return;
    const { history = [], waves = [], conditions, assessedRenderRef } = release.status ?? {};
    const rollout = history.at(-1);
    if (!rollout || rollout.renderRef !== condition.renderRef) return;
    // Unchanged objects are assessed before their wave. While nothing is applied, their health is not the rollout's.
    if (condition.status === "True" && !waves.some(({ applied, objects }) => applied >= objects)) return;
    const isOver = rollout.result === "Succeeded" || rollout.result === "Suspended";
    if (isOver && now - Date.parse(rollout.finishedAt ?? rollout.startedAt) > SETTLE_MS) return;
    const stored = findCondition(conditions, "Healthy");
    if (assessedRenderRef === condition.renderRef && stored?.status === condition.status) return;
    const { trace, attributes } = getChangeTrace(release, history);
    const counts = Object.entries(summary).map(([state, count]) => [`convoy.health.${state}`, count]);
    recordSpan({
      name: "health",
      trace,
      parent: getRolloutKey(release, rollout),
      start: this.#since,
      end: now,
      result: condition.reason,
      isFailure: condition.status === "False",
      attributes: { ...attributes, ...Object.fromEntries(counts) },
    });
    this.#since = now;
  }
}
