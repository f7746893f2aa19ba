/** Identifies a revision of a ReleaseSet by its commit or version. @module */
import type { JSX } from "preact";
import type { ReleaseSet } from "../../../../../shared/api/mod.ts";
import { summarizeRevision } from "../../../../../shared/api/state/mod.ts";

/** The ID is shown too, because messages use it and because revisions can share a commit. */
export function Revision({ set, id }: { set: Pick<ReleaseSet, "status">; id: string }): JSX.Element {
  const { version, subject, author } = summarizeRevision(set, id);
  return (
    <div class="revision">
      <div>
        <code class="version">{version || id}</code> <bdi title={subject}>{subject}</bdi>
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
