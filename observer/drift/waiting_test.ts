import assert from "node:assert/strict";
import { RELEASES } from "../../shared/api/mod.ts";
import { configMap, createEnvironment, getResource } from "../../tests/support/observer/environment.ts";
import { healthRole } from "../health/mod.ts";
import { driftRole } from "./mod.ts";

for (const restarts of [false, true]) {
  Deno.test(`drift: a waiting rollout hides no change${restarts ? " made while the observer was down" : ""}`, async () => {
    await using env = await createEnvironment();
    const start = () => env.start(driftRole, healthRole);
    const names = ["edited", "deleted", "applied", "untouched"];
    const config = (name: string, a = "1") => configMap(name, { a });
    await env.createRelease("shop");
    start();
    const first = await env.rollOut("shop", ...[...names, "removed"].map((name) => config(name)));
    await env.untilCondition("shop", "InSync", "True/InSync");
    await env.untilCondition("shop", "Healthy", "True/Healthy");
    await env.startRollout("shop", ...names.map((name) => config(name, "2")));
    const before = await env.inventory("shop");
    await env.apply("shop", config("applied", "2"));
    await env.advance(10_000, 1_000);
    assert.deepEqual(await env.inventory("shop"), before, "Convoy's own apply causes no write");

    if (restarts) await env.stop();
    await env.edit(config("edited"), { data: { a: "3" } });
    for (const object of [config("deleted"), config("removed")]) {
      await env.target.delete(getResource(object), object.metadata);
    }
    if (restarts) start();
    const untilStates = (name: string, expected: string) =>
      env.until(`${name} is ${expected}`, async () => {
        const { drift, state } = (await env.entry("shop", `ConfigMap/${name}`))!;
        return `${drift?.state} ${state}` === expected && drift?.checkedRenderRef === first;
      }, 1_000);
    await untilStates("edited", "Drifted Healthy");
    await untilStates("deleted", "Missing Missing");
    await untilStates("removed", "Unknown Unknown");
    await untilStates("applied", "InSync Healthy");
    await untilStates("untouched", "InSync Healthy");
    assert.match(await env.untilCondition("shop", "InSync", "Unknown/NotChecked"), /t1\/deleted \(missing\)/);
    await env.edit(config("edited"), { data: { a: "1" } });
    await untilStates("edited", "InSync Healthy");
  });
}

Deno.test("drift: an object that changes before the same Render is applied again is Unknown", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const cfg = configMap("cfg", { a: "1" });
  await env.rollOut("shop", cfg);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.startRollout("shop", cfg);
  await env.edit(cfg, { data: { a: "2" } });
  await env.untilCondition("shop", "InSync", "Unknown/NotChecked");
  assert.equal((await env.entry("shop", "ConfigMap/cfg"))?.drift?.state, "Unknown");
});

Deno.test("drift: an object that waits for a changed mutation is not reported as in sync", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const cfg = configMap("cfg", { a: "1" });
  await env.rollOut("shop", cfg);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.startRollout("shop", cfg);
  const mutations = [{ name: "hot", target: { kind: "ConfigMap", name: "cfg" }, mergePatch: { data: { a: "2" } } }];
  await env.client.patch(RELEASES, (await env.get("shop")).metadata, { type: "merge", body: { spec: { mutations } } });
  await env.untilCondition("shop", "InSync", "Unknown/NotChecked");
});
