/** Implements `convoy unpin` for a Release. @module */
import {
  activeRender,
  findOpenRollback,
  isHash,
  matchesRevision,
  type Release,
  RELEASE_SET,
  RELEASES,
  removeImageName,
  shortenRevisions,
  SYNC_REQUESTED_AT,
} from "../../../../shared/api/mod.ts";
import { formatNamespaceFlag, isRolledBack, isUndoneByPin } from "../../../../shared/api/state/mod.ts";
import { ignoreForbidden, type KubeClient } from "../../../../shared/kube/client/mod.ts";
import { fetchCommitRange } from "../../../explain/commits.ts";
import { resolveCommit } from "../../../wait/commit.ts";
import { parseTimeout, poll, type PollOptions, rereadRelease } from "../../../wait/poll.ts";
import { sendAction } from "../../common/change.ts";
import { type CommandIo, releasePath } from "../../common/shared.ts";
import type { PinOptions } from "../set_pin.ts";
import { askForFix, OPTIONAL_WAIT_MS, warnOnFailure } from "./ask_for_fix.ts";
import { fetchManifest, readParent } from "./fetch_manifest.ts";

type Limit = Pick<PollOptions, "clock" | "timeoutMs">;

/** Returns the response to the request. */
export async function unpinRelease(
  client: KubeClient,
  path: string,
  options: PinOptions,
  io: CommandIo,
): Promise<Release> {
  const { dryRun, revision } = options;
  const limit = { clock: io.clock, timeoutMs: parseTimeout(options.timeout) };
  const brief = { ...limit, timeoutMs: Math.min(limit.timeoutMs, OPTIONAL_WAIT_MS) };
  const reading = client.raw<Release>({ method: "GET", path });
  // A plain unpin needs no permission to read the Release.
  const before = await (revision ? reading : ignoreForbidden(reading));
  const rollback = before && findOpenRollback(before);
  if (rollback && !revision && !dryRun) await warnOnFailure(fetchManifest(client, before, brief), io.printError);
  let fix: string | undefined;
  if (revision) fix = await findFix(client, before!, revision, dryRun ? undefined : limit, io);
  else if (rollback && io.confirm && !dryRun) {
    const current = await warnOnFailure(fetchSource(client, before, brief), io.printError) ?? before;
    const { next } = current.status!;
    if (next && next.renderRef !== rollback.replaced.renderRef) {
      const title = shortenRevisions(next.revision);
      const question = { undone: rollback.replaced.revision, newest: next.revision, title };
      if (await askForFix(client, current, question, io)) fix = next.renderRef;
    }
  } else if (before) await confirmRedeploy(before, options, io);

  const query = { revision: fix, reason: options.reason || undefined };
  const request = { method: "DELETE", path: `${path}/pin`, query } as const;
  const release = await sendAction<Release>(client, request, options, io.printError);
  // Unpinning makes the controller fetch the source again, so the response may not have the newest revision yet. Wait
  // for that fetch before telling the user which revision is the newest.
  if (rollback && !dryRun) {
    const isFetching = !fix && isReconciled(release);
    const synced = isFetching && await warnOnFailure(waitForSync(client, release, brief), io.printError);
    io.printError(describeNewest(synced || release));
  }
  return release;
}

/**
 * Returns the name of the pending Render, once that contains the fix.
 * @param limit undefined if the source must not be fetched
 * @throws Error if the source does not have the fix
 */
async function findFix(
  client: KubeClient,
  stored: Release,
  fix: string,
  limit: Limit | undefined,
  io: CommandIo,
): Promise<string> {
  const { name, labels } = stored.metadata;
  const failure = `Cannot unpin Release "${name}" with the fix "${fix}"`;
  let release = stored;
  // The chart version that was rolled back does not say which values it has.
  const isAmbiguous = limit && stored.spec.source.chart &&
    matchesRevision(findOpenRollback(stored)?.replaced.revision, fix);
  if (isAmbiguous || !await hasRendered(client, release, fix, io)) {
    if (!limit) throw new Error(`${failure}: the Release has not rendered it, and a dry run fetches nothing`);
    if (labels?.[RELEASE_SET] && stored.spec.pin) {
      throw new Error(
        `${failure}: the Release is pinned, so its ReleaseSet does not update it. Unpin it without --revision first`,
      );
    }
    io.printError(`fetching, because Release "${name}" may not have seen ${fix}`);
    const fetching = fetchManifest(client, release, limit);
    const needsManifest = hasNoRepository(stored) && (isAmbiguous || isHash(fix));
    await (needsManifest ? fetching : warnOnFailure(fetching, io.printError));
    await fetchSource(client, release, limit);
    release = await poll<Release>(async (signal) => {
      const current = await rereadRelease(client, stored, signal);
      if (await hasRendered(client, current, fix, io)) return { done: current };
      const pending =
        `${failure}: its source has no such revision, or that revision cannot be rendered. See "convoy status ${name}"`;
      return await resolveCommit(client, current, fix, signal) ? { pending } : { pending, failsIfLasting: pending };
    }, {
      ...limit,
      timeoutMs: Math.min(limit.timeoutMs, OPTIONAL_WAIT_MS),
      timeoutMessage: "The fix was not rendered",
    });
  }
  const { replaced } = findOpenRollback(release) ?? {};
  const undone = replaced?.revision;
  if (isHash(fix) && (await fetchCommitRange(client, release, undone, fix, io.printError))?.isUndone) {
    throw new Error(`${failure}: it is older than ${shortenRevisions(undone!)}, which was rolled back`);
  }
  return release.status?.next?.renderRef ?? fix;
}

