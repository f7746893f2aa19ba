/** What the plan role needs from the source controllers: the files before and after a change. @module */
import type { GitRepository, HelmRegistry, OCIRegistry, Plan, Release } from "../../../shared/api/mod.ts";
import type { ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import type { SourceDeps } from "../../../shared/hub/source_use/mod.ts";
import type { GapCause } from "../../../shared/api/plan/mod.ts";

export interface PlanSources {
  /**
   * Fetches and merges the change into `ctx.artifacts`. Nothing is written to the API server, so no Release can deploy it.
   * @param signal also cancels the later fetches of the change
   * @throws the abort reason, or an error of the API server
   */
  open(plan: Plan, signal: AbortSignal): Promise<OpenChange | NotFetched & Partial<ChangeCommits>>;
}

/** Why files are not available, such as a merge conflict or a new address. It makes the plan incomplete. */
export interface NotFetched {
  notFetched: string;
  cause: GapCause;
}

export interface ChangeCommits {
  /** The current commit of the ref that the GitRepository follows. */
  baseCommit: string;
  /** The commit that the Plan's `spec.ref` names. */
  headCommit: string;
}

export type PlanSide = "base" | "merged";

/** The artifacts of one GitRepository. Their digests are equal if the change touches none of its files. */
export interface ChangedRepository extends Record<PlanSide, ArtifactRef> {
  /** Why the repository would not deliver the merge as it is, such as a missing signature. */
  holds: string[];
}

export type SourceObject = GitRepository | HelmRegistry | OCIRegistry;

/**
 * The source objects that the change adds, edits or removes (null) through parent Releases, by `Kind namespace/name`.
 * Their specs must be validated and have their defaults.
 */
export type EditedSources = ReadonlyMap<string, SourceObject | null> & {
  /** Those that a following root renders. Nobody can create them before the merge. */
  converted?: ReadonlySet<string>;
};

export interface OpenChange extends ChangeCommits {
  /** The details of `headCommit`. */
  head?: { subject: string; author: string } | undefined;
  /**
   * Every GitRepository that receives the merge, in any namespace, by `namespace/name`. The snapshots of ReleaseSets are
   * not among them, because they stay at their commits.
   */
  repositories: ReadonlyMap<string, ChangedRepository | NotFetched>;
  /** The sources with a remote base that follows the merged branch, as `Kind namespace/name`. */
  dependents: ReadonlySet<string>;
  /**
   * Fetches what is needed to render the Release: its source's artifact, its repository of Helm values files, its chart
   * dependencies and its remote Kustomize bases. The Release need not exist. Calls may be concurrent, and identical
   * fetches run only once.
   * @param edited the source objects that the planned change adds, edits or removes. Ignored if `side` is "base"
   * @param isConverted whether the Release was converted from an Argo CD or Flux repository. If so, dependencies may
   * also come from public HTTPS servers that no source uses yet
   * @throws the abort reason, or an error of the API server
   */
  resolve(
    release: Release,
    side: PlanSide,
    edited?: EditedSources,
    isConverted?: boolean,
  ): Promise<ResolvedPlanSources | NotFetched>;
  /** Like {@link resolve}, for one GitRepository by `namespace/name`. The caller must check the Grant. */
  getRepository(key: string, side: PlanSide, edited?: EditedSources): Promise<GitRepository | NotFetched | undefined>;
  /**
   * Whether the Release needs the same downloads, such as chart dependencies, before and after the merge. The check
   * itself downloads nothing. Call it only if the change leaves the Release's spec and its files in the repository
   * untouched. The plan then skips the Release if the result is true.
   *
   * Only `convoy plan --local` implements this method. A local plan has no stored artifacts, so it would otherwise have
   * to download everything.
   */
  keepsDownloads?(release: Release, edited?: EditedSources): Promise<boolean>;
  /** Allows the artifacts to be pruned. */
  close(): void;
}

/**
 * Replaces the informers of sources for one Release. Its source objects have the status that their controllers would
 * report, so the Release controller's code finds artifacts and dependencies in them. That code also reports a missing
 * source object and an invalid Chart.yaml.
 */
export interface ResolvedPlanSources extends SourceDeps {
  /** The holds of the repositories that the Release reads. */
  holds: string[];
}
