/** The report of a Plan, as `plans/diff` serves it. It contains no Secret data. @module */
import type { PlanStatus } from "../kinds/plan.ts";
import type { ConvertedFrom } from "../kinds/release_conversion.ts";
import type { LiveKey } from "../live/mod.ts";

export type PlanResult = NonNullable<PlanStatus["result"]>;

export type PlanVerdict = NonNullable<PlanStatus["verdict"]>;

export type PlanObject = LiveKey;

/**
 * The types of consequences. `Keep` is a removed object that is not deleted. `Unblock` means that the change removes a hold
 * from a Release that has yet to deploy the base.
 */
export const CONSEQUENCE_TYPES = [
  "Unblock",
  "Delete",
  "Recreate",
  "Reject",
  "Restart",
  "Hook",
  "Image",
  "Keep",
  "Note",
] as const;

export interface Consequence {
  type: typeof CONSEQUENCE_TYPES[number];
  /** Unset if it concerns the whole Release, such as a render that fails. */
  object?: PlanObject;
  /** The reason, the phase of a hook, or `CONTAINER: OLD -> NEW` for an image. */
  message?: string;
  image?: ChangedVersion;
  /** Set on a warning that the cluster also gives without the change. */
  isExisting?: true;
}

/** The hold of every Release with `spec.observeOnly`. */
export const OBSERVING_HOLD = "The Release only observes (spec.observeOnly)";

/** The version of a chart, the image of a container or the value of a label. A new or removed one has only one side. */
export interface ChangedVersion {
  name: string;
  from?: string | undefined;
  to?: string | undefined;
}

export interface ReviewedCommit {
  /** A hash, or the revision of a source. */
  revision: string;
  subject?: string;
  author?: string;
  /** In an approval, the revision of the same source that is deployed now. */
  since?: string | undefined;
}

/** The Argo CD or Flux application that a Release was converted from. */
export interface ReportOrigin {
  tool: ConvertedFrom["tool"];
  /**
   * The application's name, such as `shop.web` or `HelmRelease default/web`. For the root Release, which converts the
   * repository's applications to Releases, it is the name of the tool.
   */
  title: string;
  /** The application's cluster. For the root Release, it is the cluster on which Argo CD or Flux runs. */
  cluster: string;
  /** The Argo CD or Flux object that defines the application. Unset for the root Release. */
  object?: { kind: string; namespace: string; name: string; file?: string };
}

export interface PlannedRelease {
  namespace: string;
  name: string;
  cluster: string;
  /** Name of its ReleaseSet. */
  set?: string;
  origin?: ReportOrigin;
  action: "Install" | "Update" | "Uninstall";
  /** The Release's own chart comes first. */
  charts?: ChangedVersion[];
  consequences: Consequence[];
  /** Why the merge does not deploy the change immediately, such as a pin or an approval. */
  holds?: string[];
  /**
   * The name of the Render (snapshot of manifests) that merging the change would produce. Unset if the manifests depend
   * on Secret inputs, cluster lookups or generated values.
   */
  renderRef?: string;
  /** Index into `PlanReport.diffs`. Releases with equal changes share one. */
  diff?: number;
}

/** The limit of `PlanDiff.brief.text`, in characters. */
export const MAX_BRIEF_LENGTH = 256 * 1024;
/** The limit of the texts of all diffs in a plan. Their brief forms have the same limit again. */
export const MAX_DIFFS_LENGTH = 8 * 2 ** 20;

/** The changes of version labels that a brief diff omits. */
export interface VersionLabels {
  changes: ChangedVersion[];
  /** The number of objects that have such a change. */
  objects: number;
  /** Those of them whose Pod template has one. */
  workloads: PlanObject[];
}

/** The part of a diff's text that concerns one object. */
export interface DiffSection {
  /** Index into `PlanDiff.objects`. */
  object: number;
  /** In UTF-16 code units. */
  length: number;
  /** Objects with the same change have the same one. */
  digest: string;
  /**
   * Set if only the object's render inputs change, such as its values or chart version. This applies to Releases,
   * ReleaseSets, and the objects of Argo CD and Flux.
   */
  isInput?: true;
}

