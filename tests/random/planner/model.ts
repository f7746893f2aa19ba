/** The state that the search explores: the inputs, three clusters, the stored set and the oracle's ledger. @module */
import { type Configuration, type Name, NAMES, type Step } from "./configurations.ts";
import type { Hub } from "./driver.ts";
import type { Change, Run } from "./ledger.ts";

/** What users have written to Git and to the set's spec. */
export interface Inputs {
  /** The image in each folder: `goodN`, `badN` (never ready) or `crashN` (ready, then crashes). */
  images: Readonly<Record<Name, string>>;
  /** A value in the template that changes a ConfigMap on every cluster, and starts no Pod. */
  hasNewValue: boolean;
  /** A setting in the template that changes the Releases, but not what they render. */
  hasNewTimeout: boolean;
  /** Like `hasNewValue`, but only for cluster c. */
  hasOverride: boolean;
  layout: 0 | 1;
}

/** The rendered objects of one cluster: the image, followed by `+value` and `+override` if those apply. */
export type Content = string;

/** Times are in ms since the epoch. */
export interface ModelCluster {
  name: Name;
  isSelected: boolean;
  isFrozen: boolean;
  isPaused: boolean;
  /** The Release waits for a dependency before it applies anything. */
  isHeld: boolean;
  /** A user has added a field to the Release that replaces the image with a good one. */
  isEdited: boolean;
  /** A user has set a good image on the Deployment. */
  isRepaired: boolean;
  isScaledToZero: boolean;
  hasBadMetrics: boolean;
  /** What the Release's spec asks for. It is undefined without a Release. */
  desired: Content | undefined;
  applied: Content | undefined;
  /** Why the Release does not apply `desired`. */
  wait: "Suspended" | "Frozen" | "WaitingForDependency" | "WaitingForPromotion" | undefined;
  /** `Started` Pods are ready, but have not stayed up for 30 seconds. `Untested` means that no Pod of the image ran. */
  pods: "Unready" | "TimedOut" | "Started" | "Up" | "CrashedEarly" | "Crashed" | "Untested";
  /** The cluster has run `applied` without a fault for a soak period. */
  hasSoaked: boolean;
  appliedAt: number;
  podsChangedAt: number;
  scaledAt: number;
  /** What the cluster has applied, oldest first. */
  runs: readonly Run[];
  /** The contents that the pin of its step permits. */
  pin: { step: number; contents: readonly Content[] } | undefined;
  /** The contents that a user has rolled back, and has not asked for since. */
  rolledBack: readonly Content[];
  /** The step of that rollback. A cluster that moves to another step gets the revision of that one. */
  rolledBackIn?: number;
  /** A rollback has covered the cluster since its last apply. It may still be waiting. */
  mayGoBack: boolean;
  /** It has joined after its override was written, and has not applied anything since. */
  needsOverride: boolean;
}

export interface World {
  configuration: Configuration;
  now: number;
  inputs: Inputs;
  commits: number;
  /** The images before the last commit. */
  previousImages: Inputs["images"] | undefined;
  /** The images that the last commit has reverted. */
  revertedImages?: Inputs["images"] | undefined;
  isSetPaused: boolean;
  /** A Pod or a check has failed at some time, or a revision can lack the source of a cluster. */
  hasHadFault: boolean;
  clusters: ModelCluster[];
  /** Oldest first. */
  changes: Change[];
  hub: Hub;
  trace: ((line: string) => void) | undefined;
}

export class Violation extends Error {
  /** @param kind starts with the number of the rule */
  constructor(readonly kind: string, message: string) {
    super(message);
  }
}

