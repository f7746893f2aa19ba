/** Tells the health loop which Releases are soaking. A quick restart need not change a workload, so their Pods are polled. @module */
import { type Release, RELEASE_SET, type ReleaseSet } from "../../../shared/api/mod.ts";
import { findReleaseStep } from "../../../shared/api/state/mod.ts";
import { type Informer, keyOf } from "../../../shared/kube/client/mod.ts";

/** Returns the `namespace/name` of the Release's set. */
export function getSetKey({ metadata: { namespace, labels } }: Release): string | undefined {
  return labels?.[RELEASE_SET] && `${namespace}/${labels[RELEASE_SET]}`;
}

/** Returns the end of the soak period of the Release's step, in ms since the epoch. */
export function findSoakEnd(set: ReleaseSet | undefined, release: Release): number | undefined {
  const own = set && findReleaseStep(set, release);
  // A step without clusters of its own soaks a revision on those of the earlier steps.
  return listSoaks(set).find(({ step, ownClusters }) => step === own || (ownClusters === 0 && step > (own ?? 0)))
    ?.endsAt;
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
