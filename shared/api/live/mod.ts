/**
 * The requests and responses of the subresources that show a Release's live objects. This module imports only types, so the
 * web UI can use it.
 * @module
 */
import type { JsonObject, JsonValue } from "../../base/json/mod.ts";
import type { HealthState } from "../kinds/release_status.ts";

/** The identity of an object. It is also the query of `releases/NAME/objects` for one object. */
export interface LiveKey {
  /** Empty for the core group. */
  group: string;
  kind: string;
  /** Empty for cluster-scoped objects. */
  namespace: string;
  name: string;
}

/** The result of `releases/NAME/objects`. */
export interface LiveTree {
  apiVersion: string;
  kind: "ReleaseObjects";
  metadata: { namespace: string; name: string };
  /**
   * The inventory entries and hooks that may own Pods, and the objects below them. An owner precedes its objects, of which
   * the newest comes first. Entries that are missing or that the Release does not own are omitted, as are those that cannot
   * own Pods, such as ConfigMaps, and custom resources without workloads. The ReleaseInventory has the health and drift of all entries.
   */
  objects: LiveNode[];
  /** What could not be read. If it is not empty, `objects` is incomplete. */
  unreadable: Unreadable[];
}

export interface LiveNode extends LiveKey {
  uid: string;
  /** The UID of the node above this one. Unset for inventory entries and hooks. */
  ownerUid?: string;
  createdAt?: string;
  /** Unset for inventory entries and hooks other than Pods, because the inventory has their health. */
  health?: HealthState;
  /** A short status, such as `Running` or `CrashLoopBackOff` for a Pod and `2/3 ready` for a ReplicaSet. */
  status?: string;
  /** Why a Pod is failing. */
  cause?: string;
  /** The images of a Pod or a Pod template. */
  images?: string[];
  /** The sum of the restarts of a Pod's containers. */
  restarts?: number;
  /** The containers of a Pod, init containers first. */
  containers?: LiveContainer[];
  /** The container that keeps a Pod from being ready, or else the one that kubectl would select. */
  defaultContainer?: string;
}

export interface LiveContainer {
  name: string;
  image: string;
  init?: true;
  ready: boolean;
  restarts: number;
  state: "Waiting" | "Running" | "Terminated";
  /** The reason for the state, such as `CrashLoopBackOff` or `OOMKilled`. */
  reason?: string;
  /** The exit code of a terminated container, or else of its previous run. */
  exitCode?: number;
  /** Set if the container has an earlier run, whose log `previous=true` returns. */
  hasPrevious?: true;
}

/** A kind that could not be read in a namespace. */
export interface Unreadable extends Omit<LiveKey, "name"> {
  message: string;
}

/** The result of `releases/NAME/objects?group=&kind=&namespace=&name=`. Secret values in it are masked. */
export interface LiveObject {
  apiVersion: string;
  kind: "ReleaseObject";
  metadata: { namespace: string; name: string };
  object: LiveKey;
  /** The manifest with mutations and overrides. Unset for the objects below an entry, and for entries that await pruning. */
  desired?: JsonObject;
  /** The object without `managedFields`. Unset if it does not exist or the Release does not own it. */
  live?: JsonObject;
  /** How the live object differs from the desired one. Unset if they match or there is nothing to compare. */
  difference?: LiveDifference;
  /** Set if the object may contain data from Secret inputs. Text that may derive from them is then shown as `***`. */
  valuesHidden?: true;
  /** The events of the live object, newest first. */
  events: LiveEvent[];
  unreadable: Unreadable[];
}

/** As in a ReleaseDiff to `live`, `from` is the desired side. An object that is missing or not owned is `Unknown`. */
export interface LiveDifference {
  change: "Changed" | "Removed" | "Unknown";
  fields?: { path: string; from?: JsonValue; to?: JsonValue }[];
  /** The same changes as a unified diff. */
  text?: string;
  /** Why the object could not be compared. */
  message?: string;
}

export interface LiveEvent {
  type: string;
  reason: string;
  message: string;
  count: number;
  /** The time of the last occurrence. */
  time?: string;
  /** The component that reported the event. */
  source?: string;
}

/** The query of `releases/NAME/log`. The options other than `namespace` and `pod` are those of `pods/log`. */
export interface LogQuery {
  namespace: string;
  pod: string;
  /** Defaults to the Pod's `defaultContainer`. */
  container?: string;
  follow?: boolean;
  previous?: boolean;
  timestamps?: boolean;
  tailLines?: number;
  sinceSeconds?: number;
  sinceTime?: string;
  limitBytes?: number;
  /** Whether lines are cut off after {@link MAX_LOG_LINE_BYTES}. @default true */
  truncate?: boolean;
}

/** The number of bytes after which a log line is cut off. */
export const MAX_LOG_LINE_BYTES = 64 * 1024;
/** The end of a log line that was cut off. */
export const TRUNCATION_MARKER = " [line truncated]";
