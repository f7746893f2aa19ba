/** A neighbor without a Render holds an object only with a sign of a move, and a hold stops nothing else. */
import assert from "node:assert/strict";
import { CONFIG_MAPS, RELEASE_SET, SECRETS } from "../../../shared/api/mod.ts";
import { BROKEN, child } from "../reporting/commit_cases.ts";
import { APPROVAL, BREAK_PAY, folder, inOwnNamespace, object, pipeline, testShop } from "./shop.ts";

const CHART = {
  "mail/Chart.yaml": "{apiVersion: v2, name: mail, version: 1.0.0}",
  "mail/templates/app.yaml": object("app"),
};
const MAIL = { ...child("mail", inOwnNamespace("mail")), ...CHART };
const BREAK_MAIL = { "mail/templates/bad.yaml": "{{" };
const DELETE = folder("cart", "2");

const TROUBLES = {
  "a set that cannot render": BREAK_PAY,
  "a Release that cannot render": BREAK_MAIL,
  "a Release whose folder was deleted": { "mail/Chart.yaml": undefined, "mail/templates/app.yaml": undefined },
  "a set whose removal is not confirmed": {
    "hub/pay.yaml": undefined,
    "hub/mail.yaml": undefined,
    "pay/all.yaml": undefined,
    "pay/kustomization.yaml": undefined,
  },
};

for (const [title, trouble] of Object.entries(TROUBLES)) {
  testShop(`a deletion reaches production next to ${title}`, MAIL, async (shop, fleet) => {
    await shop.push(trouble);
    assert.doesNotMatch(JSON.stringify(await fleet.plan(DELETE)), /may take it over/);
    const [commit] = await shop.push(DELETE);
    await shop.expect("cart/old", "- -");
    await shop.expectStatus(commit, "success");
  });
}

testShop(
  "a Secret is kept without a sign, and the plan and both applications say so",
  folder("cart", "1", object("old", "1", "Secret")),
  async (shop, fleet) => {
    await shop.push(BREAK_PAY);
    const hold =
      /waits for ReleaseSet default\/pay .*missing.yaml.*may be data.*convoy sync cart-c1 -n default --prune-held/;
    assert.match(JSON.stringify(await fleet.plan(DELETE)), hold);
    await shop.expectStatus((await shop.push(DELETE))[0], "success: .*removed objects remain in cart-c1, cart-c2");
    await shop.expect("cart/old", "1 1", 20, SECRETS);
    assert.match(await fleet.output("status cart-c1"), hold);
    assert.doesNotMatch(JSON.stringify(await fleet.plan(folder("cart", "3"))), /"Delete"/);
    assert.match(await fleet.output("status pay"), /keep removed objects .*cart-c1, cart-c2/);
    await shop.run(`sync -l ${RELEASE_SET}=cart --prune-held`);
    await shop.expect("cart/old", "- -", 0, SECRETS);
  },
);

testShop(
  "a set and its parent do not wait for each other if a later wave adds a child with templates",
  {},
  async (shop) => {
    const mail = JSON.parse(MAIL["hub/mail.yaml" as never]);
    mail.metadata.annotations = { "convoy.kumodo.io/wave": "1" };
    const [commit] = await shop.push({
      ...DELETE,
      ...pipeline("cart", {}, { timeout: "30s" }),
      ...CHART,
      "hub/mail.yaml": JSON.stringify(mail),
    });
    await shop.run(`wait root --revision ${commit}`);
    await shop.expect("cart/old", "- -");
  },
);

const received = (name: string, namespace: string) => ({
  "mail/templates/moved.yaml":
    `{apiVersion: v1, kind: ConfigMap, metadata: {name: ${name}, namespace: ${namespace}, labels: {version: "2"}}}`,
});
/** No file has the name or the namespace. */
const COMPUTED = received('{{ print "o" "ld" }}', '{{ print "ca" "rt" }}');
const NAMED = received('{{ print "o" "ld" }}', "cart");
const MANUAL = child("mail", { ...inOwnNamespace("mail"), syncPolicy: "Manual" });

