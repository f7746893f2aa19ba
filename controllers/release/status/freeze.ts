/** Maintains `status.freeze`, which includes what an override covers. See docs/reference/freezes.md. @module */
import {
  activeRender,
  clusterKey,
  getClusterAccess,
  getRestoreState,
  isHubOnly,
  isRenderName,
  matchesRevision,
  RELEASE_SET,
  type ReleaseSpec,
  type ReleaseStatus,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import { activePin, haveSameRevisions, readFreeze, reasonHas } from "../../../shared/api/state/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { Blocked } from "../../../shared/release/common/blocked.ts";
import { isFrozen, isSyncRequested, rolloutStatus } from "../../../shared/release/common/queries.ts";
import type { Uses } from "../context.ts";
import { findPinnedRender } from "../desired/pin.ts";
import { type FoundSource, getRevisions, isNamedBy } from "../../../shared/release/render/source.ts";
import type { StatusBuilder } from "./builder.ts";
import type { Outcome } from "./outcome.ts";

type Coverage = NonNullable<NonNullable<ReleaseStatus["freeze"]>["override"]>;
type HistoryEntry = NonNullable<ReleaseStatus["history"]>[number];
type OverrideRecord = NonNullable<HistoryEntry["freezeOverrides"]>[number];
type FreezeInputs = Uses<"release" | "clusters" | "listGrants" | "wallTime" | "syncRequest">;
type FindSource = () => FoundSource | Blocked;

const MAX_RECORDED = 5;

/**
 * Returns the value for `status.freeze`. Returns undefined if the Release has no access to the Cluster, so that its
 * status does not disclose the freeze.
 */
export function computeFreeze(inputs: FreezeInputs, findSource: FindSource): ReleaseStatus["freeze"] {
  const { release, clusters, listGrants, wallTime } = inputs;
  const { status = {} } = release;
  const cluster = isHubOnly(release) ? undefined : clusters.get(clusterKey(release));
  const freeze = readFreeze(cluster, wallTime);
  if (!freeze || getClusterAccess(listGrants, release, cluster).denied) return undefined;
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
  return getRevisions(found);
}

/**
 * Narrows an override to the Render of its revision once that is known, and lists the override in the history.
 * @param hasOpenedRollout whether this reconcile has started a rollout
 */
export function recordFreeze({ release, status }: StatusBuilder, outcome: Outcome, hasOpenedRollout: boolean): void {
  if (status.freeze && hasOpenedRollout) status.freeze = { ...status.freeze, continuesRollout: true };
  const { freeze, history = [] } = status;
  if (!freeze?.override || isFrozen(status)) return;
  const { blocked, sourceRender, started, retirement } = outcome;
  const { revision, valuesRevision: _values, images: _images, ...rest } = freeze.override;
  if (revision !== undefined && (sourceRender || reasonHas(blocked?.reason, "endsApproval"))) {
    const isCovered = sourceRender && haveSameRevisions(freeze.override, sourceRender);
    const renderRef = (isCovered ? sourceRender : activeRender(status))?.renderRef ?? "";
    status.freeze = { ...freeze, override: { ...rest, renderRef } };
  }
  const last = history.at(-1);
  if (!last || !(started || retirement)) return;
  const record = describeOverride(release.spec.freezeOverride!);
  if (isRecorded(last, record)) return;
  const freezeOverrides = [...last.freezeOverrides ?? [], record].slice(-MAX_RECORDED);
  status.history = history.with(-1, { ...last, freezeOverrides });
}

function describeOverride({ id, reason, by, at }: NonNullable<ReleaseSpec["freezeOverride"]>): OverrideRecord {
  return { id, reason, ...by && { by }, ...at && { at } };
}

function isRecorded({ freezeOverrides = [] }: HistoryEntry, record: OverrideRecord): boolean {
  return freezeOverrides.some((other) => equalJson(other, record));
}
