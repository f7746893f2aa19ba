/** What users requested for one Release, and what its cluster has contained. @module */
import type { App, Revision } from "./app.ts";
import { formatObjects, type Objects, type Version } from "./expected.ts";

/** The mutations that a Release can have together, each with the object that it patches. */
export const PATCHES = { configPatch: "config", imagePatch: "web", envPatch: "web" } as const;
export type Patch = keyof typeof PATCHES;
export const PATCH_NAMES = Object.keys(PATCHES) as Patch[];

export interface Expiring {
  /** The time on Convoy's wall clock, in milliseconds. */
  expiresAt?: number | undefined;
  /** Whether that time has been reached. Convoy may not have acted on it yet. */
  hasExpired?: boolean;
}

/** The requests that can expire. */
export interface TemporaryRequests
  extends Partial<Record<Patch, Expiring & { token: string; step: number } | undefined>> {
  pin?: Expiring & { revision: Revision; step: number } | undefined;
}

/** The requests that are stored in a Release. Each number is the step of the request. */
export interface Requests extends TemporaryRequests {
  paused?: number | undefined;
  suspended?: number | undefined;
  retired?: number | undefined;
  deleted?: number | undefined;
  /** The deletion of a set's Release, which the set then recreates. */
  dropped?: number | undefined;
  /** A dependency on a missing Release that a user has added to a set's Release. */
  blocked?: number | undefined;
  /** A patch that a user has added to the render of a set's Release. */
  edited?: number | undefined;
}

/** The application's objects on the cluster from a point in time, with the token of each mutation. */
export interface Snapshot extends Partial<Record<Patch, string | undefined>> {
  /** Monotonic time in milliseconds. */
  at: number;
  /** The objects as Convoy last wrote them. */
  objects: Objects;
  unhealthy: readonly string[];
  /** The objects that another client has since changed, and whether there are any. */
  drifted: readonly string[];
  isDrifted: boolean;
  /** Whether the objects have the patch that a user has added to the Release. */
  isEdited?: boolean;
  /** Any positive number that an autoscaler sets counts as 1. */
  replicas: number | undefined;
  /** The annotations of the pod template, which a restart changes. */
  podAnnotations: string | undefined;
  configDigest?: string | undefined;
}

/** A write with which a set gives a Release one of its revisions. */
export interface SetUpdate {
  /** Monotonic time in milliseconds. */
  at: number;
  /** The step of the script. */
  step: number;
  updated: ReleaseModel;
  /** The revision of the set, and the number of its step. */
  revision: string;
  number: number;
  /** Whether the Release was missing, or had reported the success of its previous update. */
  wasAvailable: boolean;
  isCreation: boolean;
}

const EMPTY: Snapshot = {
  at: -Infinity,
  objects: {},
  unhealthy: [],
  drifted: [],
  isDrifted: false,
  replicas: undefined,
  podAnnotations: undefined,
};

export function isMutated(snapshot: Snapshot): boolean {
  return PATCH_NAMES.some((name) => snapshot[name]);
}

