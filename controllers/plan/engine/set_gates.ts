/** Compares what the clusters of a ReleaseSet wait for at the base and after the merge. @module */
import type { Cluster, ReleaseSet } from "../../../shared/api/mod.ts";
import { listWindows } from "../../../shared/api/releaseset/mod.ts";
import { describeStep, listSteps } from "../../../shared/api/state/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import { canonicalJson, equalJson } from "../../../shared/base/json/mod.ts";
import {
  deployNothing,
  describeUnknownClusters,
  divideClusters,
  findNamingStep,
  getPinnedSteps,
  getUptimeMs,
  listChecks,
  listUnknownClusters,
  type StepLayout,
  type StepSpec,
} from "../../../shared/releaseset/steps/mod.ts";
import { listHoldingPins, type PreviewedSet } from "../predict/set.ts";

/** A selection of clusters at which every rollout stops. */
interface Fault {
  /** It stays the same if a step is renamed or moved. */
  id: string;
  /** The index of the step. The clusters of later steps get no revision. */
  index: number;
  message: string;
}

/** The steps of a set on one side of a change. */
export class SetGates {
  readonly #layout: StepLayout[];
  /** The index of each cluster's step. */
  readonly #indexes: Map<string, number>;
  readonly #faults: Fault[];
  readonly #lifted = new Map<string, string[]>();

