/**
 * Property tests with random commits, failures, outages, holds, pins, stale caches and controller crashes. The checks use
 * only what the simulated clusters have run, and never the planner's own record.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import type { ReleaseSetSpec } from "../../api/mod.ts";
import { runs } from "../../../tests/support/base/long.ts";
import { applyRetention } from "../../../controllers/releaseset/revisions/retention.ts";
import { type ClusterState, type Plan, planRollout, type Progress, SoakTimer } from "./mod.ts";

const MIN = 60_000;
const SOAK = 5;
const TIMEOUT = 10;

/** The actual state of a cluster and its Release. Times are in minutes. */
interface SimulatedCluster {
  /** The step whose selector matches the cluster, starting at 0. */
  label: number;
  revision: string;
  health: ClusterState["health"];
  rolledOutAt?: number | undefined;
  steadySince?: number | undefined;
  lostAt?: number | undefined;
  hold?: "Paused" | "Pinned" | undefined;
  lastUpdate?: ClusterState["lastUpdate"];
}

interface Scenario {
  labels: number[];
  approvals: boolean[];
  /** If set, the steps select by `upTo` instead of by label. */
  sizes: number[] | null;
  maxUnavailable: number;
  onChange: "Restart" | "Queue";
  onFailure: "Stop" | "Rollback";
}

class Simulation {
  now = 0;
  commits = 0;
  readonly spec: Pick<ReleaseSetSpec, "strategy" | "approvals" | "pins" | "suspend">;
  progress: Progress = { revisions: [], steps: [], history: [] };
  timer = new SoakTimer();
  readonly actual: SimulatedCluster[];
  /** The controller's cache, which is never older than the controller's last write. */
  readonly cache: SimulatedCluster[];
  plan: Plan | undefined;
  /** `REVISION STEP` for each step that one of its clusters has soaked, and for each approval. */
  readonly soaked = new Set<string>();
  readonly approved = new Set<string>();

  constructor(readonly scenario: Scenario) {
    const { labels, approvals, sizes, maxUnavailable, onChange, onFailure } = scenario;
    const steps = approvals.map((isRequired, i) => ({
      ...sizes ? { upTo: sizes[i]! } : { upTo: "100%", clusters: { selector: {} } },
      soak: `${SOAK}m`,
      approval: isRequired ? "Required" as const : "None" as const,
    }));
    const unreachableTimeout = `${TIMEOUT}m`;
    this.spec = {
      strategy: { steps, maxUnavailable, onChange, onFailure, unreachableTimeout, commits: "Step" },
      suspend: false,
    };
    // Every step starts with a cluster.
    this.actual = [...approvals.keys(), ...labels].map((label) => ({ label, revision: "", health: "None" }));
    this.cache = structuredClone(this.actual);
    this.commit();
  }

  get newest(): string {
    return this.progress.revisions[0]!.revision;
  }

  commit(): void {
    const revision = (++this.commits).toString(16);
    this.progress.revisions.unshift({ revision, createdAt: "", renderRef: revision, passedSteps: 0 });
  }

  observe(revision: string): ClusterState[] {
    const ms = (minutes: number | undefined) => minutes === undefined ? undefined : minutes * MIN;
    return this.cache.map(({ label, health, hold, lastUpdate, ...times }, i) => {
      const current = times.revision === revision;
      const excluded = hold && "Held" as const;
      const isRejected = hold === "Pinned" || (hold && health === "Failed");
      return {
        cluster: String(i).padStart(2, "0"),
        steps: this.scenario.approvals.map((_, step) => this.scenario.sizes !== null || step === label),
        current,
        health,
        excluded,
        lastUpdate,
        isFailureFinal: health === "Failed",
        rolledOutAt: ms(times.rolledOutAt),
        steadySince: ms(times.steadySince),
        unreachableSince: ms(times.lostAt),
        members: [{ item: undefined, current, excluded, lastUpdate, deploys: true, doubt: hold, isRejected }],
      };
    });
  }

