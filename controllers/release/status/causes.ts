/**
 * Determines the causes that `status.history` lists for an apply, such as a new revision or a user's request. They
 * follow from the apply plan and from the changes of the Release that the API server has recorded.
 *
 * @module
 */
import { type Cause, type Change, readChanges, type Trigger } from "../../../shared/api/history/mod.ts";
import { type ReleaseStatus, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import {
  activePin,
  describeImages,
  findChangedImages,
  getRollbackReason,
  hasExpired,
  haveSameRevisions,
  isRollbackPin,
  needsSync,
} from "../../../shared/api/state/mod.ts";
import {
  type DesiredState,
  isRollbackTarget,
  overridesDigest,
  settingsDigest,
} from "../../../shared/release/desired/mod.ts";
import type { StatusBuilder } from "./builder.ts";

const SPEC: readonly Trigger[] = ["Creation", "ReleaseSet", "SpecChange"];
const OVERRIDES: readonly Trigger[] = ["Mutation", "MutationRemoval", "Suspend", "Resume"];
/** The requests that also take effect on the active Render while a newer one is blocked. */
const IN_PLACE: readonly Trigger[] = [...OVERRIDES, "Restart", "Sync", "PruneConfirmation"];

/** The changes that the history lists only if they cause something. */
const UNLISTED: readonly Trigger[] = [...SPEC, "Pause", "Retire"];

/** Returns the selected changes that have not been acted on, newest first, and marks them as handled. */
export function takeChanges({ release, status }: StatusBuilder, isSelected: (change: Change) => boolean): Change[] {
  const changes = readChanges(release);
  const isHandled = ({ id }: Change): boolean => status.handledChanges?.includes(id) ?? false;
  const taken = changes.filter((change) => !isHandled(change) && isSelected(change));
  if (taken.length > 0) status.handledChanges = [...changes.filter(isHandled), ...taken].map(({ id }) => id);
  return taken.reverse();
}

/**
 * Returns the causes of an apply, the main one first. There are none if it only continues or repeats an earlier apply.
 * @param before the status before the apply's start was recorded
 */
export function takeCauses(
  builder: StatusBuilder,
  before: ReleaseStatus,
  desired: DesiredState,
  hasDrift: boolean,
): Cause[] {
  const { release, syncRequest } = builder;
  const { plan, isFallback } = desired;
  const awaitsFetch = syncRequest !== release.metadata.annotations?.[SYNC_REQUESTED_AT];
  const pending = takeChanges(
    builder,
    ({ trigger }) =>
      !(trigger === "Sync" && awaitsFetch) &&
      (!isFallback || IN_PLACE.includes(trigger) || trigger === "Unpause" && plan.rollout === "Retry"),
  );
  // List repeated edits of the Release as one cause, because one apply deploys all of them. For example, a parent
  // Release can update a Release with `spec.observeOnly` many times before that Release first applies anything.
  const causes = selectCauses(builder, before, desired, pending, hasDrift).filter((cause, index, all) =>
    !all.slice(0, index).some((other) => repeatsEdit(cause, other))
  );
  // A user's reason is recorded even if the request changes nothing.
  const explained = pending.filter(({ trigger, reason }) =>
    reason && !UNLISTED.includes(trigger) && !causes.some((cause) => cause.reason === reason)
  );
  return [...causes, ...explained.reverse()];
}

function repeatsEdit({ trigger, by, reason }: Cause, other: Cause): boolean {
  return SPEC.includes(trigger) && trigger === other.trigger && by === other.by && (!reason || reason === other.reason);
}

/** @param pending the changes that this apply acts on, newest first */
function selectCauses(
  builder: StatusBuilder,
  before: ReleaseStatus,
  desired: DesiredState,
  pending: readonly Change[],
  hasDrift: boolean,
): Cause[] {
  const { release, wallTime } = builder;
  const { plan } = desired;
  const select = (...triggers: Trigger[]): Change[] => pending.filter(({ trigger }) => triggers.includes(trigger));

  const hasNewOverrides = (before.appliedOverrides ?? "none") !== overridesDigest(release, wallTime);
  const overrides = hasNewOverrides ? [...select(...OVERRIDES), ...findExpiredMutations(builder, before)] : [];
  if (hasNewOverrides && overrides.length === 0 && before.history) overrides.push({ trigger: "SpecChange" });
  const actions = select("Restart", "PruneConfirmation");
  if (plan.rollout === "Start") {
    const requests = [...select("Unpause"), ...select("Unpin"), ...select(...SPEC)]
      // If the Release has had `spec.observeOnly` until now, its creation is not the cause of this rollout.
      .filter(({ trigger }) => trigger !== "Creation" || !before.observedSince);
    const main = findStartCause(builder, before, desired, [...requests, ...select("Resume")], select("Sync")[0]);
    return [...new Set([main, ...requests, ...overrides, ...actions])];
  }
  if (plan.rollout && plan.rollout !== "Reevaluate") {
    const requests = [...overrides, ...select("Resume", "Unpause", "Rollback", "Pin", "Unpin", "Sync", ...SPEC)];
    // No recorded request explains this rollout, so infer the cause. That happens when the Cluster was unpaused, when
    // the Release was restored from a backup, or when an earlier version of Convoy accepted the request.
    if (requests.length === 0 && before.interruptedBy !== "Remediation") {
      requests.push({ trigger: plan.rollout === "Resume" ? "Resume" : before.interruptedBy ? "Unpause" : "Sync" });
    }
    return [...new Set([...requests, ...actions])];
  }
  const hasNewSettings = (before.appliedSettings ?? settingsDigest(release)) !== settingsDigest(release);
  return [...overrides, ...actions, ...hasNewSettings ? select(...SPEC) : [], ...hasDrift ? select("Sync") : []];
}

function findExpiredMutations({ release, wallTime }: StatusBuilder, before: ReleaseStatus): Cause[] {
  const expired = (release.spec.mutations ?? []).filter((mutation) =>
    hasExpired(release, mutation, wallTime) && before.mutations?.some(({ name }) => name === mutation.name)
  );
  const detail = `mutation ${expired.map(({ name }) => name).join(", ")}`;
  return expired.length > 0 ? [{ trigger: "Expiry", detail }] : [];
}

/**
 * Returns the main cause of a new rollout. Several can apply together, so they are checked in order of precedence. A
 * new revision or a change of the inputs is the cause only if nothing more specific explains the rollout.
 */
function findStartCause(
  { release, wallTime }: StatusBuilder,
  before: ReleaseStatus,
  { rendered, cluster }: DesiredState,
  requests: readonly Cause[],
  sync: Cause | undefined,
): Cause {
  const { spec, status: stored } = release;
  const last = before.history?.at(-1);
  const pin = activePin(release, wallTime);
  if (cluster.change === "Replaced") return { trigger: "ClusterReplacement" };
  if (pin) {
    if (!isRollbackPin(spec)) return { trigger: "Pin", by: pin.by, reason: pin.reason };
    return { trigger: "Rollback", by: pin.by, reason: getRollbackReason(pin) };
  }
  if (isRollbackTarget(before, rendered)) return { trigger: "Remediation" };
  if (
    needsSync({ ...release, status: before }, rendered.renderRef) &&
    (before.approval?.revision ?? before.approval?.renderRef)
  ) {
    // Search the handled changes too, because another gate can hold an approved Render back after its sync was handled.
    return { ...readChanges(release).findLast(({ trigger }) => trigger === "Sync"), trigger: "Approval" };
  }
  if (requests[0]) return requests[0];
  const wasHeld = stored?.pin ||
    stored?.next && Date.parse(spec.pin?.expiresAt ?? "") > Date.parse(last?.startedAt ?? "");
  if (spec.pin && wasHeld) return { trigger: "Expiry", detail: "pin" };
  if (sync) return sync;
  if ([last, before.source].some((one) => haveSameRevisions(one, rendered))) return { trigger: "InputChange" };
  const detail = describeImages(findChangedImages(last?.images, rendered.images));
  return { trigger: "NewRevision", ...detail && { detail } };
}
