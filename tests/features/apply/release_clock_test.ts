/** The Release controller's timeouts and retries when its wall clock jumps. */
import assert from "node:assert/strict";
import { Simulation } from "../../harness/simulation.ts";
import { job } from "../../support/release/hooks.ts";
import { deployment } from "../../harness/manifests.ts";
import { files, getRelease, MINUTE, readCondition, SPEC } from "../../harness/simulated_release.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";

const HOUR = 60 * MINUTE;
const web = (image: string) => ({ web: deployment("web", { image }) });

async function readImage({ targetClient }: Simulation): Promise<string> {
  const live = await targetClient.get(DEPLOYMENTS, { namespace: "apps", name: "web" });
  return Object(live).spec.template.spec.containers[0].image;
}

for (const restarts of [false, true]) {
  Deno.test(`hooks, timeouts and rollbacks go on after the clock is set back (restart: ${restarts})`, async () => {
    await using simulation = await Simulation.start();
    simulation.shiftWallClock("manager", HOUR);
    await simulation.push(files(web("img:1")));
    await simulation.applyRelease({ ...SPEC, timeout: "2m", remediation: { rollback: true } });
    await simulation.runUntilIdle(MINUTE);
    if (restarts) simulation.kill("manager");
    else simulation.shiftWallClock("manager", -HOUR);

    const hook = job("migrate", { "convoy.kumodo.io/hook": "PreApply" });
    await simulation.push(files({ ...web("img:2"), hook }));
    await simulation.runFor(MINUTE);
    assert.equal(await readImage(simulation), "img:2");
    assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);

    await simulation.push(files(web("img:broken")));
    await simulation.runFor(4 * MINUTE);
    assert.equal(await readImage(simulation), "img:2");
    assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False RolledBack/);
  });
}

Deno.test("a jump ahead does not time a rollout out, and a pin expires by the wall clock", async () => {
  await using simulation = await Simulation.start();
  await simulation.push(files(web("img:1")));
  await simulation.applyRelease({ ...SPEC, timeout: "5m" });
  await simulation.runUntilIdle(MINUTE);
  const { renderRef } = (await getRelease(simulation)).status!;
  await simulation.push(files(web("img:broken")));
  await simulation.runFor(MINUTE);
  simulation.shiftWallClock("manager", HOUR);
  await simulation.applyRelease({ ...SPEC, timeout: "6m" });
  await simulation.runFor(MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown Progressing/);

  await simulation.runFor(10 * MINUTE);
  await simulation.push(files(web("img:3")));
  await simulation.runFor(MINUTE);
  simulation.shiftWallClock("manager", -HOUR);
  const expiresAt = new Date(simulation.clock.now() + 10 * MINUTE).toISOString();
  await simulation.request("PUT", "pin", { renderRef, expiresAt });
  await simulation.runFor(9 * MINUTE);
  assert.equal(await readImage(simulation), "img:1");
  await simulation.runFor(2 * MINUTE);
  assert.equal(await readImage(simulation), "img:3");
});
