/** Shows a root Release and a set that waits for approval on the Fleet, Sources and History pages. */
import assert from "node:assert/strict";
import { API_VERSION, GIT_REPOSITORIES } from "../../../shared/api/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, startSystem } from "../../harness/system.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, confirm, openSection, openTab, see } from "../../support/ui/pages.ts";

const WAIT = /^Step 2 \(production\) waits for approval of \w{7} "Configure the shop"/;

Deno.test("the overviews name the waiting revision, follow the order of promotion and omit internal objects", async () => {
  await using system = await startSystem({ clusters: ["prod", "staging"] });
  await using browser = await startBrowser();
  const commit = (approval: string) =>
    system.repository.commit({
      "web/map.yaml": configMap("web", { approval }, NS),
      "hub/web.yaml": JSON.stringify({
        apiVersion: API_VERSION,
        kind: "ReleaseSet",
        metadata: { name: "web" },
        spec: {
          clusters: { selector: {} },
          template: { spec: { source: { git: { repository: "apps", path: "web" } } } },
          strategy: { steps: [{ clusters: { names: ["staging"] } }, { name: "production", approval }] },
        },
      }),
    }, "Configure the shop");
  const convoy = async (line: string) => {
    const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
    assert.equal(code, 0, err);
    return out;
  };
  await commit("None");
  await system.addRepository();
  await convoy(`bootstrap --git ${system.repository.url} --branch main --path hub -n ${NS}`);
  await commit("Required");

  const page = await browser.open(await adminKubeconfig(system));
  await page.setViewportSize({ width: 1400, height: 800 });
  await see(page, WAIT);
  await see(page, "3 Releases on 2 clusters");
  const columns = await page.locator("thead a").allInnerTexts();
  assert.deepEqual(columns.map((text) => text.trim()), ["staging", "prod"]);
  await page.getByRole("group", { name: "Root Releases" }).getByRole("link", { name: "fleet" }).waitFor();
  assert.doesNotMatch(await page.locator("main").innerText(), /convoy approve|POST/);
  await checkAccessibility(page, "fleet-approval");
  await page.getByRole("link", { name: "Review" }).click();
  await page.getByRole("dialog").getByText("Approves step 2 (production)").waitFor();
  await page.keyboard.press("Escape");
  await page.getByText(WAIT).getByRole("button", { name: "Review" }).waitFor();
  const untilRows = (names: RegExp) => page.locator("tbody").filter({ hasText: names }).waitFor();
  await openTab(page, "Releases");
  await untilRows(/^web-staging.*web-prod/);
  await openSection(page, "Clusters");
  await untilRows(/^staging.*prod/);

  await openSection(page, "Sources");
  await see(page, "1 of 1");
  const { items } = await system.client.list(GIT_REPOSITORIES, { namespace: NS });
  assert.ok(items.length > 1);
  assert.match(await convoy("get gitrepositories"), /^NAME.*\napps .*$/);
  assert.match(await convoy("get gitrepositories -l convoy.kumodo.io/release-set"), /^NAME.*\n\S+ .*\n\S+ /);

  await openSection(page, "Fleet");
  await page.getByRole("link", { name: "web-staging:" }).click();
  await openTab(page, "History");
  const { width } = (await page.getByText("test", { exact: true }).first().boundingBox())!;
  assert.ok(width >= 160, `the author has ${width} px`);
  await checkAccessibility(page, "release-history-author");
  await page.getByRole("link", { name: "apps", exact: true }).click();
  await openTab(page, "Releases");
  await untilRows(/Convoy itself.*web-staging.*web-prod/);

  await openSection(page, "Fleet");
  for (
    const [command, label] of [["pause releaseset/web", "Unpause"], ["pin releaseset/web --step 2", "Unpin"]] as const
  ) {
    await convoy(command);
    await page.getByRole("link", { name: label }).click();
    await confirm(page, label);
    await openSection(page, "Fleet");
    await see(page, WAIT);
  }
});
