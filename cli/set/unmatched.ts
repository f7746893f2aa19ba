/** Waits for the deletions that `convoy approve --deletion` has approved. @module */
import type { ReleaseSet } from "../../shared/api/mod.ts";
import { getRolloutCondition, isCurrent } from "../../shared/api/state/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { formatSet } from "../../shared/relations/mod.ts";
import { evaluateDeletion } from "../wait/deletion.ts";
import { poll, type WaitOptions } from "../wait/poll.ts";
import { listMembers, rereadSet } from "./client.ts";

/** @param approved the response to the approval */
export function waitForUnmatchedDeletion(
  client: KubeClient,
  approved: ReleaseSet,
  options: WaitOptions,
): Promise<ReleaseSet> {
  const { id, releases: names, count } = approved.status!.unmatched!;
  const fail = (cause: string): { failed: string } => ({
    failed: `${formatSet(approved)} has stored the approval, but ${cause}`,
  });
  return poll<ReleaseSet>(async (signal) => {
    const set = await rereadSet(client, approved, signal);
    if (!isCurrent(getRolloutCondition(set), set)) return { pending: "the controller has not seen the approval" };
    const { unmatched } = set.status!;
    const members = await listMembers(client, set);
    // The status names only the first Releases, so the others are recognized by their deletion.
    const remaining = members.filter(({ metadata }) =>
      names.includes(metadata.name) || (count > names.length && metadata.deletionTimestamp)
    );
    const untouched = remaining.filter(({ metadata }) => !metadata.deletionTimestamp);
    const list = formatNames(untouched.map(({ metadata }) => metadata.name));
    if (untouched.length > 0) {
      if (set.spec.onUnmatch === "Keep") return fail(`spec.onUnmatch is Keep, so it does not delete ${list}`);
      if (set.spec.suspend) return fail(`it is paused, so it does not delete ${list}`);
      if (unmatched?.id !== id) {
        return fail(
          `the Releases that it no longer selects have changed since the approval, so it has not deleted ${list}`,
        );
      }
      return { pending: `the set has not deleted ${list}` };
    }
    const states = remaining.map(evaluateDeletion);
    if (states[0]) return states.find((state) => state.failsIfLasting) ?? states[0];
    if (count <= names.length || !unmatched) return { done: set };
    return unmatched.id === id
      ? { pending: `the set has not deleted ${formatNames(unmatched.releases)}` }
      : fail("its selection has changed: see status.unmatched");
  }, { ...options, timeoutMessage: `The Releases that ${formatSet(approved)} no longer selects were not deleted` });
}
