/** Shows a version in the same way on every page, with links to its commit in this UI and on the Git host. @module */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { GitRepository, Release } from "../../../../../shared/api/mod.ts";
import { findCommitUrl } from "../../../../../shared/base/format/mod.ts";
import { requestJson } from "../../api/client.ts";
import { apiPath, GIT_REPOSITORIES } from "../../api/resources.ts";
import { session } from "../../api/session.ts";
import { Icon } from "../../components/mod.ts";
import { commitHref } from "../../router.ts";
import { formatVersion, parseVersionCommit } from "./format.ts";
import type { ObjectKey } from "./layout.tsx";

export interface VersionProps {
  /** A source's revision, such as `main@sha1:…` or `1.2.0@sha256:…`, or the hash of a commit. */
  revision: string | undefined;
  /** The application's namespace. The link opens the commit's page, which looks for the commit there first. */
  namespace: string | undefined;
  /** The GitRepository of the commit. Without it, there is no link to the Git host. */
  repository?: ObjectKey | undefined;
  subject?: string | undefined;
  author?: string | undefined;
}

export function Version({ revision, namespace, repository, subject, author }: VersionProps): JSX.Element | null {
  const commit = revision && parseVersionCommit(revision, repository !== undefined);
  const hostUrl = useCommitUrl(repository, commit);
  if (!revision) return null;
  const name = formatVersion(commit || revision);
  const label = hostUrl && `Open ${name} on ${new URL(hostUrl).hostname}`;
  return (
    <span class="version-name">
      <span class="version-links">
        {commit
          ? (
            <a href={commitHref(commit, namespace)} title="Show where this commit is">
              <code>{name}</code>
            </a>
          )
          : <code title={revision}>{name}</code>}
        {hostUrl && (
          <a class="host-link" href={hostUrl} target="_blank" rel="noreferrer" title={label} aria-label={label}>
            <Icon name="external" />
          </a>
        )}
      </span>
      {subject && " "}
      {subject && <bdi>{subject}</bdi>}
      {author && " "}
      {author && (
        <span class="muted">
          by <bdi>{author}</bdi>
        </span>
      )}
    </span>
  );
}

/**
 * Returns the props `namespace` and `repository` that `Version` needs to link to a Release's commits. Use it as in
 * `<Version {...locateVersions(release)} revision={…} />`.
 */
export function locateVersions(
  { metadata: { namespace = "" }, spec: { source } }: Release,
): Pick<VersionProps, "namespace" | "repository"> {
  return {
    namespace,
    repository: source.git && { namespace: source.namespace ?? namespace, name: source.git.repository },
  };
}

/** Returns the commit's page on the Git host, unless the user may not read the repository. */
export function useCommitUrl(repository: ObjectKey | undefined, commit: string | undefined): string | undefined {
  const path = repository && commit && apiPath(GIT_REPOSITORIES, repository.namespace, repository.name);
  const [read, setRead] = useState<{ path: string; spec: RepositorySpec }>();
  useEffect(() => {
    let isCurrent = true;
    if (path) readRepository(path).then((spec) => isCurrent && setRead({ path, spec }));
    return () => void (isCurrent = false);
  }, [path]);
  const spec = read?.path === path ? read?.spec : undefined;
  return spec && findCommitUrl(spec.url, commit!, spec.pullRequests?.type);
}

type RepositorySpec = GitRepository["spec"] | undefined;

const CACHE_MS = 60_000;
/** The cached GET request for each GitRepository, by API path, so that links to its commits share one request. */
const repositories = new Map<string, Promise<RepositorySpec>>();
session.subscribe(() => repositories.clear());

function readRepository(path: string): Promise<RepositorySpec> {
  if (!repositories.has(path)) {
    repositories.set(path, requestJson<GitRepository>(path).then(({ spec }) => spec, () => undefined));
    setTimeout(() => repositories.delete(path), CACHE_MS);
  }
  return repositories.get(path)!;
}
