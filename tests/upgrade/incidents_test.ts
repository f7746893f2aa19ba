/** Starts this version on data directories with pins and approvals that are in force. */
import assert from "node:assert/strict";
import { RELEASE_SETS } from "../../shared/api/mod.ts";
import { runConvoy } from "../harness/run_convoy.ts";
import { NS } from "../harness/system.ts";
import { INCIDENT_REASONS } from "./deploy_incidents.ts";
import { setFiles } from "./deploy_sets.ts";
import { FIXTURES, openFixture, startConvoy } from "./fixture.ts";
import { waitForSet } from "./state.ts";

for (const { name } of Deno.readDirSync(FIXTURES)) {
  if (!name.includes("-incidents")) continue;
  Deno.test(`the pins and approvals in ${name} change no cluster and skip no gate`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const { dir, repository, readTarget } = await openFixture(t, stack, name);
    const readClusters = () => Promise.all([readTarget("c1"), readTarget("c2")]);
    const before = await readClusters();
    await using convoy = await startConvoy(dir, "all");
    const client = convoy.admin!;
    const run = async (line: string): Promise<string> => {
      const { code, out, err } = await runConvoy(convoy.ready.kubeconfig!, ...line.split(" "));
      assert.equal(code, 0, `convoy ${line}: ${err}`);
      return out;
    };
    const expectUnchanged = async (reasons: Record<string, string>): Promise<void> => {
      const commit = await repository.commit({ "README.md": JSON.stringify(reasons) });
      for (const [set, reason] of Object.entries(reasons)) await waitForSet(client, set, commit, reason);
      assert.deepEqual(await readClusters(), before);
    };
    await expectUnchanged(INCIDENT_REASONS);
    assert.match(await run("rollback releaseset/hotfix --step prod --dry-run"), /\+.*web:1/);

    for (const line of ["unpin releaseset/hotfix", "unpin releaseset/returned", "sync releaseset/used"]) {
      await run(line);
    }
    await expectUnchanged({ hotfix: "Soaking", returned: "WaitingForApproval", used: "WaitingForApproval" });

    const body = { spec: { strategy: { windows: null } } };
    await client.patch(RELEASE_SETS, { namespace: NS, name: "approved" }, { type: "merge", body });
    await run("approve used");
    const fix = await repository.commit(setFiles("returned", "3"));
    for (const set of ["approved", "used", "returned"]) await waitForSet(client, set, fix);
    const live = await readTarget("c2");
    const images = Object.keys(INCIDENT_REASONS).map((set) =>
      live[`Deployment ${set}/web`]?.spec?.template.spec.containers[0]?.image
    );
    assert.deepEqual(images, ["web:2", "web:3", "web:2", "web:2"]);
  });
}
