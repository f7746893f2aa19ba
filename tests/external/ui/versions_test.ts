/**
 * Checks that every page of the web UI shows a deployed version with the same name and links, and that no page shows
 * internal terms, such as digests or field paths (see `JARGON`).
 */
import assert from "node:assert/strict";
import type { Locator } from "playwright-core";
import { buildAccess } from "../../../cli/create/bootstrap.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { CONFIG_MAPS, NS, startSystem } from "../../harness/system.ts";
import { ARGO_REPOSITORY } from "../../support/following/repositories.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, confirm, openTab, preview, see } from "../../support/ui/pages.ts";

const NAME = "checkout-payment-reconciliation-worker-europe-west-secondary";
const USER = "production.on-call.engineer@platform-engineering.example.com";
const JARGON = /sha256-|\bsha1:|\bspec\.\w|\d{4}-\d\d-\d\dT|\bRenders?\b|Applied\s+Applied|\bconvoy [a-z]+ /g;
const OVERFLOWS = `[...document.querySelectorAll("html, main, .scroller, dialog")]
  .filter((element) => element.scrollWidth > element.clientWidth).map((element) => element.className || element.tagName)`;

function manifests(tag: string): Record<string, string> {
  const containers = Array.from(
    { length: 40 },
    (_, i) => ({ name: `c${i}`, image: `example.com/shop/job-${i}:${tag}` }),
  );
  const template = { spec: { restartPolicy: "Never", containers } };
  const spec = { schedule: "0 0 1 1 *", jobTemplate: { spec: { template } } };
  const metadata = { name: "jobs", namespace: NS };
  return {
    [`${NAME}/jobs.yaml`]: JSON.stringify({ apiVersion: "batch/v1", kind: "CronJob", metadata, spec }),
    [`${NAME}/settings.yaml`]: configMap("settings", { tag }, NS),
  };
}

