/** A parent reports the failure of a child until the health loop has seen its repair. That fails no good commit. */
import assert from "node:assert/strict";
import { API_VERSION, NOTIFICATIONS, RELEASE_SETS, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";

const web = (image: string) => ({ "web/app.yaml": deployment("web", { image, namespace: "default" }) });
const spec = { cluster: { name: "c1" }, ...inGit("web"), timeout: "20s" };
const child = (spec: object) => ({
  "hub/web.yaml": JSON.stringify({ apiVersion: API_VERSION, kind: "Release", metadata: { name: "web" }, spec }),
});
const FILES = { ...web("img:1"), ...child(spec) };

async function installRoot(fleet: SimulatedFleet) {
  const { url } = fleet.platform.sources.specs.git as { url: string };
  await fleet.cli(...`bootstrap root --git ${url} --branch main --path hub --no-wait`.split(" "));
  await fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "root" }, {
    type: "merge",
    body: { spec: inGit("hub") },
  });
  await fleet.until(() => fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded/);
}

/** Returns a function that joins the statuses of a commit. */
async function reportStatuses(fleet: SimulatedFleet, notification: object = {}) {
  const { receiver } = fleet.platform;
  await installRoot(fleet);
  await fleet.apply(SECRETS, "github", { stringData: { token: "dummy" } });
  const commitStatus = { source: { name: "apps" }, repository: "team/apps", apiURL: receiver.url };
  await fleet.apply(NOTIFICATIONS, "github", {
    spec: { type: "GitHub", commitStatus, secretRef: { name: "github" }, ...notification },
  });
  return (sha: string) => () =>
    Promise.resolve(
      receiver.requests.filter(({ path }) => path.endsWith(sha))
        .map(({ text }) => JSON.parse(text)).map(({ state, description }) => `${state}: ${description}`).join("\n"),
    );
}

async function suspendStatuses({ convoy }: SimulatedFleet, suspend: boolean) {
  const body = { spec: { suspend } };
  await convoy.client.patch(NOTIFICATIONS, { namespace: "default", name: "github" }, { type: "merge", body });
}

async function breakChild(fleet: SimulatedFleet, notification: object = {}) {
  const statuses = await reportStatuses(fleet, notification);
  await fleet.commit(web("img:broken"));
  await fleet.until(() => fleet.describe(RELEASES, "root", "Healthy"), /^Degraded/);
  await fleet.run(30);
  return statuses;
}

testFleet("the commit that repairs a child does not fail while the parent's health is behind", FILES, async (fleet) => {
  const statuses = await breakChild(fleet);
  fleet.convoy.killProcess("observer");
  const read = statuses(await fleet.commit(web("img:2")));
  await fleet.until(read, /./);
  await fleet.run(3);
  fleet.convoy.startProcess("observer");
  await fleet.until(read, /success/);
  assert.doesNotMatch(await read(), /failure/);
});

testFleet("a commit to a child that leaves it broken fails at once, and names the child", FILES, async (fleet) => {
  const read = (await breakChild(fleet))(await fleet.commit({ "web/README.md": "Notes" }));
  await fleet.run(8);
  assert.match(await read(), /^failure: .* failed: web\. .*cannot pull image/m);
});

testFleet("such a commit also fails if only the parent is selected", FILES, async (fleet) => {
  const read = (await breakChild(fleet, { releases: { names: ["root"] } }))(
    await fleet.commit({ "web/README.md": "Notes" }),
  );
  await fleet.run(25);
  assert.match(await read(), /^failure: Failed in a child of a parent Release$/m);
  assert.doesNotMatch(await read(), /success/);
});

/** Leaves the parent with a failed rollout whose timeout has passed. */
async function failParent(fleet: SimulatedFleet) {
  const statuses = await breakChild(fleet);
  await fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "root" }, {
    type: "merge",
    body: { spec: { timeout: "20s" } },
  });
  await fleet.commit(child({ ...spec, timeout: "40s" }));
  await fleet.until(() => fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Failed/);
  await fleet.run(25);
  return statuses;
}

