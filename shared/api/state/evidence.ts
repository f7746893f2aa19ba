/** Reads from an inventory what a cluster has shown about a Release's active Render. @module */
import { formatList } from "../../base/format/mod.ts";
import { GROUP } from "../resources.ts";
import type { InventoryEntry } from "../kinds/release_inventory.ts";
import type { Release, ReleaseInventory } from "../kinds/types.ts";
import { activeRender } from "../queries/active_render.ts";
import { hasHealthPrefix, omitBuiltInRule } from "./stored_text.ts";

/** How long Pods must stay up after a rollout has started them, or after a fault. */
export const POD_SETTLE_MS = 30_000;

const WORKLOADS: ReadonlySet<string> = new Set([
  "/Pod",
  "/ReplicationController",
  "apps/DaemonSet",
  "apps/Deployment",
  "apps/ReplicaSet",
  "apps/StatefulSet",
  "argoproj.io/Rollout",
]);

/** Times are in ms since the epoch. */
export interface Evidence {
  /** Whether every object has been assessed, and is healthy apart from routine activity of the cluster. */
  isSound: boolean;
  /** Whether an object is not healthy. */
  hasUnhealthy: boolean;
  /** A crash, a restart or a Pod that is not ready in time, after which the Pods have not stayed up yet. */
  fault?: string | undefined;
  /** The end of the last problem that was not routine activity. */
  recovery?: { time: number; cause: string } | undefined;
  /** When the started Pods are expected to have stayed up. Unset once that is confirmed. */
  settlesAt?: number | undefined;
  /** Why it is not known whether the Pods run and stay up. */
  podsUnknown?: string | undefined;
  /** Whether a workload has no ready Pod, although it had one before the rollout or has had one since. */
  isDown?: boolean | undefined;
  /**
   * Whether a workload or a hook Job has Pods that fail to be created, to be scheduled, to start, to become ready or to
   * keep running.
   */
  hasFailingPods?: boolean | undefined;
  /** The problems of unchanged workloads and CronJobs that do not count against the revision. */
  tolerated?: string | undefined;
  /**
   * Set while something outside Convoy holds up the rollout. Either another controller, such as Flagger, has paused the
   * rollout on purpose, or a lost node blocks the update of a Pod.
   */
  controllerWait?: { message: string; isTimed: boolean; isForNode?: boolean } | undefined;
  difference?: { message: string; isInPods: boolean } | undefined;
  workloads?: {
    kind: string;
    name: string;
    hasPods: boolean;
    isScaled?: boolean;
    untestedTemplate?: string | undefined;
  }[];
}

/** Whether objects of this kind keep Pods running. */
export function keepsPodsRunning({ group, kind }: Pick<InventoryEntry, "group" | "kind">): boolean {
  return WORKLOADS.has(`${group ?? ""}/${kind}`);
}

/** Whether the object is free of faults, and healthy apart from routine activity of the cluster. */
export function isSound(
  { group, kind, state, pods }: Pick<InventoryEntry, "group" | "kind" | "state" | "pods">,
): boolean {
  if (pods?.fault || state === undefined || state === "Unknown") return false;
  // An autoscaler has no metrics for new Pods at first.
  const awaitsMetrics = state === "Progressing" && group === "autoscaling" && kind === "HorizontalPodAutoscaler";
  return isHealthy({ state }) || pods?.isRoutine === true || pods?.isTolerated === true ||
    awaitsMetrics;
}

/** Whether `Healthy` is False only because of workloads that have no new fault so far. */
export function mayRecover({ status }: Release): boolean {
  const { degraded = 0, missing = 0, recovering } = status?.healthSummary ?? {};
  return recovering === degraded + missing;
}

/** Whether objects are unhealthy, but all of them are unchanged and no worse than before the rollout. */
export function hasOnlyOldFaults({ status }: Release): boolean {
  const { degraded = 0, missing = 0, progressing = 0, unknown = 0, tolerated } = status?.healthSummary ?? {};
  return tolerated === degraded + missing + progressing + unknown;
}

