/** Puts the messages and revisions of a ReleaseSet into the words of its page. @module */
import type { ReleaseSet } from "../../../../../shared/api/mod.ts";
import { getRevision, nameRevision, summarizeRevision } from "../../../../../shared/api/state/mod.ts";
import { formatMessage } from "../common/format.ts";

/** Whether the ID is needed, because no commit names the revision or another revision has the same one. */
export function needsRevisionId(set: ReleaseSet, id: string): boolean {
  const { version } = summarizeRevision(set, id);
  return !version ||
    (set.status?.revisions ?? []).some(({ revision }) =>
      revision !== id && summarizeRevision(set, revision).version === version
    );
}

/** Returns a text such as `4f2a9c1 "Fix the cart" by Ann`. */
export function describeVersion(set: ReleaseSet, id: string): string {
  const isShared = summarizeRevision(set, id).version !== "" && needsRevisionId(set, id);
  return nameRevision(set, id) + (isShared ? ` (revision ${id})` : "");
}

/** The controller writes its messages for the CLI. The page has a button for each of these commands. */
const PHRASES: readonly (readonly [RegExp, string])[] = [
  [/run convoy approve --skip/g, "choose Skip"],
  [/run convoy pin releaseset\/.*?, and then convoy unpin \S+ --step [\w.-]*\w/g, "choose Pin queued, and then Unpin"],
  [/pin the step to revision \w+ and then unpin it/g, "choose Pin queued, and then Unpin"],
  [/run convoy unpin releaseset\/\S+ --step \S+ --revision \w+/g, "choose Name as fix"],
  [/convoy rollback releaseset\/\S+ --step \d+/g, "Roll back"],
  [/pin one from convoy history, or run convoy unpin/g, "choose Unpin, or roll back from History"],
  [/convoy unpin(?= ends)/g, "Unpin"],
  [/convoy sync(?= tries)/g, "Sync"],
  [/(?<=aiting for )convoy sync/g, "a manual sync"],
  [/convoy status shows why/g, "their Releases show why"],
  [/(?:suspended|paused) by spec\.suspend/g, "paused"],
  [/ \(onChange: Queue\)/g, ""],
  [/window in spec\.strategy\.\S*windows/g, "deployment window"],
];

/** Replaces the commands, field paths, timestamps and revision IDs in a message of the set. */
export function rewordMessage(set: ReleaseSet, message: string): string {
  return PHRASES.reduce((text, [pattern, phrase]) => text.replace(pattern, phrase), formatMessage(message, true))
    .replace(
      /\b(?:[Rr]evision )?([0-9a-f]{12})\b/g,
      (text, id) => getRevision(set, id) && !needsRevisionId(set, id) ? summarizeRevision(set, id).version : text,
    );
}
