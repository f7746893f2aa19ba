/** Plans through following roots. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  NOTIFICATIONS,
  SECRETS,
} from "../../../shared/api/mod.ts";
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
import { CHARTS, flux, helmRelease, kustomization } from "../../support/import/flux_repository.ts";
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
    assert.match(tag, /^1 application changes[^]*=== cart on c1[^]*^\+ +version: .2/m);
    assert.doesNotMatch(tag, /\+\+\+ Release|pay/);

    const moves = await fleet.plan({ "root/tags/pay": undefined, "root/tags/ship": "1" });
    assert.deepEqual(summarize(moves), ["Passed", "Uninstall pay.c1", "Install ship.c1"]);
    assert.match(formatPlanText(moves), /Objects that are deleted:\n {2}pay on c1\n {4}- ConfigMap default\/pay\n/);
    assert.doesNotMatch(formatPlanText(moves), /confirm|convertedFrom|convoy-hub/);

    const broken = await fleet.plan({ "root/templates/broken.yaml": "{{ end }}" });
    assert.deepEqual(summarize(broken), ["Failed", "Update root.c1"]);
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

testFollowing(
  "a plan shows settings as the tool's objects, under their names and files",
  FLUX_REPOSITORY,
  async (root) => {
    const plan = async (files: Record<string, string>, isFull = false): Promise<string> => {
      const text = formatPlanText(await root.fleet.plan(files), { isFull });
      assert.doesNotMatch(text, /convoy-hub|in the hub|\bRelease\b|spec\.dependsOn|\.c1\b|other diffs/);
      return text;
    };
    const listHeadings = (text: string): string[] => text.match(/^===.*/gm) ?? [];
    const effect = "=== HelmRelease default/cart on c1: 1 changed";
    const settings = "=== HelmRelease default/cart in cart/release.yaml (Flux on c1): 1 changed";
    const tag = { "cart/release.yaml": fluxChart("cart", "2") };
    assert.deepEqual(listHeadings(await plan(tag)), [effect]);
    assert.deepEqual(listHeadings(await plan(tag, true)), [settings, effect]);

    const timeout = await plan({ "cart/release.yaml": fluxChart("cart", "1", { timeout: "7m" }) });
    assert.deepEqual(listHeadings(timeout), [settings]);
    assert.match(timeout, /^1 application changes[^]*^\+ +timeout: 7m/m);
    assert.doesNotMatch(timeout, /without a diff/);

    // Add a HelmRelease to the Kustomization `cart`. The plan must not list `pay` as changed, although `pay` depends on
    // `cart` and so must now wait for that HelmRelease too.
    const added = await plan({ "cart/db.yaml": fluxChart("db", "1") });
    assert.match(
      added,
      /^1 application changes[^]*Applications that are installed:\n {2}HelmRelease default\/db on c1/,
    );
    assert.doesNotMatch(added, /pay/);

    const settingsMap = FLUX_REPOSITORY.files["cart/settings.yaml"] as string;
    await deploy(root.fleet, "settings", "1");
    const moved = await plan({ "cart/settings.yaml": "", "pay/settings.yaml": settingsMap });
    assert.match(
      moved,
      /ConfigMap default\/settings: it moves to Kustomization flux-system\/pay, and Flux can delete it/,
    );

    const values = { tag: "1", auth: { password: "hunter22", existingSecret: "login" }, config: "token: abcd1234" };
    const hidden = await root.fleet.plan({ "cart/release.yaml": fluxChart("cart", "1", { values }) });
    assert.match(formatPlanText(hidden), /^\+ +existingSecret: login\n\+ +password: '\*\*\*/m);
    assert.doesNotMatch(JSON.stringify(hidden), /hunter22|abcd1234/);
  },
);

testFollowing(
  "a plan warns when an application leaves a parent that stays and prunes",
  FLUX_REPOSITORY,
  async (root) => {
    await root.push({ "apps/cart.yaml": documents(kustomization("cart", { deletionPolicy: "Orphan" })) });
    await deploy(root.fleet, "cart", "1");
    const moved = await root.fleet.plan({ "cart/release.yaml": undefined, "pay/cart.yaml": fluxChart("cart", "1") });
    assert.match(
      formatPlanText(moved),
      /ConfigMap default\/cart: HelmRelease default\/cart leaves Kustomization flux-system\/cart, and Flux can delete it/,
    );
  },
);

testFollowing("a plan warns when a parent that only cascades is removed", FLUX_REPOSITORY, async (root) => {
  await root.push({ "apps/cart.yaml": documents(kustomization("cart", { prune: false, deletionPolicy: "Delete" })) });
  await deploy(root.fleet, "cart", "1");
  const { releases } = await root.fleet.plan({ "apps/kustomization.yaml": "resources: [pay.yaml]" });
  const deleted = releases.flatMap(({ consequences }) => consequences)
    .filter(({ type, object }) => type === "Delete" && object?.kind === "ConfigMap");
  assert.deepEqual(deleted.map(({ object }) => object!.name), ["cart"]);
});

