/** Tests the pages of ReleaseSets, Clusters and sources in Chromium, against running controllers. */
import assert from "node:assert/strict";
import type { Locator } from "playwright-core";
import {
  API_VERSION,
  CLUSTERS,
  HELM_REGISTRIES,
  RELEASE_SETS,
  type ReleaseSet,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { convoy } from "../../support/actions/promises.ts";
import { eventually } from "../../support/base/mod.ts";
import { CheckEndpoint } from "../../support/checks/endpoint.ts";
import { deployment, namespace } from "../../harness/manifests.ts";
import { DEPLOYMENTS, NS, startSystem, type System } from "../../harness/system.ts";
import { checkAccessibility, type Page, startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, confirm, openSection, openTab, preview, see } from "../../support/ui/pages.ts";

async function hasImage(system: System, cluster: string, image: string): Promise<boolean> {
  const client = await system.cluster(cluster).client();
  const live = await client.get(DEPLOYMENTS, { namespace: "apps", name: "web" }).finally(() => client.close());
  return JSON.stringify(live).includes(`"image":"${image}"`);
}

/** Waits until the Deployment has these images, by cluster. */
async function untilImages(system: System, images: Record<string, string>): Promise<void> {
  for (const [cluster, image] of Object.entries(images)) {
    await eventually(() => hasImage(system, cluster, image), {
      timeout: 60_000,
      every: 100,
      on: `${image} on ${cluster}`,
    });
  }
}

async function open(scope: Locator, name: string): Promise<void> {
  await scope.getByRole("button", { name, exact: true }).press("Enter");
}

async function perform(page: Page, scope: Locator, name: string, reason: string): Promise<void> {
  await open(scope, name);
  await page.getByRole("textbox", { name: "Reason" }).fill(reason);
  await confirm(page, name);
}

Deno.test("the ReleaseSet, Cluster and source pages show their state, and steps and deletions can be approved", async () => {
  await using system = await startSystem({ clusters: ["c1", "c2", "c3"] });
  await using browser = await startBrowser();
  await system.repository.commit({ "shop/all.yaml": `${namespace()}---\n${deployment("web")}` }, "Deploy the shop");
  await system.addRepository();
  await system.addRepository({ ref: { branch: "missing" }, interval: "1h" }, "legacy");
  const applySet = (names: string[]) =>
    system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name: "shop", namespace: NS },
      spec: {
        clusters: { names },
        template: { spec: { source: { git: { repository: "apps", path: "shop" } } } },
        onUnmatch: "Delete",
        maxDelete: 0,
        deletionDelay: "1s",
        strategy: {
          steps: [{ name: "canary", upTo: 1, soak: "1s" }, {
            name: "staging",
            upTo: 2,
            approval: "Required",
            soak: "1h",
          }, {
            name: "production",
          }],
        },
      },
    });
  const getSet = () => system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "shop" });
  const page = await browser.open(await adminKubeconfig(system), "/ui/releasesets");
  await see(page, "No ReleaseSets");
  await applySet(["c1", "c2", "c3"]);
  await page.getByRole("row", { name: /Waiting .*staging waits for approval .*1 of 3 succeeded/ }).waitFor();
  await checkAccessibility(page, "releasesets");
  await page.getByRole("link", { name: "shop" }).click();
  await preview(page, "Approve", "Approves step 2 (staging), which has 1 cluster: c2");
  await page.getByRole("region", { name: "Releases that are installed" }).getByText("shop on c2, c3").waitFor();
  await page.getByRole("group", { name: "Diff of shop on c2, c3" }).waitFor();
  await see(page, /^\+ .*image: .?img:1/);
  await checkAccessibility(page, "action-approve");
  await confirm(page, "Approve");
  await see(page, /(1h|59m.*) left of 1h/);
  await checkAccessibility(page, "releaseset");
  await openTab(page, "Releases");
  await see(page, "2 of 2");
  await openTab(page, "Overview");
  await perform(page, page.getByRole("group", { name: "step 2 (staging)" }), "Skip", "Tested by hand");
  await untilImages(system, { c3: "img:1" });

  await openSection(page, "Clusters");
  await system.client.patch(CLUSTERS, { namespace: NS, name: "c1" }, {
    type: "merge",
    body: { metadata: { labels: { env: "prod" } } },
  });
  await page.getByRole("row", { name: /c1 default Connected .* env=prod/ }).waitFor();
  await checkAccessibility(page, "clusters");
  await page.getByRole("searchbox").fill("env=prod");
  await see(page, "1 of 3");
  await page.getByRole("link", { name: "c1" }).click();
  await page.getByRole("link", { name: "shop-c1" }).waitFor();
  await checkAccessibility(page, "cluster");

  await openSection(page, "Sources");
  await page.getByRole("row").nth(1).getByText("Ref not found").waitFor();
  await checkAccessibility(page, "sources");
  await page.getByRole("link", { name: "apps", exact: true }).click();
  await page.getByRole("region", { name: "Latest commit" }).getByText("Deploy the shop").waitFor();
  await checkAccessibility(page, "source");

  await openSection(page, "ReleaseSets");
  await page.getByRole("link", { name: "shop" }).click();
  await applySet(["c2", "c3"]);
  await preview(page, "Approve deletion", "shop-c1");
  await confirm(page, "Approve deletion");
  assert.ok((await getSet()).spec.approvals?.deletion);
  await preview(page, "Pause", "The Releases keep reconciling");
  await confirm(page, "Pause");
  assert.equal((await getSet()).spec.suspend, true);

  const charts = { name: "charts", namespace: NS };
  await system.apply(HELM_REGISTRIES, {
    apiVersion: API_VERSION,
    kind: "HelmRegistry",
    metadata: charts,
    spec: { url: "https://charts.invalid", suspend: true },
  });
  const artifacts = [{ name: "redis", reference: ">=9", reason: "VersionNotFound", message: "No version matches" }];
  await system.client.patch(HELM_REGISTRIES, charts, { type: "merge", body: { status: { artifacts } } }, {
    subresource: "status",
  });
  await openSection(page, "Sources");
  await page.getByRole("link", { name: "charts" }).click();
  await page.getByRole("row", { name: /redis >=9 Version not found No version matches/ }).waitFor();
  await checkAccessibility(page, "registry");
});

