/** Enqueues the Releases of a GitRepository so that those whose files changed do not wait for the others. @module */
import { type GitRepository, type Release, sourceObjectKey } from "../../../shared/api/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import type { Enqueue } from "../../../shared/kube/controller/mod.ts";
import type { ArtifactRef, ArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { digestSourcePath } from "../../../shared/release/render/source.ts";

/** Up to this many Releases are reconciled so quickly that their order does not matter. */
const FEW_RELEASES = 32;
/** Time for which the changed Releases have the workers and the API server to themselves. */
const HEAD_START_MS = 1_000;

/**
 * Enqueues the Releases whose files differ between the artifacts first. The others only have to record the revision, and
 * follow within a second. The comparison decides only the order: if it fails or hangs, every Release is still enqueued.
 */
export async function enqueueChangedFirst(
  { artifacts, clock }: { artifacts: Pick<ArtifactStore, "has" | "files" | "pathDigest">; clock: Clock },
  enqueue: Pick<Enqueue, "add">,
  releases: readonly Release[],
  old: GitRepository,
  repository: GitRepository,
): Promise<void> {
  const remaining = new Set(releases.map(keyOf));
  const add = (keys: Iterable<string>, priority = false) => {
    for (const key of keys) if (remaining.delete(key)) enqueue.add(key, priority);
  };
  const before = old.status?.artifact;
  const after = repository.status?.artifact;
  if (releases.length <= FEW_RELEASES || !before || !after || before.digest === after.digest) return add(remaining);
  const cancel = clock.after(HEAD_START_MS, () => add(remaining));
  const hasChanged = async (release: Release): Promise<boolean> => {
    const { git } = release.spec.source;
    // A Release that reads only values files from this repository is not compared, and counts as changed.
    if (!git || sourceObjectKey(release) !== keyOf(repository)) return true;
    const digest = (artifact: ArtifactRef) => digestSourcePath(artifacts, { artifact, path: git.path }, release);
    return await digest(before) !== await digest(after);
  };
  const changed: string[] = [];
  try {
    // Compare only if the previous artifact is available locally. A better order is not worth a download.
    for (const release of await artifacts.has(before.digest) ? releases : []) {
      if (await hasChanged(release)) changed.push(keyOf(release));
    }
  } catch { /* The reconcile reports an artifact that cannot be read. */ }
  // Many Releases with priority would displace the rollouts that are already running.
  add(changed, changed.length <= FEW_RELEASES);
  if (changed.length > 0 && remaining.size > 0) return;
  cancel();
  add(remaining);
}
