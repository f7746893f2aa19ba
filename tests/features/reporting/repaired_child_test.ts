/** A parent reports the failure of a child until the health loop has seen its repair. That fails no good commit. */
import assert from "node:assert/strict";
import { API_VERSION, NOTIFICATIONS, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import { inGit, type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";

const web = (image: string) => ({ "web/app.yaml": deployment("web", { image, namespace: "default" }) });
const spec = { cluster: { name: "c1" }, ...inGit("web"), timeout: "20s" };
const child = (spec: object) => ({
  "hub/web.yaml": JSON.stringify({ apiVersion: API_VERSION, kind: "Release", metadata: { name: "web" }, spec }),
});
const FILES = { ...web("img:1"), ...child(spec) };

/** Returns a function that joins the statuses of a commit. */
async function breakChild(fleet: SimulatedFleet, notification: object = {}) {
  const { receiver, sources } = fleet.platform;
  const { url } = sources.specs.git as { url: string };
  await fleet.cli(...`bootstrap root --git ${url} --branch main --path hub --no-wait`.split(" "));
  await fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "root" }, {
    type: "merge",
    body: { spec: inGit("hub") },
  });
  await fleet.apply(SECRETS, "github", { stringData: { token: "dummy" } });
  const commitStatus = { source: { name: "apps" }, repository: "team/apps", apiURL: receiver.url };
  await fleet.apply(NOTIFICATIONS, "github", {
    spec: { type: "GitHub", commitStatus, secretRef: { name: "github" }, ...notification },
  });
  await fleet.until(() => fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded/);
  await fleet.commit(web("img:broken"));
  await fleet.until(() => fleet.describe(RELEASES, "root", "Healthy"), /^Degraded/);
  await fleet.run(30);
  return (sha: string) => () =>
    Promise.resolve(
      receiver.requests.filter(({ path }) => path.endsWith(sha))
        .map(({ text }) => JSON.parse(text)).map(({ state, description }) => `${state}: ${description}`).join("\n"),
    );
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

testFleet("a commit that leaves a child broken fails at once, and names the child", FILES, async (fleet) => {
  const read = (await breakChild(fleet))(await fleet.commit({ "README.md": "Notes" }));
  await fleet.run(8);
  assert.match(await read(), /^failure: .*web$/m);
});

testFleet("such a commit also fails if only the parent is selected", FILES, async (fleet) => {
  const read = (await breakChild(fleet, { releases: { names: ["root"] } }))(
    await fleet.commit({ "README.md": "Notes" }),
  );
  await fleet.run(25);
  assert.match(await read(), /^failure: 1 of 1 Release failed: root$/m);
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
  const sha = await fleet.commit({ "README.md": "Notes" });
  assert.match(await fleet.output(`wait root --revision ${sha}`), /error: Rollout of release "web" failed/);
});
