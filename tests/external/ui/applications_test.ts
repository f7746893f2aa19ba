/** Answers a developer's questions in a company where several applications are broken or waiting. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, startSystem, targetResource } from "../../harness/system.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, openSection } from "../../support/ui/pages.ts";

const RBAC = "rbac.authorization.k8s.io";
const NAMES = ["cart", "search", "pay", "invoices", "mail", "ads", "auth", "blog", "docs"];
const image = (name: string, tag: string) => ({
  [`${name}/app.yaml`]: deployment(name, { image: `${name}:${tag}`, namespace: NS }),
});

Deno.test("a developer finds a commit, what it waits for, who broke another application, and the way back", async (t) => {
  await using system = await startSystem({ clusters: ["staging", "prod"] });
  await using browser = await startBrowser();
  const convoy = async (line: string) => {
    const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
    assert.equal(code, 0, err);
    return out;
  };
  const applySet = (name: string, approval: string) => {
    const steps = [{ name: "staging" }, { name: "prod", approval }].map((step) => ({
      ...step,
      soak: "1s",
      clusters: { names: [step.name] },
    }));
    return system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name, namespace: NS, labels: { team: NAMES.indexOf(name) < 2 ? "shop" : "other" } },
      spec: {
        clusters: { selector: {} },
        template: { spec: { source: { git: { repository: "apps", path: name } } } },
        strategy: { steps, onChange: "Queue", onFailure: name === "pay" ? "Rollback" : "Stop" },
      },
    });
  };
  await system.repository.commit(Object.assign({}, ...NAMES.map((name) => image(name, "1.0"))), "Add the applications");
  await system.addRepository();
  for (const name of NAMES) await applySet(name, "None");
  await convoy(`wait releaseset ${NAMES.join(" ")}`);
  for (const name of ["cart", "search"]) await applySet(name, "Required");
  await convoy("pause mail");
  system.cluster("prod").faults.set({ crash: [{ kind: "Deployment", name: "invoices" }] });
  const own = await system.repository.commit(
    { ...image("cart", "1.1"), ...image("docs", "1.1") },
    "Round <b>prices</b>",
  );
  await system.repository.commit(
    { "pay/kustomization.yaml": "resources: [missing.yaml]" },
    "Split the payment service",
  );
  await system.repository.commit({ ...image("search", "2.0"), "ads/app.yaml": "a: [" }, "Rank results");
  await system.repository.commit(image("cart", "1.2"), "Show coupons");
  const page = await browser.open(await adminKubeconfig(system));
  const causes = page.getByRole("list", { name: "Needs attention" }).getByRole("listitem");

  await t.step("the Fleet page lists six problems once each, above eight applications", async () => {
    for (const name of ["3 Failing", "2 Waiting", "1 Paused", "3 Ready"]) {
      await page.getByRole("button", { name }).waitFor();
    }
    await causes.filter({
      hasText: /^Rolled backpay.*was rolled back.*"Split the payment service" by test: .*missing.yaml/,
    }).waitFor();
    await causes.getByText("Waiting for approval", { exact: true }).nth(1).waitFor();
    await causes.nth(6).waitFor({ state: "detached" });
    await checkAccessibility(page, "applications");
    assert.deepEqual(
      (await causes.locator(".subject").allInnerTexts()).map((name) => name.replace("-prod", "")).sort(),
      [
        "ads",
        "cart",
        "invoices",
        "mail",
        "pay",
        "search",
      ],
    );
    const row = (await page.locator("tbody tr").nth(7).boundingBox())!;
    const grid = (await page.locator(".fleet").boundingBox())!;
    assert.ok(row.y + row.height <= Math.min(900, grid.y + grid.height), `the eighth row starts at ${row.y} px`);
  });

  await t.step("a set's label filters the whole page", async () => {
    await page.getByRole("searchbox").fill("team=shop");
    await page.reload();
    await page.getByText("2 applications, 4 Releases").waitFor();
    await page.getByRole("button", { name: "0 Failing" }).waitFor();
    assert.deepEqual(await causes.locator(".subject").allInnerTexts(), ["cart", "search"]);
  });

  await t.step("the list of sets has the same states", async () => {
    await openSection(page, "ReleaseSets");
    await page.getByRole("row", { name: /^invoices.* Failing .*prod/ }).waitFor();
    await checkAccessibility(page, "applications-sets");
    await openSection(page, "Fleet");
  });

  await t.step("the commit's page leads to its approval, and then to its rollback", async () => {
    await page.keyboard.press("Control+k");
    await page.keyboard.type("test prices");
    await page.getByRole("option", { name: `Commit ${own.slice(0, 7)} Round <b>prices</b> test` }).waitFor();
    await page.keyboard.press("Escape");
    await page.getByRole("searchbox").fill("split payment");
    await page.getByRole("list", { name: "Matching commits" }).getByText("Split the payment service").waitFor();
    await page.getByRole("searchbox").fill(own);
    await page.keyboard.press("Enter");
    const cart = page.getByRole("region", { name: "default/cart" });
    const dialog = page.getByRole("dialog");
    await page.getByText("Round <b>prices</b>").waitFor();
    await cart.getByText(/waits for approval of .*Show coupons/).waitFor();
    await cart.getByRole("listitem").filter({ hasText: /^prodnot deployed.*cart:1.0/ }).waitFor();
    await cart.getByRole("link", { name: "Review" }).waitFor();
    await checkAccessibility(page, "commit");
    await page.setViewportSize({ width: 390, height: 844 });
    await cart.getByRole("link", { name: "Review" }).click();
    await dialog.getByRole("list", { name: "Commits" }).filter({
      hasText: /^\w{7} Show coupons by test\w{7} Round <b>prices<.b> by test$/,
    }).waitFor();
    await dialog.getByText(/cart:1.2/).first().waitFor();
    await checkAccessibility(page, "approval-phone");
    await dialog.getByRole("button", { name: "Approve" }).click();
    await convoy("wait cart");
    await page.setViewportSize({ width: 1440, height: 900 });
    const prod = page.getByRole("group", { name: "step 2 (prod)" });
    await prod.getByText("cart:1.2").waitFor();
    await checkAccessibility(page, "applications-pipeline");
    await prod.getByRole("link").first().click();
    await cart.getByRole("listitem").filter({ hasText: /^proddeployed/ }).getByRole("link", { name: "Roll back" })
      .click();
    await dialog.getByText("Undoes 2 commits").waitFor();
    await dialog.getByText("+       - image: cart:1.0").waitFor();
    await checkAccessibility(page, "commit-rollback");
  });

  await t.step("a link to another team's namespace shows the reader's own applications", async () => {
    const metadata = { name: "ann", namespace: NS };
    await system.apply(targetResource(RBAC, "v1", "rolebindings", "RoleBinding"), {
      apiVersion: `${RBAC}/v1`,
      kind: "RoleBinding",
      metadata,
      roleRef: { apiGroup: RBAC, kind: "ClusterRole", name: "view" },
      subjects: [{ apiGroup: RBAC, kind: "User", name: "ann" }],
    });
    const kubeconfig = parseYaml(await adminKubeconfig(system)).value as { users: { user: object }[] };
    Object.assign(kubeconfig.users[0]!.user, { as: "ann" });
    const linked = await browser.open(JSON.stringify(kubeconfig), `/ui/commits/${own}?namespace=platform`);
    await linked.getByRole("region", { name: "default/cart" }).waitFor();
  });
});
