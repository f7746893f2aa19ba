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

/** Whether a revision's ID must be shown, because it has no commit or shares its commit with another revision. */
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

/** Replaces the commands, field paths, timestamps and revision IDs in a message of the set. */
export function rewordMessage(set: ReleaseSet, message: string, step?: StepStatus): string {
  const rename = (id: string): string | undefined =>
    getRevision(set, id) && !needsRevisionId(set, id)
      ? summarizeRevision(set, id, id === step?.revision ? step.step : undefined).version
      : undefined;
  return renameRevisions(formatMessage(message, true), rename);
}
