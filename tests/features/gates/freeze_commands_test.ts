/** The commands that freeze Clusters and override a freeze. */
import assert from "node:assert/strict";
import { CLUSTERS } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, hasCondition, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

Deno.test("commands fail on a frozen Cluster without an override, and the override is recorded", async () => {
  await using system = await startVirtualSystem();
  using stack = new DisposableStack();
  const target = stack.adopt(await system.cluster().client(), (client) => client.close());
  const convoy = (...args: string[]) => runConvoy(system.ready.kubeconfig!, ...args);
  const untilOutput = (pattern: RegExp, ...args: string[]) =>
    eventually(async () => pattern.test((await convoy(...args)).out), { timeout: 60_000, on: String(pattern) });
  const commit = (value: string) => system.repository.commit({ "web/a.yaml": configMap("web", { value }, NS) });
  const value = async () =>
    Object((await target.get<Unstructured>(CONFIG_MAPS, { namespace: NS, name: "web" })).data).value;
  await commit("1");
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  const labels = { type: "merge", body: { metadata: { labels: { env: "prod" } } } } as const;
  await system.client.patch(CLUSTERS, { namespace: NS, name: "c1" }, labels);

  const pause = (flags: string) => convoy("pause", "clusters", "-l", "env=prod", ...flags.split(" "));
  for (
    const [flags, error] of [
      ["--freeze --for 2h", /pass --reason/],
      ["--freeze --reason sale", /either --for or --until/],
      ["--for 2h --reason sale", /without --freeze/],
      ["--freeze --reason sale --until 2099-02-30T00:00Z", /Invalid --until/],
      ["--freeze --reason sale --until 2020-01-01T00:00Z", /must be in the future/],
    ] as const
  ) assert.match((await pause(flags)).err, error);
  assert.match((await convoy("pause", "web", "--freeze", "--for", "2h", "--reason", "sale")).err, /with a Release/);
  const { out: frozen } = await pause("--freeze --reason sale --until 2099-01-01T01:00+01:00");
  assert.match(frozen, /^Cluster c1 is frozen until 2099-01-01T00:00:00Z by \S+ \(sale\)$/);

  await system.until("web", ({ status }) => status?.freeze !== undefined, "the freeze");
  await commit("2");
  await system.until("web", (release) => hasCondition(release, "Applied", "Unknown", "Frozen"), "the commit to wait");
  assert.match((await convoy("get", "releases")).out, /^web +c1 +Waiting,Frozen,Behind /m);
  await untilOutput(/FROZEN\nc1 +True .* True$/, "get", "clusters");
  assert.ok((await convoy("status", "web")).out.replaceAll(/\s+/g, " ").includes(frozen));
  for (const command of ["sync", "restart", "suspend"]) {
    const { code, err } = await convoy(command, "web");
    assert.ok(code === 1 && err.includes(frozen) && err.includes("--override-freeze"), err);
  }
  assert.equal((await convoy("sync", "web", "--override-freeze", "--wait")).code, 2);
  assert.equal(await value(), "1");

  assert.equal((await convoy("sync", "web", "--override-freeze", "outage", "--wait")).code, 0);
  assert.equal(await value(), "2");
  assert.equal((await convoy("rollback", "web")).code, 1);
  assert.equal((await convoy("rollback", "web", "--override-freeze", "worse", "--wait")).code, 0);
  assert.equal(await value(), "1");
  assert.match(
    (await convoy("history", "web")).out,
    /Freeze overridden by \S+: outage.*\n.*Freeze overridden by \S+: worse/,
  );
  await untilOutput(/overrode the freeze of Cluster c1: worse/, "events", "web");

  const { status } = await system.until("web", ({ status }) => !!status?.next, "the rolled-back Render");
  const rolledBack = status!.next!.renderRef;
  await commit("3");
  await system.until("web", ({ status }) => (status?.next?.renderRef ?? rolledBack) !== rolledBack, "the fix");
  assert.match((await convoy("unpin", "web")).err, /--override-freeze/);
  await commit("2");
  await system.until("web", ({ status }) => status?.next?.renderRef === rolledBack, "the revert of the fix");
  assert.equal((await convoy("unpin", "web")).code, 0);
  const again = ["sync", "web", "--revision", rolledBack, "--wait"];
  assert.equal((await convoy(...again)).code, 1);
  assert.equal((await convoy("unpause", "cluster/c1", "--freeze")).out, 'the freeze of cluster "c1" has ended');
  assert.equal((await convoy("unpause", "cluster/c1", "--freeze")).out, 'cluster "c1" is not frozen');
  await system.until("web", ({ status }) => !status?.freeze, "the end of the freeze");
  assert.equal((await convoy(...again)).code, 0);
  assert.equal(await value(), "2");
});
