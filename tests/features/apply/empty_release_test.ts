/** Tests the conditions of Releases that have no objects to monitor. */
import assert from "node:assert/strict";
import { Simulation } from "../../harness/simulation.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { files, MINUTE, readCondition, SPEC, startWithRelease } from "../../harness/simulated_release.ts";

const EMPTY = { "shop/README.md": "no manifests" };

async function assertEmptyAndTrue(simulation: Simulation): Promise<void> {
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
  assert.equal(await readCondition(simulation, "Healthy"), "True Healthy: The Render has no objects");
  assert.equal(await readCondition(simulation, "InSync"), "True InSync: The Render has no objects");
}

Deno.test("an empty Release is Healthy and InSync as soon as it is applied, with one write each", async () => {
  await using simulation = await Simulation.start();
  await simulation.push(EMPTY);
  await simulation.applyRelease({ ...SPEC, allowEmpty: true });
  await simulation.runFor(3_000);
  await assertEmptyAndTrue(simulation);
  await simulation.runUntilIdle(2 * MINUTE);
  const writes = simulation.injector.writes.filter((write) => /releases\/.* as convoy-(health|drift)/.test(write));
  assert.equal(writes.length, 2);

  await simulation.push(files({ web: deployment("web", { image: "img:broken" }) }));
  await simulation.runFor(10_000);
  assert.match(await readCondition(simulation, "Healthy"), /^Unknown Progressing/);
});

Deno.test("a Release that waits for its source gets Unknown conditions, and True ones once it is empty", async () => {
  await using simulation = await Simulation.start();
  await simulation.applyRelease({ ...SPEC, allowEmpty: true });
  await simulation.runFor(MINUTE + 2_000);
  assert.match(await readCondition(simulation, "Healthy"), /^Unknown NotAssessed: .*no object has been applied yet/);
  assert.match(await readCondition(simulation, "InSync"), /^Unknown NotChecked: .*no object has been applied yet/);
  await simulation.push(EMPTY);
  await simulation.runFor(3_000);
  await assertEmptyAndTrue(simulation);
});

Deno.test("a Release that becomes empty is Healthy and InSync, even if an object is protected from pruning", async () => {
  const kept = deployment("kept", { image: "img:broken" })
    .replace("metadata: {", "metadata: {annotations: {helm.sh/resource-policy: keep}, ");
  for (const manifests of [{ a: configMap("a", {}) }, { kept }] as Record<string, string>[]) {
    await using simulation = await startWithRelease(manifests, { allowEmpty: true });
    await simulation.push(EMPTY);
    await simulation.runUntilIdle(MINUTE);
    await assertEmptyAndTrue(simulation);
  }
});

Deno.test("an empty render without allowEmpty is neither Healthy nor InSync", async () => {
  await using simulation = await Simulation.start();
  await simulation.push(EMPTY);
  await simulation.applyRelease(SPEC);
  await simulation.runUntilIdle(2 * MINUTE);
  assert.match(await readCondition(simulation, "Healthy"), /^Unknown NotAssessed/);
  assert.match(await readCondition(simulation, "InSync"), /^Unknown NotChecked/);
});

Deno.test("a retired Release that is activated again does not count as empty", async () => {
  await using simulation = await startWithRelease({ web: deployment("web") });
  await simulation.applyRelease({ ...SPEC, desiredState: "Retired" });
  await simulation.runUntilIdle(MINUTE);
  simulation.kill("manager", Infinity);
  await simulation.applyRelease({ ...SPEC, suspend: true });
  for (let i = 0; i < 2; i++) {
    await simulation.runUntilIdle(MINUTE);
    for (const type of ["Healthy", "InSync"]) assert.match(await readCondition(simulation, type), /^Unknown/);
    simulation.restartProcess();
  }
});
