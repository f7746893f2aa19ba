/** Tests the Render store against an in-process API server. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { API_VERSION, type Release, RELEASES, type Render, RENDERS } from "../../../api/mod.ts";
import { kindDefinitions } from "../../../../apiserver/convoy/mod.ts";
import { createKubeClient, hasReason, type KubeClient, type Unstructured } from "../../../kube/client/mod.ts";
import { createApiHandler, inProcessTransport } from "../../../../apiserver/generic/mod.ts";
import { MemoryStorage } from "../../../../apiserver/storage/mod.ts";
import { getRender, putRender } from "../mod.ts";

function test(name: string, run: (client: KubeClient, release: Release) => Promise<void>): void {
  Deno.test(name, async () => {
    const api = createApiHandler({ kinds: kindDefinitions(), storage: new MemoryStorage() });
    const client = createKubeClient(inProcessTransport(api, { name: "test", groups: ["system:masters"] }));
    try {
      await run(client, await addRelease(client));
    } finally {
      client.close();
      await api.close();
    }
  });
}

/** Creates the owning Release, without which its Renders would be garbage collected. */
async function addRelease(client: KubeClient): Promise<Release> {
  return await client.create<Release>(
    RELEASES,
    {
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name: "web", namespace: "team" },
      spec: { cluster: { name: "c1" }, source: { git: { repository: "apps", path: "web" } } },
    } as unknown as Release,
  );
}

const objects = (data: string) =>
  [{
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "a" },
    data,
    serial: 9007199254740993n,
  }] as unknown as Unstructured[];

test("a Render with several chunks round-trips through the API server", async (client, release) => {
  const big = objects(randomBytes(1_500_000).toString("hex"));
  const { renderRef } = await putRender(client, release, "r", big);
  const stored = await client.list<Render>(RENDERS, { namespace: "team" });
  assert.ok(stored.items.length >= 3);
  for (const { spec } of stored.items) assert.equal(spec.chunks, stored.items.length);
  assert.deepEqual((await getRender(client, "team", renderRef)).objects, big);
});

test(
  "storing a Render twice writes nothing, and a recreated Release owns the Render that it stores",
  async (client, release) => {
    const { renderRef } = await putRender(client, release, "r", objects("x"));
    const key = { namespace: "team", name: renderRef };
    const first = await client.get<Render>(RENDERS, key);
    await putRender(client, release, "other revision", objects("x"));
    assert.equal((await client.get<Render>(RENDERS, key)).metadata.resourceVersion, first.metadata.resourceVersion);
    await client.delete(RELEASES, { namespace: "team", name: "web" });
    const recreated = await addRelease(client);
    await putRender(client, recreated, "r", objects("x"));
    const owned = await client.get<Render>(RENDERS, key);
    assert.deepEqual(owned.metadata.ownerReferences?.map((o) => o.uid), [recreated.metadata.uid]);
  },
);

test("a stored Render is immutable", async (client, release) => {
  const { renderRef } = await putRender(client, release, "r", objects("x"));
  const change = client.patch(RENDERS, { namespace: "team", name: renderRef }, {
    type: "merge",
    body: { spec: { data: "AAAA" } },
  });
  await assert.rejects(change, (e) => hasReason(e, "Invalid") && /is immutable/.test(e.message));
});
