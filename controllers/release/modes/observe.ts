/**
 * Mode Observe: stores the Render in `status.next` and lists its objects for the drift and health loops, without
 * applying them. See docs/migration/observe-and-switch.md.
 *
 * The Render is recorded only in `status.next`, and its inventory entries have `observedRenderRef` instead of
 * `renderRef`. No other step can therefore mistake these objects for applied ones, or prune them.
 * `status.observedSince` stays set until the takeover, which is the first rollout after `spec.observeOnly` is removed.
 *
 * @module
 */
import { activeRender, clusterKey, type Release, type ReleaseStatus } from "../../../shared/api/mod.ts";
import {
  getFailureStage,
  isObservedApplication,
  pickRevisions,
  readReleaseState,
  reasonHas,
  SECRET_UNREADABLE,
} from "../../../shared/api/state/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { ArtifactPendingError } from "../../../shared/render/artifact/mod.ts";
import { isPrerequisite, selectManagedObjects } from "../../../shared/render/pipeline/mod.ts";
import { membershipWriter, monitoredEntries, toMembershipEntry } from "../../../shared/status/inventory/mod.ts";
import { formatCount } from "../../../shared/base/format/mod.ts";
import {
  Blocked,
  catchTargetErrors,
  explainUnreadableSecret,
  getTarget,
  isSyncRequested,
  POLL_MS,
} from "../../../shared/release/common/mod.ts";
import { computeRenderWarnings } from "../desired/ineffective_settings.ts";
import type { ReconcileContext } from "../context.ts";
import { preferredCandidate } from "../desired/candidates.ts";
import { applyOverridesOrBlock, resolveItems } from "../../../shared/release/desired/mod.ts";
import { awaitArtifact } from "../desired/select_render.ts";
import { ParentPending } from "../desired/parent.ts";
import { currentArtifact, getRevisions } from "../../../shared/release/render/source.ts";
import type { Mode } from "./mode.ts";
import { replaceNext } from "../next_render.ts";
import { checkPreconditions } from "../preconditions.ts";
import { loadOrRecoverEntries } from "../prune/remove_all.ts";
import { listChangedValues } from "../records/changed_values.ts";
import type { Outcome } from "../status/outcome.ts";
import { RENDER_GATES } from "../../../shared/release/gates/gates.ts";
import type { RenderContext } from "../../../shared/release/context.ts";

type Observed = Pick<RenderContext, "target" | "rendered" | "objects"> & { source: ReleaseStatus["source"] };

export const observeMode: Mode<Observed> = {
  async select(ctx) {
    const { error } = ctx.release.spec.convertedFrom ?? {};
    // The Cluster and the source of a placeholder need not exist.
    const cluster = error === undefined ? await checkPreconditions(ctx) : new Blocked("RenderFailed", error);
    const found = currentArtifact(ctx);
    const subject = cluster instanceof Blocked ? cluster : excuseUnreadableSecret(ctx, await selectObserved(ctx));
    const hasFailed = subject instanceof Blocked && getFailureStage(subject.reason) === "Render";
    if (!hasFailed || found instanceof Blocked || !isObservedApplication(ctx.release)) return { subject };
    return { subject, attempt: { attempted: getRevisions(found) } };
  },

  findHold: RENDER_GATES.Grant,

  async act(ctx, { subject, blocked }) {
    if (subject) return await observe(ctx, subject);
    // A paused Release keeps observing.
    if (blocked!.reason === "Suspended") return await continueObservation(ctx, blocked!);
    return { blocked, isSyncHandled: !reasonHas(blocked!.reason, "targetUnavailable") };
  },
};

/**
 * Updates the observed Render and its inventory entries, but reports `blocked` in `Applied`. It is used while an
 * observing Release is paused, and while its takeover is blocked.
 */
export async function continueObservation(ctx: ReconcileContext, blocked: Blocked): Promise<Outcome> {
  if (reasonHas(blocked.reason, "targetUnavailable")) return { blocked };
  const subject = await catchTargetErrors(ctx.release, async () => {
    const selected = await selectObserved(ctx);
    return selected instanceof Blocked ? selected : await observeMode.findHold(ctx, selected) ?? selected;
  });
  const outcome = subject instanceof Blocked ? { blocked: subject } : await observe(ctx, subject);
  // Tell the other Releases on the cluster that this one has rendered the revision. One of them may wait for that
  // before it prunes, while this Release's takeover waits for it.
  if (!(subject instanceof Blocked) && outcome.next) {
    const { digest, revision } = subject.rendered;
    ctx.peers.recordRender(keyOf(ctx.release), {
      generation: ctx.release.metadata.generation,
      digest,
      revision,
      renderRef: activeRender(ctx.status)?.renderRef ?? "",
      next: { renderRef: outcome.next.renderRef, reason: blocked.reason },
    });
  }
  return { ...outcome, blocked, isSyncHandled: true, requeueAfter: outcome.blocked?.requeueAfter };
}

