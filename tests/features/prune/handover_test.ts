/** An object that moves between Releases is never deleted and ends up with exactly one owner. */
import assert from "node:assert/strict";
import { releaseRole } from "../../../controllers/release/mod.ts";
import { healthRole } from "../../../observer/health/mod.ts";
import { CONFIG_MAPS, RELEASES } from "../../../shared/api/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import type { KubeClient, KubeObject } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { condition, NS } from "../../harness/hub_user.ts";
import { configMap, SelectedRoles } from "../../harness/selected_roles.ts";

const FIRST = { "a/cfg.yaml": configMap("cfg"), "a/a.yaml": configMap("a"), "b/b.yaml": configMap("b") };
const SECOND = { "a/a.yaml": configMap("a"), "b/b.yaml": configMap("b"), "b/cfg.yaml": configMap("cfg") };

const getOwner = (o: KubeObject) => o.metadata.annotations?.["convoy.kumodo.io/release"];
const live = (target: KubeClient, name: string) => target.get<KubeObject>(CONFIG_MAPS, { namespace: "default", name });

async function suspend(fixture: SelectedRoles, name: string, suspend: boolean): Promise<void> {
  await fixture.server.client.patch(RELEASES, { namespace: NS, name }, { type: "merge", body: { spec: { suspend } } });
}

/** A spec that blocks rendering until the test calls `open`. */
const GATED = { render: { substitute: { variablesFrom: [{ kind: "ConfigMap", name: "gate", optional: true }] } } };

/** Deploys the Releases `a` and `b` at the first revision. */
async function start(
  specs: Record<string, object> = {},
  roles = [releaseRole, healthRole],
  extraFiles: Record<string, string> = {},
) {
  const fixture = await SelectedRoles.start();
  const gate = Promise.withResolvers<void>();
  fixture.run(roles, ({ method, path }) => method === "GET" && /\/gate($|\?)/.test(path) ? gate.promise : undefined);
  await fixture.push({ ...FIRST, ...extraFiles });
  await fixture.push(FIRST, "same");
  await fixture.server.addRelease("a", { spec: specs.a ?? {} });
  await fixture.server.addRelease("b", { spec: specs.b ?? {} });
  await fixture.untilApplied("a");
  await fixture.untilApplied("b");
  const target = await fixture.target();
  const { metadata: { uid } } = await live(target, "cfg");
  return {
    fixture,
    target,
    uid,
    /** Lets Releases with `GATED` render. */
    open: () => gate.resolve(),
    /** Waits until only Release `b` owns the ConfigMap `cfg`, and asserts that its UID is unchanged. */
    async untilMoved() {
      await eventually(async () => {
        const [a, b] = await Promise.all(
          ["a", "b"].map(async (n) => managedEntries(await fixture.server.inventory(n))),
        );
        const settled = (await Promise.all(["a", "b"].map((n) => fixture.server.release(n))))
          .every((r) => condition(r, "Applied")?.status === "True");
        return settled && getOwner(await live(target, "cfg")) === `${NS}/b` && !a!.some((m) => m.name === "cfg") &&
          b!.some((m) => m.name === "cfg");
      }, { timeout: 15_000, on: "Release b to own cfg" }).catch(async (error) => {
        const releases = await Promise.all(["a", "b"].map((n) => fixture.server.release(n)));
        throw new Error(
          [error.message, ...releases.map((r) => JSON.stringify(condition(r, "Applied"))), ...fixture.events].join(
            "\n",
          ),
        );
      });
      assert.equal((await live(target, "cfg")).metadata.uid, uid);
    },
    async [Symbol.asyncDispose]() {
      gate.resolve();
      target.close();
      await fixture[Symbol.asyncDispose]();
    },
  };
}

Deno.test("an object that a commit moves to another Release keeps its UID", async () => {
  await using t = await start();
  await t.fixture.push(SECOND);
  await t.untilMoved();
});

Deno.test("a new owner that reconciles first waits until the old owner has read the revision", async () => {
  await using t = await start();
  await suspend(t.fixture, "a", true);
  await t.fixture.untilApplied("a", "Suspended");
  await t.fixture.push(SECOND);
  const releases = await t.fixture.untilApplied("b", "OwnershipConflict", /cfg belongs to Release default\/a/);
  assert.equal(condition(releases, "Applied")?.status, "False");
  assert.equal(getOwner(await live(t.target, "cfg")), `${NS}/a`);
  await suspend(t.fixture, "a", false);
  await t.untilMoved();
});