export class ReleaseModel {
  readonly name: string;
  requests: Requests = {};
  readonly snapshots: Snapshot[] = [EMPTY];
  readonly succeededHooks = new Set<string>();
  /** The hook whose Job exists. */
  runningHook: string | undefined;
  /** The versions that explain Convoy's latest write. Their rollout has started, so it may continue. */
  deploying: readonly Version[] = [];
  /** The revisions of pins whose rollout may not have been replaced yet. */
  readonly pinned = new Set<Revision>();
  /** The last step whose changes a sync approved. It is Infinity until the controller has handled the request. */
  approvedStep = -1;
  /** The last rollout that started before manual sync took effect. */
  automatic: { revision: Revision | undefined; step: number } | undefined;
  /** The last step in which a hold was active. */
  lastHeldStep = -1;
  /** The last step in which the Release was observe-only. */
  lastObservedStep = -1;
  /** The last step in which the Release was missing, retired or being deleted. */
  lastAbsentStep = -1;
  /** The monotonic time at which its Pods last stopped crashing. */
  crashEndedAt = -Infinity;
  hasExisted = false;
  /** Whether a user has ever deleted this Release of a set. */
  wasDropped = false;
  /** The step that wrote an override for the cluster while it was not in the set. */
  joinOverrideStep = -1;
  /** The last step in which the Release was pinned. */
  lastPinnedStep = -1;
  /** The last step in which its step of a set was pinned. */
  lastStepPinnedStep = -1;
  /** The first step of each period during which its step was pinned. */
  readonly stepPinStarts: number[] = [];
  /** The last step in which the Release had a mutation, or a field that a user added to what its set writes. */
  lastMutatedStep = -1;
  /** The contents that had passed all gates of the Release's set at one of the set's updates of the Release. */
  readonly promoted = new Set<string>();
  /** The contents with which its set has reported a success, and when it last did so. */
  readonly passed = new Map<string, number>();
  /** The gate that each other content had not passed at the last update. */
  readonly denials = new Map<string, { gate: string; reason: string }>();
  /** The contents that a pin of its step has selected, and those whose pin overrides a freeze. */
  readonly stepPinned = new Set<string>();
  readonly unfrozen = new Set<string>();
  /** The newest content, if a user has rolled it back here and the pin lasts. */
  rejected: { content: string; step: number; needsApproval?: boolean } | undefined;
  /** The last step with a request that overrides a freeze. */
  overriddenStep = -1;
  /** The last step with a sync that overrides a freeze. */
  overridingSyncStep = -1;
  /** The last rollout that started before a freeze took effect. */
  beforeFreeze: { revision: Revision | undefined; step: number } | undefined;
  /** The step of the last request that concerned this Release. */
  lastRequestStep = 0;
  /** Whether a request allows an uninstall that may not have ended yet. */
  mayUninstall = false;
  /** Whether a test action has asked for the Release's deletion, so that the Release may disappear. */
  isBeingDeleted = false;
  /** The monotonic time before which its set may not delete the Release. */
  deletableAt: number | undefined;
  /** The number of its mutations that have expired. */
  expiries = 0;
  /** The last update by its set. */
  lastUpdate: SetUpdate | undefined;
  /** Whether objects may be left from an earlier Release of this name. */
  hasOrphans = false;
  /** Whether a user has accepted that a restore reverts the application. */
  isRestoreConfirmed = false;

  constructor(readonly app: App, readonly cluster: string) {
    this.name = app.has("item")
      ? `${app.name}-${app.name}-${cluster}`
      : app.has("set")
      ? `${app.name}-${cluster}`
      : app.name;
  }

  get live(): Snapshot {
    return this.snapshots.at(-1)!;
  }

  /** Whether its ReleaseSet no longer selects the Release. */
  get isUnmatched(): boolean {
    return this.app.isRenamed || this.cluster === "c2" && this.app.currentSettings.isNarrowed === true;
  }

  /** Whether a request keeps the Release from following its source. */
  get isHeld(): boolean {
    const { paused, suspended, retired, deleted, dropped, blocked, pin } = this.requests;
    const { observeOnly, isRemoved } = this.app.currentSettings;
    return (paused ?? suspended ?? retired ?? deleted ?? dropped ?? blocked ?? pin) !== undefined || observeOnly ||
      isRemoved === true ||
      this.isUnmatched;
  }

  /** Whether the snapshot has the requested mutations and no others. */
  hasPatches(snapshot: Snapshot): boolean {
    return PATCH_NAMES.every((name) => {
      const request = this.requests[name];
      return !snapshot.objects[PATCHES[name]] || snapshot[name] === request?.token ||
        request?.hasExpired && !snapshot[name];
    });
  }

  /** Replaces or removes requests. */
  setRequests(changes: TemporaryRequests): void {
    this.requests = { ...this.requests, ...changes };
  }

  isPinTarget({ revision }: Version): boolean {
    return this.pinned.values().some((pinned) => this.app.isAt(revision, pinned));
  }

  /** Returns the snapshots that were current at any moment since `time`. */
  since(time: number): Snapshot[] {
    return this.snapshots.slice(this.snapshots.findLastIndex(({ at }) => at < time));
  }

  /** Returns the objects of the version for this cluster. */
  render(version: Version): Objects {
    return version.renders[this.cluster]!;
  }

  /** Whether all objects of the version are among `objects`. */
  contains(version: Version, objects = this.live.objects): boolean {
    return Object.entries(this.render(version)).every(([name, fields]) => objects[name] === fields);
  }

  /** Identifies what has to pass the steps. Versions with equal contents are interchangeable on this cluster. */
  describeContent(version: Version): string {
    const { hook, settings: { option, overrides, imageTag, isRemoved } } = version;
    return this.app.has("follow") && !isRemoved
      ? `${this.cluster} ${overrides?.[this.cluster] ?? option} ${imageTag}`
      : `${this.cluster} ${formatObjects(this.render(version))} ${hook}`;
  }

  /** Whether all objects of the version have ever been on the cluster and healthy together. */
  hasRun(version: Version): boolean {
    return this.snapshots.some(({ objects, unhealthy }) =>
      this.contains(version, objects) && !unhealthy.some((name) => name in this.render(version))
    );
  }
}
