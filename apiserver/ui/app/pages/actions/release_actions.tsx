/** The actions on a Release, and their previews. @module */
import type { JSX } from "preact";
import { CommitList } from "../common/commit_list.tsx";
import {
  activeRender,
  listRollbackRenders,
  type RenderRow,
  rollbackRender,
} from "../../../../../shared/api/browser/mod.ts";
import type { InventoryEntry, Release } from "../../../../../shared/api/mod.ts";
import { GROUP, RELEASES } from "../../api/resources.ts";
import { findCondition } from "../common/conditions.tsx";
import { formatObject } from "../common/format.ts";
import { ReleaseMessage, RenderVersion } from "../common/release_version.tsx";
import { describeRender, formatReleaseVersion } from "../common/renders.ts";
import { locateVersions } from "../common/version.tsx";
import {
  activePin,
  findRollbackOrigin,
  findVersion,
  isRolledBack,
  needsSync,
} from "../../../../../shared/api/state/mod.ts";
import type { Action, Form } from "./action_bar.tsx";
import { ExpirySelect, readExpiry } from "./expiry.tsx";
import { withFreezeOverride } from "./freeze_override.tsx";
import { SourceRevision } from "./source_revision.tsx";
import { suspendAction } from "./suspend_action.ts";
import { SyncReview } from "./sync_review.tsx";

/** Returns the actions that apply to the Release's state. */
export function releaseActions(release: Release): Action[] {
  if (release.metadata.deletionTimestamp) return [];
  if (release.spec.observeOnly) return [];
  const active = activeRender(release.status);
  const target = rollbackRender(release.status);
  const isPruneBlocked = findCondition(release, "Applied")?.reason === "PruneBlocked";
  return [
    active && isPruneBlocked && confirmPrune(release, active),
    release.spec.desiredState !== "Running" && resume(release),
    syncPending(release) ?? sync(release),
    pause(release),
    active && (activePin(release, Date.now()) ? unpin(release, active) : pin(release, active)),
    isRolledBack(release) && nameFix(release),
    target && rollBack(release, target),
    active && release.spec.desiredState === "Running" && restart(release, active),
  ].filter((action) => !!action)
    .map((action) => forRelease(action, release));
}

/** Returns a rollback action for each earlier version that the Release can return to, keyed by its `renderRef`. */
export function historyActions(release: Release): Map<string, Action> {
  const { metadata, spec, status } = release;
  if (metadata.deletionTimestamp || spec.observeOnly) return new Map();
  return new Map(
    listRollbackRenders(status).map((row) => [row.renderRef, forRelease(rollBackTo(release, row), release)]),
  );
}

function forRelease(action: Action, release: Release): Action {
  return withFreezeOverride({ ...action, release }, release);
}

function hasUnhandledSync({ metadata, status }: Release): boolean {
  const request = metadata.annotations?.[`${GROUP}/sync-requested-at`];
  return !!request && request !== status?.handledSyncRequest;
}

function access(
  { metadata: { namespace, name } }: Release,
  verb: Action["access"]["verb"],
  subresource: string,
): Action["access"] {
  return { verb, resource: RELEASES, namespace, name, subresource };
}

function sync(release: Release): Action {
  const active = activeRender(release.status);
  return {
    id: "sync",
    label: "Sync",
    style: "primary",
    access: access(release, "create", "sync"),
    basis: active?.renderRef,
    preview: () => ({
      summary: active
        ? (
          <>
            Reapplies <RenderVersion release={release} render={active} /> to{" "}
            {release.spec.cluster.name}, and retries failed hooks.
          </>
        )
        : `Reads the source again and applies it to ${release.spec.cluster.name}.`,
      inputs: (
        <label class="check">
          <input type="checkbox" name="fetch" />
          Fetch the source first. A newer revision then rolls out without a preview.
        </label>
      ),
    }),
    body: (form) => ({ fetch: form.fetch !== undefined }),
  };
}

