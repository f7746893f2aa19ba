/** Fetches the chart dependencies and remote Kustomize resources of a Release in a plan. @module */
import type { Dependency, HelmRegistry, Release } from "../../../shared/api/mod.ts";
import type { ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import {
  describeDependency,
  getDependencyKey,
  type MissingDependency,
  type MissingDependencyCache,
  parseGitUrl,
  RenderError,
} from "../../../shared/render/pipeline/mod.ts";
import type { EditedSources, SourceObject } from "./contract.ts";
import { findDependencies } from "../../../shared/hub/source_use/mod.ts";
import { SourceFailure } from "../common/mod.ts";
import { findOrigin, type NamespaceSources, toDependency } from "../dependencies/mod.ts";
import { getSourceId, isRepository, type SourceCatalog } from "./catalog.ts";
import type { PlanFetcher } from "./fetcher.ts";
import { UnplannedFetch } from "../../common/remote/mod.ts";

export interface DependencyContext {
  catalog: SourceCatalog;
  fetcher: PlanFetcher;
  missingDependencies: MissingDependencyCache;
}

interface SourceUse {
  release: Release;
  source: SourceObject;
  edited: EditedSources | undefined;
  /**
   * Whether Convoy generates the Release from an Argo CD or Flux repository that it follows. If so, the plan may fetch
   * a dependency from an address that no source uses yet, but only from a public HTTPS server and without credentials.
   */
  isConverted: boolean;
}

/** Returns the entries of `status.dependencies` that the Release reads. @throws as {@link PlanFetcher} does */
export function fetchDependencies(
  ctx: DependencyContext,
  use: SourceUse,
  artifact: ArtifactRef,
): Promise<Dependency[]> {
  return collectDependencies(ctx.missingDependencies, use.release, artifact, (one) => fetchDependency(ctx, use, one));
}

/**
 * Calls `fetch` for each dependency of the Release, and returns the results. This includes the dependencies that a
 * fetched remote kustomization references in turn.
 */
export async function collectDependencies(
  cache: MissingDependencyCache,
  release: Release,
  artifact: ArtifactRef,
  fetch: (dependency: MissingDependency) => Promise<Dependency>,
): Promise<Dependency[]> {
  const { source: { git, oci }, render } = release.spec;
  const location = { artifact, path: git?.path ?? oci?.path ?? "." };
  const entries: Dependency[] = [];
  try {
    // A fetched remote can reference more remotes.
    while (true) {
      const found = await findDependencies(cache, location, render, () => entries);
      const missing = [...found.subcharts, ...found.remotes].filter((dependency) => !found.findEntry(dependency));
      if (missing.length === 0) return entries;
      for (const dependency of missing) entries.push(await fetch(dependency));
    }
  } catch (error) {
    // The render fails with the same error.
    if (error instanceof RenderError) return entries;
    throw error;
  }
}

async function fetchDependency(
  { catalog, fetcher }: DependencyContext,
  { release, source, edited, isConverted }: SourceUse,
  dependency: MissingDependency,
): Promise<Dependency> {
  const { namespace = "" } = source.metadata;
  const findOriginId = (sources: readonly SourceObject[]): string =>
    findOrigin(dependency, groupSources(namespace, sources), fetcher.deps).id;
  const existing = catalog.listExisting(namespace);
  const sources = catalog.listEdited(namespace, edited);
  const origin = findOrigin(dependency, groupSources(namespace, sources), fetcher.deps);

  // The source controller keeps the version that it has resolved, even if a range now has a newer one.
  const key = getDependencyKey(dependency);
  const stored = catalog.get(getSourceId(source))?.status?.dependencies?.find((entry) =>
    getDependencyKey(entry) === key
  );
  if (stored?.digest && !stored.reason && (sources === existing || origin.id === findOriginId(existing))) {
    await fetcher.copyArtifact({
      digest: stored.digest,
      revision: stored.revision ?? "",
      url: stored.url,
      lastUpdateTime: "",
    });
    return stored;
  }

  // A Grant for one source must not give a change the credentials of the other sources in that namespace.
  const mayUse = ({ kind, metadata }: SourceObject): boolean =>
    !catalog.checkGrant(release.metadata.namespace ?? "", kind, metadata);
  const address = getAddress(dependency);
  // Find out whether the address is new to Convoy, because a plan may contact new addresses only in some cases. An
  // address in a source's `status.dependencies` is not new, even if every fetch has failed: the source controller
  // already contacts it.
  const entries = existing.filter(mayUse).flatMap(({ status }) => status?.dependencies ?? [])
    .filter((entry) => getAddress(entry) === address);
  const isNew = entries.length === 0;
  const isPublicOnly = isNew && isConverted && origin.id === "";
  try {
    if (origin.failure) throw new SourceFailure("Unsupported", origin.failure.message);
    // Each file has its own address. Otherwise a change could read any URL below a source's with its credentials.
    const isFile = dependency.type === "File" || dependency.type === "Resource";
    if (isNew && !isPublicOnly && (origin.id === "" || isFile)) {
      throw fetcher.refuseAddress(dependency.repository, namespace);
    }
    if (isNew && origin.id !== findOriginId(sources.filter(mayUse))) {
      const problem =
        `No Grant allows namespace ${release.metadata.namespace} to use the source that provides this dependency`;
      throw new UnplannedFetch("HostNotAllowed", problem);
    }
    return {
      ...toDependency(dependency),
      ...await fetcher.fetchDependency(
        dependency,
        groupSources(namespace, sources),
        entries.find(({ digest }) => digest),
      ),
    };
  } catch (error) {
    if (!(error instanceof SourceFailure)) throw error;
    const cause = isPublicOnly && error.reason === "HostNotAllowed"
      ? fetcher.refuseAddress(dependency.repository, namespace)
      : error;
    throw new SourceFailure(cause.reason, `${describeDependency(dependency)}: ${cause.message}`, { cause });
  }
}

/** Identifies what a fetch contacts, without the version. The `reference` of a file is the digest of its query. */
function getAddress({ type, repository, reference }: MissingDependency): string {
  if (type === "Git") return `Git ${repository.replace(/\.git$/, "")}`;
  return type ? `File ${repository.split("?")[0]} ${reference}` : `Chart ${repository}`;
}

/**
 * Returns the failure for a remote Kustomize resource whose URL refers to the pull request's own target branch. A plan
 * cannot predict the resource's files, because webhooks decide whether and when Convoy fetches them again after the
 * merge.
 */
export function mergedRemoteFailure(dependency: MissingDependency): SourceFailure {
  const problem = `The ${describeDependency(dependency)} follows the branch that the change is merged into`;
  const fix = "reference it by a relative path or a commit";
  return new UnplannedFetch("Unsupported", `${problem}, so a plan cannot predict its files; ${fix}`);
}

/** Returns the URL of the Git repository from which an entry was fetched, if any. */
export function getCloneUrl({ type, repository, version }: Dependency): string | undefined {
  if (type === "Resource" && version) return parseGitUrl(repository)?.url;
  return type === "Git" ? repository : undefined;
}

function groupSources(namespace: string, sources: readonly SourceObject[]): NamespaceSources {
  const registries = sources.filter((source): source is HelmRegistry => source.kind === "HelmRegistry");
  return { namespace, registries, repositories: sources.filter(isRepository) };
}
