/** Keeps a switched Release from deleting an object that moves to an application which the other tool deploys. @module */
import type { Release } from "../../api/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { type ClaimCause, findClaims, formatApplication, type NeighborContent } from "../../relations/mod.ts";
import { entryId, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { isApplyingChildren } from "../common/mod.ts";
import type { Peer } from "../peers/peers.ts";
import { type ChangeSet, toDoubt } from "./change_set.ts";
import { describeSign } from "./handover.ts";
import { describeDelay, type Receiver, toReceiver } from "./receivers.ts";
import { describeUnrendered, type HandoverInputs } from "./unrendered.ts";

type Context = Omit<HandoverInputs, "rendered">;

/** Returns the name of the observing Release that renders an object, by entry ID. */
export function findObserved({ release, peers }: Uses<"release" | "peers">): Map<string, string> {
  return new Map(
    peers.listObservers(release).flatMap((peer) =>
      peer.entries().map((entry) => [entryId(entry), peer.release.metadata.name])
    ),
  );
}

/** Holds the objects that an observing Release may have at a commit that it has not rendered. */
export async function waitForObservers(
  ctx: Context,
  stale: readonly ManagedEntry[],
  cause: ClaimCause = "prune",
): Promise<ChangeSet> {
  const { release, peers } = ctx;
  const changes: ChangeSet = new Map();
  if (!release.spec.convertedFrom || release.spec.pruneHandover !== "Wait") return changes;
  const observed = findObserved(ctx);
  const entries = stale.filter((entry) => !observed.has(entryId(entry)));
  const receivers: Receiver[] = [];
  for (const peer of entries.length > 0 ? peers.listObservers(release) : []) {
    const content = await describeContent(ctx, peer, entries, cause);
    if (content) receivers.push(toReceiver(peers, peer, { content, reason: "NotReadYet" }));
  }
  // The root removes an application only after it has applied the others.
  const root = cause === "prune" ? await peers.readRelease(getOwner(release)?.release) : undefined;
  if (root && (isApplyingChildren(root) || peers.isAboutToRender(root))) {
    receivers.push({ name: keyOf(root), application: root, content: { type: "Queued" }, reason: "ChildNotCreated" });
  }
  for (const [entry, claim] of findClaims(receivers, entries, cause)) {
    if (claim.state === "Unclaimed") continue;
    const { title, cause } = describeDelay(claim.by, release);
    const message = `waits for ${title} (${cause}), which may take it over`;
    changes.set(
      entry,
      claim.state === "Possible"
        ? toDoubt(release, formatApplication(claim.by.application), `${message}, ${describeSign(ctx, claim.sign)}`)
        : { action: "Wait", reason: "NotReadYet", message },
    );
  }
  return changes;
}

/** Returns undefined if its inventory shows all that it may have. */
async function describeContent(
  ctx: Context,
  peer: Peer,
  entries: readonly ManagedEntry[],
  cause: ClaimCause,
): Promise<NeighborContent | undefined> {
  const { release, peers } = ctx;
  const other = peer.release;
  if (peers.awaitsPrune(other)) return undefined;
  if (peers.isAboutToRender(other)) {
    peers.waits.onAwaited(keyOf(other));
    return { type: "Queued" };
  }
  if (findCondition(other.status?.conditions, "Applied")?.status !== "False") return undefined;
  if (!other.status?.next && isSameApplication(release, other)) {
    return { type: "Unrendered", hasTemplates: true, isSameApplication: true };
  }
  const { digest, revision = "" } = peers.findHead(release) ?? {};
  if (digest === undefined || !peers.sourceOverlap(release, other)) return undefined;
  const removal = { ...ctx, rendered: { digest, revision }, entries, cause };
  const content = await describeUnrendered(removal, { application: other, specs: [other], peer });
  // It can be broken for months, so it claims only by a commit that has changed both.
  return content.isChangedTogether === false ? undefined : content;
}

/** Whether both deploy the same files to the same namespace, as before and after a rename. */
export function isSameApplication(one: Pick<Release, "spec">, other: Pick<Release, "spec">): boolean {
  const identify = ({ spec: { cluster, source: { git, chart, oci }, render } }: Pick<Release, "spec">): string =>
    [cluster.name, git?.path, chart?.name, oci?.repository, render?.targetNamespace].join();
  return identify(one) === identify(other);
}
