/** Lists the commits that an approval deploys, or that a rollback undoes. @module */
import type { JSX } from "preact";
import type { CommitRange } from "../../../../../shared/api/state/mod.ts";
import type { KubeObject, Resource } from "../../../../../shared/kube/client/mod.ts";
import { type Loaded, useGet } from "../../api/hooks.ts";
import { apiPath } from "../../api/resources.ts";
import { formatCount } from "./format.ts";
import { Version, type VersionProps } from "./version.tsx";

interface RangeProps {
  resource: Resource;
  owner: KubeObject["metadata"];
  from: string | undefined;
  to: string;
}

export function useCommitRange({ resource, owner, from, to }: RangeProps): Loaded<{ changes?: CommitRange | null }> {
  const query = from && new URLSearchParams({ part: "changes", from, revision: to });
  return useGet(query ? `${apiPath(resource, owner.namespace, owner.name, "source")}?${query}` : undefined);
}

export function CommitList({ repository, ...props }: RangeProps & Pick<VersionProps, "repository">): JSX.Element {
  return <LoadedCommits {...useCommitRange(props)} namespace={props.owner.namespace} repository={repository} />;
}

export function LoadedCommits(
  { data, error, ...source }: ReturnType<typeof useCommitRange> & Pick<VersionProps, "namespace" | "repository">,
): JSX.Element | null {
  if (error) return <p class="muted">The commits are not shown: {error.message}</p>;
  if (!data?.changes?.commits.length) return null;
  const { commits, omitted, isUndone } = data.changes;
  return (
    <div class="commit-list">
      <h3>{isUndone ? "Undoes" : "Deploys"} {formatCount(commits.length + omitted, "commit")}</h3>
      <ul aria-label="Commits">
        {commits.map((commit) => (
          <li key={commit.sha}>
            <Version {...source} revision={commit.sha} subject={commit.subject} author={commit.author} />
          </li>
        ))}
        {omitted > 0 && <li>and {omitted} more</li>}
      </ul>
    </div>
  );
}
