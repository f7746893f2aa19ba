/** The actions from which sequences are built. @module */
import { runCommand } from "./commands.ts";
import { type Name, NAMES } from "./configurations.ts";
import type { Command } from "./driver.ts";
import { doubtContent, findStep } from "./ledger.ts";
import {
  awaitsPods,
  getCluster,
  getSteps,
  type Inputs,
  isAtRest,
  isFree,
  type ModelCluster,
  passTime,
  runsExactly,
  startPods,
  Violation,
  type World,
} from "./model.ts";
import { describeProgress } from "./progress.ts";
import { settle } from "./settle.ts";

export interface Action {
  name: string;
  /** Part of an ordinary rollout, or the end of a hold. Every other action is a disturbance. */
  isRoutine?: boolean;
  isEnabled(world: World): boolean;
  /** Returns a message if Convoy refuses the action. */
  run(world: World): Promise<string | undefined | void>;
}

function routine(action: Action): Action {
  return { ...action, isRoutine: true };
}

function change(name: string, isEnabled: Action["isEnabled"], modify: (world: World) => void): Action {
  return {
    name,
    isEnabled,
    run(world) {
      modify(world);
      return settle(world);
    },
  };
}

function commit(quality: "good" | "bad" | "crash", folder?: Name): Action {
  const isEnabled = ({ configuration: { folders } }: World): boolean => !folder || folders.a !== folders.b;
  return change(`commit ${quality}${folder ? ` ${folder}` : ""}`, isEnabled, (world) => {
    const images = { ...world.inputs.images };
    world.commits++;
    world.revertedImages = undefined;
    for (const name of folder ? [folder] : NAMES) images[name] = `${quality}${world.commits}`;
    world.previousImages = world.inputs.images;
    world.inputs = { ...world.inputs, images };
  });
}

function edit<Key extends keyof Inputs>(name: string, key: Key, value: Inputs[Key]): Action {
  return change(`edit ${name}`, ({ inputs }) => inputs[key] !== value, (world) => {
    world.inputs = { ...world.inputs, [key]: value };
  });
}

function request(name: string, command: Command, isEnabled: Action["isEnabled"] = () => true): Action {
  return { name, isEnabled, run: (world) => runCommand(world, command) };
}

function onClusters(
  verb: string,
  names: readonly Name[],
  isEnabled: (cluster: ModelCluster, world: World) => boolean,
  modify: (cluster: ModelCluster, world: World) => void,
): Action[] {
  return names.map((name) =>
    change(
      `${verb} ${name}`,
      (world) => isEnabled(getCluster(world, name), world),
      (world) => modify(getCluster(world, name), world),
    )
  );
}

/** Returns the actions that start and end a hold. */
function hold(verb: string, names: readonly Name[], key: "isPaused" | "isFrozen" | "isHeld"): Action[] {
  const canStart = (cluster: ModelCluster): boolean => cluster.isSelected && !!cluster.desired && !cluster[key];
  return [
    ...onClusters(verb, names, canStart, (cluster) => cluster[key] = true),
    ...onClusters(`un${verb}`, names, (cluster) => cluster[key], (cluster) => cluster[key] = false).map(routine),
  ];
}

function isRunning(cluster: ModelCluster): boolean {
  return cluster.isSelected && runsExactly(cluster) && !cluster.isScaledToZero;
}

const wait: Action = {
  name: "wait",
  isRoutine: true,
  isEnabled: (world) => !isAtRest(world),
  async run(world) {
    const isSoaking = world.hub.report.hasTimer && !world.clusters.some(awaitsPods);
    const before = describeProgress(world);
    passTime(world);
    await settle(world);
    if (isSoaking && describeProgress(world) === before) {
      throw new Violation("7/endless-soak", "a soak period does not end");
    }
  },
};

/** An autoscaler adds a Pod, which becomes ready. */
const scaleUp: Action = {
  name: "scale-up a",
  isEnabled: (world) => isRunning(getCluster(world, "a")) && world.hub.report.steps[0]!.reason === "Soaking",
  async run(world) {
    const describe = (): string => `${describeProgress(world)} ${world.hub.report.soaks}`;
    await settle(world);
    const before = describe();
    getCluster(world, "a").scaledAt = world.now;
    await settle(world);
    if (describe() !== before) throw new Violation("4/scaling", "a new replica restarts or ends the soak period");
  },
};

