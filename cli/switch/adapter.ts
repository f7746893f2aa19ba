/**
 * The interface between `convoy switch` and the tool that it replaces. The core matches Releases with the tool's objects,
 * checks and changes the Releases, prints the plan and runs the steps. An adapter reads, stops, resumes and removes the
 * tool's objects.
 * @module
 */
import type { Release } from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import type { KubeClient, KubeObject, Resource } from "../../shared/kube/client/mod.ts";
import type { Progress } from "../../shared/relations/mod.ts";
import type { RenderContent } from "../../shared/render/pipeline/mod.ts";
import type { EntryKey } from "../../shared/status/inventory/mod.ts";
import type { RecordLease } from "./lease.ts";

export interface Adapter {
  /** The product's name, such as `Argo CD`. */
  title: string;
  /**
   * Lists the tool's objects on one cluster, or none if it is not installed there. The core calls it for each selected
   * Release's target cluster, or for the cluster in `--tool-context`.
   */
  read(client: KubeClient, clock: Clock): Promise<Deployer[]>;
}

/** An object of the other tool that deploys an application, such as an Application or a Kustomization. */
export interface Deployer {
  /** Such as `Application argocd/web`. It is unique on its cluster. */
  title: string;
  /** The live object. If it has a record (see `record.ts`), that names its Releases. Otherwise `objects` finds them. */
  object: KubeObject;
  resource: Resource;
  /** The objects that the tool manages for it, without hooks. */
  objects: EntryKey[];
  /** The cluster that it deploys to, by address or name. Unset for the cluster that it was read from. */
  destination?: { server?: string | undefined; name?: string | undefined } | undefined;
  /**
   * Titles of the Deployers that switch before this one if they are selected too, such as its children and dependents.
   * `--back` reverses the order. If one of them must be selected, `planStop` has to report that.
   */
  after: string[];
  /** Titles of the Deployers that it applies or generates. An ApplicationSet has this field even if it is empty. */
  children?: string[] | undefined;
  /**
   * Plans how to stop the tool. The first write stores the record, and the last step ends only on evidence that the tool
   * no longer applies or deletes anything. The core then compares the Releases again, and lets them take over.
   */
  planStop(context: SwitchContext): Promise<Part>;
  /** Plans `--back`. The steps run after Convoy has stopped. The last write removes the record. */
  planResume(context: SwitchContext): Promise<Part>;
  /** Plans `--finish`, which deletes the stopped object. The core has checked that its Releases have taken over. */
  planRemove(context: SwitchContext): Promise<Part>;
}

export interface SwitchContext {
  clock: Clock;
  /**
   * Formats and renews the switch record, an annotation on the Deployer (the Argo CD or Flux object). The record marks
   * the Deployer as stopped, and says how to resume it. The lease also tells whether this run of `convoy switch` wrote
   * the annotation that is now on the cluster.
   */
  lease: RecordLease;
  /** The Releases that replace the Deployer, each with the objects that it observes or manages. */
  releases: { release: Release; objects: EntryKey[] }[];
  /** The root that converts the Deployer. With it, `releases` is empty for a parent that has no objects of its own. */
  root?: Release | undefined;
  /** Titles of all Deployers of this cluster that the command acts on, including this one. */
  selected: ReadonlySet<string>;
  /** Reads the Render (a stored snapshot of a Release's rendered objects) that `renderRef` names. */
  readRender(release: Release, renderRef: string): Promise<RenderContent>;
  /** Connects to the Releases' target cluster. The core closes the connection. */
  connectToTarget(): Promise<KubeClient>;
}

/** A part of the plan. Planning only reads. Each text is a full sentence that names its object. */
export interface Part {
  /** Causes for refusing, each with its fix. Any of them prevents all steps of the command. */
  blockers?: string[];
  /** The changes that the user must make first, usually in Git. Like `blockers`, they prevent all steps. */
  gitChanges?: string[];
  /** Consequences that the user should know before confirming. */
  notes?: string[];
  /** For `--back`: steps that run before Convoy stops, and that must not let the tool apply anything. */
  checks?: Step[];
  steps?: Step[];
}

/**
 * The progress of a step. `toolTimeoutMs` is the other tool's own time limit for the work that the step waits for, such
 * as a health check. The step gets that time in addition to `--timeout`.
 */
export type StepProgress = Progress<true> & { toolTimeoutMs?: number };

/** A level-based step, which may run again after an interruption at any point. */
export interface Step {
  /** An imperative without a period, such as `Suspend Kustomization flux-system/apps`. */
  description: string;
  /**
   * Reads the live state, and writes if that is still needed. The core calls it until it returns `done`, which requires
   * evidence of the effect, or `failed`, or until `--timeout`. A Conflict error is retried.
   * @param warn prints a warning, once for each text
   */
  advance(signal: AbortSignal, warn: (text: string) => void): Promise<StepProgress>;
  /** Sends the write that switches a Release between observe-only mode and deploying. It runs before `advance`. */
  request?: Step["advance"];
  /** Whether this or an earlier run may have sent `request`. Once this flag is true, a failure undoes no step. */
  isRequested?: boolean;
  /** Reverts what `advance` has written in this run, including a write whose response never arrived. */
  undo?: Step["advance"] | undefined;
}

/** Turns `work` into the `advance` of a step that is done as soon as `work` returns. */
export function toAdvance(work: (signal: AbortSignal) => Promise<unknown>): Step["advance"] {
  return async (signal) => {
    await work(signal);
    return { done: true };
  };
}
