/** Keeps a held object if a later commit, such as the revert of a broken move, gives it back to its Release. @module */
import { createManifestFinder, loadStoredObjects } from "../../hub/mod.ts";
import { isSameRevision } from "../../hub/source_use/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { entryKey, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { ChangeSet } from "./change_set.ts";
import { loadSetPreview } from "./handover.ts";

/** Call it after the peers were read. They can get that commit long before this Release does. */
export async function waitForOwnRender(
  { release, peers, peers: { sets }, client, rendered }: Uses<"release" | "peers" | "client" | "rendered">,
  stale: readonly ManagedEntry[],
): Promise<ChangeSet> {
  const { unpruned, renderRef, next } = release.status ?? {};
  const wasHeld = unpruned !== undefined && renderRef === rendered.renderRef;
  if (!wasHeld || release.spec.pruneHandover !== "Wait" || rendered.digest === undefined) return new Map();
  const head = peers.findHead(release);
  if (!head || isSameRevision(rendered, head) || sets?.isForced(release)) return new Map();
  const set = sets?.findSet(release);
  let objects: readonly Unstructured[] | undefined;
  if (set && set.spec.strategy.commits !== "Follow") {
    if (!await sets!.describeBehind(release, release, true)) return new Map();
    if (sets!.hasReadSource(set, release)) objects = (await loadSetPreview(client, set, release))?.objects;
  } else if (next && next.revision === head.revision) {
    objects = await loadStoredObjects(next.renderRef, release, client);
  }
  const find = objects && createManifestFinder(objects, release);
  const message = `waits for the rollout of ${head.revision}, which may contain it again`;
  const restored = stale.filter((entry) => !find || find(entryKey(entry)));
  return new Map(restored.map((entry) => [entry, { action: "Wait", reason: "MayBeClaimed", message }]));
}
