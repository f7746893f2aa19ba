import assert from "node:assert/strict";
import type { ReleaseSetSpec } from "../../api/mod.ts";
import { type ClusterState, type Plan, planRollout, SoakTimer } from "./mod.ts";

const MIN = 60_000;
const NOW = Date.UTC(2026, 0, 1, 12);
const iso = (time: number) => new Date(time).toISOString();
type Strategy = ReleaseSetSpec["strategy"];
const step = (overrides: Partial<NonNullable<Strategy["steps"]>[number]> = {}) =>
  ({ upTo: "100%", approval: "None", ...overrides }) as const;

/** Parses a cluster: `a` is outdated and `A` is current. A suffix sets a state other than healthy for an hour. */
function member(text: string, i: number): ClusterState {
  const [name = "", suffix = ""] = [text[0], text.slice(1)];
  const current = name !== name.toLowerCase();
  const hourAgo = NOW - 60 * MIN;
  const base: ClusterState = {
    cluster: `${name}${i}`,
    steps: [true, true, true],
    current,
    health: "Succeeded",
    members: [],
  };
  switch (suffix) {
    case "":
      return { ...base, rolledOutAt: hourAgo };
    case "n":
      return { ...base, health: "None" };
    case "p":
      return { ...base, health: "Progressing" };
    case "f":
      return { ...base, health: "Failed" };
    case "d": // Degraded after its rollout.
      return { ...base, health: "Failed", rolledOutAt: hourAgo };
    case "j": // Rolled out a minute ago.
      return { ...base, rolledOutAt: NOW - MIN };
    case "l": // Lost a minute ago, during its rollout.
      return { ...base, health: "Progressing", unreachableSince: NOW - MIN };
    case "L": // Lost an hour ago, during its rollout.
      return { ...base, health: "Progressing", unreachableSince: hourAgo };
    case "t": // Lost an hour ago, a day after its rollout.
      return { ...base, rolledOutAt: hourAgo - 24 * 60 * MIN, unreachableSince: hourAgo };
    case "h":
      return { ...base, health: "Progressing", excluded: "Held" };
    case "b":
      return { ...base, health: "None", excluded: "Blocked" };
    case "x": // Only in the first step.
      return { ...base, rolledOutAt: hourAgo, steps: [true, false, false] };
    case "xL":
      return { ...base, health: "Progressing", unreachableSince: hourAgo, steps: [true, false, false] };
    default:
      throw new Error(text);
  }
}

/** Restricts a cluster to one step, numbered from 1. */
function onlyInStep(step: number, base: ClusterState): ClusterState {
  return { ...base, steps: [1, 2, 3].map((n) => n === step) };
}

interface Case {
  members: string;
  strategy?: Partial<Strategy>;
  extra?: {
    members?: ClusterState[];
    /** The steps that have passed the revision. */
    done?: boolean[];
    approved?: number;
    suspended?: boolean;
    opensAt?: number;
    finishedAt?: number;
  };
  updates?: string;
  status?: Plan["status"];
  reason: Plan["reason"];
  message?: RegExp;
  states?: string;
  requeueIn?: number;
}

