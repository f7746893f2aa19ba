/** Holds back a new Render until a sync request approves it. @module */
import {
  activeRender,
  findNewApproval,
  findSetReturn,
  getRestoreState,
  isRenderName,
  type ReleaseStatus,
} from "../../api/mod.ts";
import {
  describeImages,
  describeRolledBack,
  findChangedImages,
  formatNamespaceFlag,
  haveSameRevisions,
  isRolledBack,
  listOverwrites,
  LOST_RELEASE,
  needsSync,
  type Revisions,
} from "../../api/state/mod.ts";
import { Blocked } from "../common/mod.ts";
import type { Uses } from "../context.ts";
import { isNamedBy } from "../render/source.ts";
import type { PendingRollout } from "../desired/mod.ts";
import { hasRolledBackChanges } from "./rolled_back.ts";

/**
 * Returns `Blocked` for a Render of the source or the set that no sync has approved. A pinned Render needs no approval, because a
 * user chose it explicitly.
 */
export async function checkApproval(
  ctx: Uses<"release" | "status" | "client">,
  { rendered, objects }: PendingRollout,
): Promise<Blocked | undefined> {
  const { release, status } = ctx;
  const { renderRef, revision, digest, isFallback } = rendered;
  const isFromSet = !status.pin && findSetReturn({ ...release, status })?.renderRef === renderRef;
  if (isFallback || (digest === undefined && !isFromSet)) return undefined;
  // The active Render needs no new approval, except after an observation. Another tool may have deployed something
  // newer during that time, which reapplying the active Render would revert.
  if (renderRef === activeRender(status)?.renderRef && !status.observedSince) return undefined;
  const { approval } = status;
  if (haveSameRevisions(approval, rendered) || approval?.renderRef === renderRef) return undefined;
  if (isRolledBack({ ...release, status }, renderRef) || await hasRolledBackChanges(ctx, renderRef, objects)) {
    return new Blocked("WaitingForSync", describeRolledBack({ ...release, status }));
  }
  if (status.overwrites?.renderRef === renderRef) {
    const { name } = release.metadata;
    const flag = formatNamespaceFlag(release);
    return new Blocked(
      "WaitingForSync",
      `The cluster has objects of ${LOST_RELEASE}. Revision ${revision} would change ${
        listOverwrites(status.overwrites)
      }. Review it with "convoy diff ${name}${flag}", and deploy it with "convoy sync ${name} --revision ${renderRef}${flag}"`,
    );
  }
  if (release.spec.syncPolicy !== "Manual") return undefined;
  const images = describeImages(findChangedImages(status.source?.images, rendered.images));
  return new Blocked(
    "WaitingForSync",
    `A new Render of ${revision}${images && ` with ${images}`} waits for a sync, because spec.syncPolicy is Manual`,
  );
}

/**
 * Records a new sync request as an approval of the Render that it names, or else of the source's current revision.
 * Returns the new status, or undefined if there is no new request.
 */
export function bindApproval(
  { release, status, syncRequest }: Uses<"release" | "status" | "syncRequest">,
  findSource: () => Revisions | Blocked,
): ReleaseStatus | undefined {
  const approval = needsSync({ ...release, status }) ? findNewApproval(release) : undefined;
  if (!approval || approval.request !== syncRequest) return undefined;
  const { request, target } = approval;
  // Pipelines sync after every commit, which is no request for what was rolled back.
  if (!target && (release.spec.syncPolicy !== "Manual" || status.overwrites)) return undefined;
  if (target && isRenderName(target)) return { ...status, approval: { request, renderRef: target } };
  const found = findSource();
  if (found instanceof Blocked) return { ...status, approval: { request } };
  // A request that was restored from a backup and names no revision approves nothing. It was meant for the revision
  // that was newest at the time, not for the current one.
  const isTargeted = target ? isNamedBy(found, target, release) : getRestoreState(release)?.syncRequest !== request;
  return { ...status, approval: { request, ...isTargeted && found } };
}
