/** The shape of a reconcile trigger. @module */
import type { Enqueue } from "../../../shared/kube/controller/mod.ts";
import type { ReconcilerDeps } from "../context.ts";

/** Subscribes to one kind of change and enqueues the affected Releases. Returns the functions that unsubscribe. */
export type Trigger = (deps: ReconcilerDeps, enqueue: Enqueue) => (() => void)[];