/** Plans one revision. Each step has soaked since the last rollout of a current cluster. */
function run({ members, strategy = {}, extra = {} }: Case): Plan {
  const clusters = (extra.members ?? members.split(" ").map(member)).map((state) => ({
    ...state,
    steadySince: state.rolledOutAt,
    members: [{ item: undefined, current: state.current, excluded: state.excluded, deploys: true }],
  }));
  const startedAt = Math.max(0, ...clusters.map((state) => state.current && state.rolledOutAt || 0));
  const soak = { startedAt: iso(startedAt), seconds: (NOW - startedAt) / 1000 };
  const steps = [...strategy.steps ?? [], {}].map((_, i) => ({
    step: i + 1,
    clusters: 0,
    updated: 0,
    state: "Pending" as const,
    soak,
    ...((extra.done?.[i] || extra.finishedAt) && { revision: "a1", trigger: "Promotion" as const, passed: true }),
  }));
  const finished = extra.finishedAt && { finishedAt: iso(extra.finishedAt), passedSteps: steps.length };
  const revision = { revision: "a1", createdAt: iso(NOW), renderRef: "render", passedSteps: 0, ...finished };
  return planRollout({
    metadata: { name: "web" },
    spec: {
      strategy: { maxUnavailable: 2, onFailure: "Stop", unreachableTimeout: "10m", commits: "Step", ...strategy },
      approvals: { step: { revision: "a1", step: extra.approved ?? 0 } },
      suspend: extra.suspended ?? false,
    },
    progress: { revisions: [revision], steps, history: [] },
    observe: () => clusters,
    readCheck: () => assert.fail("there are no checks"),
    soakTimer: new SoakTimer(),
    now: NOW,
    opensAt: extra.opensAt ?? NOW,
  });
}

