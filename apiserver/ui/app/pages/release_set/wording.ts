/** Formats a ReleaseSet's messages and revisions for its page, naming revisions by commit where possible. @module */
import type { ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import {
  getRevision,
  nameRevision,
  type RevisionPlace,
  summarizeRevision,
} from "../../../../../shared/api/state/mod.ts";
import { formatMessage } from "../common/format.ts";
import { renameRevisions } from "../common/phrases.ts";

/**
 * Whether the UI must show a ReleaseSet revision's own ID. It normally shows only the revision's commit. That is not
 * enough if the revision has no commit, or if another revision has the same one, as after an edit of the template.
 */
export function needsRevisionId(set: ReleaseSet, id: string): boolean {
  const { version } = summarizeRevision(set, id);
  return !version ||
    (set.status?.revisions ?? []).some(({ revision }) =>
      revision !== id && summarizeRevision(set, revision).version === version
    );
}

/** Returns a text such as `4f2a9c1 "Fix the cart" by renovate`. */
export function describeVersion(set: ReleaseSet, id: string, place?: RevisionPlace): string {
  const isShared = summarizeRevision(set, id).version !== "" && needsRevisionId(set, id);
  return nameRevision(set, id, place) + (isShared ? ` (revision ${id})` : "");
}

/**
 * Rewords a ReleaseSet's status message for the UI. It replaces CLI commands and field paths with the UI's words, and
 * timestamps with local times. It replaces a revision ID with the commit, unless several revisions share that commit.
 */
export function rewordMessage(set: ReleaseSet, message: string, step?: StepStatus): string {
  const rename = (id: string): string | undefined =>
    getRevision(set, id) && !needsRevisionId(set, id)
      ? summarizeRevision(set, id, id === step?.revision ? step.step : undefined).version
      : undefined;
  return renameRevisions(formatMessage(message, true), rename);
}
