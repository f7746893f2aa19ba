import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { type Cluster, CONFIG_MAPS } from "../../api/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { type KubeClient, orAbort } from "../../kube/client/mod.ts";
import { createBackgroundTargets } from "./background.ts";
import type { Targets } from "./contract.ts";

const KEY = { namespace: "apps", name: "a" };

async function connect(respond: () => Promise<unknown>, spec: object = {}) {
  const clock = new FakeClock();
  const sent: AbortSignal[] = [];
  const send = (_resource: unknown, _key: unknown, { signal }: { signal: AbortSignal }) => {
    sent.push(signal);
    return orAbort(respond(), signal);
  };
  const target = { key: "default/c1", client: { get: send, create: send, delete: send } as unknown as KubeClient };
  const targets = { get: () => Promise.resolve(target) } as unknown as Targets;
  const background = createBackgroundTargets(targets, { clock, clusters: { get: () => ({ spec }) as Cluster } });
  return { clock, sent, client: (await background.get("default", "c1")).client };
}

Deno.test("a background client sends a write only as a dry run", async () => {
  const { client, sent } = await connect(() => Promise.resolve({}));
  await assert.rejects(client.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata: KEY }), /read-only/);
  await assert.rejects(client.delete(CONFIG_MAPS, KEY), /read-only/);
  await client.delete(CONFIG_MAPS, KEY, { dryRun: true });
  assert.equal(sent.length, 1);
});

Deno.test("a cluster that hangs gets two background requests, which are aborted before they can open the breaker", async () => {
  const { client, clock, sent } = await connect(() => new Promise(() => {}));
  const requests = Array.from({ length: 9 }, () => assert.rejects(client.get(CONFIG_MAPS, KEY), /no response in 35s/));
  await setImmediate();
  await clock.advance(35_000);
  await Promise.all(requests);
  assert.deepEqual(sent.map(({ aborted }) => aborted), [true, true]);
});

Deno.test("background requests use a fifth of a Cluster's rate limit", async () => {
  const { client, clock, sent } = await connect(() => Promise.resolve({}), { qps: 5, burst: 10 });
  const requests = Array.from({ length: 3 }, () => client.get(CONFIG_MAPS, KEY));
  await setImmediate();
  assert.equal(sent.length, 2);
  await clock.advance(1_000);
  await Promise.all(requests);
  assert.equal(sent.length, 3);
});