  constructor(private readonly set: ReleaseSet, selected: readonly Cluster[], { members }: PreviewedSet) {
    const byCluster = Map.groupBy(members.values(), ({ cluster }) => cluster);
    const present = selected.filter((cluster) => byCluster.has(getName(cluster)));
    this.#layout = divideClusters(set, present.sort((a, b) => getName(a) < getName(b) ? -1 : 1));
    this.#indexes = new Map(this.#layout.flatMap(({ own }, index) => own.map((cluster) => [getName(cluster), index])));
    this.#faults = listUnknownClusters({ set, selected }).map((name) => ({
      id: name,
      index: findNamingStep(set.spec, name),
      message: describeUnknownClusters([name]),
    }));
    const last = this.#layout.findLastIndex(({ own }) =>
      !deployNothing(own.map((cluster) => ({ members: byCluster.get(getName(cluster))! })))
    );
    for (const [index, { step, selected }] of this.#layout.entries()) {
      if (index >= last || selected.length > 0) continue;
      const message = `${describeStep(set, index + 1)} selects no cluster, so every rollout stops there: ` +
        `correct spec.strategy.steps[${index}].clusters, or remove the step`;
      this.#faults.push({ id: canonicalJson(step.clusters ?? {}), index, message });
    }
  }

  /** Describes the mistakes that the base does not have. */
  listNewFaults(base: SetGates | undefined, exists: (cluster: string) => boolean): string[] {
    const named = base ? base.#layout.flatMap(({ step }) => step.clusters?.names ?? []) : [];
    const known = new Set([...named, ...this.set.spec.clusters.names ?? []]);
    const typos = this.#layout.flatMap(({ step }, index) => {
      const names = step.clusters?.names?.filter((name) => !known.has(name) && !exists(name)) ?? [];
      if (names.length === 0) return [];
      const rest = this.#layout.at(-1)!.own.map(getName);
      const effect = rest.length > 0 ? `. No step selects ${formatNames(rest)}` : "";
      return `${describeStep(this.set, index + 1)} names Cluster ${formatNames(names)}, which does not exist or is ` +
        `not granted: correct spec.strategy.steps[${index}].clusters.names${effect}`;
    });
    return [...typos, ...this.#faults.filter((fault) => !base || !base.#has(fault)).map(({ message }) => message)];
  }

  /** Describes the mistakes that keep revisions from the cluster. */
  listHolds(cluster: string): string[] {
    return this.#faults.filter(({ index }) => index < this.#indexes.get(cluster)!)
      .map(({ message }) => `ReleaseSet ${this.set.metadata.name} waits, because ${message}`);
  }

  /** Names what the cluster waits for at the base, but no longer or less strictly on this side. */
  listLifted(base: SetGates, cluster: string, now: number): string[] {
    const from = base.#indexes.get(cluster);
    const to = this.#indexes.get(cluster);
    if (from === undefined || to === undefined) return [];
    return this.#lifted.getOrInsertComputed(`${from} ${to}`, () => {
      const { suspend, strategy } = this.set.spec;
      const awaitsApproval = listSteps(base.set)[from]?.state === "WaitingForApproval";
      if (suspend) return [];
      if (strategy.commits === "Follow" && base.set.spec.strategy.commits !== "Follow") {
        return ["the steps (commits: Follow)"];
      }
      if (getPinnedSteps(this.set, now).has(from + 1)) return [];
      if (awaitsApproval && this.#layout[to]!.step.approval === "Required") return [];
      const lifted = listLiftedSettings(base.set, this.set, [from + 1, to + 1]);
      if (base.#isPinned(from, now) && !this.#isPinned(to, now)) lifted.push("the pin of a step");
      if (base.#faults.some((fault) => fault.index < from && !this.#has(fault))) lifted.push("a missing cluster");
      if (from > 0 && strategy.onFailure === "Continue" && base.set.spec.strategy.onFailure !== "Continue") {
        lifted.push("the success of earlier steps");
      }
      return [...lifted, ...this.#compareSteps(base, from, to)];
    });
  }

  /** @param from the index of a cluster's step at the base. `to` is the one on this side */
  #compareSteps(base: SetGates, from: number, to: number): string[] {
    const lifted = base.#layout.slice(0, from + 1).flatMap(({ step }, index) => {
      const match = this.#findCounterpart(step, index);
      const kept = match <= to ? this.#layout[match]?.step : undefined;
      // The soak period and its checks hold only the clusters of later steps.
      const soaking = match < to ? kept : undefined;
      const before = listChecks(step, "Before").filter((check) => !contains(kept?.checks, check));
      const during = listChecks(step, "Soak").filter((check) => index < from && !contains(soaking?.checks, check));
      const gates = [...before, ...during].map(({ name }) => `check ${name}`);
      if (step.approval === "Required" && kept?.approval !== "Required") gates.push("approval");
      if (index < from && soaking && getUptimeMs(soaking) < getUptimeMs(step)) gates.push("full soak period");
      return gates.map((gate) => `the ${gate} of ${describeStep(base.set, index + 1)}`);
    });
    const overtaken = base.#layout.slice(0, from).flatMap(({ own }) => own.map(getName))
      .filter((name) => (this.#indexes.get(name) ?? Infinity) >= to);
    return overtaken.length > 0 ? [...lifted, `the rollout on ${formatNames(overtaken)}`] : lifted;
  }

  #findCounterpart({ name, clusters, upTo }: StepSpec, index: number): number {
    const isNamed = ({ step }: StepLayout): boolean => name !== undefined && step.name === name;
    const selectsSame = ({ step }: StepLayout): boolean => equalJson(step.clusters, clusters) && step.upTo === upTo;
    for (const matches of [isNamed, selectsSame]) {
      const found = this.#layout.flatMap((layout, i) => matches(layout) ? i : []);
      if (found.length > 0) return found.includes(index) ? index : found[0]!;
    }
    return index;
  }

  #has(fault: Fault): boolean {
    return this.#faults.some(({ id }) => id === fault.id);
  }

  #isPinned(index: number, now: number): boolean {
    return listHoldingPins(this.set, index + 1, now).length > 0;
  }
}

/** The numbers are those of a cluster's step on each side. */
function listLiftedSettings(
  { spec: before }: ReleaseSet,
  { spec: after }: ReleaseSet,
  [from, to]: [number, number],
): string[] {
  const { onChange } = after.strategy;
  const current = listWindows(before, from);
  const windows = listWindows(after, to);
  const lifted = before.suspend ? ["the pause of its ReleaseSet"] : [];
  const mayOpenEarlier = windows.length === 0 || windows.some((window) => !contains(current, window));
  if (current.length > 0 && mayOpenEarlier) lifted.push("the current time windows");
  if (onChange !== "Queue" && before.strategy.onChange === "Queue") lifted.push("older revisions (onChange: Queue)");
  return lifted;
}

function contains(list: readonly unknown[] | undefined, value: unknown): boolean {
  return list?.some((other) => equalJson(other, value)) === true;
}

function getName({ metadata }: Cluster): string {
  return metadata.name;
}
