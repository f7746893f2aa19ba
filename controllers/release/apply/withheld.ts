/** Keeps the manifests that a parent withholds from being sent, and lists every object that it could not apply. @module */
import { MAX_UNAPPLIED, type UnappliedObject } from "../../../shared/api/state/mod.ts";
import type { Withheld } from "../../../shared/release/gates/withheld.ts";
import type { ApplyItem } from "../../../shared/release/desired/mod.ts";
import type { ApplyResult } from "../caches/apply_cache.ts";

const MAX_MESSAGE_LENGTH = 256;

/** Returns the results of the withheld objects. An object with a result is not sent. */
export function toResults({ objects }: Withheld): Map<string, ApplyResult> {
  return new Map(
    objects.entries().map(([id, { reason, message }]) => [id, { state: "withheld", reason, detail: message }]),
  );
}

/**
 * Returns the value for `status.unapplied`.
 * @param isTransient whether server errors are still retried without failing the rollout
 */
export function listUnapplied(
  items: readonly ApplyItem[],
  results: ReadonlyMap<string, ApplyResult>,
  isTransient = false,
): UnappliedObject[] | undefined {
  const unapplied = items.flatMap(({ id, wave }): UnappliedObject[] => {
    const result = results.get(id);
    if (!result || result.state === "accepted") return [];
    const isWaiting = result.state === "waiting" || isTransient;
    const reason = result.state === "withheld" ? result.reason : isWaiting ? "Waiting" : "Rejected";
    return [{ object: id, wave, reason, message: result.detail.slice(0, MAX_MESSAGE_LENGTH) }];
  });
  return unapplied.length > 0 ? unapplied.slice(0, MAX_UNAPPLIED) : undefined;
}
