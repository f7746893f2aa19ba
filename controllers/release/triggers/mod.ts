/** Everything that enqueues a Release, apart from its own spec, its sync annotation and the periodic resync. @module */
import { reportQueued } from "../status/waiting.ts";
import { onAccessChange, onClusterChange, onConnectionChange } from "./clusters.ts";
import { onInventoryChange, onStalenessChange } from "./observer.ts";
import { onDependencyChange, onReleaseProgress, onRestore, onSetPreview, onSetProgress } from "./releases.ts";
import { onReferenceChange, onSourceChange } from "./sources.ts";
import type { Trigger } from "./predicates.ts";

/** One entry for each trigger in the Release controller's table in docs/development/status-ownership.md, which gives the reasons. */
export const TRIGGERS: Readonly<Record<string, Trigger>> = {
  release: onReleaseProgress,
  inventory: onInventoryChange,
  dependency: onDependencyChange,
  set: onSetProgress,
  staleness: onStalenessChange,
  restore: onRestore,
  source: onSourceChange,
  reference: onReferenceChange,
  cluster: onClusterChange,
  connection: onConnectionChange,
  access: onAccessChange,
  setPreview: onSetPreview,
};

/** Subscribes all triggers, and reports the Releases that then wait in the queue. */
export const addTriggers: Trigger = (deps, enqueue) => {
  enqueue.onStalled?.((key) => reportQueued(deps, key));
  return Object.values(TRIGGERS).flatMap((add) => add(deps, enqueue));
};
