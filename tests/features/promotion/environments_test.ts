/** A ReleaseSet keeps an independent environment for each pull request. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  HELM_REGISTRIES,
  NAMESPACES,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import { eventually } from "../../support/base/eventually.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { Environments, until } from "../../harness/fixtures/environments.ts";
import { configMap } from "../../harness/manifests.ts";
import { CONFIG_MAPS, hasCondition, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const files = (value: string, name = "web") => ({ [`${name}/map.yaml`]: configMap(name, { value }) });

async function succeed(envs: Environments, command: string): Promise<string> {
  const { code, out, err } = await envs.convoy(...command.split(" "));
  assert.equal(code, 0, err);
  return out;
}

Deno.test("environments: broken pull requests hold back no creation, update, prune or removal", async () => {
  await using envs = await Environments.start(
    { ...files("main"), "web/old.yaml": configMap("old", { value: "x" }) },
    startVirtualSystem,
  );
  const { system, host } = envs;
  await envs.applySet();
  assert.match(await succeed(envs, "wait releaseset/web"), /No pull request is selected/);
  host.set(1, { labels: ["preview"] });
  const broken = await envs.push(2, { "web/map.yaml": "{" });
  await envs.untilSet(/False Failed: Cannot roll out web-1-c1, web-2-c1.*RefNotFound/);
  assert.match((await envs.convoy("wait", "releaseset/web", "--revision", broken)).err, /RenderFailed/);

  const first = await envs.push(3, files("three"));
  host.set(5, { commit: first });
  host.set(6, { commit: first, labels: ["preview"], isFork: true });
  await envs.push(4, files("four"));
  await succeed(envs, `wait releaseset/web --revision ${first}`);
  assert.equal(await envs.value(3), "three");
  await envs.untilValue(4, "four");

  await system.repository.commit(files("merged"));
  const second = await envs.push(3, { ...files("again"), "web/old.yaml": null });
  await succeed(envs, `wait web-3-c1 --revision ${second.slice(0, 7)}`);
  assert.deepEqual([await envs.value(3), await envs.value(3, "old")], ["again", undefined]);
  await envs.push(3, files("synced"));
  await succeed(envs, "sync web-3-c1 --wait");
  assert.equal(await envs.value(3), "synced");
  assert.equal((await system.release("web-4-c1")).metadata.generation, 1);
  assert.deepEqual([await envs.value(5), await envs.value(6)], [undefined, undefined]);
  assert.ok((await succeed(envs, "history releaseset/web")).includes(second.slice(0, 7)));

  host.set(3, { state: "merged" });
  host.set(4, { labels: [] });
  for (const number of [3, 4]) await envs.untilRemoved(number);
  for (const number of [1, 2]) host.set(number, { state: "closed" });
  await envs.untilSet(/True Succeeded: No pull request/);
  await until("no snapshot", async () => (await system.client.list(GIT_REPOSITORIES)).items.length === 1);
});

Deno.test("environments: nothing is deleted without a read of the pull request, or because of an edit", async () => {
  await using envs = await Environments.start({}, startVirtualSystem);
  const { system, host } = envs;
  await envs.applySet({}, { deletionDelay: "1s" });
  await envs.push(1, files("one"));
  await envs.untilValue(1, "one");
  const { uid } = (await envs.read(NAMESPACES, "pr-1"))!.metadata;
  await system.repository.git("branch", "other");
  const items = { pullRequests: { repository: "apps", labels: ["typo"] } };
  const cases: [() => unknown, RegExp][] = [
    [() => system.client.delete(GIT_REPOSITORIES, { namespace: NS, name: "apps" }), /Unknown WaitingForSource/],
    [() => envs.applyRepository({}, { ref: { branch: "other" } }), /DeletionBlocked.*has not confirmed/],
    [() => envs.applyRepository({ labels: ["typo"] }), /DeletionBlocked/],
    [() => envs.applySet({}, { deletionDelay: "1s", items }), /DeletionBlocked/],
    [() => host.intercept = () => new Response("", { status: 502 }), /Unknown PullRequestsNotListed/],
  ];
  for (const [change, report] of cases) {
    await change();
    await envs.untilSet(report);
    host.intercept = undefined;
    await envs.applyRepository();
    await envs.applySet({}, { deletionDelay: "1s" });
    await envs.untilSet(/True Succeeded: 1 of 1/);
  }
  await envs.applySet({}, { deletionDelay: "1s", maxDelete: "100%" });
  await envs.push(2, files("two"));
  await envs.untilValue(2, "two");
  host.pulls.delete(1);
  await envs.untilSet(/has not confirmed/);
  await envs.applyRepository({ maxAge: "1s" });
  await envs.untilRemoved(2);
  assert.deepEqual([(await envs.read(NAMESPACES, "pr-1"))!.metadata.uid, await envs.value(1)], [uid, "one"]);
});

Deno.test("environments: holds delay the removal, and a pull request can be reopened during it", async () => {
  await using envs = await Environments.start({}, startVirtualSystem);
  const { system, host } = envs;
  await envs.applySet();
  for (const value of ["one", "two"]) {
    await succeed(envs, `wait releaseset/web --revision ${await envs.push(1, files(value))}`);
  }
  assert.match((await envs.convoy("rollback", "releaseset/web")).err, /roll back one of its Releases/);
  await succeed(envs, "rollback web-1-c1 --wait");
  assert.equal(await envs.value(1), "one");
  host.set(1, { state: "closed" });
  await envs.untilSet(/DeletionPending=True ReleaseHeld/);
  await succeed(envs, "pause releaseset/web");
  await envs.untilSet(/ReleaseHeld/);
  await succeed(envs, "unpin web-1-c1");
  const [command] = await eventually(async () =>
    /unpin web-1-c1 --revision sha256-\S+/.exec((await envs.convoy("status", "web-1-c1")).out)
  );
  await succeed(envs, command);
  await envs.untilValue(1, "two");
  await succeed(envs, "pause cluster/c1 --freeze --for 1h --reason test");
  await envs.untilSet(/DeletionPaused.*set is suspended/);
  await succeed(envs, "unpause releaseset/web");
  await envs.push(2, files("new"));
  await envs.untilSet(/Unknown Frozen.*\n.*DeletionPaused|DeletionPaused.*\n.*Unknown Frozen/);
  assert.deepEqual([await envs.value(1), await envs.value(2)], ["two", undefined]);

  const client = await system.cluster().client();
  const metadata = { name: "slow", namespace: "pr-1", finalizers: ["example.com/hold"] };
  await client.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata });
  await succeed(envs, "unpause cluster/c1 --freeze");
  await until("the deletion", async () => (await envs.read(NAMESPACES, "pr-1"))?.metadata.deletionTimestamp);
  await envs.push(1, files("reopened"));
  await envs.untilSet(/Progressing: Waiting for web-1-c1/);
  await client.patch(CONFIG_MAPS, metadata, { type: "merge", body: { metadata: { finalizers: null } } });
  await envs.untilValue(1, "reopened");
  await envs.untilValue(2, "new");
});

Deno.test("environments: a chart from elsewhere gets the commit, the branch as text, and the head's values", async () => {
  await using envs = await Environments.start({
    "chart/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "chart/templates/map.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{ .Release.Name }}\n" +
      "data:\n  value: {{ toJson .Values | quote }}\n",
  }, startVirtualSystem);
  await envs.system.addRepository({}, "charts");
  const values = { tag: "${{ item.commit }}", branch: "${{ item.branch }}", slug: "${{ item.branchSlug }}" };
  const branch = 'Fix/${{cluster.name}}",a#';
  for (const helm of [{}, { valuesRepository: "apps", valuesFiles: ["$values/values.yaml"] }]) {
    await envs.applySet({
      source: { git: { repository: "charts", path: "chart" } },
      render: { targetNamespace: "pr-${{ item.number }}", helm: { values, ...helm } },
    });
    for (const [size, subject] of ["releaseset/web", "web-7-c1"].entries()) {
      const tag = await envs.push(7, { "values.yaml": `size: ${size} # ${helm.valuesRepository}` }, branch);
      await succeed(envs, `wait ${subject} --revision ${tag}`);
      const expected = { tag, branch, slug: "fix-cluster-name-a", ...(helm.valuesFiles && { size }) };
      assert.deepEqual(JSON.parse((await envs.value(7, "web-7"))!), expected);
    }
  }
});

Deno.test("environments: cluster waves apply within one pull request, whose Releases share a namespace", async () => {
  await using envs = await Environments.start({ ...files("main"), ...files("main", "db") }, startVirtualSystem);
  const { system, host } = envs;
  await envs.applySet({ createNamespace: undefined, clusterWave: 1 });
  await envs.applySet({}, {}, "db");
  await envs.push(1, { "db/map.yaml": "{" });
  await envs.untilSet(/web-1-c1/);
  await envs.push(2, files("two"));
  await envs.untilValue(2, "two");
  await system.until("web-1-c1", (r) => hasCondition(r, "Applied", "Unknown", "WaitingForClusterWave"), "the wait");
  const render = { targetNamespace: "default", overrideNamespace: true };
  await system.addRelease("prod", { path: "web", spec: { clusterWave: 2, render } });
  await system.untilRolledOut("prod");

  // The creator of the namespace leaves first.
  await succeed(envs, "pause releaseset/web");
  host.set(2, { state: "closed" });
  await until(
    "db to leave",
    async () => !(await system.client.list(RELEASES)).items.some((r) => r.metadata.name === "db-2-c1"),
  );
  assert.equal(await envs.value(2), "two");
  await succeed(envs, "unpause releaseset/web");
  await envs.untilRemoved(2);
});

Deno.test("environments: unreviewed code gets no default identity, and a set accepts no steps", async () => {
  await using envs = await Environments.start({}, startVirtualSystem);
  await assert.rejects(envs.applySet({}, { strategy: { steps: [{ upTo: 1 }] } }), /remove strategy.steps/);
  await assert.rejects(envs.applySet({}, { strategy: { commits: "Follow" } }), /runs its head commit/);
  await assert.rejects(envs.applySet({}, { pins: [{ step: 1, revision: "a" }] }), /cannot be pinned/);
  await assert.rejects(envs.applySet({}, { overrides: [{ spec: { hub: {} } }] }), /spec.hub: cannot be set/);
  await envs.push(1, files("one"));
  await envs.applySet({}, { overrides: [{ spec: { render: { decryption: {} } } }] });
  await envs.untilSet(/NotGranted.*decryption.secretRef/);
  await envs.applySet({ serviceAccountName: undefined });
  await envs.untilSet(/NotGranted.*set serviceAccountName/);
  assert.deepEqual((await envs.system.client.list(RELEASES)).items, []);
});

Deno.test("environments: what has ended at a restore needs an approval, which delays no later removal", async () => {
  await using envs = await Environments.start({}, startVirtualSystem);
  await envs.applySet();
  for (const number of [1, 2]) await envs.push(number, files("x"));
  await succeed(envs, "wait releaseset/web");
  await succeed(envs, "pause releaseset/web");
  envs.host.set(1, { state: "closed" });
  await envs.untilSet(/DeletionPaused/);
  const patch = { type: "merge", body: { status: { restoreRevision: 1 } } } as const;
  await envs.system.client.patch(RELEASE_SETS, { namespace: NS, name: "web" }, patch, { subresource: "status" });
  await succeed(envs, "unpause releaseset/web");
  envs.host.set(2, { state: "closed" });
  await envs.untilRemoved(2);
  await envs.untilSet(/DeletionBlocked.*restored from a backup/);
  assert.equal(await envs.value(1), "x");
  await succeed(envs, "approve releaseset/web --deletion");
  await envs.untilRemoved(1);
});

Deno.test("environments: a broken pull request does not fail the parent that applies the set from Git", async () => {
  await using envs = await Environments.start({}, startVirtualSystem);
  const { repository, client } = envs.system;
  await envs.applySet();
  await envs.push(1, { "web/map.yaml": "{" });
  await envs.untilSet(/False Failed/);
  const { apiVersion, kind, spec } = await client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "web" });
  await client.delete(RELEASE_SETS, { namespace: NS, name: "web" });
  await repository.commit({ "hub/set.json": JSON.stringify({ apiVersion, kind, metadata: { name: "web" }, spec }) });
  await succeed(envs, `bootstrap --git ${repository.url} --branch main --path hub -n ${NS}`);
  await envs.system.untilRolledOut("fleet");

  // Neither does a broken parent delay the pull requests.
  await repository.commit({ "hub/set.json": "{" });
  await succeed(envs, "sync fleet");
  await envs.system.until("fleet", (parent) => hasCondition(parent, "Applied", "False"), "the failure");
  await envs.push(1, files("fixed"));
  await envs.untilValue(1, "fixed");
  envs.host.set(1, { state: "closed" });
  await envs.untilRemoved(1);
});

Deno.test("environments: each pull request waits only for its own chart or dependency", async () => {
  await using charts = await ChartRepository.start();
  await charts.add("lib", "2.0.0", { "templates/map.yaml": configMap("web", { value: "lib{{ .Values.tag }}" }) });
  await using envs = await Environments.start({}, startVirtualSystem);
  const metadata = { name: "charts", namespace: NS };
  await envs.system.apply(HELM_REGISTRIES, {
    apiVersion: API_VERSION,
    kind: "HelmRegistry",
    metadata,
    spec: { url: charts.url },
  });
  await envs.applySet();
  for (const number of [1, 2]) {
    const dependencies = [{ name: "lib", version: `${number}.x`, repository: charts.url }];
    await envs.push(number, {
      "web/Chart.yaml": JSON.stringify({ apiVersion: "v2", name: "web", version: "1.0.0", dependencies }),
    });
  }
  await envs.untilValue(2, "lib");
  assert.ok((await envs.system.release("web-2-c1")).spec.pinnedInputs?.dependencies);

  await envs.applySet({
    source: { chart: { registry: "charts", name: "lib", version: "${{ item.number }}.x" } },
    render: {
      targetNamespace: "pr-${{ item.number }}",
      overrideNamespace: true,
      helm: { values: { tag: "${{ item.commit }}" } },
    },
  });
  const commit = await envs.push(2, files("unused"));
  await succeed(envs, `wait web-2-c1 --revision ${commit}`);
  assert.equal(await envs.value(2), `lib${commit}`);
  await envs.untilSet(/Cannot roll out web-1-c1; 1 of 2/);
});
