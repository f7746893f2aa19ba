/** A failure is listed once, with its cause and the commit that introduced it, while another team keeps committing. */
import assert from "node:assert/strict";
import { RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { shortenCause } from "../../../shared/api/state/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { object, testShop } from "../teams/shop.ts";
import {
  addOtherRepository,
  app,
  BROKEN,
  child,
  type Files,
  inOther,
  installRoot,
  notes,
  set,
  settings,
} from "./commit_cases.ts";
import { APP_CHART, GENERATING_ROOT, tag } from "./generating_root.ts";

/** Commits the change, and then changes `pay` while the retries run. Returns the abbreviated commits. */
async function commitAmongOthers(fleet: SimulatedFleet, change: Files): Promise<{ own: string; others: RegExp }> {
  const own = (await fleet.commit(change)).slice(0, 7);
  const others: string[] = [];
  for (const seconds of [6, 45]) {
    await fleet.run(6);
    others.push((await fleet.commit(tag("pay", { tag: `v${own}-${seconds}` }))).slice(0, 7));
    await fleet.run(seconds);
  }
  return { own, others: new RegExp(others.join("|")) };
}

testFleet("retries keep the commit of a rollout in the history", GENERATING_ROOT, async (fleet) => {
  await installRoot(fleet);
  fleet.platform.clusters["c1"]!.crash!(["cart"]);
  const { own, others } = await commitAmongOthers(fleet, tag("cart", { tag: 2 }));
  const history = await fleet.output("history cart");
  assert.match(history, new RegExp(`TimedOut +main@sha1:${own} .*Retry 2`));
  assert.doesNotMatch(history, others);
});

const INVALID = { jobs: "No_name" };
const REJECTED = "CronJob default/cart-No_name-a, CronJob default/cart-No_name-b: metadata.name: a lowercase RFC 1123";

/** Checks that `convoy status` has one entry, and that neither it nor the Release's report names another commit. */
async function assertOneEntry(
  fleet: SimulatedFleet,
  name: string,
  cause: string,
  { own, others }: { own: string; others: RegExp },
): Promise<string> {
  const list = await fleet.output("status");
  assert.equal(list.match(/^ {2}Next: /gm)?.length, 1, list);
  assert.match(list, new RegExp(`^Failing: Release ${name} .*\\n  ${cause}.*\\n  It .* since ${own}\\n`, "m"));
  assert.doesNotMatch(list, others);
  const report = await fleet.output(`status ${name}`);
  assert.match(report, new RegExp(`^Cause: +${cause}.*\\n +It .* since ${own}\\n`, "m"));
  const lines = report.split("\n").filter((line) =>
    !/^(Revision|Unchanged up to):| True |Waiting for Release/.test(line)
  );
  assert.doesNotMatch(lines.join("\n"), others);
  return list + report;
}

testFleet("rejected objects are one failure, which keeps its commit", GENERATING_ROOT, async (fleet) => {
  await installRoot(fleet);
  const commits = await commitAmongOthers(fleet, tag("cart", INVALID));
  const output = await assertOneEntry(fleet, "cart", REJECTED, commits);
  assert.match(output, /3 Releases .*: 1 failing, 1 with a failing child, 1 ready/);
  assert.equal(output.match(/must consist of/g)?.length, 2, output);
  assert.doesNotMatch(output, /cart-job-a/);
  assert.doesNotMatch(await fleet.output("history cart"), commits.others);

  // An image update has the same failure, and a restart loses nothing.
  await fleet.commit(tag("cart", { ...INVALID, tag: 2 }));
  fleet.convoy.killProcess("manager");
  fleet.convoy.startProcess("manager");
  await fleet.run(40);
  await assertOneEntry(fleet, "cart", REJECTED, commits);

  await fleet.commit(tag("cart", { tag: 2 }));
  await fleet.until(() => fleet.output("status"), /^3 Releases .*: 3 ready/);
  await assertOneEntry(fleet, "cart", REJECTED, await commitAmongOthers(fleet, tag("cart", INVALID)));
});

testFleet("each new failure names its own commit", GENERATING_ROOT, async (fleet) => {
  await installRoot(fleet);
  fleet.platform.clusters["c1"]!.crash!(["migrate", "cart"]);
  const cases: [object, string][] = [
    [{ tag: 2 }, "Deployment default/cart: container c is crashing"],
    [{ hook: true }, "hook migrate .PreApply. failed"],
  ];
  for (const [values, cause] of cases) {
    await assertOneEntry(fleet, "cart", cause, await commitAmongOthers(fleet, tag("cart", values)));
  }
  // Now break the render too. The status must still report that the Deployment crashes.
  const { own, others } = await commitAmongOthers(fleet, tag("cart", { error: "no such tag" }));
  const list = await fleet.output("status");
  assert.match(list, new RegExp(`Cannot render: .*no such tag\\n.* since ${own}\\n[^]*default/cart.*is crashing`));
  assert.doesNotMatch(list, others);
});

testFleet("a removal that awaits confirmation is one entry", GENERATING_ROOT, async (fleet) => {
  await installRoot(fleet);
  const body = { spec: { hub: { maxDelete: 0 } } };
  await fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "root" }, { type: "merge", body });
  const commits = await commitAmongOthers(fleet, { "hub/tags/cart": undefined });
  await assertOneEntry(fleet, "root", "The source would delete 1 object .*default/cart", commits);
});

