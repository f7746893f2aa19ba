/** Tests which workloads restart after an upgrade of Convoy, when their ConfigMaps change or stay the same. */
import assert from "node:assert/strict";
import { equalJson } from "../../shared/base/json/mod.ts";
import { runConvoy } from "../harness/run_convoy.ts";
import { restartFiles } from "./deploy_restarts.ts";
import { FIXTURES, openFixture, startConvoy } from "./fixture.ts";
import { waitForCommit } from "./state.ts";

for (const { name } of Deno.readDirSync(FIXTURES)) {
  if (!name.includes("-restarts")) continue;
  Deno.test(`the workloads in ${name} restart only for a change of their configuration`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const { dir, repository, readTarget } = await openFixture(t, stack, name);
    let live = await readTarget();
    const listRestarted = async (): Promise<string[]> => {
      const before = live;
      live = await readTarget();
      return Object.keys(live).filter((key) => !equalJson(before[key]?.spec?.template, live[key]!.spec?.template))
        .map((key) => key.replace("Deployment ", "")).sort();
    };
    await using convoy = await startConvoy(dir, "all");
    const deploy = async (files: Record<string, string>): Promise<string[]> => {
      await waitForCommit(convoy.admin!, await repository.commit(files));
      return await listRestarted();
    };
    const rollBack = async (release: string): Promise<string[]> => {
      const { code, err } = await runConvoy(convoy.ready.kubeconfig!, "rollback", release, "--wait");
      assert.equal(code, 0, err);
      return await listRestarted();
    };

    assert.deepEqual(await deploy({ "README.md": "Notes" }), []);
    assert.deepEqual(await deploy(restartFiles({ a: 2, b: 1, unread: 2 })), []);
    assert.equal(live["ConfigMap unset/unread"]?.data?.["a"], "2");
    const restarts = ["unset/env", "unset/reloaded", "written/directory", "written/env", "written/reloaded"];
    assert.deepEqual(await deploy(restartFiles({ a: 3, b: 1, unread: 2 })), restarts);
    assert.deepEqual([...await rollBack("unset"), ...await rollBack("written")], restarts);
    assert.equal(live["ConfigMap unset/settings"]?.data?.["a"], "2");
  });
}
