import assert from "node:assert/strict";
import { deployment, object, release, TestTarget } from "../../../../tests/support/cluster/apply.ts";
import type { JsonObject } from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { listKeptFields, type Past } from "../mod.ts";

const ENABLED = { annotations: { "convoy.kumodo.io/recreate": "Enabled" } };
const ROLLBACK: Past = { isRollback: true, listVersions: () => Promise.resolve([]) };

const enable = (manifest: Unstructured) => ({ ...manifest, metadata: { ...manifest.metadata, ...ENABLED } });
const rollBack = (t: TestTarget, manifest: Unstructured) => t.apply(manifest, release(), { past: ROLLBACK });

/**
 * Checks that a normal apply of `manifest` fails, and then applies it as a rollback. Asserts that the object is not
 * recreated, that exactly `fields` stay at their live values, and that further applies change nothing. Returns the live
 * object.
 */
async function expectKept(t: TestTarget, manifest: Unstructured, fields: string[]): Promise<Unstructured> {
  const { uid } = (await t.live(manifest)).metadata;
  await assert.rejects(t.apply(manifest));
  await rollBack(t, manifest);
  const live = await t.converge(manifest);
  assert.deepEqual([listKeptFields(live), live.metadata.uid], [fields, uid]);
  return live;
}

const job = (image: string) =>
  object("batch/v1", "Job", "j", {
    spec: { template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image }] } } },
  });
const selecting = (app: string) =>
  deployment("img:1", {
    selector: { matchLabels: { app } },
    template: { metadata: { labels: { app } }, spec: { containers: [{ name: "c", image: `img:${app}` }] } },
  });

Deno.test("a rollback keeps `immutable`, but never the data that it protects", async () => {
  await using t = await TestTarget.start();
  for (const kind of ["ConfigMap", "Secret"]) {
    const config = (name: string, value: string, more = {}) =>
      object("v1", kind, name, { data: { a: value }, ...more });
    await t.apply(config("same", "b2xk", { immutable: true }));
    assert.equal((await expectKept(t, config("same", "b2xk"), ["/immutable"])).immutable, true);

    await t.apply(config("other", "bmV3", { immutable: true }));
    await assert.rejects(
      rollBack(t, config("other", "b2xk")),
      /annotate the live object .*=Enabled and run convoy sync/,
    );
    await t.edit(config("other", ""), { metadata: ENABLED });
    await rollBack(t, config("other", "b2xk"));
    assert.deepEqual((await t.live(config("other", ""))).data, { a: "b2xk" });
  }
});

Deno.test("a workload gets its old Pod template through recreation, or the rollback fails", async () => {
  await using t = await TestTarget.start();
  for (const build of [job, selecting]) {
    await t.apply(build("new"));
    await assert.rejects(rollBack(t, build("old")), /cannot be updated in place/);
    await t.apply(enable(build("new")));
    await assert.rejects(t.apply(build("old")), /annotate its manifest/);
    assert.equal((await rollBack(t, build("old"))).kind, "created");
    assert.doesNotMatch(JSON.stringify((await t.live(build(""))).spec), /new/);
  }
});

Deno.test("a rollback keeps a Service's cluster IP, and restores its other fields", async () => {
  await using t = await TestTarget.start();
  const service = (spec: object) => object("v1", "Service", "s", { spec: { ports: [{ port: 80 }], ...spec } });
  await t.apply(service({ selector: { app: "new" } }));
  const live = await expectKept(t, service({ clusterIP: "None", selector: { app: "old" } }), ["/spec/clusterIP"]);
  assert.deepEqual((live.spec as JsonObject).selector, { app: "old" });
});

Deno.test("a rollback keeps what a custom kind's rules cannot take back, except its version", async () => {
  await using t = await TestTarget.start();
  const rule = (rule: string) => ({ type: "integer", "x-kubernetes-validations": [{ rule, message: "refused" }] });
  const pool = { name: { type: "string", maxLength: 9 }, disk: rule("self >= oldSelf"), nodes: rule("self > 0") };
  await t.define("Store", ["v1"], {
    type: "object",
    properties: {
      version: rule("self >= oldSelf"),
      pools: {
        type: "array",
        maxItems: 9,
        items: { type: "object", required: ["name"], properties: pool },
        "x-kubernetes-list-type": "map",
        "x-kubernetes-list-map-keys": ["name"],
      },
    },
  });
  const spec = (version: number, disk: number, nodes: number) => ({ version, pools: [{ name: "a", disk, nodes }] });
  const store = (...values: Parameters<typeof spec>) =>
    object("demo.example/v1", "Store", "s", { spec: spec(...values) });
  await t.apply(enable(store(2, 9, 5)));
  await assert.rejects(rollBack(t, store(1, 9, 5)), /refused/);
  await assert.rejects(rollBack(t, store(2, 9, 0)), /refused/, "the manifest is invalid");
  assert.deepEqual((await expectKept(t, store(2, 1, 3), ["/spec/pools/a/disk"])).spec, spec(2, 9, 3));
  await assert.rejects(t.apply(store(2, 5, 3)), /refused/);
  const grown = await t.converge(store(2, 10, 3));
  assert.deepEqual([grown.spec, listKeptFields(grown)], [spec(2, 10, 3), []]);
});

Deno.test("a commit keeps a field only if it reverts a change since a successful version", async () => {
  await using t = await TestTarget.start();
  const config = (immutable?: true) => object("v1", "ConfigMap", "c", immutable && { immutable });
  await t.apply(config(true));
  const commit = (...versions: [Unstructured, boolean][]) => {
    const listVersions = () =>
      Promise.resolve(versions.map(([manifest, hasSucceeded]) => ({ manifest, hasSucceeded })));
    return t.apply(config(), release(), { past: { isRollback: false, listVersions } });
  };
  await assert.rejects(commit([config(true), true], [config(), false]), /cannot be updated/);
  await assert.rejects(commit([config(), true]), /cannot be updated/);
  await commit([config(), true], [config(true), false]);
  assert.deepEqual(listKeptFields(await t.live(config())), ["/immutable"]);
});
