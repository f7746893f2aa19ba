/** The part of `convoy unpin` that Releases and ReleaseSets share. @module */
import { describeCommits } from "../../../../shared/api/state/mod.ts";
import type { KubeClient } from "../../../../shared/kube/client/mod.ts";
import type { Application } from "../../../../shared/relations/mod.ts";
import { formatError } from "../../../common/format_error.ts";
import { fetchCommitRange } from "../../../explain/commits.ts";
import type { CommandIo } from "../../common/shared.ts";

/** How long an unpin waits for a fetch or a Render that it can do without. */
export const OPTIONAL_WAIT_MS = 20_000;

/** Lists the commits since the rollback, and asks whether the newest revision is its fix. */
export async function askForFix(
  client: KubeClient,
  application: Application,
  { undone, newest, title }: { undone: string; newest: string; title: string },
  io: CommandIo,
): Promise<boolean> {
  const range = await fetchCommitRange(client, application, undone, newest, io.printError);
  if (range?.commits.length) io.printError(["Commits since the rollback:", ...describeCommits(range)].join("\n  "));
  return await io.confirm!(`Is the newest revision of "${application.metadata.name}", ${title}, the fix?`);
}

/** A pin must be removable while the Git host is down, so a failure is only a warning. */
export function warnOnFailure<T>(work: Promise<T>, report: (text: string) => void): Promise<T | undefined> {
  return work.catch((error) => void report(`warning: the newest revision may be missing: ${formatError(error)}`));
}
