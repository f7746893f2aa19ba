/** Waits until a ReleaseSet has given its Releases the revision that a hold has kept from them. @module */
import { type Release, type ReleaseSet, SET_ROLLOUT, type StepStatus } from "../../shared/api/mod.ts";
import {
  describeRevision,
  describeStep,
  findReleaseStep,
  isHeldFromSet,
  listSteps,
  parseStepRevision,
  readReleaseState,
} from "../../shared/api/state/mod.ts";
import { ignoreForbidden, type KubeClient } from "../../shared/kube/client/mod.ts";
import { formatSet, type Progress } from "../../shared/relations/mod.ts";
import { poll, rereadRelease, type WaitOptions } from "../wait/poll.ts";
import { findOwningSet, listMembers, rereadSet } from "./client.ts";

/** Returns immediately if the Release has no set that the user may read. @throws Error */
export async function waitForSetUpdate(client: KubeClient, release: Release, options: WaitOptions): Promise<void> {
  const owner = await ignoreForbidden(findOwningSet(client, release));
  if (!owner) return;
  await poll(async (signal) => {
    const set = await rereadSet(client, owner, signal);
    return checkMember(set, await rereadRelease(client, release, signal)) ?? { done: undefined };
  }, { ...options, timeoutMessage: `Release "${release.metadata.name}" has stored the request, but was not updated` });
}

/** Waits until the set has created the Releases that its steps have started on a cluster. @throws Error */
export async function waitForSetInstalls(
  client: KubeClient,
  owner: ReleaseSet,
  cluster: string,
  options: WaitOptions,
): Promise<void> {
  await poll(async (signal) => {
    const set = await rereadSet(client, owner, signal);
    const step = listSteps(set).find((step) => step.pending?.installs && isDue(step) && mayInclude(step, cluster));
    if (!step) return { done: undefined };
    const hasRelease = !set.spec.items &&
      (await listMembers(client, set)).some(({ spec }) => spec.cluster.name === cluster);
    return hasRelease ? { done: undefined } : describeWait(set, step, step.pending!.revision);
  }, { ...options, timeoutMessage: `${formatSet(owner)} did not create its Releases on Cluster ${cluster}` });
}

function checkMember(set: ReleaseSet, release: Release): Progress<never> | undefined {
  const step = listSteps(set)[(findReleaseStep(set, release) ?? 0) - 1];
  // The wait for the rollout reports the Release's own holds.
  if (!step || isHeldFromSet(readReleaseState(release))) return undefined;
  const { name, annotations } = release.metadata;
  const { outdated: { count = 0, releases = [] } = {}, pending } = step;
  const isOutdated = releases.includes(name) || count > releases.length;
  const isFrozen = pending?.updates && pending.revision !== step.revision && isDue(step);
  const due = isFrozen ? pending.revision : isOutdated ? step.revision : undefined;
  const given = parseStepRevision(annotations?.[SET_ROLLOUT])?.revision;
  return due === undefined || given === due ? undefined : describeWait(set, step, due);
}

/** Whether the step's pending changes have passed its gates, so that only holds can delay them. */
function isDue({ pending, revision, reason }: StepStatus): boolean {
  return pending?.revision === revision || reason === "Frozen";
}

function mayInclude({ clusterNames = [], ownClusters = 0 }: StepStatus, cluster: string): boolean {
  return clusterNames.includes(cluster) || ownClusters > clusterNames.length;
}

function describeWait(set: ReleaseSet, { step, state, message }: StepStatus, revision: string): Progress<never> {
  const cause = `${describeStep(set, step)} of ${formatSet(set)} has not brought revision ` +
    `${describeRevision(set, revision)}: ${message ?? state}`;
  // The failure of one pull request does not stop the updates of the others.
  if (!set.spec.suspend && (state !== "Failed" || set.spec.items?.pullRequests)) return { pending: cause };
  return { pending: cause, failsIfLasting: `The request is stored, but ${cause}` };
}
