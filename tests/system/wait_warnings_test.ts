/** Tests the warnings of commands that wait for a rollout that has already succeeded. */
import assert from "node:assert/strict";
import { deployment } from "../support/system/manifests.ts";
import { SimulatedSet, step } from "../support/system/simulated_set.ts";
import { CONFIG_MAPS, DEPLOYMENTS } from "../support/system/system.ts";
import { test } from "../whole/testing.ts";

test("waits for a Release and its set warn if it has since become unhealthy or stale", async () => {
  await using system = await SimulatedSet.start({ steps: [step("staging"), step("prod")] });
  const { client } = system.platform.clusters["prod"]!;
  const key = { namespace: "apps", name: "web" };
  await system.push("2", { "web/deployment.yaml": deployment("web") });
  assert.doesNotMatch(await system.run("sync releaseset/web --wait"), /warning/);
  await system.advance(10);

  const body = [{ op: "replace", path: "/spec/template/spec/containers/0/image", value: "img:broken" }];
  await client.patch(DEPLOYMENTS, key, { type: "json", body });
  await system.advance(5);
  assert.match(await system.run("wait web-prod"), /warning: .* Healthy was last reported as Unknown/);

  await client.delete(CONFIG_MAPS, key);
  await system.advance(10);
  assert.match(await system.run("wait releaseset/web"), /warning: .* not healthy: web-prod$/m);
  assert.doesNotMatch(await system.run("wait releaseset/web --step staging"), /warning/);

  system.convoy.killProcess("observer");
  await system.advance(60);
  assert.match(await system.run("wait releaseset/web"), /warning: Healthy is stale/);
});
