/** The overviews show what holds a Release back, and a ReleaseSet needs evidence for its own revision. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS, type ReleaseSet } from "../../../shared/api/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { createAs, TOOLS } from "../../support/cluster/other_tools.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, DEPLOYMENTS, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const settings = (name: string, value: string): string => configMap(name, { value }, NS);

Deno.test("the state of a Release", async (t) => {
  await using system = await startVirtualSystem();
  const target = await system.cluster().client();
  using _ = { [Symbol.dispose]: () => target.close() };
  const convoy = (line: string): Promise<CommandResult> => runConvoy(system.ready.kubeconfig!, ...line.split(" "));
  const untilOutput = (line: string, expected: RegExp): Promise<string> =>
    eventually(async () => {
      const { out } = await convoy(line);
      assert.match(out, expected);
      return out;
    }, { timeout: 60_000, every: 100 });
  const readValue = async (name: string): Promise<unknown> =>
    (await target.get<Unstructured & { data: { value: string } }>(CONFIG_MAPS, { namespace: NS, name })).data.value;
  await system.repository.commit({
    "shop/web.yaml": deployment("web", { namespace: NS, replicas: 2 }),
    ...Object.fromEntries(["shop", "same", "ahead", "set"].map((name) => [`${name}/a.yaml`, settings(name, "1")])),
  });
  await system.addRepository();
  await system.addRelease("shop");
  await system.untilRolledOut("shop");

  await t.step("a stopped Release is shown with the command that starts it", async () => {
    const { err } = await convoy("suspend shop --wait");
    assert.match(err, /stops the workloads.*convoy resume shop.*convoy pause shop/);
    const web = await target.get<Unstructured & { spec: { replicas: number } }>(DEPLOYMENTS, {
      namespace: NS,
      name: "web",
    });
    assert.equal(web.spec.replicas, 0);
    await untilOutput("get releases -o wide", /^shop +\S+ +Paused,Stopped .* img:1 \(stopped\) /m);
    await untilOutput(
      "status --state stopped",
      /^Paused: Release shop on c1 \(Stopped\)\n.*\n {2}Next: convoy resume shop\n/,
    );
    assert.match((await convoy("status --state pinned")).out, /^No Releases with the state Pinned/);
    assert.match((await convoy("status --state ok")).err, /--state takes failing, /);
    assert.equal((await convoy("resume shop --wait")).code, 0);
    await untilOutput("get releases -o wide", /^shop +\S+ +Ready .*@sha1:\w+ +img:1 {3}/m);
  });

  await t.step("a pinned Release names the user, the waiting commit and convoy unpin", async () => {
    await system.repository.commit({ "shop/a.yaml": settings("shop", "2") });
    await eventually(async () => await readValue("shop") === "2", { timeout: 60_000 });
    assert.equal((await convoy("wait shop")).code, 0);
    assert.equal((await convoy("rollback shop --wait")).code, 0);
    const fix = await system.repository.commit({ "shop/a.yaml": settings("shop", "3") });
    await untilOutput(
      "status shop",
      new RegExp(
        `State: +Ready,Pinned,Behind[^]*Pinned to main@\\S+ by \\S+[^]*${fix} is pending[^]*convoy unpin shop`,
      ),
    );
    assert.equal(await readValue("shop"), "1");
    await untilOutput(
      "status",
      /^Pinned: Release shop on c1 \(Ready\)\n.*\n.* is pending\n {2}Next: convoy unpin shop --revision FIX\n\n1 Release/,
    );
    const { releases, flags, problems } = JSON.parse(await untilOutput("status -o json", /"Ready": 1/));
    assert.deepEqual([releases, flags, problems], [{ Ready: 1 }, { Pinned: 1, Behind: 1 }, []]);
  });

  await t.step("observed Releases are listed as matching or differing", async () => {
    for (const [name, value] of [["same", "1"], ["ahead", "0"]] as const) {
      await createAs(
        TOOLS["flux-kustomize"],
        target,
        parseYaml(settings(name, value)).value as unknown as Unstructured,
      );
      await system.addRelease(name, { spec: { observeOnly: true } });
    }
    await untilOutput("status --state matching", /Release same .*\n.*match the Render.*\n.*convoy switch same/);
    await untilOutput(
      "status --state differing",
      /^Differing: Release ahead .*\n.*differs from the render.*\n.*convoy diff ahead/,
    );
    assert.doesNotMatch(await untilOutput("status ahead", /differs from its manifest in \/data\/value/), /Failing/);
  });

  await t.step("a ReleaseSet fails for a commit that its Releases cannot render", async () => {
    const untilRollout = (status: string): Promise<string> =>
      eventually(async () => {
        const set = await system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "set" });
        const condition = set.status?.conditions?.find(({ type }) => type === "RolloutSucceeded");
        assert.equal(condition?.status, status, condition?.message);
        return condition!.message;
      }, { timeout: 30_000, every: 50 });
    await system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name: "set", namespace: NS },
      spec: {
        clusters: { names: ["c1"] },
        template: { spec: { source: { git: { repository: "apps", path: "set" } } } },
      },
    });
    await untilRollout("True");
    await system.repository.commit({ "set/a.yaml": "a: [" });
    assert.match(await untilRollout("False"), /c1/);
    assert.equal(await readValue("set"), "1");
    await system.repository.commit({ "set/a.yaml": settings("set", "2") });
    await untilRollout("True");
    assert.equal(await readValue("set"), "2");
  });
});
