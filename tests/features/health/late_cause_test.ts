/** A cause that is recorded without a change of state reaches the conditions of the Release controller. */
import assert from "node:assert/strict";
import { RELEASE_INVENTORIES, type ReleaseInventory } from "../../../shared/api/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { deployment } from "../../harness/manifests.ts";
import { files, MINUTE, readCondition, requestAction, SPEC } from "../../harness/simulated_release.ts";

Deno.test("a waiting rollout and a failed restart report the cause from the inventory", async () => {
  await using simulation = await Simulation.start();
  await simulation.push(files({ web: deployment("web", { image: "img:broken" }) }));
  await simulation.applyRelease({ ...SPEC, timeout: "2m", interval: "1h" });
  await simulation.runUntilIdle(15_000);
  simulation.kill("observer", 60 * MINUTE);
  const key = { namespace: "default", name: "shop" };
  const { inventory = [] } = await simulation.client.get<ReleaseInventory>(RELEASE_INVENTORIES, key);
  Object.assign(inventory.find(({ name }) => name === "web")!, { cause: "OOMKilled", message: "OOMKilled" });
  await simulation.client.patch(RELEASE_INVENTORIES, key, { type: "merge", body: { inventory } });
  await simulation.runUntilIdle(25_000);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown.*OOMKilled/);
  await requestAction(simulation, "Restart");
  await simulation.runUntilIdle(2 * MINUTE);
  assert.match(await readCondition(simulation, "LifecycleSucceeded"), /^False.*OOMKilled/);
});
