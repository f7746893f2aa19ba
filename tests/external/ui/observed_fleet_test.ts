import assert from "node:assert/strict";
import { API_VERSION, GROUP, OWNER_LABEL, RELEASE_INVENTORIES, RELEASES } from "../../../shared/api/mod.ts";
import type { KubeClient, KubeObject } from "../../../shared/kube/client/mod.ts";
import { withServer } from "../../support/apiserver/server.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { putRelease } from "../../support/ui/fleet.ts";
import { openTab } from "../../support/ui/pages.ts";

const LONG_NAME = "draft-content-store-postgresql-branch-worker";
const NAMES = ["feedback", "email-alert-service", "government-frontend", "publishing-api", "signon", "whitehall"];
const REASONS: Record<string, string> = { Applied: "RenderFailed", InSync: "Drifted", Healthy: "Degraded" };

/** Creates a Release that observes a HelmRelease, with the condition `failing` False. */
function putObserved(
  client: KubeClient,
  name: string,
  cluster: string,
  from = {},
  failing = "",
  state = "Active",
): Promise<void> {
  const convertedFrom = { tool: "Flux", kind: "HelmRelease", namespace: "apps", name, ...from };
  const conditions = [
    { type: "Applied", status: "Unknown", reason: "ObserveOnly" },
    { type: "RolloutSucceeded", status: "Unknown", reason: "ObserveOnly" },
    { type: "InSync", status: "True", reason: "InSync" },
    { type: "Healthy", status: "True", reason: "Healthy" },
  ].map((one) => ({
    ...one,
    ...one.type === failing && { status: "False", reason: REASONS[failing] },
    message: one.type === failing ? `1 of 4 objects: Deployment apps/${name}` : "",
    observedGeneration: 1,
    lastTransitionTime: "2026-01-01T00:00:00Z",
  }));
  const time = new Date(Date.now() - name.length * 3_600_000).toISOString().replace(/\.\d+/, "");
  const changedBy = { revision: "main@sha1:4f2a9c1", commit: { author: "Ann Bot", subject: `Update ${name} to v42` } };
  const next = { renderRef: "sha256-1", revision: "main@sha1:8d03b7e", objects: 4, size: 1, time, changedBy };
  const desired = failing === "InSync" && { desired: { images: ["web:42"] } };
  const versions = { observed: { running: { images: ["web:41"] }, ...desired } };
  return putRelease(client, `${name}.${convertedFrom.kind.toLowerCase()}`, cluster, {}, "default", {
    spec: { observeOnly: true, convertedFrom },
    status: { conditions, next, versions, observedSince: time, toolObject: { state, since: time } },
  });
}

