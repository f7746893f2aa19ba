/** The actions on a Release, and their previews. @module */
import { CommitList } from "../common/commit_list.tsx";
import { ReturningSecrets } from "../common/returning_secrets.tsx";
import {
  activeRender,
  describeSetRemoval,
  type RenderRow,
  rollbackRender,
} from "../../../../../shared/api/browser/mod.ts";
import type { InventoryEntry, Release } from "../../../../../shared/api/mod.ts";
import { GROUP, RELEASES } from "../../api/resources.ts";
import { findCondition } from "../common/conditions.tsx";
import type { DiffRequest } from "../common/diff.tsx";
import { abbreviateRevision, formatObject } from "../common/format.ts";
import { describeRender } from "../common/renders.ts";
import {
  activePin,
  describeRollbackGap,
  hasDrifted,
  isRolledBack,
  needsSync,
} from "../../../../../shared/api/state/mod.ts";
import type { Action, Form } from "./action_bar.tsx";
import { ExpirySelect, readExpiry } from "./expiry.tsx";
import { withFreezeOverride } from "./freeze_override.tsx";
import { SourceRevision } from "./source_revision.tsx";
import { suspendAction } from "./suspend_action.ts";
import { SyncReview } from "./sync_review.tsx";

const PAUSED = "The Release is paused. Nothing is applied until you unpause it.";

/** Returns the actions that apply to the Release's state. `entries` is undefined if the inventory is unavailable. */
export function releaseActions(release: Release, entries: InventoryEntry[] | undefined): Action[] {
  if (release.metadata.deletionTimestamp) return [];
  if (release.spec.observeOnly) return [];
  const active = activeRender(release.status);
  const target = rollbackRender(release.status);
  const isPruneBlocked = findCondition(release, "Applied")?.reason === "PruneBlocked";
  return [
    active && isPruneBlocked && confirmPrune(release, active, entries),
    release.spec.desiredState !== "Running" && resume(release),
    syncPending(release) ?? sync(release),
    pause(release),
    active && (activePin(release, Date.now()) ? unpin(release, active) : pin(release, active)),
    isRolledBack(release) && nameFix(release),
    target && rollBack(release, target),
    active && release.spec.desiredState === "Running" && restart(release, active, entries),
  ].filter((action) => !!action)
    .map((action) => active && reapplies(release, action) ? withDrift(action, entries) : action)
    .map((action) => withFreezeOverride(action, release));
}

/** Returns an action for each retained Render that has been rolled out successfully and is not active, by its name. */
export function historyActions(release: Release, entries: InventoryEntry[] | undefined): Map<string, Action> {
  const { metadata, spec, status } = release;
  if (metadata.deletionTimestamp || spec.observeOnly) return new Map();
  const succeeded = new Set(
    status?.history?.filter(({ result }) => result === "Succeeded").map((row) => row.renderRef),
  );
  const targets = (status?.renders ?? []).filter((row) => row !== activeRender(status) && succeeded.has(row.renderRef));
  return new Map(
    targets.map((row) => [row.renderRef, withFreezeOverride(withDrift(rollBackTo(release, row), entries), release)]),
  );
}

/** Every subresource requests a sync. Unpause continues whatever the pause has blocked. */
function reapplies(release: Release, action: Action): boolean {
  if (action.access.subresource) return true;
  const { spec, status } = release;
  return spec.suspend && (hasUnhandledSync(release) || !!status?.next || spec.drift.mode === "Correct");
}

function hasUnhandledSync({ metadata, status }: Release): boolean {
  const request = metadata.annotations?.[`${GROUP}/sync-requested-at`];
  return !!request && request !== status?.handledSyncRequest;
}

