/** What a reviewer reads in a plan, an approval and a manual sync. @module */
import assert from "node:assert/strict";
import { API_VERSION, HELM_REGISTRIES, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../../shared/api/mod.ts";
import { collectionPath } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { deploy, startWithFiles } from "../../harness/fixtures/plan_apps.ts";
import { mergeChange } from "../../harness/fixtures/plans.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS, type System, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const SET = { namespace: NS, name: "web" };
const RBAC = "rbac.authorization.k8s.io";
const LABELS = 'helm.sh/chart: "web-{{ .Chart.Version }}", app.kubernetes.io/version: "v{{ .Chart.Version }}"';

async function run(system: System, command: string, expected = 0): Promise<string> {
  const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...command.split(" "));
  assert.equal(code, expected, out + err);
  return command.startsWith("approve") ? err : out;
}

async function plan(system: System, files: Record<string, string | null>, flags = ""): Promise<string> {
  await system.repository.commitToBranch("change", files);
  return await run(system, `plan apps --ref change ${flags}`.trim(), 1);
}

function createTemplates(version: number): Record<string, string> {
  const image = `"ghcr.io/acme/web:${version}@sha256:${`${version}`.repeat(64)}"`;
  const label = (text: string): string =>
    text.replace("metadata: {name", `metadata: {labels: {${LABELS}}, name`)
      .replace("{labels: {app:", `{labels: {${LABELS}, app:`);
  return {
    "templates/web.yaml": label(deployment("web", { namespace: NS })).replace(/"?img:1"?/, image),
    "templates/worker.yaml": label(deployment("worker", { namespace: NS })),
    "templates/settings.yaml": label(configMap("settings", { mode: "{{ .Values.mode }}" }, NS)),
    "templates/old.yaml": version === 1 ? configMap("old", {}, NS) : "",
  };
}

function assertUpgrade(text: string): void {
  assert.deepEqual(text.match(/^(\w.*:| {4}- .*)$/gm)!.slice(0, 9), [
    "Charts:",
    "    - web: 1.0.0 -> 2.0.0",
    "Images:",
    "    - Deployment default/web: c: ghcr.io/acme/web:1@sha256:111111111111 -> 2@sha256:222222222222",
    "Objects that are deleted:",
    "    - ConfigMap default/old",
    "Pods that restart:",
    "    - Deployment default/web",
    "    - Deployment default/worker",
  ], text);
  assert.match(text, /^(Commit \w{8}: .+ \(.+\)|Commits: +\w{7} ".+" by .+)$/m);
  assert.match(
    text,
    /^# Version labels change on 3 objects \(helm.sh\/chart: web-1.0.0 -> web-2.0.0, .*default\/worker$/m,
  );
  assert.doesNotMatch(text, /^[-+].*(helm.sh\/chart|io\/version|worker)/m);
  assert.match(text, /^\+.*image: .*2{64}/m);
}

function untilWaiting({ client }: System, revisions: number): Promise<unknown> {
  return eventually(async () => {
    const { status } = await client.get<ReleaseSet>(RELEASE_SETS, SET);
    return status?.revisions?.[0]?.sequence === revisions && status.steps!.at(-1)!.state === "WaitingForApproval";
  }, { timeout: 200_000 });
}