  /** Runs one reconcile, which crashes after writing the status and `crashAfter` Releases. */
  reconcile(crashAfter = Infinity): void {
    this.noteSoaks();
    const views = new Map<string, ClusterState[]>();
    const plan = planRollout({
      metadata: { name: "web" },
      spec: this.spec,
      progress: this.progress,
      observe: (revision) => views.get(revision) ?? views.set(revision, this.observe(revision)).get(revision)!,
      readCheck: () => assert.fail("there are no checks"),
      soakTimer: this.timer.advanceTo(this.now * MIN),
      now: this.now * MIN,
      opensAt: this.now * MIN,
    });
    this.progress = applyRetention(this.spec as ReleaseSetSpec, plan.progress);
    this.check(plan);
    this.plan = plan;
    for (const name of plan.toUpdate.slice(0, crashAfter)) {
      const { revision, step } = plan.assignments.get(name)!;
      const state = this.actual[Number(name)]!;
      // The write of a Release that a user has just held fails with a conflict.
      if (state.hold) continue;
      const lastUpdate = { revision, step };
      Object.assign(state, {
        revision,
        lastUpdate,
        health: "Progressing",
        rolledOutAt: undefined,
        steadySince: undefined,
      });
      this.refresh(Number(name));
    }
    if (crashAfter === Infinity) return;
    this.timer = new SoakTimer();
    this.actual.forEach((_, i) => this.refresh(i));
  }

  noteSoaks(): void {
    for (const { revision, label, steadySince, hold, lostAt, health } of this.cache) {
      if (hold || lostAt !== undefined || health !== "Succeeded" || steadySince! + SOAK > this.now) continue;
      for (const step of this.scenario.sizes?.keys() ?? [label]) this.soaked.add(`${revision} ${step}`);
    }
  }

  check({ toUpdate, assignments, progress, status }: Plan): void {
    const { approvals, sizes, maxUnavailable } = this.scenario;
    let isForced = false;
    for (const name of toUpdate) {
      const { revision, step } = assignments.get(name)!;
      // A pinned step keeps a cluster that is relabeled.
      const isKept = this.plan?.assignments.get(name)?.step === step &&
        this.spec.pins?.some((pin) => pin.step === step);
      const own = sizes || isKept ? step - 1 : Math.min(this.cache[Number(name)]!.label, approvals.length);
      assert.equal(step - 1, own);
      isForced ||= progress.steps[own]!.trigger !== "Promotion";
      if (this.spec.pins?.some((pin) => pin.step === step && pin.revision === revision)) continue;
      for (let i = 0; i < own; i++) assert.ok(this.soaked.has(`${revision} ${i}`), `${revision} skipped step ${i + 1}`);
      // A step needs no approval for a revision that pins or relabeled clusters have already brought to it.
      const isReturn = progress.steps[own]!.trigger !== "Promotion";
      assert.ok(isReturn || !approvals[own] || this.approved.has(`${revision} ${own}`), `${revision} is not approved`);
    }
    const isDown = ({ health, rolledOutAt, hold, lostAt }: SimulatedCluster) =>
      health === "Progressing" && rolledOutAt === undefined && !hold && (lostAt ?? Infinity) + TIMEOUT > this.now;
    const started = toUpdate.map((name) => this.cache[Number(name)]!)
      .filter(({ rolledOutAt, health }) => rolledOutAt !== undefined || health === "None").length;
    const down = this.cache.filter(isDown).length + started;
    assert.ok(isForced || started === 0 || down <= maxUnavailable, `${down} clusters are unavailable`);
    if (status !== "True") return;
    for (const { revision, hold, lostAt, rolledOutAt } of this.cache) {
      assert.ok(
        hold || lostAt !== undefined || (revision === this.newest && rolledOutAt !== undefined),
        "false success",
      );
    }
  }

