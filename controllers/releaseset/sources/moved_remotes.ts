/** Finds the remotes of a snapshot that the followed GitRepository has resolved to other content since. @module */
import type { Dependency, GitRepository } from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { getDependencyKey, isMovingRemote } from "../../../shared/render/pipeline/mod.ts";
import type { PinDeps } from "./types.ts";

export function listMovedRemotes(snapshot: GitRepository, source: GitRepository): Dependency[] {
  const resolved = new Map(source.status?.dependencies?.map((entry) => [getDependencyKey(entry), entry]));
  return (snapshot.status?.dependencies ?? []).filter((entry) => {
    const { digest, lastUpdateTime = "" } = resolved.get(getDependencyKey(entry)) ?? {};
    // A fetch request for the snapshot itself makes its entry the newer one.
    return isMovingRemote(entry) && digest && entry.digest && digest !== entry.digest &&
      lastUpdateTime >= (entry.lastUpdateTime ?? "");
  });
}

/** Whether one of the Releases reads such a remote. Releases of other directories can keep the snapshot. */
export async function readsMovedRemote(
  artifacts: PinDeps["artifacts"],
  snapshot: GitRepository,
  source: GitRepository,
  readers: readonly ReleaseContent[],
): Promise<boolean> {
  const moved = new Set(listMovedRemotes(snapshot, source).map(({ content }) => content));
  if (moved.size === 0) return false;
  for (const { spec: { source: { git }, render } } of readers) {
    if (moved.has(await artifacts.pathDigest(snapshot.status!.artifact!, git!.path, render.kustomize?.components))) {
      return true;
    }
  }
  return false;
}
