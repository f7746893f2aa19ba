/** Identifies a revision of a ReleaseSet by its commit or version. @module */
import { commitHref } from "../../router.ts";
import type { JSX } from "preact";
import type { ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import {
  formatRunningVersions,
  formatStepVersions,
  getRevision,
  listShownSources,
  summarizeRevision,
} from "../../../../../shared/api/state/mod.ts";

/**
 * The ID is shown too, because messages use it and because revisions can share a commit. With `step`, its images and chart come first.
 * With `current`, those that run in that step do.
 */
export function Revision(
  { set, id, step = 0, current }: { set: ReleaseSet; id: string; step?: number; current?: StepStatus },
): JSX.Element {
  const { version, subject, author } = summarizeRevision(set, id);
  const versions = current ? formatRunningVersions(set, current) : formatStepVersions(set, step, id);
  const commit = listShownSources(getRevision(set, id)).find(({ kind }) => kind === "GitRepository")?.revision?.split(
    ":",
  ).at(-1);
  const name = <code class="version">{version || id}</code>;
  return (
    <div class="revision">
      {versions && <strong class="message">{versions}</strong>}
      <div>
        {commit
          ? <a href={commitHref(commit, set.metadata.namespace)} title="Show where this commit is">{name}</a>
          : name} <bdi title={subject}>{subject}</bdi>
      </div>
      {version && (
        <div class="muted small">
          {author && (
            <>
              <bdi>{author}</bdi>
              {" · "}
            </>
          )}revision {id}
        </div>
      )}
    </div>
  );
}
