/** What users see of a root that converts a repository. */
import assert from "node:assert/strict";
import { NOTIFICATIONS, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { formatPlanText } from "../../../shared/api/plan/mod.ts";
import type { SimulatedFleet } from "../../harness/simulated_fleet.ts";
import { ARGO_REPOSITORY, FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { FollowingRoot, testFollowing } from "../../support/following/root.ts";
import { application, documents } from "../../support/import/argocd.ts";
import { flux, kustomization } from "../../support/import/flux_repository.ts";
import { Shop } from "../teams/shop.ts";
import { deploy } from "./observed_children.ts";

async function notify(fleet: SimulatedFleet): Promise<Shop> {
  const { url } = fleet.platform.receiver;
  await fleet.apply(SECRETS, "host", {
    stringData: { token: "dummy", url: `${url}/events`, signingKey: btoa("k".repeat(32)) },
  });
  const commitStatus = { source: { name: "apps" }, repository: "shop/apps", apiURL: url };
  await fleet.apply(NOTIFICATIONS, "github", { spec: { type: "GitHub", commitStatus, secretRef: { name: "host" } } });
  await fleet.apply(NOTIFICATIONS, "events", { spec: { type: "Webhook", secretRef: { name: "host" } } });
  await fleet.run(5);
  return new Shop(fleet);
}

testFollowing("nothing says that Convoy has deployed a followed repository", ARGO_REPOSITORY, async ({ fleet }) => {
  await deploy(fleet, "cart", "1");
  await deploy(fleet, "pay", "1");
  await fleet.run(10);
  const shop = await notify(fleet);
  const [cart, pay] = await shop.push({ "root/tags/cart": "2" }, { "root/tags/pay": "2" });
  await deploy(fleet, "pay", "2");
  await fleet.run(20);
  await shop.expectStatus(cart, "success: Left to Argo CD to deploy. Rendered for 1 application");
  const status = await shop.run("status c1");
  assert.match(
    status,
    /^Release: .*\nApplications: +0 of 2 failing, 1 differing, 1 ready\nState: +Ready\nFollows: +Argo CD on Cluster c1$/m,
  );
  assert.match(status, /healthy: 1 of 2 applications.\n.*\ncart +Differing +1 of 1 object/);
  assert.match(await shop.run("status cart"), new RegExp(`^Changed: .*, with ${cart!.slice(0, 7)}`, "m"));
  assert.match(await shop.run("status pay"), new RegExp(`^Changed: .*, with ${pay!.slice(0, 7)}`, "m"));
  assert.match(
    await shop.run(`wait c1 --revision ${cart}`),
    /^release "c1" converted; it is unknown whether Argo CD deploys/,
  );
  assert.match(await shop.run(`status --revision ${cart}`), /^Commit .*\n\ncart on c1: Observed\n.*\n.*\n$/);
  assert.match(await shop.run("history c1"), /note: these rollouts only convert the repository/);

  const [broken, other] = await shop.push({ "charts/app/templates/bad.yaml": "{{ fail" }, { "README.md": "new" });
  await shop.expectStatus(broken, "failure: 2 of 2 Releases failed: cart on c1, pay on c1");
  await shop.expectStatus(other, "success: Changes no application");
  await fleet.run(60);
  await shop.push({ "charts/app/templates/bad.yaml": undefined });
  await fleet.run(60);
  const events = fleet.platform.receiver.requests.filter(({ path }) => path === "/events")
    .flatMap(({ text }) => JSON.parse(text).data.groups).map(({ event, recovered }) => `${event} ${recovered}`);
  assert.deepEqual([...new Set(events)], ["Failed false", "Failed true"]);
});

const EMPTY_CHART = "{apiVersion: v2, name: empty, version: 1.0.0}";
const project = (name: string, spec: object): object => ({
  apiVersion: "argoproj.io/v1alpha1",
  kind: "AppProject",
  metadata: { name, namespace: "argocd" },
  spec,
});

testFollowing("status names Applications as Argo CD does, and an empty one matches", ARGO_REPOSITORY, async (root) => {
  const { fleet } = root;
  for (const name of ["cart", "pay"]) await deploy(fleet, name, "1");
  await root.push({
    "root/tags/shop.web": "1",
    "root/templates/more.yaml": documents(
      application("empty", {}, { syncPolicy: {} }),
      project("a", { sourceRepos: ["https://example.com/a"] }),
      project("b", { sourceRepos: ["https://example.com/b"] }),
    ),
    "empty/Chart.yaml": EMPTY_CHART,
  });
  await fleet.run(30);
  const status = await fleet.output("status c1");
  assert.match(status, /healthy: 3 of 4 applications.\n.*\nshop\.web +Failing/);
  assert.deepEqual(status.match(/AppProject.*/g)?.map((line) => line.split(": ").at(-1)), ["a, b"]);
  assert.match(await fleet.output("status"), /^Failing: shop\.web on c1/m);

  // Unlike the application that was always empty, one whose manifests all disappear is reported as a problem.
  const emptied = { "charts/app/templates/app.yaml": undefined };
  assert.match(formatPlanText(await fleet.plan(emptied)), /^Failing[^]*Correct the Application's source/);
  await root.push(emptied);
  await fleet.run(30);
  const failing = await fleet.output("status c1");
  assert.match(failing, /healthy: 2 of 4 applications[^]*^cart +\w+ +.*has no objects/m);
  assert.doesNotMatch(failing, /spec\.allowEmpty/);
});

testFollowing(
  "a root outlasts a missing chart, and prunes next to a paused root",
  FLUX_REPOSITORY,
  async (root) => {
    const { fleet } = root;
    const shop = await notify(fleet);
    await FollowingRoot.create(fleet, FLUX_REPOSITORY, "c2");
    await fleet.cli("pause", "c2");
    fleet.platform.sources.setFailing!(["pay"]);
    const registry = flux("source", "HelmRepository", "charts", {
      url: "https://charts.invalid",
    });
    const sourceRef = { kind: "HelmRepository", name: "charts", namespace: "flux-system" };
    const moved = await root.push({
      "pay/release.yaml": fluxChart("pay", "1", { chart: { spec: { chart: "pay", version: "1.0.0", sourceRef } } }),
      "pay/source.yaml": documents(registry),
      "apps/cart.yaml": documents(kustomization("cart", { prune: false })),
    });
    await fleet.until(
      () => shop.run("status c1"),
      /^State: +Ready$[^]*^HelmRelease default\/pay +Uncompared +.*HelmRegistry/m,
    );
    // The Release loses `prune: false`, which would need a confirmation if it deployed.
    await root.push({ "apps/cart.yaml": documents(kustomization("cart", { prune: true })) });
    const removal = await root.push({ "apps/kustomization.yaml": "resources: [cart.yaml]" });
    assert.deepEqual(Object.keys(await root.listSpecs()).filter((name) => name.startsWith("pay")), []);
    assert.doesNotMatch(await shop.run("get helmregistries -o name"), /c1/);
    assert.match(await fleet.describe(RELEASES, "c1", "RolloutSucceeded"), /^Succeeded: (?!.*not pruned)/);
    await fleet.cli("unpause", "c2");
    await shop.expectStatus(moved, "failure: .*Cannot fetch pay: not found");
    await shop.expectStatus(removal, "success: Left to Flux to deploy");
    assert.doesNotMatch(await shop.run(`status --revision ${removal}`), /Deployed/);
  },
);

testFollowing("a commit reaches a chart from a registry through the root", FLUX_REPOSITORY, async (root) => {
  const { fleet } = root;
  const shop = await notify(fleet);
  await fleet.platform.sources.publishChart("pay", "1.0.0", {
    "Chart.yaml": "{apiVersion: v2, name: pay, version: 1.0.0}",
    "templates/app.yaml": '{apiVersion: v1, kind: ConfigMap, metadata: {name: pay{{ required "no tag" .Values.tag }}}}',
  });
  const sourceRef = { kind: "HelmRepository", name: "charts", namespace: "flux-system" };
  const pay = (tag: string) => ({
    "pay/release.yaml": fluxChart("pay", tag, { chart: { spec: { chart: "pay", version: "1.0.0", sourceRef } } }),
    "pay/source.yaml": documents(flux("source", "HelmRepository", "charts", { url: "https://charts.invalid" })),
  });
  await root.push(pay("1"));
  const [good] = await shop.push(pay("2"), { "README.md": "1" });
  await shop.expectStatus(good, "success: Left to Flux to deploy. Rendered for 1 application");
  assert.match(await shop.run("status default/pay"), new RegExp(`^Changed: .*, with ${good!.slice(0, 7)}`, "m"));
  const [broken, other] = await shop.push(pay(""), { "README.md": "2" });
  await shop.expectStatus(broken, "failure: 1 of 1 Release failed: HelmRelease default/pay on c1. .*no tag");
  await shop.expectStatus(other, "success: Changes no application");
  const [fix] = await shop.push(pay("2"));
  await shop.expectStatus(fix, "success: Left to Flux to deploy. Rendered for 1 application");
  const [unconvertible, later] = await shop.push({ "apps/pay.yaml": "kind: [" }, { "charts/app/values.yaml": "a: 1" });
  await shop.expectStatus(unconvertible, "failure: .*pay.yaml");
  await shop.expectStatus(later, "success: Left to Flux to deploy. Rendered for 1 application");
});
