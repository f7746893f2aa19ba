/**
 * Checks that a rollback behaves the same through the `lifecycle` and `pin` subresources, and that it returns only to
 * an earlier version that has succeeded.
 */
import assert from "node:assert/strict";
import { API_VERSION, CLUSTERS, type Release, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { findRevisions, formatRollbackOrigin } from "../../../shared/api/state/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { helmHook, job } from "../../support/release/hooks.ts";
import { BROKEN, child, installRoot } from "../reporting/commit_cases.ts";
import {
  APPROVAL,
  colleague,
  deployTwoVersions,
  OnCall,
  ROLLBACK,
  type Setup,
  testIncident,
  UNPIN,
  version,
} from "./on_call.ts";

const namespace = "default";
const QUICK = { staging: { soak: "2s" } };
const TYPO = { "web/app.yaml": "kind: [" };
const PATIENT = { template: { timeout: "10m" } };

/** A hook Job that is suspended, so it neither fails nor completes. */
const ENDLESS_HOOK = { "web/hook.yaml": job("migrate", helmHook("post-upgrade"), { suspend: true }) };

function getWeb(fleet: SimulatedFleet): Promise<Release> {
  return fleet.convoy.client.get<Release>(RELEASES, { namespace, name: "web" });
}

function send(fleet: SimulatedFleet, method: "PUT" | "POST", path: string, body: object): Promise<unknown> {
  return fleet.convoy.client.raw({ method, path: `/apis/${API_VERSION}/namespaces/${namespace}/${path}`, body });
}

testFleet("a rollback that was previewed for another version of a Release is refused", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  const [renderRef, stale] = (await getWeb(fleet)).status!.renders!.map(({ renderRef }) => renderRef);
  const rollBack = (from: string | undefined) => [
    () => send(fleet, "POST", "releases/web/lifecycle", { action: "Rollback", from, reason: "errors" }),
    () => send(fleet, "PUT", "releases/web/pin", { rollback: true, renderRef, from }),
  ];
  await team.run(`wait web --revision ${await team.push(version("3"))}`);
  for (const request of rollBack(stale)) await assert.rejects(request, /changed since the preview. The rollout of /);
  const [first, second] = rollBack((await getWeb(fleet)).status!.renderRef);
  await first!();
  // The second rollback is rejected, even though the controller has not acted on the first one yet.
  await assert.rejects(second!, /changed since the preview. \S+ has rolled it back to .* \(errors\)/);
  await team.expect("2 -", 5);
  await assert.rejects(first!, /has rolled it back/);
  await rollBack(stale)[1]!();
  await team.expect("1 -");
  await team.run("unpin web");
  await team.expect("1 -", 10);
});

testIncident("a rollback that was previewed for another version of a step is refused", QUICK, async (team, fleet) => {
  const first = (await fleet.getSet("web")).status!.revision;
  const second = await team.ship(version("2"));
  await team.ship(version("3"));
  const set = await fleet.getSet("web");
  const rollBack = (revision: string | undefined, from = formatRollbackOrigin(set, 2, 0)) =>
    send(fleet, "PUT", "releasesets/web/pin", { rollback: true, step: 2, revision, from, reason: "errors" });
  const { revision } = findRevisions(set, second)[0]!;
  await rollBack(revision);
  await assert.rejects(rollBack(first), /since the preview.* has rolled step 2 \(prod\) back to .*\(errors\)/);
  await team.expect("3 2", 5);
  await rollBack(first, revision);
  await team.expect("3 1");
});

testFleet("a rollback after an automatic one keeps the failed version away", version("1"), async (fleet) => {
  const team = new OnCall(fleet);
  await fleet.applyRelease("web", "c1", { ...inGit("web"), timeout: "20s", remediation: { rollback: true } });
  await team.run("wait web");
  await team.push(version("broken"));
  await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /^RolledBack/);
  await team.run("rollback web --wait");
  assert.match(await team.run("unpin web"), /will not be deployed/);
  await team.expect("1 -", 10);
  await team.run(`wait web --revision ${await team.push(version("3"))}`);
});

