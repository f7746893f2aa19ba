/** Implements `convoy wait` for ReleaseSets. @module */
import { MIN_HASH_LENGTH, type Release } from "../../../shared/api/mod.ts";
import { hasReason } from "../../../shared/kube/client/mod.ts";
import { requestSetSync } from "../../set/client.ts";
import type { CommandIo } from "../common/shared.ts";
import { UsageError } from "../../common/output.ts";
import type { Selection } from "../../common/targets.ts";
import { isMovingName } from "../../wait/revision.ts";
import { runSetRequest, type SetOptions } from "../common/set_run.ts";
import { resolveStep } from "../../set/selection.ts";
import { waitForSet, waitForSetSync } from "../../set/wait.ts";

export function waitForSets(
  selection: Selection,
  options: SetOptions & { revision?: string },
  io: CommandIo,
): Promise<void> {
  const { revision } = options;
  return runSetRequest(selection, { ...options, wait: true }, io, async (set, { client, report }) => {
    const step = resolveStep(set, options);
    if (revision !== undefined && isMovingName(revision, set.spec.template as Release)) {
      throw new UsageError(
        `Cannot wait for "${revision}": --revision takes a revision ID, a commit or digest of at least ` +
          `${MIN_HASH_LENGTH} digits, or a version such as 1.2.3. A branch or tag name could match the previous content`,
      );
    }
    // Until the sources are fetched, the newest revision of the set can be older than the user's push.
    const fetching = revision !== undefined ? undefined : await requestSetSync(client, set.metadata, { retry: false })
      .catch((error) => {
        if (!hasReason(error, "Forbidden")) throw error;
        report("warning: you may not fetch the sources, so this waits for the last fetched revision; pass --revision");
      });
    return {
      set,
      async wait(context) {
        if (fetching) await waitForSetSync(client, fetching, context);
        return await waitForSet(client, set, { ...context, step, revision });
      },
      describe: (title, waited) => `${title} ${waited}`,
    };
  });
}
