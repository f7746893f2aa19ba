/** Lets a parent finish its rollouts while the uninstall of a child that it has deleted waits for a user. @module */
import { describePausedUninstall, GROUP, isDeletionPaused } from "../../api/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { ChangeSet } from "./change_set.ts";

export async function waitForPausedChildren(
  { release, peers }: Uses<"release" | "peers">,
  stale: readonly ManagedEntry[],
): Promise<ChangeSet> {
  const changes: ChangeSet = new Map();
  for (const entry of release.spec.hub ? stale : []) {
    if (entry.group !== GROUP || entry.kind !== "Release") continue;
    const child = await peers.readRelease(keyOf({ metadata: entry }));
    if (!child || !isDeletionPaused(child)) continue;
    if (findCondition(child.status?.conditions, "Applied")?.reason !== "Suspended") continue;
    changes.set(entry, {
      action: "Wait",
      reason: "Paused",
      message: `waits because ${describePausedUninstall(child)}`,
    });
  }
  return changes;
}
