/** A failure below a generating root appears once, with its whole cause and the commit that introduced it. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASES } from "../../../shared/api/mod.ts";
import { GENERATING_ROOT, tag } from "../../features/reporting/generating_root.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, startSystem } from "../../harness/system.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig } from "../../support/ui/pages.ts";

Deno.test("the Fleet page and the Release's page show a failure once", async (t) => {
  await using system = await startSystem({ clusters: ["c1"] });
  await using browser = await startBrowser();
  const convoy = async (line: string): Promise<void> => {
    const { code, err } = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
    assert.equal(code, 0, err);
  };
  await system.repository.commit({ ...GENERATING_ROOT, "empty/README.md": "" } as Record<string, string>);
  await system.addRepository();
  // This only creates the ServiceAccount. The root is on a cluster, so the page counts it as an application.
  await convoy(`bootstrap first --git ${system.repository.url} --branch main --path empty -n ${NS} --no-wait`);
  await system.client.delete(RELEASES, { namespace: NS, name: "first" });
  await system.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name: "root", namespace: NS },
    spec: { cluster: { name: "c1" }, hub: {}, source: { git: { repository: "apps", path: "hub" } } },
  });
  await convoy("wait root");
  const page = await browser.open(await adminKubeconfig(system));
  const causes = page.getByRole("list", { name: "Needs attention" }).getByRole("listitem");
  const push = async (files: object, subject: string): Promise<void> => {
    await system.repository.commit(files as Record<string, string>, subject);
    await convoy("sync gitrepo/apps");
  };

  await t.step("rejected objects", async () => {
    await push(tag("cart", { jobs: "No_name" }), "Rename the jobs");
    await causes.getByText("Rename the jobs").waitFor();
    await push(tag("pay", { tag: 2 }), "Update pay");
    await convoy("wait pay");
    await page.getByRole("link", { name: /^root:.*Child failing/ }).waitFor();
    assert.equal(await page.locator("tbody th").getByText("Failing", { exact: true }).count(), 1);
    await causes.nth(1).waitFor({ state: "detached" });
    await causes.getByText(/No_name-a, CronJob \S+No_name-b: metadata.name: .* regex used .*"Rename the jobs" by test$/)
      .waitFor();
    await page.getByRole("button", { name: "1 Failing" }).waitFor();
    await checkAccessibility(page, "failure-fleet");

    await page.getByRole("button", { name: "List" }).click();
    await page.getByRole("cell", { name: "Child failing" }).waitFor();
    await page.getByRole("button", { name: "1 Failing" }).click();
    await page.getByRole("cell", { name: "root", exact: true }).waitFor({ state: "detached" });
    await page.getByRole("button", { name: "1 Failing" }).click();

    await causes.getByRole("link", { name: "cart", exact: true }).click();
    await page.getByRole("link", { name: "CronJob default/cart-No_name-b" }).waitFor();
    await page.getByText(/It has failed since \w{7} "Rename the jobs" by test/).waitFor();
    await checkAccessibility(page, "failure-release");
    // The page shows Progressing while the objects are tried again, so the text must be read together with the failure.
    const text = await page.locator("main", { hasText: "It has failed since" }).innerText();
    assert.equal(text.match(/must consist of/g)?.length, 1, text);
    assert.doesNotMatch(text, /cart-job-a|is not deployed|Update pay/);
    await page.goBack();
  });

  await t.step("a removal that awaits confirmation", async () => {
    await push(tag("cart", {}), "Restore the jobs");
    await causes.first().waitFor({ state: "detached" });
    await push({ "hub/tags/pay": null }, "Remove pay");
    await causes.getByText(/confirmation since \w{7} "Remove pay" by test. Waiting for it: pay$/).waitFor();
    await causes.nth(1).waitFor({ state: "detached" });
    await checkAccessibility(page, "failure-removal");
  });
});
