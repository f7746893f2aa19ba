/** Cached results of the current apply. @module */
import type { InventoryEntry, Release } from "../../../shared/api/mod.ts";
import type { DesiredState } from "../../../shared/release/desired/mod.ts";
import { entryId } from "../../../shared/status/inventory/mod.ts";
import type { WithheldObject } from "../../../shared/release/gates/withheld.ts";
import type { ApplyProgress } from "../../../shared/release/changes/fleet_limit.ts";
import { isHealthyOrSuspended } from "../../../shared/release/common/mod.ts";

export type ApplyResult =
  /**
   * `modified` means that the apply created the object or changed its generation. `kept` lists the fields that keep
   * their live value, because Kubernetes does not allow changing them back to the value in the manifest.
   */
  | { state: "accepted"; change: "created" | "changed" | "unchanged" | "adopted"; modified?: boolean; kept?: string[] }
  | { state: "waiting"; detail: string }
  /** `isTransient`: the target responded with 429 or 5xx. `isUnserved`: it does not serve the object's kind. */
  | { state: "failed"; detail: string; isTransient?: boolean; isUnserved?: boolean }
  /** A parent does not send the object. */
  | { state: "withheld"; reason: WithheldObject["reason"]; detail: string }
  /** `owner`: `namespace/name` of the Release that owns the object. */
  | { state: "conflict"; detail: string; owner: string };

/** Whether the object only waits for a prerequisite on the cluster, such as its namespace or the CRD of its kind. */
export function awaitsDependency(result: ApplyResult): boolean {
  return result.state === "waiting" || result.state === "failed" && result.isUnserved === true;
}

/** Consecutive attempts without progress, and when the next one is due (ms). */
interface RetryState {
  attempts: number;
  dueAt: number;
}

type ApplyPlan = DesiredState["plan"];

function identifyApply({ metadata }: Release, renderRef: string): string {
  return `${renderRef} ${metadata.generation}`;
}

/** The cached apply state of one Release. If it is lost, an unfinished apply is repeated. */
export class ApplyCache {
  #applyId = "";
  /** The apply results by entry ID. An object with a result is not sent again. */
  readonly results = new Map<string, ApplyResult>();
  /**
   * The unsent objects whose manifest is the same as in the previous Render. Maps each entry ID to that Render's name.
   */
  readonly unchanged = new Map<string, string>();
  /** Entry IDs whose health in the inventory may predate the last apply. */
  readonly staleHealth = new Set<string>();
  /** Entry IDs whose health was confirmed while it was bad. A healthy result from before the apply may still follow. */
  readonly unprovenHealth = new Set<string>();
  /** Whether an autoscaler that was removed from the Render may move to another Release. */
  hasMovingAutoscaler = false;
  healthPolls = 0;
  /** The backoff for retrying objects that the target did not accept. */
  retry: RetryState = { attempts: 0, dueAt: 0 };
  /** The backoff for recreating objects that were deleted during the rollout. */
  restore: RetryState = { attempts: 0, dueAt: 0 };
  /** Inputs that were rendered and fully applied. While they stay the same, the Render is not loaded. */
  settled: { inputs: string; renderRef: string } | undefined;
  /**
   * A Render's name and the Release's generation. With this pair, the first rollout changes no object that an earlier
   * Release has left on the cluster. The controller skips that check until the pair changes.
   */
  overwritesNothing: string | undefined;
  /** `Target.epoch` at the last apply. */
  epoch: number | undefined;
  /**
   * The results of the dry runs that check the deletion limit `spec.hub.maxDelete`. {@link reset} does not clear them,
   * because the check runs before the reset and its results are needed until the apply is complete.
   */
  readonly dryRuns: ApplyProgress["dryRuns"] = new Map();
  /** Whether the last reconcile stopped before it had applied all objects, only to free its worker. */
  hasYielded = false;

  /** Whether the cached results are for this Render and Release generation. The scope `All` never reuses them. */
  isFor(release: Release, renderRef: string, { scope }: ApplyPlan): boolean {
    return scope !== "All" && this.#applyId === identifyApply(release, renderRef);
  }

  /**
   * Returns the progress that earlier reconciles have made on this apply. It resets `hasYielded`, so call it only once
   * in each reconcile.
   */
  takeProgress(release: Release, renderRef: string, plan: ApplyPlan): ApplyProgress {
    const isSame = this.isFor(release, renderRef, plan);
    const isContinued = isSame && this.hasYielded;
    this.hasYielded = false;
    return { isAccepted: (id) => isSame && this.isAccepted(id), isContinued, dryRuns: this.dryRuns };
  }

  reset(release: Release, renderRef: string): void {
    this.#applyId = identifyApply(release, renderRef);
    this.results.clear();
    this.unchanged.clear();
    this.staleHealth.clear();
    this.unprovenHealth.clear();
    this.healthPolls = 0;
    this.retry = { attempts: 0, dueAt: 0 };
    this.restore = { attempts: 0, dueAt: 0 };
    this.settled = undefined;
  }

  retain(ids: ReadonlySet<string>): void {
    for (const cached of [this.results, this.staleHealth, this.unprovenHealth]) {
      for (const id of cached.keys()) if (!ids.has(id)) cached.delete(id);
    }
  }

  /** Returns the IDs in `unprovenHealth` that are now recorded as healthy, which the live object has to confirm. */
  findUnproven(entries: readonly InventoryEntry[]): Set<string> {
    if (this.unprovenHealth.size === 0) return new Set();
    const healthy = entries.filter(({ state }) => isHealthyOrSuspended(state));
    return new Set(healthy.map(entryId)).intersection(this.unprovenHealth);
  }

  isAccepted(id: string): boolean {
    return this.results.get(id)?.state === "accepted";
  }

  /** Drops the results of objects that were not accepted, so that they are sent again. */
  dropFailures(): void {
    for (const id of this.results.keys()) if (!this.isAccepted(id)) this.results.delete(id);
  }
}
