/** `convoy switch` for a following root and its applications. */
import assert from "node:assert/strict";
import { APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { GIT_REPOSITORIES, RELEASES } from "../../../shared/api/mod.ts";
import { versioned } from "../../harness/simulated_fleet.ts";
import { argoObject, REPO_URL } from "../../support/import/argocd.ts";
import { LOCAL } from "../../support/switch/argocd.ts";
import type { Files } from "../../support/following/root.ts";
import { app, testParents } from "../../support/following/simulated_parents.ts";
import { deploy } from "./observed_children.ts";

const FILES: Files = { ...app("cart", "1"), ...app("pay", "1"), "root/settings.yaml": versioned("settings", "1") };
const CONTROLLER = JSON.stringify({
  apiVersion: "apps/v1",
  kind: "StatefulSet",
  metadata: { namespace: "default", name: "controller" },
  spec: {
    template: { spec: { containers: [{ name: "main", image: "argocd", args: ["argocd-application-controller"] }] } },
  },
});

testParents("a root is switched, finished and returned", FILES, async (argo) => {
  const { fleet } = argo;
  assert.match(await argo.run("switch root --yes", 1), /keeps running until "convoy switch c1 --finish"/);
  await argo.run("switch cart --yes");
  assert.deepEqual(await argo.listWriters(), { root: "Argo CD", cart: "Convoy", pay: "Argo CD" });
  assert.match(await argo.run("switch cart --finish --yes", 1), /must stay in Git/);
  assert.match(
    await argo.run("switch c1 --finish --yes", 1),
    /still depend on their parents: Application argocd\/pay\./,
  );

  await argo.push({ ...app("cart", "2"), ...app("ship", "1") });
  await argo.run("switch c1 --yes");
  assert.deepEqual(await argo.listWriters(), { root: "Argo CD", cart: "Convoy", pay: "Convoy", ship: "Convoy" });

  await argo.run("switch c1 --finish --yes");
  assert.match(await argo.run("switch c1 --finish"), /No steps/);
  await argo.push({ ...app("cart", "3"), ...app("mail", "1"), "root/settings.yaml": versioned("settings", "2") });
  await fleet.expect({ cart: "3 -", mail: "1 -", settings: "2 -" });
  assert.deepEqual(new Set(Object.values(await argo.listWriters())), new Set(["Convoy"]));
  assert.match(await argo.run("switch cart --back --yes", 1), /Run "convoy switch c1 --back"/);

  await argo.run("switch c1 --back --yes");
  await fleet.expect({ cart: "3 -" });
  await argo.push({ ...app("pay", "2"), ...app("mail", "2") });
  await fleet.expect({ cart: "3 -", pay: "2 -", mail: "2 -" });
  assert.deepEqual(new Set(Object.values(await argo.listWriters())), new Set(["Argo CD"]));
});

testParents("a root names what stays, and one failure holds back no other application", {
  ...FILES,
  ...app("ship", "1"),
  ...app("mail", "1", { source: { repoURL: REPO_URL, path: "mail/1", plugin: { name: "tanka" } } }),
  ...app("tool", "1"),
  "tool/1/controller.yaml": CONTROLLER,
}, async (argo) => {
  argo.stuck.add("cart");
  const output = await argo.run("switch c1 --yes --timeout 20", 1);
  assert.match(
    output,
    /Skipped:.*mail\.c1 is not ready.*tool\.c1 cannot be switched: .*install.*has failed for \S+ argocd\/cart\./s,
  );
  const staying = { mail: "Argo CD", tool: "Argo CD" };
  assert.deepEqual(await argo.listWriters(), {
    ...staying,
    root: "Argo CD",
    cart: "Argo CD",
    pay: "Convoy",
    ship: "Convoy",
  });
  assert.equal(argo.writes.filter((path) => path.endsWith("/releases/c1")).length, 1);
  assert.match(await argo.run("status c1", 0), /Switched to Convoy: 2 of 6\./);

  // A commit that arrives while neither tool deploys must not keep the switch from being completed.
  argo.stuck.clear();
  await argo.execute("switch cart.c1 --yes --timeout 5", 1);
  await argo.push(app("cart", "2"));
  assert.match(await argo.run("switch c1 --yes"), /takeover by Release default\/cart.c1 changes the cluster/);
  await argo.fleet.expect({ cart: "2 -" });

  const finish = await argo.run("switch c1 --finish --yes");
  assert.match(finish, /no longer get their specs from Git: Application argocd\/mail, Application argocd\/tool\./);
  await argo.settle();
  assert.deepEqual(await argo.listWriters(), {
    ...staying,
    root: "Convoy",
    cart: "Convoy",
    pay: "Convoy",
    ship: "Convoy",
  });
});

testParents("an application whose takeover has failed is Convoy's", FILES, async (argo) => {
  // Interrupt a switch, and push a commit that the cluster rejects. Convoy's first rollout after the next switch then
  // fails.
  await argo.execute("switch cart.c1 --yes --timeout 5", 1);
  await argo.push({ "cart/1/map.yaml": versioned("cart", "1").replace("cart", "Not_A_Name") });
  await argo.run("switch c1 --yes", 1);
  const output = await argo.run("switch c1 --yes", 1);
  assert.doesNotMatch(output, /Switch from/);
  assert.match(output, /Already switched: 2 applications[^]*Convoy deploys Application argocd\/cart, but .* failed/);
  await argo.push({ "cart/1/map.yaml": versioned("cart", "1") });
  await argo.run("switch c1 --yes");
});

testParents("a parent's edit is asked for once, and a finish does without it", FILES, async (argo) => {
  const output = await argo.run("switch c1 --yes", 1);
  assert.equal(output.match(/RespectIgnoreDifferences/g)?.length, 1, output);
  assert.deepEqual(argo.writes, []);
  await argo.run("switch c1 --finish --yes");
  assert.deepEqual(await argo.listWriters(), { root: "Convoy", cart: "Convoy", pay: "Convoy" });
  await argo.push(app("cart", "2"));
  await argo.run("switch c1 --back --yes");
  await argo.settle();
  assert.deepEqual(await argo.listWriters(), { root: "Argo CD", cart: "Argo CD", pay: "Argo CD" });
  await argo.fleet.expect({ cart: "2 -" });
}, {});

testParents("an application that appears during a finish gets exactly one tool", FILES, async (argo) => {
  await argo.run("switch c1 --yes");
  // The parent's last sync creates `ship` after the plan was made.
  const running = argo.fleet.begin("switch c1 --finish --yes");
  await argo.fleet.platform.settle();
  await argo.commit(app("ship", "1"));
  await argo.sync("root", true);
  await argo.commit(app("mail", "1"));
  while (running.output === undefined) await argo.settle();
  assert.match(running.output, /appeared or changed since the plan was made: Application argocd\/ship/);
  await argo.settle();
  const { root, ship, mail } = await argo.listWriters();
  assert.deepEqual([root, ship, mail], ["Argo CD", "Argo CD", "Argo CD"]);

  // Kill `switch --finish` after it has stopped the parent Application. Argo CD then never creates the Application
  // `news`, so it exists only in Git.
  await argo.run("switch c1 --yes");
  await argo.execute("switch c1 --finish --yes --timeout 5", 1);
  await argo.push(app("news", "1"));
  assert.match(await argo.run("switch c1 --finish --yes"), /Convoy will deploy them: Application argocd\/news\./);
  await argo.push(app("ship", "2"));
  await argo.fleet.expect({ ship: "2 -", news: "1 -" });
  assert.deepEqual(new Set(Object.values(await argo.listWriters())), new Set(["Convoy"]));
});

testParents("the limits of a project need consent", {
  ...app("cart", "1", { project: "shop" }),
  "root/project.yaml": JSON.stringify(
    argoObject("AppProject", "shop", {
      sourceRepos: [REPO_URL],
      destinations: [{ server: LOCAL, namespace: "default" }],
    }),
  ),
}, async (argo) => {
  assert.match(await argo.run("status cart.c1"), /Cannot switch: .*--ignore-restrictions/);
  assert.match(await argo.run("switch cart --yes", 1), /--ignore-restrictions/);
  await argo.run("switch cart --yes --ignore-restrictions");
  await argo.push(app("cart", "2", { project: "shop" }));
  await argo.fleet.expect({ cart: "2 -" });
  assert.equal((await argo.listWriters())["cart"], "Convoy");
});

testParents("an Application that its parent creates again holds its Release", FILES, async (argo) => {
  const { fleet, cluster } = argo;
  await argo.run("switch c1 --yes");
  await cluster.delete(APPLICATIONS, { namespace: "argocd", name: "cart" });
  await argo.sync("root");
  await argo.commit({ ...app("cart", "2"), ...app("pay", "2") });
  await fleet.expect({ cart: "1 -", pay: "2 -" }, 40);
  assert.match(
    await fleet.output("status cart"),
    /Cause: +Argo CD deploys Application argocd\/cart again.*"convoy switch cart.c1"/,
  );

  argo.mayOverlap = true;
  await argo.run("switch cart --yes");
  argo.mayOverlap = false;
  await argo.push(app("cart", "3"));
  await fleet.expect({ cart: "3 -" });
  assert.equal((await argo.listWriters())["cart"], "Convoy");
});

testParents("a Release that returns to Git waits to see whether its object is still stopped", FILES, async (argo) => {
  const { fleet, cluster } = argo;
  await argo.run("switch c1 --yes");
  await cluster.delete(APPLICATIONS, { namespace: "argocd", name: "cart" });
  const body = { metadata: { annotations: { "convoy.kumodo.io/deletion-policy": "Orphan" } } };
  await fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "cart.c1" }, { type: "merge", body });
  await fleet.convoy.client.delete(RELEASES, { namespace: "default", name: "cart.c1" });
  await argo.commit(app("cart", "2"));
  await fleet.expect({ cart: "1 -" }, 40);
  assert.match(await fleet.describe(RELEASES, "cart.c1", "Applied"), /is not on the cluster/);
});

