import assert from "node:assert/strict";
import { startLoopbackUi } from "../../../apiserver/ui/mod.ts";
import { RELEASES } from "../../../shared/api/mod.ts";
import { kubeconfigTransport, type Transport } from "../../../shared/kube/client/mod.ts";
import { withServer } from "../../support/apiserver/server.ts";
import { FakeClock } from "../../support/base/fake_clock.ts";
import { checkAccessibility, type Page, startBrowser } from "../../support/ui/browser.ts";
import { addTenant, putRelease } from "../../support/ui/fleet.ts";

const TIME = "2026-01-01T00:00:00Z";

const cell = (page: Page, label: string) => page.getByRole("link", { name: label });

Deno.test("the Fleet page", (t) =>
  withServer({}, async (server, as) => {
    await using browser = await startBrowser();
    const admin = await as("admin", "system:masters");
    const page = await browser.open(await server.adminKubeconfig());

    await t.step("starts empty, without the token in the address", async () => {
      await page.getByText("No Releases yet").waitFor();
      assert.equal(new URL(page.url()).hash, "");
      await checkAccessibility(page, "fleet-empty");
    });

    await t.step("shows changes with problems first, and their causes as text", async () => {
      for (const app of ["api", "cart", "web"]) for (const c of ["east", "west"]) await putRelease(admin, app, c);
      await putRelease(admin, "cart", "east", { InSync: "Deployment cart differs" });
      await putRelease(admin, "web", "west", { Healthy: "<img src=x> crashed" });
      await cell(page, "web-west: Apply True, Sync True, Health False, Rollout True").waitFor();
      assert.deepEqual(await page.locator("tbody th a").allInnerTexts(), ["web", "cart", "api"]);
      assert.match(await page.locator("thead a").first().innerText(), /east/);
      await page.getByText("<img src=x> crashed").waitFor();
      await checkAccessibility(page, "fleet");
    });

    await t.step("shows the first cluster's cell on a phone without scrolling sideways", async () => {
      await page.setViewportSize({ width: 390, height: 844 });
      const { x, width } = (await cell(page, "web-east:").boundingBox())!;
      await page.setViewportSize({ width: 1440, height: 900 });
      assert.ok(x + width <= 390, `the cell ends at ${x + width} px`);
    });

    await t.step("is usable by keyboard, and keeps its filters in the URL", async () => {
      await cell(page, "web-west:").focus();
      await page.keyboard.press("ArrowDown");
      await page.keyboard.press("ArrowLeft");
      assert.match((await page.locator(":focus").getAttribute("aria-label"))!, /^cart-east:/);
      await page.keyboard.type("/east");
      await page.getByRole("button", { name: "1 Drifted" }).press("Enter");
      await page.getByRole("button", { name: "List" }).press("Enter");
      assert.equal(new URL(page.url()).search, "?q=east&state=drifted&view=list");
      await page.reload();
      await page.locator("tbody tr").waitFor();
      assert.deepEqual(await page.locator("tbody a").allInnerTexts(), ["cart-east"]);
      await checkAccessibility(page, "fleet-list");
      await admin.delete(RELEASES, { namespace: "default", name: "cart-east" });
      await page.getByRole("link", { name: "Clear the filters" }).click();
      await page.getByText("5 Releases on 2 clusters").waitFor();
    });

    await t.step("shows and searches the running versions, and a failed one apart from them", async () => {
      const version = (tag: string): object => ({
        renderRef: `sha256-${tag}`,
        chart: { name: "shop", version: "0.4.0" },
        images: ["example.com/proxy:7", `example.com/shop:${tag}`],
      });
      const history = [{ renderRef: "sha256-1.3", revision: "v3", result: "Failed", startedAt: TIME }];
      const status = { versions: { running: version("1.1"), rollout: version("1.3") }, history };
      await putRelease(admin, "shop", "east", {}, "default", { status: { versions: { running: version("1.2") } } });
      await putRelease(admin, "shop", "west", { RolloutSucceeded: "shop crashed" }, "default", { status });
      await page.getByRole("button", { name: "Grid" }).click();
      await cell(page, "shop-west:").locator("s").getByText("shop:1.3").waitFor();
      assert.deepEqual(await page.locator("td .version").allInnerTexts(), ["shop:1.2", "shop:1.1"]);
      await checkAccessibility(page, "fleet-versions");
      await page.getByRole("searchbox").fill("shop-0.4 example.com/shop:1.2");
      await cell(page, "shop-west:").waitFor({ state: "detached" });
      assert.equal(await page.locator("td a").count(), 1);
      await page.getByRole("searchbox").fill("");

      // 30 clusters fit, and adjacent cells with one version share a label.
      const running = { status: { versions: { running: version("1.2") } } };
      for (let i = 1; i <= 28; i++) await putRelease(admin, "shop", `prod-${i}`, {}, "default", running);
      const { x, width } = (await cell(page, "shop-prod-28: Apply True").boundingBox())!;
      assert.ok(x + width <= 1440, `the last cell ends at ${x + width} px`);
      assert.deepEqual(await page.locator("td .version").allInnerTexts(), ["shop:1.2", "shop:1.1"]);
      await checkAccessibility(page, "fleet-dense");

      // A failure must not be out of sight once the grid scrolls.
      for (let i = 29; i <= 32; i++) await putRelease(admin, "shop", `prod-${i}`, {}, "default", running);
      await page.locator("thead a").first().getByText("west").waitFor();
    });

    await t.step("remembers the theme", async () => {
      await page.getByRole("button", { name: "Theme" }).click();
      await page.reload();
      await page.locator("html[data-theme=dark] main").waitFor();
    });
  }));

