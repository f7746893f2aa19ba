/** Records the start of an apply, so that a restarted controller continues it. @module */
import { activeRender, type ReleaseInventory, type ReleaseStatus, sourceObjectKey } from "../../../shared/api/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { putRender } from "../../../shared/render/pipeline/mod.ts";
import { entryId, managedEntries, recordedHooks } from "../../../shared/status/inventory/mod.ts";
import { formatList } from "../common/format.ts";
import type { Uses } from "../context.ts";
import { overridesDigest } from "../desired/overrides.ts";
import { settingsDigest } from "../desired/plan_apply.ts";
import type { DesiredState } from "../desired/select_render.ts";
import type { ConnectedCluster } from "../preconditions.ts";
import type { Rendered } from "../render/renderer.ts";
import { computeWaves } from "../rollout/evaluate.ts";
import type { StatusBuilder } from "./builder.ts";
import { appendRollout } from "./history.ts";
import { cancelSchedule } from "./remediation.ts";
import { recordSyncHandled } from "./requests.ts";
import { formatCount } from "../../common/mod.ts";

/** Limits the size of `status.degradedBeforeRollout`. */
const MAX_DEGRADED = 100;

/** Records the plan in the status. The Render of a new rollout is stored first, because the status refers to it. */
export async function recordStart(
  ctx: Uses<"release" | "now" | "client" | "events" | "inventory" | "repositories">,
  builder: StatusBuilder,
  desired: DesiredState,
  cluster: ConnectedCluster,
): Promise<void> {
  const { release, now } = ctx, { status } = builder, { plan, rendered, mutations } = desired;
  if (plan.rollout === "Start") await addRender(ctx, status, rendered);
  recordInputs(status, rendered);
  if (plan.rollout) openRollout(ctx, builder, desired, cluster.change === "Replaced");
  if (plan.scope !== "Drifted") delete status.appliedGeneration;
  if (plan.scope === "All") {
    delete status.applyingGeneration;
    delete status.corrections;
  }
  if (cluster.identity) status.clusterIdentity = cluster.identity;
  status.appliedOverrides = overridesDigest(release, now);
  status.appliedSettings = settingsDigest(release);
  status.mutations = mutations.length > 0 ? mutations : undefined;
  recordSyncHandled(builder);
}

async function addRender(
  { release, now, client, events }: Uses<"release" | "now" | "client" | "events">,
  status: ReleaseStatus,
  { renderRef, revision, valuesRevision, objects, inputs, lookedUpSecrets, notes }: Rendered,
): Promise<void> {
  const stored = await putRender(client, { ...release, status }, revision, objects, inputs, lookedUpSecrets),
    last = activeRender(status);
  // Hook runs and prune confirmations are identified by the Render's timestamp, so it must increase.
  const time = rfc3339(Math.max(now, last ? Date.parse(last.time) + 1000 : 0));
  const others = (status.renders ?? []).filter((row) => row.renderRef !== renderRef);
  status.renders = [...others, { ...stored, renderRef, revision, ...(valuesRevision && { valuesRevision }), time }];
  if (notes.length > 0) events.event(release, "Normal", "RenderNotes", formatList(notes));
}

/**
 * Records the Render's inputs, which can change without changing its objects. A restarted controller would otherwise
 * render them again with new lookups.
 */
function recordInputs(status: ReleaseStatus, { renderRef, rollout, digests }: Rendered): void {
  const recorded = { rollout, ...(digests ? { inputs: digests } : {}) };
  status.renders = status.renders?.map((row) => row.renderRef === renderRef ? { ...row, ...recorded } : row);
}

function openRollout(
  { release, now, inventory, repositories }: Uses<"release" | "now" | "inventory" | "repositories">,
  builder: StatusBuilder,
  { plan, rendered, items, action }: DesiredState,
  clusterReplaced: boolean,
): void {
  const { status } = builder, { revision, valuesRevision, renderRef, pinnedBy: by } = rendered;
  const reopened = plan.rollout === "Reevaluate" ? status.history?.at(-1) : undefined;
  const completesInstall = action !== "Install" && isPostInstallPending(status, renderRef, inventory());
  const artifact = release.spec.source.git && repositories.get(sourceObjectKey(release))?.status?.artifact;
  const commit = artifact?.revision === revision ? artifact.commit : undefined;
  const { remediation } = status;
  const remedy = remediation?.rollback ? { rollbackOf: remediation.revision } : { retries: remediation?.retries };
  status.history = appendRollout(
    status.history,
    reopened ??
      { revision, valuesRevision, commit, renderRef, action, by, clusterReplaced, completesInstall, ...remedy },
    now,
  );
  if (!reopened) status.waves = computeWaves(items.map((item) => ({ ...item, applied: false })), [], now);
  if (clusterReplaced) delete status.renderRef;
  if (reopened || status.interruptedBy === "Retirement") {
    const hooksCompleted = reopened ? true : undefined;
    status.renders = status.renders?.map((row) => row.renderRef === renderRef ? { ...row, hooksCompleted } : row);
  }
  delete status.interruptedBy;
  cancelSchedule(status);
  delete status.observedSince;
  status.degradedBeforeRollout = managedEntries(inventory()).filter((entry) => entry.state === "Degraded")
    .slice(0, MAX_DEGRADED).map(entryId);
  builder.setRolloutSucceeded(
    "Unknown",
    "Progressing",
    `Applying ${formatCount(rendered.objects.length, "object")} of ${revision}`,
  );
}

/** Whether the install was superseded before its PostApply hooks started, for example because it never became healthy. */
function isPostInstallPending(
  { history, renders }: ReleaseStatus,
  renderRef: string,
  inventory: ReleaseInventory | undefined,
): boolean {
  const last = history?.at(-1);
  if (last?.action !== "Install" && !last?.completesInstall) return false;
  if (last.renderRef === renderRef) return true;
  if (last.result === "Succeeded" || renders?.find((row) => row.renderRef === last.renderRef)?.hooksCompleted) {
    return false;
  }
  return !recordedHooks(inventory).some((hook) => hook.phase === "PostApply" && hook.renderRef === last.renderRef);
}
