/** Types shared by reconcilers and the controller runtime. @module */
import type { KubeObject } from "../client/mod.ts";

/** The result of a reconcile: requeue after a delay in ms, or wait for the object to change. */
export type Action = ({ after: number } | { await: "change" }) & {
  /** Requeues the key ahead of keys whose work has not started. */
  priority?: boolean | undefined;
};

/** Records core/v1 Events. Repeated events are aggregated and rate-limited. Recording never throws or blocks. */
export interface EventRecorder {
  event(object: KubeObject, type: "Normal" | "Warning", reason: string, message: string): void;
}

/** A failure that is unrelated to the reconciled object, such as an API outage. It is retried within seconds. */
export class TransientError extends Error {
  override readonly name = "TransientError";
}

/** An input of the reconcile is not available yet. The key is requeued after `retryMs` without counting as failed. */
export class NotReadyError extends Error {
  override readonly name = "NotReadyError";
  constructor(message: string, readonly retryMs: number) {
    super(message);
  }
}
