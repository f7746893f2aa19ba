/** Checks the status size and the requests of a ReleaseSet with many clusters and steps. */
import assert from "node:assert/strict";
import { ReleaseSetFixture } from "../../tests/support/release/release_set_fixture.ts";
import { ClusterRecords } from "../../shared/releaseset/steps/mod.ts";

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

Deno.test("ReleaseSet: the records of 1,000 clusters fit an object, even if no two are alike", () => {
  const workloads = Array.from({ length: 100 }, (_, i) => ({ untestedTemplate: `${i}`.padStart(64, "0") }));
  const names = Array.from({ length: 1000 }, (_, i) => `${i}`.padStart(253, "c"));
  const ids = [..."abcdefg"].map((letter) => letter.repeat(12));
  const revisions = ids.map((revision) => ({ revision, renderRef: "render", createdAt: "", passedSteps: 0 }));
  const observe = (id: string) =>
    names.map((cluster) => ({ cluster, members: [{ current: true, digest: id, renderRef: id, workloads }] }) as never);
  const records = new ClusterRecords({ progress: { revisions, steps: [], history: [] }, observe });
  for (const [i, name] of names.entries()) {
    for (const [j, revision] of revisions.entries()) {
      records.pass(name, { ...revision, sequence: 100_000 + 10 * i + j });
    }
    const hold = { revisions: ids.slice(0, 1), message: "x".repeat(130) };
    Object.assign(records.get(name), { step: 20, hold, failure: { revision: ids[0], step: 20 } });
  }
  const stored = records.toStatus();
  assert.equal(stored.length, names.length);
  assert.ok(JSON.stringify(stored).length < 2 ** 20, `${JSON.stringify(stored).length} characters`);
});
