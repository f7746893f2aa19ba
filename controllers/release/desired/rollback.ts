/** Keeps a Release at its last successful Render after `spec.remediation` has rolled it back. @module */
import { activeRender, describeRollback, type Release } from "../../../shared/api/mod.ts";
import { canonicalJson } from "../../../shared/base/json/mod.ts";
import { entryId } from "../../../shared/status/inventory/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import { Blocked, type ConnectedCluster, isReapplyRequested, POLL_MS } from "../../../shared/release/common/mod.ts";
import { activePin, isRollbackReason } from "../../../shared/api/state/mod.ts";
import type { Uses } from "../context.ts";
import {
  type ApplyItem,
  createValueReader,
  withClusterValues,
  withLiveSecrets,
} from "../../../shared/release/desired/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import type { Rendered } from "../../../shared/release/render/renderer.ts";
import {
  keepLiveDigests,
  readConfigs,
  readValue,
  type RenderContent,
  RenderError,
  requireRead,
  TargetReader,
} from "../../../shared/render/pipeline/mod.ts";

/** Returns the value for `status.remediation.inputs`. @param inputs those of the candidate that failed */
export function inputsDigest({ metadata }: Release, inputs: string): string {
  // The inputs include the Release's UID only to keep cache entries apart. It does not affect the Render, so omit it.
  return sha256(inputs.replace(metadata.uid ?? "", "")).slice(0, 32);
}

/** Returns the value for `status.remediation.settings`: the fields that can fix a rollout without changing its Render. */
export function rolloutSettingsDigest({ spec }: Release): string {
  const { timeout, waves, postHooks, createNamespace, adoptManagers, serviceAccountName } = spec;
  const settings = [timeout, waves, postHooks, createNamespace, adoptManagers, serviceAccountName];
  return sha256(canonicalJson(settings.map((value) => value ?? null))).slice(0, 32);
}

/**
 * Returns `Blocked` for the Render that was rolled back, until another attempt is requested. That Render is recognized
 * by its name or by its inputs. The name is not enough, because a chart can generate different objects, and thus a
 * different name, from the same inputs.
 */
export function checkRolledBack(
  { release, status, wallTime }: Uses<"release" | "status" | "wallTime">,
  candidate: { inputs: string } | { renderRef: string },
): Blocked | undefined {
  const { remediation } = status;
  if (!remediation?.rollback || remediation.attemptRequested || activePin(release, wallTime)) return undefined;
  const isSame = "inputs" in candidate
    ? inputsDigest(release, candidate.inputs) === remediation.inputs
    : candidate.renderRef === remediation.renderRef;
  return isSame ? new Blocked("RolledBack", describeRollback(status)!.message) : undefined;
}

/**
 * Chooses the reason to report when both the desired Render and its fallback are blocked. That is normally the desired
 * Render's reason. If the fallback is an automatic rollback, its own reason is reported, because it needs attention.
 */
export function selectBlocked(preferred: Blocked | undefined, fallback: Blocked): Blocked {
  return preferred && !isRollbackReason(preferred.reason) ? preferred : fallback;
}

/** Drops the objects that the failed revision moved to other Releases, which a rollback must not reclaim. */
export function withoutMovedObjects({ release, peers }: Uses<"release" | "peers">, items: ApplyItem[]): ApplyItem[] {
  const claimed = new Set(peers.list(release).flatMap((peer) => peer.entries().map(entryId)));
  return items.filter((item) => !claimed.has(item.id));
}

/**
 * Returns the Secret values in `rendered` that may be stale. The chart read them from the cluster, and they may have
 * been rotated since then.
 */
async function selectStaleValues(
  ctx: Uses<"release" | "status" | "renderer" | "syncRequest">,
  rendered: Rendered,
): Promise<Rendered["clusterValues"]> {
  const { renderRef, clusterValues = [] } = rendered;
  const { history = [], renderRef: appliedRef } = ctx.status;
  if (history.some(({ action }, at) => action === "Rollback" && history[at - 1]?.renderRef === renderRef)) {
    return clusterValues;
  }
  // All values are current if the manifests are new or a user has requested a sync. In both cases, the chart has just
  // read the cluster.
  const isFresh = renderRef !== activeRender(ctx.status)?.renderRef || isReapplyRequested(ctx);
  if (isFresh || !appliedRef || clusterValues.length === 0) return [];
  if (renderRef === appliedRef) return clusterValues;
  // The rollout is unfinished, so skip the values that this rollout changes. The live Secret may still have the old
  // value, which must not replace the new one.
  const applied = await ctx.renderer.loadContent(ctx.release, appliedRef);
  return clusterValues.filter((value) =>
    readValue(rendered.objects, value) === readValue(applied?.objects ?? [], value)
  );
}

/**
 * Returns the rendered objects with current Secret values. Each value that the chart once read from the cluster is
 * replaced with the live one.
 * @param isRestored true if a rollback or `convoy pin` has selected these earlier manifests. A workload then keeps its
 * live checksum annotations unless its ConfigMaps or Secrets change. That avoids a needless restart
 */
export async function keepLiveValues(
  ctx: Uses<"release" | "status" | "client" | "renderer" | "syncRequest">,
  rendered: Rendered,
  { target }: ConnectedCluster,
  isRestored: boolean,
): Promise<readonly Unstructured[] | Blocked> {
  const { release, status, client, renderer } = ctx;
  const read = createValueReader(client, release, target);
  const complete = async (renderRef: string, content: RenderContent): Promise<readonly Unstructured[]> =>
    await withLiveSecrets(await withClusterValues(client, release, renderRef, content), read);
  try {
    if (!isRestored && !rendered.isLoaded) {
      return await withLiveSecrets({ ...rendered, clusterValues: await selectStaleValues(ctx, rendered) }, read);
    }
    const objects = await complete(rendered.renderRef, rendered);
    if (!isRestored) return objects;
    const replacedRef = status.history?.findLast(({ renderRef }) => renderRef !== rendered.renderRef)?.renderRef;
    const replaced = replacedRef && await renderer.loadContent(release, replacedRef);
    if (!replaced || !readConfigs(objects, release).values().some(({ reads }) => reads.length > 0)) return objects;
    const reader = new TargetReader(release, () => Promise.resolve(target));
    const readLive = async (object: Unstructured): Promise<Unstructured | undefined> =>
      requireRead(await reader.readLive(object), `read ${object.kind} "${object.metadata.name}"`);
    const token = status.renderRef === rendered.renderRef ? undefined : `${replacedRef} ${rendered.renderRef}`;
    return await keepLiveDigests(objects, await complete(replacedRef, replaced), release, readLive, token);
  } catch (error) {
    if (!(error instanceof RenderError)) throw error;
    return new Blocked("RenderFailed", error.message, POLL_MS);
  }
}
