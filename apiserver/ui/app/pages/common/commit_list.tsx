/** Lists the commits that an approval deploys, or that a rollback undoes. @module */
import type { JSX } from "preact";
import type { CommitInfo, CommitRange } from "../../../../../shared/api/state/mod.ts";
import type { KubeObject, Resource } from "../../../../../shared/kube/client/mod.ts";
import { type Loaded, useGet } from "../../api/hooks.ts";
import { apiPath } from "../../api/resources.ts";
import { commitHref } from "../../router.ts";
import { formatCount } from "./format.ts";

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

export function CommitList(props: RangeProps): JSX.Element {
  return <LoadedCommits {...useCommitRange(props)} namespace={props.owner.namespace} />;
}

export function LoadedCommits(
  { data, error, namespace }: ReturnType<typeof useCommitRange> & { namespace: string | undefined },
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
            <CommitLink {...commit} namespace={namespace} />
          </li>
        ))}
        {omitted > 0 && <li>and {omitted} more</li>}
      </ul>
    </div>
  );
}

export function CommitLink(
  { sha, subject, author, namespace }: CommitInfo & { namespace: string | undefined },
): JSX.Element {
  return (
    <>
      <a href={commitHref(sha, namespace)}>
        <code>{sha.slice(0, 7)}</code>
      </a>{" "}
      <bdi>{subject}</bdi> {author && (
        <span class="muted">
          by <bdi>{author}</bdi>
        </span>
      )}
    </>
  );
}