testFleet(
  "a wait and a status for the commit that repairs a child outlast the parent's old failure",
  FILES,
  async (f) => {
    const statuses = await failParent(f);
    const sha = await f.commit(web("img:2-start-20s"));
    assert.doesNotMatch(await f.output(`wait root --revision ${sha}`), /error/);
    assert.match(await f.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded/);
    await f.until(statuses(sha), /success/);
    assert.doesNotMatch(await statuses(sha)(), /failure/);
  },
);

testFleet("a wait for a commit that leaves a child broken fails, and names the child", FILES, async (fleet) => {
  await failParent(fleet);
  const sha = await fleet.commit({ "web/README.md": "Notes" });
  assert.match(await fleet.output(`wait root --revision ${sha}`), /error: Rollout of release "web" failed/);
});

testFleet("a wait for a parent's commit fails if only a later one has repaired the child", FILES, async (fleet) => {
  await failParent(fleet);
  const sha = await fleet.commit({ "web/README.md": "Notes" });
  await fleet.cli("sync", "root");
  await fleet.run(8);
  await fleet.commit(web("img:2"));
  await fleet.until(() => fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded/);
  const output = await fleet.output(`wait root --revision ${sha}`);
  assert.match(output, /error: .* has failed in Release default\/web: TimedOut: .*It has failed since \w{7}$/m);
});

testFleet("a wait for a parent's commit accepts a later commit to a child that was healthy", FILES, async (fleet) => {
  await installRoot(fleet);
  const settings = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "settings", namespace: "default" } };
  const sha = await fleet.commit({ "hub/settings.yaml": JSON.stringify(settings) });
  await fleet.run(10);
  await fleet.commit(web("img:2"));
  await fleet.run(10);
  assert.match(await fleet.output(`wait root --revision ${sha}`), /release "root" rolled out/);
});

testFleet("a wait for a parent's commit fails if a child could not render it", FILES, async (fleet) => {
  await installRoot(fleet);
  const sha = await fleet.commit({ ...child({ ...spec, timeout: "40s" }), "web/app.yaml": "kind: [" });
  await fleet.until(() => fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Failed/);
  await fleet.commit(web("img:2"));
  await fleet.until(() => fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded/);
  assert.match(
    await fleet.output(`wait root --revision ${sha}`),
    /error: .*web could not render revision/,
  );
  assert.match(await fleet.output("history root"), /Succeeded .*Had failed before it recovered/);
});

testFleet("a wait for a parent's commit fails if a later one replaced it in a child", FILES, async (fleet) => {
  await installRoot(fleet);
  const sha = await fleet.commit({ ...child({ ...spec, timeout: "60s" }), ...web("img:broken") });
  await fleet.run(10);
  await fleet.commit(web("img:2"));
  assert.match(
    await fleet.output(`wait root --revision ${sha}`),
    /error: .* has failed in Release default\/web: .*cannot pull image/,
  );
});

testFleet("a wait for a parent's commit fails if that commit later failed in a set", FILES, async (fleet) => {
  await installRoot(fleet);
  const strategy = { steps: [{ clusters: { names: ["c2"] }, soak: "90s" }] };
  const template = { spec: inGit("api") };
  const set = { apiVersion: API_VERSION, kind: "ReleaseSet", metadata: { name: "api" } };
  const api = (image: string) => ({ "api/app.yaml": deployment("api", { image, namespace: "default" }) });
  const sha = await fleet.commit({
    "hub/api.yaml": JSON.stringify({ ...set, spec: { clusters: { names: ["c2"] }, template, strategy } }),
    ...api("img:1-crash-45s"),
  });
  await fleet.until(() => fleet.describe(RELEASE_SETS, "api", "RolloutSucceeded"), /^Soaking/);
  await fleet.run(60);
  await fleet.commit(api("img:2"));
  await fleet.run(30);
  assert.match(
    await fleet.output(`wait root --revision ${sha}`),
    /error: .* failed in step 1 of ReleaseSet default\/api: .*crashed/,
  );
});

testFleet("a commit that breaks a child has no success if only the parent is selected", FILES, async (fleet) => {
  const statuses = await reportStatuses(fleet, { releases: { names: ["root"] } });
  const good = statuses(await fleet.commit(web("img:2")));
  await fleet.until(good, /success/);
  fleet.convoy.killProcess("observer");
  const bad = statuses(await fleet.commit(web("img:broken")));
  await fleet.run(8);
  fleet.convoy.startProcess("observer");
  await fleet.until(bad, /failure/);
  assert.doesNotMatch(await bad(), /success/);
});

