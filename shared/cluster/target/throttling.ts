/** Retries requests that a target cluster rejects with 429 Too Many Requests. @module */
import { type Clock, sleep } from "../../base/runtime/mod.ts";
import { isKubeMessage, StatusError } from "../../kube/client/mod.ts";
import { TargetError } from "./contract.ts";

/** Maximum total delay of the retries of one request. */
const MAX_WAIT_MS = 60_000;

/** Whether the server is overloaded. An admission webhook can use the same code to reject one object. */
export function isThrottled(error: unknown): error is StatusError {
  return error instanceof StatusError && error.code === 429 && !isKubeMessage(error.message, "FromWebhook");
}

/**
 * Calls `send` again after each 429, no earlier than its Retry-After allows.
 * @throws TargetError if the 429 persists. Callers then wait as in an outage, instead of failing the object.
 */
export async function retryThrottled<T>(
  { name, clock }: { name: string; clock: Clock },
  send: (isRetry: boolean) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  for (let attempt = 0, waitedMs = 0;; attempt++) {
    try {
      return await send(attempt > 0);
    } catch (error) {
      if (!isThrottled(error)) throw error;
      const seconds = Math.max(Number(error.status.details?.retryAfterSeconds) || 0, Math.min(2 ** attempt, 8));
      // The jitter keeps requests that were rejected together from returning together.
      const delayMs = Math.ceil(seconds * 1000 * (1 + Math.random() / 4));
      if ((waitedMs += delayMs) > MAX_WAIT_MS) {
        const message = `${name} rejects requests with 429 Too Many Requests; ` +
          "check its load and the priority level of Convoy's requests";
        throw new TargetError("ClusterUnreachable", message, { cause: error });
      }
      await sleep(clock, delayMs, signal);
    }
  }
}
