/** The input, the context and the result of the prediction for one Release. @module */
import type { Cluster, Release } from "../../../shared/api/mod.ts";
import type { ChangedVersion, Consequence, Gap, PlanObject } from "../../../shared/api/plan/mod.ts";
import type { Informer, Unstructured } from "../../../shared/kube/client/mod.ts";
import type { SourceDeps } from "../../../shared/hub/source_use/mod.ts";
import type { RoleContext } from "../../../shared/role/mod.ts";
import type { NotFetched } from "../../sources/plan/mod.ts";
import type { Capabilities, Engines, RenderGate } from "../../../shared/render/pipeline/mod.ts";
import type { SopsProgram } from "../../../shared/render/sops/mod.ts";
import type { Uses } from "../../../shared/release/context.ts";
import type { RenderInputLoader } from "../../../shared/release/render/render_inputs.ts";
import type { Pacer } from "./pacer.ts";
import type { ReleaseInformers } from "../../../shared/release/common/mod.ts";
import type { SetOrder } from "../../../shared/releaseset/order/mod.ts";
import type { ConvertedRepository } from "../../../shared/convert/follow/convert_repository.ts";
import type { ToolDeletion } from "../../../shared/convert/follow/tool_deletions.ts";
import type { ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import type { ReplaceData } from "../../../shared/render/inputs/mod.ts";
import type { UnformattedDiff } from "../../../shared/release/diff/mod.ts";

/** A Release at the base commit, or after the merge. */
export interface ReleaseSide {
  /** With defaults. If the Release exists, this has its UID and its current status. */
  release: Release;
  /** The result of `OpenChange.resolve`. */
  sources: SourceDeps | NotFetched;
  /**
   * The ConfigMaps and Secrets in the hub that the change adds, edits or removes, as a parent renders them on this side.
   * The key is `KIND/NAMESPACE/NAME`, and null means that the object does not exist. All others are read from the hub.
   */
  hubObjects?: ReadonlyMap<string, Unstructured | null> | undefined;
  /** Like `hubObjects`, for the Release's target cluster, from which references with a `clusterNamespace` are read. */
  targetObjects?: ReadonlyMap<string, Unstructured | null> | undefined;
}

/** An install has no `before`, and an uninstall has no `after`. */
export interface ReleaseChange {
  before?: ReleaseSide | undefined;
  after?: ReleaseSide | undefined;
  /** The base of an install that a parent or a set has yet to make. */
  pending?: ReleaseSide | undefined;
  /** The holds of its ReleaseSet and its Cluster that the change removes. */
  lifted?: readonly string[] | undefined;
  exclusion?: Exclusion | undefined;
  /**
   * Set if the Release is removed but its Argo CD or Flux application is not. After the change, that application
   * deploys only other applications, like an app of apps, and so needs no Release.
   */
  isEmptied?: boolean | undefined;
  /**
   * A message that describes how the change moves this application, or one of its ancestors, to another parent
   * application, such as an app of apps. It is set only if the move has one of these risks:
   * - Argo CD or Flux may reinstall the application.
   * - Convoy has taken the application over, and Argo CD may start to deploy it again.
   */
  parentChange?: string | undefined;
}

/**
 * Says whether a Release is excluded from the plan's pass-or-fail verdict. If it is, the plan can pass even if the
 * Release cannot be rendered.
 */
export interface Exclusion {
  /** The name to pass to `--exclude` in order to exclude the Release. */
  name: string;
  isExcluded: boolean;
  /** Whether another Release deploys this one. That parent could exclude it with `spec.hub.excludeFromCheck`. */
  hasParent: boolean;
}

/** Both sides, rendered with placeholders for Secret data. */
export interface RenderedChange {
  /** Unset if the side does not exist or cannot be rendered. The objects are shared and must not be modified. */
  before?: readonly Unstructured[] | undefined;
  after?: readonly Unstructured[] | undefined;
  /** Whether no side can be rendered until somebody repairs the Release. It then creates and gives up no object. */
  isBroken: boolean;
  /** Whether the merged side has called `lookup` or may use `.Capabilities`. */
  readsCluster: boolean;
  /**
   * For a Release that converts an Argo CD or Flux repository, the absolute paths of the files that the conversion uses
   * before or after the change. Unset if the conversion fails.
   */
  reached?: ReadonlySet<string> | undefined;
  /**
   * The inputs that may differ from the real ones: the names of the values that have placeholders, and whether the
   * render after the change uses Helm's `lookup` or `.Capabilities`.
   */
  substitutes: { placeholders: string[]; hasLookups: boolean; readsCapabilities: boolean };
  /** Returns the objects as they are after the change, with confidential values masked as in a diff. */
  listMasked(): Unstructured[];
  /** Reads the cluster and sends dry runs. It also reports why a side could not be rendered. */
  predict(peers: readonly PlannedPeer[], signal: AbortSignal, fleet?: PlannedFleet): Promise<Prediction>;
  /** Explains how the merged side reads the edits of Releases that were not among its peers, if it does. */
  checkReads(edits: ClusterEdits, signal: AbortSignal): Promise<Gap | undefined>;
}

/** What a chart can see of the change on its cluster. */
export interface ClusterEdits {
  /** The objects that are added, edited or removed. An empty namespace stands for any. */
  objects: readonly PlanObject[];
  /** Entries of `.Capabilities.APIVersions`, in the form `GROUP/VERSION/KIND`. The kind of an APIService is `*`. */
  added: readonly string[];
  removed: readonly string[];
}

/** Another Release of the plan on the same cluster. It can take over or give up objects, and create namespaces and CRDs. */
export interface PlannedPeer {
  release: Release;
  /** Replaces `before` for a parent on another cluster, whose removals do not concern this one. */
  foreignBase?: readonly Unstructured[] | undefined;
  /** Its objects after the merge: empty if it is uninstalled, and unset if they are unknown. */
  objects: readonly Unstructured[] | undefined;
  /** The `before` of its {@link RenderedChange}. */
  before?: readonly Unstructured[] | undefined;
  isUninstalled?: boolean;
  isBroken?: boolean;
}

/** The Releases on all clusters, as the change leaves them. */
export interface PlannedFleet {
  releases: Informer<Release>;
  /** The current Clusters, without the freezes that the change removes. */
  clusters: Informer<Cluster>;
  /** The keys of the Releases that the change affects. Their status does not reflect the change yet. */
  affected: ReadonlySet<string>;
  /** The keys of the affected Releases that will not deploy the change automatically, such as paused ones. */
  held: ReadonlySet<string>;
  findExclusion(release: Release): Exclusion;
  /** Lists what the unaffected Releases on the cluster of this one provide once they have deployed the base. */
  listAwaited(release: Release): Promise<string[]>;
}

export interface Prediction {
  /** Whether the Release belongs in the report. `notChecked` counts in either case. */
  isChanged: boolean;
  consequences: Consequence[];
  holds: string[];
  /** Whether a hold concerns more than deletions. */
  isRolloutHeld?: boolean;
  /** The IDs of the manifests that a parent withholds, and of those that wait for them. */
  heldObjects?: ReadonlySet<string>;
  /** The IDs of the child Releases that this Release deletes without deleting their objects from the cluster. */
  orphanedReleases?: Set<string>;
  /**
   * The applications that the change removes from Git, and those that Argo CD or Flux may delete because of the change.
   * It applies to a Release that converts an Argo CD or Flux repository. See `simulateDeletions`.
   */
  toolDeletions?: ReadonlyMap<string, ToolDeletion> | undefined;
  charts?: ChangedVersion[];
  diff?: UnformattedDiff | undefined;
  renderRef?: string | undefined;
  notChecked: Gap[];
}

/** What is known about a cluster without a connection to it. */
export interface ClusterStandIn {
  capabilities(release: Release): Capabilities;
  /**
   * Returns the path of the top-level chart, such as an app of apps, that generates this Release's application. Returns
   * undefined unless that chart needs values that are not in Git.
   */
  findMissingValues?(release: Release): string | undefined;
  /** Returns the manifest of one of the cluster's ConfigMaps or Secrets, as it is before the change. */
  findData(release: Release, reference: Parameters<ReplaceData>[0]): Unstructured | undefined;
}

/** `targets` are read-only, and no rollout uses the engines. */
export interface PlanContext
  extends ReleaseInformers, Uses<"targets" | "client" | "clock" | "artifacts" | "missingDependencies" | "signal"> {
  setOrder: SetOrder;
  /** Set if the Release is planned without its cluster. */
  standIn?: ClusterStandIn | undefined;
  /**
   * Returns the Releases and other results of converting an Argo CD or Flux repository, if the caller has converted
   * these files already. `root` is the Release that converts the repository.
   */
  findConversion?: ((root: Release, files: ArtifactRef) => ConvertedRepository | undefined) | undefined;
  fleet?: PlannedFleet | undefined;
  engines: Engines;
  pacer: Pacer;
  gate: RenderGate;
  loader: Pick<RenderInputLoader, "capabilities">;
  sops: SopsProgram;
  options: Pick<RoleContext["options"], "systemNamespace">;
}
