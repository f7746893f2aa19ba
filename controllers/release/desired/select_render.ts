/** Selects the Render to apply and prepares its objects. @module */
import { relatedReleases } from "../peers/foreign_releases.ts";
import type { Release, ReleaseInventory, ReleaseStatus } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { ArtifactPendingError } from "../../../shared/render/artifact/mod.ts";
import { isPrerequisite, type RolloutAction, selectManagedObjects } from "../../../shared/render/pipeline/mod.ts";
import { entryId, managedEntries } from "../../../shared/status/inventory/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { activePin, isSyncRequested } from "../common/queries.ts";
import type { AppliedReason } from "../common/reasons.ts";
import { earliestRequeue } from "../common/requeue.ts";
import type { Uses } from "../context.ts";
import type { ConnectedCluster } from "../preconditions.ts";
import { checkRolledBack, isRollbackTarget, selectBlocked, withoutMovedObjects } from "./rollback.ts";
import type { Rendered } from "../render/renderer.ts";
import { rolloutAction } from "./action.ts";
import {
  appliedCandidate,
  type Candidate,
  type CandidateContext,
  currentArtifact,
  fallbackCandidate,
  preferredCandidate,
} from "./candidates.ts";
import { checkCycle } from "../gates/dependencies.ts";
import { checkGrantedObjects } from "../gates/granted_objects.ts";
import { checkHubObjects } from "../gates/hub_objects.ts";
import { type ApplyItem, resolveItems } from "./items.ts";
import { findLegacySyncHooks } from "./legacy_hooks.ts";
import { checkApproval } from "../gates/manual_sync.ts";
import { applyOverrides } from "./overrides.ts";
import { type ApplyPlan, findSettledRender, planApply, type SettledContext } from "./plan_apply.ts";
import { checkPredecessors } from "../gates/predecessors.ts";

/** A Render that is ready to be applied. */
export interface DesiredState extends Pick<Candidate, "inputs" | "source"> {
  rendered: Rendered;
  /** The rendered objects, including hooks, with overrides applied. */
  objects: readonly Unstructured[];
  mutations: NonNullable<ReleaseStatus["mutations"]>;
  /** The objects that are not hooks. */
  items: readonly ApplyItem[];
  plan: ApplyPlan;
  action: RolloutAction;
}

/** A Render that is fully applied and was therefore not loaded. */
export interface SettledState extends Pick<Candidate, "source"> {
  settledRef: string;
}

type ResolveContext = CandidateContext & SettledContext & Uses<"releases" | "foreign" | "heartbeats" | "signal">;

interface Resolution {
  desired?: DesiredState | SettledState;
  /** The reason why the pinned or newest Render cannot be applied. `desired` is then the fallback. */
  blocked?: Blocked;
  attemptedRevision?: string | undefined;
  /** Identifies the inputs of the pinned or newest Render. */
  inputs?: string | undefined;
  /** The delay in ms after which the source must be read again. */
  requeueAfter?: number;
}

/** Selects the pinned, new or fallback Render. Writes nothing, so an invalid Render never supersedes a rollout. */
export async function resolveDesired(ctx: ResolveContext, cluster: ConnectedCluster): Promise<Resolution> {
  const { release, status, now } = ctx, found = currentArtifact(ctx);
  const attemptedRevision = found instanceof Blocked || activePin(release, now) ? undefined : found.artifact.revision;
  const isReapplied = isSyncRequested(release, status) || cluster.change !== undefined ||
    release.metadata.generation !== (status.appliedGeneration ?? release.status?.observedGeneration);
  try {
    const candidate = await preferredCandidate(ctx, isReapplied);
    const inputs = candidate instanceof Blocked ? undefined : candidate.inputs;
    return { ...await resolveCandidate(ctx, candidate, cluster), inputs, attemptedRevision };
  } catch (error) {
    if (!(error instanceof ArtifactPendingError) || found instanceof Blocked) throw error;
    const applied = isReapplied ? undefined : appliedCandidate(ctx, found);
    return {
      ...await resolveCandidate(ctx, applied ?? awaitArtifact(release, error), cluster),
      requeueAfter: error.retryMs,
    };
  }
}