Deno.test("a version has one name after a rollback, a pause and a manual edit", async (t) => {
  await using system = await startSystem();
  await using browser = await startBrowser();
  await using stack = new AsyncDisposableStack();
  const target = stack.adopt(await system.cluster().client(), (client) => client.close());
  const step = async (name: string, run: () => Promise<void>) => assert.ok(await t.step(name, run));
  const settings = { namespace: NS, name: "settings" };
  const readTag = async () =>
    (await target.get<KubeObject & { data: { tag: string } }>(CONFIG_MAPS, settings)).data.tag;
  const untilSucceeded = (count: number) =>
    system.until(NAME, ({ status }) => status?.history?.[count - 1]?.result === "Succeeded", `rollout ${count}`);

  const followed = ARGO_REPOSITORY.files as Record<string, string>;
  const first = await system.repository.commit({ ...followed, ...manifests("1.0") }, "Add the jobs");
  await system.addRepository();
  await system.addRelease(NAME);
  await untilSucceeded(1);
  const second = await system.repository.commit(manifests("2.0"), "Update all forty images");
  await untilSucceeded(2);
  const readme = await system.repository.commit({ "README.md": "text" }, "Edit the README");

  const kubeconfig = parseYaml(await adminKubeconfig(system)).value as { users: { user: object }[] };
  Object.assign(kubeconfig.users[0]!.user, { as: USER, "as-groups": ["system:masters"] });
  const page = await browser.open(JSON.stringify(kubeconfig), "/ui/clusters");
  let reads = 0;
  // Pretend that the repository is on GitHub, so that the UI links to its commits. The test's Git server has no web
  // pages.
  await page.route("**/gitrepositories/apps", (route) => {
    reads++;
    return route.fulfill({ json: { spec: { url: "git@github.com:shop/apps.git" } } });
  });
  const open = (path: string) => page.goto(new URL(`/ui/${path}`, page.url()).href);
  const dialog = page.getByRole("dialog");
  const signals = page.getByRole("list", { name: "Signals" });
  const region = (name: string) => page.getByRole("region", { name, exact: true });

  async function seeVersion(scope: Locator, commit: string): Promise<void> {
    const name = commit.slice(0, 7);
    const readLink = (label: string) =>
      scope.getByRole("link", { name: label, exact: true }).first().getAttribute("href");
    assert.equal(await readLink(name), `/ui/commits/${commit}?namespace=${NS}`);
    assert.equal(await readLink(`Open ${name} on github.com`), `https://github.com/shop/apps/commit/${commit}`);
  }
  async function checkWords(): Promise<void> {
    const text = await page.locator("main").innerText();
    assert.equal(text.match(JARGON), null, text);
  }
  async function checkPage(name: string): Promise<void> {
    await checkWords();
    await checkAccessibility(page, `versions-${name}`);
    await page.setViewportSize({ width: 390, height: 844 });
    assert.deepEqual(await page.evaluate(OVERFLOWS), []);
    const folder = Deno.env.get("CONVOY_SCREENSHOTS");
    if (folder) await page.screenshot({ path: `${folder}/versions-${name}-phone.png` });
    await page.setViewportSize({ width: 1440, height: 900 });
  }

  await step("a commit to another directory does not rename the version", async () => {
    await open(`releases/${NS}/${NAME}`);
    await seeVersion(page.locator("dt:text-is('Unchanged up to') + dd"), readme);
    for (const scope of [signals, region("Apply"), region("Latest rollout")]) await seeVersion(scope, second);
    await page.getByText("36 more images").press("Enter");
    await see(page, "example.com/shop/job-19:2.0");
    await checkPage("overview");
    await preview(page, "Sync", "Reapplies");
    await seeVersion(dialog, second);
    await page.keyboard.press("Escape");
    assert.equal(reads, 1);
    await open("?view=list");
    await page.getByRole("row").getByRole("link", { name: second.slice(0, 7) }).waitFor();
    await page.goBack();
  });

  await step("a rollback", async () => {
    await preview(page, "Roll back", "Undoes 1 commit");
    await seeVersion(dialog, first);
    await seeVersion(dialog.getByRole("list", { name: "Commits" }), second);
    await page.getByLabel("Reason").fill("The jobs are too slow");
    await seeVersion(region("What will happen"), first);
    await checkPage("rollback");
    await confirm(page, "Roll back");
    await untilSucceeded(3);
    assert.equal(await readTag(), "1.0");
    await seeVersion(page.locator(".banner").getByText(/^Pinned to/), first);
    await seeVersion(page.locator(".banner").getByText("was rolled back"), second);
    for (const scope of [signals, region("Pins and mutations")]) await seeVersion(scope, first);
    await checkWords();
  });

  await step("a pause and a manual edit", async () => {
    await preview(page, "Pause", "Workloads keep running");
    await confirm(page, "Pause");
    await region("Apply").getByText("The Release is paused").waitFor();
    await target.patch(CONFIG_MAPS, settings, { type: "merge", body: { data: { tag: "edited" } } });
    await region("Needs attention").getByText("/data/tag").waitFor();
    await see(page, `Paused by ${USER}`);
    await preview(page, "Sync", "does not change until it is unpaused");
    await checkWords();
    await page.keyboard.press("Escape");
    await checkPage("paused");
  });

  await step("the history and the events", async () => {
    await openTab(page, "History");
    const rows = region("History").locator("tbody tr");
    await seeVersion(rows.filter({ hasText: `Rollback by ${USER}` }), first);
    await seeVersion(rows.filter({ hasText: "Update all forty images" }), second);
    for (const title of ["Version", "Trigger"]) {
      assert.ok((await page.getByRole("columnheader", { name: title }).boundingBox())!.width > 200, title);
    }
    await checkPage("history");
    await page.getByRole("button", { name: "Started" }).press("Enter");
    await rows.nth(1).getByText("Update all forty images").waitFor();
    await openTab(page, "Events");
    await seeVersion(region("Events"), first);
    await checkPage("events");
  });

  await step("the page of a commit that is reverted", async () => {
    await system.repository.git("revert", "--no-commit", second);
    const revert = await system.repository.commit({}, `Revert the images\n\nThis reverts commit ${second}.`);
    await openTab(page, "History");
    await region("History").getByRole("link", { name: second.slice(0, 7), exact: true }).first().click();
    await seeVersion(page.locator(".banner").filter({ hasText: "already reverted by" }), revert);
    const host = page.getByRole("link", { name: "Open on github.com" });
    assert.equal(await host.getAttribute("href"), `https://github.com/shop/apps/commit/${second}`);
    assert.equal(await page.getByText("git revert").count(), 0);
    await checkPage("commit");
  });

  await step("the dialogs that end the pause and the pin", async () => {
    await open(`releases/${NS}/${NAME}`);
    for (const action of ["Unpause", "Unpin", "Pin", "Sync"]) {
      await preview(page, action, /^(Resumes|Follows|Pins|Reapplies)/);
      await dialog.locator("[aria-busy=false]").waitFor({ state: "attached" });
      await checkWords();
      if (action === "Pin") await page.keyboard.press("Escape");
      else await confirm(page, action);
    }
    await signals.getByText("In sync").waitFor();
    assert.equal(await readTag(), "1.0");
  });

  await step("a followed repository", async () => {
    for (const { resource, object } of buildAccess(NS)) await system.apply(resource, object);
    const { tool, url, objects } = ARGO_REPOSITORY;
    const convert = { tool, cluster: { name: "c1" }, urls: [url], revisions: ["HEAD", "main"], objects };
    const source = { git: { repository: "apps", path: "." } };
    const spec = { cluster: { name: "convoy-hub" }, hub: { scope: "Fleet" }, source, render: { convert } };
    await system.addRelease("root", { spec });
    await system.untilRolledOut("root");
    const update = await system.repository.commit({ "root/tags/cart": "2" }, "Update the cart");
    await open(`releases/${NS}/root`);
    await seeVersion(signals, update);
    const cart = region("Applications that need attention").getByRole("link", { name: /^cart/ });
    await cart.waitFor();
    await checkPage("root");
    await cart.click();
    for (const scope of [signals, region("Version")]) await seeVersion(scope, update);
    await checkPage("observed");
    await signals.getByRole("link", { name: update.slice(0, 7), exact: true }).click();
    await page.getByRole("region", { name: /cart/ }).waitFor();
    await checkWords();
  });

  await step("the applications of a commit can be filtered", async () => {
    await open(`commits/${first}?q=reconciliation`);
    await page.getByRole("status").getByText(/^1 of \d+$/).waitFor();
    // The page shows no deployment time, because the revert commit needed no rollout.
    await see(page, /^included in \w{7}\s*$/);
    assert.equal(await page.locator("p", { hasText: "included in" }).locator("time").count(), 0);
    await checkPage("commit-filtered");
  });

  await step("a user who may not read the repository gets no link to its host", async () => {
    await page.route("**/gitrepositories/apps", (route) => route.fulfill({ status: 403, json: { code: 403 } }));
    const refused = page.waitForResponse("**/gitrepositories/apps");
    await open(`releases/${NS}/${NAME}?tab=history`);
    await refused;
    await region("History").getByRole("link", { name: second.slice(0, 7) }).first().waitFor();
    assert.equal(await page.locator(".host-link").count(), 0);
  });
});
