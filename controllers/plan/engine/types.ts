/** The types and limits that the parts of one plan share. @module */
import type { ToolDeletion } from "../../../shared/convert/follow/tool_deletions.ts";
import type { Release } from "../../../shared/api/mod.ts";
import { type Consequence, type Gap, MAX_DIFFS_LENGTH } from "../../../shared/api/plan/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import type { RoleContext } from "../../../shared/role/mod.ts";
import type { ParentDeps } from "../../../shared/hub/parent/mod.ts";
import type { OpenChange, PlanSide } from "../../sources/plan/mod.ts";
import type { Predictor } from "../predict/predictor.ts";

export interface PlanLimits {
  /** The most Releases with changed inputs. A larger plan is refused. */
  releases: number;
  /** The most rendered objects in memory, which are those of the parents and of the clusters in progress. */
  objects: number;
  /** The most characters in all diffs. Further diffs lose their text. */
  diffLength: number;
  /** The most consequences, changed objects and unchecked parts in a report. */
  entries: number;
  timeoutMs: number;
}

export const LIMITS: PlanLimits = {
  releases: 5_000,
  objects: 100_000,
  diffLength: MAX_DIFFS_LENGTH,
  entries: 200_000,
  timeoutMs: 600_000,
};

/** Ends a plan. The message is shown to every reader, so it names no object. */
export class PlanLimitError extends Error {
  override readonly name = "PlanLimitError";
}

/** What the role provides for all plans. */
export interface EngineDeps
  extends
    Omit<ParentDeps, "signal" | "artifacts">,
    Pick<RoleContext, "artifacts" | "clock" | "informers" | "logger" | "options" | "targets"> {
  predictor: Predictor;
  limits: PlanLimits;
}

export interface PlanContext extends EngineDeps {
  change: OpenChange;
  /** The Plan's `spec.exclude`. */
  exclude: readonly string[];
  signal: AbortSignal;
}

/**
 * An object that one Release applies and that can affect others. On each side, null means that the object does not exist,
 * and undefined that it is as it is now.
 */
export interface Edit extends Record<PlanSide, Unstructured | null | undefined> {
  /** Identifies the hub or the cluster that has the object. */
  location: string;
  kind: string;
  /** `namespace/name` */
  key: string;
  /** The key of the Release that applies the object. */
  owner: string;
  /** The key of another Release that owns the object now. The edit counts only if that Release gives it up. */
  takenFrom?: string | undefined;
  /** Whether the edit deletes a Release without uninstalling its objects. */
  keepsObjects?: true;
  /**
   * Set only for a Release or ReleaseSet that was converted from an Argo CD or Flux object. It says that the change
   * removes that object from Git, or that Argo CD or Flux may delete the object because of the change.
   */
  toolDeletion?: ToolDeletion;
  /** What the edit waits for. */
  holds: string[];
}

/** A Release that the change may affect. It has at least one side. */
export interface Subject extends Record<PlanSide, Release | undefined> {
  key: string;
  /** The edits that it depends on. */
  edits: readonly Edit[];
  /** What its ReleaseSet waits for. */
  holds: readonly string[];
  /** What it waits for only without the change, because of its ReleaseSet or its Cluster. */
  lifted?: readonly string[];
  /** What is known without a render, such as a ReleaseSet that cannot build it. */
  consequence?: Consequence | undefined;
  /** See `ReleaseChange.isEmptied`. */
  isEmptied?: boolean | undefined;
  /**
   * Set if the Release is new but its Argo CD or Flux application is not. Before the change, that application deployed
   * only other applications, like an app of apps, and so needed no Release.
   */
  isFilled?: boolean | undefined;
  /** See `ReleaseChange.parentChange`. */
  parentChange?: string | undefined;
  /** Why it must not be rendered. */
  obstacle?: Gap | undefined;
}

export function getSubjectRelease({ base, merged }: Subject): Release {
  return merged ?? base!;
}