/** Repeats an unsuccessful `Applied` of this generation, because a pending artifact adds nothing to it. */
export function awaitArtifact({ metadata, status }: Release, pending: ArtifactPendingError): Blocked {
  const applied = findCondition(status?.conditions, "Applied");
  // The progress message of an apply that has finished since then would be wrong.
  const isOutdated = applied?.reason === "Progressing" && status?.appliedGeneration === metadata.generation;
  return applied && applied.status !== "True" && !isOutdated && applied.observedGeneration === metadata.generation
    ? new Blocked(applied.reason as AppliedReason, applied.message)
    : new Blocked("Progressing", pending.message);
}

/** Prepares the candidate, or the active Render if the candidate is blocked. */
async function resolveCandidate(
  ctx: ResolveContext,
  candidate: Candidate | Blocked,
  cluster: ConnectedCluster,
): Promise<Resolution> {
  const preferred = candidate instanceof Blocked
    ? candidate
    : checkCycle(relatedReleases(ctx), ctx.release) ?? checkRolledBack(ctx, candidate) ??
      await prepareDesiredState(ctx, candidate, cluster);
  if (!(preferred instanceof Blocked)) return { desired: preferred };
  const fallback = fallbackCandidate(ctx, preferred),
    desired = fallback && await prepareDesiredState(ctx, fallback, cluster);
  if (!desired) return { blocked: preferred };
  if (!(desired instanceof Blocked)) return { desired, blocked: preferred };
  const requeueAfter = earliestRequeue(preferred.requeueAfter, desired.requeueAfter);
  const { reason, message } = selectBlocked(preferred, desired);
  return { blocked: new Blocked(reason, message, requeueAfter) };
}

async function prepareDesiredState(
  ctx: ResolveContext,
  { source, load, ...candidate }: Candidate,
  cluster: ConnectedCluster,
): Promise<DesiredState | SettledState | Blocked> {
  // A Render that is fully applied is checked again when the Grant changes.
  const { grant } = cluster.target;
  const inputs = grant ? `${candidate.inputs} ${grant.metadata.uid} ${grant.metadata.generation}` : candidate.inputs;
  const { release, status, now } = ctx, settledRef = findSettledRender(ctx, inputs, cluster);
  if (settledRef) return { settledRef, source };
  const rendered = await load(cluster.change);
  if (rendered instanceof Blocked) return rendered;
  const rolledBack = checkRolledBack(ctx, { renderRef: rendered.renderRef });
  if (rolledBack) return rolledBack;
  const overridden = applyOverrides(rendered.objects, release, now);
  if (overridden instanceof Blocked) return overridden;
  const denied = checkHubObjects(overridden.objects, release, grant !== undefined) ??
    await checkGrantedObjects(overridden.objects, release, cluster.target);
  if (denied) return denied;
  const items = await resolveItems(
    [...selectManagedObjects(overridden.objects), ...findLegacySyncHooks(ctx, rendered.renderRef, overridden.objects)],
    release,
    cluster.target,
    rendered.objects.filter(isPrerequisite),
    managedEntries(ctx.inventory()),
  );
  if (items instanceof Blocked) return items;
  const unapproved = checkApproval(ctx, rendered);
  if (unapproved) return unapproved;
  const plan = planApply(ctx, rendered.renderRef, cluster.change);
  const isRollback = isRollbackTarget(status, rendered);
  // Only a new or resumed rollout waits for other Releases. A running rollout, a sync, a mutation and a rollback do not.
  if ((plan.rollout === "Start" && !isRollback) || plan.rollout === "Resume") {
    const blocked = checkPredecessors(ctx, rendered) ?? await ctx.foreign?.confirmDependencies(release, ctx.signal);
    if (blocked) return blocked;
  }
  const owned = isRollback
    ? withoutMovedObjects(ctx, items)
    : rendered.isFallback && !plan.rollout
    ? withoutHandedOver(items, ctx.inventory())
    : items;
  const action = rolloutAction(status, rendered, cluster.change);
  return { ...overridden, inputs, source, rendered, items: owned, plan, action };
}

/** Drops objects that were handed over during a cluster wave wait, so that the active Render cannot reclaim them. */
function withoutHandedOver(items: ApplyItem[], inventory: ReleaseInventory | undefined): ApplyItem[] {
  const listed = new Set(managedEntries(inventory).map(entryId));
  return inventory ? items.filter((item) => listed.has(item.id)) : items;
}