testFleet("a plain pin after a reverted rollback does not reopen it", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  await team.run("rollback web --wait");
  await team.run("unpin web");
  await team.run(`wait web --revision ${await team.push(version("1"))}`);
  await team.run("pin web --wait");
  await team.push(version("2"));
  await team.run("unpin web");
  await team.expect("2 -");
});

for (const isPinned of [true, false]) {
  testFleet(`a rollback of 0.5.0 stays open ${isPinned ? "with" : "after"} its pin`, version("1"), async (fleet) => {
    const team = await deployTwoVersions(fleet);
    await team.run("rollback web --wait");
    if (!isPinned) await team.run("unpin web");
    const body = { status: { source: { rollback: null } } };
    const key = { namespace, name: "web" };
    await fleet.convoy.client.patch(RELEASES, key, { type: "merge", body }, { subresource: "status" });
    await team.run("unpin web");
    await team.expect("1 -", 10);
    await team.run(`unpin web --revision ${await team.push(colleague("fix"))} --wait`);
    await team.expect("2 -");
  });
}

const HOLDS = {
  "a paused set": [RELEASE_SETS, "web", "suspend", true],
  "a paused Release": [RELEASES, "web-c2", "suspend", true],
  "a paused Cluster": [CLUSTERS, "c2", "suspend", true],
  "a frozen Cluster": [CLUSTERS, "c2", "freeze", { reason: "sale", expiresAt: "2099-01-01T00:00:00Z" }],
} as const;
for (const [title, [resource, name, field, value]] of Object.entries(HOLDS)) {
  testIncident(`a rollback of a step that waits for ${title} outlasts its pin`, QUICK, async (team, fleet) => {
    await team.ship(version("2"));
    const hold = (value: unknown) =>
      fleet.convoy.client.patch(resource, { namespace, name }, { type: "merge", body: { spec: { [field]: value } } });
    await hold(value);
    await fleet.run(3);
    await team.run("rollback releaseset/web --step prod");
    await team.expect("2 2", 5);
    assert.match(await team.run(UNPIN), /rolled back, and will not be deployed/);
    await team.expect("2 2", 5);
    await hold(null);
    await team.expect("2 1", 5);
  });
}

testFleet("an unpin says that it cancels the waiting rollback of a Release", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  await team.run("pause web");
  await team.run("rollback web");
  await fleet.run(3);
  assert.match(await team.run("unpin web"), /warning: the rollback of release "web" has not started, and this cancels/);
  await team.run("unpause web --wait");
  await team.expect("2 -", 5);
  await team.run("rollback web --wait");
  assert.doesNotMatch(await team.run("unpin web"), /cancels/);
  await fleet.run(3);
  const { renderRef } = (await getWeb(fleet)).status!.next!;
  assert.match(await team.run(`sync web --revision ${renderRef} --dry-run`), /warning: .*that were rolled back/);
});

/**
 * Tests `convoy rollback --revision`. It deploys the versions 1a, 2a and 3a, and rolls back to 1a. The undone versions
 * must then stay undeployed, while the new version 4a is deployed. `read` returns the running version.
 */
