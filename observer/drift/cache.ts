/** The drift loop's in-memory state for one Release. Losing it only causes additional checks. @module */
import type { InventoryEntry, Release } from "../../shared/api/mod.ts";
import { digestDriftSettings } from "../../shared/cluster/apply/mod.ts";
import { type CompiledIgnore, compileIgnore, type IgnoreRules } from "../../shared/cluster/drift/mod.ts";
import { ReleaseCache } from "../live/mod.ts";

export type StoredDrift = NonNullable<InventoryEntry["drift"]>;

export type DriftResult =
  & (
    | { state: "InSync" | "Missing" | "Drifted" } & Omit<StoredDrift, "state" | "checkedRenderRef">
    /** The object could not be checked. */
    | { state: "Unknown"; message: string }
  )
  & {
    /** Why the cluster rejects the manifest, if another tool deploys it. The inventory does not store it. */
    rejection?: string;
    /**
     * The API server's warnings that it drops unknown fields from the manifest. They are kept only for a Release that
     * was converted from Argo CD or Flux, and are not stored in the ReleaseInventory.
     */
    dropped?: string[];
    /**
     * The images and the `helm.sh/chart` label of the live object, if the Release has `spec.observeOnly`. Secret values
     * in them are not redacted yet. They are not stored in the ReleaseInventory.
     */
    version?: LiveVersion;
  };

export interface LiveVersion {
  images: string[];
  chartLabel: string | undefined;
}

/** A cached check result and the inputs for which it is valid. */
export interface CachedCheck {
  /** Whether the object could not be watched at the time of the check. */
  unwatchable?: boolean;
  finding: DriftResult;
  renderRef: string;
  /** The value of {@link DriftCache.specKey} at the time of the check. */
  specKey: string;
  /** The resourceVersion that was checked, or undefined if the object did not exist. */
  version: string | undefined;
  /** The monotonic expiry time. Only failed checks and results for unwatched objects expire. */
  expiresAt: number;
  /** The number of consecutive checks that failed or found that the cluster does not serve the kind. */
  failures: number;
  /**
   * A digest of the manifest, if a dry run showed that the object matches it. The result then also holds for a later
   * Render with the same manifest, which saves another dry run.
   */
  manifestDigest?: string;
  /** Set if the cluster did not serve the kind. The loop must then poll discovery. */
  unserved?: true;
}

export class DriftCache extends ReleaseCache {
  /** The differing Render of a converted Release that the other tool has reported as synced. */
  syncedRender: string | undefined;
  /** The latest check result for each entry ID. */
  readonly checks = new Map<string, CachedCheck>();
  /** The IDs of entries whose object was created, deleted or changed outside its status since the last check. */
  readonly dirty = new Set<string>();
  /**
   * The entries that wait for an apply and whose object may have changed since their stored result, by entry ID.
   * `dueAt` is the monotonic time of the next check, `isOutdated` brings that check forward after a change, and `drift`
   * is the result of the last check.
   */
  readonly waiting = new Map<string, { dueAt: number; isOutdated?: boolean; drift?: StoredDrift }>();
  /** Maps an entry ID to the monotonic time at which discovery first failed to find its kind. */
  readonly unservedSince = new Map<string, number>();
  /**
   * The last drift that was reported for each entry ID. An outage or a failed check resets the result in the inventory,
   * so without this record the same drift would cause another event afterwards.
   */
  readonly reported = new Map<string, StoredDrift>();
  /**
   * The objects that were removed from the manifests but may still exist on the cluster, by inventory entry ID. They
   * are tracked only if the Release observes an application that Argo CD or Flux deploys. The times are monotonic.
   */
  readonly removed = new Map<string, { since: number; dueAt: number; exists?: boolean }>();
  /** The monotonic time until which results stored by a previous process are trusted without a new check. */
  trustStoredUntil: number | undefined;

  /** A digest of the spec fields that affect check results. */
  specKey = "";
  ignore: CompiledIgnore = compileIgnore([]);
  #isReadOnly: boolean | undefined;

  /** Updates `specKey` and `ignore` from the spec. If they changed, returns an error for each invalid ignore path. */
  updateSpec(release: Release, clusterRules: IgnoreRules, now: number): readonly string[] {
    const specKey = digestDriftSettings(release, clusterRules, now);
    if (specKey === this.specKey) return [];
    if (this.specKey !== "") this.trustStoredUntil = -Infinity;
    this.specKey = specKey;
    for (const state of this.waiting.values()) state.isOutdated = true;
    this.ignore = compileIgnore([...release.spec.drift.ignore ?? [], ...clusterRules]);
    return this.ignore.errors;
  }

  /**
   * If Convoy has gained or lost write access to the cluster, marks the results that depend on permissions for a new
   * check. Those are the Unknown results and the ones that were estimated without a dry run.
   */
  updateAccess(isReadOnly: boolean): void {
    if (this.#isReadOnly === !isReadOnly) {
      for (const [id, { finding }] of this.checks) {
        if (finding.state === "Unknown" || finding.estimated) this.dirty.add(id);
      }
    }
    this.#isReadOnly = isReadOnly;
  }

  hasUnservedKind(): boolean {
    return this.unservedSince.size > 0 || this.checks.values().some((check) => check.unserved);
  }

  retain(ids: ReadonlySet<string>): void {
    for (const byId of [this.checks, this.dirty, this.waiting, this.unservedSince, this.reported]) {
      for (const id of byId.keys()) if (!ids.has(id)) byId.delete(id);
    }
  }
}
