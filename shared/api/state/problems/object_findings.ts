/** Lists what needs attention in a ReleaseSet, a Cluster, a source or a Notification. @module */
import type { Notification } from "../../kinds/notification.ts";
import type { Cluster, HelmRegistry, ReleaseSet } from "../../kinds/types.ts";
import { ORIGINAL_REPOSITORY_ANNOTATION } from "../../metadata_keys.ts";
import { PULL_REQUESTS_LISTED } from "../../queries/pull_requests.ts";
import { isNewRootSource } from "../first_push.ts";
import { isCurrent } from "../is_current.ts";
import type { StoredCondition } from "../release_state.ts";
import { formatShortHeadline, OUTAGES, readSetHeadline } from "../set_headline.ts";
import { findClusterStep } from "../sets/set_actions.ts";
import { suggestSetCommands } from "../sets/set_commands.ts";
import { maskMessage, parseAwaitedParent, parseFrozenCluster } from "../stored_text.ts";
import type { Finding } from "./finding.ts";
import { describeClusterOutage, findSourceFailure, identifySourceFailure } from "./outages.ts";

/**
 * An object other than a Release that can have findings. `HelmRegistry` stands for all source kinds, because they share
 * the status fields that this module reads.
 */
export type Reporter = ReleaseSet | Cluster | HelmRegistry | Notification;

type Draft = Omit<Finding, "signature" | "next"> & Partial<Finding>;

/**
 * Returns the findings of a ReleaseSet, a Cluster, a source or a Notification.
 * @param now in ms since the epoch
 */
export function inspectObject(object: Reporter, now: number): Finding[] {
  const { kind, metadata: { name } } = object;
  const drafts = kind === "ReleaseSet"
    ? inspectReleaseSet(object as ReleaseSet, now)
    : kind === "Cluster"
    ? inspectCluster(object as Cluster)
    : kind === "Notification"
    ? requireTrue(object, "Ready")
    : inspectSource(object as HelmRegistry);
  return drafts.map((one) => ({
    next: `convoy get ${kind.toLowerCase()} ${name} -o yaml`,
    signature: maskMessage(one.summary ?? one.message, [name]),
    ...one,
  }));
}

function findCondition({ status }: Reporter, type: string): StoredCondition | undefined {
  return status?.conditions?.find((condition) => condition.type === type);
}

/** Returns a finding unless the condition `type` is True for the current spec. A suspended object always gets one. */
function requireTrue(object: Reporter, type: string): Draft[] {
  const found = findCondition(object, type);
  if (object.spec.suspend) return [{ type, state: "Paused", reason: "Suspended", message: "spec.suspend is true" }];
  if (!found) return [{ type, state: "Waiting", reason: "Pending", message: `${type} is not reported yet` }];
  if (!isCurrent(found, object)) {
    return [{ type, state: "Stale", reason: "Outdated", message: `The spec has changed since ${type} was reported` }];
  }
  const { status, reason, message } = found;
  return status === "True" ? [] : [{ type, state: status === "False" ? "Failing" : "Waiting", reason, message }];
}

/** Reports the conditions that indicate a problem when they are True. */
function requireFalse({ status }: Reporter, ...types: string[]): Draft[] {
  return (status?.conditions ?? []).filter((c) => types.includes(c.type) && c.status === "True")
    .map(({ type, reason, message }) => ({ type, state: "Waiting", reason, message }));
}

function inspectReleaseSet(set: ReleaseSet, now: number): Draft[] {
  const { name } = set.metadata;
  const rollout = requireTrue(set, "RolloutSucceeded").map((finding): Draft => {
    const [suggested] = suggestSetCommands(set, now);
    return {
      ...finding,
      summary: finding.state === "Stale" ? undefined : formatShortHeadline(set),
      next: suggested?.command ?? `convoy status releaseset/${name}`,
      nextNamespace: suggested?.namespace,
      // Hide the finding of a set with `observeOnly`, because each of its Releases reports its own comparison with Git.
      isEffect: finding.reason === "ObserveOnly",
      causedBy: findCauseOfWait(set, finding),
      // Do not group these findings across sets, because the user decides about each set's revision separately.
      ...["WaitingForApproval", "Pinned"].includes(finding.reason) && { signature: name },
    };
  });
  // Report an invalid template or entry of `spec.items` on the set. No Release can report it, because the error keeps
  // the set from writing the Release.
  const unbuilt = (set.status?.problems ?? []).filter(({ reason }) =>
    ["InvalidTemplate", "InvalidItem"].includes(reason)
  )
    .map(({ cluster, item, reason, message }): Draft => ({
      state: "Failing",
      reason,
      message: `Cluster ${cluster}${item ? `, item ${item}` : ""}: ${message}`,
      signature: maskMessage(message, [name, cluster]),
    }));
  const deletion = { next: `convoy approve ${name} --deletion`, signature: name };
  return [
    ...rollout,
    ...unbuilt,
    ...requireFalse(set, "DeletionBlocked").map((one) => ({ ...one, ...deletion })),
    ...requireFalse(set, "DeletionPending"),
  ];
}