testFleet("the status of a selected parent waits for its set, but not for a held Release", FILES, async (fleet) => {
  const statuses = await reportStatuses(fleet, { releases: { names: ["root"] } });
  const set = { apiVersion: API_VERSION, kind: "ReleaseSet", metadata: { name: "api" } };
  const api = (image: string) => ({ "api/app.yaml": deployment("api", { image, namespace: "default" }) });
  const template = { spec: { ...inGit("api"), timeout: "20s" } };
  const first = await fleet.commit({
    "hub/api.yaml": JSON.stringify({ ...set, spec: { clusters: { names: ["c1", "c2"] }, template } }),
    ...api("img:1"),
    ...child({ ...spec, syncPolicy: "Manual" }),
  });
  await fleet.until(statuses(first), /success/);
  await fleet.until(statuses(await fleet.commit({ ...web("img:2"), ...api("img:2") })), /success/);
  fleet.convoy.killProcess("observer");
  const bad = statuses(await fleet.commit(api("img:broken")));
  await fleet.run(8);
  fleet.convoy.startProcess("observer");
  await fleet.until(bad, /failure/);
  assert.doesNotMatch(await bad(), /success/);
});

testFleet("a parent's rollout that a later commit has repaired gives its commit no success", FILES, async (fleet) => {
  const statuses = await reportStatuses(fleet, { releases: { names: ["root"] } });
  const read = statuses(await fleet.commit({ ...child({ ...spec, timeout: "60s" }), ...web("img:broken") }));
  await fleet.until(read, /pending/);
  await suspendStatuses(fleet, true);
  const repair = statuses(await fleet.commit(web("img:2")));
  await fleet.until(() => fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded/);
  await suspendStatuses(fleet, false);
  await fleet.until(repair, /success/);
  assert.doesNotMatch(await read(), /success/);
});

testFleet("the status of a selected parent does not wait until unaffected children record it", FILES, async (fleet) => {
  fleet.convoy.killProcess("manager");
  fleet.convoy.maxUndeferredReleases = 0;
  fleet.convoy.startProcess("manager");
  const statuses = await reportStatuses(fleet, { releases: { names: ["root"] } });
  await fleet.run(5);
  const read = statuses(await fleet.commit({ "README.md": "Notes" }));
  await fleet.run(8);
  assert.match(await read(), /success/);
});

testFleet("a child's rollback gives the selected parent no success for that commit", FILES, async (fleet) => {
  const statuses = await reportStatuses(fleet, { releases: { names: ["root"] } });
  const read = statuses(await fleet.commit(web("img:broken")));
  await fleet.run(7);
  await fleet.cli("rollback", "web");
  await fleet.run(40);
  assert.doesNotMatch(await read(), /success/);
});

const SELECTIONS = { "all Releases": undefined, "the parent": { names: ["root"] }, "the child": { names: ["web"] } };

for (const [title, releases] of Object.entries(SELECTIONS)) {
  testFleet(`a status for ${title} closes a commit with the result of its wait`, FILES, async (fleet) => {
    const statuses = await reportStatuses(fleet, { releases });
    await fleet.applySet("api", inGit("api"));
    await fleet.until(statuses(await fleet.commit({ "api/map.yaml": versioned("api", "1") })), /success/);
    const sha = await fleet.commit(web("img:2-start-10s"));
    await fleet.until(statuses(sha), /pending/);
    await suspendStatuses(fleet, true);
    assert.match(await fleet.output(`wait root --revision ${sha}`), /release "root" rolled out/);
    await fleet.commit(web("img:3"));
    await fleet.run(8);
    await suspendStatuses(fleet, false);
    await fleet.until(statuses(sha), /success|error/);
    assert.match(await statuses(sha)(), /^success/m);
  });
}

testFleet("a commit that was applied only with zero replicas is not closed as a success", FILES, async (fleet) => {
  const statuses = await reportStatuses(fleet, { releases: { names: ["web"] } });
  await fleet.cli("suspend", "web");
  const read = statuses(await fleet.commit(web("img:broken")));
  await fleet.run(20);
  await fleet.commit(web("img:2"));
  await fleet.run(30);
  assert.match(await read(), /^(pending.*\n?)+$/);
});