/**
 * Reports "Not compared" instead of a failure if the render failed because a read-only Cluster denies access to a
 * Secret. The user has chosen to withhold Secrets, so the application itself has not failed.
 */
function excuseUnreadableSecret(
  { release, clusters }: ReconcileContext,
  subject: Observed | Blocked,
): Observed | Blocked {
  const cause = subject instanceof Blocked && subject.reason === "RenderFailed" &&
    explainUnreadableSecret(clusters.get(clusterKey(release)), subject.message);
  return cause ? new Blocked(SECRET_UNREADABLE, `Not compared: ${cause}`, POLL_MS) : subject;
}

async function selectObserved(ctx: ReconcileContext): Promise<Observed | Blocked> {
  const { release, wallTime } = ctx;
  if (release.spec.desiredState === "Retired") return describeObservation(release);
  try {
    const candidate = await preferredCandidate(ctx, isSyncRequested(ctx));
    const applied = readReleaseState(release).conditions.Applied.current;
    // Every commit causes this brief wait, which would cost each Release two status writes.
    if (candidate instanceof ParentPending && applied?.reason === "ObserveOnly") {
      return new Blocked(applied.reason, applied.message, candidate.requeueAfter);
    }
    if (candidate instanceof Blocked) return candidate;
    const rendered = await candidate.load();
    if (rendered instanceof Blocked) return rendered;
    const overridden = applyOverridesOrBlock(rendered.objects, release, wallTime);
    if (overridden instanceof Blocked) return overridden;
    return { target: await getTarget(ctx), rendered, objects: overridden.objects, source: candidate.source };
  } catch (error) {
    if (!(error instanceof ArtifactPendingError)) throw error;
    const { reason, message } = awaitArtifact(release, error);
    return new Blocked(reason, message, error.retryMs);
  }
}

async function observe(ctx: ReconcileContext, { target, rendered, objects, source }: Observed): Promise<Outcome> {
  const { release, writer } = ctx;
  const { renderRef, revision, digest } = rendered;
  const notes = computeRenderWarnings(ctx, { rendered, objects });
  const result = await catchTargetErrors(release, async (): Promise<Outcome | Blocked> => {
    const items = await resolveItems(
      selectManagedObjects(objects),
      release,
      target,
      objects.filter(isPrerequisite),
      monitoredEntries(ctx.inventory()),
      rendered.mask,
    );
    if (items instanceof Blocked) return items;
    // Objects that the Release applied earlier stay in the inventory, so that they are tracked when it continues.
    const entries = (await loadOrRecoverEntries({ ...ctx, target })).map(toMembershipEntry);
    const observed = items.map((item) => ({ ...item, renderRef }));
    const changedValues = await listChangedValues(ctx, { target, rendered }, items);
    const next = await replaceNext(
      ctx,
      rendered,
      () => membershipWriter.run({ writer, release, inventory: ctx.inventory(), entries, observed }),
    );
    const blocked = describeObservation(release, `; comparing ${formatCount(items.length, "object")} of ${revision}`);
    if (digest === undefined) return { blocked, next, notes };
    const sourceRender = { ...pickRevisions(rendered), renderRef };
    const inputs = source?.reads && { generation: release.metadata.generation!, digest, reads: source.reads };
    return {
      blocked,
      next: inputs ? { ...next!, observed: inputs } : next,
      notes,
      attempted: pickRevisions(rendered),
      sourceRender,
      changedValues,
    };
  });
  return { ...result instanceof Blocked ? { blocked: result } : result, isSyncHandled: true };
}

/**
 * Returns the message of an observing Release. It mentions a `spec.desiredState` other than Running, because that state
 * takes effect as soon as `spec.observeOnly` is removed.
 */
function describeObservation({ spec: { desiredState = "Running" } }: Release, detail = ""): Blocked {
  const pending = desiredState === "Running"
    ? ""
    : `; spec.desiredState ${desiredState} takes effect when spec.observeOnly is removed, unless you first set spec.desiredState to Running`;
  return new Blocked("ObserveOnly", `spec.observeOnly is true, so nothing is applied${detail}${pending}`);
}
