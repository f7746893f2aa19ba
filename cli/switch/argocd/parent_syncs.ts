/**
 * Waits for the running syncs of an Application's parents. When a parent's sync starts, it copies the live values of
 * the child's fields that are listed in `ignoreDifferences`. It writes them back seconds later. If `convoy switch`
 * resumes the child in between, that write restores the old values and so stops the child again.
 * @module
 */
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { formatTitle, ignoreNotFound, keyOf } from "../../../shared/kube/client/mod.ts";
import { type Application, APPLICATIONS, hasOperation } from "./application.ts";
import type { Installation } from "./installation.ts";
import { findParents } from "./parents.ts";

/**
 * Returns a function to poll. It watches the parents' syncs that were running at its first call. While one of them may
 * still write the child, it returns a message that names the parent. Otherwise it returns undefined.
 * @param limitMs the longest wait. A sync that takes longer is harmless: it has not reached the child's sync wave, and
 * reads the child's fields again when it does
 */
export function watchParentSyncs(
  installation: Installation,
  child: Application,
  clock: Clock,
  limitMs: number,
): (signal: AbortSignal) => Promise<string | undefined> {
  const starts = new Map<string, string | undefined>();
  let deadline: number | undefined;
  return async (signal) => {
    if (clock.monotonic() >= (deadline ??= clock.monotonic() + limitMs)) return undefined;
    let pending: string | undefined;
    for (const { metadata } of findParents(installation, child)) {
      const parent = await ignoreNotFound(installation.client.get<Application>(APPLICATIONS, metadata, { signal }));
      const { startedAt, syncResult } = parent && hasOperation(parent) && parent.status?.operationState || {};
      const isSame = starts.getOrInsert(keyOf({ metadata }), startedAt) === startedAt;
      const hasWritten = syncResult?.resources?.some((entry) =>
        entry.kind === APPLICATIONS.kind && keyOf({ metadata: entry }) === keyOf(child)
      );
      if (startedAt && isSame && !hasWritten) pending = `${formatTitle(parent!)} is syncing`;
    }
    return pending;
  };
}
