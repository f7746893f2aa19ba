/** Plans how Flux stops deploying an application. @module */
import { SWITCH_RECORD } from "../../../shared/api/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { type Part, type Step, type SwitchContext, toAdvance } from "../adapter.ts";
import {
  Connection,
  findCondition,
  type FluxNode,
  type FluxObject,
  isKustomization,
  isSuspendedInGit,
  isSwitched,
  KUSTOMIZATION,
} from "./objects.ts";
import { attachSource, detachSource } from "../../../shared/convert/flux/switch_edits.ts";
import { checkFollowers } from "./followers.ts";
import { describeGeneratingTool } from "./generator.ts";
import type { FluxGraph } from "./graph.ts";
import { isCheckingHealth } from "./messages.ts";
import { FLUX_PRUNE, setKeepMarker } from "./deployed.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { readRecord, SWITCH_MANAGER } from "../record.ts";
import { protectFromPruning } from "./protect.ts";
import { type Change, inOrder, requestReconcile } from "./request.ts";

/** With `disabled`, a parent Kustomization neither applies nor prunes the object, and neither does a Release. */
export const RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile";

/**
 * The field manager for temporary changes, which last until the parent Kustomization applies the object again. If a
 * manager's name starts with `kubectl`, kustomize-controller takes over its fields and removes them unless they are in
 * Git.
 */
export const ADOPTED_MANAGER = "kubectl-convoy-switch";

/**
 * These annotations keep a parent Kustomization from applying or pruning the object. `convoy switch --back` lifts
 * `RECONCILE` first, so that the parent can update the object. `FLUX_PRUNE` prevents pruning during that time.
 */
const MARKERS = { [RECONCILE]: "disabled", ...FLUX_PRUNE };

/**
 * The merge patch that undoes the switch. The annotation `SWITCH_RECORD` stores it. The patch is empty if a user has
 * written that annotation.
 */
export type Restore = Change & { wasSuspendedByHand?: boolean };

export const IN_PLACE = { chartNameChangeStrategy: "InPlaceUpdate" };

const SAFE_HELM_ACTION = {
  disableHooks: true,
  disableTakeOwnership: false,
  // This strategy never uninstalls or rolls back. Versions that lack it ignore it, and follow `remediation`.
  strategy: { name: "RetryOnFailure" },
  remediation: { retries: 0, remediateLastFailure: false },
};

export function planStop(flux: Connection, graph: FluxGraph, node: FluxNode, context: SwitchContext): Part {
  const { title, object } = node;
  const hasTakenOver = context.releases.every(({ release }) => !release.spec.observeOnly);
  if (hasTakenOver && isSwitched(node) && object.spec.suspend) return {};
  const { blockers, notes } = checkFollowers(graph, node, context);
  if (object.metadata.deletionTimestamp) blockers.push(`${title} is being deleted: wait until Flux has finished.`);
  if (!isSwitched(node)) {
    for (const other of findWaiting(graph, node).filter((other) => staysActive(other, context))) {
      blockers.push(
        `${other.title} would stall, because it waits for ${title}, which is not ready: ` +
          "try again when it is ready, or remove the health check in Git.",
      );
    }
  }
  const suspension = planSuspension(flux, graph, node, context);
  return { ...suspension, blockers, gitChanges: listGitChanges(graph, node), notes: [...notes, ...suspension.notes] };
}

/**
 * Plans the steps that suspend a Flux object.
 * @param awaitsHealth whether the next step must wait until Flux has written the result of a running health check
 */
