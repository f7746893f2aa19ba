/** Lists the objects of a Render for the drift and health loops, without applying them. See docs/migrating.md. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { ArtifactPendingError } from "../../../shared/render/artifact/mod.ts";
import { isPrerequisite, selectManagedObjects } from "../../../shared/render/pipeline/mod.ts";
import { membershipWriter, monitoredEntries, toMembershipEntry } from "../../../shared/status/inventory/mod.ts";
import { formatCount } from "../../common/mod.ts";
import { Blocked, catchTargetErrors } from "../common/blocked.ts";
import { isSyncRequested } from "../common/queries.ts";
import { earliestRequeue } from "../common/requeue.ts";
import type { ReconcileContext } from "../context.ts";
import { preferredCandidate } from "../desired/candidates.ts";
import { checkGrantedObjects } from "../gates/granted_objects.ts";
import { resolveItems } from "../desired/items.ts";
import { applyOverrides } from "../desired/overrides.ts";
import { awaitArtifact } from "../desired/select_render.ts";
import { replaceNext } from "../next_render.ts";
import { getTarget } from "../preconditions.ts";
import { loadOrRecoverEntries } from "../prune/recover.ts";
import type { StatusBuilder } from "../status/builder.ts";
import type { Outcome } from "../status/compute.ts";
import { recordSyncHandled } from "../status/requests.ts";

/** Also names a state that was requested before the observation began, because the takeover would enforce it. */
export function blockWhileObserving({ spec: { desiredState = "Running" } }: Release, detail = ""): Blocked {
  const pending = desiredState === "Running"
    ? ""
    : `; spec.desiredState ${desiredState} takes effect when spec.observeOnly is removed, unless you set it to Running`;
  return new Blocked("ObserveOnly", `spec.observeOnly is true, so nothing is applied${detail}${pending}`);
}

const TARGET_UNAVAILABLE: ReadonlySet<string> = new Set(["ClusterNotFound", "ClusterUnreachable", "NotGranted"]);

/**
 * Stores the Render in `status.next` and lists its objects in the inventory. This continues after `spec.observeOnly` is
 * switched off, until the takeover starts. Returns the outcome to report.
 */
export async function reconcileObservation(
  ctx: ReconcileContext,
  builder: StatusBuilder,
  outcome: Outcome,
): Promise<Outcome> {
  const { release, status } = ctx, { blocked } = outcome;
  if (!status.observedSince || !blocked || TARGET_UNAVAILABLE.has(blocked.reason)) return outcome;
  const result = release.spec.desiredState === "Retired"
    ? blocked
    : await catchTargetErrors(release, () => observe(ctx, builder)).catch((error) => {
      if (!(error instanceof ArtifactPendingError)) throw error;
      const { reason, message } = awaitArtifact(release, error);
      return new Blocked(reason, message, error.retryMs);
    });
  recordSyncHandled(builder);
  if (blocked.reason === "ObserveOnly" && release.spec.observeOnly) return { ...outcome, blocked: result };
  return { ...outcome, requeueAfter: earliestRequeue(outcome.requeueAfter, result.requeueAfter) };
}

async function observe(ctx: ReconcileContext, builder: StatusBuilder): Promise<Blocked> {
  const { release, status, now, writer } = ctx;
  const candidate = await preferredCandidate(ctx, isSyncRequested(release, status));
  const rendered = candidate instanceof Blocked ? candidate : await candidate.load();
  if (rendered instanceof Blocked) return rendered;
  const overridden = applyOverrides(rendered.objects, release, now);
  if (overridden instanceof Blocked) return overridden;
  const target = await getTarget(ctx), { objects } = overridden, { renderRef, revision } = rendered;
  const items = await checkGrantedObjects(objects, release, target) ?? await resolveItems(
    selectManagedObjects(objects),
    release,
    target,
    objects.filter(isPrerequisite),
    monitoredEntries(ctx.inventory()),
  );
  if (items instanceof Blocked) return items;
  // Objects that the Release applied earlier stay in the inventory, so that they are tracked when it continues.
  const entries = (await loadOrRecoverEntries({ ...ctx, target })).map(toMembershipEntry);
  const observed = items.map((item) => ({ ...item, renderRef }));
  builder.status.next = await replaceNext(
    ctx,
    rendered,
    () => membershipWriter.run({ writer, release, inventory: ctx.inventory(), entries, observed }),
  );
  if (rendered.digest !== undefined) builder.status.attemptedRevision = revision;
  return blockWhileObserving(release, `; comparing ${formatCount(items.length, "object")} of ${revision}`);
}