/** The commits of each move. */
const MOVES = {
  "in the commit that breaks the receiver": [{ ...DELETE, ...COMPUTED, ...BREAK_MAIL }],
  "to a receiver that was already broken": [BREAK_MAIL, { ...DELETE, ...COMPUTED }],
  "in two commits, to a broken receiver that names the namespace": [{ ...NAMED, ...BREAK_MAIL }, DELETE],
  "to a receiver that awaits approval": [MANUAL, { ...DELETE, ...COMPUTED }],
  "in two commits, to a receiver that awaits approval": [MANUAL, COMPUTED, DELETE],
  "to a receiver whose manifest is broken": [{ "hub/mail.yaml": BROKEN }, { ...DELETE, ...COMPUTED }],
};

for (const [title, commits] of Object.entries(MOVES)) {
  for (const shards of [undefined, [0, 1, 2]]) {
    testShop(
      `an object that moves ${title} is kept${shards ? ", after 25 commits and a restart with shards" : ""}`,
      MAIL,
      async (shop, fleet) => {
        const readUid = async () =>
          (await fleet.platform.clusters["c1"]!.client.get(CONFIG_MAPS, { namespace: "cart", name: "old" })).metadata
            .uid;
        const uid = await readUid();
        for (const commit of commits) await shop.push(commit);
        await shop.expect("cart/app", "2 2", 20);
        if (shards) await shop.age(shards);
        await shop.push({ ...MAIL, "mail/templates/bad.yaml": undefined });
        await shop.expect("cart/old", "2 -");
        assert.equal(await readUid(), uid);
      },
    );
  }
}

testShop("a prune and a removal pass broken neighbors after 25 commits and a restart with shards", {
  ...MAIL,
  ...child("web", inOwnNamespace("web")),
  ...folder("web", "1"),
}, async (shop) => {
  await shop.push(BREAK_PAY, BREAK_MAIL);
  await shop.age([0, 1, 2]);
  await shop.push(DELETE, { "hub/web.yaml": undefined });
  await shop.expect("cart/old", "- -");
  await shop.expect("web/app", "- -");
});

testShop(
  "a hold names the pause and the approval of the receiving set",
  pipeline("pay", APPROVAL),
  async (shop, fleet) => {
    await fleet.approve("pay");
    await shop.expect("pay/app", "1 1");
    await shop.run("pause releaseset/pay");
    await shop.push({ ...DELETE, ...folder("pay", "2", received("old", "cart")["mail/templates/moved.yaml"]) });
    await fleet.until(() => fleet.output("status cart-c2"), /paused: run "convoy unpause releaseset\/pay -n default"/);
    await shop.run("unpause releaseset/pay");
    await fleet.until(
      () => fleet.output("status cart-c2"),
      /needs an approval: run "convoy approve pay --step 2 --revision \w+ -n default"/,
    );
  },
);

const APPROVED_CART = {
  ...pipeline("cart", APPROVAL),
  ...folder("cart", "1", object("old"), object("key", "1", "Secret")),
};

testShop("an approval says that an object moves, or that its deletion waits", {
  ...APPROVED_CART,
  ...MAIL,
  ...pipeline("pay", APPROVAL),
}, async (shop, fleet) => {
  for (const name of ["cart", "pay"]) await fleet.approve(name);
  await shop.push(BREAK_MAIL, folder("pay", "2", received("old", "cart")["mail/templates/moved.yaml"]), DELETE);
  const commit = await fleet.commit(folder("cart", "3"));
  await shop.run(`wait releaseset/cart --step 1 --revision ${commit}`);
  const output = await shop.run(`approve cart --revision ${commit}`);
  assert.match(output, /old.*handed over to Release pay-c2/);
  assert.match(output, /Release cart-c1 keeps removed objects for Release default\/mail/);
});