testParents("an Application with two sources is switched by its name", {
  ...FILES,
  "root/cart.yaml": JSON.stringify({
    ...JSON.parse(FILES["root/cart.yaml"]!),
    spec: {
      ...JSON.parse(FILES["root/cart.yaml"]!).spec,
      sources: ["cart/1", "cart/extra"].map((path) => ({ repoURL: REPO_URL, path })),
    },
  }),
  "cart/extra/map.yaml": versioned("extra", "1"),
}, async (argo) => {
  await deploy(argo.fleet, "extra", "1");
  await argo.settle();
  await argo.run("switch cart --yes");
  const specs = await argo.root.listSpecs();
  assert.deepEqual([specs["cart.c1"]!.observeOnly, specs["cart.source-2.c1"]!.observeOnly], [false, false]);
});

testParents("an application with recent commits is neither skipped nor left behind", FILES, async (argo) => {
  const { fleet } = argo;
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "1h" } });
  await fleet.run(10);
  // Argo CD is ahead of Convoy for `cart`, and behind it for `pay`.
  argo.stuck.add("pay");
  await argo.push({ ...app("cart", "2"), ...app("pay", "2") });
  await argo.run("switch c1 --yes");
  assert.deepEqual(await argo.listWriters(), { root: "Argo CD", cart: "Convoy", pay: "Argo CD" });
  assert.match(await argo.run("switch c1 --finish --yes", 1), /yet to deploy a recent commit .*argocd\/pay/);
  await fleet.run(600);
  assert.match(
    await argo.run("switch c1 --finish --yes"),
    /no longer get their specs from Git: Application argocd\/pay/,
  );
});
