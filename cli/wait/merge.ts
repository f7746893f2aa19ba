/** Ends a wait for a commit of another branch once a merge has brought it, because its result is that of the merge. @module */
import { isHash, parseCommit } from "../../shared/api/mod.ts";
import { describeCommit, type MergeInfo } from "../../shared/api/state/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { ignoreForbidden, type KubeClient } from "../../shared/kube/client/mod.ts";
import { type Application, readMerge } from "../../shared/relations/mod.ts";
import { askServer } from "./commit.ts";

/** A check lists all GitRepositories, and most commits that are not known are only about to be fetched. */
const INTERVAL_MS = 5_000;

/** Returns the function to call while the application's branch does not have the commit. */
export function createMergeCheck(
  client: KubeClient,
  { revision = "", clock }: { revision?: string | undefined; clock: Clock },
): (application: Application, signal: AbortSignal) => Promise<{ failed: string } | undefined> {
  let dueAt = -Infinity;
  return async (application, signal) => {
    if (!isHash(revision) || clock.monotonic() < dueAt) return undefined;
    dueAt = clock.monotonic() + INTERVAL_MS;
    const query = { revision, signal };
    const { merge } = await askServer<{ merge?: MergeInfo | null }>(client, application, "merge", query) ?? {};
    const { branch, commit } =
      (merge === undefined ? await ignoreForbidden(readMerge(client, application, query)) : merge) ?? {};
    return commit && {
      failed: `Commit ${describeCommit({ sha: parseCommit(revision) ?? revision })} is from another branch. ` +
        `"${application.metadata.name}" follows ${branch}, which received it in commit ${describeCommit(commit)}. ` +
        `Use --revision ${describeCommit({ sha: commit.sha })}`,
    };
  };
}