/** Approves exactly the Render that is previewed. */
function syncPending(release: Release): Action | undefined {
  const { spec, status } = release;
  const next = status?.next;
  if (!next || !needsSync(release) || activePin(release, Date.now())) return undefined;
  return {
    ...sync(release),
    basis: next.renderRef,
    preview: () => ({
      summary: (
        <>
          Approves <RenderVersion release={release} render={next} /> for{" "}
          {spec.cluster.name}. A later revision waits again.
        </>
      ),
      review: (onLoaded) => <SyncReview key={next.renderRef} release={release} onLoaded={onLoaded} />,
    }),
    body: () => ({ revision: next.renderRef }),
  };
}

function confirmPrune(release: Release, active: RenderRow): Action {
  const { message } = findCondition(release, "Applied")!;
  return {
    id: "prune",
    label: "Confirm prune",
    style: "danger",
    access: access(release, "create", "sync"),
    basis: [active.renderRef, message, release.status?.unconfirmedSets],
    preview: () => ({ summary: <ReleaseMessage release={release} text={message} /> }),
    body: () => ({ prune: "confirm", renderRef: active.renderRef, fetch: false }),
  };
}

function PendingVersion({ release }: { release: Release }): JSX.Element | null {
  const next = release.status?.next;
  return next
    ? (
      <>
        <RenderVersion release={release} render={next} /> is pending.{" "}
      </>
    )
    : null;
}

function pause(release: Release): Action {
  const action = suspendAction(RELEASES, release, {
    basis: "next",
    pause: {
      summary:
        "Stops applying, pruning and drift correction. Workloads keep running, and health and drift are still reported.",
    },
    unpause: {
      summary: (
        <>
          Resumes applying. <PendingVersion release={release} />
          {hasUnhandledSync(release) && "A sync was requested, and runs when you unpause. "}
          {activePin(release, Date.now()) ? "The Release stays pinned." : <SourceRevision release={release} />}
        </>
      ),
    },
  });
  return release.spec.suspend ? { ...action, basis: [action.basis, hasUnhandledSync(release)] } : action;
}

function pin(release: Release, active: RenderRow): Action {
  const renders = release.status!.renders!.toReversed();
  const selected = (form: Form) => renders.find((row) => row.renderRef === form.renderRef) ?? active;
  return {
    id: "pin",
    label: "Pin",
    access: access(release, "update", "pin"),
    basis: renders.map((row) => row.renderRef),
    isUrgent: true,
    hasReason: true,
    preview: (form) => ({
      summary: (
        <>
          Pins the Release to{" "}
          <RenderVersion release={release} render={selected(form)} />. New revisions are not applied until the pin is
          removed or expires.
        </>
      ),
      inputs: (
        <div class="form-row">
          <label>
            Version
            <select name="renderRef" value={selected(form).renderRef}>
              {renders.map((row) => (
                <option key={row.renderRef} value={row.renderRef}>{describeRender(release, row, true)}</option>
              ))}
            </select>
          </label>
          <ExpirySelect />
        </div>
      ),
    }),
    body: (form) => ({
      renderRef: selected(form).renderRef,
      reason: form.reason,
      expiresAt: readExpiry(form),
    }),
  };
}

function unpin(release: Release, active: RenderRow): Action {
  const next = release.status?.next;
  const { renderRef } = next ?? active;
  return {
    id: "pin",
    label: "Unpin",
    access: access(release, "delete", "pin"),
    basis: [renderRef, release.spec.pin, release.spec.suspend],
    // While the Release is paused, status.next refers to the pin and not to the source.
    preview: () =>
      release.spec.suspend
        ? {
          summary:
            "Follows the source again. The Release is paused, so choose Unpause afterwards to preview the changes.",
        }
        : {
          summary: (
            <>
              Follows the source again. <PendingVersion release={release} />
              <SourceRevision release={release} />
            </>
          ),
        },
    query: () => ({ renderRef }),
  };
}

