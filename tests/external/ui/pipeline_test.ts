/** Approves and rolls back a ReleaseSet with six steps in Chromium, starting from the page that lists ReleaseSets. */
import assert from "node:assert/strict";
import type { Locator } from "playwright-core";
import { API_VERSION, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { parseYaml, toYaml } from "../../../shared/base/yaml/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { DEPLOYMENTS, NS, startSystem, targetResource } from "../../harness/system.ts";
import { convoy } from "../../support/actions/promises.ts";
import { eventually } from "../../support/base/mod.ts";
import { checkAccessibility, type Page, startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, confirm, openTab, see } from "../../support/ui/pages.ts";

const RBAC = "rbac.authorization.k8s.io";
const APPROVER = "production.release.approvers@platform-engineering.example.com";
/** These names have 60 characters, and differ at their ends. */
const SET = "customer-facing-checkout-and-payment-orchestration-service-a";
const OTHER_SET = SET.replace(/a$/, "b");
const CANARY = "production-europe-west-frankfurt-payments-regulated-zone-001";
const PRODUCTION = ["p1", "p2", "p3", "p4", "p5", "p6"];
const STEP = "production-in-all-regions-that-serve-paying-customers-wave-2";
const SUBJECT = "Update all forty services to the release that accepts vouchers and gift cards";

function createManifests(tag: string): Record<string, string> {
  const containers = Array.from({ length: 40 }, (_, i) => `{name: c${i}, image: "service-${i}:${tag}"}`);
  const web = deployment("web").replace(/containers: .*\]/, `containers: [${containers}]`);
  return { "shop/all.yaml": `${namespace()}---\n${web}`, "other/map.yaml": configMap("other", {}, NS) };
}

/** Fails if a text is cut off, or is squeezed into a column too narrow to read. */
async function assertReadable(text: Locator): Promise<void> {
  const { hidden, width } = await text.evaluate((element) => {
    const cell = element.closest("td, .step-card")!;
    const hidden = Math.max(cell.scrollWidth - cell.clientWidth, cell.scrollHeight - cell.clientHeight);
    return { hidden, width: cell.clientWidth };
  });
  assert.ok(hidden <= 1 && width >= 160, `"${await text.innerText()}" has ${width} px, and ${hidden} px are hidden`);
}

async function checkBothWidths(page: Page, name: string): Promise<void> {
  await checkAccessibility(page, name);
  await page.setViewportSize({ width: 390, height: 844 });
  assert.equal(await page.locator("main").evaluate((main) => main.scrollWidth - main.clientWidth), 0);
  await checkAccessibility(page, `${name}-narrow`);
  await page.setViewportSize({ width: 1440, height: 900 });
}

