/** Switches the Releases of a ReleaseSet between observing and deploying. */
import assert from "node:assert/strict";
import { openAdmission } from "../../../apiserver/convoy/admission/mod.ts";
import { type Release, RELEASE_SET, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { silentLogger } from "../../../shared/base/runtime/mod.ts";
import { ReleaseSetFixture } from "../../support/release/release_set_fixture.ts";

const namespace = "default";

Deno.test("observeOnly and syncPolicy of a set's Release change only through the set", async () => {
  await using fixture = new ReleaseSetFixture();
  const admission = await openAdmission({ storage: fixture.storage, clock: fixture.clock, logger: silentLogger });
  fixture.admit = admission.admit;
  await fixture.applyClusters(["a", "b"]);
  /** Applies the set, and returns the Releases that deploy. */
  const apply = async (...overrides: object[]): Promise<string[]> => {
    await fixture.set({
      items: { list: [{ name: "db" }, { name: "ui" }] },
      template: { spec: { source: { git: { repository: "apps", path: "${{ item.name }}" } }, observeOnly: true } },
      overrides,
    });
    for (let i = 0; i < 4; i++) {
      await fixture.runReconciles();
      await fixture.fetch();
      await fixture.finishRollouts("True");
    }
    const { items } = await fixture.client.list<Release>(RELEASES, { namespace });
    assert.equal(items.length, 4);
    return items.filter(({ spec }) => !spec.observeOnly).map(({ metadata }) => metadata.name);
  };
  const patch = (name: string, spec: object, metadata: object = {}) =>
    fixture.client.patch(RELEASES, { namespace, name }, { type: "merge", body: { metadata, spec } });

  assert.deepEqual(await apply(), []);
  for (const spec of [{ observeOnly: false }, { observeOnly: null }, { syncPolicy: "Manual" }]) {
    await assert.rejects(patch("web-db-a", spec), /ReleaseSet web .*spec.overrides.*names: \[a\]}, items: \[db\]/);
  }
  await patch("web-db-a", { syncPolicy: "Automatic", suspend: false });

  const cluster = { clusters: { names: ["a"] }, spec: { observeOnly: false } };
  assert.deepEqual(await apply({ ...cluster, items: ["db"] }), ["web-db-a"]);
  await assert.rejects(patch("web-db-a", { observeOnly: true }), /spec: {observeOnly: true}/);
  assert.deepEqual(await apply(cluster), ["web-db-a", "web-ui-a"]);
  assert.deepEqual(await apply(cluster, { items: ["ui"], spec: { observeOnly: true } }), ["web-db-a"]);
  assert.deepEqual(await apply(), []);

  await patch("web-db-a", { observeOnly: false }, { labels: { [RELEASE_SET]: null } });
  await fixture.client.delete(RELEASE_SETS, { namespace, name: "web" });
  await patch("web-ui-a", { observeOnly: false });
  await admission.close();
});
