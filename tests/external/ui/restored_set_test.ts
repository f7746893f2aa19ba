/** Tests in Chromium what the page of a restored ReleaseSet says about its previews and its history. */
import { API_VERSION, HISTORY_GAP_AFTER, RELEASE_SETS, RELEASES, RESTORED } from "../../../shared/api/mod.ts";
import { deployment, namespace } from "../../harness/manifests.ts";
import { NS, startSystem } from "../../harness/system.ts";
import { startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, confirm, openTab, see } from "../../support/ui/pages.ts";

Deno.test("a restored ReleaseSet shows the gap in its history, and that a review starts from the backup", async () => {
  await using system = await startSystem({ clusters: ["c1"] });
  await using browser = await startBrowser();
  const commit = (image: string): Promise<string> =>
    system.repository.commit({ "shop/all.yaml": `${namespace()}---\n${deployment("web", { image })}` }, image);
  await commit("img:1");
  await system.addRepository();
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { name: "shop", namespace: NS, annotations: { [HISTORY_GAP_AFTER]: "2999-01-01T00:00:00Z" } },
    spec: {
      clusters: { names: ["c1"] },
      template: { spec: { source: { git: { repository: "apps", path: "shop" } } } },
      strategy: { steps: [{ name: "prod", approval: "Required" }] },
    },
  });
  const page = await browser.open(await adminKubeconfig(system), "/ui/releasesets");
  await page.getByRole("link", { name: "shop" }).click();
  const approve = page.getByRole("button", { name: "Approve", exact: true }).first();
  await approve.click();
  await confirm(page, "Approve");
  await system.untilRolledOut("shop-c1");
  await openTab(page, "History");
  await see(page, /the history has a gap after/);

  // A paused Release does not catch up, so it stays in its restored state.
  const body = { metadata: { annotations: { [RESTORED]: '{"revision":0}' } }, spec: { suspend: true } };
  await system.client.patch(RELEASES, { namespace: NS, name: "shop-c1" }, { type: "merge", body });
  await commit("img:2");
  await openTab(page, "Overview");
  await approve.click();
  await see(page, "The preview is incomplete");
  await see(page, /^Release shop-c1: the Release was restored from a backup/);
});
