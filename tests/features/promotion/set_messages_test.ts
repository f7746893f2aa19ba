/** Tests what a ReleaseSet and its commands report about pins, and flags before a command. */
import assert from "node:assert/strict";
import { SimulatedSet, step } from "../../harness/simulated_set.ts";

Deno.test("a ReleaseSet reports what the expiry of a pin does", async () => {
  const steps = [step("staging", { soak: "1m" }), { name: "prod", approval: "Required" }];
  await using system = await SimulatedSet.start({ steps, onChange: "Queue" });
  const push = async (version: string): Promise<string> => {
    const commit = await system.push(version);
    await system.run("sync releaseset/web");
    await system.advance(10);
    return commit;
  };
  await system.advance(90);
  await system.run("approve web --wait");
  const first = (await system.read()).status!.revision;
  const pin = `pin releaseset/web --step prod --revision ${await push("2")} --for 12s --wait`;
  assert.match(
    await system.run(pin),
    /step 2 \(prod\) gets revisions that pass its gates again when the pin expires/,
  );
  await system.advance(70);
  assert.equal(await system.readVersions(), "2 2");
  assert.match(await system.run("events releaseset/web"), /PinEnded .*step 2 \(prod\) by \S+ expired/);

  assert.match(await system.run("history releaseset/web --step prod"), /Passed .* Pin +\S*admin .*The pin expired.*$/);
  assert.equal((await system.read()).status!.steps![1]!.approvedBy, undefined);

  assert.match(await system.run("history web-prod"), /admin .*Pin of step prod/);
  assert.match(await system.run("pin web-staging --for 1h --dry-run"), /The pin expires at .*follows its source again/);

  for (const flags of ["-n default", "-ndefault", "--namespace=default"]) {
    assert.equal(await system.run(`${flags} history web-prod`), await system.run("history web-prod"));
  }
  assert.match(await system.run("-n other history web-prod", 1), /not found/);
  await system.run("-n other history web-prod -n default");
  assert.match(await system.run("-n default statsu", 2), /unknown command 'statsu'/);

  for (const line of ["restart web --workload deployment/web", "render web --show notes"]) {
    assert.match(await system.run(line, 1), /is a ReleaseSet, .* Name one of its Releases: web-prod/);
  }
  assert.match(await system.run("render releaseset/web", 2), /name one of its Releases/);

  const all = await system.run(`-n default pin releaseset/web --revision ${first}`);
  assert.match(all, new RegExp(`prod\\) changes from .* to ${first}`));
  assert.match(await system.run("events releaseset/web"), /admin pinned all steps to revision/);
});