function findCauseOfWait(set: ReleaseSet, { reason, message }: Draft): string | undefined {
  const { metadata: { namespace }, spec, status } = set;
  const toCluster = (type: string, name: string | undefined): string | undefined =>
    name && `${type} ${spec.clusters.namespace ?? namespace}/${name}`;
  const parent = parseAwaitedParent(message);
  if (parent) return `Parent ${parent}`;
  if (reason === "WaitingForSource") return findSourceFailure(message, namespace);
  if (reason === "Frozen") return toCluster("Freeze", parseFrozenCluster(message));
  if (reason !== "ClustersUnreachable" && reason !== "WaitingForClusters") return undefined;
  const step = readSetHeadline(set).step?.step;
  const outage = status?.problems?.find((one) =>
    OUTAGES.includes(one.reason) && findClusterStep(set, one.cluster) === step
  );
  return toCluster("Cluster", outage?.cluster);
}

function inspectCluster(cluster: Cluster): Draft[] {
  const { namespace, name } = cluster.metadata;
  const paused = {
    summary: "It is paused, so Convoy neither updates nor checks it",
    next: `convoy unpause cluster/${name}`,
  };
  return [
    ...requireTrue(cluster, "Reachable").map((one): Draft => ({
      ...one,
      ...one.state === "Paused" && paused,
      ...one.reason === "Unreachable" && { summary: describeClusterOutage(name, one.message) },
      explains: [`Cluster ${namespace}/${name}`],
    })),
    ...requireFalse(cluster, "CredentialsExpiring", "InClusterUnapproved", "Deleting"),
    ...requireFalse(cluster, "Frozen").map((one): Draft => ({
      ...one,
      state: "Paused",
      reason: "Frozen",
      next: `convoy status cluster/${name}`,
      isHold: true,
      explains: [`Freeze ${namespace}/${name}`],
    })),
  ];
}

function inspectSource(source: HelmRegistry): Draft[] {
  const { kind, metadata: { namespace, name, annotations }, status } = source;
  const explain = (one: Draft, message = one.message): Draft => ({
    ...one,
    explains: [identifySourceFailure(kind, `${namespace}/${name}`, one.reason, message)],
  });
  const ready = requireTrue(source, "Ready").map((one) => explain(one));
  const [first] = ready;
  // A ReleaseSet creates and manages copies of a GitRepository to pin commits. A paused or waiting copy needs no action
  // from the user, so report only the failures of a copy.
  if (annotations?.[ORIGINAL_REPOSITORY_ANNOTATION]) return ready.filter(({ state }) => state === "Failing");
  if (first?.reason === "RefNotFound") {
    return [{
      ...first,
      state: isNewRootSource(source) ? "Waiting" : first.state,
      next: `convoy sync gitrepo/${name}`,
    }];
  }
  if (first && (first.state !== "Failing" || kind === "GitRepository")) return ready;
  const artifacts = [...status?.artifacts ?? [], ...status?.dependencies ?? []].flatMap((
    { name, reason, message = "" },
  ) => reason ? explain({ state: "Failing", reason, message: `${name}: ${message}` }, message) : []);
  // Keep one finding per cause, because a registry outage fails every artifact in the same way.
  const failed = [...Map.groupBy(artifacts, ({ explains }) => explains![0]).values()].map(([one]) => one!);
  if (failed.length > 0 || first) {
    return [...ready.filter((one) => failed.every((f) => f.reason !== one.reason)), ...failed];
  }
  const listed = findCondition(source, PULL_REQUESTS_LISTED);
  const expiring = requireFalse(source, "CredentialsExpiring");
  if (!listed || listed.reason === "Succeeded") return expiring;
  const { reason, message } = listed;
  return [{ state: listed.status === "False" ? "Failing" : "Waiting", reason, message }, ...expiring];
}
