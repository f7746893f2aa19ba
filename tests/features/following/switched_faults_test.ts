/** Something is always broken: a root with switched and observing applications keeps following its branch. */
import assert from "node:assert/strict";
import { NOTIFICATIONS, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { isToolController } from "../../../shared/release/gates/other_tool.ts";
import { versioned } from "../../harness/simulated_fleet.ts";
import { argoApp, argoFolders, FINALIZED } from "../../support/following/folders.ts";
import { type FollowingRoot, testFollowing } from "../../support/following/root.ts";
import { Shop } from "../teams/shop.ts";
import { content, deploy } from "./observed_children.ts";

const SHOP = argoFolders("cart", "pay", "ship");
const CART = "Application argocd/cart";
const PAY = "Application argocd/pay";
const INVALID = "{apiVersion: v1, kind: ConfigMap, metadata: {name: Not_Valid}}";

async function switchAndReport(root: FollowingRoot): Promise<Shop> {
  const { fleet } = root;
  await fleet.apply(SECRETS, "github", { stringData: { token: "dummy" } });
  const commitStatus = { source: { name: "apps" }, repository: "shop/apps", apiURL: fleet.platform.receiver.url };
  await fleet.apply(NOTIFICATIONS, "github", { spec: { type: "GitHub", commitStatus, secretRef: { name: "github" } } });
  await root.recordSwitched(CART, PAY);
  return new Shop(fleet);
}

function workload(kind: string, name: string, container: object, labels: object = {}): object {
  const template = { metadata: { labels: { app: name } }, spec: { containers: [{ name: "main", ...container }] } };
  return {
    apiVersion: "apps/v1",
    kind,
    metadata: { name, labels },
    spec: { selector: { matchLabels: { app: name } }, template },
  };
}

testFollowing("a switched application that fails is red only for its own commit", SHOP, async (root) => {
  const { fleet } = root;
  const shop = await switchAndReport(root);
  const edit = argoApp("cart", "cart", {});
  const [broken] = await shop.push({ ...edit, "cart/bad.yaml": INVALID, "root/ship.yaml": undefined });
  assert.deepEqual(Object.keys(await root.listSpecs()), ["cart.c1", "pay.c1"]);
  // Argo CD retries an automated sync five times.
  await fleet.run(180);
  await shop.expectStatus(broken, "failure: .*cart on c1");
  assert.match(await fleet.output(`wait c1 --revision ${broken}`), /^error: .*cart.c1/m);

  const [mixed] = await shop.push({ ...content("pay", "2"), ...argoApp("mail"), ...content("mail", "1") });
  await shop.expectStatus(mixed, "success: (?!Left to Argo CD)");
  await fleet.expect({ pay: "2 -", mail: "- -" });
  assert.match(await shop.run(`wait c1 --revision ${mixed}`), /warning: Release default\/cart.c1 is failing/);
  assert.match(await fleet.output("status c1"), /1 of 3 applications[^]*cart +Failing/);
});

testFollowing("a child that the API server rejects holds only the removal that it replaces", SHOP, async (root) => {
  const { fleet } = root;
  const shop = await switchAndReport(root);
  await fleet.applyRelease("basket.c1", "c2", { source: { git: { repository: "apps", path: "ship" } } });
  await fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "c1" }, {
    type: "merge",
    body: { spec: { hub: { maxDelete: 5 } } },
  });
  const [rejected] = await shop.push({ "root/cart.yaml": undefined, ...argoApp("basket", "cart") });
  await shop.expectStatus(rejected, "failure: .*it exists in the hub");
  const [other] = await shop.push({ "root/ship.yaml": undefined, ...content("pay", "2") });
  await shop.expectStatus(other, "success");
  assert.deepEqual(Object.keys(await root.listSpecs()), ["basket.c1", "cart.c1", "pay.c1"]);
  await fleet.expect({ cart: "1 -", pay: "2 -" }, 40);
});

testFollowing("a switched application that cannot be converted keeps running", SHOP, async (root) => {
  const { fleet } = root;
  const shop = await switchAndReport(root);
  const source = { repoURL: SHOP.url, path: "cart", plugin: { name: "custom" } };
  const [broken] = await shop.push({ ...argoApp("cart", "cart", FINALIZED, { source }), ...content("cart", "2") });
  await shop.expectStatus(broken, "failure: .*Cannot convert Application argocd.cart");
  const [other] = await shop.push(content("pay", "2"));
  await shop.expectStatus(other, "success");
  await deploy(fleet, "cart", "drifted");
  await fleet.expect({ cart: "1 -", pay: "2 -" });
  const [fix] = await shop.push(argoApp("cart"));
  await shop.expectStatus(fix, "success");
  await fleet.expect({ cart: "2 -" });
});

testFollowing("a rollback and a pause outlast the root's commits", SHOP, async (root) => {
  const { fleet } = root;
  await root.recordSwitched(CART, PAY);
  await root.push(content("cart", "2"));
  await fleet.cli("rollback", "cart.c1");
  await fleet.cli("pause", "pay.c1");
  await root.push({ ...argoApp("cart", "cart", {}), ...argoApp("pay", "pay", {}), ...content("pay", "2") });
  await fleet.expect({ cart: "1 -", pay: "1 -" }, 20);
  await fleet.cli("unpause", "pay.c1");
  await fleet.expect({ cart: "1 -", pay: "2 -" });
});

