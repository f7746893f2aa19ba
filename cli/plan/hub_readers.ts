/** Asks Convoy's API server which paths of a repository its Releases render. @module */
import {
  GIT_REPOSITORIES,
  type GitRepository,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  sourceObjectKey,
} from "../../shared/api/mod.ts";
import { listFileInputs } from "../../shared/api/state/mod.ts";
import { normalizeGitUrl } from "../../shared/base/net/mod.ts";
import { hasReason, keyOf, type KubeClient, type KubeObject, type Resource } from "../../shared/kube/client/mod.ts";
import type { RenderSettings } from "../../shared/render/pipeline/mod.ts";
import { listAll } from "../common/list_all.ts";

export interface Reader {
  /** The directory that the Release renders. Unset if it reads only values files from the repository. */
  path: string | undefined;
  render: RenderSettings;
  /** Whether the Release's manifests contain other Releases. */
  isParent?: boolean;
}

export interface HubReaders {
  readers: Reader[];
  /**
   * The paths from which new Releases could be created. They may be globs or templates. They come from ReleaseSets, and
   * from the Releases that convert an Argo CD or Flux repository (`spec.render.convert`).
   */
  patterns: string[];
}

const PATH_FIELD = /^(path|directories|files|values?Files|components)$/;

/**
 * Lists the paths of the repository that existing Releases render, and those that new Releases could use. If the user
 * may not list the Releases, the result assumes that any directory may be rendered.
 */
export async function listHubReaders(
  client: KubeClient,
  namespace: string,
  repository: GitRepository | undefined,
  signal: AbortSignal,
): Promise<HubReaders> {
  const patterns: string[] = [];
  async function list<T extends KubeObject>(resource: Resource): Promise<T[]> {
    for (const scope of [{}, { namespace }]) {
      try {
        return await Array.fromAsync(listAll<T>(client, resource, { ...scope, signal }));
      } catch (error) {
        if (!hasReason(error, "Forbidden")) throw error;
        if (resource !== GIT_REPOSITORIES) patterns.push("namespace" in scope ? "." : "*");
      }
    }
    return [];
  }
  const [repositories, releases, sets] = await Promise.all([
    list<GitRepository>(GIT_REPOSITORIES),
    list<Release>(RELEASES),
    list<ReleaseSet>(RELEASE_SETS),
  ]);
  const url = repository && normalizeGitUrl(repository.spec.url);
  const others = new Set(repositories.filter(({ spec }) => url && normalizeGitUrl(spec.url) !== url).map(keyOf));
  const readers = releases.flatMap(listFileInputs).flatMap(({ kind, use }): Reader[] => {
    const { source: { git }, render, hub } = use.spec;
    if (!git || others.has(sourceObjectKey(use))) return [];
    return [{ path: kind === "Values" ? undefined : git.path, render, isParent: hub !== undefined }];
  });
  const generators = [...sets.map(({ spec }) => spec), ...readers.map(({ render }) => render.convert?.objects)];
  return { readers, patterns: [...patterns, ...listPaths(generators, false)] };
}

function listPaths(value: unknown, isPath: boolean): string[] {
  if (typeof value === "string") return isPath ? [value] : [];
  if (Array.isArray(value)) return value.flatMap((item) => listPaths(item, isPath));
  return Object.entries(value ?? {}).flatMap(([key, item]) => listPaths(item, PATH_FIELD.test(key)));
}
