/** Decides which stale objects are handed over to other Releases, and which must wait for them. @module */
import { loadStoredObjects } from "../../hub/mod.ts";
import { getSourceArtifact } from "../../hub/source_use/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { type Claim, findClaims, formatApplication, type Sign, SIGNS, toRenderedContent } from "../../relations/mod.ts";
import { entryId, type EntryKey, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { listReceivers } from "../peers/sharing.ts";
import { NO_ARTIFACTS } from "../peers/stored_peers.ts";
import { type ChangeSet, type ObjectChange, toDoubt } from "./change_set.ts";
import {
  describeDelay,
  listLaterReceivers,
  listOwners,
  type Receiver,
  toPlannedContent,
  toReceiver,
} from "./receivers.ts";
import type { HandoverInputs, Removal, Revision } from "./unrendered.ts";

/**
 * Finds the removed objects that peers claim or may still claim, and registers the wait for those peers. A pinned Render
 * has no digest and waits for no peer.
 */
export async function decideHandovers(inputs: HandoverInputs, stale: readonly ManagedEntry[]): Promise<ChangeSet> {
  const ctx: Removal = { ...inputs, rendered: findRemovingRevision(inputs), entries: stale, cause: "prune" };
  const { release, peers, rendered } = ctx;
  // The objects of a following root are named after it, so they cannot move to the root of another cluster.
  const waits = release.spec.pruneHandover === "Wait" && !release.spec.render.convert &&
    rendered.digest !== undefined && stale.length > 0;
  const others = await listReceivers(peers, release, stale);
  const later = waits ? await listLaterReceivers(ctx, others) : [];
  const changes: ChangeSet = new Map();
  const awaited = new Set<string>();
  for (const [entry, claim] of findClaims([...listOwners(peers, others, stale), ...later], stale, "prune")) {
    if (claim.state === "Unclaimed") continue;
    changes.set(entry, toChange(ctx, claim));
    if (claim.by.release && later.includes(claim.by)) awaited.add(claim.by.name);
  }
  const queued = later.filter(({ content }) => content.type === "Queued").map(({ name }) => name);
  peers.waits.wait(keyOf(release), queued.length > 0 ? queued : [...awaited], queued.length === 0);
  return changes;
}

/**
 * Returns a revision that has the change which removed the objects. A reused snapshot is older than that change, so the
 * files of the peers in it cannot show a move, and the newest commit takes its place.
 */
function findRemovingRevision({ release, peers, rendered }: HandoverInputs): Revision {
  const isOlder = rendered.digest !== undefined &&
    getSourceArtifact(release, peers.sources)?.digest === rendered.digest &&
    peers.sets?.reusesSnapshot(release, rendered.revision);
  const head = isOlder ? peers.findHead(release) : undefined;
  return head?.digest && head.revision ? { digest: head.digest, revision: head.revision } : rendered;
}

/** Says why a neighbor may have an object. A dry run must not promise a wait that the controller may find unnecessary. */
export function describeSign({ artifacts }: Pick<HandoverInputs, "artifacts">, sign: Sign): string {
  const isDryRun = artifacts === NO_ARTIFACTS && (sign === "Unsearchable" || sign === "NoHistory");
  return isDryRun
    ? "but only if its files may contain the objects. A dry run cannot check that, so they may be deleted"
    : `because ${SIGNS[sign]}`;
}

function toChange(ctx: HandoverInputs, claim: Exclude<Claim<Receiver>, { state: "Unclaimed" }>): ObjectChange {
  const { by } = claim;
  if (claim.state === "Claimed" && claim.isActive) return { action: "HandOver", to: by.name };
  const { title, cause } = describeDelay(by, ctx.release);
  const heldBy = formatApplication(by.application);
  if (claim.state === "Possible") {
    const message = `waits for ${title} (${cause}), which may take it over, ${describeSign(ctx, claim.sign)}`;
    return toDoubt(ctx.release, heldBy, message);
  }
  const message =
    `waits for ${title} to take it over, or to show that it does not need it at ${ctx.rendered.revision} (${cause})`;
  return claim.state === "Pending"
    ? { action: "Wait", reason: "NotReadYet", message }
    : { action: "Wait", reason: "Claimed", message, heldBy };
}

/** Returns the key of the Release that has each object in its active Render, or else in its next one, by entry ID. */
export async function findNewOwners(
  { release, peers, client }: Uses<"release" | "peers" | "client">,
  objects: readonly EntryKey[],
  includesNext = true,
): Promise<Map<string, string>> {
  const others = await listReceivers(peers, release, objects);
  const receivers: Receiver[] = [];
  for (const peer of includesNext ? peers.list(release) : []) {
    const { release: other, plannedEntries } = peer;
    const next = other.status?.next && await loadStoredObjects(other.status.next.renderRef, other, client);
    const content = plannedEntries ? toPlannedContent(plannedEntries) : next && toRenderedContent(next, other);
    if (content) receivers.push(toReceiver(peers, peer, { content, reason: "Held" }));
  }
  const claims = findClaims([...listOwners(peers, others, objects), ...receivers], objects, "uninstall");
  return new Map(
    claims.entries().flatMap(([key, claim]) =>
      claim.state === "Claimed" ? [[entryId(key), claim.by.name] as const] : []
    ),
  );
}
