/** Tests an upgrade from an earlier Convoy whose Releases and ReleaseSets are still pinned after rollbacks. */
import assert from "node:assert/strict";
import type { CommitReport } from "../../shared/api/state/mod.ts";
import { runConvoy } from "../harness/run_convoy.ts";
import { SHORT_SETTLE_MS } from "../harness/system.ts";
import { PINNED_RELEASES, PINNED_SETS } from "./deploy_pinned.ts";
import { setFiles } from "./deploy_sets.ts";
import { FIXTURES, openFixture, startConvoy } from "./fixture.ts";
import { allIn, waitForSet, waitForStates } from "./state.ts";

const NAMES = [...PINNED_RELEASES, ...PINNED_SETS];

for (const { name } of Deno.readDirSync(FIXTURES)) {
  if (!name.includes("-pinned")) continue;
  Deno.test(`what was rolled back in ${name} stays away after an unpin, as its report says`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const { dir, repository, readTarget } = await openFixture(t, stack, name);
    const before = await readTarget();
    await using convoy = await startConvoy(dir, "all", SHORT_SETTLE_MS);
    const run = async (line: string): Promise<string> => {
      const { code, out, err } = await runConvoy(convoy.ready.kubeconfig!, ...line.split(" "));
      assert.equal(code, 0, `convoy ${line}: ${err}`);
      return out + err;
    };
    const readVersions = async (): Promise<number[]> => {
      const live = await readTarget();
      return NAMES.map((app) => Number(live[`Deployment ${app}/web`]!.spec!.template.spec.containers[0]!.image.at(-1)));
    };
    const commits = (await repository.git("rev-list", "--reverse", "HEAD")).split("\n").slice(1, 4);
    const checkReports = async (): Promise<void> => {
      const versions = await readVersions();
      for (const [index, commit] of commits.entries()) {
        const { out } = await runConvoy(convoy.ready.kubeconfig!, "status", "--revision", commit, "-o", "json");
        const { applications }: CommitReport = JSON.parse(out);
        assert.deepEqual(
          NAMES.map((app) => `${app} ${applications.find(({ name }) => name === app)?.clusters[0]?.state}`),
          NAMES.map((app, i) => `${app} ${versions[i]! > index ? "Deployed" : "RolledBack"}`),
          `version ${index + 1}`,
        );
      }
    };
    assert.deepEqual(await readVersions(), [2, 2, 1, 2, 2, 1]);
    await checkReports();

    for (const target of [...PINNED_RELEASES, ...PINNED_SETS.map((set) => `releaseset/${set}`)]) {
      assert.match(await run(`unpin ${target}`), /will not be deployed/, target);
    }
    const notes = await repository.commit({ "README.md": "Notes" });
    await waitForStates(convoy.admin!, allIn(PINNED_RELEASES, { reason: "WaitingForSync" }));
    for (const set of PINNED_SETS) await waitForSet(convoy.admin!, set, notes, "WaitingForApproval");
    assert.deepEqual(await readTarget(), before);
    await checkReports();

    const fix = await repository.commit(Object.assign({}, ...NAMES.map((app) => setFiles(app, "4"))));
    await waitForStates(convoy.admin!, allIn(PINNED_RELEASES, { at: fix }));
    for (const set of PINNED_SETS) await waitForSet(convoy.admin!, set, fix);
    assert.deepEqual(await readVersions(), NAMES.map(() => 4));
    await checkReports();
  });
}
