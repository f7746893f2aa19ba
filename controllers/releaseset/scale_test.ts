/** Checks the status size and the requests of a ReleaseSet with many clusters and steps. */
import assert from "node:assert/strict";
import { ReleaseSetFixture } from "../../tests/support/release/release_set_fixture.ts";

Deno.test("ReleaseSet: the status stays small with many failed clusters and steps, and a poll sends no request", async () => {
  await using fixture = new ReleaseSetFixture();
  const names = Array.from({ length: 200 }, (_, i) => `cluster-${String(i).padStart(4, "0")}`);
  await fixture.applyClusters(names);
  const steps = Array.from({ length: 20 }, (_, i) => ({ name: `step-${i}`, upTo: `${81 + i}%` }));
  await fixture.set({ strategy: { steps, maxUnavailable: "100%" } });
  await fixture.runReconciles();
  await fixture.finishRollouts("False");
  await fixture.runReconciles(2);
  const { status } = await fixture.read();
  assert.deepEqual([status!.clusters?.total, status!.clusters?.failed, status!.problems?.length], [200, 162, 20]);
  const { records, ...rest } = status!;
  assert.ok(JSON.stringify(rest).length < 10_000, `${JSON.stringify(rest).length} characters`);
  assert.ok(JSON.stringify(records).length < 30 * names.length, `${JSON.stringify(records).length} characters`);
  const sent = fixture.log.length;
  await fixture.runReconciles();
  assert.deepEqual(fixture.log.slice(sent), []);
});