Deno.test("an old owner that reconciles first keeps the object and names the Release that it waits for", async () => {
  await using t = await start();
  await suspend(t.fixture, "b", true);
  await t.fixture.untilApplied("b", "Suspended");
  await t.fixture.push(SECOND);
  await t.fixture.untilApplied(
    "a",
    "Applied",
    /ConfigMap default\/cfg waits for Release default\/b .*\(it reports Suspended\)/,
  );
  assert.ok(managedEntries(await t.fixture.server.inventory("a")).some((m) => m.name === "cfg"));
  await eventually(() => t.fixture.events.some((e) => /^a Normal HandoverWaits ConfigMap default\/cfg/.test(e)));
  await suspend(t.fixture, "b", false);
  await t.untilMoved();
});

Deno.test("a handover waits until the new owner can render the revision", async () => {
  await using t = await start();
  await t.fixture.push({ ...SECOND, "b/cfg.yaml": "kind: {" });
  await t.fixture.untilApplied(
    "a",
    "Applied",
    /cfg waits for Release default\/b .*\(it reports RenderFailed: .*b\/cfg.yaml.*its files name the object.*--prune-held/,
  );
  assert.equal(getOwner(await live(t.target, "cfg")), `${NS}/a`);
  await t.fixture.push(SECOND);
  await t.untilMoved();
});

Deno.test("pruneHandover: None prunes without waiting for other Releases", async () => {
  await using t = await start({ a: { pruneHandover: "None" } });
  await suspend(t.fixture, "b", true);
  await t.fixture.untilApplied("b", "Suspended");
  await t.fixture.push(SECOND);
  await eventually(() => live(t.target, "cfg").then(() => false, () => true), { on: "cfg deleted" });
});

Deno.test("two Releases that exchange objects do not wait for each other", async () => {
  await using t = await start();
  await t.fixture.push({ "a/b.yaml": configMap("b"), "b/a.yaml": configMap("a"), "b/cfg.yaml": configMap("cfg") });
  await t.untilMoved();
  assert.deepEqual(await Promise.all(["a", "b"].map(async (n) => getOwner(await live(t.target, n)))), [
    `${NS}/b`,
    `${NS}/a`,
  ]);
});

for (const [from, to] of [[1, 0], [0, 1]] as const) {
  Deno.test(`an object moves from cluster wave ${from} to wave ${to} without a deadlock`, async () => {
    await using t = await start({ a: { clusterWave: from }, b: { clusterWave: to } }, [releaseRole, healthRole]);
    await t.fixture.push(SECOND);
    await t.untilMoved();
  });
}

Deno.test("a deleted Release hands over an object that another Release renders", async () => {
  await using t = await start();
  await suspend(t.fixture, "a", true);
  await t.fixture.untilApplied("a", "Suspended");
  await t.fixture.push(SECOND);
  await t.fixture.untilApplied("b", "OwnershipConflict");
  const { uid } = (await live(t.target, "cfg")).metadata;
  await t.fixture.server.client.delete(RELEASES, { namespace: NS, name: "a" });
  await suspend(t.fixture, "a", false);
  await t.fixture.untilApplied("b");
  const { metadata } = await live(t.target, "cfg");
  assert.deepEqual([metadata.uid, metadata.annotations?.["convoy.kumodo.io/release"]], [uid, `${NS}/b`]);
});

Deno.test("a handover waits for a second GitRepository with the same URL to reach the revision", async () => {
  const source = { git: { repository: "same", path: "b" } };
  await using t = await start({ b: { source } });
  await t.fixture.push(SECOND);
  await t.fixture.untilApplied(
    "a",
    "Applied",
    /cfg waits for Release default\/b .*\(its source is at another revision\)/,
  );
  await t.fixture.push(SECOND, "same");
  await t.untilMoved();
});

Deno.test("a Release that could not render an object does not block its pruning", async () => {
  await using t = await start();
  const { fixture, target } = t;
  for (const name of ["broken", "empty", "vanished", "pinned"]) await fixture.server.addRelease(name);
  const others = Object.fromEntries(
    ["broken", "empty", "vanished", "pinned"].map((n) => [`${n}/x.yaml`, configMap(n)]),
  );
  await fixture.push({ ...FIRST, ...others });
  const { status } = await fixture.untilApplied("pinned");
  for (const name of ["broken", "empty", "vanished"]) await fixture.untilApplied(name);
  await fixture.server.client.patch(RELEASES, { namespace: NS, name: "pinned" }, {
    type: "merge",
    body: { spec: { pin: { renderRef: status!.renderRef } } },
  });
  const bad = { "broken/x.yaml": "kind: ConfigMap\n  bad: {", "empty/x.yaml": "# nothing", "pinned/x.yaml": "kind: {" };
  await fixture.push({ "a/a.yaml": configMap("a"), "b/b.yaml": configMap("b"), ...bad });
  await eventually(() => live(target, "cfg").then(() => false, () => true), { timeout: 8_000, on: "cfg deleted" });
  // An object is retained if the broken Release might render it.
  await fixture.push({
    "b/b.yaml": configMap("b"),
    "a/c.yaml": configMap("c"),
    "vanished/x.yaml": configMap("vanished"),
    ...bad,
    "broken/x.yaml": "{ # name: a",
  });
  await fixture.untilApplied("a", "Applied", /ConfigMap default\/a waits for Release default\/broken/);
  assert.ok(await live(target, "a"));
});

Deno.test("an object is handed over when two specs change together and the new owner renders later", async () => {
  const extraFiles = { "a2/a.yaml": configMap("a"), "b2/b.yaml": configMap("b"), "b2/cfg.yaml": configMap("cfg") };
  await using t = await start({}, [releaseRole, healthRole], extraFiles);
  const change = (name: string, spec: object) =>
    t.fixture.server.client.patch(RELEASES, { namespace: NS, name }, {
      type: "merge",
      body: { spec: { source: { git: { path: `${name}2` } }, ...spec } },
    });
  await change("b", GATED);
  await change("a", {});
  await t.fixture.untilApplied(
    "a",
    "Applied",
    /cfg waits for Release default\/b .*\(it has not read that revision yet\)/,
  );
  t.open();
  await t.untilMoved();
});

Deno.test("a renamed Release takes over the objects even if the old Release is deleted before it renders", async () => {
  await using t = await start();
  const { client } = t.fixture.server;
  await t.fixture.server.addRelease("c", { spec: { source: { git: { repository: "same", path: "a" } }, ...GATED } });
  await client.delete(RELEASES, { namespace: NS, name: "a" });
  await t.fixture.untilApplied("a", "Deleting", /default\/c may take over objects/);
  t.open();
  await t.fixture.untilApplied("c");
  await eventually(() => t.fixture.server.release("a").then(() => false, () => true), {
    on: "Release a to be deleted",
  });
  const { metadata } = await live(t.target, "cfg");
  assert.deepEqual([metadata.uid, getOwner({ metadata } as KubeObject)], [t.uid, `${NS}/c`]);
});

Deno.test("a deleted Release hands over an object to a suspended Release", async () => {
  await using t = await start();
  await suspend(t.fixture, "b", true);
  await t.fixture.push(SECOND);
  await t.fixture.untilApplied("a", "Applied", /cfg waits for Release default\/b /);
  await t.fixture.server.client.delete(RELEASES, { namespace: NS, name: "a" });
  await eventually(() => t.fixture.server.release("a").then(() => false, () => true), {
    on: "Release a to be deleted",
  });
  await suspend(t.fixture, "b", false);
  await t.fixture.untilApplied("b", "Applied", /^2 objects/);
  const { metadata } = await live(t.target, "cfg");
  assert.deepEqual([metadata.uid, getOwner({ metadata } as KubeObject)], [t.uid, `${NS}/b`]);
});

Deno.test("pruning resumes when the awaited Release fails to render and its source cannot contain the object", async () => {
  await using t = await start();
  await t.fixture.server.client.patch(RELEASES, { namespace: NS, name: "b" }, {
    type: "merge",
    body: { spec: { render: { decryption: { secretRef: { name: "gate" } } } } },
  });
  await t.fixture.push({ "a/a.yaml": configMap("a"), "b/b.yaml": configMap("b") });
  await eventually(() => t.fixture.events.some((e) => /^a Normal HandoverWaits/.test(e)));
  await t.fixture.untilApplied("a", "Applied", /cfg waits for Release default\/b /);
  t.open();
  await t.fixture.untilApplied("b", "RenderFailed", /Secret default\/gate not found/);
  await eventually(() => live(t.target, "cfg").then(() => false, () => true), { timeout: 3_000, on: "cfg deleted" });
});

Deno.test("an object whose name a broken chart computes is held until that chart renders", async () => {
  const chart = { "b/Chart.yaml": "apiVersion: v2\nname: b\nversion: 1.0.0\n", "b/templates/b.yaml": configMap("b") };
  const moved = { "a/a.yaml": configMap("a"), ...chart, "b/templates/x.yaml": configMap('{{ b64dec "Y2Zn" }}') };
  await using t = await start({}, undefined, chart);
  await t.fixture.push({ ...moved, "b/templates/broken.yaml": "{{ fail `broken` }}" });
  await t.fixture.until(
    "a",
    (r) => /not pruned: ConfigMap default\/cfg .*RenderFailed/.test(condition(r, "RolloutSucceeded")!.message),
    "the object to be held",
  );
  await t.fixture.push(moved);
  await t.untilMoved();
});
