/** The CLI reports old revisions, unused values and paused objects, and says how to correct a mistake. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { complete } from "../../../cli/completion.ts";
import { createProgram } from "../../../cli/program.ts";
import { API_VERSION, NOTIFICATIONS, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { getTestTime } from "../../support/base/test_time.ts";

Deno.test("CLI guidance", async (t) => {
  await using system = await startVirtualSystem();
  const convoy = (line: string): Promise<CommandResult> => runConvoy(system.ready.kubeconfig!, ...line.split(" "));
  const create = (line: string): Promise<CommandResult> => convoy(`create release ${line} --wait --timeout 20`);
  const commit = (version: string): Promise<string> =>
    system.repository.commit(
      Object.fromEntries(["a", "b", "c"].map((n) => [`${n}/c.yaml`, configMap(n, { version }, NS)])),
    );
  await commit("1");
  await system.addRepository({ interval: "1h" }, "apps");
  const git = `--git ${system.repository.url} --branch main`;
  assert.equal((await create(`a ${git} --path a`)).code, 0);

  await t.step("create release --wait fetches an existing source", async () => {
    for (const [index, line] of [`b ${git} --path b`, "c --source apps --path c", `b ${git} --path b`].entries()) {
      const sha = await commit(`new-${index}`);
      const { out, err } = await create(line);
      assert.ok(out.includes(sha), out + err);
    }
  });

  await t.step("create release fails if values are given for a directory without a chart", async () => {
    const file = join(system.dir, "values.yaml");
    await Deno.writeTextFile(file, "replicas: 2");
    await system.repository.commit({ "plain/c.yaml": configMap("plain", {}, NS) });
    await convoy("sync a --wait");
    const { code, err } = await create(`plain ${git} --path plain -f ${file}`);
    assert.match(err, /there is no Chart.yaml/);
    assert.equal(code, 1);
  });

  await t.step("status and create release say how to correct a path", async () => {
    assert.equal((await create(`typo ${git} --path nope`)).code, 1);
    const { out } = await convoy("status typo");
    assert.match(out, /kubectl edit release typo\n +correct spec.source.git.path/);
    assert.doesNotMatch(out, /convoy get gitrepository/);
    assert.match((await create(`typo ${git} --path a`)).err, /spec.source.git.path.*"kubectl edit release typo -n /);
  });

  await t.step("sync, wait and status report a paused source", async () => {
    await convoy("sync a --wait");
    await convoy("pause gitrepo/apps");
    for (const line of ["sync a", "wait a"]) {
      const { code, err } = await convoy(line);
      assert.match(err, /warning: GitRepository apps is paused.*convoy unpause gitrepository\/apps/, line);
      assert.equal(code, 0);
    }
    assert.match((await convoy("status a")).out, /Note: +GitRepository apps is paused/);
    const { code, err } = await create("a --source apps --path a");
    assert.deepEqual([code, /is suspended/.test(err), /--no-fetch/.test(err)], [1, true, false]);
    await convoy("unpause gitrepo/apps");
    assert.doesNotMatch((await convoy("wait a")).err, /paused/);
  });

  await t.step("check, status and pause cover Notifications", async () => {
    await system.apply(NOTIFICATIONS, {
      apiVersion: API_VERSION,
      kind: "Notification",
      metadata: { name: "chat", namespace: "default" },
      spec: { type: "Slack", secretRef: { name: "missing" } },
    });
    await eventually(async () => /Failing: Notification chat/.test((await convoy("status")).out));
    assert.match((await convoy("check")).out, /^FAILED +notifications: default\/chat/m);
    assert.match((await convoy("pause notification/chat")).out, /paused: nothing is sent/);
    assert.match((await convoy("status")).out, /Paused: Notification chat/);
  });

  await t.step("pause says that it also holds an uninstall", async () => {
    assert.match((await convoy("pause b")).out, /nothing is applied, pruned or uninstalled/);
  });

  await t.step("status names a selector that matches nothing", async () => {
    assert.match((await convoy("status -l team=nope")).out, /^No Releases matching "team=nope" in namespace/);
  });

  await t.step("status takes a Cluster", async () => {
    await system.addCluster("broken", "{}");
    assert.match((await convoy("status cluster/c1")).out, /Release typo[^]*Releases on Cluster "c1" in namespace/);
    assert.match((await convoy("status cluster/broken")).out, /^\w+: Cluster broken[^]*No Releases on Cluster/);
    assert.equal((await convoy("status cluster/nope")).code, 1);
  });

  await t.step("completes --cluster", async () => {
    const program = createProgram({ print() {}, printError() {}, version: { convoy: "", deno: "", platform: "" } });
    const words = ["create", "release", "x", "--kubeconfig", system.ready.kubeconfig!, "--cluster", "c"];
    assert.deepEqual((await complete(program, words, getTestTime().clock)).candidates, [{ value: "c1" }]);
  });

  await t.step("completes a ReleaseSet and its steps", async () => {
    const template = { spec: { source: { git: { repository: "apps" } } } };
    await system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name: "shop", namespace: "default" },
      spec: { clusters: { names: ["none"] }, template, strategy: { steps: [{ name: "canary" }, {}] } },
    });
    const program = createProgram({ print() {}, printError() {}, version: { convoy: "", deno: "", platform: "" } });
    const list = async (...words: string[]): Promise<string[]> =>
      (await complete(program, ["rollback", "--kubeconfig", system.ready.kubeconfig!, ...words], getTestTime().clock))
        .candidates
        .map(({ value }) => value);
    assert.deepEqual(await list("releaseset/sh"), ["releaseset/shop"]);
    assert.deepEqual(await list("releaseset/shop", "--step", ""), ["canary", "2", "final"]);
  });
});