export function planSuspension(
  flux: Connection,
  graph: FluxGraph,
  node: FluxNode,
  context: SwitchContext,
  awaitsHealth = false,
): Required<Pick<Part, "notes" | "steps">> {
  const { title, object } = node;
  const notes: string[] = [];
  const namespaces = new Set(context.releases.flatMap(({ objects }) => objects.map(({ namespace }) => namespace)));
  if (namespaces.has("flux-system")) {
    notes.push(`${title} has objects in the namespace flux-system, so run flux uninstall only with --keep-namespace.`);
  }
  const steps: Step[] = [{
    description: `Suspend ${title}, and wait until Flux confirms that it has stopped`,
    ...suspend(flux, node, graph.activeParents(node), context, awaitsHealth),
  }];
  if (isSwitched(node)) steps.push(withdrawKeepMarkers(node, context));
  for (const other of graph.nodes.filter((other) => isKustomization(other) && staysActive(other, context))) {
    if (!equalJson(other.object.spec.kubeConfig, object.spec.kubeConfig)) continue;
    const names = other.inventory.filter(({ group, kind, name }) =>
      !group && kind === "Namespace" && namespaces.has(name)
    )
      .map(({ name }) => name);
    if (names.length > 0) steps.push(protectNamespaces(names, other, node, context));
  }
  return { notes, steps };
}

export function staysActive({ title, object }: FluxNode, { selected }: SwitchContext): boolean {
  return !selected.has(title) && !object.spec.suspend;
}

/** Returns the Kustomizations whose health checks would never pass, because a suspended object keeps its conditions. */
export function findWaiting(graph: FluxGraph, node: FluxNode): FluxNode[] {
  const status = findCondition(node.object, "Ready")?.status;
  return [
    ...status === "True" ? [] : graph.checkers(node),
    // Only older versions of kustomize-controller wait for a child that they no longer apply.
    ...status === "False" ? graph.parents(node).filter((parent) => parent.object.spec.wait) : [],
  ];
}

function listGitChanges(graph: FluxGraph, node: FluxNode): string[] {
  const { title, object } = node;
  const generator = describeGeneratingTool(object);
  if (generator && !object.spec.suspend) {
    return [`Set spec.suspend: true on ${title} in the source of ${generator}, which could revert the suspension.`];
  }
  return listEarlyResumes(graph, node);
}

/** A root converts `suspend: false` like an absent field, so this change has no effect on a Release. */
export function listEarlyResumes(graph: FluxGraph, node: FluxNode): string[] {
  const { title, object } = node;
  if (isKustomization(node) || object.spec.suspend !== false) return [];
  return graph.activeParents(node).map((parent) =>
    `Remove spec.suspend: false from ${title} in the source of ${parent.title}. During --back, that field would resume ` +
    "helm-controller with settings that can uninstall the application."
  );
}

/** An interrupted way back leaves markers that would keep Convoy from pruning. */
function withdrawKeepMarkers({ title }: FluxNode, context: SwitchContext): Step {
  return {
    description: `Remove any keep markers (protection against deletion) that --back left on the objects of ${title}`,
    async advance(signal) {
      const target = new Connection(await context.connectToTarget(), context.clock);
      await setKeepMarker(target, context.releases.flatMap(({ objects }) => objects), undefined, signal);
      return { done: true };
    },
  };
}

/** Removing a folder with a Namespace and a HelmRelease from Git would otherwise delete the application. */
function protectNamespaces(names: string[], owner: FluxNode, node: FluxNode, context: SwitchContext): Step {
  const entries = names.map((name) => ({ group: "", kind: "Namespace", namespace: "", name }));
  return {
    description: `Keep ${owner.title} from pruning Namespace ${formatNames(names)}`,
    ...protectFromPruning(node, entries, context),
  };
}

function getSafeSettings({ kind, spec }: FluxObject): JsonObject {
  if (kind === KUSTOMIZATION.kind) {
    return { prune: false, force: false, ...spec.deletionPolicy !== undefined && { deletionPolicy: "Orphan" } };
  }
  return {
    install: SAFE_HELM_ACTION,
    upgrade: { ...SAFE_HELM_ACTION, force: false, cleanupOnFail: false, ...IN_PLACE },
    // Drift correction would apply the manifests in Helm's record, which may be older than the cluster.
    driftDetection: { mode: "disabled" },
  };
}

