/** Reviews a real plan of 200 objects in Chromium. */
import assert from "node:assert/strict";
import { GROUP, type Plan, PLANS } from "../../../shared/api/mod.ts";
import { parseYaml, toYaml } from "../../../shared/base/yaml/mod.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { CONFIG_MAPS, NS, startSystem, targetResource } from "../../harness/system.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, confirm, preview, see } from "../../support/ui/pages.ts";

const RBAC = "rbac.authorization.k8s.io";
/** The names have 60 characters, and differ only at their end. */
const toName = (word: string, i: number): string =>
  `${word}-of-the-checkout-service-for-customers-in-europe-and-elsewhere`.slice(0, 56) +
  `x${1000 + i}`.replace("1", "");
const repeat = (length: number, create: (i: number) => string): string[] => Array.from({ length }, (_, i) => create(i));

/** Version 2 changes 40 images and 140 ConfigMaps, deletes 12 and adds 8. */
function createFiles(version: number): Record<string, string> {
  const constant = Object.fromEntries(repeat(12, (i) => `key-${i}`).map((key) => [key, "same"]));
  const manifests = [
    ...repeat(
      40,
      (i) => deployment(toName("worker", i), { namespace: NS, replicas: 0, image: `ghcr.io/acme/w${i}:${version}` }),
    ),
    ...repeat(
      140,
      (i) => configMap(toName("settings", i), { ...constant, url: `https://v${version}.example.com/p${i}x` }, NS),
    ),
    // These ConfigMaps have no namespace, as in many charts, so they get the Release's target namespace.
    ...repeat(version === 1 ? 12 : 0, (i) => configMap(toName("old", i), {}, NS).replace(`, namespace: ${NS}`, "")),
    ...repeat(version === 2 ? 8 : 0, (i) => configMap(toName("new", i), { a: "b" }, NS)),
  ];
  return { "shop/all.yaml": manifests.join("---\n") };
}

Deno.test("a plan of 200 objects is searched, filtered, restored from its address and planned again", async () => {
  await using system = await startSystem();
  await system.repository.commit(createFiles(1));
  await system.addRepository();
  await system.addRelease("shop");
  await system.untilRolledOut("shop");
  const { plan } = await planChange(system, createFiles(2));
  const path = `/ui/plans/${NS}/${plan.metadata.name}`;
  const kubeconfig = await adminKubeconfig(system);
  await using browser = await startBrowser();
  const page = await browser.open(kubeconfig, path);
  const list = page.getByRole("group", { name: "Diff of shop on c1" });
  const button = (name: string | RegExp) => list.getByRole("button", { name, exact: true });
  const objects = list.locator("[aria-expanded]");

  // The page lists all 12 deletions and all 40 image changes, and its filter buttons show the right counts.
  await see(page, /1 Release changes: 12 deletions/);
  const headings = await page.getByRole("heading", { level: 2 }).allTextContents();
  assert.deepEqual(headings.slice(1, 3), ["Objects that are deleted", "Images"]);
  assert.equal(await page.getByRole("region", { name: "Objects that are deleted" }).locator("code").count(), 12);
  assert.equal(await page.getByRole("region", { name: "Images" }).getByText(/acme\/w\d+:1 -> /).count(), 40);
  assert.deepEqual(
    await list.getByRole("group", { name: "Kind of change" }).getByRole("button").allTextContents(),
    ["200 objects", "12 deleted", "180 changed", "8 added"],
  );
  assert.equal((await objects.allTextContents()).findIndex((text) => !text.startsWith("Deleted")), 12);
  await checkAccessibility(page, "review-top");
  await page.getByRole("button", { name: "Go to 200 objects" }).press("Enter");
  while (await objects.count() < 200) await objects.last().scrollIntoViewIfNeeded();

  await button("12 deleted").press("Enter");
  await see(page, "12 of 200 objects");
  await list.getByText(`-   name: ${toName("old", 0)}`).waitFor();
  await button("Collapse all").press("Enter");
  await button("Expand all").waitFor();
  assert.equal(await list.getByRole("table").count(), 0);
  await button("180 changed").click();
  await list.getByRole("searchbox").fill("no such line");
  await button("Show all objects").click();

  // The search matches the lines of a diff, not only the names of objects.
  await button("180 changed").click();
  await list.getByRole("searchbox").fill("example.com/p139x");
  await see(page, "1 of 200 objects");
  await button(new RegExp(toName("settings", 139))).press("Enter");
  const changed = list.getByRole("row").filter({ hasText: "url:" });
  await changed.waitFor();
  assert.deepEqual(await changed.locator("mark").allTextContents(), ["v1", "v2"]);
  await list.getByText(/\d+ unchanged lines/).waitFor();
  await checkAccessibility(page, "review-side-by-side");
  await button("Unified").click();
  await changed.nth(1).waitFor();
  await page.reload();
  await see(page, "1 of 200 objects");
  await changed.nth(1).waitFor();
  assert.equal(await button("180 changed").getAttribute("aria-pressed"), "true");

  // On a phone, the page falls back to the unified diff, because two columns do not fit.
  await button("Side by side").click();
  await changed.nth(1).waitFor({ state: "detached" });
  await page.setViewportSize({ width: 390, height: 844 });
  await changed.nth(1).scrollIntoViewIfNeeded();
  assert.equal(await page.locator("main").evaluate((main) => main.scrollWidth - main.clientWidth), 0);
  await checkAccessibility(page, "review-phone");
  await page.setViewportSize({ width: 1440, height: 900 });

  await preview(page, "Plan again", "Makes a new plan for change");
  await confirm(page, "Plan again");
  await page.waitForURL((url) => url.pathname !== path);
  await button("200 objects").waitFor();
  const plans = (await system.client.list<Plan>(PLANS, { namespace: NS })).items;
  assert.deepEqual(plans.map(({ spec }) => [spec.source.name, spec.ref]), [["apps", "change"], ["apps", "change"]]);
  const cluster = await system.sim.cluster("c1").client();
  try {
    await cluster.get(CONFIG_MAPS, { namespace: NS, name: toName("old", 11) });
  } finally {
    cluster.close();
  }

  // A user with read-only access sees the same diff, but no "Plan again" button.
  const [header, metadata] = [{ apiVersion: `${RBAC}/v1` }, { name: "reviewer", namespace: NS }];
  const rules = [{ apiGroups: [GROUP], resources: ["*"], verbs: ["get", "list", "watch"] }];
  await system.apply(targetResource(RBAC, "v1", "roles", "Role"), { ...header, kind: "Role", metadata, rules });
  await system.apply(targetResource(RBAC, "v1", "rolebindings", "RoleBinding"), {
    ...header,
    kind: "RoleBinding",
    metadata,
    roleRef: { apiGroup: RBAC, kind: "Role", name: "reviewer" },
    subjects: [{ apiGroup: RBAC, kind: "User", name: "ann" }],
  });
  const config = parseYaml(kubeconfig).value as { users: { user: { as?: string } }[] };
  config.users[0]!.user.as = "ann";
  const viewer = await browser.open(toYaml(config), `${path}?diff-change=Added`);
  await see(viewer, "8 of 200 objects");
  await see(viewer, "+   a: b");
  assert.equal(await viewer.getByRole("button", { name: "Plan again" }).count(), 0);
});
