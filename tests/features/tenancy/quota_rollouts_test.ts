/** ReleaseSets and parent Releases in a namespace whose quota is used up. */
import assert from "node:assert/strict";
import { API_VERSION, CLUSTERS, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";

const app = (name: string, version = "1", folder = name) => ({ [`${folder}/${name}.yaml`]: versioned(name, version) });
const steps = [{ name: "first", clusters: { names: ["c1"] } }, { name: "second", clusters: { names: ["c2"] } }];
const readProblems = async (fleet: SimulatedFleet): Promise<string> =>
  JSON.stringify((await fleet.getSet("web")).status?.problems ?? []);
const readRollout = (fleet: SimulatedFleet): Promise<string> => fleet.describe(RELEASE_SETS, "web", "RolloutSucceeded");
const byFolder = { items: { git: { repository: "apps", directories: ["apps/*"] } }, onUnmatch: "Delete" };

/** No Release is created on this Cluster, so it can share the credentials of another. */
const addThirdCluster = (fleet: SimulatedFleet): Promise<void> =>
  fleet.apply(CLUSTERS, "c3", { spec: { kubeconfigSecretRef: { name: "c1" } } });

/** Advances the time until the command ends. Returns its output, or throws if it fails. */
async function runCli(fleet: SimulatedFleet, ...args: string[]): Promise<string> {
  let isDone = false;
  const run = await fleet.platform.connectCli(fleet.convoy.server);
  const command = run([...args, "-n", "default"]).finally(() => isDone = true);
  while (!isDone) await fleet.run(1);
  const { code, out, err } = await command;
  assert.equal(code, 0, err);
  return out;
}

testFleet("a set does not promote past a Release that the quota rejects, and continues when there is room", {
  ...app("web"),
  ...app("other"),
}, async (fleet) => {
  await fleet.applySet("web", inGit("web"), { clusters: { names: ["c2"] } });
  await fleet.applyRelease("other", "c1", inGit("other"));
  await fleet.expect({ web: "- 1", other: "1 -" });
  await fleet.applySet("web", inGit("web"), { strategy: { steps } });
  await fleet.commit(app("web", "2"));
  await fleet.until(() => readProblems(fleet), /"Refused".*has 2 Releases, and its limit is 2.*maxReleases/);
  // This includes a retry of the rejected write.
  await fleet.expect({ web: "- 1" }, 330);
  assert.match(await readRollout(fleet), /^Failed.*exceeded quota/);

  await fleet.convoy.client.delete(RELEASES, { namespace: "default", name: "other" });
  await fleet.run(40);
  await fleet.expect({ web: "2 2" });
  await fleet.until(() => readRollout(fleet), /^Succeeded/);
}, { maxReleases: 2, maxSources: 1 });

for (const onFailure of ["Stop", "Rollback", "Continue"]) {
  testFleet(`with onFailure: ${onFailure}, a Release that the quota rejects counts as a failure of its step`, {
    ...app("web"),
    ...app("other"),
  }, async (fleet) => {
    await addThirdCluster(fleet);
    await fleet.applySet("web", inGit("web"), { strategy: { steps, onFailure } });
    await fleet.expect({ web: "1 1" });
    await fleet.until(() => readRollout(fleet), /^Succeeded/);
    await fleet.applySet("web", inGit("web"), {
      clusters: { names: ["c1", "c2", "c3"] },
      strategy: { steps: [{ name: "first", clusters: { names: ["c1", "c3"] } }, steps[1]], onFailure },
    });
    await fleet.commit(app("web", "2"));
    await fleet.until(() => readProblems(fleet), /"Refused".*exceeded quota/);
    // This includes retries of the rejected write.
    await fleet.run(100);
    assert.equal(await fleet.read("web"), onFailure === "Continue" ? "2 2" : "2 1");
    assert.match(await readRollout(fleet), /^Failed.*c3.*exceeded quota/);
    if (onFailure === "Continue") return;

    await fleet.cli("approve", "web", "--step", "first", "--skip", "--reason", "c3 has no room", "-n", "default");
    await fleet.expect({ web: "2 2" });
  }, { maxReleases: 2 });
}

for (const upTo of [2, "50%"]) {
  testFleet(`a step with upTo: ${upTo} waits for a rejected Release that no cluster replaces`, {
    ...app("web"),
    ...app("other"),
    ...app("extra"),
  }, async (fleet) => {
    await fleet.applySet("web", inGit("web"));
    await fleet.applyRelease("other", "c1", inGit("other"));
    await fleet.expect({ web: "1 1", other: "1 -" });
    // The Cluster c1b is the same cluster as c1, so it gets another object.
    await fleet.apply(CLUSTERS, "c1b", { spec: { kubeconfigSecretRef: { name: "c1" } } });
    await fleet.applySet("web", inGit("web"), {
      clusters: { names: ["c1", "c1b", "c2"] },
      overrides: [{ clusters: { names: ["c1b"] }, spec: inGit("extra") }],
      strategy: { steps: [{ name: "first", upTo }, { ...steps[1], approval: "Required" }] },
    });
    await fleet.commit(app("web", "2"));
    await fleet.expect({ web: "2 1", extra: "- -" }, 70);
    await fleet.until(() => readRollout(fleet), /^Failed.*c1b.*exceeded quota/);
    await assert.rejects(runCli(fleet, "wait", "releaseset/web", "--step", "first"), /exceeded quota/);
    await assert.rejects(runCli(fleet, "approve", "web", "--step", "second"), /has failed in step 1/);
    await fleet.expect({ web: "2 1" }, 40);

    await fleet.convoy.client.delete(RELEASES, { namespace: "default", name: "other" });
    await fleet.expect({ web: "2 1", extra: "1 -" });
    await fleet.approve("web");
    await fleet.expect({ web: "2 2" });
    await fleet.until(() => readRollout(fleet), /^Succeeded/);
  }, { maxReleases: 3 });
}

testFleet("convoy diff names the quota that would reject a new Release", app("web"), async (fleet) => {
  await fleet.applySet("web", inGit("web"), { strategy: { steps: [steps[0], { ...steps[1], approval: "Required" }] } });
  await fleet.until(() => readRollout(fleet), /^WaitingForApproval/);
  const diff = () => runCli(fleet, "diff", "releaseset/web", "--step", "second").catch(String);
  await fleet.until(diff, /cannot be rendered/);
  assert.match(await diff(), /web-c2: .*exceeded quota: namespace default has 1 Release, and its limit is 1/);
  await fleet.expect({ web: "1 -" });
}, { maxReleases: 1 });

testFleet("convoy tree lists a Release that the quota rejects", app("web"), async (fleet) => {
  await fleet.applySet("web", inGit("web"), { strategy: { steps } });
  await fleet.until(() => readRollout(fleet), /^Failed/);
  assert.match(await runCli(fleet, "tree", "releaseset/web"), /Step 2 .*\n└─ <none> +c2 +Refused .*exceeded quota/);
  await fleet.expect({ web: "1 -" });
}, { maxReleases: 1 });

testFleet("a Release that the quota rejects withdraws the pass of its step", {
  ...app("web"),
  ...app("other"),
}, async (fleet) => {
  const strategy = {
    steps: [{ name: "first", clusters: { names: ["c1", "c3"] } }, { ...steps[1], approval: "Required" }],
  };
  await fleet.applySet("web", inGit("web"), { strategy });
  await fleet.until(() => readRollout(fleet), /^WaitingForApproval/);
  await fleet.cli("approve", "web", "-n", "default");
  await fleet.expect({ web: "1 1" });
  await fleet.commit(app("web", "2"));
  await fleet.expect({ web: "2 1" });
  await fleet.until(() => readRollout(fleet), /^WaitingForApproval/);

  await addThirdCluster(fleet);
  await fleet.applySet("web", inGit("web"), { clusters: { names: ["c1", "c2", "c3"] }, strategy });
  await fleet.until(() => readRollout(fleet), /^Failed.*c3.*exceeded quota/);
  await assert.rejects(fleet.cli("approve", "web", "--step", "second", "-n", "default"));
  await fleet.expect({ web: "2 1" }, 40);
}, { maxReleases: 2 });

for (
  const [subject, spec, step] of [
    ["an item", { ...byFolder, clusters: { names: ["c1"] } }, "final"],
    ["a cluster", { strategy: { steps: [{ name: "both", clusters: { names: ["c1", "c2"] } }] } }, "both"],
  ] as const
) {
  testFleet(`a wait for a step fails and names the quota that rejects ${subject} of the step`, {
    ...app("a", "1", "apps/a"),
    ...app("b", "1", "apps/b"),
    ...app("other"),
  }, async (fleet) => {
    const wait = () => runCli(fleet, "wait", "releaseset/web", "--step", step);
    await fleet.applyRelease("other", "c1", inGit("other"));
    await fleet.applySet("web", inGit("items" in spec ? "${{ item.path }}" : "apps/a"), spec);
    await fleet.until(() => readRollout(fleet), /^Failed/);
    await assert.rejects(wait(), /is not rolled out.*exceeded quota/);
    assert.match(await readRollout(fleet), /exceeded quota/);

    await fleet.convoy.client.delete(RELEASES, { namespace: "default", name: "other" });
    await fleet.until(() => readRollout(fleet), /^Succeeded/);
    await wait();
  }, { maxReleases: 2 });
}

for (
  const [change, files] of Object.entries({
    "is renamed": { "apps/a/a.yaml": undefined, "apps/a/data.yaml": undefined, ...app("a", "1", "apps/b") },
    "gives an object to a new item": { "apps/a/data.yaml": undefined },
  })
) {
  testFleet(`a set deletes nothing if an item ${change} and the quota rejects the new Release`, {
    ...app("a", "1", "apps/a"),
    ...app("data", "1", "apps/a"),
  }, async (fleet) => {
    await fleet.applySet("web", inGit("${{ item.path }}"), { ...byFolder, clusters: { names: ["c1"] } });
    await fleet.expect({ a: "1 -", data: "1 -" });
    await fleet.commit({ ...files, ...app("data", "1", "apps/b") });
    await fleet.until(() => readProblems(fleet), /"Refused".*exceeded quota/);
    await fleet.run(330);
    assert.deepEqual([await fleet.read("a"), await fleet.read("data")], ["1 -", "1 -"]);
    assert.doesNotMatch(await readRollout(fleet), /^Succeeded/);
  }, { maxReleases: 1 });
}

const child = (name: string): Record<string, string> => ({
  [`hub/${name}.yaml`]: JSON.stringify({
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { namespace: "default", name },
    spec: { cluster: { name: "c1" }, ...inGit(name) },
  }),
});

const childSet = (name: string): Record<string, string> => ({
  [`hub/${name}.yaml`]: JSON.stringify({
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { namespace: "default", name },
    spec: { clusters: { names: ["c1"] }, template: { spec: inGit(name) } },
  }),
});

for (
  const [change, files] of Object.entries({
    "is replaced": { "hub/a.yaml": undefined, ...child("b") },
    "gives an object to a new child": { "a/data.yaml": undefined, ...child("b") },
    "gives an object to a new set": { "a/data.yaml": undefined, ...childSet("b") },
    "set gives an object to a new child": { "a/data.yaml": undefined, ...child("b") },
  })
) {
  const isSet = change.startsWith("set");
  testFleet(`a parent reports the quota and deletes nothing if a child ${change}`, {
    ...isSet ? childSet("a") : child("a"),
    ...app("a"),
    ...app("data", "1", "a"),
  }, async (fleet) => {
    const { url } = fleet.platform.sources.specs.git as { url: string };
    let isDone = false;
    const flags = ["--git", url, "--branch", "main", "--path", "hub", "-n", "default"];
    const bootstrap = fleet.cli("bootstrap", ...flags).finally(() => isDone = true);
    while (!isDone) await fleet.run(1);
    await bootstrap;
    await fleet.expect({ a: "1 -", data: "1 -" });
    await fleet.commit({ ...files, ...app("data", "1", "b") });
    await fleet.until(() => fleet.describe(RELEASES, "fleet", "Applied"), /exceeded quota.*maxRelease/);
    await fleet.run(330);
    assert.deepEqual([await fleet.read("a"), await fleet.read("data")], ["1 -", "1 -"]);
    assert.doesNotMatch(await fleet.describe(RELEASES, "fleet", "RolloutSucceeded"), /^Succeeded/);
    if ("hub/a.yaml" in files) return;
    await fleet.commit({ "hub/b.yaml": undefined });
    await fleet.expect({ data: "- -" });
  }, { maxReleases: 2, maxReleaseSets: isSet ? 1 : 0 });
}
