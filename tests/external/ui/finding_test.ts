/** Tests sorting, filtering and searching of 300 applications with long names, as a user with read-only access. */
import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import { withServer } from "../../support/apiserver/server.ts";
import { eventually } from "../../support/base/mod.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { addTenant, putRelease } from "../../support/ui/fleet.ts";

const namespace = "shop";
const name = (index: number) => `customer-loyalty-and-retention-reporting-service-${index}`;

Deno.test("a viewer sorts, filters and searches 300 applications", (t) =>
  withServer({}, async (server, as) => {
    const admin = await as("admin", "system:masters");
    await addTenant(admin, namespace, "ann");
    await Promise.all(Array.from({ length: 300 }, async (_, i) => {
      const cluster = i % 2 ? "west" : "east";
      const running = { renderRef: "sha256-1", images: [`example.com/${i === 41 ? "ledger" : "shop"}:1.${i % 12}`] };
      const failures = i === 200 ? { Healthy: "It crashed" } : {};
      await putRelease(admin, name(i), cluster, failures, namespace, { status: { versions: { running } } });
      const body = { metadata: { labels: { team: `team-${i % 100}`, ...i < 10 && { tier: "gold" } } } };
      await admin.patch(RELEASES, { namespace, name: `${name(i)}-${cluster}` }, { type: "merge", body });
    }));
    await using browser = await startBrowser();
    const page = await browser.open(await server.kubeconfigFor("ann", []), `/ui/?namespace=${namespace}&view=list`);
    const expectFirst = (...numbers: number[]) =>
      eventually(async () => {
        const names = await page.locator("tbody tr :is(td, th):first-child a").allInnerTexts();
        assert.deepEqual(names.slice(0, numbers.length).map((text) => Number(/\d+/.exec(text)![0])), numbers);
        return true;
      }, { timeout: 30_000, every: 50 });
    const sortBy = (title: string) =>
      page.getByRole("columnheader").getByRole("button", { name: title }).press("Enter");

    await t.step("a column sorts both ways, and then returns to problems first", async () => {
      await expectFirst(200);
      await sortBy("Release");
      await expectFirst(0, 1, 2, 3);
      await sortBy("Release");
      await page.reload();
      await expectFirst(299, 298);
      await page.locator("th[aria-sort=descending]").getByText("Release").waitFor();
      await checkAccessibility(page, "finding-list");
      await sortBy("Release");
      await expectFirst(200);
      await sortBy("Release");
    });

    await t.step("Back and a reload return to the same rows", async () => {
      const list = page.getByRole("region", { name: "Releases" });
      const link = page.getByRole("link", { name: `${name(155)}-west` });
      await list.evaluate((element) => element.scrollTo(0, 6000));
      await link.click();
      await page.getByRole("heading", { name: `${name(155)}-west` }).waitFor();
      await page.goBack();
      await link.waitFor();
      await page.reload();
      await link.waitFor();
      assert.equal(await list.evaluate((element) => element.scrollTop), 6000);
    });

    await t.step("clusters, labels and selectors filter together", async () => {
      await page.getByLabel("Filter by cluster").selectOption("west");
      await page.getByLabel("Filter by label").selectOption("tier=gold");
      await expectFirst(1, 3, 5, 7, 9);
      await page.getByRole("searchbox").fill("team in (team-3, team-7,team-9),team!=team-7");
      await page.reload();
      await expectFirst(3, 9);
      await page.getByText("2 Releases on 1 cluster").waitFor();
      await page.getByRole("searchbox").fill("!tier");
      await page.getByRole("link", { name: "Clear the filters" }).click();
      await page.getByRole("button", { name: "Grid" }).click();
      await sortBy("Application");
      await expectFirst(0, 1, 2);
    });

    await t.step("the keyboard finds an image and an application from any page", async () => {
      await page.getByRole("link", { name: "Clusters" }).click();
      await page.getByText("No Clusters").waitFor();
      await page.keyboard.press("Control+k");
      await page.keyboard.type("ledger");
      await page.getByRole("option", { name: /^Image example.com\/ledger:1.5 1 Release/ }).waitFor();
      await checkAccessibility(page, "finding-search");
      await page.keyboard.press("ArrowDown");
      await page.keyboard.press("Enter");
      await expectFirst(41);
      await page.setViewportSize({ width: 390, height: 844 });
      await checkAccessibility(page, "finding-phone");
      await page.getByRole("button", { name: "Search" }).click();
      await page.keyboard.type("service-29 east");
      await page.getByRole("option", { name: `Application ${name(290)}`, selected: true }).waitFor();
      await checkAccessibility(page, "finding-search-phone");
      assert.ok(await page.evaluate("document.documentElement.scrollWidth <= 390"));
      await page.keyboard.press("Enter");
      await page.getByRole("heading", { name: `${name(290)}-east` }).waitFor();
    });
  }));
