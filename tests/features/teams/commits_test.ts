/** The result of a commit depends only on the applications that it changes. */
import assert from "node:assert/strict";
import { releaseRole } from "../../../controllers/release/mod.ts";
import { releaseSetRole } from "../../../controllers/releaseset/mod.ts";
import { CONFIG_MAPS, GIT_REPOSITORIES, type Render, RENDERS } from "../../../shared/api/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { app, BROKEN, child, notes } from "../reporting/commit_cases.ts";
import { APPROVAL, BREAK_HUB, BREAK_PAY, folder, inOwnNamespace, object, pipeline, testShop } from "./shop.ts";

const cart = (version: string) => folder("cart", version, object("old"));
const short = (commit: string | undefined) => commit!.slice(0, 7);

testShop(
  "a commit of a burst keeps its name and its status through 25 commits and a restart",
  pipeline("cart", APPROVAL),
  async (shop, fleet) => {
    await fleet.approve("cart");
    const [own, readme, broken] = await shop.push(cart("2"), notes("new"), BREAK_PAY);
    await shop.run(`wait releaseset/cart --step 1 --revision ${own}`);
    await shop.expectStatus(readme, "success: Changes no application");
    await shop.expectStatus(broken, "failure");
    const { revisions } = (await fleet.getSet("pay")).status!;
    await shop.age();
    await shop.expectStatus(own, "pending: ReleaseSet cart waits at step 2");
    assert.match(await fleet.output("status releaseset/cart"), new RegExp(`Next: .*${short(own)}`));
    assert.match(await fleet.output("history cart-c1"), new RegExp(short(own)));
    assert.match(await fleet.output("status releaseset/pay"), new RegExp(short(broken)));
    assert.equal((await fleet.getSet("pay")).status!.revisions!.length, revisions!.length);
    assert.match(await fleet.output(`diff releaseset/cart --revision ${readme}`), /\+ +version: ["']2/);
    await shop.run(`approve cart --revision ${readme} --wait`);
    await shop.expect("cart/app", "2 2");
    await shop.expectStatus(own, "success");
    for (const target of ["root", "releaseset/cart", "cart-c2"]) {
      await shop.run(
        `wait ${target} --revision ${short(own)}`,
      );
    }
    for (const target of ["root", "releaseset/pay"]) {
      assert.match(
        await fleet.output(`wait ${target} --revision ${broken}`),
        /^error: .*missing.yaml/m,
      );
    }
  },
);

for (
  const [kind, omitted, change] of [["Release", releaseRole, app("web", "2")], [
    "set",
    releaseSetRole,
    cart("2"),
  ]] as const
) {
  testShop(`a neighbor's commit supersedes nothing while the ${kind} has yet to read both`, {
    ...child("web"),
    ...app("web", "1"),
  }, async (shop, { convoy }) => {
    await shop.run("wait root");
    convoy.killProcess("manager");
    convoy.startProcess("manager", {}, undefined, omitted);
    const [own] = await shop.push(change, notes("new"));
    await shop.expectStatus(own, "pending");
    convoy.killProcess("manager");
    convoy.startProcess("manager");
    await shop.expectStatus(own, "success");
  });
}

testShop(
  "a commit that a later one replaces within a burst has that result, but no revision",
  {},
  async (shop, fleet) => {
    const [broken, repair] = await shop.push({ "cart/all.yaml": BROKEN }, cart("2"));
    await shop.expect("cart/app", "2 2");
    await shop.expectStatus(broken, `success: Rolled out with ${short(repair)}`);
    await shop.expectStatus(repair, "success");
    for (const target of ["root", "releaseset/cart", "cart-c1"]) {
      assert.match(await shop.run(`wait ${target} --revision ${broken}`), new RegExp(`^commit: ${repair}`, "m"));
    }
    assert.match(await fleet.output(`pin releaseset/cart --revision ${broken}`), /has no revision/);
  },
);

testShop(
  "the commands for a Release take a commit that was never a head",
  { ...child("web"), ...app("web", "1") },
  async (shop, fleet) => {
    const [second] = await shop.push(app("web", "2"), notes("1"));
    await shop.run(`wait web --revision ${second}`);
    await shop.push(child("web", { syncPolicy: "Manual" }));
    const [third] = await shop.push(app("web", "3"), notes("2"));
    assert.match(await fleet.output(`diff web --revision ${third}`), /\+.*img:3/);
    await shop.run(`sync web --revision ${third} --wait`);
    assert.match(await shop.run(`render release/web --revision ${second}`), /img:2/);
    await shop.run(`pin web --revision ${second} --wait`);
    assert.match(
      JSON.stringify(
        await fleet.platform.clusters["c1"]!.client.get(DEPLOYMENTS, { namespace: "default", name: "web" }),
      ),
      /img:2/,
    );
  },
);

testShop(
  "a Release's render error stays with the commit that caused it",
  { ...child("web"), ...app("web", "1") },
  async (shop, fleet) => {
    const [broken] = await shop.push(app("web", BROKEN), notes("new"));
    await shop.age();
    assert.match(await fleet.output("status web"), new RegExp(`cannot be rendered since \\S*${short(broken)}`));
    await shop.expectStatus((await shop.push(cart("2")))[0], "success");
  },
);

testShop(
  "a render error is not blamed on the last of the commits that were fetched together",
  { ...child("web"), ...app("web", "1") },
  async (shop, fleet) => {
    const [broken] = await shop.push(app("web", BROKEN), notes("new"), { "web/notes.txt": "new" });
    await shop.age();
    assert.match(await fleet.output("status web"), new RegExp(`cannot be rendered since ${short(broken)}$`, "m"));
  },
);

testShop(
  "a render error names each fetched commit that changed its file",
  { ...child("web"), ...app("web", "1") },
  async (shop, fleet) => {
    const [first, , second] = await shop.push(app("web", "2"), notes("new"), app("web", BROKEN));
    await shop.age();
    const commits = `one of these commits: ${short(second)}; ${short(first)}$`;
    assert.match(await fleet.output("status web"), new RegExp(`cannot be rendered since ${commits}`, "m"));
  },
);

const KUSTOMIZED = { "hub/kustomization.yaml": "resources: [cart.yaml, pay.yaml]" };

for (const [title, files] of Object.entries({ "a plain directory": {}, "a kustomization": KUSTOMIZED })) {
  testShop(`edits of two manifests in one burst get their own results, in ${title}`, files, async (shop) => {
    const [good, bad] = await shop.push(
      pipeline("cart", {}, { timeout: "30s" }),
      pipeline("pay", {}, inOwnNamespace("missing")),
    );
    await shop.expectStatus(good, "success");
    await shop.expectStatus(bad, "failure");
    await shop.run(`wait root --revision ${good}`);
  });
}

testShop("a syntax error in one manifest holds only that application", {}, async (shop, fleet) => {
  const [broken, good, held] = await shop.push(BREAK_HUB, folder("cart", "2"), folder("pay", "2"));
  await shop.expect("cart/app", "2 2");
  await shop.expect("cart/old", "- -");
  await shop.expect("pay/app", "1 1");
  await shop.expectStatus(good, "success");
  assert.match(await fleet.output("status releaseset/pay"), /hub\/pay.yaml/);
  await shop.push(pipeline("pay"));
  await shop.expectStatus(held, "success");
  await shop.expectStatus(broken, "failure");
});

testShop("a broken parent with templates holds its children, but not a hotfix", KUSTOMIZED, async (shop, fleet) => {
  await shop.push(BREAK_HUB);
  assert.match(JSON.stringify(await fleet.plan(cart("2"))), /Waiting for Release default\/root[^"]*RenderFailed/);
  const [fix] = await shop.push(cart("2"), notes("1"));
  await shop.expect("cart/app", "1 1", 20);
  await shop.run(`pin releaseset/cart --step 2 --revision ${fix} --reason incident --wait`);
  await shop.expect("cart/app", "1 2", 30);
  await shop.push(pipeline("pay"));
  await shop.expect("cart/app", "2 2");
  await shop.expectStatus(fix, "success");
  await shop.run("unpin releaseset/cart --wait");
  await shop.expect("cart/app", "2 2", 20);
});

testShop("applications are added and removed while another one fails", {
  ...child("web", inOwnNamespace("web")),
  ...folder("web", "1"),
}, async (shop, fleet) => {
  await shop.push({ ...BREAK_PAY, ...pipeline("pay", {}, { timeout: "25s" }) });
  const addition = await fleet.commit({ ...pipeline("mail"), ...folder("mail", "1") });
  await shop.run(`wait releaseset/mail --revision ${addition}`);
  await shop.expectStatus(addition, "success");
  assert.match(await fleet.output(`wait releaseset/mali --revision ${addition} --timeout 5`), /not found/);
  const [removal] = await shop.push({ "hub/web.yaml": undefined, "hub/mail.yaml": undefined });
  await shop.expectStatus((await shop.push(pipeline("cart", {}, { timeout: "30s" })))[0], "success");
  await shop.expectStatus(removal, "pending: Release root waits: PruneBlocked");
  await shop.run(`wait root --revision ${await fleet.commit(notes("1"))}`);
  await shop.run("sync root --confirm-prune --wait");
  await shop.expect("web/app", "- -");
  await shop.expectStatus(removal, "success");
  await shop.expect("mail/app", "- -");
});

testShop("a removed application stays while the one that the same commit adds fails", {
  ...child("web", inOwnNamespace("web")),
  ...folder("web", "1"),
}, async (shop) => {
  await shop.push({ "hub/web.yaml": undefined, ...child("next"), ...app("next", "broken") });
  await shop.push(pipeline("cart", {}, { timeout: "30s" }));
  await shop.expect("web/app", "1 -", 40);
  await shop.push(app("next", "1"));
  await shop.expect("web/app", "- -");
});

testShop("a new application keeps its status through 25 changes of the parent", {}, async (shop, fleet) => {
  const [addition] = await shop.push({ ...pipeline("mail", APPROVAL), ...folder("mail", "1") });
  for (let i = 0; i < 25; i++) await shop.push(pipeline("pay", {}, { timeout: `${30 + i}s` }));
  await shop.push(BREAK_PAY);
  await shop.run(`approve mail --revision ${addition} --wait`);
  await shop.expectStatus(addition, "success");
  const { client } = fleet.convoy;
  const countLists = async () =>
    String((await client.list<Render>(RENDERS)).items.filter(({ spec }) => spec.release === "apps").length);
  assert.equal(await countLists(), "1");
  await client.delete(GIT_REPOSITORIES, { namespace: "default", name: "apps" });
  await fleet.until(countLists, /0/);
});

testShop("a failed commit stays failed while its set waits for a broken parent", {}, async (shop, fleet) => {
  const [broken] = await shop.push(BREAK_PAY);
  await shop.push(BREAK_HUB);
  await shop.expectStatus(broken, "failure");
  assert.match(await fleet.output(`wait root --revision ${broken}`), /^error: .*missing.yaml/m);
});

testShop("a rejected manifest fails its own commit, and no later one to the same parent", {}, async (shop, fleet) => {
  const [rejected] = await shop.push(pipeline("pay", { soak: "5 minutes" }));
  const [added, alsoRejected] = await shop.push(
    { ...pipeline("mail"), ...folder("mail", "1"), "hub/values.yaml": object("values") },
    pipeline("cart", { approval: "required" }),
  );
  await shop.expect("mail/app", "1 1");
  assert.match(await shop.run(`wait root --revision ${added}`), new RegExp(`^revision: ${added}`, "m"));
  const expectResults = async () => {
    await shop.run(`wait root --revision ${added}`);
    await shop.expectStatus(added, "success");
    for (const commit of [rejected, alsoRejected]) {
      assert.match(await fleet.output(`wait root --revision ${commit}`), /^error: .*is invalid/m);
      await shop.expectStatus(commit, "failure");
    }
  };
  await expectResults();
  await shop.expectStatus((await shop.push({ ...pipeline("pay"), ...pipeline("cart") }))[0], "success");
  await expectResults();
});

testShop("an unconfirmed removal names the error of its parent", {}, async (shop) => {
  const [removal] = await shop.push({
    "hub/cart.yaml": undefined,
    "hub/pay.yaml": undefined,
    "hub/values.yaml": object("values"),
  });
  await shop.expectStatus(removal, "pending: Release root waits: PruneBlocked");
  await shop.push({ "hub/new.yaml": BROKEN });
  await shop.expectStatus(removal, "pending: Release root waits: RenderFailed");
});

testShop("a commit succeeds once a sync has applied its rejected manifest", {}, async (shop, fleet) => {
  await fleet.apply(CONFIG_MAPS, "values", { immutable: true, data: { a: "1" } });
  const [commit] = await shop.push({ "hub/values.yaml": configMap("values", { a: "2" }, "default") });
  await shop.expectStatus(commit, "failure");
  await fleet.convoy.client.delete(CONFIG_MAPS, { namespace: "default", name: "values" });
  await shop.run("sync root --wait");
  await shop.run(`wait root --revision ${commit}`);
});

for (
  const [state, change] of Object.entries({
    failure: BREAK_PAY,
    "success: Rolled out to 4": folder("pay", "2"),
  })
) {
  testShop(
    `a commit that a later one carries in one application awaits the other, and ends as ${state.split(":")[0]}`,
    {},
    async (shop) => {
      await shop.run("pause releaseset/pay");
      const [both, later] = await shop.push({ ...cart("2"), ...change }, cart("3"));
      await shop.expectStatus(later, "success");
      await shop.run("unpause releaseset/pay");
      await shop.expectStatus(both, state);
    },
  );
}

testShop("a commit to two applications names each approval in turn", {
  ...pipeline("cart", APPROVAL),
  ...pipeline("pay", APPROVAL),
}, async (shop, fleet) => {
  for (const name of ["cart", "pay"]) await fleet.approve(name);
  await fleet.run(20);
  const [commit] = await shop.push({ ...cart("2"), ...folder("pay", "2") });
  await shop.expectStatus(commit, "pending: ReleaseSet (cart|pay) waits at step 2");
  await fleet.approve("pay");
  await shop.expectStatus(commit, "pending: ReleaseSet cart waits at step 2");
  await fleet.approve("cart");
  await shop.expectStatus(commit, "success");
});

testShop(
  "an edit of a set succeeds although the first step has a later commit by then",
  pipeline("cart", APPROVAL),
  async (shop, fleet) => {
    await fleet.approve("cart");
    const [edit] = await shop.push(
      pipeline("cart", APPROVAL, { render: { targetNamespace: "cart", commonLabels: { team: "shop" } } }),
    );
    await shop.push(cart("2"));
    await shop.run(`approve cart --revision ${edit} --wait`);
    await shop.expect("cart/app", "2 1");
    await shop.expectStatus(edit, "success");
  },
);
