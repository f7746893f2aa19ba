/** Cluster waves order the rollout and the deletion of the Releases on one cluster. @module */
import { FINALIZER, isInOtherEnvironment, type Release } from "../../api/mod.ts";
import { describeNotReady, type Milestone, readReleaseState } from "../../api/state/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { Blocked, FAST_POLL_MS, isPassive, SLOW_POLL_MS } from "../common/mod.ts";
import { formatList } from "../../base/format/mod.ts";

/** Returns why a rollout cannot build on another Release yet, or undefined if it can. */
export type DescribeUnready = (other: Release, until: Milestone) => string | undefined;

/** A Release of a lower cluster wave that is not ready. */
interface BlockingRelease {
  name: string;
  wave: number;
  reason: string;
  /**
   * Whether the Release can become ready without a change of `Applied` or `Healthy`. No trigger reports that, so the
   * waiting Release has to poll.
   */
  needsPolling: boolean;
}

/** Returns the Releases of lower waves, except those that are being deleted, retired, observe-only or of another pull request. */
export function listLowerWaves(release: Release, others: readonly Release[]): Release[] {
  return others.filter((other) =>
    other.spec.clusterWave < release.spec.clusterWave && !isPassive(other) && !isInOtherEnvironment(other, release)
  );
}

/**
 * Returns the Releases of lower waves that are not Applied and Healthy at their current generation, lowest wave first.
 * @param others all Releases on the cluster
 */
export function findBlockingReleases(
  release: Release,
  others: readonly Release[],
  describeUnready: DescribeUnready = (other, until) => describeNotReady(readReleaseState(other), until),
): BlockingRelease[] {
  return listLowerWaves(release, others)
    .flatMap((other) => {
      const reason = describeUnready(other, "Healthy");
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
      other.metadata.finalizers?.includes(FINALIZER) && !isInOtherEnvironment(other, release)
    )
    .sort((a, b) => b.spec.clusterWave - a.spec.clusterWave || (a.metadata.name < b.metadata.name ? -1 : 1));
}
