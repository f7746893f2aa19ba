import assert from "node:assert/strict";
import type { Cluster } from "../../shared/api/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { UntrackedScanner } from "./untracked_scanner.ts";

Deno.test("each of 1,000 Clusters is searched once an hour, and not at startup", async () => {
  const clock = new FakeClock();
  const cluster = { metadata: { namespace: "a", name: "b", uid: "1" } } as Cluster;
  let count = 0;
  const scanner = new UntrackedScanner({
    clock,
    clusters: { get: () => cluster, size: 1000 },
    search: () => Promise.resolve({ count: ++count, objects: [] }),
    onResult() {},
  });
  for (const [minutes, expected] of [[0, undefined], [10, undefined], [50, 1], [59, 1], [1, 2]]) {
    await clock.advance(minutes! * 60_000);
    await scanner.reconcile("a/b", new AbortController().signal);
    assert.equal(scanner.getResult(cluster)?.count, expected);
  }
  assert.equal(scanner.getResult({ ...cluster, metadata: { ...cluster.metadata, uid: "2" } }), undefined);
});