  settle(i: number, health: "Succeeded" | "Failed"): void {
    const state = this.actual[i]!;
    if (state.lostAt !== undefined || state.health === "None" || state.hold) return;
    state.health = health;
    state.steadySince = health === "Succeeded" ? state.steadySince ?? this.now : undefined;
    if (health === "Succeeded") state.rolledOutAt ??= this.now;
  }

  refresh(i: number): void {
    this.cache[i] = { ...this.actual[i]! };
  }

  /** Approves the revision that each step shows as waiting. */
  approve(): void {
    for (const { step, state, nextRevision } of this.progress.steps) {
      if (state === "WaitingForApproval") this.approveRevision(step, nextRevision!);
    }
  }

  approveRevision(step: number, revision: string): void {
    const others = this.spec.approvals?.steps?.filter((other) => other.step !== step) ?? [];
    this.spec.approvals = { steps: [...others, { step, revision }] };
    this.approved.add(`${revision} ${step - 1}`);
  }

  /** Lets a minute pass in which everything works, except the clusters for which `fails` is true. */
  runMinute(fails = (_: SimulatedCluster) => false): void {
    this.actual.forEach((state, i) => {
      this.settle(i, fails(state) ? "Failed" : "Succeeded");
      this.refresh(i);
    });
    this.reconcile();
    this.now++;
  }

  endFaults(): void {
    this.spec.pins = [];
    this.actual.forEach((state, i) => {
      Object.assign(state, { lostAt: undefined, hold: undefined }, i < this.scenario.approvals.length && { label: i });
    });
  }
}

type Event = { kind: keyof typeof EVENTS; i: number; n: number };

const EVENTS = {
  reconcile: (simulation) => simulation.reconcile(),
  crash: (simulation, _, n) => simulation.reconcile(n),
  refresh: (simulation, i) => simulation.refresh(i),
  succeed: (simulation, i) => simulation.settle(i, "Succeeded"),
  fail: (simulation, i) => simulation.settle(i, "Failed"),
  lose: (simulation, i) => void (simulation.actual[i]!.lostAt ??= simulation.now),
  // An outage of Convoy's own network makes all clusters, or all but one, unreachable.
  outage: (simulation, i, n) =>
    simulation.actual.forEach((state, j) => n > 0 || j !== i ? state.lostAt ??= simulation.now : 0),
  recover: (simulation) => simulation.actual.forEach((state) => state.lostAt = undefined),
  hold: (simulation, i, n) => void (simulation.actual[i]!.hold = n < 3 ? "Paused" : n < 5 ? "Pinned" : undefined),
  relabel: (simulation, i, n) => void (simulation.actual[i]!.label = n % 4),
  tick: (simulation, _, n) => void (simulation.now += n),
  commit: (simulation) => simulation.commit(),
  approve: (simulation) => simulation.approve(),
  work(simulation, _, n) {
    for (let minute = 0; minute <= 2 * n; minute++) simulation.runMinute();
  },
  pin({ spec, progress: { revisions }, scenario }, i, n) {
    const { revision, renderRef } = revisions[n % revisions.length]!;
    spec.pins = renderRef && n < 5 ? [{ step: i % (scenario.approvals.length + 1) + 1, revision }] : [];
  },
} satisfies Record<string, (simulation: Simulation, i: number, n: number) => void>;

const kinds = [...Object.keys(EVENTS), ..."reconcile reconcile refresh refresh work work work approve".split(" ")];
const events = fc.array(fc.record({ kind: fc.constantFrom(...kinds), i: fc.nat(11), n: fc.nat(7) }), {
  maxLength: 60,
  size: "max",
}) as fc.Arbitrary<Event[]>;

