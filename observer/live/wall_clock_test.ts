import assert from "node:assert/strict";
import { RELEASES } from "../../shared/api/mod.ts";
import {
  configMap,
  crd,
  createEnvironment,
  custom,
  getResource,
  NS,
} from "../../tests/support/observer/environment.ts";
import { driftRole } from "../drift/mod.ts";
import { healthRole } from "../health/mod.ts";

const HOUR = 3_600_000;

Deno.test("both loops report changes and a slow deletion after the wall clock is set back", async () => {
  await using env = await createEnvironment();
  const read = async () =>
    [await env.condition("shop", "Healthy"), await env.condition("shop", "InSync")].map((c) => c?.text);
  const key = { namespace: NS, name: "shop" };
  const config = configMap("a", { a: "1" });
  await env.createRelease("shop");
  env.start(healthRole, driftRole);
  await env.rollOut("shop", config);
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  await env.untilCondition("shop", "InSync", "True/InSync");

  env.clock.shiftWallClock(-HOUR);
  await env.target.delete(getResource(config), config.metadata);
  await env.advance(3_000);
  assert.deepEqual(await read(), ["False/Degraded", "False/Drifted"]);

  await env.client.patch(RELEASES, key, { type: "merge", body: { metadata: { finalizers: ["example.com/slow"] } } });
  await env.client.delete(RELEASES, key);
  env.clock.shiftWallClock(-HOUR);
  await env.advance(12_000, 500);
  assert.deepEqual(await read(), ["Unknown/NotAssessed", "Unknown/NotChecked"]);
});

for (const [direction, ms] of [["back", -HOUR], ["forward", HOUR]] as const) {
  Deno.test(`an operator has 10 s to react to a spec change if the wall clock is set ${direction}`, async () => {
    await using env = await createEnvironment();
    const readHealth = async () => (await env.condition("shop", "Healthy"))?.text;
    const definition = crd("Database", { type: "object", "x-kubernetes-preserve-unknown-fields": true });
    const { properties } = definition.spec.versions[0]!.schema.openAPIV3Schema;
    Object.assign(properties, { status: properties.spec });
    await env.addCrd(definition);
    await env.createRelease("shop");
    env.start(healthRole);
    await env.rollOut("shop", custom("Database", { size: 1 }));
    await env.edit(custom("Database", {}), { status: { phase: "Ready" } });
    await env.untilCondition("shop", "Healthy", "True/Healthy");
    await env.rollOut("shop", custom("Database", { size: 2 }));
    await env.advance(3_000);
    env.clock.shiftWallClock(ms);
    await env.edit(custom("Database", {}), { metadata: { labels: { touched: "true" } } });
    await env.advance(3_000);
    assert.equal(await readHealth(), "Unknown/Progressing");
    await env.advance(7_000, 500);
    assert.equal(await readHealth(), "True/Healthy");
  });
}