/** Adds the manual changes that reapplying reverts to the action's preview. */
function withDrift(action: Action, entries: InventoryEntry[] | undefined): Action {
  const drift = (entries ?? []).filter(hasDrifted)
    .map((entry) => `${formatObject(entry)}: ${entry.drift!.fields?.join(", ") ?? "missing"}`);
  const note = !entries
    ? "The affected objects cannot be listed, because the inventory is not available."
    : drift.length > 0
    ? "The changes listed below are lost."
    : "No drift is recorded.";
  return {
    ...action,
    basis: [action.basis, drift],
    preview: (form) => ({
      ...action.preview(form),
      sideEffect: {
        summary: `Applying reverts manual changes. ${note}`,
        list: { title: "Drift that is reverted", items: drift },
      },
    }),
  };
}

function access(
  { metadata: { namespace, name } }: Release,
  verb: Action["access"]["verb"],
  subresource: string,
): Action["access"] {
  return { verb, resource: RELEASES, namespace, name, subresource };
}

/** Compares the active Render with another one. Returns undefined if there is nothing to compare. */
function diffTo(
  { metadata: { namespace = "", name }, status }: Release,
  to: string | undefined,
  pin = false,
): DiffRequest | undefined {
  const from = activeRender(status)?.renderRef;
  return from && to && from !== to ? { namespace, name, from, to, pin } : undefined;
}

function warnings({ spec }: Release, ...more: (string | false)[]): string {
  return [spec.suspend && PAUSED, ...more].filter(Boolean).join(" ");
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
        ? `Reapplies ${describeRender(release, active)} to ${release.spec.cluster.name}, and retries failed hooks.`
        : `Renders the source again and applies it to ${release.spec.cluster.name}.`,
      warning: warnings(release),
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
      summary: `Rolls out ${describeRender(release, next)} to ${spec.cluster.name}. A later revision waits again.`,
      warning: warnings(release),
      review: (onLoaded) => <SyncReview key={next.renderRef} release={release} onLoaded={onLoaded} />,
    }),
    body: () => ({ revision: next.renderRef }),
  };
}

function confirmPrune(release: Release, active: RenderRow, entries: InventoryEntry[] | undefined): Action {
  const limit = release.spec.hub ? "spec.hub.maxDelete or spec.maxPrune" : "spec.maxPrune";
  const pruned = (entries ?? []).filter((entry) => entry.renderRef !== active.renderRef);
  const items = pruned.map(formatObject);
  const sets = (release.status?.unconfirmedSets ?? []).map((set) => `${describeSetRemoval(set)}.`);
  const cause = sets.length > 0 ? "needs a confirmation" : `is more than ${limit} allows`;
  return {
    id: "prune",
    label: "Confirm prune",
    style: "danger",
    access: access(release, "create", "sync"),
    basis: [active.renderRef, items, sets],
    preview: () => ({
      summary: entries
        ? `${describeRender(release, active)} no longer contains these objects, which ${cause}.`
        : findCondition(release, "Applied")!.message,
      warning: warnings(
        release,
        ...sets,
        "The objects and any data in them are deleted permanently, unless they are protected from pruning.",
      ),
      list: { title: `Objects to prune from ${release.spec.cluster.name}, unless protected`, items },
    }),
    body: () => ({ prune: "confirm", renderRef: active.renderRef, fetch: false }),
  };
}

function pause(release: Release): Action {
  const next = release.status?.next;
  return suspendAction(RELEASES, release, {
    basis: "next",
    pause: {
      summary:
        "Stops applying, pruning and drift correction. Workloads keep running, and health and drift are still reported.",
    },
    unpause: {
      summary: (
        <>
          {next ? `Rolls out ${describeRender(release, next)}. ` : "Resumes applying. "}
          {hasUnhandledSync(release) && "A sync was requested, and runs when you unpause. "}
          {activePin(release, Date.now()) ? "The Release stays pinned." : <SourceRevision release={release} />}
        </>
      ),
      diff: diffTo(release, next?.renderRef),
    },
  });
}

