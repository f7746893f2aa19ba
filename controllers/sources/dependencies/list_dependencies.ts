/** Lists what the Releases of a source need in addition to its artifacts. @module */
import type { Dependency } from "../../../shared/api/mod.ts";
import type { ArtifactStore } from "../../../shared/render/artifact/mod.ts";
import {
  getDependencyKey,
  type MissingDependency,
  type MissingDependencyCache,
  RenderError,
} from "../../../shared/render/pipeline/mod.ts";
import { sortByKey } from "../../../shared/hub/mod.ts";
import type { ChartLocation } from "./chart_locations.ts";
import { toDependency } from "./dependency_cache.ts";

/** @param stored the source's `status.dependencies`, whose remotes may reference more remotes */
export async function listDependencies(
  locations: readonly ChartLocation[],
  stored: readonly Dependency[],
  needs: MissingDependencyCache,
  artifacts: Pick<ArtifactStore, "has" | "pathDigest">,
): Promise<MissingDependency[]> {
  const all = new Map<string, MissingDependency>();
  const entries = new Map(stored.map((e) => [getDependencyKey(e), e]));
  const add = (dependencies: readonly MissingDependency[]) => {
    for (const dependency of dependencies) all.set(getDependencyKey(dependency), dependency);
  };
  let isAnyLost = false;
  const findFetched = async (dependency: MissingDependency) => {
    const { digest, revision = "" } = entries.get(getDependencyKey(dependency)) ?? {};
    if (digest === undefined) return undefined;
    if (await artifacts.has(digest)) return { digest, revision, lastUpdateTime: "" };
    isAnyLost ||= dependency.type !== undefined;
    return undefined;
  };
  for (const { artifact, path, settings } of locations) {
    add(await needs.getRemotes(artifact, path, settings, findFetched));
    if (settings.type !== "Auto" && settings.type !== "Helm") continue;
    try {
      add(await needs.get(artifact, path));
    } catch (error) {
      // The Releases that use this path report the render error in their own status.
      if (!(error instanceof RenderError)) throw error;
    }
  }
  if (isAnyLost) {
    // What a lost remote references is unknown until it is fetched again. Dropping those entries would move their refs.
    const contents = new Set<string | undefined>([undefined]);
    for (const { artifact, path, settings } of locations) {
      contents.add(await artifacts.pathDigest(artifact, path, settings.kustomize?.components));
    }
    add(stored.filter((e) => contents.has(e.content) && !all.has(getDependencyKey(e))).map(toDependency));
  }
  return sortByKey(all).map(([, dependency]) => dependency);
}
