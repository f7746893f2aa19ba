/** Shows a root Release and a set that waits for approval on the Fleet, Sources and History pages. */
import assert from "node:assert/strict";
import { API_VERSION, GIT_REPOSITORIES } from "../../../shared/api/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, startSystem } from "../../harness/system.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, openSection, openTab, preview, see } from "../../support/ui/pages.ts";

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
  await see(page, /^Revision .* waits for approval of step 2 \(production\)$/);
  await see(page, "3 Releases on 2 clusters");
  const columns = await page.locator("thead a").allInnerTexts();
  assert.deepEqual(columns.map((text) => text.trim()), ["staging", "prod", "Convoy itself"]);
  assert.doesNotMatch(await page.locator("main").innerText(), /convoy approve|POST/);
  await checkAccessibility(page, "fleet-approval");
  await page.getByRole("link", { name: "Review" }).click();
  await preview(page, "Approve", "Starts step 2 (production)");
  await page.keyboard.press("Escape");

  await openSection(page, "Sources");
  await see(page, "1 of 1");
  const { items } = await system.client.list(GIT_REPOSITORIES, { namespace: NS });
  assert.ok(items.length > 1);
  assert.match(await convoy("get gitrepositories"), /^NAME.*\napps .*$/);
  assert.match(await convoy("get gitrepositories -l convoy.kumodo.io/release-set=web"), /^NAME.*\n\S+ .*\n\S+ /);

  await openSection(page, "Fleet");
  await page.getByRole("link", { name: "web-staging:" }).click();
  await openTab(page, "History");
  const { width } = (await page.getByText("test", { exact: true }).first().boundingBox())!;
  assert.ok(width >= 160, `the author has ${width} px`);
  await checkAccessibility(page, "release-history-author");
});