Deno.test("the pipeline approves the reviewed revision, and rolls back, pins and waives", async () => {
  await using prometheus = new CheckEndpoint();
  await using system = await startSystem({
    clusters: ["c1", "c2", "c3"],
    flags: { notificationHosts: prometheus.url },
  });
  await using browser = await startBrowser();
  const commit = (image: string, subject: string) =>
    system.repository.commit({ "shop/all.yaml": `${namespace()}---\n${deployment("web", { image })}` }, subject);
  await commit("shop:1", "Open the shop");
  await system.addRepository();
  const metadata = { name: "shop", namespace: NS };
  await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { url: prometheus.url } });
  const query = 'sum(rate(http_errors_total{app="shop"}[1m]))';
  const check = { name: "errors", prometheus: { secretRef: { name: "shop" }, query }, pass: "value < 0.05" };
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata,
    spec: {
      clusters: { selector: {} },
      template: { spec: { source: { git: { repository: "apps", path: "shop" } } } },
      strategy: {
        onChange: "Queue",
        onFailure: "Rollback",
        maxUnavailable: 2,
        steps: [
          { name: "staging", clusters: { names: ["c1"] }, soak: "3s", checks: [{ ...check, interval: "1s" }] },
          { name: "production", approval: "Required", soak: "1s" },
        ],
      },
    },
  });
  const kubeconfig = await adminKubeconfig(system);
  const page = await browser.open(kubeconfig, `/ui/releasesets/${NS}/shop`);
  const staging = page.getByRole("group", { name: "step 1 (staging)" });
  const production = page.getByRole("group", { name: "step 2 (production)" });
  const dialog = page.getByRole("dialog");
  const untilState = (step: Locator, state: string) => step.getByText(state, { exact: true }).first().waitFor();
  await perform(page, production, "Approve", "First installation");
  await untilState(production, "Done");
  assert.equal(await page.getByRole("list", { name: "Pipeline" }).getByRole("heading", { level: 2 }).count(), 2);

  // A diff that cannot be loaded is not an empty diff.
  await commit("shop:2", "Add a shopping cart");
  await production.getByText("Add a shopping cart").waitFor();
  await checkAccessibility(page, "pipeline-waiting");
  await page.route("**/diff?*", (route) => route.fulfill({ status: 403, json: { message: "Diffs are forbidden" } }));
  await open(production, "Approve");
  await dialog.getByText("The preview is incomplete").waitFor();
  await dialog.getByText("shop-c2, shop-c3: Diffs are forbidden").waitFor();
  assert.doesNotMatch(await dialog.innerText(), /No changes|No differences/);
  await page.keyboard.press("Escape");
  await page.unrouteAll();

  await open(production, "Approve");
  await dialog.getByRole("group", { name: "Diff of shop on c2, c3" }).waitFor();
  await dialog.getByText("shop:1 -> shop:2").waitFor();
  await checkAccessibility(page, "pipeline-review");
  await commit("shop:3", "Accept <b>vouchers</b>");
  await dialog.getByText(/Accept <b>vouchers<\/b>.* has arrived since you opened this review/).waitFor();
  assert.doesNotMatch(await dialog.innerText(), /shop:3/);
  await confirm(page, "Approve");
  await untilImages(system, { c1: "shop:3", c2: "shop:2", c3: "shop:2" });
  await production.getByRole("button", { name: "Approve" }).waitFor();
  await openTab(page, "History");
  await page.getByRole("row", { name: /^production .*cart.* Passed/ }).waitFor();
  await checkAccessibility(page, "pipeline-history");

  await perform(page, page.getByRole("row", { name: /^production .*Open the shop/ }), "Roll back", "Orders are lost");
  await untilImages(system, { c1: "shop:3", c2: "shop:1", c3: "shop:1" });
  await page.getByRole("row", { name: /^production .* Deployed .* Rollback by .* Orders are lost/ }).waitFor();
  await openTab(page, "Overview");
  await untilState(production, "Pinned");
  await perform(page, production, "Unpin", "The cause is known");
  await untilState(production, "Waiting for approval");

  prometheus.respond = async () => {
    const errors = await hasImage(system, "c1", "shop:4") ? 0.31 : 0;
    prometheus.values = () => ({ a: errors });
    return undefined;
  };
  await commit("shop:4", "Cache the prices");
  await untilState(staging, "Rolled back");
  await staging.getByText("0.31", { exact: true }).waitFor();
  await staging.getByText(query, { exact: true }).waitFor();
  await untilImages(system, { c1: "shop:3" });
  await checkAccessibility(page, "pipeline-rolled-back");
  await openSection(page, "Fleet");
  await page.getByRole("listitem").filter({ hasText: "Rolled back" }).getByRole("link", { name: "shop", exact: true })
    .click();

  await open(production, "Pin");
  const hotfix = await dialog.getByRole("option", { name: /Cache the prices/ }).getAttribute("value");
  await dialog.getByRole("combobox", { name: "Version" }).selectOption(hotfix);
  await dialog.getByRole("combobox", { name: "Expires" }).selectOption("In 8 hours");
  await dialog.getByRole("textbox", { name: "Reason" }).fill("Hotfix for the sale");
  await dialog.getByText(/Cache the prices.* has not passed the earlier steps/).waitFor();
  await checkAccessibility(page, "pipeline-pin");
  await confirm(page, "Pin");
  await untilImages(system, { c2: "shop:4", c3: "shop:4" });
  await production.getByText(/Expires in (8h|7h)/).waitFor();
  await checkAccessibility(page, "pipeline-pinned");
  await page.setViewportSize({ width: 390, height: 844 });
  assert.equal(
    await page.evaluate("(({ scrollWidth: a, clientWidth: b }) => a - b)(document.querySelector('main'))"),
    0,
  );
  await preview(page, "Unpin", /the clusters keep what they run/);
  await checkAccessibility(page, "pipeline-unpin-narrow");
  await confirm(page, "Unpin");
  await untilImages(system, { c2: "shop:4", c3: "shop:4" });

  prometheus.respond = () => new Response(null, { status: 503 });
  await preview(page, "Sync", /Step 1 \(staging\) tries .*Cache the prices.* again/);
  await confirm(page, "Sync");
  await untilState(staging, "Waiting for checks");
  await perform(page, staging, "Waive", "Prometheus is down");
  await untilState(staging, "Done");
  await untilImages(system, { c1: "shop:4", c2: "shop:4" });

  await perform(page, page.getByRole("main"), "Roll back all", "Start again");
  await untilImages(system, { c1: "shop:3", c2: "shop:1", c3: "shop:1" });
});

