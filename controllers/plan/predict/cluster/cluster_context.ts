/** The inputs of the steps that read a Release's cluster. @module */
import type { Release } from "../../../../shared/api/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import type { StoredRender } from "../../../../shared/render/pipeline/mod.ts";
import type { Uses } from "../../../../shared/release/context.ts";
import type { PlanContext } from "../types.ts";
import type { Findings } from "../findings.ts";
import type { PlannedPeers } from "../planned_peers.ts";
import type { BaseRender, MergedRender } from "../render_change.ts";

export interface ClusterContext extends PlanContext, Uses<"release" | "target" | "inventory"> {
  findings: Findings;
  peers: PlannedPeers;
  /**
   * Describes a move from one parent application, such as an app of apps, to another. The change moves either this
   * application or one of its ancestors. The field is set only if Argo CD or Flux can uninstall the application. That
   * happens if the old parent prunes the moved application before the new parent applies it.
   */
  parentChange?: string | undefined;
}

export interface Rollout {
  /** The objects of the base, if the Release applies them with the same settings. */
  baseline: BaseRender | undefined;
  /** The Release at the base, if it exists. */
  before: Release | undefined;
  base: BaseRender | undefined;
  merged: MergedRender;
  /** The active Render, or the one that the Release observes. */
  deployed: StoredRender | undefined;
  /** Returns `merged.applied` with other placeholders and generated values. */
  probe(): Promise<readonly Unstructured[]>;
}

/** Returns the objects that another tool deploys without the change, or undefined if Convoy deploys the Release. */
export function listObserved(
  { release }: Uses<"release">,
  { before, base, deployed }: Rollout,
): readonly Unstructured[] | undefined {
  if (!release.spec.observeOnly) return undefined;
  const objects = base?.shown ?? deployed?.objects ?? [];
  const { targetNamespace } = (before ?? release).spec.render;
  if (targetNamespace === release.spec.render.targetNamespace) return objects;
  const namespace = targetNamespace || "default";
  return objects.map((object) => ({ ...object, metadata: { namespace, ...object.metadata } }));
}
