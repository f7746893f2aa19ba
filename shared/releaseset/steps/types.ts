/** The input and the result of the planner. All times are in ms since the epoch. @module */
import type {
  CheckStatus,
  ReleaseSet,
  ReleaseSetSpec,
  ReleaseSetStatus,
  SetHistoryEntry,
  SetRecord,
  SetRevisionStatus,
  StepCheck,
  StepStatus,
} from "../../api/mod.ts";
import type { Change } from "../../api/history/mod.ts";
import type { StepRevision } from "../../api/state/mod.ts";
import type { SoakTimer } from "./soak_timer.ts";

export type StepSpec = NonNullable<ReleaseSetSpec["strategy"]["steps"]>[number];

/** The state of one Release, or of all Releases of a cluster, compared with one revision of the set. */
export interface RolloutState {
  cluster: string;
  /** For each step, whether it selects this cluster. */
  steps: readonly boolean[];
  /** Whether the Release has the spec of the revision. */
  current: boolean;
  /** The state of the Release, even if it is outdated. None means that it does not exist or only observes. */
  health: "None" | "Progressing" | "Succeeded" | "Failed";
  /** Whether the failure is one that neither waiting nor a retry will end. */
  isFailureFinal?: boolean | undefined;
  /** When the Release's spec finished rolling out, regardless of its current health. */
  rolledOutAt?: number | undefined;
  /** `rolledOutAt` may describe an earlier Render, because the desired one is not reported as applied. */
  isUnconfirmed?: boolean | undefined;
  /** Since when the Release has been reachable, rolled out, in sync and free of faults. Routine activity is no fault. */
  steadySince?: number | undefined;
  /** What happened at `steadySince`, such as "container app of Pod web-1 restarted". */
  steadyCause?: string | undefined;
  /** Set until the health loop confirms that the started Pods have stayed up. It is the expected time of that. */
  settlesAt?: number | undefined;
  /** Why it is not known whether the Pods of the Render run and stay up. */
  podsUnknown?: string | undefined;
  /** Whether a workload has no ready Pod. */
  isDown?: boolean | undefined;
  /**
   * Whether the Pods of a workload or a hook are failing. This covers crashes, and failures to create a Pod, schedule
   * it, start it or make it ready.
   */
  hasFailingPods?: boolean | undefined;
  /** The problems of unchanged workloads and CronJobs that do not count against the revision. */
  tolerated?: string | undefined;
  /**
   * Set while Flagger or Argo Rollouts has deliberately paused an update, as at a canary step, or while a lost node
   * blocks an update. The rollout's timeout does not end such a wait.
   */
  controllerWait?: { message: string; isTimed: boolean; isForNode?: boolean } | undefined;
  /** How the live objects differ from the Render. `isInPods` means that a workload runs another Pod template. */
  difference?: { message: string; isInPods: boolean } | undefined;
  unreachableSince?: number | undefined;
  /** Why the result of the health loop is stale, if it is. */
  healthOutage?: string | undefined;
  /** Why the result of the drift loop is stale, if it is. */
  driftOutage?: string | undefined;
  /** Whether the Release waits for a manual sync. It still runs its previous revision, so it is not unavailable. */
  awaitsSync?: boolean | undefined;
  /**
   * Whether the Release waits for a manual sync because it would change objects of a lost Release. A Release is lost if
   * it no longer exists in Convoy, but the labels of live objects still name it as their owner.
   */
  overwrites?: boolean | undefined;
  /** Why the update is not running: it has failed and is being retried, or it waits for something else. */
  stall?: "Retrying" | "HeldBack" | undefined;
  stallCause?: string | undefined;
  isFrozen?: boolean | undefined;
  /** The revision and the step that last changed the Release. Step 0 means that its sources were pinned in place. */
  lastUpdate?: StepRevision | undefined;
  /**
   * Why the set neither updates nor waits for it. Blocked means that the Release cannot be written, Observing that it is
   * up to date and observe-only, and Absent that the revision has no Release for the cluster. Fetching means that
   * the inputs of its pull request are being fetched.
   */
  excluded?: "Held" | "Observing" | "Blocked" | "ClusterSuspended" | "Absent" | "Fetching" | undefined;
}

/** A workload of a Release's active Render that keeps Pods running. */
export interface Workload {
  kind: string;
  name: string;
  /** Whether it currently wants at least one Pod. */
  hasPods: boolean;
  /** Whether an autoscaler has set the number of Pods. */
  isScaled?: boolean;
  /** A digest of the workload's Pod template, if a rollout has created or changed it and no Pod has run with it. */
  untestedTemplate?: string | undefined;
}