const PLAIN_ROOT = { ...APP_CHART, ...child("cart", { ...inGit("app"), render: { targetNamespace: "default" } }) };

testFleet(
  "a root that cannot be rendered is one entry",
  { ...PLAIN_ROOT, ...child("pay"), ...app("pay", "1") },
  async (fleet) => {
    await installRoot(fleet);
    const own = (await fleet.commit({ "hub/pay.yaml": BROKEN })).slice(0, 7);
    await fleet.run(10);
    const other = (await fleet.commit(app("pay", "2"))).slice(0, 7);
    await fleet.run(20);
    await assertOneEntry(fleet, "root", "Cannot render: .*pay.yaml", { own, others: new RegExp(other) });
    assert.match(await fleet.output("status"), /^ {2}Waiting for it: pay$/m);
  },
);

testFleet("no commit is named for a failure that an edit of the Release causes", APP_CHART, async (fleet) => {
  const apply = (values: object): Promise<void> =>
    fleet.applyRelease("cart", "c1", { ...inGit("app"), render: { targetNamespace: "default", helm: { values } } });
  await apply({});
  await fleet.run(10);
  await fleet.commit({ "app/README.md": "Changes no object" });
  for (const values of [INVALID, { error: "no such tag" }]) {
    await fleet.run(10);
    await apply(values);
    await fleet.run(10);
    const report = await fleet.output("status cart");
    assert.match(report, /^Cause: /m);
    assert.doesNotMatch(report, / since /);
  }
});

testFleet("a child of another repository fails with the commit of its root", PLAIN_ROOT, async (fleet) => {
  const withValues = (values: object): Files =>
    child("cart", { ...inOther("app"), render: { targetNamespace: "default", helm: { values } } });
  await addOtherRepository(fleet, APP_CHART);
  await fleet.commit(withValues({}));
  await installRoot(fleet);
  for (const [values, cause] of [[INVALID, REJECTED], [{ error: "no tag" }, "Cannot render"]] as const) {
    const own = (await fleet.commit(withValues(values))).slice(0, 7);
    const other = (await fleet.commit(notes(own))).slice(0, 7);
    await fleet.run(20);
    await assertOneEntry(fleet, "cart", cause, { own, others: new RegExp(other) });
  }
});

testFleet(
  "a set that awaits its removal is one entry",
  { ...APP_CHART, ...set("app"), ...settings("1") },
  async (fleet) => {
    await installRoot(fleet);
    const body = { spec: { hub: { maxDelete: 0 } } };
    await fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "root" }, { type: "merge", body });
    const own = (await fleet.commit({ "hub/app.yaml": undefined })).slice(0, 7);
    await fleet.run(10);
    const other = (await fleet.commit({ ...settings("2"), "app/values.yaml": "{tag: 2, jobs: job}" })).slice(0, 7);
    await fleet.run(20);
    await assertOneEntry(fleet, "root", "The source would delete 1 object", { own, others: new RegExp(other) });
  },
);

testFleet("a set's rejected objects are one entry", { ...APP_CHART, ...set("app") }, async (fleet) => {
  await installRoot(fleet);
  const own = (await fleet.commit({ "app/values.yaml": "{tag: 1, jobs: No_name}" })).slice(0, 7);
  await fleet.run(10);
  await fleet.commit(notes("new"));
  await fleet.run(30);
  const list = await fleet.output("status");
  assert.equal(list.match(/^ {2}Next: /gm)?.length, 1, list);
  assert.match(
    list,
    new RegExp(`${own}.*: CronJob \\S+-a, CronJob \\S+-b failed: metadata.name: a lowercase RFC 1123`),
  );
  assert.match(await fleet.output("status app-c1"), new RegExp(`It has failed since ${own}\\n`));
});

const ROLLS_BACK = child("web", { timeout: "10s", remediation: { retries: 1, rollback: true } });

testFleet("an automatic rollback also keeps the commit", { ...ROLLS_BACK, ...app("web", "1") }, async (fleet) => {
  await installRoot(fleet);
  const own = (await fleet.commit({ "web/map.yaml": versioned("No_name", "1") })).slice(0, 7);
  await fleet.run(6);
  const others = new RegExp((await fleet.commit(notes("new"))).slice(0, 7));
  await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /^RolledBack/);
  await fleet.run(10);
  await assertOneEntry(fleet, "web", "ConfigMap default/No_name: metadata.name", { own, others });
  const history = await fleet.output("history web");
  assert.match(history, new RegExp(`Automatic rollback of main@sha1:${own}`));
  assert.doesNotMatch(history, others);
});

