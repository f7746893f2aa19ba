/** Holds changes back while the Cluster is frozen. See docs/reference/freezes.md. @module */
import {
  activeRender,
  findSetReturn,
  getRestoreState,
  isRenderName,
  matchesRevision,
  RELEASE_SET,
  type ReleaseSpec,
  type ReleaseStatus,
  SYNC_REQUESTED_AT,
} from "../../api/mod.ts";
import { activePin, describeFreeze, haveSameRevisions, nameRender, type Revisions } from "../../api/state/mod.ts";
import { managedEntries, recordedHooks } from "../../status/inventory/mod.ts";
import {
  Blocked,
  isActionRunning,
  isFrozen,
  isRolloutSucceeded,
  isSyncRequested,
  rolloutStatus,
} from "../common/mod.ts";
import type { Uses } from "../context.ts";
import {
  findPinnedRender,
  isRollbackTarget,
  overridesDigest,
  type PendingRollout,
  settingsDigest,
} from "../desired/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { isNamedBy } from "../render/source.ts";

type FreezeContext = Uses<"release" | "status" | "wallTime">;

/**
 * Returns `Blocked` if the Cluster is frozen and the plan makes a change that no override covers. Drift correction and
 * a rollout that was already running may continue during a freeze.
 */
export function checkFreeze(ctx: FreezeContext, desired: PendingRollout): Blocked | undefined {
  if (!ctx.status.freeze || isCovered(ctx.status, desired.rendered)) return undefined;
  const change = describeChange(ctx, desired);
  return change ? block(ctx, change) : undefined;
}

/** Returns `Blocked` for a retirement or a deletion that has something to delete, even if it has already started. */
export function checkFrozenUninstall(ctx: FreezeContext & Uses<"inventory">): Blocked | undefined {
  const { status } = ctx;
  if (!isFrozen(status)) return undefined;
  const inventory = ctx.inventory();
  const isRemoved = inventory && managedEntries(inventory).length + recordedHooks(inventory).length === 0 &&
    status.renderRef === undefined;
  return isRemoved || (!inventory && !activeRender(status)) ? undefined : block(ctx, "The uninstall");
}

function isCovered(status: ReleaseStatus, rendered: PendingRollout["rendered"]): boolean {
  const { renderRef, digest } = rendered;
  if (isFrozen(status)) return false;
  const override = status.freeze!.override!;
  return renderRef === activeRender(status)?.renderRef || renderRef === override.renderRef ||
    (digest !== undefined && haveSameRevisions(override, rendered));
}

/** Names what the plan would change. Returns undefined if it only maintains or finishes what was started before. */
function describeChange(
  { release, status, wallTime }: FreezeContext,
  { plan, rendered, cluster }: PendingRollout,
): string | undefined {
  const { continuesRollout, at = "" } = status.freeze!;
  const isRemediation = continuesRollout && cluster.change !== "Replaced" &&
    (plan.rollout === "Start" ? isRollbackTarget(status, rendered) : status.interruptedBy === "Remediation");
  if (plan.rollout === "Start" && !isRemediation) return `The rollout of ${rendered.revision}`;
  if (status.appliedOverrides !== overridesDigest(release, wallTime)) {
    return "A change of spec.mutations or spec.desiredState";
  }
  if (plan.scope !== "Drifted" && (status.appliedSettings ?? settingsDigest(release)) !== settingsDigest(release)) {
    return "A change of the spec";
  }
  const isUnfinished = plan.scope !== "Drifted" && !isRolloutSucceeded(status) && !continuesRollout;
  if ((plan.rollout && !isRemediation) || isUnfinished) {
    return `The rest of the rollout of ${nameRender({ release, status }, rendered)}`;
  }
  const { action, requestedAt = "" } = status.lifecycle ?? {};
  const isNewRestart = action === "Restart" && isActionRunning(status) && Date.parse(requestedAt) > Date.parse(at);
  return isNewRestart ? "The restart" : undefined;
}

function block({ release, status }: FreezeContext, change: string): Blocked {
  return new Blocked("Frozen", `${change} waits: ${describeFreeze(release.spec.cluster.name, status.freeze!)}`);
}

type Coverage = NonNullable<NonNullable<ReleaseStatus["freeze"]>["override"]>;
type HistoryEntry = NonNullable<ReleaseStatus["history"]>[number];
type OverrideRecord = NonNullable<HistoryEntry["freezeOverrides"]>[number];
type FreezeInputs = Uses<"release" | "wallTime" | "syncRequest">;
type FindSource = () => Revisions | Blocked;

