import type { HealthState } from "../../api/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import type { Neighbors } from "../../api/state/mod.ts";

export interface Assessment {
  state: HealthState;
  /** A single line of at most {@link MAX_MESSAGE_LENGTH} characters that explains the state. It may be empty. */
  message: string;
  /** The delay in milliseconds after which the state can change even if the object does not. */
  after?: number;
  /** Set if the object is Healthy only because no rule recognizes its status. */
  isUnverified?: true;
  /** Set if a Healthy or Suspended workload has Pods that keep an earlier template until a user acts. */
  hasOutdatedPods?: true;
  /** Whether another rollout controller waits on purpose, or a child is on its way through the steps of a ReleaseSet. */
  isPromoting?: boolean | undefined;
  /** Whether that controller's wait ends without a user, as an analysis does. */
  isTimed?: boolean | undefined;
  /** Whether a child may not have deployed its spec to all of its clusters, even if it counts as healthy. */
  isUndeployed?: boolean | undefined;
}

export interface CompiledHealthRules {
  /** Reports whether there is a rule for the kind. */
  covers(group: string, kind: string): boolean;
  /** Evaluates the rules without throwing. Returns undefined if the built-in rule should decide. */
  apply(group: string, kind: string, object: JsonObject): Assessment | undefined;
}

/** The StorageClass fields that affect the health of a claim. */
export interface StorageClassInfo {
  volumeBindingMode: "Immediate" | "WaitForFirstConsumer" | string;
}

/** Optional information that a health rule can use in addition to the object. */
export interface HealthContext {
  /** The current time in milliseconds. If it is unset, timeouts are not evaluated. */
  now?: number;
  rules?: CompiledHealthRules;
  /**
   * Returns a cached StorageClass of the target cluster, if there is one. An undefined name selects the default class.
   */
  storageClass?(name: string | undefined): StorageClassInfo | undefined;
  /**
   * The `metadata.generation` at which the object was last Healthy. A workload that loses all replicas without a spec
   * change is Degraded rather than Progressing.
   */
  healthyGeneration?: number;
  /** Called if the built-in rule reports Healthy, but only the workload's Pods show which template they run. */
  onPodsNeeded?(): void;
  /** Whether the object belongs to a root with `spec.render.convert`. */
  isFollowing?: boolean;
  /** Returns the Releases and ReleaseSets in the namespace of a child. */
  listNeighbors?(): Neighbors;
  /** Returns the result of `crdExpectsStatus` for a custom object, or undefined if its CRD is unknown. */
  expectsStatus?(object: JsonObject, isPartial: boolean): boolean | undefined;
}

/** A built-in health rule. It is called only for objects that exist and are not terminating. */
export type KindRule = (object: JsonObject, ctx: HealthContext) => Assessment;

export const MAX_MESSAGE_LENGTH = 400;

/** How long a failure may last before the object is Degraded, for kinds without their own progress deadline. */
export const DEFAULT_PROGRESS_TIMEOUT_MS = 5 * 60_000;

/** If this annotation is set to `Ignore`, the object is Healthy as long as it exists. */
export const HEALTH_ANNOTATION = "convoy.kumodo.io/health";

/** The health rule for some kinds of a project. */
export interface ProjectRule {
  /** The project's name, which appears in messages. */
  name: string;
  /** `group/Kind` patterns. Either part may start with `*`. */
  kinds: string[];
  /** The first check that matches decides. If none does, the generic rule decides. */
  checks?: Check[];
  /** One of these condition types must be True before the generic rule may report Healthy. */
  requires?: string[];
  /** An object that the generic rule considers Healthy is Progressing while one of these matches. */
  waitsWhile?: (FieldMatch | AnnotationMatch)[];
  /** Condition types that the generic rule must not evaluate. */
  ignores?: string[];
  /** Waits that the project's controller makes on purpose. Unless a check finds it Degraded, the object `isPromoting`. */
  promotesWhile?: (FieldMatch & { when?: FieldMatch; isTimed(object: JsonObject): boolean })[];
  /** The project's markers for a paused object. */
  pausedBy?: (FieldMatch | AnnotationMatch)[];
  /** Whether the controller stops updating `status.observedGeneration` while such a marker is set. */
  staleWhilePaused?: boolean;
}

export type Check = (ConditionMatch | FieldMatch) & {
  state: HealthState;
  /** A field that must match as well. */
  when?: FieldMatch;
};

interface ConditionMatch {
  /** `Type=Status`. */
  condition: string;
  /** The path of the objects that hold the conditions, if not the status itself. */
  in?: string;
  reason?: RegExp;
  /** How long the object is Progressing before a Degraded check takes effect. The default is one minute. */
  graceMs?: number;
}

/** Matches a scalar field that is set and, if given, matches `is` or differs from another field. */
export interface FieldMatch {
  /** A dotted path, in which `*` selects every item or property. */
  field: string;
  is?: RegExp;
  differsFrom?: string;
  /** Matches if the field is not set instead. */
  isUnset?: boolean;
}

export interface AnnotationMatch {
  annotation: string;
  /** The path of a field that must be set to another value. */
  differsFrom?: string;
  is?: RegExp;
}
