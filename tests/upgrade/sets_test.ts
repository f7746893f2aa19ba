/** Starts this version on data directories whose ReleaseSets are soaking, pinned, rolled back or awaiting an approval. */
import assert from "node:assert/strict";
import { type Release, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../shared/api/mod.ts";
import { runConvoy } from "../harness/run_convoy.ts";
import { NS, SHORT_SETTLE_MS } from "../harness/system.ts";
import { eventually } from "../support/base/mod.ts";
import { SET_REASONS } from "./deploy_sets.ts";
import { type Fixture, FIXTURES, openFixture, startConvoy } from "./fixture.ts";
import { listObjects, waitForSet } from "./state.ts";

/** The version of each set on the canary and in production when the fixture was recorded. */
const RECORDED = { soaking: "3 2", waiting: "3 2", pinned: "3 2", returned: "3 2", failed: "2 2", finished: "3 3" };
/** The fields of a set's status that can change without a rollout. */
const VOLATILE = ["message", "sources", "seconds", "soakEndsAt", "lastTransitionTime"];

function readClusters({ readTarget }: Fixture): Promise<Awaited<ReturnType<Fixture["readTarget"]>>[]> {
  return Promise.all([readTarget("c1"), readTarget("c2")]);
}

async function readVersions(fixture: Fixture): Promise<Record<string, string>> {
  const clusters = await readClusters(fixture);
  const read = (name: string): string =>
    clusters.map((all) => all[`Deployment ${name}/web`]?.spec?.template.spec.containers[0]?.image.split(":")[1])
      .join(" ");
  return Object.fromEntries(Object.keys(RECORDED).map((name) => [name, read(name)]));
}

/** Returns the value without the volatile fields, and without those that the released version did not write. */
function selectReleased(value: unknown, released: unknown): unknown {
  if (!value || !released || typeof value !== "object") return value;
  const select = (key: string | number): unknown => selectReleased(Reflect.get(value, key), Reflect.get(released, key));
  if (Array.isArray(value)) return value.map((_, index) => select(index));
  const keys = Object.keys(released).filter((key) => !VOLATILE.includes(key));
  return Object.fromEntries(keys.map((key) => [key, select(key)]));
}

for (const { name } of Deno.readDirSync(FIXTURES)) {
  if (!name.includes("-sets")) continue;
  Deno.test(`the ReleaseSets in ${name} keep their progress and their earlier versions`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const fixture = await openFixture(t, stack, name);
    const { dir, recorded, repository } = fixture;
    const before = await readClusters(fixture);
    assert.deepEqual(await readVersions(fixture), RECORDED);
    const soaking = `ReleaseSet ${NS}/soaking`;
    const soak = (recorded[soaking] as ReleaseSet).status!.steps![0]!.soak!;
    let commit = "";

    // The second start reads the status that the first one wrote.
    for (const start of ["first", "second"]) {
      await t.step(`the ${start} start changes no cluster, no Release and no released status field`, async () => {
        await using convoy = await startConvoy(dir, "all");
        const client = convoy.admin!;
        commit = await repository.commit({ "README.md": start });
        for (const [set, reason] of Object.entries(SET_REASONS)) await waitForSet(client, set, commit, reason);
        const sets = await listObjects(client, [RELEASE_SETS]) as Record<string, ReleaseSet>;
        const releases = await listObjects(client, [RELEASES]) as Record<string, Release>;
        await convoy.stop();
        assert.deepEqual(await readClusters(fixture), before);
        const summarize = ({ spec, status }: Release): unknown => [spec, status?.renderRef, status?.history];
        for (const key of Object.keys(recorded).filter((key) => key.startsWith("Release "))) {
          assert.deepEqual([key, summarize(releases[key]!)], [key, summarize(recorded[key] as Release)]);
        }
        for (const [key, { spec, status }] of Object.entries(sets)) {
          const old = recorded[key] as ReleaseSet;
          assert.deepEqual(
            [key, spec, selectReleased(status, old.status)],
            [key, old.spec, selectReleased(old.status, old.status)],
          );
        }
        assert.ok(sets[soaking]!.status!.steps![0]!.soak!.seconds >= soak.seconds, "the soak keeps its progress");
      });
    }

    await using convoy = await startConvoy(dir, "all", SHORT_SETTLE_MS);
    const client = convoy.admin!;
    const expected = { ...RECORDED };
    const run = async (command: string, set: string, ...flags: string[]): Promise<void> => {
      const { code, err } = await runConvoy(convoy.ready.kubeconfig!, command, `releaseset/${set}`, ...flags);
      assert.equal(code, 0, `convoy ${command} ${set}: ${err}`);
    };
    const waitForVersions = async (changes: Partial<typeof RECORDED> = {}): Promise<void> => {
      Object.assign(expected, changes);
      await eventually(async () => {
        assert.deepEqual(await readVersions(fixture), expected);
        return true;
      }, { timeout: 60_000, every: 200 });
    };

    await t.step("the soak period counts the time from before the upgrade", async () => {
      const key = { namespace: NS, name: "soaking" };
      const body = [{ op: "replace", path: "/spec/strategy/steps/0/soak", value: `${soak.seconds + 1}s` }];
      await client.patch(RELEASE_SETS, key, { type: "json", body });
      await waitForVersions({ soaking: "3 3" });
      const { status } = await client.get<ReleaseSet>(RELEASE_SETS, key);
      assert.equal(status!.steps![0]!.soak!.startedAt, soak.startedAt);
    });

    await t.step("an approval and the end of a pin promote the version that passed the canary", async () => {
      await run("approve", "waiting");
      await run("unpin", "pinned");
      await waitForVersions({ waiting: "3 3", pinned: "3 3" });
    });

    await t.step("each rollback goes back by one of the versions that passed before the upgrade", async () => {
      for (const set of ["waiting", "pinned"]) await run("rollback", set, "--step=prod");
      await run("rollback", "finished", "--wait");
      await waitForVersions({ waiting: "3 2", pinned: "3 2", finished: "2 2" });
      await run("rollback", "finished");
      await waitForVersions({ finished: "1 1" });
    });

    await t.step("a version that a user rolled back needs a new approval", async () => {
      await run("unpin", "returned");
      await waitForSet(client, "returned", commit, "WaitingForApproval");
      await waitForVersions();
      await run("approve", "returned");
      await waitForVersions({ returned: "3 3" });
    });

    await t.step("a version that was rolled back automatically is tried again only by a sync", async () => {
      await run("rollback", "failed", "--wait");
      await run("unpin", "failed");
      await waitForSet(client, "failed", commit, "RolledBack");
      await waitForVersions();
      await run("sync", "failed");
      await waitForVersions({ failed: "broken 2" });
    });
  });
}