function pin(release: Release, active: RenderRow): Action {
  const renders = release.status!.renders!.toReversed();
  const selected = (form: Form) => renders.find((row) => row.renderRef === form.renderRef) ?? active;
  return {
    id: "pin",
    label: "Pin",
    access: access(release, "update", "pin"),
    basis: renders.map((row) => row.renderRef),
    hasReason: true,
    preview: (form) => ({
      summary: `${selected(form) === active ? "Reapplies" : "Rolls out"} ${describeRender(release, selected(form))}. ` +
        "New revisions are not applied until the pin is removed or expires.",
      warning: warnings(release),
      diff: diffTo(release, selected(form).renderRef, true),
      inputs: (
        <div class="form-row">
          <label>
            Render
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
        ? { summary: "Follows the source again. The preview of Unpause then shows what changes.", warning: PAUSED }
        : {
          summary: (
            <>
              Follows the source again. {next && (needsSync(release)
                ? `It takes a sync to roll out ${describeRender(release, next)}. `
                : `This rolls out ${describeRender(release, next)}. `)}
              <SourceRevision release={release} />
            </>
          ),
          diff: diffTo(release, renderRef),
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
      summary: `Ends the rollback, and follows the source again from ${describeRender(release, next)} on.`,
      warning: warnings(release, "This revision still has the changes that were rolled back."),
      diff: diffTo(release, next.renderRef),
    }),
    query: () => ({ revision: next.renderRef }),
  };
}

function rollBack(release: Release, target: RenderRow): Action {
  const gap = describeRollbackGap(release, target.renderRef);
  return {
    id: "rollback",
    label: "Roll back",
    access: access(release, "create", "lifecycle"),
    basis: [activeRender(release.status)?.renderRef, target.renderRef],
    hasReason: true,
    preview: () => ({
      summary: `Rolls out ${
        describeRender(release, target)
      } and pins the Release to it. Unpin it to follow the source again.`,
      warning: warnings(
        release,
        !!release.status?.mutations?.length && "The active mutations also apply to that Render.",
        !!gap && `Warning: ${gap}.`,
      ),
      inputs: (
        <>
          <CommitList
            resource={RELEASES}
            owner={release.metadata}
            from={activeRender(release.status)?.revision}
            to={target.revision}
          />
          <ReturningSecrets
            namespace={release.metadata.namespace}
            request={{
              resource: "releases",
              name: release.metadata.name,
              query: { from: "latest", to: target.renderRef },
            }}
          />
        </>
      ),
      diff: diffTo(release, target.renderRef, true),
    }),
    body: ({ reason }) => ({ action: "Rollback", renderRef: target.renderRef, reason }),
  };
}

/** A lifecycle request returns only to the last successful Render, so this pins the target instead. */
function rollBackTo(release: Release, target: RenderRow): Action {
  return {
    ...rollBack(release, target),
    id: `rollback/${target.renderRef}`,
    label: "Roll back to this",
    title: `Roll back ${release.metadata.name} to ${abbreviateRevision(target.revision)}`,
    access: access(release, "update", "pin"),
    body: ({ reason = "Rollback" }) => ({ renderRef: target.renderRef, reason }),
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
      warning: warnings(release),
    }),
    body: ({ reason }) => ({ action: "Resume", renderRef, reason }),
  };
}

function restart(release: Release, { renderRef }: RenderRow, entries: InventoryEntry[] | undefined): Action {
  const items = (entries ?? []).filter(isWorkload)
    .sort((a, b) => (a.wave ?? 0) - (b.wave ?? 0)).map(formatObject);
  return {
    id: "restart",
    label: "Restart",
    access: access(release, "create", "lifecycle"),
    basis: [renderRef, items],
    hasReason: true,
    preview: () => ({
      summary: entries && items.length === 0
        ? "The Release has no Deployment, StatefulSet or DaemonSet, so nothing is restarted."
        : "Replaces the pods of each workload, one workload at a time in wave order. A degraded workload ends the restart.",
      warning: warnings(release),
      list: { title: "Workloads", items },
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
    ...restart(release, active, [entry]),
    label: "Restart workload",
    title: `Restart ${formatObject(entry)}`,
    preview: () => ({
      summary: "Replaces the pods of this workload. No other workload is restarted.",
      warning: warnings(release),
    }),
    body: ({ reason }) => ({ action: "Restart", workload, renderRef: active.renderRef, reason }),
  };
  return [withFreezeOverride(action, release)];
}