testFleet("two causes also keep two commits", { ...child("web"), ...app("web", "1") }, async (fleet) => {
  await installRoot(fleet);
  const label = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "b", namespace: "default", labels: { a: "v 2" } },
  };
  const first = (await fleet.commit({ "web/a.yaml": versioned("No_name", "1") })).slice(0, 7);
  await fleet.run(10);
  const own = (await fleet.commit({ "web/b.yaml": JSON.stringify(label) })).slice(0, 7);
  await fleet.run(10);
  assert.match(await fleet.output("status web"), new RegExp(`No_name: .*\\n +It has failed since ${first}\\n`));
  const repair = (await fleet.commit({ "web/a.yaml": undefined })).slice(0, 7);
  await fleet.run(10);
  await assertOneEntry(fleet, "web", "ConfigMap default/b: metadata.labels", {
    own,
    others: new RegExp(`${first}|${repair}`),
  });
});

const CHART_SET = { ...APP_CHART, ...set("app") };

testShop("a wait prints a failure once", CHART_SET, async (shop, fleet) => {
  const [commit] = await shop.push({ "app/values.yaml": "{tag: 1, jobs: No_name}" });
  const output = await fleet.output(`wait root --revision ${commit}`);
  assert.match(output, /^error: .*must consist of/m);
  assert.equal(output.match(/must consist of/g)!.length, 1, output);
});

testShop("a set's render error names the commit that introduced it", CHART_SET, async (shop, fleet) => {
  const [good, broken, last] = (await shop.push(
    { "app/values.yaml": "{tag: 2, jobs: job}" },
    { "app/templates/bad.yaml": "{{ broken" },
    { "app/values.yaml": "{tag: 3, jobs: job}" },
  )).map((commit) => commit.slice(0, 7));
  const output = await fleet.output(`wait root --revision ${broken}`);
  assert.match(output, new RegExp(`^error: .*bad.yaml.* arrived together with ${last}, so`, "m"));
  assert.doesNotMatch(output, new RegExp(good!));
  assert.match(await fleet.output("status"), new RegExp(`failed on c1 with ${broken}: Cannot render`));
});

const SECRET_INPUT = child("web", { render: { substitute: { variablesFrom: [{ kind: "Secret", name: "web" }] } } });

testShop("a commit status has the masked cause", { ...CHART_SET, ...app("web", "1") }, async (shop, fleet) => {
  const [unrendered] = await shop.push({ "app/templates/bad.yaml": "{{ broken" });
  await shop.expectStatus(unrendered, "failure: . of 2 Releases failed: app-c1.*bad.yaml.*not defined");

  await fleet.apply(SECRETS, "web", { stringData: { password: "swordfish swordfish" } });
  const [rejected] = await shop.push({ ...SECRET_INPUT, "web/map.yaml": object("map", "${password}") });
  await shop.expectStatus(rejected, "failure: 1 of 2 Releases failed: web. ConfigMap .*map");
  const [refused] = await shop.push({ "hub/web.yaml": BROKEN });
  await shop.expectStatus(refused, "failure: .* failed: root. .*web.yaml");
  for (const { text } of fleet.platform.receiver.requests) {
    assert.doesNotMatch(text, /swordfish/);
    assert.ok(JSON.parse(text).description.length <= 140, text);
  }
});

const DATABASE_CHART = {
  "db/Chart.yaml": "{apiVersion: v2, name: postgres, version: 1.0.0}",
  "db/templates/statefulset.yaml": "image: {{ .Values.image.registry }}",
};

testFleet("a shortened error of Helm names the template and the expression", DATABASE_CHART, async (fleet) => {
  await fleet.applyRelease("db", "c1", inGit("db"));
  await fleet.until(() => fleet.describe(RELEASES, "db", "Applied"), /^RenderFailed/);
  const message = (await fleet.describe(RELEASES, "db", "Applied")).replace("RenderFailed: ", "");
  const cause = "Cannot render: statefulset.yaml:1:17 at <.Values.image.registry>: nil pointer evaluating interface";
  assert.equal(shortenCause(message, 150), `${cause} {}.registry`);
  assert.equal(shortenCause(message, 100), `${cause} …`);

  await fleet.commit({
    "db/templates/statefulset.yaml": 'image: {{ include "image" . }}',
    "db/templates/_helpers.tpl": '{{ define "image" }}{{ .Values.image.tag }}{{ end }}',
  });
  await fleet.until(() => fleet.describe(RELEASES, "db", "Applied"), /_helpers/);
  const nested = shortenCause(await fleet.describe(RELEASES, "db", "Applied"), 110);
  assert.match(nested, /Cannot render: _helpers.tpl:1:30 at <.Values.image.tag>: nil pointer/);
});
