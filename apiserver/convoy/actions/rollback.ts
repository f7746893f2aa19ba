/** Checks and records a request to roll back a Release. The subresources `lifecycle` and `pin` both use it. @module */
import {
  activeRender,
  listRollbackRenders,
  MIN_HASH_LENGTH,
  parseCommit,
  type Release,
  type RenderRow,
  rollbackRender,
  shortenRevisions,
} from "../../../shared/api/mod.ts";
import {
  activePin,
  explainRefusedAction,
  findRollbackOrigin,
  getRollbackReason,
  isRollbackPin,
  readReleaseState,
  UNRENDERED,
} from "../../../shared/api/state/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { failure, type StatusError } from "../../../shared/kube/client/mod.ts";
import type { ActionContext } from "../../generic/mod.ts";
import { invalidRequest } from "./body.ts";

export interface RollbackRequest {
  /**
   * The target of the rollback. It must be in `status.renders`. The default is the last Render that succeeded before
   * the current one.
   */
  to?: { renderRef: string | undefined; revision: string | undefined };
  /** An optional precondition. It must name the pinned Render, or the running Render if there is no pin. */
  from: string | undefined;
  /** An optional precondition. It must name the Render that the rollback will deploy. */
  expected?: string | undefined;
  id?: string | undefined;
  reason: string | undefined;
  expiresAt?: string | undefined;
}

/**
 * The length to which messages shorten the name of a Render: `sha256-` and 12 hex digits. The CLI accepts this form.
 */
const SHORT_NAME_LENGTH = 19;

/**
 * Requests a rollback by setting the Release's `spec.pin` and `spec.lifecycle`.
 * @throws StatusError 409 or 422 if the Release cannot return to the target
 */
export function requestRollback(release: Release, request: RollbackRequest, { user, now }: ActionContext): void {
  const { to, from, expected, id = crypto.randomUUID(), reason, expiresAt } = request;
  if (release.spec.observeOnly) throw refuse(release, explainRefusedAction(release, true));
  if (from !== undefined && from !== findRollbackOrigin(release, now)?.renderRef) {
    throw refuse(release, `it has changed since the preview. ${describeCurrent(release, now)}`);
  }
  const { renderRef } = to ? findNamedTarget(release, to, now) : findPreviousTarget(release, now);
  if (expected !== undefined && expected !== renderRef) {
    throw refuse(release, `it would use the Render ${renderRef}, not ${expected}. ${describeCurrent(release, now)}`);
  }
  const author = { by: user.name, at: rfc3339(now) };
  release.spec.pin = {
    renderRef,
    rollback: true,
    reason: reason ?? "Rollback",
    ...expiresAt && { expiresAt },
    ...author,
  };
  release.spec.lifecycle = { action: "Rollback", id, ...reason && { reason }, ...author };
}

/** Whether the Release's last rollout has succeeded, and the Release is healthy, not pinned and not rolled back. */
export function isWell(release: Release, now: number): boolean {
  const { spec, status } = release;
  const { stored, freshness } = readReleaseState(release).conditions.Healthy;
  // Count a parent Release (one that applies other Releases) as healthy while it is `Progressing`. When a parent cannot
  // render a commit, its children wait for that commit. The parent then reports `Progressing`, although the running
  // version has no problem.
  const isHealthy = stored?.status === "True" || (spec.hub !== undefined && stored?.reason === "Progressing");
  return isHealthy && freshness !== "OtherRender" && status?.history?.at(-1)?.result === "Succeeded" &&
    !status.remediation?.rollback && !activePin(release, now);
}

/**
 * Refuses to roll back a Release whose running version has no problem. Call it only for a request without a target,
 * when the newest change has not reached the cluster. The user wants to undo that change, but the rollback would undo
 * the good version that is still running.
 * @param cause says why the newest change has not reached the cluster, for the error message
 * @throws StatusError 409 if {@link isWell} returns true
 */