export function toResumed(live: FluxObject): Change {
  return { spec: { ...getSafeSettings(live), ...attachSource(live), suspend: null } };
}

/**
 * Suspends a Flux object, and turns off the settings that would let Flux delete data when it resumes. The step then
 * waits until any running reconciliation of the object has finished applying. It waits for the `parents` in the same
 * way, because they could revert the suspension.
 * @param awaitsHealth whether to also wait until the object's health check ends. That check writes only the status
 */
export function suspend(
  flux: Connection,
  node: FluxNode,
  parents: FluxNode[],
  context: SwitchContext,
  awaitsHealth = true,
): Pick<Step, "advance" | "undo"> {
  const { lease } = context;
  let before: FluxObject | undefined;
  const change = (live: FluxObject): Change => {
    if (!before || !lease.holds(live)) before = live;
    const settings = getSafeSettings(live);
    const recorded = readRecord<Restore>(live)?.restore;
    const restore: Restore = recorded?.spec ? recorded : {
      annotations: invert(MARKERS, live.metadata.annotations ?? {}),
      spec: { ...invert(settings, live.spec), suspend: live.spec.suspend ?? null },
      ...context.root && live.spec.suspend && !isSuspendedInGit(live) && { wasSuspendedByHand: true },
    };
    return {
      annotations: { [SWITCH_RECORD]: lease.formatRecord(context.releases, restore), ...MARKERS },
      spec: { ...settings, ...context.root && detachSource(live), suspend: true },
    };
  };
  const isEnough = async (signal: AbortSignal): Promise<boolean> =>
    !awaitsHealth && isCheckingHealth(await flux.get(node, signal));
  const own = requestReconcile(flux, node, { change, isEnough });
  return {
    // A parent that was still applying may have reverted the suspension. So `own`, which suspends the object, runs
    // again after the parents have finished.
    advance: inOrder(own, ...parents.map((parent) => awaitEndOfApply(flux, parent)), own),
    undo: toAdvance(async (signal) => {
      const live = before && await ignoreNotFound(flux.get(node, signal));
      if (!live || !lease.holds(live)) return;
      const manager = readRecord(before!) ? SWITCH_MANAGER : ADOPTED_MANAGER;
      await flux.patch(node, toUnsuspended(before!, live), signal, manager);
    }),
  };
}

/**
 * Returns the patch that reverts a suspension. If a parent Kustomization has since applied a new value for `sourceRef`,
 * `prune` or `force`, the patch keeps that value.
 */
function toUnsuspended(before: FluxObject, live: FluxObject): JsonObject {
  const written = Object.entries<JsonValue>({ ...getSafeSettings(before), suspend: true })
    .filter(([key, value]) => isObject(value) || live.spec[key] === value);
  return {
    metadata: {
      resourceVersion: live.metadata.resourceVersion!,
      annotations: invert({ [SWITCH_RECORD]: "", ...MARKERS }, before.metadata.annotations ?? {}),
    },
    spec: {
      ...invert(Object.fromEntries(written), before.spec),
      ...!attachSource(before).sourceRef && attachSource(live),
    },
  };
}

/** A parent that waits for a broken neighbor's health applies nothing until its next reconciliation. */
function awaitEndOfApply(flux: Connection, parent: FluxNode): Step["advance"] {
  const isEnough = async (signal: AbortSignal): Promise<boolean> => isCheckingHealth(await flux.get(parent, signal));
  return requestReconcile(flux, parent, { isEnough });
}

/** Returns the merge patch that undoes `patch`. */
function invert(patch: JsonObject, before: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(patch).map(([key, value]): [string, JsonValue] => {
      const old = getField(before, key);
      return [key, isObject(value) && isObject(old) ? invert(value, old) : old ?? null];
    }),
  );
}
