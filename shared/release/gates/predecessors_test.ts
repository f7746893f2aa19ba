import assert from "node:assert/strict";
import { GROUP } from "../../api/mod.ts";
import { OWNER_ANNOTATION, OWNER_LABEL } from "../../cluster/target/mod.ts";
import { checkPredecessors } from "./predecessors.ts";
import { PeerReleases } from "../peers/peers.ts";

/** Checks a rollout in wave 1, whose sibling in wave 0 waits and was removed from the Render of their parent. */
async function checkAfterRemoval(parentSpec: { prune: boolean }): Promise<string | undefined> {
  const owned = { labels: { [OWNER_LABEL]: "1" }, annotations: { [OWNER_ANNOTATION]: "default/parent" } };
  const child = (name: string, clusterWave: number) => ({
    metadata: { namespace: "default", name, generation: 1, ...owned },
    spec: { cluster: { name: "c1" }, clusterWave },
  });
  const conditions = [{ type: "Applied", status: "Unknown", reason: "WaitingForDependency", observedGeneration: 1 }];
  const removed = { ...child("removed", 0), status: { conditions } };
  const release = child("app", 1);
  const parent = { metadata: { namespace: "default", name: "parent", uid: "1" }, spec: parentSpec };
  const entry = { group: GROUP, kind: "Release", namespace: "default", name: "removed" };
  const inventory = [{ ...entry, renderRef: "old", stale: true }];
  const ctx = {
    release,
    status: {},
    peers: new PeerReleases({} as never),
    releases: { get: () => parent, byIndex: () => [removed, release] },
    inventories: { get: () => ({ inventory }) },
  };
  const blocked = await checkPredecessors(
    ctx as never,
    { plan: { rollout: "Start" }, rendered: { renderRef: "new" } } as never,
  );
  return blocked?.reason;
}

Deno.test("a cluster wave passes a removed child only if its parent prunes", async () => {
  assert.equal(await checkAfterRemoval({ prune: true }), undefined);
  assert.equal(await checkAfterRemoval({ prune: false }), "WaitingForClusterWave");
});