async function expectNamedRollback(
  team: OnCall,
  target: string,
  { deploy, read }: { deploy(tag: string): Promise<string>; read(): Promise<string> },
): Promise<void> {
  const rollBack = (commit: string): Promise<string> =>
    team.fleet.output(`rollback ${target} --revision ${commit} --reason errors --wait`);
  const first = await deploy("1a");
  const failed = await team.push(version("broken"));
  await team.fleet.run(25);
  const [second, third] = [await deploy("2a"), await deploy("3a")];
  assert.match(await rollBack(failed), /error: .*convoy pin/);
  assert.match(await rollBack(third), /error: .*is not earlier than the running.*"convoy pin \S+ .*--revision/);
  assert.equal(await read(), "3a");
  assert.doesNotMatch(await rollBack(first), /^error/m);
  assert.equal(await read(), "1a");
  for (const commit of [first, second]) {
    assert.match(await rollBack(commit), /error: .*not earlier.* has rolled .*back .*\(errors\).*convoy pin/);
  }
  assert.match(await team.run(`unpin ${target}`), /will not be deployed/);
  await team.push(version("2a"));
  await team.fleet.run(15);
  assert.equal(await read(), "1a");
  await deploy("4a");
  assert.equal(await read(), "4a");
}

testFleet("a Release returns to a named version, and keeps the later ones away", version("1"), async (fleet) => {
  const team = new OnCall(fleet);
  await fleet.applyRelease("web", "c1", { ...inGit("web"), timeout: "20s" });
  await expectNamedRollback(team, "web", {
    async deploy(tag) {
      const commit = await team.push(version(tag));
      await team.run(`wait web --revision ${commit}`);
      return commit;
    },
    read: async () => (await fleet.read("web")).split(" ")[0]!,
  });
});

testIncident(
  "a step returns to a named version, and keeps the later ones away",
  QUICK,
  (team, fleet) =>
    expectNamedRollback(team, "releaseset/web --step prod", {
      deploy: (tag) => team.ship(version(tag)),
      read: async () => (await fleet.read("web")).split(" ")[1]!,
    }),
);

testIncident("a named rollback of all steps upgrades none", { ...QUICK, prod: APPROVAL }, async (team, fleet) => {
  const [second, third] = [await team.ship(version("2")), await team.stage(version("3"))];
  await team.stage(version("4"));
  await team.run(`rollback releaseset/web --revision ${third} --wait`);
  await team.expect("3 2", 5);
  await team.run(`rollback releaseset/web --revision ${second} --wait`);
  await team.expect("2 2");
  await team.run(UNPIN);
  const skipped = await team.stage(version("5"));
  await team.ship(version("6"));
  assert.match(
    await fleet.output(`rollback releaseset/web --revision ${skipped}`),
    /error: .*has never succeeded in step 2 \(prod\).*"convoy pin releaseset\/web --step prod --revision/,
  );
});

testFleet("a commit that was never rendered costs no healthy version", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  await team.push(TYPO);
  let output = "";
  for (let i = 0; i < 2; i++) {
    output = await fleet.output("rollback web");
    assert.match(output, /^error: .*could not be fetched or rendered.*has succeeded and is healthy/m);
    await team.expect("2 -", 3);
    assert.equal((await getWeb(fleet)).spec.pin, undefined);
  }
  await team.run(`${/"convoy (rollback web --revision \w+)"/.exec(output)![1]} --wait`);
  await team.expect("1 -");
});

testFleet("a failed version is rolled back although a later commit cannot be rendered", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  await team.push(version("broken"));
  await team.push(TYPO);
  await team.run("rollback web --wait");
  await team.expect("2 -");
});

testFleet("a version that has become unhealthy is rolled back at once", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  await team.push(TYPO);
  await fleet.platform.clusters["c1"]!.client.delete(DEPLOYMENTS, { namespace, name: "web" });
  await fleet.until(() => fleet.describe(RELEASES, "web", "Healthy"), /^Degraded/);
  await team.run("rollback web --wait");
  await team.expect("1 -");
});

/**
 * Runs `convoy rollback` twice for each target, and checks that every run is refused and changes nothing. Returns the
 * command that the last error message suggests.
 */
async function expectRefusals(team: OnCall, targets: readonly string[], cause: RegExp): Promise<string> {
  const { fleet } = team;
  const read = async (): Promise<unknown> => {
    const { items } = await fleet.convoy.client.list<Release>(RELEASES, { namespace });
    return [await fleet.read("web"), (await fleet.getSet("web")).spec.pins, items.map(({ spec }) => spec.pin)];
  };
  const before = await read();
  let output = "";
  for (const target of [...targets, ...targets]) {
    output = await fleet.output(`rollback ${target}`);
    assert.match(output, new RegExp(`^error: .*${cause.source}.* succeeded and (is|are) healthy`, "m"), target);
  }
  await fleet.run(5);
  assert.deepEqual(await read(), before);
  return `${/"convoy (rollback .*)"/.exec(output)?.[1]} --wait`;
}

