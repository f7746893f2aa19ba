/** Tests the Release page and its actions in Chromium, against running controllers and simulated clusters. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { inWave } from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, hasCondition, NS, startSystem } from "../../harness/system.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, confirm, openSection, openTab, preview, reviewUntil, see } from "../../support/ui/pages.ts";

const MARKUP = "Add <img src=x onerror=alert(1)> to the cart";
const HOOK = `apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: default, annotations: {convoy.kumodo.io/hook: PreApply}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "img:1"}]}}}
`;

Deno.test("the Release page explains a failure, and each action previews its change", async (t) => {
  await using system = await startSystem();
  await using browser = await startBrowser();
  // Each step builds on the previous one, so the first failure ends the test.
  const step = async (name: string, run: () => Promise<void>) => assert.ok(await t.step(name, run));
  const web = (image: string) => ({ "shop/web.yaml": inWave(deployment("web", { image }), 1) });
  await system.repository.commit({
    "shop/namespace.yaml": namespace(),
    "jobs/Chart.yaml": "{apiVersion: v2, name: jobs, version: 1.0.0}",
    "jobs/values.yaml": "{host: jobs.example, password: Xq7zebra}",
    "jobs/templates/NOTES.txt": "Open <b>{{ .Values.host }}</b> with {{ .Values.password }}",
    "jobs/templates/hook.yaml": HOOK,
    "jobs/templates/c.yaml": configMap("jobs", {}, "default"),
    "shop/settings.yaml": configMap("settings", { currency: "EUR" }),
    "shop/old.yaml": configMap("old", { a: "1" }),
    ...web("shop:1.0"),
  }, "Deploy the shop");
  await system.addRepository();
  await system.addRelease("jobs");
  await system.addRelease("shop", { spec: { maxPrune: 0 } });
  const page = await browser.open(await adminKubeconfig(system), "/ui/releases/default/shop");
  const first = (await system.untilRolledOut("shop")).status!.renderRef;

  await step("the first screen names the failing object and its cause", async () => {
    await system.repository.commit(web("shop:broken"), MARKUP);
    const problems = page.getByRole("region", { name: "Needs attention" });
    await problems.getByText("Deployment apps/web").waitFor();
    await problems.getByText(/ImagePull/).waitFor();
    await checkAccessibility(page, "release");
  });

  await step("objects, history, diff, events and status writers", async () => {
    await openTab(page, "Objects");
    await page.getByRole("button", { name: "Table" }).click();
    await page.getByRole("row", { name: /ConfigMap settings apps/ }).waitFor();
    await checkAccessibility(page, "release-objects");
    await page.getByRole("link", { name: /Wave 1/ }).click();
    await page.getByRole("row", { name: /ConfigMap settings apps/ }).waitFor({ state: "hidden" });
    await page.getByRole("link", { name: "web", exact: true }).click();
    await page.getByRole("region", { name: "Object details" }).getByText(/has not started/).waitFor();
    await openTab(page, "History");
    await page.getByRole("row", { name: `${MARKUP}` }).getByText("test", { exact: true }).waitFor();
    assert.equal(await page.locator("main img").count(), 0);
    await checkAccessibility(page, "release-history");
    await page.getByRole("link", { name: "Changes" }).click();
    await see(page, /^\+ .*image: .?shop:broken/);
    await checkAccessibility(page, "release-diff");
    await page.getByRole("combobox", { name: /^To/ }).selectOption(first!);
    await see(page, "No differences");
    await openTab(page, "Events");
    await page.getByRole("region", { name: "Events" }).waitFor();
    await checkAccessibility(page, "release-events");
    await openTab(page, "Overview");
  });

  await step("roll back", async () => {
    await preview(page, "Roll back", /^\+ .*image: .?shop:1.0/);
    await page.getByLabel("Reason").fill("bad image");
    await checkAccessibility(page, "action-rollback");
    await confirm(page, "Roll back");
    const { status } = await system.until("shop", (r) => r.status?.history?.length === 3, "the rollback");
    assert.deepEqual(status!.history!.at(-1)!.commit, { author: "test", subject: "Deploy the shop" });
    await page.getByRole("region", { name: "Pins and mutations" }).getByText("bad image").waitFor();
  });

  await step("unpin requires another review if a commit arrives after the preview", async () => {
    await see(page, "was rolled back, but the source still has it");
    await page.locator(".banner").getByText(/^Pinned to/).getByRole("button", { name: "Unpin" }).waitFor();
    await preview(page, "Unpin", /would keep waiting: .* was rolled back/);
    await system.repository.commit(web("shop:1.1"), "Fix the image");
    await see(page, "The object has changed since this preview.");
    assert.ok(await page.getByRole("dialog").getByRole("button", { name: "Unpin" }).isDisabled());
    await page.getByRole("button", { name: "Review again" }).click();
    await see(page, /^\+ .*shop:1.1/);
    await confirm(page, "Unpin");
    await system.until("shop", (r) => r.status?.history?.length === 4, "the new rollout");
    await system.untilRolledOut("shop");
  });

  await step("each action that reapplies lists the drift that it reverts", async () => {
    const target = await system.cluster().client();
    const key = { namespace: "apps", name: "settings" };
    await target.patch(CONFIG_MAPS, key, { type: "merge", body: { data: { currency: "USD" } } });
    target.close();
    await page.getByRole("region", { name: "Needs attention" }).getByText("/data/currency").waitFor();
    const drift = "ConfigMap apps/settings: /data/currency";
    for (const action of ["Pin", "Roll back", "Restart"]) {
      await preview(page, action, drift);
      await page.keyboard.press("Escape");
    }
    await preview(page, "Sync", drift);
    await confirm(page, "Sync");
    await page.getByText("/data/currency").waitFor({ state: "hidden" });
    await system.untilRolledOut("shop");
  });

  await step("restart", async () => {
    await preview(page, "Restart", "Deployment apps/web");
    await confirm(page, "Restart");
    await system.until(
      "shop",
      (r) => r.status?.lifecycle?.action === "Restart" && !!r.status.lifecycle.finishedAt,
      "the restart",
    );
  });

  await step("restart one workload", async () => {
    await openTab(page, "Objects");
    await page.getByRole("button", { name: "Graph" }).click();
    await page.getByRole("treeitem", { name: /^Deployment web/ }).click();
    await preview(page, "Restart workload", "No other workload is restarted");
    await checkAccessibility(page, "action-restart-workload");
    await confirm(page, "Restart workload");
    await system.until(
      "shop",
      ({ status }) => status!.conditions!.some(({ message }) => message?.includes("Deployment apps/web restarted")),
      "the restart",
    );
  });

  await step("a chart's values and notes are masked", async () => {
    await page.goto(new URL("/ui/releases/default/jobs", page.url()).href);
    await openTab(page, "Values");
    await see(page, "Open <b>jobs.example</b> with ***");
    await see(page, "host: jobs.example");
    assert.doesNotMatch(await page.content(), /zebra/);
    await checkAccessibility(page, "release-values");
    await page.goto(new URL("/ui/releases/default/shop", page.url()).href);
  });

  await step("pause, unpause and confirm a prune", async () => {
    await preview(page, "Pause", "Workloads keep running");
    await confirm(page, "Pause");
    await preview(page, "Unpause", "The result cannot be previewed");
    // A write that does not affect the preview arrives just before the request.
    await page.route(/\/releases\/shop$/, async (route) => {
      const body = { metadata: { labels: { touched: "true" } } };
      await system.client.patch(RELEASES, { namespace: NS, name: "shop" }, { type: "merge", body });
      await route.continue();
    }, { times: 1 });
    await confirm(page, "Unpause");
    await preview(page, "Pause", "Workloads keep running");
    await confirm(page, "Pause");
    await system.repository.commit({ "shop/old.yaml": null }, "Remove old");
    await see(page, "is pending");
    await preview(page, "Unpause", "1 removed");
    await confirm(page, "Unpause");
    await preview(page, "Confirm prune", "This deletes these objects and their data from c1");
    await page.getByRole("region", { name: "What will happen" }).getByText(/: ConfigMap apps\/old$/).waitFor();
    await checkAccessibility(page, "action-prune");
    await confirm(page, "Confirm prune");
    await eventually(async () => !(await system.inventory("shop")).inventory!.some(({ name }) => name === "old"));
  });

  await step("pin with an expiry, and a mutation", async () => {
    await preview(page, "Pin", "Pins the Release to");
    await page.getByRole("combobox", { name: /^Version/ }).selectOption(first!);
    await page.getByRole("combobox", { name: /^Expires/ }).selectOption("8");
    await see(page, "1 added");
    await checkAccessibility(page, "action-pin");
    await confirm(page, "Pin");
    assert.equal((await system.release("shop")).spec.pin?.renderRef, first);
    const mutation = {
      name: "scale",
      target: { group: "apps", kind: "Deployment" },
      mergePatch: { spec: { replicas: 3 } },
    };
    await system.client.raw({
      method: "PUT",
      path: `/apis/${API_VERSION}/namespaces/${NS}/releases/shop/mutations`,
      body: { mutations: [{ ...mutation, reason: "sale", expiresAt: new Date(Date.now() + 1_800_000).toISOString() }] },
    });
    await see(page, /Expires in (8h|7h 59m)/);
    await page.getByRole("listitem").filter({ hasText: "Patches 1 object" }).getByText(/in (30|29)m/).waitFor();
    await checkAccessibility(page, "release-pinned");
  });

  await step("hooks", async () => {
    await page.goto(new URL("/ui/releases/default/jobs", page.url()).href);
    await openTab(page, "Hooks");
    await page.getByRole("row", { name: /PreApply Job default\/migrate Succeeded/ }).waitFor();
    await checkAccessibility(page, "release-hooks");
  });

  await step("no response contains a Secret input", async () => {
    const metadata = { name: "vars", namespace: NS };
    await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { TOKEN: "s3cr3t-token" } });
    await system.repository.commit({ "db/c.yaml": configMap("db", { url: "a:${TOKEN}" }) });
    await system.addRelease("db", {
      spec: { render: { substitute: { variablesFrom: [{ kind: "Secret", name: "vars" }] } } },
    });
    await system.until("db", (r) => hasCondition(r, "Applied", "True"), "applied");
    await system.repository.commit({ "db/c.yaml": configMap("db", { url: "b:${TOKEN}" }) });
    const response = page.waitForResponse(/\/releases\/db\/diff\?/).then((one) => one.text());
    await page.goto(new URL("/ui/releases/default/db?tab=diff", page.url()).href);
    await see(page, "Values are hidden");
    await see(page, /url: .?b:\*\*\*/);
    assert.doesNotMatch(await response, /s3cr3t/);
  });
});