export interface ReleaseEvidence extends Pick<RolloutState, "current" | "excluded" | "lastUpdate"> {
  /** Identifies the spec that the revision gives the Release. */
  digest?: string | undefined;
  /** Whether the set has written that spec. Unlike `current`, it stays true if a user edits the Release. */
  isGiven?: boolean | undefined;
  isMissing?: boolean | undefined;
  /** The Render that the Release has rolled out for its own spec. */
  renderRef?: string | undefined;
  /** The revision of its last rollout that got past the hooks before the workloads. */
  migratedRevision?: string | undefined;
  /** Set until the Release has rolled out its own spec. Delayed means that something keeps that rollout from starting. */
  rollout?: "Delayed" | "Running" | undefined;
  /** When the last rollout of a delayed Release started. */
  lastStartedAt?: string | undefined;
  workloads?: readonly Workload[] | undefined;
  /** Set while it still has objects that another cluster would delete. */
  deferredPrune?: { digest: string; message: string } | undefined;
  /** Its last rollout succeeded, and there is no result yet for a later change of its spec, such as a pin of its inputs. */
  isResultStale?: boolean;
  item: string | undefined;
  /** Whether the Release applies objects in this revision, instead of only observing them. */
  deploys: boolean;
  /** Why its health says nothing about the revision, such as "web-eu is paused". */
  doubt?: string | undefined;
  /** Set if it was restored from a backup, and has not confirmed that its cluster runs what its status says. */
  restore?: "RestorePending" | "RestoreBlocked" | undefined;
  problem?: { reason: string; message: string };
  /** Whether a user has pinned or rolled it back, or holds it after a failure. */
  isRejected?: boolean | undefined;
  /**
   * Whether `convoy pause` is the only reason why the Release does not roll out. A pause leaves the objects on its
   * cluster as they are.
   */
  isOnlyPaused?: boolean | undefined;
  /** Whether the revision creates the Release, or changes its `dependsOn` or `clusterWave`. */
  changesOrder?: boolean | undefined;
}

/** One cluster of the set. Its state describes the Releases that are not excluded, if it has any. */
export interface ClusterState extends RolloutState {
  members: readonly ReleaseEvidence[];
}

/** The part of the status that carries over between reconciles. */
export interface Progress {
  /** Newest first. */
  revisions: SetRevisionStatus[];
  /** The steps in the spec, followed by the final step. */
  steps: StepStatus[];
  history: SetHistoryEntry[];
  /** Undefined if a version of Convoy without them wrote the status. */
  records?: SetRecord[] | undefined;
  finishedSequence?: number | undefined;
}

/**
 * Identifies each line and setting that only one of two revisions has. If a revision differs from a base in the same entry
 * as another one, both have that change. After `Loading`, the caller plans again.
 */
export type Differences = ReadonlySet<string> | "Loading" | "Unknown";

/** Entries of {@link Differences} contain this if they are a line or setting of the base. */
export const REMOVED_MARK = "\0removed";

/** Whether a revision renders what was rolled back. After `Loading`, the set is enqueued again. */
export type RollbackComparison = boolean | "Loading" | "Unknown";

export interface PlanInput {
  /** Names the set in the commands that messages suggest. */
  metadata: Pick<ReleaseSet["metadata"], "name" | "namespace">;
  spec: Pick<ReleaseSetSpec, "strategy" | "approvals" | "pins" | "fixes" | "suspend">;
  /** The expiries that stay in effect if the clock is set back. */
  status?: Pick<ReleaseSetStatus, "expired"> | undefined;
  /** Who has changed the set. */
  changes?: readonly Change[];
  /** Has at least one revision. */
  progress: Progress;
  /** Compares the clusters with a revision. Each revision has the same clusters, sorted by name. */
  observe(revision: string): readonly ClusterState[];
  /** The names in `spec.clusters.names` that match no usable Cluster. */
  unknownClusters?: readonly string[];
  /** The clusters that have left the set and still have a Release. They keep their records. */
  formerClusters?: readonly string[];
  /** Lists the workloads that a revision would give a Release, or returns undefined while it is being rendered. */
  predictWorkloads?: ((member: ReleaseEvidence) => readonly Workload[] | undefined) | undefined;
  /** Compares what two retained revisions give a cluster. */
  listDifferences?(cluster: string, base: string, revision: string): Differences;
  /** Compares what three retained revisions render for a cluster. */
  compareWithRollback?(cluster: string, revisions: Record<"good" | "bad" | "candidate", string>): RollbackComparison;
  readCheck: CheckReader;
  soakTimer: SoakTimer;
  now: number;
  /** When the next rollout window opens: `now` if one is open, undefined if none will open again. */
  opensAt: number | undefined;
  /** When the last outage of the health loop ended. Earlier time does not count as soak time. */
  observedSince?: number;
  /** Whether a sync was requested, which tries failed revisions and checks again. */
  isRetryRequested?: boolean;
  /** The current inputs cannot be read yet, so they may supersede the newest revision. */
  isNewestUncertain?: boolean;
  /** For each step, whether a version of Convoy that recorded no evidence had finished it for the newest revision. */
  finishedBeforeUpgrade?: readonly boolean[] | undefined;
}