/** Returns the value for `status.freeze`: the Cluster's freeze, with what may continue and what an override covers. */
export function bindFreeze(
  inputs: FreezeInputs,
  active: ReleaseStatus["freeze"],
  findSource: FindSource,
): ReleaseStatus["freeze"] {
  if (!active) return undefined;
  const { override: _bound, ...freeze } = active;
  const { release, release: { status = {} } } = inputs;
  const isKnown = status.freeze !== undefined && status.freeze.at === freeze.at;
  const continuesRollout = isKnown ? status.freeze!.continuesRollout : isRolloutRunning(status);
  const isForEarlierFreeze = Date.parse(release.spec.freezeOverride?.at ?? "") < Date.parse(freeze.at ?? "");
  const override = isForEarlierFreeze ? undefined : bindOverride(inputs, findSource);
  return { ...freeze, ...continuesRollout && { continuesRollout }, ...override && { override } };
}

function isRolloutRunning(status: ReleaseStatus): boolean {
  const { history, remediation, interruptedBy } = status;
  if (interruptedBy) return interruptedBy === "Remediation";
  const isScheduled = (remediation?.nextRetryAt ?? remediation?.rollbackAt) !== undefined;
  return isScheduled || (Boolean(history?.length) && rolloutStatus(status) === "Unknown");
}

/**
 * Determines what `spec.freezeOverride` covers. A new override is bound to the revision or Render that the Release
 * would deploy once the fetch that was requested with it has finished. A result with only `generation` covers nothing.
 */
function bindOverride(inputs: FreezeInputs, findSource: FindSource): Coverage | undefined {
  const { release: { metadata: { generation, annotations }, spec, status }, syncRequest } = inputs;
  if (!generation || spec.freezeOverride?.generation !== generation) return undefined;
  const request = annotations?.[SYNC_REQUESTED_AT];
  const stored = status?.freeze?.override;
  // A later sync request ends the override.
  if (stored?.generation === generation) return stored.request === request ? stored : { generation };
  // The history lists this override, so it was bound before and must not be bound to a newer revision. The stored
  // binding is lost when the Release temporarily has no access to its Cluster.
  const record = describeOverride(spec.freezeOverride);
  if (status?.history?.some((entry) => isRecorded(entry, record))) return { generation };
  const target = request === syncRequest ? selectTarget(inputs, findSource) : undefined;
  return target && { generation, ...request && { request }, ...target };
}

/** Returns the revision or Render that a new override covers, or undefined while the source may still deliver it. */
function selectTarget(
  { release, wallTime, syncRequest }: FreezeInputs,
  findSource: FindSource,
): Omit<Coverage, "generation"> | undefined {
  const { metadata, spec, status = {} } = release;
  const expected = spec.freezeOverride!.revision;
  const onlyActive = { renderRef: activeRender(status)?.renderRef ?? "" };
  if (expected && isRenderName(expected)) return { renderRef: expected };
  if (metadata.deletionTimestamp || spec.desiredState === "Retired") return onlyActive;
  const pin = activePin(release, wallTime);
  if (pin) {
    const row = findPinnedRender(pin, status);
    const isExpected = !(row instanceof Blocked) && (!expected || matchesRevision(row.revision, expected));
    return isExpected ? { renderRef: row.renderRef } : onlyActive;
  }
  const selected = findSetReturn(release);
  if (selected) {
    return !expected || matchesRevision(selected.revision, expected) ? { renderRef: selected.renderRef } : onlyActive;
  }
  const found = findSource();
  // If the revision is not available, keep waiting only if the override or a ReleaseSet names it, because no other
  // commit can then take its place. With a sync, the fetch has already finished, so there is nothing to wait for.
  const isNamed = expected !== undefined || metadata.labels?.[RELEASE_SET] !== undefined;
  const unavailable = isNamed && !isSyncRequested({ status, syncRequest }) ? undefined : onlyActive;
  if (found instanceof Blocked) return found.reason === "Progressing" ? undefined : unavailable;
  if (expected && !isNamedBy(found, expected, release)) return unavailable;
  // An override that was restored from a backup and names no revision was meant for the one that was newest at the
  // time. It must not cover the current one.
  if (!expected && getRestoreState(release)) return onlyActive;
  return found;
}

export function describeOverride({ id, reason, by, at }: NonNullable<ReleaseSpec["freezeOverride"]>): OverrideRecord {
  return { id, reason, ...by && { by }, ...at && { at } };
}

export function isRecorded({ freezeOverrides = [] }: HistoryEntry, record: OverrideRecord): boolean {
  return freezeOverrides.some((other) => equalJson(other, record));
}
