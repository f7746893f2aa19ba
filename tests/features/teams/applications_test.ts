/** Where a commit is, the state of each application, and commands that take an application's name. */
import assert from "node:assert/strict";
import { inProcessTransport } from "../../../apiserver/generic/mod.ts";
import { API_VERSION, GRANTS, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import type { CommitReport } from "../../../shared/api/state/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import type { SimulatedFleet } from "../../harness/simulated_fleet.ts";
import { addTenant } from "../../support/ui/fleet.ts";
import { child, notes } from "../reporting/commit_cases.ts";
import { APPROVAL, BREAK_HUB, BREAK_PAY, folder, inOwnNamespace, object, pipeline, testShop } from "./shop.ts";

const image = (name: string, tag: string) =>
  folder(name, tag, deployment(name, { image: `${name}:${tag}`, namespace: name }));
const short = (commit: string | undefined) => commit!.slice(0, 7);
const GATED = { ...pipeline("cart", APPROVAL), ...image("cart", "1") };

/** Waits for a report such as `cart Waiting: Deployed Waiting`. A plus marks a cluster that is at a later commit. */
function expectPlaces(fleet: SimulatedFleet, commit: string | undefined, expected: string): Promise<void> {
  return fleet.until(async () => {
    const { applications }: CommitReport = JSON.parse(await fleet.output(`status --revision ${commit} -o json`));
    return applications.map(({ name, state, clusters }) =>
      `${name} ${state}:${clusters.map((one) => ` ${one.state}${one.laterCommit ? "+" : ""}`).join("")}`
    ).join("; ");
  }, new RegExp(`^${RegExp.escape(expected)}$`));
}

/** Runs the command that the report of a commit suggests. */
async function follow(fleet: SimulatedFleet, commit: string | undefined, title: string): Promise<string> {
  const read = () => fleet.output(`status --revision ${short(commit)}`);
  const pattern = new RegExp(`${title}: convoy ((approve|rollback|unp).*)`);
  await fleet.until(read, pattern);
  return await fleet.output(pattern.exec(await read())![1]!);
}

testShop("a commit is followed to production and back with the suggested commands", GATED, async (shop, fleet) => {
  await fleet.approve("cart");
  await shop.run("wait cart");
  const [own, readme, broken, later] = await shop.push(image("cart", "2"), notes("new"), BREAK_PAY, image("cart", "3"));
  await expectPlaces(fleet, own, "cart Waiting: Deployed+ Waiting");
  assert.match(await fleet.output("approve cart"), /no step waiting for approval. Step 1: Waiting until the new Pods/);
  await expectPlaces(fleet, broken, "pay Failed: Failed Waiting");
  assert.match(await shop.run(`status --revision ${broken}`), /rolled back from \w{7}: Cannot render.*missing.yaml/);
  assert.match(await shop.run(`status --revision ${readme}`), /It changes no application\./);
  assert.match(
    await fleet.output("status --revision 1234567"),
    /error: Commit 1234567 is not among the fetched commits/,
  );

  const commits = ` +${short(later)}\\n +${short(own)}\\n`;
  assert.match(await follow(fleet, own, "Next"), new RegExp(`Commits:${commits}[^]*cart:1 -> cart:3`));
  await expectPlaces(fleet, own, "cart Deployed: Deployed+ Deployed+");
  await expectPlaces(fleet, later, "cart Deployed: Deployed Deployed");
  await shop.expect("cart/app", "3 3");
  assert.match(await follow(fleet, later, "Undo"), new RegExp(`Versions: +cart:3 -> cart:1\\n +Undoes:${commits}`));
  await shop.expect("cart/app", "3 1");
  await expectPlaces(fleet, own, "cart RolledBack: Deployed+ RolledBack");
});

testShop("a commit that is reverted or fails is never shown in production", GATED, async (shop, fleet) => {
  await fleet.approve("cart");
  await shop.run("wait cart");
  const [reverted] = await shop.push(image("cart", "2"));
  await shop.push(image("cart", "1"));
  await expectPlaces(fleet, reverted, "cart Reverted: Reverted+ Reverted+");
  const [bad] = await shop.push(image("cart", "broken"));
  await expectPlaces(fleet, bad, "cart Failed: RolledBack Waiting");
  await shop.push(image("cart", "3"));
  await expectPlaces(fleet, bad, "cart Failed: Failed Waiting");
  await shop.expect("cart/app", "3 1");
});

const labeled = (team: string) =>
  child("blog", { ...inOwnNamespace("blog"), render: { targetNamespace: "blog", commonLabels: { team } } });

for (
  const [input, edit] of Object.entries({
    files: (tag: string) => ({ "blog/all.yaml": object("app", tag) }),
    manifest: labeled,
  })
) {
  testShop(`a commit to a Release's ${input} that is rolled back and reverted keeps its status, and passes no wait`, {
    ...labeled("1"),
    ...folder("blog", "1"),
  }, async (shop, fleet) => {
    const [bad] = await shop.push(edit("2"));
    await shop.expectStatus(bad, "success");
    await shop.run("rollback blog --wait");
    await shop.run("unpin blog");
    await fleet.run(10);
    const [revert] = await shop.push(edit("1"));
    await shop.expectStatus(revert, "success");
    await shop.expectStatus(bad, "success");
    const [later] = await shop.push({ "blog/kustomization.yaml": "{resources: [all.yaml], nameSuffix: -new}" });
    await expectPlaces(fleet, later, "blog Deployed: Deployed");
    await expectPlaces(fleet, bad, "blog Reverted: Reverted+");
    assert.doesNotMatch(await shop.run(`status --revision ${bad}`), /git revert/);
    assert.match(await fleet.output(`wait root --revision ${bad}`), /^error: .*was rolled back/m);
    await shop.push(edit("2"));
    await expectPlaces(fleet, bad, "blog Deployed: Deployed+");
  });
}

testShop("a revert counts only on the clusters that have it, also after other commits", GATED, async (shop, fleet) => {
  await fleet.approve("cart");
  await shop.run("wait cart");
  const [bad] = await shop.push(image("cart", "2"));
  await follow(fleet, bad, "Next");
  await shop.expect("cart/app", "2 2");
  const other = { "cart/kustomization.yaml": "{resources: [all.yaml], commonAnnotations: {a: b}}" };
  await shop.push(other, { ...image("cart", "1"), ...other });
  await expectPlaces(fleet, bad, "cart Deployed: Reverted+ Deployed");
  assert.match(await shop.run(`status --revision ${bad}`), /\nIt is already reverted by \w{7}\b/);
  await fleet.approve("cart");
  await expectPlaces(fleet, bad, "cart Reverted: Reverted+ Reverted+");
  await shop.expect("cart/app", "1 1");
});

testShop("a commit that is included or reverted has the time of that event, and no advice to revert it again", {
  ...child("blog", inOwnNamespace("blog")),
  ...folder("blog", "1"),
}, async (shop, fleet) => {
  /** Deploys the files. Returns the commit and the time of its deployment. */
  async function deploy(files: Record<string, string>): Promise<[string, string]> {
    await fleet.run(60);
    const [commit] = await shop.push(files);
    await expectPlaces(fleet, commit, "blog Deployed: Deployed");
    return [commit!, /deployed since (\S+)/.exec(await shop.run(`status --revision ${commit}`))![1]!];
  }
  const annotate = (value: string) => ({
    "blog/kustomization.yaml": `{resources: [all.yaml], commonAnnotations: {a: ${value}}}`,
  });
  const [own, ownTime] = await deploy({ "blog/all.yaml": object("app", "2") });
  const [later, laterTime] = await deploy(annotate("b"));
  const included = await shop.run(`status --revision ${own}`);
  const [revert, revertTime] = await deploy({ "blog/all.yaml": object("app", "1") });
  await deploy(annotate("c"));
  const reverted = await shop.run(`status --revision ${own}`);

  const [broken] = await shop.push({ "blog/all.yaml": "a: [" });
  await expectPlaces(fleet, broken, "blog Failed: Failed");
  assert.match(await shop.run(`status --revision ${broken}`), /git revert/);
  const [repair] = await shop.push({ "blog/all.yaml": object("app", "1") });
  await shop.expectStatus(repair, "success");
  const repaired = await shop.run(`status --revision ${broken}`);

  assert.match(
    included,
    RegExp(`included in ${short(later)} since ${laterTime} .*first deployed ${ownTime}[^]*git revert`),
  );
  assert.match(reverted, RegExp(`reverted since ${revertTime} .*reverted by ${short(revert)}`));
  assert.match(repaired, RegExp(`It is already reverted by ${short(repair)}`));
  assert.doesNotMatch(reverted + repaired, /git revert/);
});

testShop("commits to manifests and to single Releases are located too", GATED, async (shop, fleet) => {
  await fleet.approve("cart");
  await shop.run("wait cart");
  const [edit] = await shop.push(
    pipeline("cart", APPROVAL, { render: { targetNamespace: "cart", commonLabels: { version: "9" } } }),
  );
  await expectPlaces(fleet, edit, "cart Waiting: Deployed Waiting");
  await follow(fleet, edit, "Next");
  await expectPlaces(fleet, edit, "cart Deployed: Deployed Deployed");
  const [added] = await shop.push({ ...child("blog", inOwnNamespace("blog")), ...folder("blog", "1") });
  await expectPlaces(fleet, added, "blog Deployed: Deployed");
  await shop.run("pause blog");
  const [held] = await shop.push(folder("blog", "2"));
  await expectPlaces(fleet, held, "blog Waiting: Waiting");
  await follow(fleet, held, "Next");
  assert.match(await follow(fleet, held, "Undo"), new RegExp(`Undoes: +${short(held)}`));
  await expectPlaces(fleet, held, "blog RolledBack: RolledBack");
  await expectPlaces(fleet, (await shop.push(BREAK_HUB))[0], "root Failed:");
});

testShop("another tenant learns nothing about a commit, even by naming its repository", {}, async (shop, fleet) => {
  const [commit] = await shop.push(folder("cart", "2"));
  const { client, server } = fleet.convoy;
  await addTenant(client, "other", "ann");
  const spec = { cluster: { name: "c1" }, source: { namespace: "default", git: { repository: "apps", path: "cart" } } };
  const grant = { namespaces: ["other"], sources: [{ kind: "GitRepository", name: "apps" }] };
  await fleet.apply(RELEASES, "own", {
    metadata: { namespace: "other", name: "own" },
    spec: { ...spec, suspend: true },
  });
  await fleet.run(5);
  const path = `/apis/${API_VERSION}/namespaces/other/releases/own/source?part=report&revision=${commit}`;
  const ann = inProcessTransport(server.handler, { name: "ann", groups: ["system:authenticated"] });
  const read = async () => JSON.parse(await (await ann.request({ method: "GET", path, headers: {} })).text()).report;
  const search = async () => {
    const query = path.replace(/\?.*/, `?part=commits&search=${commit!.slice(0, 7)}`);
    const { commits } = JSON.parse(await (await ann.request({ method: "GET", path: query, headers: {} })).text());
    return commits.map(({ sha }: { sha: string }) => sha);
  };
  assert.equal(await read(), null);
  assert.deepEqual(await search(), []);
  await fleet.apply(GRANTS, "other", { spec: grant });
  await fleet.run(5);
  assert.deepEqual(await search(), [commit]);
  assert.deepEqual((await read()).applications.map(({ name }: { name: string }) => name), ["own"]);
});

testShop("the overview has one state and one cause for each application", GATED, async (shop, fleet) => {
  await fleet.approve("cart");
  await shop.run("wait cart");
  await shop.push(image("cart", "2"), BREAK_PAY);
  await shop.run("wait cart --step 1");
  const overview = await shop.run("status");
  assert.match(overview, /^APPLICATION.*\npay +Failing\ncart +Waiting +step 1: cart:2; step 2: cart:1\n/);
  assert.deepEqual(overview.match(/^(Failing|Waiting): \w+ \S+/gm), [
    "Failing: ReleaseSet pay",
    "Waiting: ReleaseSet cart",
  ]);
  await fleet.convoy.client.patch(RELEASE_SETS, { namespace: "default", name: "cart" }, {
    type: "merge",
    body: { metadata: { labels: { team: "shop" } } },
  });
  const own = await shop.run("status -l team=shop");
  assert.match(own, /2 Releases matching/);
  assert.doesNotMatch(own, /pay/);

  for (const command of ["history", "tree", "diff", "events", "sync", "pause", "unpause", "pin", "unpin"]) {
    assert.match(await shop.run(`${command} -n default cart`), /releaseset|step/i, command);
  }
  for (const command of ["logs", "restart", "render"]) {
    assert.match(
      await fleet.output(`${command} cart`),
      /needs one cluster.* cart-c1 \(on c1\), cart-c2 \(on c2\)/,
      command,
    );
  }
  assert.match(await fleet.output("rollback release/cart"), /^error/m);
  await shop.run("rollback cart");
  await shop.expect("cart/app", "1 1");
});

testShop("an earlier commit keeps its place and its blame when others follow", GATED, async (shop, fleet) => {
  await fleet.approve("cart");
  await shop.run("wait cart");
  const [shipped] = await shop.push(image("cart", "2"));
  await follow(fleet, shipped, "Next");
  await shop.run("wait cart");
  const [broken] = await shop.push(BREAK_PAY);
  await expectPlaces(fleet, broken, "pay Failed: Failed Waiting");
  const [innocent] = await shop.push({ ...folder("pay", "2"), ...BREAK_PAY }, image("cart", "3"));
  await shop.run("wait cart --step 1");
  await expectPlaces(fleet, shipped, "cart Deployed: Deployed+ Deployed");
  assert.match(
    await shop.run("status"),
    new RegExp(`from ${short(innocent)}, and has failed since ${short(broken)}: Cannot render`),
  );
});

testShop("a commit lists no application that was added later, and names its revert", {}, async (shop, fleet) => {
  const first = /sha1:(\w{40})/.exec(await shop.run("get gitrepositories apps -o json"))![1];
  await shop.push({ ...pipeline("blog"), ...folder("blog", "1") });
  await shop.expect("blog/app", "1 1");
  assert.deepEqual((await shop.run(`status --revision ${first}`)).match(/^\w+(?=: )/gm)!.sort(), ["cart", "pay"]);
  const [change] = await shop.push(folder("blog", "2"));
  await shop.expect("blog/app", "2 2");
  const [, revert] = await shop.push(folder("blog", "3"), folder("blog", "1"));
  await fleet.until(() => fleet.output(`status --revision ${change}`), new RegExp(`replaced by ${short(revert)}`));
});
