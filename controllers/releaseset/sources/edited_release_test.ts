import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import { ReleaseSetFixture } from "../../../tests/support/release/release_set_fixture.ts";

Deno.test("ReleaseSet: an outdated Release whose spec was just edited is not updated beyond maxUnavailable", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b", "c"]);
  await fixture.set({ strategy: { maxUnavailable: 3 } });
  await fixture.runReconciles(1);
  await fixture.finishRollouts("True");
  await fixture.runReconciles(1);
  await fixture.set({ strategy: { maxUnavailable: 1 } }, "v2");
  await fixture.runReconciles(1);
  const body = { spec: { deletionTimeout: "1h" } };
  await fixture.client.patch(RELEASES, { namespace: "default", name: "web-c" }, { type: "merge", body });
  await fixture.runReconciles(2);
  assert.equal(await fixture.paths(), "a:v2 b:v1 c:v1");

  // It may be unavailable, so it is next.
  await fixture.finishRollouts("True", ["a"]);
  await fixture.runReconciles(2);
  assert.equal(await fixture.paths(), "a:v2 b:v1 c:v2");
});
