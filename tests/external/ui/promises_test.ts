/**
 * Tests the confirmation dialogs in Chromium. Each dialog announces the effects of an action. They must agree with the
 * output of the CLI's `--dry-run`, and with what then happens on the cluster.
 */
import assert from "node:assert/strict";
import type { Route } from "playwright-core";
import { formatMessage } from "../../../apiserver/ui/app/pages/common/format.ts";
import { configMap } from "../../harness/manifests.ts";
import { NS, startSystem } from "../../harness/system.ts";
import { checkPromises, convoy } from "../../support/actions/promises.ts";
import { startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, confirm, preview, reviewUntil, see } from "../../support/ui/pages.ts";

Deno.test("a dialog promises what the dry run does, and what the cluster then does", async (t) => {
  await using system = await startSystem();
  await using browser = await startBrowser();
  const page = await browser.open(await adminKubeconfig(system));
  const dialog = page.getByRole("dialog");
  const answer = dialog.getByRole("region", { name: "What will happen", includeHidden: true });
  await checkPromises(t, system, async (name, { target, command, button }) => {
    const dryRun = await convoy(system, `${command.replace("NAME", name)} --dry-run`);
    await page.goto(new URL(`/ui/${target === "Release" ? "releases" : "releasesets"}/${NS}/${name}`, page.url()).href);
    const scope = target === "Step" ? page.getByRole("group", { name: "step 1" }) : page;
    await scope.getByRole("button", { name: button, exact: true }).first().press("Enter");
    await answer.and(page.locator("[aria-busy=false]")).waitFor({ state: "attached" });
    await reviewUntil(page, dialog.getByRole("button", { name: button, exact: true, disabled: false }));
    await dialog.getByText("Loading").first().waitFor({ state: "detached" });
    const printed = [...dryRun.matchAll(/^(?:warning|note): (.*)/gm)].map(([, text]) =>
      formatMessage(text!).toLowerCase()
    );
    const shown = (await answer.locator(".message").allTextContents()).map((text) => text.toLowerCase());
    // Ignore the note that says how the CLI computed its own diff, because the dialog has no such note.
    assert.deepEqual(shown, printed.filter((text) => !text.includes("comparing the renders instead")));
    const promise = await dialog.innerText();
    await confirm(page, button);
    return promise;
  });
});

Deno.test("a dialog neither blocks a rollback, nor pretends to cancel it, nor opens for a viewer", async () => {
  await using system = await startSystem();
  await using browser = await startBrowser();
  await system.repository.commit({ "web/all.yaml": configMap("web", { version: "1" }, NS) });
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  await system.repository.commit({ "web/all.yaml": configMap("web", { version: "2" }, NS) });
  await system.until("web", ({ status }) => status?.history?.[1]?.result === "Succeeded", "version 2");
  const page = await browser.open(await adminKubeconfig(system), `/ui/releases/${NS}/web`);
  const dialog = page.getByRole("dialog");
  const link = new URL(`/ui/releases/${NS}/web?action=sync/Sync`, page.url()).href;

  const sent = Promise.withResolvers<Route>();
  await page.route(/\/web\/(lifecycle|pin)/, (route) => {
    if (!route.request().url().includes("dryRun")) sent.resolve(route);
  });
  await preview(page, "Roll back", "Loading");
  await dialog.getByRole("button", { name: "Roll back" }).click({ timeout: 10_000 });
  const request = await sent.promise;
  await dialog.getByRole("button", { name: "Cancel", disabled: true }).waitFor();
  for (let i = 0; i < 2; i++) await page.keyboard.press("Escape");
  assert.ok(await dialog.isVisible());
  await request.continue();
  await see(page, "Requested: Roll back");

  await page.goto(link);
  await dialog.waitFor();
  await page.route("**/selfsubjectaccessreviews", (route) => {
    const { verb } = route.request().postDataJSON().spec.resourceAttributes;
    return route.fulfill({ json: { status: { allowed: ["get", "list", "watch"].includes(verb) } } });
  });
  await page.goto(link);
  await page.waitForURL((url) => !url.searchParams.has("action"));
  // The page could still open the dialog when its permission check returns. Load the Events tab first, to give that
  // check time to finish.
  await page.getByRole("navigation", { name: "Sections" }).getByRole("link", { name: "Events" }).click();
  await page.getByRole("region", { name: "Events" }).waitFor();
  assert.equal(await dialog.count(), 0);
});