export interface PlanDiff {
  /**
   * The changed objects. `TakenOver` means that the object moves here from another Release, and occurs only in the
   * report for a pending approval. `file` is set only in a diff of Argo CD or Flux objects, such as Applications.
   */
  objects: (PlanObject & { change: "Added" | "Removed" | "Changed" | "TakenOver"; file?: string })[];
  /** What is shown by default, if that is less than `text`. */
  brief?: { text: string; truncated?: boolean; labels?: VersionLabels };
  /** A unified diff. Releases of different namespaces never share it. */
  text: string;
  /** Whether `text` omits changes because of a size limit. `objects` is always complete. */
  truncated?: boolean;
  /** Divides the text that is shown by default. Unset if that is truncated. */
  sections?: DiffSection[];
}

/**
 * Why a part of a change is not checked.
 * - `Failure`: the author must act, as for a merge conflict or a chart version that does not exist.
 * - `Unavailable`: Convoy cannot check it now, as during an outage. For a pull request, Convoy retries the plan.
 * - `Broken`: fetching or rendering the application fails both with and without the change. A retry does not help.
 * - `Limitation`: no plan can check it before the merge. The commit status and `convoy plan --check` still pass.
 */
export type GapCause = "Failure" | "Unavailable" | "Broken" | "Limitation";

/** An unchecked part, as the code that finds it reports it. */
export interface Gap {
  cause: GapCause;
  object?: PlanObject;
  message: string;
  /**
   * Set if every plan leaves this part unchecked because of how Convoy is set up. For example, read-only Clusters allow
   * no dry runs. The plan's summary line does not count such a part. A single note below that line mentions it.
   */
  isCaveat?: true;
}

/** A part of the change whose effect is unknown. */
export interface NotChecked extends Omit<Gap, "cause"> {
  /** The object in the hub. Unset if it concerns the whole plan, such as a merge conflict. */
  subject?: { kind: string; namespace: string; name: string };
  origin?: ReportOrigin;
  /** Unset in the reports of earlier versions. Read it with {@link readGapCause}. */
  cause?: GapCause;
}

export interface PlanReport {
  /** Set by `convoy plan --local`. */
  isLocal?: true;
  baseCommit?: string;
  headCommit?: string;
  /** Newest first. */
  commits?: ReviewedCommit[];
  /** Set in the report for an approval. It names what the pending Renders were compared with. */
  comparedWith?: "Render" | "Cluster";
  /** The number of existing Releases that were examined, including those that do not change. */
  examined: number;
  /**
   * The root Releases that convert this Argo CD or Flux repository to Releases. The plan omits any cluster whose
   * applications none of them converts.
   */
  roots?: { namespace: string; name: string }[];
  /**
   * Set only by `convoy plan --local`. The notes name the assumed target branch of the merge. They also name the
   * clusters that deploy another branch, and so do not get the change.
   */
  notes?: string[];
  /** The Releases that change. */
  releases: PlannedRelease[];
  diffs: PlanDiff[];
  notChecked: NotChecked[];
}

/**
 * Returns the overall result of a plan. It is `Failing` if a Release or an object is known to be rejected. Otherwise
 * any unchecked part makes it `Incomplete`, even if nothing changes. Two sorts of unchecked parts are ignored, because
 * they recur whatever the change is: those with `isCaveat`, and a `Limitation` in `convoy plan --local`.
 */
export function readPlanResult({ releases, notChecked, isLocal }: PlanReport): PlanResult {
  if (releases.some(({ consequences }) => consequences.some(({ type }) => type === "Reject"))) return "Failing";
  if (notChecked.some(({ cause, isCaveat }) => !isCaveat && (!isLocal || cause !== "Limitation"))) return "Incomplete";
  return releases.length > 0 ? "Changed" : "Unchanged";
}

export function readGapCause({ cause = "Failure" }: NotChecked): GapCause {
  return cause;
}

/** Decides the check, which commit statuses and `convoy plan --check` report. */
export function readPlanVerdict(report: PlanReport): PlanVerdict {
  const causes = new Set(report.notChecked.map(readGapCause));
  if (readPlanResult(report) === "Failing" || causes.has("Failure")) return "Failed";
  if (causes.has("Unavailable") || causes.has("Broken")) return "Unavailable";
  return causes.size > 0 ? "PassedWithNotes" : "Passed";
}

/** How each verdict is reported as a commit status, and as the exit code of `convoy plan --check`. */
export const VERDICT_SIGNALS = {
  Passed: { state: "Success", exitCode: 0 },
  PassedWithNotes: { state: "Success", exitCode: 0 },
  Failed: { state: "Failure", exitCode: 1 },
  Unavailable: { state: "Pending", exitCode: 2 },
} as const satisfies Record<PlanVerdict, unknown>;