const scenario: fc.Arbitrary<Scenario> = fc.record({
  labels: fc.array(fc.nat(3), { minLength: 1, maxLength: 6 }),
  approvals: fc.array(fc.boolean(), { maxLength: 3 }),
  sizes: fc.option(
    fc.array(fc.integer({ min: 1, max: 6 }), { minLength: 3, maxLength: 3 }).map((sizes) => sizes.sort()),
    { freq: 2 },
  ),
  maxUnavailable: fc.integer({ min: 1, max: 4 }),
  onChange: fc.constantFrom("Restart", "Queue"),
  onFailure: fc.constantFrom("Stop", "Rollback"),
});

function simulate(scenario: Scenario, events: readonly Event[]): Simulation {
  const simulation = new Simulation(scenario);
  for (const { kind, i, n } of events) EVENTS[kind](simulation, i % simulation.actual.length, n);
  return simulation;
}

Deno.test("planRollout() passes no gate without evidence, and a fix reaches every cluster", async () => {
  await fc.assert(
    fc.property(scenario, events, (scenario, events) => {
      const simulation = simulate(scenario, events);
      simulation.endFaults();
      simulation.commit();
      // Whatever has failed stays broken until it gets the fix.
      const fails = ({ health, revision }: SimulatedCluster) => health === "Failed" && revision !== simulation.newest;
      simulation.reconcile();
      for (let minute = 0; minute < 200 && simulation.plan?.status !== "True"; minute++) {
        simulation.approve();
        simulation.runMinute(fails);
      }
      assert.equal(simulation.plan!.reason, "Succeeded", simulation.plan!.message);
    }),
    { numRuns: runs(2000) },
  );
});

Deno.test("with onChange: Queue, the last step advances under endless commits and slow approvals", async () => {
  await fc.assert(
    fc.property(scenario, fc.integer({ min: 1, max: 4 }), (scenario, interval) => {
      const simulation = new Simulation({ ...scenario, onChange: "Queue" });
      const seen = new Set<string>();
      const reviews = new Map<number, { revision: string; endsAt: number }>();
      for (let minute = 0; minute < 300 && seen.size < 3; minute++) {
        if (minute % interval === 0) simulation.commit();
        for (const { step, nextRevision: revision, state } of simulation.progress.steps) {
          if (state === "WaitingForApproval" && !reviews.has(step)) {
            reviews.set(step, { revision: revision!, endsAt: minute + 8 });
          }
          if (reviews.get(step)?.endsAt !== minute) continue;
          simulation.approveRevision(step, reviews.get(step)!.revision);
          reviews.delete(step);
        }
        simulation.runMinute();
        seen.add(simulation.progress.steps.at(-1)!.passedRevision ?? simulation.progress.steps.at(-1)!.revision ?? "");
        seen.delete("");
      }
      assert.equal(seen.size, 3, simulation.plan!.message);
      assert.ok(simulation.actual.every(({ revision }) => revision !== ""));
      assert.ok(JSON.stringify(simulation.progress).length < 30_000);
    }),
    { numRuns: runs(200) },
  );
});

Deno.test("whatever happens to the clusters, a revision that fails everywhere stays in the first step", async () => {
  await fc.assert(
    fc.property(scenario, events, (scenario, events) => {
      const simulation = new Simulation({ ...scenario, sizes: null, approvals: [false, ...scenario.approvals] });
      for (let minute = 0; minute < 100 && simulation.plan?.status !== "True"; minute++) {
        simulation.approve();
        simulation.runMinute();
      }
      simulation.commit();
      const broken = simulation.newest;
      const fails = ({ revision }: SimulatedCluster) => revision === broken;
      for (const { kind, i, n } of events) {
        if (["work", "succeed"].includes(kind)) simulation.runMinute(fails);
        else if (!["commit", "pin"].includes(kind)) EVENTS[kind](simulation, i % simulation.actual.length, n);
        assert.ok(simulation.actual.every((state) => !fails(state) || state.lastUpdate!.step === 1));
        assert.notEqual(kind === "reconcile" && simulation.plan!.status, "True");
      }
    }),
    { numRuns: runs(500) },
  );
});