const canary = { steps: [step({ upTo: 1, soak: "5m" }), step({ upTo: "50%", approval: "Required" })] };
const TABLE: Record<string, Case> = {
  "updates maxUnavailable clusters if there are no steps": {
    members: "a b c d",
    updates: "a0 b1",
    reason: "Progressing",
  },
  "counts a running update toward maxUnavailable": { members: "Ap b c d", updates: "b1", reason: "Progressing" },
  "starts no update once maxUnavailable is reached": { members: "Ap Bp c d", updates: "", reason: "Progressing" },
  "rounds a maxUnavailable percentage up": {
    members: "a b c",
    strategy: { maxUnavailable: "25%" },
    updates: "a0",
    reason: "Progressing",
  },
  "applies maxUnavailable to new clusters": { members: "an bn cn", updates: "a0 b1", reason: "Progressing" },
  "succeeds when all clusters are rolled out": {
    members: "A B C",
    status: "True",
    reason: "Succeeded",
    message: /Rolled out to 3 clusters$/,
  },
  "stays successful when a cluster becomes unhealthy later": { members: "A Bd C", status: "True", reason: "Succeeded" },
  "updates clusters that failed under an older template without using the budget": {
    members: "a bf cf d",
    updates: "b1 c2",
    reason: "Progressing",
  },
  "stops updating after a failure": {
    members: "Af b c",
    updates: "",
    status: "False",
    reason: "Failed",
    message: /Failed on 1 cluster: A0; further updates are paused/,
  },
  "keeps updating after a failure with onFailure: Continue": {
    members: "Af b c",
    strategy: { onFailure: "Continue" },
    updates: "b1",
    reason: "Progressing",
  },
  "reports failures at the end with onFailure: Continue": {
    members: "Af B C",
    strategy: { onFailure: "Continue" },
    status: "False",
    reason: "Failed",
    message: /A0/,
  },
  "counts failures toward maxUnavailable with onFailure: Continue": {
    members: "Af Bf c",
    strategy: { onFailure: "Continue" },
    updates: "",
    reason: "Progressing",
  },
  "starts with the first step": {
    members: "a b c d",
    strategy: canary,
    updates: "a0",
    reason: "Progressing",
    states: "Progressing Pending",
  },
  "waits while the first step is in progress": {
    members: "Ap b c d",
    strategy: canary,
    updates: "",
    reason: "Progressing",
    message: /step 1 of 2: 1 of 1 cluster updated, 1 unavailable/,
  },
  "counts only the step's own clusters, and names the step of another unavailable one": {
    members: "Ap b c d",
    strategy: { steps: [step({ upTo: 1 }), step({ approval: "Required" })] },
    extra: { finishedAt: NOW },
    updates: "",
    reason: "WaitingForApproval",
    message: /step 2 of 2: 0 of 3 clusters updated, 0 unavailable; 1 unavailable in step 1$/,
  },
  "waits for the soak period": {
    members: "Aj b c d",
    strategy: canary,
    updates: "",
    reason: "Soaking",
    states: "Soaking Pending",
    requeueIn: 4 * MIN,
  },
  "fails if a cluster becomes unhealthy during the soak period": {
    members: "Ad b c d",
    strategy: canary,
    updates: "",
    status: "False",
    reason: "Failed",
  },
  "waits for approval of the second step": {
    members: "A b c d",
    strategy: canary,
    updates: "",
    reason: "WaitingForApproval",
    states: "Done WaitingForApproval",
  },
  "starts the second step once it is approved": {
    members: "A b c d",
    strategy: canary,
    extra: { approved: 2 },
    updates: "b1",
    reason: "Progressing",
    states: "Done Progressing",
  },
  "does not apply an approval to a later step": {
    members: "A b c d",
    strategy: canary,
    extra: { approved: 1 },
    updates: "",
    reason: "WaitingForApproval",
  },
  "updates the remaining clusters after the last step": {
    members: "A B c d",
    strategy: canary,
    extra: { approved: 2 },
    updates: "c2 d3",
    reason: "Progressing",
    states: "Done Done",
  },
  "needs no approval to revert a revision that reached only the canary": {
    members: "",
    strategy: canary,
    extra: { members: [..."aBCD"].map(member).map((state) => ({ ...state, lastUpdate: { revision: "a0", step: 1 } })) },
    updates: "a0",
    reason: "Progressing",
  },
  "requires a step's approval for the remaining clusters, even if its own are up to date": {
    members: "A B c d",
    strategy: canary,
    reason: "WaitingForApproval",
  },
  "does not reopen a finished step": {
    members: "Aj b c",
    strategy: canary,
    extra: { done: [true], approved: 2 },
    updates: "b1",
    reason: "Progressing",
  },
  "waits for the next window": {
    members: "Ap b c",
    extra: { opensAt: NOW + 60 * MIN },
    updates: "",
    reason: "WaitingForWindow",
    requeueIn: 60 * MIN,
  },
  "does not let an old failure in a later step block the fix": {
    members: "",
    strategy: { maxUnavailable: 1, steps: [step(), step()] },
    extra: { members: [member("a", 0), member("a", 1), onlyInStep(2, member("bf", 2))] },
    updates: "a0",
    reason: "Progressing",
  },
  "counts a cluster recently lost under an older template toward maxUnavailable": {
    members: "al b c",
    strategy: { maxUnavailable: 1 },
    updates: "",
    reason: "Progressing",
  },
  "does not exceed maxUnavailable for a fix that has itself failed": {
    members: "",
    strategy: { maxUnavailable: 1, onFailure: "Continue", steps: [step(), step()] },
    extra: { members: [member("a", 0), member("Af", 1), onlyInStep(2, member("bf", 2))] },
    updates: "",
    reason: "Progressing",
  },
  "stops if a step's only cluster is lost after its update": {
    members: "",
    strategy: { steps: [step(), step()] },
    extra: { members: [member("AL", 0), onlyInStep(2, member("b", 1))] },
    updates: "",
    status: "False",
    reason: "ClustersLost",
    message: /1 cluster .*: A0; .*step 1 of 2/,
  },
  "stops if all clusters of a step are blocked": {
    members: "",
    strategy: { steps: [step(), step()] },
    extra: { members: [{ ...member("a", 0), excluded: "Blocked" }, onlyInStep(2, member("b", 1))] },
    updates: "",
    status: "False",
    reason: "Failed",
    message: /^No cluster of the current step can be updated \(see status\.problems\): a0; step 1 of 2/,
  },
  "stops if some clusters of a step are blocked": {
    members: "",
    strategy: { steps: [step(), step()] },
    extra: { members: [{ ...member("a", 0), excluded: "Blocked" }, member("A", 1), onlyInStep(2, member("b", 2))] },
    updates: "",
    status: "False",
    reason: "Failed",
    message: /^Cannot create or update a Release on a0 .*later steps wait/,
  },
  "stops if no cluster replaces a blocked one in a step with upTo": {
    members: "A bb cb",
    strategy: { steps: [step({ upTo: 2 })] },
    updates: "",
    status: "False",
    reason: "Failed",
    message: /^Cannot create or update a Release on b1 .*later steps wait/,
  },
  "replaces a blocked cluster without lowering a percentage in upTo": {
    members: "A bb c",
    strategy: { steps: [step({ upTo: "50%" }), step({ approval: "Required" })] },
    updates: "c2",
    reason: "Progressing",
  },
  "passes a step with upTo once another cluster has replaced a blocked one": {
    members: "A bb C d",
    strategy: { steps: [step({ upTo: 2 })] },
    updates: "d3",
    reason: "Progressing",
  },
  "counts a blocked cluster as not updated": {
    members: "A B cb",
    strategy: { steps: [step({ upTo: 2 }), step()] },
    updates: "",
    status: "False",
    reason: "Failed",
    message: /step 2 of 2: 0 of 1 cluster updated/,
  },
  "continues past blocked clusters with onFailure: Continue": {
    members: "",
    strategy: { steps: [step(), step()], onFailure: "Continue" },
    extra: { members: [{ ...member("a", 0), excluded: "Blocked" }, member("A", 1), onlyInStep(2, member("b", 2))] },
    updates: "b2",
    reason: "Progressing",
  },
  "updates a new cluster although others became unhealthy after the rollout": {
    members: "Ad Bd Cd dn",
    extra: { finishedAt: NOW - 30 * MIN },
    updates: "d3",
    reason: "Progressing",
  },
  "stops if a cluster added after the rollout fails": {
    members: "A Bf dn",
    extra: { finishedAt: NOW - 30 * MIN },
    updates: "",
    status: "False",
    reason: "Failed",
  },
  "updates nothing while suspended": { members: "a b", extra: { suspended: true }, updates: "", reason: "Suspended" },
  "selects another canary if the first cluster is unreachable": {
    members: "aL b c d",
    strategy: canary,
    updates: "b1",
    reason: "Progressing",
  },
  "reports unreachable clusters at the end without waiting for them": {
    members: "aL Bt C D",
    status: "True",
    reason: "Succeeded",
    message: /Rolled out to 2 clusters; 2 clusters cannot be reached/,
  },
  "waits for an updated cluster that was lost recently": {
    members: "Al b c d",
    strategy: canary,
    updates: "",
    reason: "Progressing",
    requeueIn: 9 * MIN,
  },
  "replaces a lost cluster after unreachableTimeout": {
    members: "AL b c d",
    strategy: canary,
    updates: "b1",
    reason: "Progressing",
  },
  "stops if two updated clusters are lost and none has succeeded": {
    members: "AL BL c d",
    strategy: canary,
    updates: "",
    status: "False",
    reason: "ClustersLost",
    message: /2 clusters .*: A0, B1/,
  },
  "stops if more than maxUnavailable clusters are lost": {
    members: "AL BL CL D E F g",
    updates: "",
    status: "False",
    reason: "ClustersLost",
  },
  "ignores clusters that became unreachable long after their rollout": {
    members: "At Bt Ct Dt E f",
    updates: "f5",
    reason: "Progressing",
  },
  "waits if no cluster of a step is reachable": {
    members: "axL b c",
    strategy: { steps: [step(), step()] },
    extra: {
      members: [member("axL", 0), { ...member("b", 1), steps: [false, true] }],
    },
    updates: "",
    reason: "ClustersUnreachable",
    message: /a0; restore one, or run convoy approve --skip/,
  },
  "waits for a step whose clusters are all held": {
    members: "",
    strategy: { steps: [step(), step()] },
    extra: { members: [onlyInStep(1, member("ah", 0)), onlyInStep(2, member("b", 1))] },
    reason: "WaitingForClusters",
    states: "Waiting Pending",
  },
  "requires the approval of a step whose clusters are all held": {
    members: "A bh ch",
    strategy: canary,
    reason: "WaitingForApproval",
  },
  "does not replace a held canary with a cluster that a later approval selects": {
    members: "ah b",
    strategy: { steps: [step({ upTo: 1 }), step({ clusters: { names: ["b1"] }, approval: "Required" })] },
    reason: "WaitingForClusters",
  },
  "does not replace a held canary with a cluster that a later step with a check selects": {
    members: "ah b",
    strategy: {
      steps: [
        step({ upTo: 1 }),
        step({ clusters: { names: ["b1"] }, checks: [{ name: "open", when: "Before", pass: "true" }] }),
      ],
    },
    reason: "WaitingForClusters",
  },
  "needs one success to pass a step with onFailure: Continue": {
    members: "Af b c",
    strategy: { onFailure: "Continue", steps: [step({ upTo: 1 })] },
    status: "False",
    reason: "Failed",
  },
  "reopens a step when most of its clusters return": {
    members: "",
    strategy: { steps: [step(), step()] },
    extra: { done: [true], members: [..."Abc"].map(member).concat(onlyInStep(2, member("d", 3))) },
    updates: "b1 c2",
    reason: "Progressing",
    states: "Progressing Pending",
  },
  "updates a new cluster although others were lost after the rollout": {
    members: "Aj Bj Cj dn",
    strategy: { steps: [step({ soak: "24h" })] },
    extra: {
      finishedAt: NOW - MIN,
      done: [true],
      members: [...["Aj", "Bj", "Cj"].map((m, i) => ({ ...member(m, i), unreachableSince: NOW })), member("dn", 3)],
    },
    updates: "d3",
    reason: "Progressing",
  },
  "reports ClustersUnreachable if no cluster is reachable": {
    members: "aL bL",
    updates: "",
    reason: "ClustersUnreachable",
  },
  "neither updates nor waits for held Releases": {
    members: "ah Bh C",
    status: "True",
    reason: "Succeeded",
    message: /Rolled out to 1 cluster; 2 Releases held \(suspended/,
  },
  "counts a held Release on an unreachable cluster only as unreachable": {
    members: "C",
    extra: { members: [member("C", 0), { ...member("bh", 1), unreachableSince: 0 }] },
    status: "True",
    reason: "Succeeded",
    message: /^Rolled out to 1 cluster; 1 cluster cannot be reached$/,
  },
};

for (const [name, expected] of Object.entries(TABLE)) {
  Deno.test(`planRollout() ${name}`, () => {
    const plan = run(expected);
    assert.deepEqual(
      { updates: plan.toUpdate.join(" "), status: plan.status, reason: plan.reason },
      { updates: expected.updates ?? "", status: expected.status ?? "Unknown", reason: expected.reason },
      plan.message,
    );
    if (expected.message) assert.match(plan.message, expected.message);
    if (expected.states) assert.equal(plan.progress.steps.slice(0, -1).map((s) => s.state).join(" "), expected.states);
    if (expected.requeueIn) assert.equal(plan.requeueAt, NOW + expected.requeueIn);
  });
}

Deno.test("an approved step starts no revision while the health of an earlier step is stale", () => {
  const strategy = { steps: [step({ upTo: 1 }), step({ approval: "Required" })] };
  const plan = (outage: object) => {
    const extra = { members: [{ ...member("A", 0), ...outage }, member("b", 1)], done: [true], approved: 2 };
    const { reason, toUpdate, progress } = run({ members: "", reason: "Progressing", strategy, extra });
    return [reason, toUpdate, progress.steps[1]!.revision];
  };
  assert.deepEqual(plan({}), ["Progressing", ["b1"], "a1"]);
  assert.deepEqual(plan({ healthOutage: "down" }), ["WaitingForObserver", [], undefined]);
});