Deno.test("an approver finds, approves and rolls back a step of a long pipeline, and a viewer follows it", async () => {
  await using system = await startSystem({ clusters: ["dev", CANARY, ...PRODUCTION] });
  await using browser = await startBrowser();
  const first = await system.repository.commit(createManifests("1"), "Open the shop");
  await system.addRepository();
  const applySet = (name: string, path: string, names: string[], steps?: object[]): Promise<unknown> =>
    system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name, namespace: NS },
      spec: {
        clusters: { names },
        template: { spec: { source: { git: { repository: "apps", path } } } },
        strategy: { maxUnavailable: "100%", steps },
      },
    });
  const step = (name: string, names: string[]): object => ({ name, clusters: { names } });
  await applySet(OTHER_SET, "other", ["dev"]);
  await applySet(SET, "shop", ["dev", CANARY, ...PRODUCTION], [
    ...["dev", "test", "qa", "staging"].map((name) => step(name, ["dev"])),
    step("canary", [CANARY]),
    { ...step(STEP, PRODUCTION), approval: "Required" },
  ]);
  const kubeconfig = await adminKubeconfig(system);
  async function openAs(name: string, role: string): Promise<Page> {
    await system.apply(targetResource(RBAC, "v1", "rolebindings", "RoleBinding"), {
      apiVersion: `${RBAC}/v1`,
      kind: "RoleBinding",
      metadata: { name: role, namespace: NS },
      roleRef: { apiGroup: RBAC, kind: "ClusterRole", name: role },
      subjects: [{ apiGroup: RBAC, kind: "User", name }],
    });
    const config = parseYaml(kubeconfig).value as { users: { user: { as?: string } }[] };
    config.users[0]!.user.as = name;
    return await browser.open(toYaml(config), `/ui/releasesets?namespace=${NS}`);
  }
  async function untilTag(clusters: string[], tag: string): Promise<void> {
    for (const cluster of clusters) {
      const client = await system.cluster(cluster).client();
      const read = (): Promise<unknown> => client.get(DEPLOYMENTS, { namespace: "apps", name: "web" }).catch(() => "");
      await eventually(async () => JSON.stringify(await read()).includes(`"service-39:${tag}"`), {
        timeout: 60_000,
        every: 100,
        on: `version ${tag} on ${cluster}`,
      }).finally(() => client.close());
    }
  }

  const page = await openAs(APPROVER, "admin");
  const dialog = page.getByRole("dialog");
  await see(page, `${STEP} waits for approval`);
  await convoy(system, `approve releaseset/${SET} --step 6`);
  await convoy(system, `wait releaseset/${SET}`);
  const commit = await system.repository.commit(createManifests("2"), SUBJECT);
  await assertReadable(page.getByRole("row").getByText(SUBJECT, { exact: true }));
  for (const name of [SET, OTHER_SET]) await assertReadable(page.getByRole("link", { name }));
  await checkBothWidths(page, "pipeline-list");
  await page.getByRole("combobox", { name: /state/i }).selectOption("Awaiting approval");
  await page.reload();
  await page.getByRole("status").getByText("1 of 2").waitFor();

  const viewer = await openAs("ann", "view");
  await viewer.getByRole("row", { name: SET }).getByRole("link", { name: "View", exact: true }).click();
  const viewed = viewer.getByRole("group", { name: `step 6 (${STEP})` });
  await viewed.getByText(SUBJECT).waitFor();
  await viewed.getByText("6 ready").waitFor();
  const pipeline = viewer.getByRole("list", { name: "Pipeline" });
  const cards = await pipeline.getByRole("group", { name: /^step/ }).all();
  const boxes = await Promise.all(cards.map(async (card) => (await card.boundingBox())!));
  assert.deepEqual(boxes.map(({ y }) => y), Array(6).fill(boxes[0]!.y));
  assert.ok(boxes[5]!.x + boxes[5]!.width <= 1440, "the step that waits is in view");
  assert.doesNotMatch(await viewer.locator("main").innerText(), /\b[0-9a-f]{12}\b|WaitingFor|convoy |spec\./);

  await page.getByRole("link", { name: "Review" }).press("Enter");
  await dialog.getByText(`Approves step 6 (${STEP}), which has 6 clusters`).waitFor();
  for (const i of [0, 9, 39]) await dialog.getByText(new RegExp(`service-${i}:1.*service-${i}:2`)).first().waitFor();
  await page.keyboard.press("Escape");
  await checkBothWidths(page, "pipeline-six-steps");
  const production = page.getByRole("group", { name: `step 6 (${STEP})` });
  await production.getByRole("button", { name: "Approve" }).press("Enter");
  await confirm(page, "Approve");
  await untilTag(PRODUCTION, "2");
  for (const text of ["Done", "6 ready", commit.slice(0, 7), APPROVER, "38 more"]) {
    await viewed.getByText(text, { exact: true }).waitFor();
  }
  assert.equal(await pipeline.getByRole("button").count(), 0);
  await viewed.getByText("All 6 clusters").press("Enter");
  await viewed.getByRole("link", { name: "p6" }).click();
  await viewer.waitForURL(/\/ui\/releases\//);
  await viewer.getByRole("main").getByText("p6", { exact: true }).first().waitFor();
  await assertReadable(page.getByRole("group", { name: "step 5" }).getByRole("link", { name: CANARY }));

  await production.getByRole("button", { name: "Roll back" }).press("Enter");
  await dialog.getByRole("textbox", { name: "Reason" }).fill("Vouchers are charged twice");
  await confirm(page, "Roll back");
  await untilTag(PRODUCTION, "1");
  await untilTag(["dev", CANARY], "2");
  for (const text of ["Pinned", "Open the shop", "6 ready"]) {
    await production.getByText(text, { exact: true }).waitFor();
  }
  await see(page, new RegExp(`was rolled back by ${APPROVER}, and is pinned to \\w{7} "Open the shop"(?! by)`));
  await production.getByText(`Rolled back by ${APPROVER}`).waitFor();
  await production.getByRole("button", { name: "Unpin" }).press("Enter");
  await dialog.getByText(/will not be deployed .* unless it gets a new approval\. .* select it below/).waitFor();
  assert.doesNotMatch(await dialog.innerText(), /\b[0-9a-f]{12}\b|convoy /);
  await checkAccessibility(page, "pipeline-unpin");
  await page.keyboard.press("Escape");
  await openTab(page, "History");
  const row = page.getByRole("row", { name: /Deployed .*Vouchers are charged twice/ });
  for (const text of [STEP, APPROVER, "Open the shop"]) await assertReadable(row.getByText(text));
  await checkBothWidths(page, "pipeline-long-history");

  // Roll out a broken image to one cluster at a time. The step's first cluster never becomes ready, so the others keep
  // the old version.
  await openTab(page, "Overview");
  const strategy = { maxUnavailable: 1 };
  await system.client.patch(RELEASE_SETS, { namespace: NS, name: SET }, {
    type: "merge",
    body: { spec: { strategy } },
  });
  const broken = await system.repository.commit(createManifests("broken"), "Break the shop");
  await convoy(system, `pin releaseset/${SET} --step 6 --revision ${broken}`);
  const dev = page.getByRole("group", { name: "step 1 (dev)" });
  const cause = dev.getByRole("link", { name: /ImagePullBackOff/ });
  await cause.and(page.locator("[href$='object=problem']")).waitFor();
  await dev.getByRole("listitem").getByText("Progressing", { exact: true }).waitFor();
  await dev.getByText("1 of 1 updated, 0 ready").waitFor();
  await production.getByText("5 not updated", { exact: true }).waitFor();
  const split = new RegExp(`${broken.slice(0, 7)} on 1 of 6 clusters, ${first.slice(0, 7)} on 5$`);
  await assertReadable(production.getByText(split));
  await production.scrollIntoViewIfNeeded();
  await checkBothWidths(page, "pipeline-broken");
  await page.getByRole("link", { name: "ReleaseSets" }).first().click();
  await assertReadable(page.getByRole("row", { name: SET }).getByText(split));
  await checkBothWidths(page, "pipeline-list-halfway");
});
