/** Starts this version on data directories whose ReleaseSets are halfway through their steps. */
import assert from "node:assert/strict";
import { CONFIG_MAPS, type Release, RELEASE_SETS, RELEASES } from "../../shared/api/mod.ts";
import { eventually } from "../support/base/mod.ts";
import { runConvoy } from "../harness/run_convoy.ts";
import { NS } from "../harness/system.ts";
import { applyObject, STEP_CLUSTERS, STEP_SETS } from "./deploy_steps.ts";
import { type Fixture, FIXTURES, openFixture, startConvoy } from "./fixture.ts";
import { approveNewest, listObjects, waitForSet, waitForStates } from "./state.ts";

/** The version and the referenced value of each set on c1, c2 and c3 when the fixture was recorded. */
const RECORDED = { soaking: "2 1 1", waiting: "2a 1a 1a", approved: "2 1 1", items: "2a 1a 1a", paused: "2 1 1" };

async function readStates({ readTarget }: Fixture): Promise<Record<string, string>> {
  const clusters = await Promise.all(STEP_CLUSTERS.map((cluster) => readTarget(cluster)));
  const read = (name: string): string => clusters.map((all) => all[`ConfigMap ${name}/app`]?.data?.state).join(" ");
  return Object.fromEntries(STEP_SETS.map((name) => [name, read(name)]));
}

function waitForTargets(fixture: Fixture, expected: Record<string, string>): Promise<boolean> {
  return eventually(async () => {
    assert.deepEqual(await readStates(fixture), expected);
    return true;
  }, { timeout: 60_000, every: 200 });
}

for (const { name } of Deno.readDirSync(FIXTURES)) {
  if (!name.includes("-steps")) continue;
  Deno.test(`a ReleaseSet that is halfway in ${name} neither repeats nor skips a step`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const fixture = await openFixture(t, stack, name);
    const { dir, recorded, repository, readTarget } = fixture;
    const readTargets = () => Promise.all(STEP_CLUSTERS.map((cluster) => readTarget(cluster)));
    const before = await readTargets();
    assert.deepEqual(await readStates(fixture), RECORDED);
    let commit = "";

    // The second start reads the status that the first one wrote.
    for (const start of ["first", "second"]) {
      await t.step(`the ${start} start changes nothing on the clusters, and starts no rollout`, async () => {
        await using convoy = await startConvoy(dir, "all");
        const client = convoy.admin!;
        commit = await repository.commit({ "README.md": start });
        await waitForSet(client, "soaking", commit, "Soaking");
        await waitForSet(client, "waiting", commit, "WaitingForApproval");
        await waitForSet(client, "paused", commit, "WaitingForClusters");
        for (const set of ["approved", "items"]) await waitForSet(client, set, commit, "Progressing");
        const pinned = ["waiting-c1", "waiting-c2", "waiting-c3", "items-a-c1", "items-a-c3"];
        const read = async () => await listObjects(client, [RELEASES]) as Record<string, Release>;
        await eventually(async () => {
          const releases = await read();
          return pinned.every((name) => releases[`Release ${NS}/${name}`]!.spec.pinnedInputs?.references);
        }, { timeout: 60_000, on: "the pins of the values" });
        await waitForStates(client, Object.fromEntries(pinned.map((name) => [name, {}])));
        const releases = await read();
        await convoy.stop();
        assert.deepEqual(await readTargets(), before);
        const summarize = ({ spec: { pinnedInputs: _, ...spec }, status }: Release) => [spec, status?.history];
        for (const key of Object.keys(recorded).filter((key) => key.startsWith("Release "))) {
          assert.deepEqual([key, summarize(releases[key]!)], [key, summarize(recorded[key] as Release)]);
        }
      });
    }

    await using convoy = await startConvoy(dir, "all");
    const client = convoy.admin!;
    const run = async (...args: string[]): Promise<void> => {
      const { code, err } = await runConvoy(convoy.ready.kubeconfig!, ...args);
      assert.equal(code, 0, `convoy ${args.join(" ")}: ${err}`);
    };
    const continued = { ...RECORDED, soaking: "2 2 2", approved: "2 2 2", items: "2a 2a 2a" };

    await t.step(
      "approved steps finish without a new approval, and production that was paused waits for one",
      async () => {
        await run("unpause", "paused-c2", "paused-c3");
        const gate = { cluster: { name: "c2" }, source: { git: { repository: "apps", path: "gate" } } };
        await applyObject(client, RELEASES, "gate", { spec: gate });
        const body = [{ op: "replace", path: "/spec/strategy/steps/0/soak", value: "1s" }];
        await client.patch(RELEASE_SETS, { namespace: NS, name: "soaking" }, { type: "json", body });
        for (const set of ["soaking", "approved", "items"]) await waitForSet(client, set, commit);
        await waitForStates(client, { "paused-c2": {}, "paused-c3": {} });
        await waitForSet(client, "paused", commit, "WaitingForApproval");
        assert.deepEqual(await readStates(fixture), continued);
      },
    );

    await t.step("a changed value waits for approval, also on clusters that run an older commit", async () => {
      await applyObject(client, CONFIG_MAPS, "values", { data: { "values.yaml": "value: b" } });
      const changed = { ...continued, waiting: "2b 1a 1a", items: "2b 2a 2a" };
      await waitForTargets(fixture, changed);
      for (const set of ["waiting", "items"]) await waitForSet(client, set, commit, "WaitingForApproval");
      assert.deepEqual(await readStates(fixture), changed);
      for (const set of ["waiting", "paused"]) await run(...await approveNewest(client, set));
      await waitForTargets(fixture, { ...changed, waiting: "2b 2b 2b", paused: "2 2 2" });
    });
  });
}
