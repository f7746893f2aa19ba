/** Starts this version on data directories with revisions that wait after a rollback. */
import assert from "node:assert/strict";
import type { CommitReport } from "../../shared/api/state/mod.ts";
import { runConvoy } from "../harness/run_convoy.ts";
import { ROLLBACK_REASONS } from "./deploy_rollbacks.ts";
import { setFiles } from "./deploy_sets.ts";
import { SHORT_SETTLE_MS } from "../harness/system.ts";
import { FIXTURES, openFixture, startConvoy } from "./fixture.ts";
import { waitForSet } from "./state.ts";

for (const { name } of Deno.readDirSync(FIXTURES)) {
  if (!name.includes("-rollbacks")) continue;
  Deno.test(`the waiting revisions, rollbacks and approval in ${name} change no cluster until a fix`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const { dir, repository, readTarget } = await openFixture(t, stack, name);
    const readClusters = () => Promise.all([readTarget("c1"), readTarget("c2")]);
    const before = await readClusters();
    await using convoy = await startConvoy(dir, "all", SHORT_SETTLE_MS);
    const run = async (line: string): Promise<string> => {
      const { code, err } = await runConvoy(convoy.ready.kubeconfig!, ...line.split(" "));
      assert.equal(code, 0, `convoy ${line}: ${err}`);
      return err;
    };
    // On c2, all four applications were rolled back from the second version to the first.
    const readPlacements = async (commit: string): Promise<string[]> => {
      const { out } = await runConvoy(convoy.ready.kubeconfig!, "status", "--revision", commit, "-o", "json");
      const { applications }: CommitReport = JSON.parse(out);
      return applications.flatMap(({ clusters }) => clusters.map(({ names, state }) => `${names} ${state}`)).sort();
    };
    const [, , second, first] = (await repository.git("rev-list", "HEAD")).split("\n");
    const expected = (state: string) => [...Array(3).fill("c1 Deployed"), ...Array(4).fill(`c2 ${state}`)];
    assert.deepEqual(await readPlacements(second!), expected("RolledBack"));
    assert.deepEqual(await readPlacements(first!), expected("Deployed"));

    const commit = await repository.commit({ "README.md": "Notes" });
    for (const [set, reason] of Object.entries(ROLLBACK_REASONS)) await waitForSet(convoy.admin!, set, commit, reason);
    for (const target of ["releaseset/image", "releaseset/password", "single"]) {
      assert.match(await run(`unpin ${target}`), /will not be deployed/);
    }
    assert.deepEqual(await readClusters(), before);
    assert.deepEqual(await readPlacements(second!), expected("RolledBack"));

    const fix = await repository.commit(setFiles("pinned", "3"));
    const targets = ["releaseset/pinned", "releaseset/image", "releaseset/password", "single"];
    await Promise.all(targets.map((target) => run(`unpin ${target} --revision ${fix} --wait`)));
    const live = await readTarget("c2");
    const images = ["pinned", "image", "single"].map((namespace) =>
      live[`Deployment ${namespace}/web`]?.spec?.template.spec.containers[0]?.image
    );
    assert.deepEqual(images, ["web:3", "web:2", "web:2"]);
    assert.equal(live["Secret password/web"]?.data?.["value"], btoa("2"));
    // The approved revision, which has the bad image, was not deployed before the fix.
    const generations = [before[1], live].map((objects) => objects["Deployment pinned/web"]!.metadata.generation!);
    assert.equal(generations[1], generations[0]! + 1);
  });
}