/** Says so if the workload's Pod template was repaired by hand. Its health then shows nothing about the Render. */
export function describeRepair(
  { group, kind, pods, drift, assessedRenderRef }: Pick<
    InventoryEntry,
    "group" | "kind" | "pods" | "drift" | "assessedRenderRef"
  >,
): string | undefined {
  if (!keepsPodsRunning({ group, kind })) return undefined;
  if (pods?.isEdited && drift?.template !== pods.template) {
    return "has a Pod template that changed during the rollout and has not been checked for drift yet";
  }
  if (!pods || !drift || drift.checkedRenderRef !== assessedRenderRef) return undefined;
  const { fields = [], added = [], changedBy = [] } = drift;
  const image = fields.find((path) => path.endsWith("/image"));
  if (image) {
    return `runs another image than the Render specifies; deploy that image, run convoy sync, or add ${image} to drift.ignore`;
  }
  // Controllers adjust templates too, and a field that was added before the rollout is no repair of it.
  const isManual = changedBy.length === 0 || changedBy.some(({ manager }) => isManualManager(manager));
  const path = [...isManual ? fields : [], ...pods.isEdited ? added : []].find((path) => isInPodTemplate(kind, path));
  return path && `has a Pod template that was edited by hand; commit or undo that edit, or add ${path} to drift.ignore`;
}

/** Whether the field manager is that of an interactive tool. */
export function isManualManager(manager: string): boolean {
  return /^(kubectl([-.].*)?|oc|k9s)$/.test(manager);
}

function isInPodTemplate(kind: string, path: string): boolean {
  const template = kind === "Pod"
    ? /^\/spec\/(?!ephemeralContainers)/
    : /^\/spec\/(jobTemplate\/spec\/)?template(\/|$)/;
  return template.test(path);
}

/** Returns undefined if the status names no Render. */
export function readEvidence(
  { metadata, status }: Release,
  inventory: ReleaseInventory | undefined,
): Evidence | undefined {
  const renderRef = activeRender(status)?.renderRef ?? status?.renderRef;
  if (!renderRef) return undefined;
  const isForeign = inventory?.metadata.ownerReferences?.some(({ uid }) => uid !== metadata.uid);
  const entries = (isForeign ? [] : inventory?.inventory ?? []).filter((entry) => entry.renderRef === renderRef);
  const expected = status?.waves?.reduce((sum, { objects }) => sum + objects, 0) ?? 0;
  const differences = entries.flatMap((entry) => describeDifference(entry) ?? []);
  const difference = differences.find(({ isInPods }) => isInPods) ?? differences[0];
  const hasUnhealthy = !entries.every(isHealthy);
  const isMissing = entries.length === 0 && (expected > 0 || (!inventory && activeRender(status)?.objects !== 0));
  const find = (describe: (entry: InventoryEntry) => string | undefined): string | undefined => {
    const entry = entries.find(describe);
    return entry && `${formatEntry(entry)}: ${describe(entry)}`;
  };
  const waiting = entries.filter(({ isPromoting, group, assessedRenderRef }) =>
    isPromoting && group !== GROUP && assessedRenderRef === renderRef
  );
  const controllerWait = waiting[0] && {
    message: `${formatEntry(waiting[0])}: ${omitBuiltInRule(waiting[0].message ?? "")}`,
    isTimed: waiting.every(({ isTimed }) => isTimed),
    ...waiting[0].pods?.lost && { isForNode: true },
  };
  const hooks = isForeign ? [] : inventory?.hooks ?? [];
  const hasFailingPods =
    entries.some((one) => one.assessedRenderRef === renderRef && !isSound(one) && !one.isStarting && hasCause(one)) ||
    hooks.some((one) =>
      one.renderRef === renderRef && one.state === "Running" && one.assessedRun === one.run && hasCause(one)
    );
  if (isMissing || entries.some((entry) => entry.assessedRenderRef !== renderRef)) {
    const podsUnknown = "the health of the Render has not been assessed yet";
    return { isSound: false, hasUnhealthy, hasFailingPods, difference, controllerWait, podsUnknown };
  }
  const settling = entries.flatMap(({ pods }) => pods?.settlesAt ? Date.parse(pods.settlesAt) : []);
  return {
    isSound: entries.every(isSound),
    hasUnhealthy,
    hasFailingPods,
    fault: find(({ pods }) => pods?.fault),
    recovery: entries.flatMap(readRecovery).sort((a, b) => b.time - a.time)[0],
    settlesAt: settling.length > 0 ? Math.max(...settling) : undefined,
    podsUnknown: find(describeUnknown),
    isDown: entries.some(({ pods }) => pods?.isDown && !pods.isTolerated),
    tolerated: formatList(entries.flatMap(describeTolerated)) || undefined,
    controllerWait,
    difference,
    workloads: entries.filter(keepsPodsRunning).flatMap(({ kind, name, pods }) =>
      pods
        ? {
          kind,
          name,
          hasPods: pods.replicas > 0,
          ...pods.isScaled && { isScaled: true },
          ...pods.phase === "Untested" && { untestedTemplate: pods.template },
        }
        : []
    ),
  };
}