for (const onFailure of ["Rollback", "Stop"]) {
  const setup = { ...QUICK, strategy: { onFailure } };
  testIncident(`a typo costs a set with onFailure ${onFailure} no version, and sets no pin`, setup, async (team) => {
    await team.ship(version("2"));
    await team.push(TYPO);
    const targets = ["web-c1", "web-c2", "web --step staging", "web --step prod", "web"];
    await expectRefusals(team, targets, /could not be (fetched or )?rendered/);
    assert.doesNotMatch(await team.fleet.output("status releaseset/web"), /convoy rollback|--skip/);
    await team.run(`wait web --revision ${await team.push(version("3"))}`);
    await team.push(TYPO);
    await team.run(await expectRefusals(team, ["web"], /could not be rendered in step 1 \(staging\)/));
    await team.expect("2 2");
  });

  testIncident(`a failure in staging costs production no version with onFailure ${onFailure}`, setup, async (team) => {
    await team.ship(version("2"));
    const commit = await team.push(version("broken"));
    assert.match(await team.fleet.output(`wait web --step prod --revision ${commit}`), /^error: .*failed in step 1/m);
    await team.expect(onFailure === "Stop" ? "broken 2" : "2 2", 10);
    await expectRefusals(team, ["web-c2", "web --step prod"], /has failed in step 1 \(staging\)/);
    // A rollback of the whole ReleaseSet undoes the failed version. Convoy refuses a second rollback, but its error
    // suggests another command. That command returns production to version 1.
    await team.run("rollback web --wait");
    await team.expect("2 2");
    await team.run(await expectRefusals(team, ["web", "web --step prod"], /has failed in step 1/));
    await team.expect("2 1");
  });
}

/**
 * Ways in which a new version can get stuck in staging. Each case has four parts: the setup, a function that deploys
 * the version, the error with which Convoy refuses a rollback, and the version that staging runs.
 */
const STOPS: Record<string, [Setup, (team: OnCall) => Promise<unknown>, RegExp, string]> = {
  "cannot pull its image": [
    PATIENT,
    async (team) => {
      await team.fleet.output(`wait web --revision ${await team.push(version("broken"))} --timeout 10`);
    },
    /has failing Pods in step 1/,
    "broken",
  ],
  "hangs without a fault": [
    PATIENT,
    async (team) => {
      await team.push({ ...version("3"), ...ENDLESS_HOOK });
      await team.fleet.run(120);
    },
    /is still rolling out in step 1/,
    "3",
  ],
  "is retried after a failure": [
    { ...PATIENT, strategy: { onFailure: "Continue" } },
    async (team) => {
      const { faults } = team.fleet.platform.clusters["c1"]!.sim;
      faults.set({ refuse: [{ verb: "write", resource: "deployments", code: 500 }] });
      await team.push({ ...version("3"), ...ENDLESS_HOOK });
      await team.expectState(/^Failed/);
      faults.set({});
      await team.expectState(/^Progressing/);
    },
    /has failed in step 1/,
    "3",
  ],
  "has retries left": [
    { template: { remediation: { retries: 5 } } },
    async (team) => {
      await team.push({ ...version("3"), ...ENDLESS_HOOK });
      await team.fleet.run(25);
    },
    /has failed in step 1/,
    "3",
  ],
  "fails before the next commit": [
    {},
    async (team) => {
      await team.push(version("broken"));
      await team.expectState(/^RolledBack/);
      await team.push(version("4"));
      await team.expectState(/^Soaking/);
    },
    /has failed in step 1/,
    "4",
  ],
  "is rolled back by a user": [
    { prod: APPROVAL },
    async (team) => {
      await team.stage(version("3"));
      await team.run("rollback web --step staging --wait");
    },
    /was withdrawn in step 1/,
    "2",
  ],
};
for (const [title, [setup, stop, cause, staging]] of Object.entries(STOPS)) {
  testIncident(`a version that ${title} in staging costs production no version`, setup, async (team, fleet) => {
    await team.ship(version("2"));
    await stop(team);
    const command = await expectRefusals(team, ["web --step prod"], cause);
    await team.run(command);
    assert.equal(await fleet.read("web"), `${staging} 1`);
  });
}

