/** Records the spans of the Release controller. @module */
import { activeRender } from "../../../shared/api/mod.ts";
import { isTracing, recordSpan } from "../../../shared/base/tracing/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { getChangeTrace } from "../../../shared/release/diff/mod.ts";
import { Blocked } from "../../../shared/release/common/mod.ts";
import type { ReconcileContext } from "../context.ts";
import type { DesiredState } from "../../../shared/release/desired/mod.ts";
import type { Selection } from "../desired/select_render.ts";
import { listTracedSteps, type Step } from "./steps.ts";

/** Traces one reconcile. Disposing it records the steps that have ended. */
export interface ReconcileTrace extends Disposable {
  /** Records the render, if the selection contains a new result. Call it as soon as the mode has selected. */
  recordRender(selection: Selection<unknown>): void;
}

/**
 * Derives spans from the status that a reconcile has stored, so a span never reports more than the status does. A restart
 * only costs precision, because the steps that were running then begin at their stored times.
 */
export class ReleaseTracer {
  /** The running steps of each Release, with start times in ms. */
  readonly #running = new Map<string, Map<string, Step>>();
  /** The last traced render of each Release. A Render that a gate blocks is selected again in every reconcile. */
  readonly #renders = new Map<string, string>();

  /** Returns undefined if tracing is off. */
  begin(ctx: ReconcileContext): ReconcileTrace | undefined {
    if (!isTracing()) return undefined;
    const before = listTracedSteps(ctx.release, ctx.inventory(), ctx.now);
    let selectedAt = ctx.wallTime;
    return {
      recordRender: (selection) => {
        selectedAt = ctx.clock.now();
        this.#recordRender(ctx, selection, selectedAt);
      },
      [Symbol.dispose]: () => this.#recordSteps(ctx, before, selectedAt),
    };
  }

  /** Ends the running steps of a deleted Release. */
  forget(key: string, now: number): void {
    for (const step of this.#running.get(key)?.values() ?? []) recordSpan({ ...step, end: now, result: "Deleted" });
    this.#running.delete(key);
    this.#renders.delete(key);
  }

  #recordRender(ctx: ReconcileContext, { subject, attempt }: Selection<unknown>, end: number): void {
    const { release, status } = ctx;
    const revision = attempt?.attempted?.revision;
    const isFailure = subject instanceof Blocked && ["RenderFailed", "EmptyRender"].includes(subject.reason);
    const { rendered } = subject as Partial<DesiredState>;
    if (revision === undefined || (!rendered && !isFailure)) return;
    const result = rendered ? "Succeeded" : (subject as Blocked).reason;
    const change = rendered ?? attempt!.attempted!;
    const id = `${revision} ${change.valuesRevision} ${rendered?.renderRef ?? result}`;
    const previous = this.#renders.get(keyOf(release));
    this.#renders.set(keyOf(release), id);
    const isStored = rendered
      ? [activeRender(status), status.next].some((row) => row?.renderRef === rendered.renderRef)
      : previous === undefined && findCondition(status.conditions, "Applied")?.reason === result;
    if (previous === id || (isStored && status.attemptedRevision === revision)) return;
    const { trace, attributes } = getChangeTrace(release, [...status.history ?? [], change]);
    const span = { name: "render", trace, start: ctx.wallTime, end, result, isFailure };
    recordSpan({ ...span, attributes: { ...attributes, "convoy.objects": rendered?.objects.length } });
  }

  /** @param selectedAt when the reconcile began to act. Earlier steps had ended by then, and new ones start then. */
  #recordSteps(ctx: ReconcileContext, before: ReadonlyMap<string, Step>, selectedAt: number): void {
    const key = keyOf(ctx.release);
    const now = ctx.clock.now();
    // Only the status is taken from the latest version, because this reconcile has not acted on a newer spec.
    const { status = {} } = ctx.writer.writeCache.newest(ctx.releases.get(key) ?? ctx.release);
    const after = listTracedSteps({ ...ctx.release, status }, ctx.inventory(), ctx.now);
    const running = this.#running.get(key) ?? findRunningSteps(ctx, before);
    const next = new Map<string, Step>();
    for (const [id, step] of after) {
      const old = before.get(id);
      // A step that had a result before, such as a failed rollout that recovers, continues in a span with another ID.
      const started = running.get(id) ?? { ...step, start: selectedAt, key: old?.result ? undefined : step.key };
      const { result } = step;
      if (result === undefined) next.set(id, started);
      else if (running.has(id) || result !== old?.result) {
        const end = step.parent && running.has(id) && !step.isFailure ? selectedAt : now;
        recordSpan({ ...step, trace: started.trace, key: started.key, start: started.start, end, result });
      }
    }
    for (const [id, step] of running) {
      if (!after.has(id)) recordSpan({ ...step, end: selectedAt, result: "Superseded" });
    }
    if (next.size > 0) this.#running.set(key, next);
    else this.#running.delete(key);
  }
}

/** Returns the steps whose span another process has left open. That includes hooks that finished after its last write. */
function findRunningSteps(
  { release: { status } }: ReconcileContext,
  steps: ReadonlyMap<string, Step>,
): Map<string, Step> {
  const isRollingOut = status?.history?.at(-1)?.result === "Progressing";
  const reportedAt = isRollingOut ? Date.parse(status.reconciledAt ?? "") : Infinity;
  // Stored times have whole seconds. Within one second, the start of a further step shows that the hook's end was seen.
  const isUnseen = (step: Step, finishedAt: number): boolean =>
    finishedAt >= reportedAt &&
    !steps.values().some((next) => next !== step && next.parent && next.start >= finishedAt);
  return new Map(steps.entries().filter(([, step]) => !step.result || isUnseen(step, step.finishedAt ?? 0)));
}