function hasCause({ cause }: Pick<InventoryEntry, "cause">): boolean {
  return cause !== undefined && !hasHealthPrefix(cause, "UnknownCause");
}

function isHealthy({ state }: Pick<InventoryEntry, "state">): boolean {
  return state === "Healthy" || state === "Suspended";
}

export function formatEntry({ kind, namespace, name }: InventoryEntry): string {
  return `${kind} ${namespace ? `${namespace}/` : ""}${name}`;
}

function describeTolerated(entry: InventoryEntry): string[] {
  const { fault, unknown, unchanged, runs, readyAt, lost } = entry.pods ?? {};
  const excuse = runs?.failingSince
    ? ` under ${
      runs.failingSince > (readyAt ?? "") ? "this version, after its soak" : "an earlier version that passed"
    }, and no run has succeeded since ${runs.failingSince}`
    : runs?.result === "Succeeded"
    ? ", but another run of this version has succeeded"
    : "";
  const problem = unchanged?.problem ?? (unknown ? undefined : runs?.problem ? runs.problem + excuse : lost?.message);
  return problem && !fault ? [`${formatEntry(entry)}: ${problem}`] : [];
}

function readRecovery(entry: InventoryEntry): NonNullable<Evidence["recovery"]>[] {
  const { recovery } = entry;
  return recovery ? [{ time: Date.parse(recovery.time), cause: `${formatEntry(entry)}: ${recovery.cause}` }] : [];
}

function describeUnknown({ kind, pods, state, message, isPromoting }: InventoryEntry): string | undefined {
  if (pods?.unknown) return pods.unknown;
  if (state === "Missing" || isPromoting || (kind === "ReleaseSet" && state === "Suspended")) return message ?? state;
  if (pods?.phase === "Untested" && pods.replicas > 0) return "the Pods of its template are not ready yet";
  return isHealthy({ state }) || pods?.isRoutine || pods?.isTolerated ? undefined : message ?? state;
}

function describeDifference(entry: InventoryEntry): Evidence["difference"] {
  const { drift, kind, renderRef } = entry;
  if (!drift || drift.checkedRenderRef !== renderRef) return undefined;
  const describe = (text: string, isInPods: boolean) => ({ message: `${formatEntry(entry)} ${text}`, isInPods });
  if (drift.state === "Missing") return describe("is missing", keepsPodsRunning(entry));
  const changed = drift.fields?.find((path) => isInPodTemplate(kind, path));
  if (changed) return describe(`has drifted at ${changed}`, true);
  const added = drift.added?.find((path) => isInPodTemplate(kind, path));
  if (added) return describe(`has the manually added field ${added}, which no sync removes; use kubectl edit`, true);
  return drift.state === "Drifted" ? describe(`has drifted at ${drift.fields?.[0] ?? "/"}`, false) : undefined;
}
