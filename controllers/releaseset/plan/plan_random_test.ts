/**
 * Property tests with random failures, outages, template changes, stale caches and controller crashes. The planner
 * must respect maxUnavailable, never skip a step, and eventually update every cluster.
 */
import assert from "node:assert/strict";
import fc from "fast-check";
import { type ClusterState, type Plan, planRollout } from "./plan.ts";
import { runs } from "../../../tests/support/base/long.ts";

const MIN = 60_000, SOAK = 5, TIMEOUT = 10;

/** The actual state of a cluster and its Release. `rev` is its template revision. Times are in minutes. */
interface SimulatedCluster {
  rev: number;
  health: ClusterState["health"];
  rolledOutAt?: number | undefined;
  lostAt?: number | undefined;
  /** Whether the cluster exceeded unreachableTimeout and has not finished a rollout since. */
  timedOut?: boolean;
}

class Simulation {
  now = 0;
  rev = 1;
  startedAt = 0;
  approved = 0;
  /** The revision and finished steps stored in the set's status. */
  record = { rev: 1, done: [] as boolean[] };
  readonly actual: SimulatedCluster[];
  /** The controller's cache, which is never older than the controller's last write. */
  view: SimulatedCluster[];
  plan: Plan | undefined;

  constructor(n: number, readonly steps: number[], readonly max: number) {
    this.actual = Array.from({ length: n }, () => ({ rev: 0, health: "Succeeded", rolledOutAt: -1000 }));
    this.view = this.actual.map((t) => ({ ...t }));
  }

  /** Whether a step selects a cluster. */
  isSelected(_step: number, _cluster: number): boolean {
    return true;
  }

  /** Runs one reconcile, which crashes after updating `crashAfter` Releases. */
  reconcile(crashAfter = Infinity): void {
    const done = this.record.rev === this.rev ? this.record.done : [];
    const plan = this.plan = planRollout({
      members: this.view.map((t, i) => ({
        cluster: String(i),
        steps: this.steps.map((_, step) => this.isSelected(step, i)),
        current: t.rev === this.rev,
        health: t.health,
        rolledOutAt: t.rolledOutAt === undefined ? undefined : t.rolledOutAt * MIN,
        unreachableSince: t.lostAt === undefined ? undefined : t.lostAt * MIN,
      })),
      strategy: {
        steps: this.steps.map((upTo) => ({ upTo, soak: `${SOAK}m`, approval: "Required" })),
        maxUnavailable: this.max,
        onFailure: "Stop",
        unreachableTimeout: `${TIMEOUT}m`,
      },
      now: this.now * MIN,
      startedAt: this.startedAt * MIN,
      done,
      approved: this.approved,
      suspended: false,
      opensAt: this.now * MIN,
    });
    if (plan.toUpdate.length > 0) this.check(plan);
    plan.toUpdate.slice(0, crashAfter).forEach((name) => {
      const updated: SimulatedCluster = {
        rev: this.rev,
        health: "Progressing",
        lostAt: this.actual[Number(name)]!.lostAt,
      };
      this.actual[Number(name)] = updated;
      this.view[Number(name)] = { ...updated };
    });
    if (crashAfter !== Infinity) this.view = this.actual.map((t) => ({ ...t }));
    else this.record = { rev: this.rev, done: plan.steps.map((s) => s.isFinal) };
  }

  /** Checks the safety invariants of a plan against the actual state. */
  check({ toUpdate }: Plan): void {
    const isDown = (t: SimulatedCluster) => t.rolledOutAt === undefined && !t.timedOut;
    const before = this.actual.filter(isDown).length;
    const after = this.actual.filter((t, i) => isDown(t) || toUpdate.includes(String(i))).length;
    assert.ok(after <= Math.max(this.max, before), `${after} clusters are unavailable, ${this.max} allowed`);
    // The first step that has not completed its soak period limits how many clusters may be updated.
    const soaked =
      this.actual.filter((t) => t.rev === this.rev && t.rolledOutAt !== undefined && t.rolledOutAt + SOAK <= this.now)
        .length;
    const gate = this.steps.findIndex((upTo, i) => soaked < upTo && !this.soakedSteps.has(i));
    for (let i = 0; i < (gate < 0 ? this.steps.length : gate); i++) this.soakedSteps.add(i);
    if (gate < 0) return;
    const updatedCount = this.actual.filter((t) => t.rev === this.rev && !t.timedOut && t.lostAt === undefined).length;
    assert.ok(
      updatedCount + toUpdate.length <= this.steps[gate]!,
      `step ${gate + 1} is unfinished, but ${updatedCount} + ${toUpdate.length} clusters are updated`,
    );
    assert.ok(this.approved > gate, `step ${gate + 1} was not approved`);
  }
  soakedSteps = new Set<number>();

  tick(minutes: number): void {
    this.now += minutes;
    for (const t of this.actual) {
      if (t.rolledOutAt === undefined && t.lostAt !== undefined && t.lostAt + TIMEOUT <= this.now) t.timedOut = true;
    }
  }

  change(template: boolean): void {
    if (!template) return;
    this.rev++;
    this.startedAt = this.now;
    this.approved = 0;
    this.soakedSteps.clear();
    this.plan = undefined;
  }

