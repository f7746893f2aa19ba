/** Builds the response that compares two Renders of a Release. @module */
import {
  type Cluster,
  CLUSTERS,
  getClusterRef,
  isHubOnly,
  type Release,
  type ReleaseInventory,
} from "../../../shared/api/mod.ts";
import { listImageChanges } from "../../../shared/api/preview/mod.ts";
import { describeRender, type DiffRemarks, type DiffSide, formatDiff } from "../../../shared/cluster/diff/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import type { StoredRender } from "../../../shared/render/pipeline/mod.ts";
import { compareRenders, explainChanges, previewHooks, type RetainedRender } from "../../../shared/release/diff/mod.ts";
import { badRequest, type ReadContext, type ServerResponse } from "../../generic/mod.ts";
import { type OutputFormat, streamResponse } from "./output_format.ts";

export type RenderSide = RetainedRender & StoredRender;

export const NO_RENDER: RenderSide = { renderRef: "none", objects: [], release: "", revision: "", secretInputs: false };

/** Responds with a ReleaseDiff object, or with a unified diff for the text format. */
export function respondWithDiff(
  release: Release,
  from: RenderSide,
  to: RenderSide,
  format: OutputFormat,
  remarks: DiffRemarks,
): Promise<ServerResponse> {
  const describe = (side: RenderSide): RenderSide & DiffSide => ({ ...side, ...describeRender(side) });
  const content = compareRenders(release, describe(from), describe(to), remarks);
  const images = listImageChanges(content.changes);
  return streamResponse(format, formatDiff(release, content, format, images.length > 0 ? { images } : {}));
}

/** Earlier clients send `mask=strict`, which every diff now satisfies. @throws StatusError 400 for another value */
export function checkMask({ query }: ReadContext): void {
  const mask = query.get("mask");
  if (mask !== null && mask !== "strict") throw badRequest(`mask: ${JSON.stringify(mask)} is not "strict"`);
}

/** Returns what the rollout of `to` does in addition to the differences between the Renders, or instead of them. */
export async function explainRollout(
  client: KubeClient,
  release: Release,
  inventory: ReleaseInventory | undefined,
  from: RenderSide,
  to: RenderSide,
  isPinned?: boolean,
): Promise<DiffRemarks> {
  const now = Date.now();
  const cluster = isHubOnly(release)
    ? undefined
    : await ignoreNotFound(client.get<Cluster>(CLUSTERS, getClusterRef(release)));
  return {
    notes: explainChanges(from.objects, to.objects, { release, ignoreRules: cluster?.spec.drift?.ignore, now }),
    hooks: previewHooks(release, inventory, to.objects, { renderRef: to.renderRef, isPinned }, now),
  };
}
