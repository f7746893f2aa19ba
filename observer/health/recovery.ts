/** Records the end of an object's last problem, so that a ReleaseSet restarts its soak even if it missed the problem. @module */
import type { InventoryEntry, Release } from "../../shared/api/mod.ts";
import { isSound, omitBuiltInRule } from "../../shared/api/state/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import type { EntryResult } from "./assess_entries.ts";
import { getSetKey } from "./pods/soaks.ts";

/** Returns the entry's new `recovery`. Its cause is a stored text, which is already redacted. */
export function findRecovery(release: Release, result: EntryResult, now: number): InventoryEntry["recovery"] {
  const { entry, state, pods } = result;
  if (!getSetKey(release) || result.assessedRenderRef !== entry.assessedRenderRef) return undefined;
  // The end of a rollout starts the soak period anyway.
  if (release.status?.history?.at(-1)?.result !== "Succeeded") return entry.recovery;
  const time = rfc3339(now);
  if (pods && entry.pods && pods.template !== entry.pods.template) {
    return { time, cause: "its Pod template was changed" };
  }
  if (isSound(entry) || !isSound({ ...entry, state, pods })) return entry.recovery;
  return { time, cause: entry.pods?.fault ?? omitBuiltInRule(entry.message ?? `it was ${entry.state}`) };
}