  settle(i: number, health: "Succeeded" | "Failed"): void {
    const t = this.actual[i]!;
    if (t.lostAt !== undefined) return;
    t.health = health;
    if (health === "Succeeded") {
      t.rolledOutAt ??= this.now;
      t.timedOut = false;
    }
  }

  /** Refreshes the cache entry of one cluster. */
  refreshCache(i: number): void {
    this.view[i] = { ...this.actual[i]! };
  }
}

type Event = { kind: string; i: number; n: number };
const event: fc.Arbitrary<Event> = fc.record({
  kind: fc.constantFrom(
    ..."reconcile reconcile reconcile reconcile refresh refresh refresh refresh succeed succeed succeed fail lose return outage recover recover tick tick template approve approve crash"
      .split(" "),
  ),
  i: fc.nat(11),
  n: fc.nat(7),
});

function applyEvent(simulation: Simulation, { kind, i: index, n }: Event): void {
  const i = index % simulation.actual.length, t = simulation.actual[i]!;
  if (kind === "reconcile") simulation.reconcile();
  else if (kind === "crash") simulation.reconcile(n);
  else if (kind === "refresh") simulation.refreshCache(i);
  else if (kind === "succeed") simulation.settle(i, "Succeeded");
  else if (kind === "fail") simulation.settle(i, "Failed");
  else if (kind === "lose") t.lostAt ??= simulation.now;
  else if (kind === "return") t.lostAt = undefined;
  // An outage of Convoy's own network makes all clusters, or all but one, unreachable.
  else if (kind === "outage") {
    simulation.actual.forEach((t, j) => {
      if (n > 0 || j !== i) t.lostAt ??= simulation.now;
      simulation.refreshCache(j);
    });
  } else if (kind === "recover") {
    simulation.actual.forEach((t, j) => {
      t.lostAt = undefined;
      simulation.refreshCache(j);
    });
  } else if (kind === "tick") simulation.tick(n);
  else if (kind === "template") simulation.change(n === 0);
  else if (kind === "approve") {
    simulation.approved = Math.max(
      simulation.approved,
      (simulation.plan?.steps.findIndex((s) => s.state !== "Done") ?? -1) + 1,
    );
  }
}

const scenario = fc.record({
  n: fc.integer({ min: 1, max: 12 }),
  steps: fc.array(fc.integer({ min: 1, max: 12 }), { maxLength: 3 }).map((s) => s.sort((a, b) => a - b)),
  max: fc.integer({ min: 1, max: 5 }),
  events: fc.array(event, { maxLength: 120 }),
});

Deno.test("planRollout() respects maxUnavailable, skips no step and eventually finishes", () => {
  fc.assert(
    fc.property(scenario, ({ n, steps, max, events }) => {
      const simulation = new Simulation(n, steps.map((s) => Math.min(s, n)), max);
      for (const e of events) applyEvent(simulation, e);
      // Without further faults, the rollout must finish.
      for (let round = 0; round < 10 * (n + 5); round++) {
        simulation.actual.forEach((t, i) => {
          t.lostAt = undefined;
          simulation.settle(i, "Succeeded");
          simulation.refreshCache(i);
        });
        simulation.approved = steps.length;
        simulation.reconcile();
        simulation.tick(1);
      }
      assert.deepEqual(
        [simulation.plan?.status, simulation.plan?.reason],
        ["True", "Succeeded"],
        simulation.plan?.message,
      );
      assert.ok(simulation.actual.every((t) => t.rev === simulation.rev));
    }),
    { numRuns: runs(2000) },
  );
});

/** A simulation in which each step selects a subset of the clusters. */
class SelectorSimulation extends Simulation {
  labels: readonly number[] = [];
  override isSelected(step: number, cluster: number): boolean {
    return ((this.labels[step] ?? 0) >> cluster) % 2 === 1;
  }
  override check(): void {}
}

Deno.test("planRollout() rolls a working template out to clusters that failed under the previous one", () => {
  const labels = fc.array(fc.nat(4095), { minLength: 3, maxLength: 3 });
  fc.assert(
    fc.property(scenario, labels, fc.nat(4095), ({ n, steps, max, events }, labels, broken) => {
      const simulation = new SelectorSimulation(n, steps, max);
      simulation.labels = labels;
      for (const e of events) applyEvent(simulation, e);
      simulation.actual.forEach((t, i) => {
        if ((broken >> i) % 2 === 1) Object.assign(t, { health: "Failed", rolledOutAt: undefined });
      });
      simulation.change(true);
      for (let round = 0; round < 20 * (n + 5) && simulation.plan?.reason !== "Succeeded"; round++) {
        simulation.actual.forEach((t, i) => {
          t.lostAt = undefined;
          if (t.rev === simulation.rev) simulation.settle(i, "Succeeded");
          else if (t.rolledOutAt === undefined) t.health = "Failed";
          simulation.refreshCache(i);
        });
        simulation.approved = steps.length;
        simulation.reconcile();
        simulation.tick(1);
      }
      assert.equal(simulation.plan?.reason, "Succeeded", simulation.plan?.message);
      assert.ok(simulation.actual.every((t) => t.rev === simulation.rev));
    }),
    { numRuns: runs(1000) },
  );
});
