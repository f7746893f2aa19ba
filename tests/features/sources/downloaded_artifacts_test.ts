import assert from "node:assert/strict";
import { Simulation } from "../../harness/simulation.ts";
import { configMap } from "../../harness/manifests.ts";

Deno.test("a process without source roles prunes the artifacts that it has downloaded", async () => {
  await using world = await Simulation.start();
  const retained: string[][] = [];
  Object.assign(world.artifacts, { prune: async (keep: Set<string>) => void retained.push([...keep]) });
  const files = (version: string) => ({ "app.yaml": configMap("app", { version }, "default") });
  for (const version of ["1", "2"]) {
    await world.push(files(version));
    await world.runFor(660_000);
  }
  assert.deepEqual(retained, ["1", "2"].map((version) => [world.artifacts.add(files(version))]));
});
