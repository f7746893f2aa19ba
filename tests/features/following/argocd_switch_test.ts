/** What `convoy switch` says about a converted Application, and what it restores. */
import assert from "node:assert/strict";
import { argocd } from "../../../cli/follow/argocd.ts";
import { withoutStop } from "../../../cli/follow/without_stop.ts";
import { type Application, APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { CONFIG_MAPS } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { app, testParents } from "../../support/following/simulated_parents.ts";
import { create, installKind } from "../../support/switch/argocd.ts";

const KEY = { namespace: "argocd", name: "cart" };
const UPDATER = "argocd-image-updater.argoproj.io";
const subscribe = (to: string): Record<string, string> => ({
  [`notifications.argoproj.io/subscribe.${to}`]: "private",
});

testParents("the plan lists what Argo CD does besides deploying", app("cart", "1"), async (argo) => {
  const { cluster } = argo;
  assert.doesNotMatch(await argo.run("switch cart.c1 --dry-run"), /notifications|Image Updater/);
  const projects = { ...APPLICATIONS, plural: "appprojects", kind: "AppProject" };
  await installKind(cluster, projects);
  await create(cluster, projects, { ...KEY, name: "default", annotations: subscribe("on-sync-failed.teams") });
  const data = { subscriptions: "[{recipients: [slack:private], triggers: [on-health-degraded]}]" };
  await create(cluster, CONFIG_MAPS, { ...KEY, name: "argocd-notifications-cm" }, { data });
  const annotations = { ...subscribe("on-deployed.slack"), [`${UPDATER}/image-list`]: "cart" };
  await argo.patchApplication("cart", { metadata: { annotations } });
  assert.match(await argo.run("switch cart.c1 --dry-run", 1), /Image Updater writes tags to Application argocd\/cart/);

  await argo.patchApplication("cart", { metadata: { annotations: { [`${UPDATER}/write-back-method`]: "git" } } });
  const plan = await argo.run("switch cart.c1 --dry-run");
  assert.match(plan, /Ends: .*Application argocd\/cart .*\(on-deployed.slack\)/);
  assert.match(plan, /Ends: .*AppProject argocd\/default .*\(on-sync-failed.teams\)/);
  assert.match(plan, /Ends: .*argocd-notifications-cm .*\(on-health-degraded\)/);
  assert.match(plan, /Continues: Image Updater commits/);
  assert.doesNotMatch(plan, /private/);
});

testParents("the way back waits for the parent, and restores the settings in Git", app("cart", "1"), async (argo) => {
  await argo.run("switch cart.c1 --yes");
  argo.stuck.add("root");
  await argo.push(app("cart", "2", { syncPolicy: { automated: { prune: false } } }));
  await argo.fleet.expect({ cart: "2 -" });
  assert.match(await argo.run("switch cart.c1 --back --yes --timeout 10", 1), /not refreshed Application argocd\/root/);
  assert.equal((await argo.listWriters())["cart"], "Convoy");

  argo.stuck.clear();
  argo.onTick = async () => assert.equal(await argo.fleet.read("cart"), "2 -");
  await argo.run("switch cart.c1 --back --yes");
  const { spec } = await argo.cluster.get<Application>(APPLICATIONS, KEY);
  assert.deepEqual([spec.source!.path, spec.syncPolicy!.automated], ["cart/2", { prune: false }]);
});

testParents("another bootstrap does not take a stop for the entry point's settings", app("cart", "1"), async (argo) => {
  const collect = async (): Promise<JsonObject[]> => {
    const objects = [withoutStop(await argo.cluster.get(APPLICATIONS, KEY) as unknown as JsonObject)];
    const deployers = argocd.listDeployers(objects);
    return await argocd.collect({ objects } as never, { deployers, entries: deployers } as never);
  };
  const before = await collect();
  await argo.run("switch cart.c1 --yes");
  assert.deepEqual(await collect(), before);
});
