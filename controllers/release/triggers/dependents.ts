/** Enqueues the Releases that wait for each other through `spec.dependsOn`. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { type Informer, keyOf } from "../../../shared/kube/client/mod.ts";
import { dependencyKeys, releasesDependingOn } from "../../../shared/release/common/indexes.ts";
import { readinessChanged } from "./predicates.ts";

/** Never enqueues the Release that changed. Returns a function that removes the handler. */
export function enqueueOnDependencyChange(releases: Informer<Release>, enqueue: (key: string) => void): () => void {
  const enqueueDependents = (release: Release, old?: Release) => {
    const dependents = releasesDependingOn(releases, release);
    if (dependents.length === 0 || (old && !readinessChanged(old, release))) return;
    for (const dependent of dependents) enqueue(keyOf(dependent));
  };
  return releases.addHandler({
    onAdd: (release) => enqueueDependents(release),
    onUpdate: (old, release) => enqueueDependents(release, old),
    onDelete(release) {
      enqueueDependents(release);
      for (const key of dependencyKeys(release)) if (releases.get(key)?.metadata.deletionTimestamp) enqueue(key);
    },
  });
}