Deno.test("the Fleet page shows observed applications under their own names", (t) =>
  withServer({}, async (server, as) => {
    await using browser = await startBrowser();
    const admin = await as("admin", "system:masters");
    await putObserved(admin, "publisher", "prod", {}, "InSync");
    await putObserved(admin, "search-api", "prod", {}, "Healthy");
    await putObserved(admin, LONG_NAME, "prod");
    for (let i = 0; i < 59; i++) await putObserved(admin, `${NAMES[i % NAMES.length]}-${i}`, "prod");
    const commit = { author: "Kim", subject: "Raise the memory limit" };
    const history = [{
      renderRef: "sha256-1",
      revision: "v3",
      result: "Succeeded",
      startedAt: "2026-01-01T00:00:00Z",
      commit,
    }];
    await putRelease(admin, "collections", "prod", {}, "default", { status: { history } });
    const page = await browser.open(await server.adminKubeconfig());
    const row = (name: string) =>
      page.locator("tbody tr").filter({ has: page.getByRole("link", { name, exact: true }) });

    await t.step("with full names and last changes on one cluster", async () => {
      await page.getByText("63 applications").waitFor();
      await page.getByRole("button", { name: "1 Differing" }).waitFor();
      assert.match(await row(LONG_NAME).innerText(), /Matching[^]*Update draft-\S+ to v42\s+1d 20h ago by Ann Bot/);
      assert.match(await row("collections").innerText(), /Raise the memory limit\s+.* ago by Kim/);
      const name = row(LONG_NAME).locator("th a");
      assert.ok(await name.evaluate((link) => link.scrollWidth <= link.clientWidth), "the name is cut");
      assert.deepEqual((await page.locator(".causes li .subject").allInnerTexts()).sort(), [
        "HelmRelease apps/publisher on prod",
        "HelmRelease apps/search-api on prod",
      ]);
      await checkAccessibility(page, "fleet-observed");
    });

    await t.step("in one row across clusters, apart from a namesake", async () => {
      await putObserved(admin, "publisher", "staging");
      await putObserved(admin, "publisher", "staging", { kind: "Kustomization" });
      await page.getByText("64 applications, 65 Releases").waitFor();
      await checkAccessibility(page, "fleet-observed-clusters");
      await page.getByRole("searchbox").fill("publisher");
      await page.getByText("2 applications, 3 Releases").waitFor();
      assert.equal(await row("publisher").filter({ hasText: "HelmRelease in apps" }).locator("td a").count(), 2);
      assert.equal(await row("publisher").filter({ hasText: "Kustomization in apps" }).locator("td a").count(), 1);
    });

    await t.step("and says who deploys them", async () => {
      const fleet = page.url().replace("publisher", "search-api");
      await page.getByRole("searchbox").fill("search-api");
      await row("search-api").locator("td a").first().click();
      await openTab(page, "Overview");
      const deployer = (name: string) =>
        page.locator("dt:text-is('Deployed by') + dd").filter({ hasText: name }).waitFor();
      await deployer("Flux");
      await putObserved(admin, "search-api", "prod", {}, "", "Unreadable");
      await deployer("Unknown");
      await putObserved(admin, "search-api", "prod", {}, "", "Stopped");
      await deployer("Neither tool");
      const gap = /Neither Flux nor Convoy .*"convoy switch search-api.helmrelease-prod --back"/;
      await page.getByText(gap).first().waitFor();
      await page.goto(fleet);
      await row("search-api").filter({ hasText: "Failing" }).waitFor();
    });

    await t.step("and their root's page leads with the failing ones", async () => {
      const convert = { tool: "Flux", cluster: { name: "prod" }, urls: [], revisions: [], objects: [] };
      await putRelease(admin, "root", "convoy-hub", {}, "default", {
        spec: { hub: { scope: "Fleet" }, render: { convert } },
      });
      const key = (name: string) => ({ namespace: "default", name });
      const labels = { [OWNER_LABEL]: (await admin.get(RELEASES, key("root-convoy-hub"))).metadata.uid };
      await putObserved(admin, "plugin", "prod", { error: "needs {a: b}" }, "Applied");
      for (const name of ["search-api", "publisher", "plugin", "feedback-0"]) {
        await admin.patch(RELEASES, key(`${name}.helmrelease-prod`), { type: "merge", body: { metadata: { labels } } });
      }
      await page.goto(new URL("/ui/releases/default/root-convoy-hub", page.url()).href);
      await page.getByText("1 of 4 failing, 1 differing, 1 uncompared, 1 ready").waitFor();
      const list = page.getByRole("region", { name: "Applications that need attention" });
      await list.getByText("needs {a: b}").waitFor();
      assert.match(await list.innerText(), /search-api[^]*publisher[^]*web:41 → web:42 \(in Git\)[^]*Unconverted/);
      await checkAccessibility(page, "root-observed");
      await list.getByRole("link", { name: /^publisher/ }).click();
      await page.getByRole("region", { name: "Version" }).getByText("web:41 → web:42 (in Git)").waitFor();
      await checkAccessibility(page, "release-observed");
      await page.goBack();
      await page.getByRole("link", { name: "Show all" }).click();
      await page.getByText("4 applications").waitFor();
      await checkAccessibility(page, "fleet-of-root");
      await page.getByRole("button", { name: "1 Uncompared" }).click();
      await page.locator("tbody tr").nth(1).waitFor({ state: "detached" });
      assert.match(await page.locator("tbody").innerText(), /^\s*plugin[^]*Unconverted/);
    });

    await t.step("and their root's graph has their own states, and leads to them", async () => {
      const applied = { group: GROUP, kind: "Release", namespace: "default", state: "Healthy" };
      const inventory = ["feedback-0", "plugin", "publisher", "search-api"].map((name) => (
        { ...applied, name: `${name}.helmrelease-prod`, renderRef: "sha256-1", assessedRenderRef: "sha256-1" }
      ));
      const metadata = { namespace: "default", name: "root-convoy-hub" };
      const object = { apiVersion: API_VERSION, kind: "ReleaseInventory", metadata, inventory };
      await admin.create(RELEASE_INVENTORIES, object as KubeObject);
      await page.goto(new URL("/ui/releases/default/root-convoy-hub?tab=objects", page.url()).href);
      await page.getByRole("treeitem", { name: /^Release publisher.*Differing/ }).waitFor();
      await checkAccessibility(page, "root-graph");
      await page.getByRole("treeitem").nth(1).filter({ hasText: /search-api.*Failing/ }).click();
      await checkAccessibility(page, "root-graph-details");
      await page.getByRole("link", { name: "Open Release" }).click();
      await page.getByRole("heading", { level: 1, name: "search-api" }).waitFor();
    });

    await t.step("and each tile counts the rows that it lists, also for unconverted ones", async () => {
      const error = { error: "needs a plugin" };
      await putObserved(admin, "odd-failed", "prod", error, "Applied");
      await putObserved(admin, "odd-crashed", "prod", error, "Healthy");
      await putObserved(admin, "odd-changed", "prod", error, "InSync");
      await putObserved(admin, "odd-stopped", "prod", error, "Applied", "Stopped");
      await putObserved(admin, "odd-converted", "prod");
      const expected = { Failing: 2, Uncompared: 1, Differing: 1, Ready: 1, Unconverted: 4 };
      for (const [word, count] of Object.entries(expected)) {
        await page.goto(new URL(`/ui/?view=list&q=odd-&state=${word.toLowerCase()}`, page.url()).href);
        await page.getByRole("button", { name: `${count} ${word}`, pressed: true }).waitFor();
        assert.equal(await page.locator("tbody tr").filter({ hasText: "odd-" }).count(), count, word);
      }
    });
  }));