export function createWorld(configuration: Configuration, hub: Hub): World {
  const images = { a: "good1", b: "good1", c: "good1" };
  return {
    configuration,
    now: Date.UTC(2030, 0),
    inputs: { images, hasNewValue: false, hasNewTimeout: false, hasOverride: false, layout: 0 },
    commits: 1,
    previousImages: undefined,
    isSetPaused: false,
    hasHadFault: false,
    clusters: NAMES.map((name) => ({
      name,
      isSelected: name !== configuration.absent,
      isFrozen: false,
      isPaused: false,
      isHeld: false,
      isEdited: false,
      isRepaired: false,
      isScaledToZero: false,
      hasBadMetrics: false,
      desired: undefined,
      applied: undefined,
      wait: undefined,
      pods: "Untested",
      hasSoaked: false,
      appliedAt: 0,
      podsChangedAt: 0,
      scaledAt: 0,
      runs: [],
      pin: undefined,
      rolledBack: [],
      mayGoBack: false,
      needsOverride: false,
    })),
    changes: [],
    hub,
    trace: undefined,
  };
}

/** Deeper values are shared between copies, so they must be replaced instead of changed. */
export function copyWorld(world: World): World {
  return {
    ...world,
    clusters: world.clusters.map((cluster) => ({ ...cluster })),
    changes: world.changes.map((change) => ({ ...change })),
    hub: { ...world.hub },
  };
}

export function getCluster(world: World, name: Name): ModelCluster {
  return world.clusters[NAMES.indexOf(name)]!;
}

export function getSteps({ configuration, inputs }: World): readonly Step[] {
  return configuration.layouts[inputs.layout];
}

export function formatContent(image: string, hasNewValue: boolean, hasOverride: boolean): Content {
  return `${image}${hasNewValue ? "+value" : ""}${hasOverride ? "+override" : ""}`;
}

export function getImage(content: Content | undefined): string | undefined {
  return content?.split("+")[0];
}

export function hasFailedPods({ pods }: ModelCluster): boolean {
  return pods === "TimedOut" || pods === "CrashedEarly" || pods === "Crashed";
}

export function runsExactly({ applied, isEdited, isRepaired }: ModelCluster): boolean {
  return applied !== undefined && !isEdited && !isRepaired;
}

/** Whether no hold of a user keeps new content from the cluster. */
export function isFree(world: World, { isSelected, isFrozen, isPaused, isHeld }: ModelCluster): boolean {
  return isSelected && !isFrozen && !isPaused && !isHeld && !world.isSetPaused;
}

export function startPods(world: World, cluster: ModelCluster): void {
  const isBad = runsExactly(cluster) && cluster.applied!.startsWith("bad");
  cluster.pods = cluster.isScaledToZero ? "Untested" : isBad ? "Unready" : "Started";
  cluster.podsChangedAt = world.now;
  cluster.hasSoaked = false;
}

/** Applies the desired content, which also reverts a repair. */
export function applyContent(world: World, cluster: ModelCluster): void {
  const startsPods = cluster.isRepaired || !cluster.isEdited && getImage(cluster.applied) !== getImage(cluster.desired);
  cluster.applied = cluster.desired;
  cluster.appliedAt = world.now;
  cluster.isRepaired = false;
  cluster.hasBadMetrics = false;
  cluster.hasSoaked = false;
  if (startsPods) startPods(world, cluster);
  else if (hasFailedPods(cluster)) cluster.pods = cluster.pods === "TimedOut" ? "Unready" : "CrashedEarly";
}

export const SOAK_MS = 600_000;

/** Lets one soak period pass, which is longer than the timeout of a rollout. */
export function passTime(world: World): void {
  for (const cluster of world.clusters.filter(({ applied }) => applied)) {
    if (cluster.pods === "Unready") cluster.pods = "TimedOut";
    else if (cluster.pods === "Started") {
      cluster.pods = runsExactly(cluster) && cluster.applied!.startsWith("crash") ? "CrashedEarly" : "Up";
    }
    cluster.hasSoaked = runsExactly(cluster) && !hasFailedPods(cluster);
  }
  world.now += SOAK_MS;
}

/** Whether neither the set nor a Pod waits for time to pass. */
export function isAtRest({ hub, clusters }: World): boolean {
  return !hub.report.hasTimer && !clusters.some(awaitsPods);
}

export function awaitsPods({ pods }: ModelCluster): boolean {
  return pods === "Started" || pods === "Unready";
}
