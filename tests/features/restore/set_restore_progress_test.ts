/** Restores backups of a ReleaseSet that was about to change its clusters by itself. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { SET, SimulatedSet, step } from "../../harness/simulated_set.ts";
import { PROCESSES } from "../../harness/full_installation.ts";

async function push(system: SimulatedSet, version: string, seconds: number): Promise<string> {
  const commit = await system.push(version);
  await system.run("sync releaseset/web");
  await system.advance(seconds);
  return commit;
}

/** Takes a backup, and returns the function that restores it and lets the controllers run for that many seconds. */
async function backUp(
  system: SimulatedSet,
): Promise<(seconds: number, beforeStart?: () => Promise<unknown>) => Promise<void>> {
  const file = join(system.platform.dir, "backup");
  await system.run(`backup ${file}`);
  return async (seconds, beforeStart) => {
    for (const name of PROCESSES) system.convoy.killProcess(name);
    await beforeStart?.();
    await system.run(`restore ${file} --overwrite`);
    // A restore over another spec pauses the set, unlike one into an empty store.
    await system.client.patch(RELEASE_SETS, SET, { type: "merge", body: { spec: { suspend: false } } });
    for (const name of PROCESSES) system.convoy.startProcess(name);
    await system.advance(seconds);
  };
}

/** Backs up an approval that has not been acted on, and then lets the set continue. */
async function backUpApproval(system: SimulatedSet): ReturnType<typeof backUp> {
  await system.run("pause releaseset/web");
  await system.run("approve web --step prod");
  const restore = await backUp(system);
  await system.run("unpause releaseset/web");
  await system.advance(20);
  return restore;
}

for (const running of ["2", "3"]) {
  Deno.test(`the expiry of a restored pin of version 2 leaves production at version ${running}`, async () => {
    const steps = [step("staging", { soak: "40s" }), step("prod", { approval: "Required" })];
    await using system = await SimulatedSet.start({ steps });
    await system.advance(60);
    await system.run("approve web --wait");
    await system.run(`pin releaseset/web --step prod --revision ${await push(system, "2", 5)} --for 60s --wait`);
    const restore = await backUp(system);
    await system.advance(45);
    await system.run("unpin releaseset/web");
    await push(system, "3", 60);
    if (running === "3") await system.run("approve web --wait");
    await restore(90);
    assert.equal(await system.readVersions(), `3 ${running}`);
    assert.doesNotMatch(await system.run("history releaseset/web"), /Failed/);
    await system.run("approve web --wait");
    assert.equal(await system.readVersions(), "3 3");
  });
}

Deno.test("a restored queue does not promote a revision that is older than the cluster's", async () => {
  const steps = [{ name: "prod", approval: "Required" }];
  await using system = await SimulatedSet.start({ steps, onChange: "Queue" });
  await system.advance(20);
  await system.run("approve web --wait");
  await push(system, "2", 20);
  const restore = await backUpApproval(system);
  const newest = await push(system, "3", 20);
  await system.run(`approve web --revision ${newest} --wait`);
  await restore(40);
  assert.equal(await system.readVersions(), "3 3");
  const status = await system.run("status releaseset/web");
  assert.doesNotMatch(status, /Failed|convoy rollback/);
  await system.run(`approve web --step prod --revision ${newest} --wait`);
  assert.equal(await system.readVersions(), "3 3");
});

Deno.test("a restored step that was soaking is blocked instead of failed", async () => {
  await using system = await SimulatedSet.start({ steps: [step("staging", { soak: "10m" }), step("prod")] });
  await system.advance(20);
  const restore = await backUp(system);
  const body = { spec: { template: { spec: { source: { git: { path: "other" } } } } } };
  await system.push("1", { "other/ns.yaml": namespace(), "other/web.yaml": configMap("web", { version: "2" }) });
  await system.client.patch(RELEASE_SETS, SET, { type: "merge", body });
  await system.run("sync releaseset/web");
  await system.advance(20);
  await restore(20);
  assert.equal(await system.readVersions(), "2 none");
  const status = await system.run("status releaseset/web");
  assert.match(status, /^1 staging +RestoreBlocked/m);
  assert.doesNotMatch(status + await system.run("history releaseset/web"), /Failed|convoy rollback/);
});

Deno.test("a Release that the backup lacks is not created at an older revision than its cluster runs", async () => {
  const steps = [{ name: "prod", approval: "Required" }];
  await using system = await SimulatedSet.start({ steps, onChange: "Queue" });
  await system.advance(20);
  const restore = await backUpApproval(system);
  await system.run(`approve web --revision ${await push(system, "2", 20)} --wait`);
  await restore(40, async () => {
    for (const name of ["web-staging", "web-prod"]) {
      await system.client.patch(RELEASES, { ...SET, name }, {
        type: "merge",
        body: { metadata: { finalizers: null } },
      });
      await system.client.delete(RELEASES, { ...SET, name });
    }
  });
  assert.equal(await system.readVersions(), "2 2");
  await system.run("approve web --wait");
});
