/**
 * Tests the graph of a Release's objects in Chromium. Convoy runs all its roles, and deploys to a simulated cluster.
 */
import assert from "node:assert/strict";
import { API_VERSION } from "../../../shared/api/mod.ts";
import { parseYaml, toYaml } from "../../../shared/base/yaml/mod.ts";
import { allowParents } from "../../harness/fixtures/plans.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { CONFIG_MAPS, NS, startSystem, targetResource } from "../../harness/system.ts";
import { eventually } from "../../support/base/mod.ts";
import { checkAccessibility, type Page, startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, see } from "../../support/ui/pages.ts";

const RBAC = "rbac.authorization.k8s.io";
const WORKER = "draft-content-store-postgresql-branch-worker-europe-west-two";
const SETTINGS = "draft-content-store-postgresql-branch-settings-europe-west-1";

const findCard = (page: Page, name: string | RegExp) => page.getByRole("treeitem", { name });

Deno.test("the graph shows what goes wrong, and leads to its log and its diff", async (t) => {
  await using system = await startSystem();
  await using browser = await startBrowser();
  const step = async (name: string, run: () => Promise<void>) => assert.ok(await t.step(name, run));
  const cluster = system.cluster();
  await system.repository.commit({
    "parent/shop.yaml": toYaml({
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name: "shop", namespace: NS },
      spec: { cluster: { name: "c1" }, source: { git: { repository: "apps", path: "shop" } } },
    }),
    "shop/namespace.yaml": namespace(),
    "shop/worker.yaml": deployment(WORKER),
    "shop/api.yaml": deployment("api", { replicas: 2 }),
    "shop/web.yaml": deployment("web", { replicas: 6 }),
    "shop/settings.yaml": configMap(SETTINGS, { currency: "EUR" }),
    "shop/flags.yaml": Array.from({ length: 60 }, (_, i) => configMap(`flags-${i + 10}`, {})).join("---\n"),
  });
  await system.addRepository();
  await allowParents(system);
  await system.addRelease("parent", { cluster: "convoy-hub", spec: { hub: { scope: "Fleet" } } });
  await system.untilRolledOut("parent");
  await system.untilRolledOut("shop");
  const kubeconfig = await adminKubeconfig(system);
  const page = await browser.open(kubeconfig, "/ui/releases/default/shop?tab=objects");
  const graph = page.getByRole("tree", { name: "Objects" });
  const panel = page.getByRole("region", { name: "Object details" });
  const card = (name: string | RegExp) => findCard(page, name);
  async function press(...keys: string[]): Promise<void> {
    for (const key of keys) await graph.press(key);
  }

  await step("a healthy application shows its workloads and Pods, and folds the rest", async () => {
    await card(/^Pod api-.* Running/).nth(1).waitFor();
    await card("61 ConfigMaps Healthy").waitFor();
    await card("6 Pods Running").waitFor();
    await checkAccessibility(page, "graph-healthy");
    await card("6 Pods Running").click();
    await card(/^Pod web-/).nth(5).waitFor();
    await page.reload();
    await card(/^Pod web-/).nth(5).waitFor();
    await card("6 Pods Running").click();
    await card(/^Pod web-/).first().waitFor({ state: "detached" });
  });

  await step("a crashing Pod and a manual edit come first, without a reload", async () => {
    // Let the Pods become stable before making one crash. An earlier crash would fail the rollout, and the rollout's
    // retry would revert the manual edit of the ConfigMap below.
    await eventually(
      async () => (await system.inventory("shop")).inventory?.every(({ pods }) => !pods || pods.phase === "Stable"),
      { timeout: 120_000, every: 500, on: "the Pods have stayed up" },
    );
    cluster.faults.set({ crash: [{ kind: "Deployment", name: WORKER }] });
    const target = await cluster.client();
    const body = { data: { currency: "USD" } };
    await target.patch(CONFIG_MAPS, { namespace: "apps", name: SETTINGS }, { type: "merge", body });
    target.close();
    await card(new RegExp(`^Pod ${WORKER}.* CrashLoopBackOff 3 restarts`)).waitFor();
    await card(`ConfigMap ${SETTINGS} Healthy Drifted`).waitFor();
    await card("60 ConfigMaps Healthy").waitFor();
    const names = graph.locator(".graph-name");
    assert.deepEqual((await graph.locator('[aria-level="2"] .graph-name').allTextContents()).slice(0, 2), [
      WORKER,
      SETTINGS,
    ]);
    assert.ok(
      await names.evaluateAll((all) => all.every((name) => name.scrollHeight <= name.clientHeight + 1)),
      "a name is cut",
    );
    await checkAccessibility(page, "graph-problems");
  });

  await step("the keyboard reaches the Pod's log and the drift's diff", async () => {
    await press("ArrowLeft", "ArrowLeft", "ArrowLeft", "ArrowRight", "ArrowRight", "ArrowRight", "Enter");
    await panel.getByRole("heading", { name: `Pod ${WORKER.slice(0, 50)}` }).waitFor();
    await page.getByRole("log").getByText("Error: simulated crash").waitFor();
    await checkAccessibility(page, "graph-log");
    await press("ArrowLeft", "ArrowLeft", "ArrowDown", "Enter");
    await panel.getByRole("heading", { name: `ConfigMap ${SETTINGS}` }).waitFor();
    await panel.getByText("USD").first().waitFor();
    await press("Escape", "End", " ", "ArrowRight", "End", "Enter");
    await panel.getByRole("heading", { name: "ConfigMap flags-69" }).waitFor();
    assert.ok(await page.getByRole("treeitem").count() < 40, "cards outside the viewport are rendered");
  });

  await step("the neighbors of the selected card stay beside its details on a laptop", async () => {
    await page.setViewportSize({ width: 1280, height: 720 });
    await page.goto(new URL("?tab=objects", page.url()).href);
    const chain = ["Deployment", "ReplicaSet", "Pod"].map((kind) =>
      card(new RegExp(`^${kind} ${WORKER.slice(0, 50)}`))
    );
    for (const [index, selected] of chain.entries()) {
      await selected.click();
      await selected.and(page.getByRole("treeitem", { selected: true })).waitFor();
      await eventually(async () => {
        const area = (await graph.boundingBox())!;
        for (const one of chain.slice(Math.max(0, index - 1), index + 2)) {
          const { x, width } = (await one.boundingBox())!;
          const visible = Math.min(x + width, area.x + area.width) - Math.max(x, area.x);
          assert.ok(visible >= (one === selected ? width - 1 : 100), `${visible} px of ${one} are visible`);
        }
        return true;
      });
      if (index === 0) await checkAccessibility(page, "graph-laptop");
    }
    await page.setViewportSize({ width: 1440, height: 900 });
  });

  await step("a link unfolds its object, and the filters apply to both views", async () => {
    await page.goto(new URL("?tab=objects&object=ConfigMap/apps/flags-60", page.url()).href);
    await page.getByRole("treeitem", { name: "flags-60", selected: true }).waitFor();
    await panel.getByRole("button", { name: "Close the details" }).click();
    await page.getByLabel("Search objects").fill("flags-1");
    await eventually(async () => await page.getByRole("treeitem").count() === 11, {
      on: "the Release and ten matches",
    });
    await page.getByRole("button", { name: "Table" }).click();
    await page.reload();
    await page.getByRole("row", { name: /^ConfigMap flags-19/ }).waitFor();
    await page.getByRole("button", { name: "Graph" }).click();
    await page.getByLabel("Search objects").fill("");
    await page.getByLabel("Problems only").check();
    await eventually(async () => await page.getByRole("treeitem").count() === 5, { on: "only the problems" });
  });

  await step("a parent leads to its failing child, and on to the Pod", async () => {
    await page.goto(new URL("parent?tab=objects", page.url()).href);
    await card(/^Release shop Degraded/).click();
    await panel.getByRole("link", { name: "Live" }).click();
    await panel.getByText("path: shop").waitFor();
    await panel.getByRole("link", { name: "Open Release" }).click();
    await card(/^Pod .* CrashLoopBackOff/).waitFor();
  });

  await step("a viewer on a phone sees the problems, and which permission the Pods need", async () => {
    await system.apply(targetResource(RBAC, "v1", "rolebindings", "RoleBinding"), {
      apiVersion: `${RBAC}/v1`,
      kind: "RoleBinding",
      metadata: { name: "view", namespace: NS },
      roleRef: { apiGroup: RBAC, kind: "ClusterRole", name: "view" },
      subjects: [{ apiGroup: RBAC, kind: "User", name: "ann" }],
    });
    const config = parseYaml(kubeconfig).value as { users: { user: { as?: string } }[] };
    config.users[0]!.user.as = "ann";
    const viewer = await browser.open(toYaml(config), "/ui/releases/default/shop?tab=objects", {
      viewport: { width: 390, height: 800 },
    });
    await see(viewer, /permission "get" on releases\/objects/);
    await findCard(viewer, new RegExp(`^Deployment ${WORKER}.*CrashLoopBackOff`)).scrollIntoViewIfNeeded();
    assert.equal(await findCard(viewer, /^Pod /).count(), 0);
    assert.equal(await viewer.locator("main").evaluate((main) => main.scrollWidth - main.clientWidth), 0);
    await checkAccessibility(viewer, "graph-viewer");
    await findCard(viewer, "Drifted").filter({ hasText: SETTINGS }).click();
    await see(viewer, "/data/currency");
    assert.equal(await viewer.getByText("USD").count(), 0);
  });
});
