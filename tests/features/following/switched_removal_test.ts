/** What removals, renames and moves do to applications that are switched. */
import assert from "node:assert/strict";
import { APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { CONFIG_MAPS, RELEASES } from "../../../shared/api/mod.ts";
import { formatPlanText } from "../../../shared/api/plan/mod.ts";
import { versioned } from "../../harness/simulated_fleet.ts";
import { argoApp, argoFolders, FINALIZED } from "../../support/following/folders.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { type FollowingRoot, testFollowing } from "../../support/following/root.ts";
import { app, testParents } from "../../support/following/simulated_parents.ts";
import { documents } from "../../support/import/argocd.ts";
import { kustomization } from "../../support/import/flux_repository.ts";
import { deploy } from "./observed_children.ts";

const SHOP = argoFolders("cart", "pay", "ship");
const CART = "Application argocd/cart";
const PAY = "Application argocd/pay";

async function readUid({ fleet }: FollowingRoot, name: string): Promise<string | undefined> {
  return (await fleet.platform.clusters["c1"]!.client.get(CONFIG_MAPS, { namespace: "default", name })).metadata.uid;
}

async function listNames(root: FollowingRoot): Promise<string> {
  return Object.keys(await root.listSpecs()).sort().join(" ");
}

testFollowing("only a removal that uninstalls waits for a confirmation", SHOP, async (root) => {
  const { fleet } = root;
  await root.push(argoApp("pay", "pay", {}));
  await root.recordSwitched(CART, PAY);
  const { releases } = await fleet.plan({ "root/cart.yaml": undefined, "root/ship.yaml": undefined });
  const [cart, ship] = ["cart.c1", "ship.c1"].map((name) => JSON.stringify(releases.find((one) => one.name === name)));
  assert.match(cart!, /waits for Release c1/);
  assert.doesNotMatch(ship!, /waits|restore/);
  assert.match(ship!, /"action":"Uninstall"/);
  assert.match(cart!, /If you restore it .* it returns to Argo CD/);
  const removal = await fleet.commit({
    "root/cart.yaml": undefined,
    "root/pay.yaml": undefined,
    "root/ship.yaml": undefined,
    ...argoApp("mail"),
    "mail/a.yaml": versioned("mail", "1"),
  });
  await fleet.until(() => listNames(root), /^cart.c1 mail.c1$/);
  await fleet.until(() => fleet.describe(RELEASES, "c1", "Applied"), /^PruneBlocked: .* 1 object in the hub.*cart.c1/);
  await fleet.expect({ cart: "1 -", pay: "1 -" }, 10);
  const report = await fleet.output(`status --revision ${removal}`);
  assert.match(report, /--confirm-prune/);
  assert.match(report, /^cart on c1: Waiting\n(?!.*Argo CD).*not uninstalled yet/m);
  assert.match(report, /^pay.c1: Removed\n.*Unless it was switched/m);
  await fleet.cli("sync", "c1", "--confirm-prune");
  await fleet.expect({ cart: "- -", pay: "1 -" });
});

testFollowing("the history of a switched application names one commit, and no creation", SHOP, async (root) => {
  const { fleet } = root;
  const own = await root.push({ "cart/app.yaml": versioned("cart", "2") });
  const other = await root.push({ "pay/app.yaml": versioned("pay", "2") });
  await root.recordSwitched(CART);
  await fleet.cli("restart", "cart.c1");
  await fleet.run(10);
  const history = await fleet.output("history cart.c1");
  assert.match(history, new RegExp(`Succeeded +\\S*${own.slice(0, 7)}[^]*${own.slice(0, 7)} +Restart`));
  assert.doesNotMatch(history, new RegExp(`${other.slice(0, 7)}|Creation`));
});

testFollowing("a commit to the tool's settings needs no confirmation", SHOP, async (root) => {
  const { fleet } = root;
  await root.push(argoApp("cart", "cart", {}, { syncPolicy: { automated: {} } }));
  await root.recordSwitched(CART);
  const syncPolicy = { automated: { prune: true, allowEmpty: true } };
  await fleet.commit({
    ...argoApp("cart", "cart", FINALIZED, { syncPolicy }),
    "cart/app.yaml": versioned("cart", "2"),
  });
  await fleet.expect({ cart: "2 -" }, 10);
  assert.match(await fleet.describe(RELEASES, "c1", "Applied"), /^Applied/);
});

const ORPHANING = { "clusters/prod/apps.yaml": documents(kustomization("apps", { deletionPolicy: "Orphan" })) };

testFollowing("the removal of a parent that orphans leaves its applications, as its plan says", {
  ...FLUX_REPOSITORY,
  files: { ...FLUX_REPOSITORY.files, ...ORPHANING, "clusters/prod/stay.yaml": versioned("stay", "1") },
}, async (root) => {
  const { fleet } = root;
  await root.recordSwitched("HelmRelease default/cart");
  await fleet.expect({ cart: "1 -" });
  const removal = { "clusters/prod/apps.yaml": undefined };
  const plan = JSON.stringify(await fleet.plan(removal));
  assert.doesNotMatch(plan, /"(Delete|Removed)"|confirm-prune/);
  await root.push(removal);
  await fleet.until(() => listNames(root), /^flux-system.c1$/);
  await fleet.expect({ cart: "1 -" }, 10);
});

testFollowing("an emptied folder waits for a confirmation, as its plan says", FLUX_REPOSITORY, async (root) => {
  const { fleet } = root;
  await root.push({
    "pay/release.yaml": undefined,
    "pay/kustomization.yaml": "resources: [app.yaml]",
    "pay/app.yaml": versioned("pay", "1"),
  });
  await root.patchConvert({ finished: {} });
  await fleet.expect({ cart: "1 -", pay: "1 -" });
  const emptied = { "pay/kustomization.yaml": "resources: []" };
  assert.match(JSON.stringify(await fleet.plan(emptied)), /confirm-prune/);
  await fleet.commit({ ...emptied, "cart/release.yaml": fluxChart("cart", "2") });
  await fleet.expect({ cart: "2 -", pay: "1 -" }, 10);
  await fleet.cli("sync", "c1", "--confirm-prune");
  await fleet.expect({ pay: "- -" });
});

testFollowing("a renamed application is left to the other tool with its objects", SHOP, async (root) => {
  const { fleet } = root;
  await root.recordSwitched(CART);
  const uid = await readUid(root, "cart");
  const rename = { "root/cart.yaml": undefined, ...argoApp("basket", "cart") };
  assert.doesNotMatch(formatPlanText(await fleet.plan(rename)), /are deleted|confirm-prune|waits/);
  await fleet.commit(rename);
  await fleet.until(() => listNames(root), /^basket.c1 pay.c1 ship.c1$/);
  assert.equal(await readUid(root, "cart"), uid);
});

for (const metadata of [FINALIZED, {}]) {
  const title = `a rename after the finish hands the objects over, ${
    metadata === FINALIZED ? "with" : "without"
  } a finalizer`;
  testFollowing(title, { ...SHOP, files: { ...SHOP.files, ...argoApp("cart", "cart", metadata) } }, async (root) => {
    const { fleet } = root;
    await root.patchConvert({ finished: {} });
    const uid = await readUid(root, "cart");
    const rename = { "root/cart.yaml": undefined, ...argoApp("basket", "cart", metadata) };
    assert.doesNotMatch(
      formatPlanText(await fleet.plan(rename)),
      /Rejected|belongs to|waits|are deleted|confirm-prune|returns to/,
    );
    await fleet.commit(rename);
    await fleet.until(() => listNames(root), /^basket.c1 pay.c1 ship.c1$/);
    await root.push({ "cart/app.yaml": versioned("cart", "2") });
    await fleet.expect({ cart: "2 -" });
    assert.equal(await readUid(root, "cart"), uid);
    const removal = await root.push({ "root/basket.yaml": undefined });
    await fleet.output("sync c1 --confirm-prune");
    await fleet.until(() => listNames(root), /^pay.c1 ship.c1$/);
    await fleet.until(() => fleet.output(`status --revision ${removal}`), /^basket.c1: Removed/m);
  });
}

testFollowing("an object that moves stays, and one that is removed goes", SHOP, async (root) => {
  const { fleet } = root;
  const files = (folder: string, ...names: string[]): Record<string, string> =>
    Object.fromEntries(names.map((name) => [`${folder}/${name}.yaml`, versioned(name, "1")]));
  await root.push({ ...files("cart", "a", "b", "c", "d"), ...argoApp("broken"), "broken/app.yaml": "a: [" });
  await root.recordSwitched(CART, PAY);
  const uids = [await readUid(root, "a"), await readUid(root, "b")];
  const removed = { "cart/a.yaml": undefined, "cart/b.yaml": undefined, "cart/c.yaml": undefined };
  await root.push({ ...removed, ...files("pay", "a"), ...files("ship", "b") });
  await fleet.expect({ a: "1 -", b: "1 -", c: "- -" }, 10);
  assert.deepEqual([await readUid(root, "a"), await readUid(root, "b")], uids);

  await root.push({ "cart/d.yaml": undefined, ...files("ship", "d"), "ship/bad.yaml": "a: [" });
  await fleet.expect({ d: "1 -" }, 10);
  await root.push({ "ship/bad.yaml": undefined });
  await fleet.expect({ d: "1 -" }, 40);
});

testFollowing("an object that comes from the other tool returns when that prunes it", SHOP, async (root) => {
  const { fleet } = root;
  await root.push({
    ...argoApp("cart", "cart", {}, { syncPolicy: { automated: {} } }),
    "pay/a.yaml": versioned("a", "1"),
  });
  await deploy(fleet, "a", "1");
  await root.recordSwitched(CART);
  await root.push({ "pay/a.yaml": undefined, "cart/a.yaml": versioned("a", "2") });
  await fleet.expect({ a: "2 -" }, 180);
  await fleet.platform.clusters["c1"]!.client.delete(CONFIG_MAPS, { namespace: "default", name: "a" });
  await fleet.expect({ a: "2 -" });
});

const RETURNED = /returns to Argo CD.*"convoy switch cart.c1"/;

for (
  const [order, isPruned, isConverted, isKept] of [
    ["before the parent prunes", false, true, true],
    ["after the parent has pruned", true, true, true],
    ["after the Release is gone too", true, true, false],
    ["before the root sees it", true, false, true],
  ] as const
) {
  const files = app("cart", "1");
  if (!isKept) files["root/cart.yaml"] = files["root/cart.yaml"]!.replace(/"finalizers":\[.*?\]/, '"finalizers":[]');
  const title = `a removal that is reverted ${order} leaves one deployer, which is named`;
  testParents(title, { ...files, ...app("pay", "1") }, async (argo) => {
    const { fleet } = argo;
    await argo.run("switch cart.c1 --yes");
    if (isConverted) await argo.push({ "root/cart.yaml": undefined });
    assert.equal((await listNames(argo.root)).includes("cart.c1"), isKept);
    if (isPruned) await argo.cluster.delete(APPLICATIONS, { namespace: "argocd", name: "cart" });
    if (isConverted) {
      const plan = formatPlanText(await fleet.plan(files)).replace(/\s+/g, " ");
      assert.equal(RETURNED.test(plan), isPruned, plan);
    }
    // Revert the removal. Argo CD's app of apps creates the Application again before Convoy has processed that commit,
    // so both may deploy it for a moment.
    argo.mayOverlap = true;
    await argo.push({ ...files, "cart/1/map.yaml": versioned("cart", "2") });
    await fleet.run(60);
    const status = await fleet.output("status c1");
    assert.equal(/Argo CD deploys cart.c1 again.*"convoy switch cart.c1"/.test(status), isPruned, status);
    assert.equal(/Switched to Convoy: 1/.test(status), !isPruned, status);

    argo.stuck.add("cart");
    await argo.push({ "cart/1/map.yaml": versioned("cart", "3") });
    await fleet.expect({ cart: isPruned ? "2 -" : "3 -" }, 10);
    argo.stuck.clear();
    await argo.settle();
    await argo.run("switch cart.c1 --yes");
    assert.equal((await argo.listWriters())["cart"], "Convoy");
    assert.doesNotMatch(await fleet.output("status c1"), /deploys cart.c1 again/);
  });
}

testFollowing(
  "a reverted removal stays switched under Flux, which prunes no stopped object",
  FLUX_REPOSITORY,
  async (root) => {
    const { fleet } = root;
    await root.recordSwitched("HelmRelease default/cart");
    await root.push({ "cart/release.yaml": undefined });
    const revert = { "cart/release.yaml": fluxChart("cart", "2") };
    assert.doesNotMatch(formatPlanText(await fleet.plan(revert)), /returns to|observeOnly/);
    await root.push(revert);
    await fleet.expect({ cart: "2 -" });
  },
);

testFollowing("allowEmpty lets an empty folder prune, but not a missing one, as in Argo CD", SHOP, async (root) => {
  const { fleet } = root;
  const settings = { syncPolicy: { automated: { prune: true, allowEmpty: true } } };
  await root.push(argoApp("cart", "cart", FINALIZED, settings));
  await root.recordSwitched(CART);
  await fleet.expect({ cart: "1 -" }, 10);
  const removal = { "cart/app.yaml": undefined };
  const plan = formatPlanText(await fleet.plan(removal));
  await fleet.commit(removal);
  await fleet.run(30);
  await fleet.expect({ cart: "1 -" }, 10);
  assert.match(plan, /^Failing[^]*correct the path in the Application's source/);
  assert.doesNotMatch(plan, /allowEmpty/);
  await fleet.commit({ "cart/.gitkeep": "" });
  await fleet.expect({ cart: "- -" });
});