Deno.test("a user with access to one namespace chooses it and sees stale signals", () => {
  const clock = new FakeClock();
  return withServer({ monitorObserver: true, clock }, async (server, as) => {
    const admin = await as("admin", "system:masters");
    await addTenant(admin, "shop", "ann");
    await putRelease(admin, "web", "east", {}, "shop");
    await using browser = await startBrowser();
    const page = await browser.open(await server.kubeconfigFor("ann", []));
    await page.getByText("You do not have access").waitFor();
    await checkAccessibility(page, "fleet-forbidden");
    await page.getByLabel("Namespace").fill("shop");
    await page.keyboard.press("Enter");
    await cell(page, "web-east: Apply True, Sync True, Health True").waitFor();
    assert.equal(new URL(page.url()).search, "?namespace=shop");

    await clock.advance(120_000);
    await cell(page, "web-east: Apply Stale, Sync Stale, Health Stale, Rollout Stale").waitFor();
    await page.getByText("Healthy is stale:").waitFor();
    await page.getByRole("button", { name: "0 Ready" }).waitFor();
    await checkAccessibility(page, "fleet-stale");
  });
});

Deno.test("watches recover from an outage and from 410, and work in more than six tabs", () =>
  withServer({}, async (server, as) => {
    const admin = await as("admin", "system:masters");
    await putRelease(admin, "web", "east");
    const real = kubeconfigTransport(await server.adminKubeconfig(), { label: "test" });
    let outage = new AbortController();
    let expired = 0;
    const transport: Transport = {
      close: () => real.close(),
      async request(request) {
        outage.signal.throwIfAborted();
        if (request.path.includes("/releases?watch=") && expired++ === 0) {
          await putRelease(admin, "api", "east");
          const lines = ['{"type":"ERROR","object":{"metadata":{},"code":410,"message":"too old"}}'];
          return { status: 200, headers: {}, text: async () => "", lines: () => ReadableStream.from(lines) };
        }
        return await real.request({ ...request, signal: AbortSignal.any([request.signal!, outage.signal]) });
      },
    };
    const ui = startLoopbackUi({ transport });
    try {
      await using browser = await startBrowser();
      const page = await browser.newPage();
      await page.goto(ui.url);
      await cell(page, "api-east:").waitFor();

      outage.abort();
      await page.getByRole("alert").getByText("Disconnected").waitFor();
      await cell(page, "web-east:").waitFor();
      await checkAccessibility(page, "fleet-disconnected");
      await putRelease(admin, "cart", "east");
      outage = new AbortController();
      await cell(page, "cart-east:").waitFor();
      // The page's lists reconnect independently.
      await page.getByRole("alert").waitFor({ state: "detached" });

      // The new tabs get the token from the first one.
      for (let i = 0; i < 6; i++) await (await page.context().newPage()).goto(page.url());
      await putRelease(admin, "db", "east");
      for (const tab of page.context().pages()) await cell(tab, "db-east:").waitFor();
      await page.getByRole("button", { name: "Sign out" }).click();
      await page.context().pages()[1]!.getByText("Open the link that").waitFor();
    } finally {
      await ui.close();
      transport.close();
    }
  }));

Deno.test("a hung server shows as disconnected, although its sockets never close", () =>
  withServer({}, async (server, as) => {
    const admin = await as("admin", "system:masters");
    await putRelease(admin, "web", "east");
    await using browser = await startBrowser();
    const page = await browser.open(await server.adminKubeconfig());
    await cell(page, "web-east:").waitFor();
    await page.clock.install();
    await page.routeWebSocket(/watch=/, (socket) => socket.onClose(() => {}));
    await page.reload();
    await cell(page, "web-east:").waitFor();

    const resumed = Promise.withResolvers<void>();
    await page.route("**/apis/**", (route) => resumed.promise.then(() => route.continue()));
    await page.clock.fastForward(13_000);
    await page.getByRole("alert").getByText("Disconnected").waitFor();
    await putRelease(admin, "api", "east");
    resumed.resolve();
    await cell(page, "api-east:").waitFor();
  }));