Deno.test("a set of a published chart has the same report in its plan and its approval", async (t) => {
  await using charts = await ChartRepository.start();
  await using system = await startVirtualSystem();
  for (const version of [1, 2]) await charts.add("web", `${version}.0.0`, createTemplates(version));
  const metadata = { name: "charts", namespace: NS };
  await system.apply(HELM_REGISTRIES, {
    apiVersion: API_VERSION,
    kind: "HelmRegistry",
    metadata,
    spec: { url: charts.url },
  });
  const files = (version: string, mode = "slow") => ({
    "hub/web.yaml": `{apiVersion: ${API_VERSION}, kind: ReleaseSet, metadata: {name: web, namespace: ${NS}}, spec: {
      clusters: {names: [c1]}, strategy: {steps: [{approval: Required}]}, template: {spec: {
      source: {chart: {registry: charts, name: web, version: ${version}}}, render: {helm: {values: {mode: ${mode}}}}}}}}`,
    "hub/other.yaml":
      `{apiVersion: ${API_VERSION}, kind: HelmRegistry, metadata: {name: other}, spec: {url: "${charts.url}"}}`,
  });
  await system.repository.commit(files("1.0.0"));
  await system.addRepository();
  await run(system, `bootstrap --git ${system.repository.url} --branch main --path hub -n ${NS}`);
  await untilWaiting(system, 1);
  assert.match(await run(system, "approve web --dry-run"), /web: \(none\) -> 1.0.0/);
  await run(system, "approve web --wait");

  await t.step("the plan leads with the versions, and does not count the root", async () => {
    const text = await plan(system, files("2.x"));
    assertUpgrade(text);
    assert.match(text, /^1 Release changes: 1 deletion, 2 restarts\./);
    for (const flag of ["--full", "-o json"]) {
      assert.equal((await run(system, `plan apps --ref change ${flag}`, 1)).match(/\+ +helm.sh\/chart/g)!.length, 5);
    }
  });

  await t.step("an unrelated commit to the base leaves the comment as it is", async () => {
    const comment = await run(system, "plan apps --ref change -o markdown", 1);
    await system.repository.commit({ "README.md": "Hello" });
    assert.equal(await run(system, "plan apps --ref change -o markdown", 1), comment);
  });

  await t.step("the approval", async () => {
    await system.repository.commit(files("2.x"));
    await untilWaiting(system, 2);
    assertUpgrade(await run(system, "approve web --dry-run"));
    await run(system, "approve web --wait");
  });

  await t.step("a revision names the commit that has edited its values, and no other", async () => {
    const commit = await system.repository.commit(files("2.x", "fast"), "Go fast");
    await untilWaiting(system, 3);
    assert.match(
      await run(system, `approve web --revision ${commit} --wait`),
      /^Commits: +\w{7} "Go fast" by .+\nReplaces:/m,
    );
    assert.match(await run(system, "history releaseset/web"), new RegExp(`${commit.slice(0, 7)}, 2.0.0 .*Go fast`));
    await charts.add("web", "2.1.0", createTemplates(2));
    await untilWaiting(system, 4);
    assert.doesNotMatch(await run(system, "approve web --wait"), /^Commit|^Revision:.*Go fast/m);
  });

  await t.step("convoy diff waits for the preview", async () => {
    const body = { spec: { template: { spec: { render: { helm: { values: { mode: "manual" } } } } } } };
    await system.client.patch(RELEASE_SETS, SET, { type: "merge", body });
    const commands = ["diff releaseset/web", "diff web-c1 --revision next"];
    for (const text of await Promise.all(commands.map((command) => run(system, command, 1)))) {
      assert.match(text, /^\+ +mode: manual/m);
    }
  });

  await t.step("removing the set lists the Releases that it uninstalls", async () => {
    const text = await plan(system, { "hub/web.yaml": null });
    assert.match(text, /Removing ReleaseSet default\/web uninstalls \d Releases?: web-c1/);
    await mergeChange(system);
    await run(system, "sync fleet --wait", 1);
    await run(system, "sync fleet --confirm-prune --wait");
    assert.deepEqual((await system.client.list(RELEASE_SETS)).items, []);
    await assert.rejects(system.release("web-c1"), /not found/);
  });
});