testIncident("a rollout without a fault in staging does not stop a rollback of production", PATIENT, async (team) => {
  await team.ship(version("2"));
  await team.push({ ...version("3"), ...ENDLESS_HOOK });
  await team.fleet.run(60);
  await team.run(ROLLBACK);
  await team.expect("3 1");
});

testIncident("a rollback of all steps undoes only the version whose Pods fail in staging", PATIENT, async (team) => {
  await team.ship(version("2"));
  await team.push(version("broken"));
  await team.run("rollback web --wait");
  await team.expect("2 2", 5);
});

testIncident("a failure that staging has recovered from does not stop a rollback", {
  strategy: { onFailure: "Continue" },
}, async (team, fleet) => {
  await team.ship(version("2"));
  const { faults } = fleet.platform.clusters["c1"]!.sim;
  faults.set({ refuse: [{ verb: "write", resource: "deployments", code: 500 }] });
  await team.push(version("3"));
  await team.expectState(/^Failed/);
  faults.set({});
  await team.expectState(/^Soaking/);
  await team.run(ROLLBACK);
  await team.expect("3 1");
});

testIncident("a commit that a set cannot fetch costs no version", QUICK, async (team, fleet) => {
  await team.ship(version("2"));
  fleet.platform.sources.setDown!(true);
  const commit = await team.push(version("3"));
  assert.match(await fleet.output(`wait web --revision ${commit} --timeout 30`), /^error/m);
  await team.run(await expectRefusals(team, ["web-c2", "web --step prod", "web"], /could not be fetched.*FetchFailed/));
  await team.expect("1 1");
});

testIncident("a failed version is rolled back at once while its source is down", {
  ...QUICK,
  strategy: { onFailure: "Stop" },
}, async (team, fleet) => {
  await team.ship(version("2"));
  await team.push(version("broken"));
  await team.expectState(/^Failed/);
  fleet.platform.sources.setDown!(true);
  await team.push(version("3"));
  await team.run("rollback web --wait");
  await team.expect("2 2");
});

for (
  const [title, spec] of Object.entries({
    "names a source that does not exist": { source: { git: { repository: "aps" } } },
    "has an expression that fails": { source: { git: { path: "${{ cluster.labels.none }}" } } },
  })
) {
  testIncident(`a template that ${title} costs no version`, QUICK, async (team, fleet) => {
    await team.ship(version("2"));
    const body = { spec: { template: { spec } } };
    await fleet.convoy.client.patch(RELEASE_SETS, { namespace, name: "web" }, { type: "merge", body });
    await fleet.run(10);
    await expectRefusals(team, ["web-c2", "web --step prod", "web"], /could not be (fetched or )?rendered/);
  });
}

testIncident("a pinned Release does not cost the other clusters their version", QUICK, async (team) => {
  await team.ship(version("2"));
  await team.run("pin web-c2 --wait");
  await team.push(TYPO);
  await expectRefusals(team, ["web"], /could not be rendered/);
});

testIncident("after a typo, the refusal names the version before the one that still soaks", {
  strategy: { onFailure: "Stop", onChange: "Restart" },
}, async (team) => {
  await team.ship(version("2"));
  await team.push(version("3"));
  await team.expectState(/^Soaking/);
  await team.push(TYPO);
  await team.run(await expectRefusals(team, ["web --step staging"], /could not be rendered/));
  await team.expect("2 2");
});

testIncident("a commit that renders for only some clusters is rolled back on those", {
  ...QUICK,
  files: { ...version("1", "c1"), ...version("1", "c2") },
  template: inGit("${{ cluster.name }}"),
}, async (team) => {
  await team.ship({ ...version("2", "c1"), ...version("2", "c2") });
  await team.push({ ...version("3", "c1"), "c2/app.yaml": "kind: [" });
  await team.expectState(/^RolledBack/);
  await expectRefusals(team, ["web --step prod"], /could not be rendered in step 2/);
  await team.run("rollback web --wait");
  await team.expect("2 2");
});