export function requireFault(release: Release, cause: string, now: number): void {
  if (!isWell(release, now)) return;
  const target = rollbackRender(release.status);
  const advice = target ? `. To go further back, run "${formatCommand(release, "rollback", target)}"` : "";
  const running = describeRender(release, activeRender(release.status)!);
  const state = release.spec.hub ? "has succeeded" : "has succeeded and is healthy";
  throw refuse(release, `${cause}. It still runs ${running}, which ${state}${advice}`);
}

function findPreviousTarget(release: Release, now: number): RenderRow {
  const { metadata: { name }, status } = release;
  const { reason = "" } = readReleaseState(release).conditions.Applied.stored ?? {};
  if (UNRENDERED.includes(reason)) {
    requireFault(release, `its newest revision could not be fetched or rendered (${reason})`, now);
  }
  const target = rollbackRender(status);
  if (target) return target;
  const message = `Invalid value: "Rollback": no earlier successful Render is retained; pin one of status.renders`;
  throw invalidRequest(name, [{ field: "action", type: "FieldValueInvalid", message }]);
}

function findNamedTarget(release: Release, to: NonNullable<RollbackRequest["to"]>, now: number): RenderRow {
  const { status = {} } = release;
  const isNamed = (row: RenderRow): boolean => row.renderRef === to.renderRef || row.revision === to.revision;
  const named = status.renders!.findLast(isNamed)!;
  // One revision can have several Renders, for example with different values. If the request names the running
  // revision, accept only the running Render. Otherwise, each repeat of the request would go back one more Render.
  const target = listRollbackRenders(status)
    .findLast((row) => named === activeRender(status) ? row === named : isNamed(row));
  if (target) return target;
  const hasSucceeded = status.history?.some((row) => row.renderRef === named.renderRef && row.result === "Succeeded");
  const cause = hasSucceeded
    ? `is not earlier than the running version. ${describeCurrent(release, now)}`
    : "has never succeeded on its cluster";
  throw refuse(
    release,
    `${describeRender(release, named)} ${cause}. To deploy or hold it anyway, run "${
      formatCommand(release, "pin", named)
    }"`,
  );
}

/** Returns a sentence that says who or what selected the current version: a pin, a rollback or a rollout. */
function describeCurrent(release: Release, now: number): string {
  const current = findRollbackOrigin(release, now);
  if (!current) return "It runs no version";
  const version = describeRender(release, current);
  const pin = activePin(release, now);
  if (pin) {
    const reason = getRollbackReason(pin) ? ` (${pin.reason})` : "";
    const action = isRollbackPin(release.spec) ? "rolled it back" : "pinned it";
    return `${pin.by ?? "A user"} has ${action} to ${version}${pin.at ? ` at ${pin.at}` : ""}${reason}`;
  }
  const { trigger, by, startedAt } = release.status!.history?.at(-1) ?? {};
  return `The rollout of ${version} started at ${startedAt}${trigger ? ` (${trigger}${by ? ` by ${by}` : ""})` : ""}`;
}

function hasUniqueRevision({ status }: Release, row: RenderRow): boolean {
  return status!.renders!.every((other) => other === row || other.revision !== row.revision);
}

function describeRender(release: Release, row: RenderRow): string {
  const { changedBy = row } = release.status!.history?.findLast(({ renderRef }) => renderRef === row.renderRef) ?? {};
  const name = hasUniqueRevision(release, row) ? "" : ` (Render ${row.renderRef.slice(0, SHORT_NAME_LENGTH)})`;
  return shortenRevisions(changedBy.revision) + name;
}

function formatCommand(release: Release, verb: string, row: RenderRow): string {
  const { name, namespace = "default" } = release.metadata;
  const revision = hasUniqueRevision(release, row)
    ? parseCommit(row.revision)?.slice(0, MIN_HASH_LENGTH) ?? row.revision.split("@")[0]
    : row.renderRef.slice(0, SHORT_NAME_LENGTH);
  return `convoy ${verb} ${name} --revision ${revision}${namespace === "default" ? "" : ` -n ${namespace}`}`;
}

function refuse({ metadata: { name } }: Release, cause: string): StatusError {
  return failure(409, "Conflict", `Cannot roll back Release "${name}": ${cause}`, { name });
}
