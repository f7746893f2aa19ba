/** Tests that a user who lets a revision into a step knows whether the diff has shown it. */
import assert from "node:assert/strict";
import { SimulatedSet, step } from "../support/system/simulated_set.ts";
import { test } from "../whole/testing.ts";

test("approve and pin warn about a revision that the diff does not show", async () => {
  const steps = [step("staging"), step("prod", { approval: "Required" })];
  await using system = await SimulatedSet.start({ steps, onChange: "Queue" });
  const promote = async (version: string): Promise<string> => {
    const commit = await system.push(version);
    await system.run("sync releaseset/web --step staging --wait");
    await system.advance(10);
    return commit.slice(0, 7);
  };
  const older = await promote("2");
  const newest = await promote("3");
  assert.match(await system.run("diff releaseset/web", 1), /=== Cluster prod\n[^]*^\+ +\w+: .?3.?$/m);
  const warning = new RegExp(
    `warning: "convoy diff" does not show revision \\w+ \\(${older}\\) for step 2 \\(prod\\), which waits for \\w+ \\(${newest}\\)`,
  );
  const approve = "approve web --step prod --dry-run --revision";
  assert.match(await system.run(`${approve} ${older}`), warning);
  assert.doesNotMatch(await system.run(`${approve} ${newest}`), /warning/);
  assert.match(await system.run(`diff releaseset/web --revision ${older}`, 2), /step 2 \(prod\) waits for/);
  assert.match(await system.run(`pin releaseset/web --step prod --revision ${older} --wait`), warning);
  assert.equal(await system.readVersions(), "3 2");
});
