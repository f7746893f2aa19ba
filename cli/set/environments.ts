/** Waits for a ReleaseSet with an environment for each pull request. One pull request never waits for another. @module */
import { getHeadCommit, isHeadCommit, type Release, type ReleaseSet, SET_ITEM } from "../../shared/api/mod.ts";
import { getRevision, getRolloutCondition, hasUnrecordedInputs } from "../../shared/api/state/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { ignoreForbidden, type KubeClient } from "../../shared/kube/client/mod.ts";
import {
  checkStatus,
  describeRollout,
  formatSet,
  listMemberWarnings,
  type Progress,
} from "../../shared/relations/mod.ts";
import { poll, type WaitOptions } from "../wait/poll.ts";
import { waitForRollout } from "../wait/rollout.ts";
import { listMembers, rereadSet } from "./client.ts";
import { checkSetHealth } from "./health.ts";

/** Waits for the Releases of the pull request whose head is `revision`, or else for all Releases. @throws Error */
export async function waitForEnvironments(
  client: KubeClient,
  set: ReleaseSet,
  options: WaitOptions & { revision?: string | undefined },
): Promise<{ set: ReleaseSet; summary: string }> {
  const commit = getRevision(set, options.revision) ? undefined : options.revision;
  const polling = { ...options, timeoutMessage: `${formatSet(set)} was not rolled out` };
  let warnings: string[] = [];
  const releases = await poll<Release[]>(async (signal) => {
    // The set writes its status before its Releases, so this order never yields a status that is older than them.
    const members = commit === undefined ? [] : await listMembers(client, set);
    warnings = [];
    set = await rereadSet(client, set, signal, (text) => warnings.push(text));
    return checkStatus(set) ??
      (commit === undefined ? await checkAll(client, set) : findReleases(set, members, commit));
  }, polling);
  if (commit === undefined) {
    // The result needs only the permission to read the set.
    const members = await ignoreForbidden(listMembers(client, set)) ?? [];
    for (const text of [...warnings, ...listMemberWarnings(members)]) options.report(`warning: ${text}`);
    return { set, summary: `rolled out\n${getRolloutCondition(set)!.message}` };
  }
  for (const release of releases) await waitForRollout(client, release, { ...polling, isSetMember: true });
  const names = formatNames(releases.map(({ metadata }) => metadata.name));
  return { set, summary: `rolled out to ${names}\nrevision: ${getHeadCommit(releases[0]!)}` };
}

async function checkAll(client: KubeClient, set: ReleaseSet): Promise<Progress<never[]>> {
  const { status } = getRolloutCondition(set)!;
  if (status === "False") return { failed: `Rollout of ${formatSet(set)} failed: ${describeRollout(set)}` };
  return status === "True"
    ? await checkSetHealth(client, set, undefined, undefined, false) ?? { done: [] }
    : { pending: describeRollout(set) };
}

/** Returns the Releases of the commit's pull request, once the set has created all of them. */
function findReleases(set: ReleaseSet, members: readonly Release[], commit: string): Progress<Release[]> {
  const active = members.filter(({ metadata }) => !metadata.deletionTimestamp);
  const items = new Set(active.filter((release) => isHeadCommit(release, commit)).map(getItem));
  if (items.size === 0) return { pending: `no Release has commit ${commit} yet; ${describeRollout(set)}` };
  const own = members.filter((release) => items.has(getItem(release)));
  const { installs = 0, installed = [] } = set.status?.finalStep?.pending ?? {};
  const mayLackRelease = own.length < items.size * (set.status?.clusters?.total ?? 0) &&
    (installs > installed.length ||
      installed.some((name) => items.values().some((item) => name.startsWith(`${set.metadata.name}-${item}-`))));
  const isComplete = !mayLackRelease && own.every((release) => active.includes(release));
  return isComplete ? { done: own } : { pending: describeRollout(set) };
}

/** Returns undefined once the set has given the Release the listed head of its pull request. */
export function checkEnvironmentUpdate(set: ReleaseSet, release: Release): Progress<never> | undefined {
  if (hasUnrecordedInputs(set)) return { pending: describeRollout(set) };
  const { name } = release.metadata;
  const { count = 0, releases = [] } = set.status?.finalStep?.outdated ?? {};
  // The list is sorted, and may be truncated.
  if (!releases.includes(name) && (count === releases.length || name < releases.at(-1)!)) return undefined;
  return { pending: `${formatSet(set)} has not updated it: ${describeRollout(set)}` };
}

function getItem({ metadata }: Release): string | undefined {
  return metadata.labels?.[SET_ITEM];
}