Deno.test("a manual sync has the report, and a brief diff says what it omits", async () => {
  const files = (version: number): Record<string, string> => ({
    "web/Chart.yaml": `{apiVersion: v2, name: web, version: ${version}.0.0}`,
    ...Object.fromEntries(Object.entries(createTemplates(version)).map(([path, text]) => [`web/${path}`, text])),
  });
  await using system = await startWithFiles(files(1));
  await deploy(system, "web");
  const service = `{apiVersion: v1, kind: Service, metadata: {name: web, namespace: ${NS}},
    spec: {ports: [{port: 80}], selector: {app.kubernetes.io/version: v1.0.0}}}`;
  const selected = await plan(system, { ...files(2), "web/templates/service.yaml": service });
  assert.equal(selected.match(/^\+ +app.kubernetes.io\/version: v2/gm)!.length, 5);

  const large = ["a", "b", "c", "d"].map((name) => configMap(name, { text: `${name.repeat(79)}\n`.repeat(2048) }));
  const cut = await plan(system, { "web/templates/large.yaml": large.join("---\n") });
  assert.match(cut, /^# The diff is truncated at its limit of 256 KiB.*"convoy plan --full"/m);
  assert.equal((await run(system, "plan apps --ref change --full", 1)).match(/d{79}/g)!.length, 2048);

  await system.client.patch(RELEASES, SET, { type: "merge", body: { spec: { syncPolicy: "Manual" } } });
  await system.repository.commit(files(2));
  await system.until("web", ({ status }) => status?.next !== undefined, "the pending Render");
  assertUpgrade(await run(system, "sync web --dry-run"));
});

Deno.test("an approval shows an object that moves between Releases as neither added nor deleted", async (t) => {
  const secret = (key: string): string =>
    `{apiVersion: v1, kind: Secret, metadata: {name: key, namespace: apps}, stringData: {key: hidden-${key}}}`;
  await using system = await startWithFiles({
    "a/a.yaml": configMap("a", {}),
    "b/b.yaml": configMap("b", {}),
    "a/moved.yaml": [configMap("same", {}), deployment("web"), secret("old")].join("---\n"),
  });
  const applySet = (...names: string[]) =>
    system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: SET,
      spec: {
        clusters: { names: ["c1"] },
        items: { list: names.map((name) => ({ name })) },
        template: { spec: { source: { git: { repository: "apps", path: "${{ item.name }}" } } } },
        strategy: { steps: [{ approval: "Required" }] },
      },
    });
  await applySet("a", "b");
  await untilWaiting(system, 1);
  await run(system, "approve web --wait");
  const target = await system.cluster().client();
  const readUid = async () => (await target.get(CONFIG_MAPS, { namespace: "apps", name: "same" })).metadata.uid;
  const uid = await readUid();
  await system.repository.commit({
    "a/moved.yaml": null,
    "b/moved.yaml": [deployment("web", { image: "img:2" }), secret("new")].join("---\n"),
    "c/moved.yaml": configMap("same", {}),
  });
  await untilWaiting(system, 2);
  await applySet("a", "b", "c");
  await untilWaiting(system, 3);
  const text = await run(system, "approve web --dry-run");
  assert.match(text, /^3 Releases change: 1 restart\.$/m);
  assert.match(text, /ConfigMap apps\/same: is taken over from Release web-a-c1/);
  assert.match(text, /img:1 -> img:2[^]*=== web-b on c1: 2 taken over[^]*=== web-c on c1: 1 taken over/);
  assert.doesNotMatch(text, /added|--- \/dev\/null|hidden-/i);
  assert.match(await run(system, "diff releaseset/web", 1), /^# .*same: is taken over from Release web-a-c1/m);

  const rule = {
    apiGroups: [RELEASES.group],
    resources: ["releases/diff"],
    resourceNames: ["web-b-c1"],
    verbs: ["get"],
  };
  const header = { apiVersion: `${RBAC}/v1`, metadata: SET };
  await system.apply(targetResource(RBAC, "v1", "roles", "Role"), { ...header, kind: "Role", rules: [rule] });
  await system.apply(targetResource(RBAC, "v1", "rolebindings", "RoleBinding"), {
    ...header,
    kind: "RoleBinding",
    roleRef: { apiGroup: RBAC, kind: "Role", name: "web" },
    subjects: [{ apiGroup: RBAC, kind: "User", name: "ann" }],
  });
  const path = `${collectionPath(RELEASES, NS)}/web-b-c1/diff?from=applied&to=next&review=true`;
  const limited = await eventually(() => system.client.raw({ method: "GET", path, impersonate: { user: "ann" } }));
  assert.match(JSON.stringify(limited), /img:2.*TakenOver/);
  assert.doesNotMatch(JSON.stringify(limited), /img:1/);

  const { status } = await system.client.get<ReleaseSet>(RELEASE_SETS, SET);
  await run(system, `approve web --revision ${status!.steps![0]!.nextRevision} --wait`);
  assert.equal(await readUid(), uid);

  await t.step("holds and errors in a comment do not depend on the base commit", async () => {
    await system.repository.commitToBranch("change", { "a/a.yaml": configMap("a", { key: "new" }), "b/b.yaml": "{" });
    const comment = await run(system, "plan apps --ref change -o markdown", 2);
    assert.match(comment, /Rejected[^]*Not deployed immediately/);
    await system.repository.commit({ "README.md": "Hello" });
    assert.equal(await run(system, "plan apps --ref change -o markdown", 2), comment);
  });
});
