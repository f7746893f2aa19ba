/** Brings the manifest of an application up to date, because a fix to its values or its chart version is a commit there. @module */
import { GIT_REPOSITORIES, parseCommit, type Release, RELEASES } from "../../../../shared/api/mod.ts";
import { getOwner } from "../../../../shared/cluster/target/mod.ts";
import { parseReleaseKey } from "../../../../shared/hub/mod.ts";
import { ignoreForbidden, ignoreReasons, keyOf, type KubeClient } from "../../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../../shared/kube/controller/mod.ts";
import { type Application, getChildId } from "../../../../shared/relations/mod.ts";
import { resolveCommit } from "../../../wait/commit.ts";
import { waitForFetch } from "../../../wait/fetch.ts";
import { poll, type PollOptions, rereadRelease } from "../../../wait/poll.ts";
import { requestFetch } from "../../deploy/set_sync.ts";

/** Returns the Release that applies the application's manifest, if the user may read it. */
export async function readParent(client: KubeClient, application: Application): Promise<Release | undefined> {
  const key = parseReleaseKey(getOwner(application)?.release ?? "");
  return key && await ignoreReasons(client.get<Release>(RELEASES, key), "Forbidden", "NotFound");
}

/**
 * Fetches the repositories of the parents, and waits until they have applied that commit. It skips one that the user may not sync.
 * @throws Error if a fetch or a parent fails
 */
export async function fetchManifest(
  client: KubeClient,
  application: Application,
  limit: Pick<PollOptions, "clock" | "timeoutMs">,
  visited = new Set<string>(),
): Promise<void> {
  const parent = await readParent(client, application);
  if (!parent || visited.has(keyOf(parent))) return;
  await fetchManifest(client, parent, limit, visited.add(keyOf(parent)));
  const { metadata, spec: { source: { git, namespace = metadata.namespace! }, suspend, pin } } = parent;
  if (!git || suspend || pin) return;
  const target = { resource: GIT_REPOSITORIES, namespace, name: git.repository };
  const requested = await ignoreForbidden(requestFetch(client, target, limit.clock));
  if (!requested) return;
  const waiting = { ...limit, startedAt: limit.clock.monotonic(), report() {} };
  const { status } = await waitForFetch(client, GIT_REPOSITORIES, requested, waiting);
  const revision = status!.artifact!.revision;
  await poll<void>(async (signal) => {
    const { isApplied } = await resolveCommit(client, parent, parseCommit(revision), signal) ?? {};
    const current = (await rereadRelease(client, parent, signal)).status ?? {};
    const { reason, message } = findCondition(current.conditions, "Applied") ?? {};
    const state = `Release "${metadata.name}" has not applied the newest commit: ${reason}: ${message}`;
    if (reason === "RenderFailed" && current.attemptedRevision === revision) return { failed: state };
    const own = current.unapplied?.find(({ object }) => object === getChildId(application));
    if (isApplied && own) return { failed: `Release "${metadata.name}" cannot apply its manifest: ${own.message}` };
    // Another team's manifest can keep the parent from finishing.
    const isOver = current.appliedGeneration !== undefined || current.unapplied || reason !== "Progressing";
    return isApplied && isOver ? { done: undefined } : { pending: state };
  }, { ...waiting, timeoutMessage: "Its manifest was not updated" });
}