Deno.test("the Release page shows observed objects, and Sync deploys the previewed Render", async () => {
  await using system = await startSystem();
  await using browser = await startBrowser();
  await system.repository.commit({ "shop/settings.yaml": configMap("settings", { currency: "EUR" }, NS) });
  await system.addRepository();
  await system.addRelease("shop", { spec: { observeOnly: true } });
  const page = await browser.open(await adminKubeconfig(system), "/ui/releases/default/shop");
  await see(page, "Observed:");
  await openTab(page, "Objects");
  await page.getByRole("treeitem", { name: /ConfigMap settings.*Missing.*Missing/ }).waitFor();

  await system.addRelease("shop", { spec: { syncPolicy: "Manual" } });
  await page.getByText("needs a manual sync").getByRole("button", { name: "Sync" }).waitFor();
  await preview(page, "Sync", /^\+ .*currency: EUR/);
  await confirm(page, "Sync");
  await system.untilRolledOut("shop");

  await system.repository.commit({
    "shop/settings.yaml": configMap("settings", { currency: "USD" }, NS),
    "shop/flags.yaml": configMap("flags", {}, NS),
  });
  await openSection(page, "Fleet");
  await page.getByRole("link", { name: "Sync", exact: true }).click();
  await see(page, /^\+ .*currency: USD/);
  // Pressing Enter in the search box does not confirm the sync. The search text is not stored in the URL, where it
  // would remain after the dialog closes.
  await reviewUntil(page, page.getByRole("dialog").getByRole("button", { name: "Sync", disabled: false }));
  await page.getByLabel("Search the diff").fill("flags");
  await page.keyboard.press("Enter");
  await see(page, "1 of 2 objects");
  assert.ok(await page.getByRole("button", { name: "Cancel" }).isEnabled());
  assert.doesNotMatch(page.url(), /flags/);
  await confirm(page, "Sync");
  await system.untilRolledOut("shop");

  await system.addRelease("fleet", { spec: { cluster: { name: "convoy-hub" }, hub: {}, suspend: true } });
  await page.goto(new URL("/ui/releases/default/fleet", page.url()).href);
  await see(page, "Applied to Convoy's API server");
  assert.equal(await page.getByRole("link", { name: "convoy-hub" }).count(), 0);
});
