/** A Release whose controller shuts down, on a virtual clock. */
import assert from "node:assert/strict";
import { Simulation } from "../../harness/simulation.ts";
import { configMap } from "../../harness/manifests.ts";
import { files, MINUTE, readCondition, SPEC } from "../../harness/simulated_release.ts";

Deno.test("a reconcile that finishes during the shutdown stores its result", async () => {
  await using simulation = await Simulation.start({ withoutProcesses: true });
  const manager = simulation.startReplica("manager", false);
  simulation.startReplica("observer", false);
  await simulation.push(files({ a: configMap("a", { version: "1" }, "default") }));
  await simulation.applyRelease(SPEC);
  await simulation.runFor(MINUTE);
  const { storage } = simulation.target;
  await storage.watch("/core/configmaps/", await storage.currentRevision(), () => manager.terminate());
  await simulation.push(files({ a: configMap("a", { version: "2" }, "default") }));
  await simulation.runFor(10_000);
  assert.ok(manager.dead);
  assert.match(await readCondition(simulation, "Applied"), /^True Applied: .*sha1:0002/);
});
