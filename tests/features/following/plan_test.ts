/** Plans through following roots. */
import assert from "node:assert/strict";
import { API_VERSION, NOTIFICATIONS, SECRETS } from "../../../shared/api/mod.ts";
import { formatPlanText, type PlanReport, readPlanVerdict } from "../../../shared/api/plan/mod.ts";
import { allowParents, planChange } from "../../harness/fixtures/plans.ts";
import { configMap } from "../../harness/manifests.ts";
import { hasCondition, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { eventually } from "../../support/base/mod.ts";
import { ARGO_REPOSITORY, FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { type Followed, testFollowing } from "../../support/following/root.ts";
import { FakeGitHost } from "../../support/git_host/fake_git_host.ts";
import { documents } from "../../support/import/argocd.ts";
import { CHARTS, flux, helmRelease } from "../../support/import/flux_repository.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { deploy } from "./observed_children.ts";

const TEMPLATE = "root/templates/applications.yaml";
const summarize = (report: PlanReport): string[] => [
  readPlanVerdict(report),
  ...report.releases.filter(({ name }) => name !== "c1").map(({ action, name }) => `${action} ${name}`),
];

testFollowing(
  "a plan through a root shows the applications, and not their conversion",
  ARGO_REPOSITORY,
  async ({ fleet }) => {
    for (const name of ["cart", "pay"]) await deploy(fleet, name, "1");
    assert.match(formatPlanText(await fleet.plan({ "README.md": "new" })), /^No changes/);

    const tag = formatPlanText(await fleet.plan({ "root/tags/cart": "2" }));
    assert.match(tag, /^1 Release changes[^]*=== cart on c1[^]*^\+ +version: .2/m);
    assert.doesNotMatch(tag, /\+\+\+ Release|pay/);

    const moves = await fleet.plan({ "root/tags/pay": undefined, "root/tags/ship": "1" });
    assert.deepEqual(summarize(moves), ["Passed", "Uninstall pay.c1", "Install ship.c1"]);
    assert.match(formatPlanText(moves), /Objects that are deleted:\n {2}pay on c1\n {4}- ConfigMap default\/pay\n/);
    assert.doesNotMatch(formatPlanText(moves), /confirm|convertedFrom|convoy-hub/);

    const broken = await fleet.plan({ "root/templates/broken.yaml": "{{ end }}" });
    assert.deepEqual(summarize(broken), ["Failed", "Install root.c1"]);
    assert.match(formatPlanText(broken), /Rejected:\n.*\n.*Cannot convert Application argocd\/root.*broken\.yaml/);
  },
);

testFollowing("a plan shows new differences from the tool, and names the known ones", ARGO_REPOSITORY, async (root) => {
  const options = "syncPolicy: {syncOptions: [Replace=true], ";
  const change = { [TEMPLATE]: ARGO_REPOSITORY.files[TEMPLATE]!.replace("syncPolicy: {", options) };
  const added = formatPlanText(await root.fleet.plan(change));
  assert.match(added, /cart, pay on c1\n(.*\n)? +- New difference from Argo CD: spec.syncPolicy/);
  assert.doesNotMatch(added, /convertedFrom|differences:/);
  await root.push(change);
  const known = formatPlanText(await root.fleet.plan({ "root/tags/cart": "2" }));
  assert.match(known, /cart on c1\n +- Argo CD may deploy something else \(1 known difference\): spec.syncPolicy/);
  assert.doesNotMatch(known, /pay/);
});

testFollowing("only a new conversion error fails a plan", FLUX_REPOSITORY, async (root) => {
  const { fleet } = root;
  const moved = await fleet.plan({ "pay/release.yaml": undefined, "pay/chart.yaml": fluxChart("pay", "1") });
  assert.deepEqual(summarize(moved), ["Passed"]);
  const missing = (name: string) => ({ "apps/kustomization.yaml": `resources: [cart.yaml, pay.yaml, ${name}.yaml]` });
  const broken = await fleet.plan({ "cart/bad.yaml": "a: [" });
  assert.deepEqual(summarize(broken), ["Failed", "Update cart.c1"]);
  assert.match(formatPlanText(broken), /Rejected:\n.*\n.*apps\/cart\.yaml.*bad\.yaml/);

  await root.push({ ...missing("one"), "cart/bad.yaml": "a: [" });
  assert.match(formatPlanText(await fleet.plan({ "README.md": "new", "notes.yaml": "a: 1" })), /^No changes/);
  assert.deepEqual(summarize(await fleet.plan(missing("two"))), ["PassedWithNotes"]);
  const neighbor = await fleet.plan({ "pay/release.yaml": fluxChart("pay", "2") });
  assert.deepEqual(summarize(neighbor), ["Passed", "Update pay.default.c1"]);
  const repaired = await fleet.plan({
    "apps/kustomization.yaml": "resources: [cart.yaml, pay.yaml]",
    "cart/bad.yaml": undefined,
  });
  assert.equal(readPlanVerdict(repaired), "Passed", formatPlanText(repaired));
  assert.doesNotMatch(formatPlanText(repaired), /uninstall|added/i);
});

testFollowing("a plan renders a chart from a new public repository", FLUX_REPOSITORY, async ({ fleet }) => {
  await fleet.platform.sources.publishChart("db", "1.0.0", {
    "Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}",
    "templates/a.yaml": configMap("db", {}, NS),
  });
  const plan = await fleet.plan({ "pay/db.yaml": documents(CHARTS, helmRelease("db")) });
  assert.deepEqual(summarize(plan), ["Passed", "Install db.flux-system.c1"], formatPlanText(plan));
});

async function follow(system: System, { tool, url, objects }: Followed, name: string, child: string): Promise<void> {
  const convert = { tool, cluster: { name }, urls: [url], revisions: ["HEAD", "main"], objects };
  await system.addRelease(name, {
    cluster: "convoy-hub",
    path: ".",
    spec: { hub: { scope: "Fleet" }, render: { convert } },
  });
  await system.untilRolledOut(name);
  await system.until(
    `${child}.${name}`,
    (release) => hasCondition(release, "Applied", "Unknown", "ObserveOnly"),
    "a Render",
  );
}

Deno.test("the roots of several clusters share one comment and one check", async () => {
  await using host = new FakeGitHost("GitHub").listen();
  await using system = await startVirtualSystem({ clusters: ["c1", "c2"], flags: { notificationHosts: host.origin } });
  const { apiURL, repository } = host;
  await system.repository.commit(ARGO_REPOSITORY.files as Record<string, string>);
  await system.addRepository({ interval: "30s", pullRequests: { type: "GitHub", apiURL, repository, limit: 50 } });
  await allowParents(system);
  for (const cluster of ["c1", "c2"]) await follow(system, ARGO_REPOSITORY, cluster, "cart");
  const metadata = { namespace: NS, name: "github" };
  await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { password: "dummy" } });
  const commitStatus = { source: { name: "apps" }, apiURL, repository, context: "ci", plans: {} };
  const spec = { type: "GitHub", secretRef: { name: "github" }, commitStatus };
  await system.apply(NOTIFICATIONS, { apiVersion: API_VERSION, kind: "Notification", metadata, spec });

  const commit = await system.repository.commitToBranch("tag", { "root/tags/cart": "2" });
  host.set(1, { commit });
  const listChecks = () => host.statuses.filter(({ sha }) => sha === commit);
  await eventually(() => host.comments.length > 0 && listChecks().at(-1)?.state === "success", {
    timeout: 600_000,
    every: 1_000,
  });
  assert.deepEqual([...new Set(listChecks().map(({ context }) => context))], ["ci/plan"]);
  assert.equal(host.comments.length, 1);
  assert.match(host.comments[0]!.body, /2 Releases change[^]*cart on c1, c2/);
  assert.equal(host.comments[0]!.body.match(/^\+ +version/gm)!.length, 1);
});