/** Ends a rollback with a pending Render that still has what was rolled back. It also removes the pin. */
function nameFix(release: Release): Action {
  const next = release.status!.next!;
  return {
    id: "fix",
    label: "Name as fix",
    access: access(release, "delete", "pin"),
    basis: [next.renderRef, release.spec.pin],
    preview: () => ({
      summary: (
        <>
          Ends the rollback, and follows the source again from <RenderVersion release={release} render={next} /> on.
        </>
      ),
    }),
    query: () => ({ revision: next.renderRef }),
  };
}

function rollBack(release: Release, target: RenderRow): Action {
  const from = findRollbackOrigin(release, Date.now())?.renderRef;
  return {
    id: "rollback",
    label: "Roll back",
    access: access(release, "create", "lifecycle"),
    basis: [from, target.renderRef],
    pins: JSON.stringify(release.spec.pin),
    isUrgent: true,
    hasReason: true,
    preview: () => ({
      summary: (
        <>
          Pins the Release to{" "}
          <RenderVersion release={release} render={target} />. After you unpin it, what you roll back stays away until
          its fix is named or deployed.
        </>
      ),
      inputs: (
        <CommitList
          resource={RELEASES}
          owner={release.metadata}
          repository={locateVersions(release).repository}
          from={activeRender(release.status)?.revision}
          to={target.revision}
        />
      ),
    }),
    body: ({ reason }) => ({ action: "Rollback", renderRef: target.renderRef, from, reason }),
  };
}

function rollBackTo(release: Release, target: RenderRow): Action {
  const from = findRollbackOrigin(release, Date.now())?.renderRef;
  return {
    ...rollBack(release, target),
    id: `rollback/${target.renderRef}`,
    label: "Roll back to this",
    title: `Roll back ${release.metadata.name} to ${
      formatReleaseVersion(release, findVersion(release, target).revision)
    }`,
    access: access(release, "update", "pin"),
    body: ({ reason }) => ({ rollback: true, renderRef: target.renderRef, from, reason }),
  };
}

function resume(release: Release): Action {
  const { desiredState, cluster } = release.spec;
  const renderRef = activeRender(release.status)?.renderRef;
  return {
    id: "resume",
    label: "Resume",
    access: access(release, "create", "lifecycle"),
    basis: [renderRef, desiredState],
    hasReason: true,
    preview: () => ({
      summary: desiredState === "Retired"
        ? (
          <>
            Installs the Release on {cluster.name} again. Deleted data is not restored.{" "}
            {activePin(release, Date.now()) ? "The Release stays pinned." : <SourceRevision release={release} />}
          </>
        )
        : `Starts the workloads on ${cluster.name} again, and resumes the CronJobs.`,
    }),
    body: ({ reason }) => ({ action: "Resume", renderRef, reason }),
  };
}

function restart(release: Release, { renderRef }: RenderRow): Action {
  return {
    id: "restart",
    label: "Restart",
    access: access(release, "create", "lifecycle"),
    basis: renderRef,
    hasReason: true,
    preview: () => ({
      summary: "Replaces the pods of each workload in wave order. A degraded workload ends the restart.",
    }),
    body: ({ reason }) => ({ action: "Restart", renderRef, reason }),
  };
}

function isWorkload({ group, kind }: InventoryEntry): boolean {
  return group === "apps" && ["Deployment", "StatefulSet", "DaemonSet"].includes(kind);
}

/** Returns the actions for one object of the Release. */
export function objectActions(release: Release, entry: InventoryEntry): Action[] {
  const { metadata, spec, status } = release;
  const active = activeRender(status);
  if (!active || metadata.deletionTimestamp || spec.observeOnly || spec.desiredState !== "Running") return [];
  if (!isWorkload(entry) || entry.stale) return [];
  const workload = `${entry.kind.toLowerCase()}/${entry.namespace}/${entry.name}`;
  const action: Action = {
    ...restart(release, active),
    label: "Restart workload",
    title: `Restart ${formatObject(entry)}`,
    preview: () => ({
      summary: "Replaces the pods of this workload. No other workload is restarted.",
    }),
    body: ({ reason }) => ({ action: "Restart", workload, renderRef: active.renderRef, reason }),
  };
  return [forRelease(action, release)];
}
