/** Tells the health loop which Releases are soaking. A quick restart need not change a workload, so their Pods are polled. @module */
import { durationMs, type Release, RELEASE_SET, type ReleaseSet, type StepStatus } from "../../../shared/api/mod.ts";
import { findReleaseStep } from "../../../shared/api/state/mod.ts";
import { type Informer, keyOf } from "../../../shared/kube/client/mod.ts";

/** Returns the `namespace/name` of the Release's set. */
export function getSetKey({ metadata: { namespace, labels } }: Release): string | undefined {
  return labels?.[RELEASE_SET] && `${namespace}/${labels[RELEASE_SET]}`;
}

/** Returns the end of the soak period of the Release's step, in ms since the epoch. */
export function findSoakEnd(set: ReleaseSet | undefined, release: Release): number | undefined {
  const endsAt = listSoakingSteps(set, release).find(({ soakEndsAt }) => soakEndsAt)?.soakEndsAt;
  return endsAt ? Date.parse(endsAt) : undefined;
}

/** Returns the state of the soak period, until its step has passed. */
export function readSoak(set: ReleaseSet | undefined, release: Release): "Running" | "Over" | undefined {
  const status = listSoakingSteps(set, release).find(({ passed }) => !passed);
  const length = status && set?.spec.strategy.steps?.[status.step - 1]?.soak;
  return length ? status.soak!.seconds * 1000 >= durationMs(length) ? "Over" : "Running" : undefined;
}

/** A step without clusters of its own soaks a revision on those of the earlier steps. */
function listSoakingSteps(set: ReleaseSet | undefined, release: Release): StepStatus[] {
  const own = set && findReleaseStep(set, release);
  return (set?.status?.steps ?? []).filter(({ step, ownClusters, soak }) =>
    soak && (step === own || (ownClusters === 0 && step > (own ?? 0)))
  );
}

/** Enqueues the Releases of a step when its soak period starts or moves. Returns a function that stops this. */
export function watchSoaks(
  sets: Informer<ReleaseSet>,
  releases: Informer<Release>,
  enqueue: (key: string) => void,
): () => void {
  const onUpdate = (old: ReleaseSet | undefined, set: ReleaseSet): void => {
    const soaks = listSoaks(set);
    if (soaks.length === 0 || JSON.stringify(soaks) === JSON.stringify(listSoaks(old))) return;
    const key = keyOf(set);
    for (const release of releases.list()) {
      if (getSetKey(release) === key && findSoakEnd(set, release) !== undefined) enqueue(keyOf(release));
    }
  };
  return sets.addHandler({ onAdd: (set) => onUpdate(undefined, set), onUpdate });
}

function listSoaks(set: ReleaseSet | undefined): { step: number; ownClusters: number | undefined; endsAt: number }[] {
  return (set?.status?.steps ?? []).flatMap(({ step, ownClusters, soak, soakEndsAt }) =>
    soak && soakEndsAt ? { step, ownClusters, endsAt: Date.parse(soakEndsAt) } : []
  );
}