export const ACTIONS: readonly Action[] = [
  wait,
  routine(commit("good")),
  commit("bad"),
  commit("crash"),
  commit("good", "a"),
  commit("good", "b"),
  commit("bad", "b"),
  change("revert", ({ previousImages }) => previousImages !== undefined, (world) => {
    world.revertedImages = world.inputs.images;
    world.inputs = { ...world.inputs, images: world.previousImages! };
    world.previousImages = undefined;
  }),
  routine(change("merge again", ({ revertedImages }) => revertedImages !== undefined, (world) => {
    world.inputs = { ...world.inputs, images: world.revertedImages! };
    world.revertedImages = undefined;
    for (const cluster of world.clusters) cluster.rolledBack = [];
  })),
  edit("template", "hasNewValue", true),
  edit("timeout", "hasNewTimeout", true),
  edit("override", "hasOverride", true),
  edit("steps", "layout", 1),

  routine(
    request("approve", { verb: "approve", step: 2 }, ({ hub }) => hub.report.steps[1]!.reason === "WaitingForApproval"),
  ),
  request("skip 1", { verb: "approve", step: 1, skip: true }),
  request("skip 2", { verb: "approve", step: 2, skip: true }),
  request("rollback", { verb: "rollback" }),
  request("rollback 1", { verb: "rollback", step: 1 }),
  request("rollback 2", { verb: "rollback", step: 2 }),
  request("pin 1", { verb: "pin", step: 1 }),
  request("pin 2", { verb: "pin", step: 2 }),
  routine(request("unpin", { verb: "unpin" }, ({ hub }) => hub.report.pinned.length > 0)),
  routine(request("sync", { verb: "sync" }, ({ hub }) => ["RolledBack", "CheckFailed"].includes(hub.report.reason))),
  request("pause set", { verb: "pause" }, ({ isSetPaused }) => !isSetPaused),
  routine(request("unpause set", { verb: "unpause" }, ({ isSetPaused }) => isSetPaused)),

  ...hold("pause", ["a", "b"], "isPaused"),
  ...hold("freeze", ["b"], "isFrozen"),
  ...hold("hold", ["b"], "isHeld"),
  ...onClusters("leave", ["a", "c"], ({ isSelected }) => isSelected, (cluster) => {
    cluster.isSelected = false;
    cluster.pin = undefined;
    // The set may forget a cluster that has left.
    for (const { content } of cluster.runs) doubtContent(cluster, content, "Maybe");
  }),
  ...onClusters("join", ["a", "c"], ({ isSelected }) => !isSelected, (cluster, world) => {
    const { inputs, configuration: { folders } } = world;
    // A revision that was recorded without the cluster's folder cannot be deployed there.
    world.hasHadFault ||= NAMES.every((name) => name === cluster.name || folders[name] !== folders[cluster.name]);
    cluster.isSelected = true;
    cluster.needsOverride = cluster.name === "c" && inputs.hasOverride && !cluster.desired;
  }).map(routine),
  ...onClusters("repair", ["a", "b"], isRunning, (cluster, world) => {
    cluster.isRepaired = true;
    startPods(world, cluster);
  }),
  ...onClusters(
    "edit-release",
    ["a"],
    (cluster, world) => isRunning(cluster) && isFree(world, cluster) && !cluster.wait,
    (cluster, world) => {
      cluster.isEdited = true;
      cluster.appliedAt = world.now;
      startPods(world, cluster);
    },
  ),
  ...onClusters(
    "delete-release",
    ["a", "b"],
    ({ isSelected, desired, isFrozen, isPaused }) => isSelected && !!desired && !isFrozen && !isPaused,
    (cluster, { hub }) => {
      hub.releases = { ...hub.releases, [cluster.name]: undefined };
      Object.assign(cluster, { desired: undefined, applied: undefined, wait: undefined, pods: "Untested" });
      Object.assign(cluster, { isEdited: false, isRepaired: false, isScaledToZero: false });
    },
  ),
  ...onClusters("crash", ["a"], (cluster) => isRunning(cluster) && cluster.pods === "Up", (cluster, { now }) => {
    Object.assign(cluster, { pods: "Crashed", podsChangedAt: now, hasSoaked: false });
  }),
  ...onClusters(
    "fail-check",
    ["a", "b"],
    (cluster, world) =>
      isRunning(cluster) && !cluster.hasBadMetrics && getSteps(world)[findStep(world, cluster) - 1]?.hasCheck === true,
    (cluster) => cluster.hasBadMetrics = true,
  ),
  scaleUp,
  ...onClusters("scale-to-zero", ["a"], (cluster) => isRunning(cluster) && cluster.pods === "Up", (cluster) => {
    cluster.isScaledToZero = true;
  }),
];
