/** Tests the bytes that a Release with full history takes in etcd and in an API server. @module */
import assert from "node:assert/strict";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { fillEtcd, recordRelease, type StoredObject } from "../../../scripts/bench/apiserver/stored_releases.ts";
import { RELEASES, RENDERS } from "../../../shared/api/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { withServer } from "../../support/apiserver/server.ts";
import { startEtcd } from "../../support/storage/etcd.ts";

const COUNT = 200;

function measureLiveBytes(): number {
  setFlagsFromString("--expose-gc");
  // Buffers are freed only after the collection that finds them unused.
  runInNewContext("gc(); gc()");
  const { heapUsed, external } = Deno.memoryUsage();
  return heapUsed + external;
}

Deno.test("a Release with full history stores at most 15 KB, and takes at most 20 KB of a server's memory", async () => {
  const recorded = await recordRelease();
  assert.deepEqual([recorded.length, JSON.parse(recorded[0]![1]).status.history.length], [12, 20]);
  await using stack = new AsyncDisposableStack();
  const etcd = stack.adopt(await startEtcd(), (etcd) => etcd.stop());
  const { values } = await fillEtcd(etcd.url, recorded, 10, "/small");
  assert.ok(values / 10 <= 15_000, `${values / 10} bytes are stored per Release`);

  // Memory must not depend on the size of the Renders, so these have that of a real chart.
  const data = `"data":"${"x".repeat(6_000)}`;
  await fillEtcd(etcd.url, recorded.map(([key, json]): StoredObject => [key, json.replace('"data":"', data)]), COUNT);
  const storage = `etcd:${etcd.url}`;
  await withServer({ storage, etcd: { prefix: "/small" } }, async (small, as) => {
    await small.settled();
    const before = measureLiveBytes();
    await withServer({ storage }, async (server) => {
      await server.settled();
      const bytes = (measureLiveBytes() - before) / COUNT;
      assert.ok(bytes <= 20_000, `${bytes} bytes of memory per Release`);
    });

    // The garbage collector knows the owners of Renders whose content it never read.
    const admin = await as("root", "system:masters");
    const key = { namespace: "team-0", name: "app-000000" };
    await admin.delete(RELEASES, key);
    await admin.patch(RELEASES, key, { type: "merge", body: { metadata: { finalizers: null } } });
    await eventually(async () => (await admin.list(RENDERS)).items.length === 90);

    const { name } = (await admin.list(RENDERS)).items[5]!.metadata;
    const body = { metadata: { labels: { keep: "yes" } } };
    const labeled = await admin.patch(RENDERS, { ...key, name }, { type: "merge", body });
    await withServer({ storage, etcd: { prefix: "/small" } }, async (_, as) => {
      const client = await as("root", "system:masters");
      assert.deepEqual((await client.list(RENDERS, { labelSelector: "keep=yes" })).items, [labeled]);
      const others = (await admin.list(RENDERS)).items.toSpliced(5, 1);
      assert.deepEqual((await client.list(RENDERS, { labelSelector: "!keep" })).items, others);
    });
  });
});
