/** Decides whether a Release or a ReleaseSet waits as designed. docs/reference/gitops.md has the effects on a parent. @module */
import type { Release, ReleaseSet } from "../kinds/types.ts";
import { RELEASE_SET, SET_NEXT } from "../metadata_keys.ts";
import { reasonHas } from "./applied_reasons.ts";
import { isCurrent } from "./is_current.ts";
import { listSteps } from "./sets/promotion.ts";
import { findMilestone } from "./dependency_milestone.ts";
import { describeNotReady, hasRolledOut, type Milestone } from "./questions.ts";
import { readReleaseState } from "./release_state.ts";
import { getRolloutCondition } from "./sets/set_verdict.ts";

/**
 * `RollingOut` means that a set updates clusters, within the timeouts of its Releases. `Verifying` is a soak period or a check.
 * `Held` lasts until a user acts or a planned time arrives. The first that applies describes the object.
 */
const WAITS = ["RollingOut", "Verifying", "Held"] as const;
export type DesignedWait = typeof WAITS[number];

/** Whether the child counts as healthy, so that its parent can succeed. */
export function isAtRest(wait: DesignedWait | undefined): boolean {
  return wait === "Held" || wait === "Verifying";
}

/** Whether the child holds the later waves of its parent, whose timeouts do not run meanwhile. */
export function isPromotion(wait: DesignedWait | undefined): boolean {
  return wait === "RollingOut" || wait === "Verifying";
}

/** The reasons of a set or a step that is `Held`. */
export const SET_HOLDS = [
  "WaitingForApproval",
  "WaitingForWindow",
  "WaitingForSync",
  "Frozen",
  "Pinned",
  "ObserveOnly",
];

/** The objects of one namespace. */
export interface Neighbors {
  releases: readonly Release[];
  sets: readonly ReleaseSet[];
}

export const NO_NEIGHBORS: Neighbors = { releases: [], sets: [] };

export class DesignedWaits {
  readonly #known = new Map<object, DesignedWait | undefined>();

  /** @param listNeighbors is called only if other objects decide the result */
  constructor(private readonly listNeighbors: () => Neighbors = () => NO_NEIGHBORS) {}

  /** Returns undefined if the object does not wait, has failed, or waits because of a fault. */
  find(object: Release | ReleaseSet): DesignedWait | undefined {
    if (!this.#known.has(object)) {
      // Objects that wait for each other do not wait as designed.
      this.#known.set(object, undefined);
      const isSet = "template" in object.spec;
      this.#known.set(object, isSet ? this.#findForSet(object as ReleaseSet) : this.#findForRelease(object as Release));
    }
    return this.#known.get(object);
  }

  #findForSet(set: ReleaseSet): DesignedWait | undefined {
    const condition = getRolloutCondition(set);
    if (condition?.status !== "Unknown" || !isCurrent(condition, set)) return undefined;
    if (set.spec.suspend) return "Held";
    // The condition names a gate even while another step is busy. A reason of no step concerns the set's inputs.
    const open = listSteps(set).filter(({ state }) => state !== "Done" && state !== "Pending");
    const isOfStep = open.some(({ reason }) => reason === condition.reason);
    if (!isOfStep) return SET_HOLDS.includes(condition.reason) ? "Held" : undefined;
    return combine(open.map(({ reason = "", step, soakEndsAt }) => {
      if (reason === "Progressing") return this.#findForMembers(set);
      // The wait for new Pods to stay up is part of every rollout.
      const hasSoak = set.spec.strategy.steps?.[step - 1]?.soak !== undefined;
      if (reason === "Soaking") return soakEndsAt && hasSoak ? "Verifying" : "RollingOut";
      if (reason === "WaitingForChecks") return "Verifying";
      return SET_HOLDS.includes(reason) ? "Held" : undefined;
    }));
  }

  #findForMembers({ metadata }: ReleaseSet): DesignedWait | undefined {
    const members = this.listNeighbors().releases.filter((one) => one.metadata.labels?.[RELEASE_SET] === metadata.name);
    const unfinished = members.map((member) => readReleaseState(member)).filter((state) => !hasRolledOut(state));
    const isBusy = unfinished.some(({ release, conditions: { Applied, RolloutSucceeded } }) => {
      if (release.status?.remediation || RolloutSucceeded.current?.status === "False") return false;
      return ["Applied", "Progressing", undefined].includes(Applied.current?.reason);
    });
    return isBusy ? "RollingOut" : combine(unfinished.map(({ release }) => this.find(release)));
  }

  #findForRelease(release: Release): DesignedWait | undefined {
    const state = readReleaseState(release);
    const applied = state.conditions.Applied.current;
    if (!applied || applied.status === "False" || release.spec.observeOnly) return undefined;
    if (reasonHas(applied.reason, "waitsForReleases")) return this.#findForPredecessors(release);
    if (applied.reason === "WaitingForResume" && !state.holds.includes("Stopped")) return undefined;
    if (reasonHas(applied.reason, "holdsRender") || reasonHas(applied.reason, "requested")) return "Held";
    if (release.status?.healthSummary?.promoting) return hasRolledOut(state) ? "Verifying" : "RollingOut";
    return state.holds.includes("Stopped") && hasRolledOut(state) ? "Held" : undefined;
  }

  /** Each dependency and each Release of a lower cluster wave must be ready, or wait as designed. */
  #findForPredecessors(release: Release): DesignedWait | undefined {
    const { spec, status } = release;
    // Without a next Render, the Release waits for its parent or for its values.
    if (!status?.next) return undefined;
    const { releases, sets } = this.listNeighbors();
    const follow = (other: Release, until: Milestone): (DesignedWait | undefined)[] => {
      const { labels, annotations } = other.metadata;
      if (describeNotReady(readReleaseState(other), until)) return [this.find(other)];
      if (!annotations?.[SET_NEXT]) return [];
      return sets.filter(({ metadata }) => metadata.name === labels?.[RELEASE_SET]).map((set) => this.find(set));
    };
    const named = (spec.dependsOn ?? []).flatMap(({ name, until }) => {
      const other = releases.find(({ metadata }) => metadata.name === name);
      const milestone = other && findMilestone(release, other, until);
      if (other) return milestone ? follow(other, milestone) : [];
      const creators = sets.filter((set) => set.status?.clusters?.pending && name.startsWith(`${set.metadata.name}-`));
      return [combine(creators.map((set) => this.find(set)))];
    });
    const lower = releases.filter(({ spec: other }) =>
      other.cluster.name === spec.cluster.name && other.clusterWave < spec.clusterWave && !other.observeOnly &&
      other.desiredState !== "Retired"
    );
    const existing = [...named, ...lower.flatMap((other) => follow(other, "Healthy"))];
    if (existing.length > 0) return combine(existing);
    const future = sets.filter((set) => Number(set.spec.template.spec.clusterWave ?? 0) < spec.clusterWave);
    return combine(future.filter((set) => set.status?.clusters?.pending).map((set) => this.find(set)));
  }
}

function combine(waits: readonly (DesignedWait | undefined)[]): DesignedWait | undefined {
  return waits.includes(undefined) ? undefined : WAITS.find((wait) => waits.includes(wait));
}
