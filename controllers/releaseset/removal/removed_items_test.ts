import assert from "node:assert/strict";
import {
  API_VERSION,
  CLUSTERS,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { ReleaseSetFixture } from "../../../tests/support/release/release_set_fixture.ts";
import { ResolvedReleaseSet } from "../../../shared/releaseset/resolve/mod.ts";
import { checkUninstalls } from "../../../shared/releaseset/removal/uninstalls.ts";

const NS = "default";
const APPROVAL = { steps: [{ upTo: 1 }, { approval: "Required" }] };
const RENDER = { renderRef: "r", revision: "v2", time: "2026-01-01T00:00:00Z", size: 1, objects: 1 };

/** A set on the clusters a and b whose items are the letters of a string. */
class ItemSet extends ReleaseSetFixture {
  async start(items: string, spec: object = {}): Promise<void> {
    await this.applyClusters(["a", "b"]);
    await this.setItems(items, spec);
    await this.settle();
  }

  async setItems(items: string, spec: object = {}): Promise<void> {
    const list = [...items].map((name) => ({ name }));
    await this.set({ items: { list }, onUnmatch: "Delete", maxDelete: "100%", deletionDelay: "1s", ...spec });
  }

  /** Restarts the controller before every reconcile, except for the one that observes a second of `deletionDelay`. */
  async settle(): Promise<void> {
    for (let i = 0; i < 8; i++) {
      await this.restart();
      await this.runReconciles();
      const unmatched = (await this.read()).status?.unmatched;
      if (unmatched && !unmatched.waitedSeconds) await this.runReconciles();
      await this.finishRollouts("True");
    }
  }

  async approve(): Promise<void> {
    const body = { spec: { approvals: { step: { step: 2, revision: (await this.read()).status!.revision } } } };
    await this.client.patch(RELEASE_SETS, { namespace: NS, name: "web" }, { type: "merge", body });
  }

  async report(name: string, status: string, reason: string, fields: object = {}): Promise<void> {
    const release = await this.release(name);
    const observedGeneration = release.metadata.generation;
    const applied = { type: "Applied", status, reason, message: "", observedGeneration };
    const conditions = [{ ...applied, lastTransitionTime: RENDER.time }];
    await this.client.update(RELEASES, { ...release, status: { conditions, ...fields } }, { subresource: "status" });
  }

  async expect(names: string, pending?: RegExp): Promise<void> {
    const { items } = await this.client.list<Release>(RELEASES, { namespace: NS });
    const { status } = await this.read();
    assert.equal(items.map((r) => r.metadata.name.slice(4)).join(" "), names, JSON.stringify(status));
    const condition = findCondition(status?.conditions, "DeletionPending");
    assert.match(condition ? `${condition.reason}: ${condition.message}` : "", pending ?? /^$/);
  }
}

for (
  const [change, items, spec, waiting, done] of [
    ["a renamed item", "xz", {}, "x-a x-b y-b z-a", "x-a x-b z-a z-b"],
    ["a removed item", "x", {}, "x-a x-b y-b", "x-a x-b"],
    ["an item that where excludes", "xy", { where: "${{ item.name == 'x' }}" }, "x-a x-b y-b", "x-a x-b"],
    ["a cluster's last item", "x", { where: "${{ cluster.name == 'a' }}" }, "x-a x-b y-b", "x-a"],
  ] as const
) {
  Deno.test(`ReleaseSet: ${change} is deleted from a cluster only in its step`, async () => {
    await using set = new ItemSet();
    await set.start("xy");
    await set.setItems("xy", { strategy: APPROVAL });
    await set.settle();
    await set.setItems(items, { ...spec, strategy: APPROVAL });
    await set.settle();
    await set.expect(waiting, /^WaitingForStep: .*web-y-b.* cluster b/);
    assert.equal((await set.read()).outcome, "Unknown WaitingForApproval");
    await set.approve();
    await set.settle();
    await set.expect(done);
    assert.equal((await set.read()).outcome, "True Succeeded");
  });
}

Deno.test("ReleaseSet: switching to onUnmatch: Delete goes through the steps", async () => {
  await using set = new ItemSet();
  await set.start("xy");
  for (const onUnmatch of ["Keep", "Delete"]) {
    await set.setItems("x", { strategy: APPROVAL, onUnmatch });
    await set.settle();
  }
  await set.expect("x-a x-b y-b", /^WaitingForStep/);
});

Deno.test("ReleaseSet: the soak period of a removal starts at the deletion, and a restored item is kept", async () => {
  await using set = new ItemSet();
  const spec = { deletionDelay: "5m", strategy: { steps: [{ upTo: 1, soak: "2m" }] } };
  const wait = async (minutes: number) => {
    await set.clock.advance(minutes * 60_000);
    await set.settle();
  };
  const observe = async (minutes: number) => {
    for (let i = 0; i < minutes * 6; i++) {
      await set.clock.advance(9_000);
      await set.runReconciles();
    }
    await set.settle();
  };
  await set.start("xy");
  await set.setItems("x", spec);
  await set.settle();
  await observe(4);
  await wait(10);
  await set.expect("x-a x-b y-a y-b", /^DeletionDelay: .*web-y-a/);
  await set.setItems("xy", spec);
  await wait(2);
  await set.expect("x-a x-b y-a y-b");
  await set.setItems("x", spec);
  await set.settle();
  await observe(5);
  await set.expect("x-a x-b y-b", /^WaitingForStep/);
  // The time in which the controller was not running does not count.
  await wait(2);
  await set.expect("x-a x-b y-b", /^WaitingForStep/);
  await set.clock.advance(2 * 60_000);
  await set.runReconciles();
  await set.settle();
  await set.expect("x-a x-b");
});

Deno.test("ReleaseSet: a removed item is deleted only when the other Releases can take over its objects", async () => {
  const rendered = { renders: [RENDER], attemptedRevision: "v2" };
  const cases: [status: string, reason: string, fields: object, canTakeOver: boolean][] = [
    ["False", "RenderFailed", rendered, false],
    ["False", "SourceFailed", {}, false],
    ["Unknown", "WaitingForSync", { next: RENDER, attemptedRevision: "v2" }, false],
    ["Unknown", "Progressing", {}, false],
    ["Unknown", "WaitingForDependency", { ...rendered, attemptedRevision: "v3" }, false],
    ["Unknown", "WaitingForDependency", { next: RENDER, attemptedRevision: "v2" }, true],
    ["Unknown", "Progressing", rendered, true],
    ["False", "OwnershipConflict", rendered, true],
  ];
  for (const [status, reason, fields, canTakeOver] of cases) {
    await using set = new ItemSet();
    await set.start("y");
    await set.setItems("z", { strategy: APPROVAL });
    await set.runReconciles(3);
    await set.expect("y-a y-b z-a", /^WaitingForSuccessor: .*web-y-a.*web-z-a/);
    await set.report("z-a", status, reason, fields);
    await set.runReconciles(2);
    if (canTakeOver) await set.expect("y-b z-a", /^WaitingForStep/);
    else await set.expect("y-a y-b z-a", new RegExp(`^WaitingForSuccessor: .*web-z-a.*${reason}`));
  }
});

Deno.test("ReleaseSet: a held or observe-only Release delays a deletion, but not the rollout", async () => {
  const patch = (set: ItemSet, name: string, spec: object) =>
    set.client.patch(RELEASES, { namespace: NS, name }, { type: "merge", body: { spec } });
  for (const name of ["web-x-a", "web-y-a", undefined]) {
    await using set = new ItemSet();
    await set.start("wxy");
    if (name) await patch(set, name, { suspend: true });
    const overrides = [{ clusters: { names: ["a"] }, items: ["x"], spec: { observeOnly: !name } }];
    await set.setItems("wx", { overrides });
    await set.settle();
    await set.expect("w-a w-b x-a x-b y-a", name ? /paused/ : /web-x-a.*only observes/);
    if (name) await patch(set, name, { suspend: false });
    await set.setItems("wx");
    await set.settle();
    await set.expect("w-a w-b x-a x-b");
  }
});

Deno.test("ReleaseSet: an observe-only set deletes the Releases of removed items", async () => {
  await using set = new ItemSet();
  const spec = { overrides: [{ spec: { observeOnly: true } }] };
  await set.start("xy", spec);
  await set.setItems("x", spec);
  await set.settle();
  await set.expect("x-a x-b");
});

Deno.test("ReleaseSet: with commits: Follow, a deletion waits until the other Releases have read the commit", async () => {
  await using set = new ItemSet();
  await set.push("aa", "apps/x/f=1 apps/y/f=1");
  await set.start("", { items: { git: { repository: "apps", directories: ["apps/*"] } } });
  await set.report("x-a", "True", "Applied", { attemptedRevision: "main@sha1:aa" });
  await set.push("bb", "apps/x/f=2");
  await set.runReconciles(4);
  await set.expect("x-a x-b y-a y-b", /^WaitingForSuccessor: .*web-x-a.*main@sha1:bb/);
  await set.report("x-a", "True", "Applied", { attemptedRevision: "main@sha1:bb" });
  await set.runReconciles();
  await set.expect("x-a x-b y-b", /^WaitingForStep/);
});

Deno.test("ReleaseSet: no Release drops objects before the new Releases of its cluster exist", async () => {
  await using set = new ItemSet();
  await set.start("x");
  await set.setItems("xz", { template: { spec: { source: { git: { repository: "apps", path: "v2" } } } } });
  set.onRequest = ({ path }) => assert.doesNotMatch(path, /web-z-a/);
  await assert.rejects(set.runReconciles());
  assert.equal(await set.paths(), "a:v1 b:v1");
});

Deno.test("ReleaseSet: deletionDelay is skipped only if every object is handed over", async () => {
  await using set = new ItemSet();
  const claim = async (release: string, names: string[]) => {
    const inventory = names.map((name) => ({ group: "", kind: "ConfigMap", namespace: NS, name, renderRef: "r" }));
    const metadata = { name: `web-${release}`, namespace: NS };
    const body = { apiVersion: API_VERSION, kind: "ReleaseInventory", metadata, inventory };
    await set.client.apply(RELEASE_INVENTORIES, body, { fieldManager: "test" });
    await set.report(release, "Unknown", "Progressing", { renders: [RENDER], attemptedRevision: names.join() });
    await set.runReconciles(2);
  };
  await set.start("y");
  await claim("y-a", ["one", "two"]);
  await set.setItems("z", { deletionDelay: "1h", strategy: APPROVAL });
  await set.runReconciles(2);
  await claim("z-a", ["one"]);
  await set.expect("y-a y-b z-a");
  const blocked = findCondition((await set.read()).status?.conditions, "DeletionBlocked");
  assert.match(blocked?.message ?? "", /web-y-a may have been renamed to web-z-a/);
  await claim("z-a", ["one", "two"]);
  await set.expect("y-b z-a", /^WaitingForStep/);
});

Deno.test("ReleaseSet: a pin holds the deletion of a removed item only until it expires", async () => {
  await using set = new ItemSet();
  await set.start("xy");
  const body = { spec: { pin: { revision: "v1", expiresAt: new Date(set.clock.now() + 60_000).toISOString() } } };
  await set.client.patch(RELEASES, { namespace: NS, name: "web-y-a" }, { type: "merge", body });
  await set.setItems("x");
  await set.settle();
  await set.expect("x-a x-b y-a", /ReleaseHeld/);
  await set.clock.advance(60_000);
  await set.settle();
  await set.expect("x-a x-b");
});

Deno.test("ReleaseSet: a frozen cluster keeps its last item until the freeze ends", async () => {
  await using set = new ItemSet();
  await set.start("x");
  const body = { spec: { freeze: { reason: "sale", expiresAt: new Date(set.clock.now() + 60_000).toISOString() } } };
  await set.client.patch(CLUSTERS, { namespace: NS, name: "b" }, { type: "merge", body });
  await set.setItems("x", { where: "${{ cluster.name == 'a' }}" });
  await set.settle();
  await set.expect("x-a x-b", /WaitingForStep/);
  assert.equal((await set.read()).outcome, "Unknown Frozen");
  await set.clock.advance(60_000);
  await set.settle();
  await set.expect("x-a");
});

Deno.test("ReleaseSet: a set that is recreated for another namespace of Clusters needs an approval to delete", async () => {
  await using set = new ItemSet();
  await set.start("x");
  const unmatched = [await set.release("x-a")];
  const stored = await set.read();
  const findDoubt = async (namespace: string | undefined): Promise<string | undefined> => {
    const spec = { ...stored.spec, clusters: { ...stored.spec.clusters, namespace } };
    const resolved = new ResolvedReleaseSet({ ...stored, spec }, new Map());
    const input = { resolved, revisions: [], selected: [], members: [], unmatched, addedSince: 0 };
    return (await checkUninstalls(set, input, new AbortController().signal)).doubt;
  };
  assert.equal(await findDoubt(undefined), undefined);
  assert.match(await findDoubt("fleet") ?? "", /web-x-a is on Cluster default\/a.*namespace fleet/);
});

Deno.test("ReleaseSet: a cluster that leaves while a rename waits for its step gets a new delay, which is reported", async () => {
  await using set = new ItemSet();
  await set.start("x");
  await set.setItems("z", { strategy: APPROVAL });
  await set.settle();
  await set.expect("x-b z-a", /^WaitingForStep/);
  await set.setItems("z", { strategy: APPROVAL, clusters: { names: ["a"] } });
  await set.runReconciles(1);
  await set.expect("x-b z-a", /^DeletionDelay: The deletion of web-x-b, whose cluster has left the set, waits until/);
  await set.settle();
  await set.expect("z-a");
});
