/** Finds the chart dependencies and remotes of a directory in the status of its source. @module */
import type { Dependency } from "../../api/mod.ts";
import type { ArtifactRef } from "../../render/artifact/mod.ts";
import {
  getDependencyKey,
  type MissingDependency,
  type MissingDependencyCache,
  type RemoteSettings,
} from "../../render/pipeline/mod.ts";
import { sha256 } from "../keys.ts";

export interface FoundDependencies {
  subcharts: readonly MissingDependency[];
  remotes: readonly MissingDependency[];
  findEntry(dependency: MissingDependency): Dependency | undefined;
  /** Returns undefined if the dependency is not fetched yet, or if its fetch failed. */
  findFetched(dependency: MissingDependency): ArtifactRef | undefined;
}

/**
 * @param listEntries returns the source's `status.dependencies`. It is called at most once, and only if there are dependencies
 * @throws ArtifactError, or RenderError if Chart.yaml is invalid
 */
export async function findDependencies(
  cache: Pick<MissingDependencyCache, "get" | "getRemotes">,
  { artifact, path }: { artifact: ArtifactRef; path: string },
  render: RemoteSettings,
  listEntries: () => readonly Dependency[] | undefined,
): Promise<FoundDependencies> {
  let known: Map<string, Dependency> | undefined;
  const findEntry = (dependency: MissingDependency): Dependency | undefined => {
    known ??= new Map(listEntries()?.map((entry) => [getDependencyKey(entry), entry]));
    return known.get(getDependencyKey(dependency));
  };
  const findFetched = (dependency: MissingDependency): ArtifactRef | undefined => {
    const { digest, reason, url, revision = "", lastUpdateTime = "" } = findEntry(dependency) ?? {};
    if (digest === undefined || reason !== undefined) return undefined;
    return { digest, revision, lastUpdateTime, ...(url === undefined ? {} : { url }) };
  };
  const mayBeChart = !render.convert && (render.type === "Auto" || render.type === "Helm");
  const subcharts = mayBeChart ? await cache.get(artifact, path) : [];
  const remotes = await cache.getRemotes(artifact, path, render, findFetched);
  return { subcharts, remotes, findEntry, findFetched };
}

/** Returns the value of `spec.pinnedInputs.dependencies` for dependencies that are all fetched. */
export function digestDependencies({ subcharts, remotes, findFetched }: FoundDependencies): string {
  return sha256([...subcharts, ...remotes].map((dependency) => findFetched(dependency)!.digest).join()).slice(0, 32);
}