testFollowing("a rollback of the root neither undoes nor repeats a switch", SHOP, async (root) => {
  const { fleet } = root;
  await root.recordSwitched(PAY);
  await root.recordSwitched(CART);
  await fleet.cli("rollback", "c1");
  await fleet.run(40);
  const specs = await root.listSpecs();
  assert.deepEqual([specs["cart.c1"]!.observeOnly, specs["pay.c1"]!.observeOnly], [false, true]);
  assert.match(await fleet.describe(RELEASES, "c1", "InSync"), /^InSync/);
});

testFollowing("Convoy does not install the other tool after the finish", SHOP, async (root) => {
  const { fleet } = root;
  await root.patchConvert({ finished: {} });
  const controller = workload("StatefulSet", "cd", {
    image: "cd",
    args: ["/usr/local/bin/argocd-application-controller"],
  });
  await root.push({ "cart/cd.yaml": JSON.stringify(controller), ...content("cart", "2"), ...content("pay", "2") });
  assert.match(
    await fleet.describe(RELEASES, "cart.c1", "Applied"),
    /StatefulSet cd is a controller of Argo CD/,
  );
  await fleet.expect({ cart: "1 -", pay: "2 -" }, 10);
});

Deno.test("the controllers of Argo CD and Flux are told from their namesakes", () => {
  const cases: [object, boolean][] = [
    [workload("Deployment", "helm-controller", { image: "ghcr.io/fluxcd/helm-controller:v1.3.0" }), true],
    [
      workload("Deployment", "shard", { image: "mirror/kustomize-controller:v1" }, {
        "app.kubernetes.io/part-of": "flux",
      }),
      true,
    ],
    [workload("Deployment", "operator", { image: "ghcr.io/controlplaneio-fluxcd/flux-operator:v0.20.0" }), true],
    [{ apiVersion: "fluxcd.controlplane.io/v1", kind: "FluxInstance", metadata: { name: "flux" } }, true],
    [{ apiVersion: "argoproj.io/v1beta1", kind: "ArgoCD", metadata: { name: "argocd" } }, true],
    [workload("Deployment", "sets", { image: "argocd", command: ["argocd-applicationset-controller"] }), true],
    [workload("Deployment", "notification-controller", { image: "shop/notification-controller:1" }), false],
    [workload("Deployment", "helm-controller", { image: "rancher/helm-controller:1" }), false],
    [workload("Deployment", "updater", { image: "quay.io/argoprojlabs/argocd-image-updater" }), false],
    [workload("Deployment", "metrics", { image: "agent", args: ["--scrape=argocd-application-controller"] }), false],
    [JSON.parse(versioned("argocd-application-controller", "1")), false],
  ];
  for (const [object, expected] of cases) {
    assert.equal(
      (["ArgoCD", "Flux"] as const).some((tool) => isToolController(object as never, tool)),
      expected,
      JSON.stringify(object),
    );
  }
});

testFollowing("a wait knows an application by its name while its root is behind", SHOP, async (root) => {
  const { fleet } = root;
  await root.recordSwitched(CART);
  await fleet.applyRelease("mail.c1", "c2", { source: { git: { repository: "apps", path: "ship" } } });
  const commit = await fleet.commit({ ...argoApp("mail", "pay"), ...content("cart", "2") });
  await fleet.expect({ cart: "2 -" });
  assert.match(await fleet.output(`wait cart --revision ${commit} --timeout 1`), /"cart.c1" rolled out/);
});

testFollowing(
  "no wait passes for an edit that a broken parent keeps from a switched application",
  SHOP,
  async (root) => {
    const { fleet } = root;
    const shop = await switchAndReport(root);
    const run = async (line: string): Promise<string> => {
      const command = fleet.begin(line);
      await fleet.until(() => Promise.resolve(String(command.code)), /\d/);
      return `${command.code} ${command.output}`;
    };
    const [broken] = await shop.push({
      "root/ship.yaml": `${SHOP.files["root/ship.yaml"]}\n---\napiVersion: v1\nkind: [\nmetadata: {}`,
    });
    const [edit] = await shop.push({ ...argoApp("cart", "cart-2"), "cart-2/app.yaml": versioned("cart", "2") });
    const [other] = await shop.push(content("pay", "2"));
    await fleet.expect({ cart: "1 -", pay: "2 -" });
    for (const commit of [broken, edit]) {
      await shop.expectStatus(commit, "failure");
      assert.match(await run(`wait cart --revision ${commit}`), /^1 [^]*Cannot convert Application argocd.root/);
    }
    assert.match(await run("sync cart --wait"), /^1 [^]*Cannot convert Application argocd.root/);
    await shop.expectStatus(other, "success");
    assert.match(await run(`wait pay --revision ${other}`), /^0 /);

    await shop.push({ "root/ship.yaml": undefined });
    await fleet.expect({ cart: "2 -" });
    for (const line of [`wait cart --revision ${edit}`, "sync cart --wait"]) assert.match(await run(line), /^0 /);
  },
);
