/** Selects the containers whose logs `convoy logs` prints. @module */
import { RELEASE_SET } from "../../shared/api/mod.ts";
import type { LiveNode } from "../../shared/api/live/mod.ts";
import { mayOwnPods } from "../../shared/cluster/inspect/mod.ts";
import type { EntryKey } from "../../shared/status/inventory/mod.ts";
import { UsageError } from "../common/output.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { isUnhealthy, type ReleaseDetails } from "./objects.ts";
import type { Workloads } from "./workloads.ts";
import { selectRelevantPods } from "../../shared/api/state/mod.ts";

/** A hook or an object of the Release. */
export interface PodOwner extends EntryKey {
  /** Its recorded problem, or an empty string. */
  message: string;
}

export interface LogSource {
  pod: LiveNode;
  container: string;
}

const SHORT_NAMES: Readonly<Record<string, string>> = {
  po: "pod",
  deploy: "deployment",
  rs: "replicaset",
  sts: "statefulset",
  ds: "daemonset",
  cj: "cronjob",
};
const MAX_NAMES = 10;

export function listPodOwners({ objects, hooks }: ReleaseDetails): PodOwner[] {
  return [...hooks, ...objects].filter(mayOwnPods);
}

/** Returns the failed hooks, or else the running ones, the unhealthy workloads, all workloads or all hooks. */
export function selectPodOwners(details: ReleaseDetails, onlyHooks: boolean): PodOwner[] {
  const { release, conditions, hooks } = details;
  const objects = onlyHooks ? [] : details.objects;
  // The record of a failed hook remains after a later rollout that did not run it.
  const isBlocked = [...conditions, release.status?.remediation].some((cause) => cause?.reason === "HookFailed");
  const candidates: PodOwner[][] = [
    hooks.filter(({ state, phase }) => state === "Failed" && isBlocked && phase !== "OnFailure"),
    hooks.filter(({ state, phase }) => state === "Running" && phase !== "OnFailure"),
    objects.filter(isUnhealthy),
    objects,
    hooks,
  ];
  return candidates.map((owners) => owners.filter(mayOwnPods)).find((owners) => owners.length > 0) ?? [];
}

/** Explains how to get the log of a failed hook that the return to an earlier Render has deleted or run again. */
export function describeLostHook({ release: { metadata, status }, hooks }: ReleaseDetails): string | undefined {
  const [current, failed, ...earlier] = status?.history?.toReversed() ?? [];
  if (failed?.result !== "HookFailed" || hooks.some(({ state }) => state === "Failed")) return undefined;
  const { renderRef } = current!;
  if (renderRef === failed.renderRef || !earlier.some((entry) => entry.renderRef === renderRef)) return undefined;
  const fix = metadata.labels?.[RELEASE_SET]
    ? "pin the ReleaseSet's step to the failed revision"
    : "deploy it without spec.remediation.rollback";
  return `a hook of ${failed.revision} failed, and the rollback has removed its log. To run it again and keep the log, ${fix}`;
}

/** Finds `NAME` or `KIND/NAME` among the owners and the objects below them. @throws UsageError */
export function findNamedOwners(argument: string, owners: readonly PodOwner[], workloads: Workloads): PodOwner[] {
  const [name, type] = argument.split("/").reverse();
  const kindName = type?.toLowerCase().split(".")[0];
  const matches = (key: EntryKey): boolean => {
    const kind = key.kind.toLowerCase();
    return key.name === name && (!kindName || [kind, `${kind}s`].includes(SHORT_NAMES[kindName] ?? kindName));
  };
  const found = owners.flatMap((owner) =>
    matches(owner) ? [owner] : workloads.getSubtree(owner).filter(matches).map((node) => ({ ...node, message: "" }))
  );
  if (found.length > 0) return found;
  const names = formatNames(owners.map(({ kind, name }) => `${kind.toLowerCase()}/${name}`), MAX_NAMES);
  throw new UsageError(`Cannot find "${argument}" in the Release: use ${names}, or one of their Pods`);
}

/** Returns the failing Pods if there are any, or else all Pods. The newest of each owner come first. */
export function selectPods(owners: readonly PodOwner[], workloads: Workloads): LiveNode[] {
  const ranked = owners.flatMap((owner) =>
    workloads.getSubtree(owner).filter(({ kind }) => kind === "Pod").map((pod, rank) => ({ pod, rank }))
  );
  const pods = [...new Set(ranked.sort((a, b) => a.rank - b.rank).map(({ pod }) => pod))];
  return selectRelevantPods(pods, owners.some(({ message }) => message));
}

/** Returns the containers of each Pod that has one to show. @throws UsageError if no Pod has the named container */
export function selectContainers(
  pods: readonly LiveNode[],
  { container, allContainers }: { container?: string; allContainers?: boolean },
): LogSource[][] {
  const sources = pods.map((pod) => {
    const all = listContainers(pod);
    const names = container ? all.filter((n) => n === container) : allContainers ? all : [pod.defaultContainer ?? ""];
    return names.map((name) => ({ pod, container: name }));
  }).filter((containers) => containers.length > 0);
  if (sources.length > 0) return sources;
  const names = [...new Set(pods.flatMap(listContainers))];
  throw new UsageError(`Cannot find the container "${container}": the Pods have ${formatNames(names, MAX_NAMES)}`);
}

function listContainers({ containers = [] }: LiveNode): string[] {
  return containers.map(({ name }) => name);
}