Deno.test("the dialog rolls production back while staging is broken", async () => {
  await using system = await startSystem({ clusters: ["c1", "c2"] });
  await using browser = await startBrowser();
  const commit = (image: string) =>
    system.repository.commit({ "shop/all.yaml": `${namespace()}---\n${deployment("web", { image })}` });
  await commit("shop:1");
  await system.addRepository();
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { name: "shop", namespace: NS },
    spec: {
      clusters: { selector: {} },
      template: { spec: { source: { git: { repository: "apps", path: "shop" } } } },
      strategy: {
        steps: [{ name: "staging", clusters: { names: ["c1"] }, soak: "1s" }, { name: "production", soak: "1s" }],
      },
    },
  });
  await convoy(system, "wait releaseset/shop");
  await convoy(system, `wait releaseset/shop --revision ${await commit("shop:2")}`);
  // Shorten the progress deadline. With the default, the broken rollout would take minutes to fail.
  const broken = deployment("web", { image: "shop:broken" }).replace("spec:", "spec:\n  progressDeadlineSeconds: 1");
  await system.repository.commit({ "shop/all.yaml": `${namespace()}---\n${broken}` });
  await untilImages(system, { c1: "shop:broken" });
  await eventually(async () => {
    const { status } = await system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "shop" });
    return status?.history?.at(-1)?.result === "Failed";
  }, { timeout: 60_000, every: 100, on: "the failure in staging" });
  await assert.rejects(
    convoy(system, "rollback releaseset/shop --step production"),
    /cannot be rolled back.*--revision/,
  );
  const page = await browser.open(await adminKubeconfig(system), `/ui/releasesets/${NS}/shop`);
  await perform(page, page.getByRole("group", { name: "step 2 (production)" }), "Roll back", "Orders are lost");
  await untilImages(system, { c1: "shop:broken", c2: "shop:1" });
});
