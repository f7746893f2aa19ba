/** Tests that results and heartbeats do not depend on the wall clocks of the controller manager and the observer. */
import assert from "node:assert/strict";
import { Simulation } from "../../harness/simulation.ts";
import { job } from "../../support/release/hooks.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { files, getRelease, MINUTE, readCondition, SPEC } from "../../harness/simulated_release.ts";
import { CONFIG_MAPS } from "../../harness/system.ts";

const HOUR = 60 * MINUTE;
const KEY = { namespace: "apps", name: "config" };
/** A restart would reset the shifted clock. */
const options = { ignore: RESTART_MODE !== undefined };

for (const names of [["observer"], ["manager"], ["observer", "manager"]] as const) {
  Deno.test(
    `rollouts and corrections continue when the clock of the ${names.join(" and ")} is set`,
    options,
    async () => {
      await using simulation = await Simulation.start({ withHeartbeats: true });
      const shift = (ms: number): void => names.forEach((name) => simulation.shiftWallClock(name, ms));
      const push = (version: string): Promise<void> =>
        simulation.push(files({
          config: configMap("config", { version }),
          hook: job("migrate", { "convoy.kumodo.io/hook": "PreApply" }),
        }));
      const readResults = async () => (await getRelease(simulation)).status!.history!.map(({ result }) => result);
      const assertCorrected = async (version: string): Promise<void> => {
        await simulation.targetClient.delete(CONFIG_MAPS, KEY);
        await simulation.runFor(8_000);
        assert.deepEqual(Object(await simulation.targetClient.get(CONFIG_MAPS, KEY)).data, { version });
      };
      await push("1");
      await simulation.applyRelease({ ...SPEC, drift: { mode: "Correct" } });
      await simulation.runFor(1_000);
      shift(HOUR);
      await simulation.runFor(10_000);
      assert.deepEqual(await readResults(), ["Succeeded"]);
      await assertCorrected("1");

      shift(-HOUR);
      await assertCorrected("1");
      await simulation.runFor(30_000);
      await push("2");
      await simulation.runFor(10_000);
      assert.deepEqual(await readResults(), ["Succeeded", "Succeeded"]);
      for (const type of ["InSync", "Healthy"]) assert.match(await readCondition(simulation, type), /^True/);

      simulation.kill("observer", Infinity);
      await simulation.runFor(20_000);
      simulation.shiftWallClock("manager", -20_000);
      await simulation.runFor(12_000);
      await push("3");
      await simulation.runFor(6_000);
      assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown .*no recent heartbeat/);
    },
  );
}

Deno.test("a progress deadline runs on the target's clock, even if the observer's is ahead", options, async () => {
  await using simulation = await Simulation.start();
  const { cluster, clock } = simulation;
  const handle = cluster.handle.bind(cluster);
  // Every HTTP server sends this header, but the in-process transport does not.
  cluster.handle = async (request) => {
    const response = await handle(request);
    return { ...response, headers: { ...response.headers, date: new Date(clock.now()).toUTCString() } };
  };
  simulation.shiftWallClock("observer", HOUR);
  await simulation.push(files({ web: deployment("web", { image: "img:broken" }) }));
  await simulation.applyRelease({ ...SPEC, timeout: "2h" });
  await simulation.runFor(9 * MINUTE);
  assert.match(await readCondition(simulation, "Healthy"), /^Unknown Progressing/);
  await simulation.runFor(2 * MINUTE);
  assert.match(await readCondition(simulation, "Healthy"), /^False Degraded/);
});