testFollowing("a cycle between switched applications fails a plan", FLUX_REPOSITORY, async (root) => {
  await root.push({ "cart/release.yaml": undefined, "pay/release.yaml": configMap("pay", {}, NS) });
  await root.recordSwitched("Kustomization flux-system/cart", "Kustomization flux-system/pay");
  const cycle = await root.fleet.plan({
    "apps/cart.yaml": documents(kustomization("cart", { dependsOn: [{ name: "pay" }] })),
  });
  assert.match(
    formatPlanText(cycle),
    /^Failing[^]*each other: Kustomization flux-system\/cart -> Kustomization flux-system\/pay/,
  );
});

testFollowing(
  "a broken switched application does not stop a change to its dependency",
  FLUX_REPOSITORY,
  async (root) => {
    await root.push({
      "cart/release.yaml": fluxChart("cart", "1"),
      "pay/release.yaml": configMap("pay", {}, NS),
      "apps/pay.yaml": documents(kustomization("pay", { wait: true })),
      "apps/cart.yaml": documents(kustomization("cart", { dependsOn: [{ name: "pay" }] })),
    });
    await root.recordSwitched("HelmRelease default/cart");
    await root.push({ "cart/release.yaml": fluxChart("cart", "1").replace(/^( +chart: +\S+)$/m, "$1-missing") });
    const report = await root.fleet.plan({ "pay/chart.yaml": fluxChart("pay", "1") });
    assert.deepEqual(summarize(report), ["Passed", "Install pay.default.c1"]);
  },
);

testFollowing("a plan names an Application as Argo CD does", ARGO_REPOSITORY, async ({ fleet }) => {
  const report = await fleet.plan({ "root/tags/shop.web": "1" });
  assert.match(formatPlanText(report), /Applications that are installed:\n {2}shop\.web on c1\n/);
  const { name, origin } = report.releases[0]!;
  assert.match(name, /^shop-web-\w+\.c1$/);
  assert.deepEqual([origin?.title, origin?.object?.kind], ["shop.web", "Application"]);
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
  assert.deepEqual(summarize(await fleet.plan(missing("two"))), ["Unavailable"]);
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
  assert.match(host.comments[0]!.body, /2 applications change[^]*cart on c1, c2/);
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

Deno.test("a dependency whose host is down holds the check, and a new one must be on a public server", async () => {
  await using charts = await ChartRepository.start();
  await using other = await ChartRepository.start();
  await using system = await startVirtualSystem();
  charts.before = (_, response) => (response.writeHead(503).end(), true);
  const files = FLUX_REPOSITORY.files as Record<string, string>;
  const depend = (repository: string) => ({
    "charts/app/Chart.yaml": JSON.stringify({
      apiVersion: "v2",
      name: "app",
      version: "1.0.0",
      dependencies: [{ name: "db", version: "1.0.0", repository }],
    }),
  });
  const metadata = { name: "charts", namespace: NS };
  const spec = { url: charts.url };
  await system.apply(HELM_REGISTRIES, { apiVersion: API_VERSION, kind: "HelmRegistry", metadata, spec });
  await system.repository.commit(files);
  await system.addRepository();
  await allowParents(system);
  await follow(system, FLUX_REPOSITORY, "c1", "pay.default");
  const plan = async (change: Record<string, string>) => formatPlanText(await planChange(system, change));
  assert.match(await plan(depend(other.url)), /^Passed with notes[^]*A plan does not contact/);

  const tag = { "pay/release.yaml": fluxChart("pay", "2") };
  const push = async (url: string): Promise<void> => {
    await system.repository.commit(depend(url));
    await eventually(async () => {
      const { status } = await system.client.get<GitRepository>(GIT_REPOSITORIES, { namespace: NS, name: "apps" });
      return status?.dependencies?.some(({ repository, reason }) => repository === url && reason);
    }, { timeout: 600_000, every: 1_000 });
  };
  await push(charts.url);
  assert.match(await plan({ "README.md": "Text" }), /^No changes/);
  assert.match(await plan(tag), /^Incomplete[^]*503.*--exclude NAME/);
  // On the base branch, point the chart dependency to a URL that no HelmRegistry covers. The plan must not contact that
  // URL.
  await push(other.url);
  assert.match(await plan(tag), /^Incomplete: 1 broken application[^]*public HTTPS/);
  assert.deepEqual(other.authorizations, []);
  assert.match(
    await plan({ "charts/app/Chart.yaml": files["charts/app/Chart.yaml"]! }),
    /^(Passed|\d Releases? change)/,
  );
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

testFollowing("a parent that loses its last own object or gains one is updated", FLUX_REPOSITORY, async (root) => {
  const listActions = async (files: Record<string, string | undefined>): Promise<string[]> =>
    (await root.fleet.plan(files)).releases.flatMap(({ origin, action }) =>
      origin?.object ? `${action} ${origin.title}` : []
    );
  assert.deepEqual(await listActions({ "cart/settings.yaml": undefined }), ["Update Kustomization flux-system/cart"]);
  const added = { "pay/more.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: more, namespace: default}}" };
  assert.deepEqual(await listActions(added), ["Update Kustomization flux-system/pay"]);
});
