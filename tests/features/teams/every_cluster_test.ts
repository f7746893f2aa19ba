/**
 * Tests that `convoy wait --revision` agrees with `convoy status --revision`. The wait must succeed only once every
 * cluster runs the commit.
 */
import assert from "node:assert/strict";
import { waitForRollout } from "../../../cli/wait/rollout.ts";
import { waitForSet } from "../../../cli/set/wait.ts";
import { ClusterWait } from "../../../cli/wait/clusters.ts";
import { CLUSTERS, type Release, RELEASES, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import type { CommitReport } from "../../../shared/api/state/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { canary, child, denyRequests, type Files, installRoot, manifest, set } from "../reporting/commit_cases.ts";

const web = (version: string, folder = "web"): Files => ({ [`${folder}/web.yaml`]: versioned("web", version) });
const QUICK = { soak: "1s" };
const STEPS = set("web", canary(QUICK, QUICK));
const GATED = set("web", canary(QUICK, { ...QUICK, approval: "Required" }));
const ON_C2 = { cluster: { name: "c2" } };
const BOTH = ["root", "releaseset/web"];

/** A `convoy` command line, a number of seconds to wait, files to commit, or a function to call. */
type Action = string | number | Files | ((fleet: SimulatedFleet) => unknown);

async function cut(fleet: SimulatedFleet): Promise<void> {
  fleet.convoy.links["c2"]!.setFault("down");
  const metadata = { annotations: { [SYNC_REQUESTED_AT]: new Date(fleet.platform.clock.now()).toISOString() } };
  await fleet.convoy.client.patch(CLUSTERS, { namespace: "default", name: "c2" }, {
    type: "merge",
    body: { metadata },
  });
  await fleet.until(() => fleet.describe(CLUSTERS, "c2", "Reachable"), /^(?!Reachable|Connected)/);
}
const reconnect = (fleet: SimulatedFleet): void => fleet.convoy.links["c2"]!.setFault(undefined);

async function perform(fleet: SimulatedFleet, actions: Action[] = []): Promise<void> {
  for (const action of actions) {
    if (typeof action === "string") await fleet.cli(...action.split(" "));
    else if (typeof action === "number") await fleet.run(action);
    else await (typeof action === "function" ? action(fleet) : fleet.commit(action));
  }
}

async function readState(fleet: SimulatedFleet, commit: string): Promise<string> {
  const { applications } = JSON.parse(await fleet.output(`status --revision ${commit} -o json`)) as CommitReport;
  return [...new Set(applications.map(({ state }) => state))].join();
}

interface Gap {
  files: Files;
  before?: Action[];
  /** The commit to wait for. By default, it changes `web` to version 2. */
  commit?: Files;
  /** The actions to run after that commit. */
  after?: Action[];
  /** The error that `convoy wait` must print when it runs with a timeout of 20 seconds. */
  error: RegExp;
  /** The actions that let c2 get the commit, such as `unpause web-c2`. */
  repair: Action[];
  targets?: string[];
}

const late = (cause: string): RegExp =>
  new RegExp(`^error: .* within 20 s: (?=.*not deployed on cluster c2).*${cause}`, "m");
const held = (cause: string): RegExp => new RegExp(`^error: (?!.* within 20 s).*${cause}`, "m");

const GAPS: Record<string, Gap> = {
  "the first step soaks": {
    files: set("web", canary({ soak: "35s" }, QUICK)),
    before: [10],
    error: late("[sS]oak"),
    repair: [],
  },
  "production needs an approval": {
    files: GATED,
    before: ["approve web"],
    error: late("pproval"),
    repair: ["approve web"],
  },
  "a later commit has followed it to the approval": {
    files: GATED,
    before: ["approve web"],
    after: [8, { "web/more.yaml": versioned("more", "1") }],
    error: late("pproval"),
    repair: [(fleet) => fleet.approve("web")],
  },
  "a cluster is unreachable": { files: set("web"), before: [cut], error: late(""), repair: [reconnect] },
  "a cluster is unreachable in a set without steps for commits": {
    files: set("web", { commits: "Follow" }),
    before: [cut],
    error: late(""),
    repair: [reconnect],
  },
  "a cluster is frozen": {
    files: STEPS,
    before: ["pause cluster/c2 --freeze --for 1h --reason sale"],
    error: late("[fF]ro?e?e?z"),
    repair: ["unpause cluster/c2 --freeze"],
  },
  "a Release of the set is paused": {
    files: set("web"),
    before: ["pause web-c2"],
    error: held('web-c2 on cluster c2 is paused; run "convoy unpause web-c2'),
    repair: ["unpause web-c2"],
  },
  "a Release is pinned, although an earlier step still soaks": {
    files: set("web", canary({ soak: "35s" }, QUICK)),
    before: [10, "pin web-c2"],
    error: held("web-c2 on cluster c2 is pinned"),
    repair: ["unpin web-c2"],
  },
  "the only Release of a step is paused, and the commit changes the template": {
    files: { ...STEPS, ...web("2", "next") },
    before: ["pause web-c2"],
    commit: manifest("ReleaseSet", "web", {
      clusters: { names: ["c1", "c2"] },
      template: { spec: inGit("next") },
      strategy: canary(QUICK, QUICK),
    }),
    error: held("web-c2 on cluster c2 is paused"),
    repair: ["unpause web-c2"],
  },
  "a Cluster is paused": {
    files: set("web"),
    before: ["pause cluster/c2"],
    error: held("Cluster c2 is paused"),
    repair: ["unpause cluster/c2"],
  },
  "a step is pinned": {
    files: STEPS,
    before: ["pin releaseset/web --step 2"],
    error: held("step 2 is pinned"),
    repair: ["unpin releaseset/web"],
  },
  "a child is paused": {
    files: child("web", ON_C2),
    before: ["pause web"],
    error: held("web on cluster c2 is paused"),
    repair: ["unpause web"],
    targets: ["root"],
  },
  "a child needs a sync": {
    files: child("web", { ...ON_C2, syncPolicy: "Manual" }),
    before: ["sync web"],
    error: late("sync"),
    repair: ["sync web"],
    targets: ["root"],
  },
};

for (
  const [title, { files, before, commit: changes = web("2"), after, error, repair, targets = BOTH }] of Object.entries(
    GAPS,
  )
) {
  testFleet(`a wait for a commit does not succeed while ${title}`, { ...web("1"), ...files }, async (fleet) => {
    await installRoot(fleet);
    await perform(fleet, [...before ?? [], 5]);
    const commit = await fleet.commit(changes);
    await perform(fleet, after);
    const start = (seconds: number) =>
      targets.map((one) => fleet.start(`wait ${one} --revision ${commit} --timeout ${seconds}`));
    for (const finish of start(20)) assert.match(await finish(), error);
    assert.match(await fleet.read("web"), / 1$/);
    assert.match(await readState(fleet, commit), /^(Waiting|RollingOut)$/);

    await perform(fleet, repair);
    for (const finish of start(200)) {
      assert.doesNotMatch(await finish(), /^(error|warning)/m);
      assert.match(await fleet.read("web"), / 2$/);
    }
    assert.equal(await readState(fleet, commit), "Deployed");
  });
}

testFleet("a wait says that it needs an approval, and the commands that it names end before that", {
  ...web("1"),
  ...set("web", canary({ soak: "20s", name: "staging" }, { ...QUICK, approval: "Required" })),
}, async (fleet) => {
  await installRoot(fleet);
  await perform(fleet, ["approve web", 5]);
  const commit = await fleet.commit(web("2"));
  const outputs = BOTH.map((target) => fleet.start(`wait ${target} --revision ${commit} --timeout 12`));
  const notes = (await outputs[0]!() + await outputs[1]!()).match(/^note: step 2 .* needs an approval.*$/gm)!;
  const commands = new Set(notes.flatMap((note) => note.match(/(?<="convoy )[^"]+/g)!));
  assert.deepEqual([...commands], [
    `wait releaseset/web -n default --step staging --revision ${commit}`,
    "sync root -n default --wait",
    "sync releaseset/web -n default --step staging --wait",
  ]);
  for (const command of [...commands, "wait root"]) await fleet.cli(...command.split(" "));
  assert.equal(await fleet.read("web"), "2 1");
});

testFleet("a step passes without an unreachable or paused cluster, and so does its wait", {
  ...web("1"),
  ...set("web", { steps: [{ ...QUICK, name: "all", clusters: { names: ["c1", "c2"] } }] }),
}, async (fleet) => {
  await installRoot(fleet);
  for (const [version, actions] of [["2", [cut]], ["3", [reconnect, "pause web-c2"]]] as [string, Action[]][]) {
    await perform(fleet, actions);
    await fleet.cli("wait", "releaseset/web", "--step", "all", "--revision", await fleet.commit(web(version)));
    await fleet.cli("sync", "releaseset/web", "--wait");
    assert.match(await fleet.read("web"), new RegExp(`^${version} (?!${version})`));
  }
});

const PER_CLUSTER = manifest("ReleaseSet", "web", {
  clusters: { names: ["c1", "c2"] },
  template: { spec: inGit("web") },
  overrides: [{ clusters: { names: ["c2"] }, spec: inGit("prod") }],
});
const HALF_SWITCHED = manifest("ReleaseSet", "web", {
  clusters: { names: ["c1", "c2"] },
  template: { spec: inGit("web") },
  overrides: [{ clusters: { names: ["c2"] }, spec: { observeOnly: true } }],
});

/**
 * Cases in which `convoy wait` for a commit must succeed despite an obstacle, such as a paused Release on c2. Each case
 * has the initial files and the actions before the commit. It may also set the commit and the targets of `convoy wait`.
 */
const NOT_DUE: Record<string, [files: Files, before: Action[], commit?: Files, targets?: string[]]> = {
  "a paused cluster that it does not change": [{ ...PER_CLUSTER, ...web("1", "prod") }, ["pause web-c2"]],
  "an unreachable cluster that it does not change": [{ ...PER_CLUSTER, ...web("1", "prod") }, [cut]],
  "a retired cluster": [set("web"), ["retire web-c2 --yes"]],
  "a cluster that is only observed": [HALF_SWITCHED, []],
  "another application's approval": [
    {
      ...child("web"),
      ...web("1", "api"),
      ...manifest("ReleaseSet", "api", {
        clusters: { names: ["c2"] },
        template: { spec: inGit("api") },
        strategy: { steps: [{ clusters: { names: ["c2"] }, approval: "Required" }] },
      }),
    },
    [],
    web("2"),
    ["root"],
  ],
  "a pause that it ends": [child("web"), [child("web", { suspend: true }), 10], { ...child("web"), ...web("2") }, [
    "root",
  ]],
};

for (const [title, [files, before, changes = web("2"), targets = BOTH]] of Object.entries(NOT_DUE)) {
  testFleet(`a wait for a commit succeeds despite ${title}`, { ...web("1"), ...files }, async (fleet) => {
    await installRoot(fleet);
    await perform(fleet, [...before, 5]);
    const commit = await fleet.commit(changes);
    for (const finish of targets.map((target) => fleet.start(`wait ${target} --revision ${commit} --timeout 60`))) {
      assert.doesNotMatch(await finish(), /^error/m);
    }
    assert.match(await fleet.read("web"), /^2 /);
    assert.equal(await readState(fleet, commit), "Deployed");
  });
}

testFleet("a user who may read only the set gets the same results", { ...web("1"), ...set("web") }, async (fleet) => {
  await installRoot(fleet);
  const client = denyRequests(fleet, /^(?!.*releasesets\/web$)/);
  const wait = async (version: string): Promise<string> => {
    const { clock } = fleet.platform;
    const revision = await fleet.commit(web(version));
    const current = await fleet.getSet("web");
    const context = { clock, startedAt: clock.monotonic(), report: () => {} };
    const clusters = new ClusterWait(client, current, revision, context);
    const result = waitForSet(client, current, { ...context, timeoutMs: 20_000, revision, clusters })
      .then(() => "passed", ({ message }) => message);
    await fleet.run(21);
    return await result;
  };
  assert.equal(await wait("2"), "passed");
  await perform(fleet, ["pause web-c2"]);
  assert.match(await wait("3"), /^ReleaseSet default\/web: not deployed by Release web-c2/);
  const id = (await fleet.getSet("web")).status!.revision;
  assert.match(await fleet.output(`wait releaseset/web --revision ${id}`), held("not deployed by Release web-c2"));
  await perform(fleet, ["unpause web-c2", 10, cut]);
  assert.match(await wait("4"), /within 20 s: .*not deployed on cluster c2/);
});

testFleet(
  "a user who may read only the children gets the same results for a parent",
  { ...web("1"), ...GATED },
  async (fleet) => {
    await installRoot(fleet);
    await perform(fleet, ["approve web", 5]);
    const client = denyRequests(fleet, /source|renders|gitrepositories|clusters/);
    const revision = await fleet.commit(web("2"));
    const wait = async (): Promise<string> => {
      const { clock } = fleet.platform;
      const root = await client.get<Release>(RELEASES, { namespace: "default", name: "root" });
      const context = { clock, startedAt: clock.monotonic(), report: () => {} };
      const clusters = new ClusterWait(client, root, revision, context);
      const result = waitForRollout(client, root, {
        ...context,
        timeoutMs: 45_000,
        timeoutMessage: "root",
        revision,
        clusters,
      })
        .then(() => "passed", ({ message }) => message);
      await fleet.run(46);
      return await result;
    };
    assert.match(await wait(), /within 45 s: .*not deployed on cluster c2: .*approval/);
    await fleet.approve("web");
    assert.equal(await wait(), "passed");
  },
);
