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
import {
  compareObjects,
  type DiffRemarks,
  formatRemarks,
  listKnownSecrets,
  serializeReport,
  toReportEntries,
  unifiedDiff,
} from "../../../shared/cluster/diff/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { listPublicImages, type StoredRender } from "../../../shared/render/pipeline/mod.ts";
import { explainChanges, previewHooks } from "../../../shared/release/diff/mod.ts";
import { badRequest, type ReadContext, type ServerResponse } from "../../generic/mod.ts";
import { type OutputFormat, streamResponse } from "./output_format.ts";
import type { RetainedRender } from "./refs.ts";
import { hideValues } from "./strict_mask.ts";

export type RenderSide = RetainedRender & StoredRender;

export const NO_RENDER: RenderSide = { renderRef: "none", objects: [], release: "", revision: "", secretInputs: false };

const VALUES_HIDDEN = "# Values are hidden, because these Renders may contain data from Secrets or encrypted files.\n";

/** Responds with a ReleaseDiff object, or with a unified diff for the text format. */
export function respondWithDiff(
  release: Release,
  from: RenderSide,
  to: RenderSide,
  format: OutputFormat,
  isStrict: boolean,
  remarks: DiffRemarks = {},
): Promise<ServerResponse> {
  const valuesHidden = isStrict && [from, to].some((side) => side.secretInputs !== false);
  const compared = compareObjects(from.objects, to.objects, [from, to].flatMap(listKnownSecrets));
  const publicImages = new Set(
    valuesHidden ? [from, to].flatMap(({ renderRef, objects }) => listPublicImages(release, renderRef, objects)) : [],
  );
  const changes = valuesHidden ? compared.map((change) => hideValues(change, publicImages)) : compared;
  if (format === "text") {
    const labels = { from: formatLabel(from), to: formatLabel(to) };
    const header = (index: number) => valuesHidden && index === 0 ? VALUES_HIDDEN : "";
    return streamResponse(format, [
      ...changes.map((change, i) => header(i) + unifiedDiff(change, labels)),
      formatRemarks(remarks),
    ]);
  }
  const side = ({ renderRef, revision }: RetainedRender) => ({ renderRef, revision });
  const listed = [...changes];
  const images = listImageChanges(listed);
  const sides = {
    from: side(from),
    to: side(to),
    ...valuesHidden && { valuesHidden },
    ...images.length > 0 && { images },
    ...remarks,
  };
  return streamResponse(format, serializeReport(release, sides, toReportEntries(listed), to.objects.length, format));
}

/** Returns whether the request asks for strict masking. @throws StatusError 400 */
export function readMask({ query }: ReadContext): boolean {
  const mask = query.get("mask");
  if (mask !== null && mask !== "strict") throw badRequest(`mask: ${JSON.stringify(mask)} is not "strict"`);
  return mask === "strict";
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

function formatLabel({ renderRef, revision }: RetainedRender): string {
  return `${renderRef.slice(0, 19)}${revision ? ` ${revision}` : ""}`;
}