/** Whether the Render that the Release deploys without its pin has the revision, or a later commit. */
async function hasRendered(client: KubeClient, release: Release, revision: string, io: CommandIo): Promise<boolean> {
  const { next } = release.status ?? {};
  const newest = next ?? activeRender(release.status);
  const names = [newest?.revision, ...Object.values(newest?.images ?? {}).map(removeImageName)];
  if (newest?.renderRef === revision || names.some((name) => matchesRevision(name, revision))) return true;
  const standIn = await resolveCommit(client, release, revision);
  if (!standIn) return false;
  if (hasNoRepository(release)) return await hasManifestOf(client, release, revision);
  // Without a pending Render, the source has what the Release runs, as it does after a revert.
  if (!next || standIn.rendered === next.revision) return true;
  return (await fetchCommitRange(client, release, standIn.revision, next.revision, io.printError))?.isUndone === false;
}

/** A commit then reaches the Release only through its manifest. */
function hasNoRepository({ spec: { source, render } }: Release): boolean {
  return !source.git && !render.helm?.valuesRepository;
}

/** Whether the parent has applied the commit, and the Release has rendered its current spec since. */
async function hasManifestOf(client: KubeClient, release: Release, commit: string): Promise<boolean> {
  const parent = await readParent(client, release);
  if (!parent || !(await resolveCommit(client, parent, commit))?.isApplied) return false;
  const { metadata } = await client.get<Release>(RELEASES, release.metadata);
  return release.status?.observedGeneration === metadata.generation;
}

/** Fetches the source with a sync that approves no new Render. */
async function fetchSource(client: KubeClient, release: Release, limit: Limit): Promise<Release> {
  const { metadata: { namespace = "", name }, spec, status } = release;
  if (!isReconciled(release)) {
    throw new Error(`Cannot fetch the source of Release "${name}" while it is paused or frozen: sync its source first`);
  }
  const body = { revision: spec.syncPolicy === "Manual" ? activeRender(status)?.renderRef : undefined };
  const path = `${releasePath(namespace, name)}/sync`;
  return await waitForSync(client, await client.raw<Release>({ method: "POST", path, body }), limit);
}

function isReconciled({ spec, status }: Release): boolean {
  return !spec.suspend && !status?.freeze;
}

function waitForSync(client: KubeClient, requested: Release, limit: Limit): Promise<Release> {
  return poll<Release>(async (signal) => {
    const current = await rereadRelease(client, requested, signal);
    const requests = [requested, current].map(({ metadata }) => metadata.annotations?.[SYNC_REQUESTED_AT]);
    return requests.includes(current.status?.handledSyncRequest)
      ? { done: current }
      : { pending: "it is being fetched" };
  }, { ...limit, timeoutMessage: `The source of Release "${requested.metadata.name}" was not fetched` });
}

/** Unlike a rollback, a pin to an earlier Render keeps nothing away after it has ended. */
async function confirmRedeploy(release: Release, { dryRun }: PinOptions, io: CommandIo): Promise<void> {
  if (dryRun || !io.confirm || !isUndoneByPin(release)) return;
  const source = `The source of Release "${release.metadata.name}"`;
  if (!await io.confirm(`${source} still has the changes that were rolled back. Deploy them again?`)) {
    throw new Error("Unpin was canceled, and nothing was changed");
  }
}

function describeNewest(release: Release): string {
  const { metadata: { name }, spec, status } = release;
  const revision = status?.next?.revision ?? activeRender(status)!.revision;
  const subject = `The newest revision of Release "${name}", ${shortenRevisions(revision)},`;
  if (isRolledBack(release)) {
    return `${subject} still has the changes that were rolled back, and will not be deployed. ` +
      `If it needs no further fix, run "convoy unpin ${name} --revision ${status!.next!.renderRef}${
        formatNamespaceFlag(release)
      }"`;
  }
  return `${subject} will be deployed ${spec.syncPolicy === "Manual" ? "after a sync" : "through the usual gates"}`;
}