Deno.test("a plan through a root renders a raised version, and a chart from a new repository", async () => {
  await using charts = await ChartRepository.start();
  await using other = await ChartRepository.start();
  await using system = await startVirtualSystem();
  for (const version of ["1.0.0", "2.0.0"]) {
    await charts.add("db", version, { "templates/a.yaml": configMap("db", { version }, NS) });
  }
  await other.add("cache", "1.0.0", { "templates/a.yaml": configMap("cache", { from: "other" }, NS) });
  for (const [path, data] of other.files) charts.files.set(path.replace("stable", "extra"), data);
  const chart = (name: string, version: string, source: object): Record<string, string> => ({
    [`pay/${name}.yaml`]: documents(
      flux("source", "HelmRepository", name, source),
      helmRelease(name, { chart: { spec: { chart: name, version, sourceRef: { kind: "HelmRepository", name } } } }),
    ),
  });
  await system.repository.commit({
    ...FLUX_REPOSITORY.files as Record<string, string>,
    ...chart("db", "1.0.0", { url: charts.url }),
  });
  await system.addRepository();
  await allowParents(system);
  await follow(system, FLUX_REPOSITORY, "c1", "db.flux-system");

  const raised = await planChange(system, chart("db", "2.0.0", { url: charts.url }));
  assert.match(formatPlanText(raised), /db: 1\.0\.0 -> 2\.0\.0[^]*^\+ +version: 2\.0\.0/m);
  assert.equal(readPlanVerdict(raised), "Passed");

  // A change may neither select credentials nor reach another private server.
  const url = `${charts.origin}/extra`;
  for (const source of [{ url, secretRef: { name: "login" } }, { url: other.url }]) {
    const refused = await planChange(system, chart("cache", "1.0.0", source));
    assert.match(formatPlanText(refused), /^Passed with notes[^]*A plan does not (fetch it|contact)/);
  }
  assert.deepEqual([other.authorizations, charts.served.filter((path) => path.startsWith("/extra"))], [[], []]);
  const added = await planChange(system, chart("cache", "1.0.0", { url }));
  assert.deepEqual(summarize(added), ["Passed", "Install cache.flux-system.c1"]);
  assert.match(formatPlanText(added), /^\+ +from: other/m);
  assert.doesNotMatch(formatPlanText(added), /HelmRegistry/);
});

testFollowing(
  "a plan names an earlier rejection, which can keep the tool from deploying the change",
  FLUX_REPOSITORY,
  async (root) => {
    const map = (name: string, label: string): string =>
      `{apiVersion: v1, kind: ConfigMap, metadata: {name: ${name}, namespace: default, labels: {a: ${label}}}}`;
    await root.push({ "cart/bad.yaml": map("bad", "v 2") });
    const note = /the cluster already rejects this object/;
    assert.match(formatPlanText(await root.fleet.plan({ "cart/new.yaml": map("new", "v2") })), note);
    assert.doesNotMatch(formatPlanText(await root.fleet.plan({ "cart/bad.yaml": map("bad", "v2") })), note);
  },
);