/** The reasons of a ReleaseSet's `RolloutSucceeded` condition that the planner sets, with their status. */
export const REASONS = {
  Succeeded: "True",
  Progressing: "Unknown",
  Soaking: "Unknown",
  WaitingForApproval: "Unknown",
  WaitingForChecks: "Unknown",
  WaitingForClusters: "Unknown",
  WaitingForObserver: "Unknown",
  WaitingForSync: "Unknown",
  WaitingForWindow: "Unknown",
  ClustersUnreachable: "Unknown",
  Frozen: "Unknown",
  NoClusters: "Unknown",
  ObserveOnly: "Unknown",
  Pinned: "Unknown",
  PullRequestsNotListed: "Unknown",
  RestorePending: "Unknown",
  Suspended: "Unknown",
  CheckFailed: "False",
  ClustersLost: "False",
  Failed: "False",
  RestoreBlocked: "False",
  RolledBack: "False",
} as const;

export type Reason = keyof typeof REASONS;

/** What a step does or waits for. */
export interface Verdict {
  reason: Reason;
  message: string;
  /** Describes the failure for the history, in place of a `message` whose advice applies only now. */
  cause?: string;
  /** The clusters to update, as far as maxUnavailable allows. */
  wanted?: readonly ClusterState[];
  /** The updated clusters that still use up `maxUnavailable`. */
  settling?: readonly ClusterState[];
  /** The wait may never end. With `onChange: Queue`, the step then takes a newer revision without finishing this one. */
  isStuck?: boolean;
  /** The revision has failed for certain, so `onFailure: Rollback` applies. */
  isFinalFailure?: boolean;
  /** The clusters whose content has failed. */
  suspects?: readonly ClusterState[];
  /** When the next soak period or timeout ends, or the next window opens. */
  requeueAt?: number | undefined;
}

/** The clusters of the set as one step sees them, compared with one revision. */
export interface StepClusters {
  /** The clusters that get their revision from this step. */
  own: readonly ClusterState[];
  /** The clusters that this step selects, but that belong to an earlier one. */
  shared: readonly ClusterState[];
  /** The clusters of all earlier steps. */
  earlier: readonly ClusterState[];
  /** The clusters of all later steps. */
  later: readonly ClusterState[];
  /** The clusters that would be in `own`, but have no Release in this revision. No later step may take them. */
  reserved: readonly ClusterState[];
}

/** The revision that a cluster gets from its step. */
export interface Assignment extends StepRevision {
  /** The newer revision that the cluster waits for, if there is one. */
  next: string | undefined;
  /** Whether the step is updating or soaking, so the cluster must not leave it. */
  isStepRunning: boolean;
  /** The items that an update returns to earlier content, and that therefore run the hooks of a rollback. */
  returning?: ReleaseEvidence["item"][];
}

export interface Plan {
  /** Clusters whose Releases are updated in this reconcile. */
  toUpdate: string[];
  /** By cluster, the revision from which its deleted or edited Releases are written again, while its step updates none. */
  toRestore: ReadonlyMap<string, StepRevision>;
  /** By cluster. A cluster whose step has not started any revision has the newest one, and is not updated. */
  assignments: ReadonlyMap<string, Assignment>;
  progress: Progress;
  /** The `RolloutSucceeded` condition. */
  status: "True" | "False" | "Unknown";
  reason: Reason;
  message: string;
  requeueAt?: number;
}

export interface CheckRequest {
  /** Number of the step, starting at 1. */
  step: number;
  check: StepCheck;
  revision: string;
  /** The clusters that wait for the revision if the check runs before the step, or else those that soak it. */
  clusters: readonly string[];
  /** Set for a check during the soak period. `since` is in ms since the epoch, and changes when the soak restarts. */
  soak?: { since: number; durationMs: number; isOver: boolean };
  /** The result in the status, if it is for this revision. */
  stored: CheckStatus | undefined;
}

/** Returns the latest result without waiting for a query. */
export type CheckReader = (request: CheckRequest) => CheckStatus;