testIncident(
  "an unhealthy production is rolled back at once although staging has failed",
  QUICK,
  async (team, fleet) => {
    await team.ship(version("2"));
    await team.push(version("broken"));
    await team.expectState(/^RolledBack/);
    await fleet.platform.clusters["c2"]!.client.delete(DEPLOYMENTS, { namespace, name: "web" });
    await fleet.until(() => fleet.describe(RELEASES, "web-c2", "Healthy"), /^Degraded/);
    await team.run("rollback web --step prod --wait");
    await team.expect("2 1");
  },
);

testIncident(
  "a revision that soaks or awaits an approval does not stop a rollback",
  { prod: APPROVAL },
  async (team) => {
    for (const tag of ["2", "3"]) await team.ship(version(tag));
    await team.push(version("4"));
    await team.expectState(/^Soaking/);
    await team.run(ROLLBACK);
    await team.expect("4 2");
    // Once a later version has passed staging, the earlier failure no longer affects the rollback.
    await team.push(version("broken"));
    await team.expect("broken 2");
    await team.stage(version("5"));
    await team.run(ROLLBACK);
    await team.expect("5 1");
  },
);

testIncident("a named rollback that waits for a freeze can be repeated", QUICK, async (team, fleet) => {
  await team.ship(version("2"));
  await team.push(TYPO);
  await team.run("pause cluster/c2 --freeze --for 1h --reason sale");
  const command = await expectRefusals(team, ["web --step prod"], /could not be rendered/);
  assert.match(await fleet.output(command), /^error: .*Repeat the command with --override-freeze/m);
  await team.run("rollback web --step prod");
  await team.run(`${command} --override-freeze outage`);
  await team.expect("2 1");
});

for (
  const [hold, retry, end] of [
    ["pause cluster/c2 --freeze --for 1h --reason sale", "--override-freeze outage", "get clusters"],
    ["pause cluster/c2", "", "unpause cluster/c2"],
    ["pause releaseset/web", "", "unpause releaseset/web"],
  ]
) {
  testIncident(`a rollback that waits after "${hold}" is repeated, and goes no further`, QUICK, async (team, fleet) => {
    await team.ship(version("2"));
    await team.ship(version("3"));
    await team.run(hold!);
    assert.match(await fleet.output("rollback web --step prod --wait --timeout 60"), /^error: (?!.*within 60 s)/m);
    assert.match(await team.run(`rollback web --step prod ${retry}`.trim()), /still returns to[^]*has not finished/);
    await team.run(end!);
    await team.expect("3 2", 20);
    await team.run(`rollback web --step prod ${retry} --wait`.replace("  ", " "));
    await team.expect("3 1");
  });
}

testFleet("a commit that only waits does not stop a rollback", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  await fleet.applyRelease("web", "c1", { ...inGit("web"), syncPolicy: "Manual" });
  await team.push(version("3"));
  await team.run("rollback web --wait");
  await team.expect("1 -");
});

testIncident("a rollback right after an edit of the steps means the new steps", QUICK, async (team, fleet) => {
  await team.ship(version("2"));
  const steps = [{ name: "prod", clusters: { names: ["c2"] }, soak: "2s" }];
  const body = { spec: { strategy: { steps } } };
  await fleet.convoy.client.patch(RELEASE_SETS, { namespace, name: "web" }, { type: "merge", body });
  await team.run("rollback releaseset/web --step prod --wait");
  await team.expect("2 1");
});

testFleet("a parent that cannot render a commit keeps its version, although its children wait", {
  "web/web.yaml": versioned("web", "1"),
  ...child("web"),
}, async (fleet) => {
  await installRoot(fleet);
  await fleet.cli("wait", "root", "--revision", await fleet.commit(child("web", { interval: "7m" })));
  await fleet.commit({ "hub/web.yaml": BROKEN, "web/web.yaml": versioned("web", "2") });
  await fleet.until(() => fleet.describe(RELEASES, "root", "Healthy"), /^Progressing/);
  assert.match(await fleet.output("rollback root"), /^error: .*could not be fetched or rendered.*--revision/m);
  await fleet.run(10);
  assert.equal((await getWeb(fleet)).spec.interval, "7m");
});
