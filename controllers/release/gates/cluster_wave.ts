/** Cluster waves order the rollout and the deletion of the Releases on one cluster. @module */
import { FINALIZER, type Release } from "../../../shared/api/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { formatList } from "../common/format.ts";
import { isPassive } from "../common/queries.ts";
import { describeNotReady, FAST_POLL_MS, type IsBehind, SLOW_POLL_MS } from "../desired/readiness.ts";

/** A Release of a lower cluster wave that is not ready. */
interface BlockingRelease {
  name: string;
  wave: number;
  reason: string;
  /** Whether the Release can become ready without a change of `Applied` or `Healthy`. */
  needsPolling: boolean;
}

/** Returns the Releases of lower waves, except those that are being deleted, retired or observe-only. */
export function listLowerWaves(release: Release, others: readonly Release[]): Release[] {
  return others.filter((other) => other.spec.clusterWave < release.spec.clusterWave && !isPassive(other));
}

/**
 * Returns the Releases of lower waves that are not Applied and Healthy at their current generation, lowest wave first.
 * @param others all Releases on the cluster
 * @param isBehind whether a Release has yet to apply the revision that is to be rolled out
 */
export function findBlockingReleases(
  release: Release,
  others: readonly Release[],
  isBehind?: IsBehind,
): BlockingRelease[] {
  return listLowerWaves(release, others)
    .flatMap((other) => {
      const reason = describeNotReady(other, "Healthy", isBehind);
      const needsPolling = ["Applied", "Healthy"].every((type) =>
        findCondition(other.status?.conditions, type)?.status === "True"
      );
      return reason ? [{ name: other.metadata.name, wave: other.spec.clusterWave, reason, needsPolling }] : [];
    })
    .sort((a, b) => a.wave - b.wave || (a.name < b.name ? -1 : 1));
}

/** Returns `Blocked` while a Release of a lower cluster wave is not ready. */
export function checkLowerWaves(...[release, ...rest]: Parameters<typeof findBlockingReleases>): Blocked | undefined {
  const waiting = findBlockingReleases(release, ...rest);
  if (waiting.length === 0) return undefined;
  return new Blocked(
    "WaitingForClusterWave",
    `Cluster wave ${release.spec.clusterWave} waits for ${
      formatList(waiting.map((w) => `${w.name} (wave ${w.wave}: ${w.reason})`))
    }`,
    waiting.every((w) => w.needsPolling) ? FAST_POLL_MS : SLOW_POLL_MS,
  );
}

/** Returns the Releases of higher waves that are also being deleted. They are finalized before this one. */
export function findTerminatingHigherWaves(release: Release, others: readonly Release[]): Release[] {
  return others
    .filter((other) =>
      other.spec.clusterWave > release.spec.clusterWave && other.metadata.deletionTimestamp !== undefined &&
      other.metadata.finalizers?.includes(FINALIZER)
    )
    .sort((a, b) => b.spec.clusterWave - a.spec.clusterWave || (a.metadata.name < b.metadata.name ? -1 : 1));
}
