/** Brings the newest commit to the Releases of a following root, whose specs come from that commit. @module */
import { GIT_REPOSITORIES, type GitRepository, type Release, RELEASES } from "../../shared/api/mod.ts";
import { activePin, describeConversionError, readReleaseState, withholdsSpec } from "../../shared/api/state/mod.ts";
import { getOwner, OWNER_LABEL } from "../../shared/cluster/target/mod.ts";
import { parseReleaseKey } from "../../shared/hub/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../shared/kube/client/mod.ts";
import { isApplyingChildren } from "../../shared/release/common/mod.ts";
import { listAll } from "../common/list_all.ts";
import { waitForFetch } from "./fetch.ts";
import { poll, rereadRelease, type WaitOptions } from "./poll.ts";

/** Returns the root whose conversion the Release is. */
export async function findFollowingRoot(hub: KubeClient, release: Release): Promise<Release | undefined> {
  const owner = release.spec.convertedFrom && getOwner(release);
  const key = owner && parseReleaseKey(owner.release);
  const root = key && await ignoreNotFound(hub.get<Release>(RELEASES, key));
  return root?.spec.render.convert ? root : undefined;
}

/** Whether the root passes no commit on to its Releases by itself. */
export function isHeld(root: Release): boolean {
  return root.spec.suspend || activePin(root) !== undefined || root.spec.syncPolicy === "Manual";
}

/**
 * Waits for a requested fetch, and until the root has sent that commit or a later one to its Releases. A root that fails
 * counts as done, because its Releases report what they lack.
 * @throws Error
 */
export async function waitForConversion(
  client: KubeClient,
  root: Release,
  requested: GitRepository,
  options: WaitOptions,
): Promise<void> {
  const fetched = await waitForFetch(client, GIT_REPOSITORIES, requested, options);
  const revisions = new Set([fetched.status!.artifact!.revision]);
  await poll<true>(async (signal) => {
    const current = await rereadRelease(client, root, signal);
    const { status } = await client.get<GitRepository>(GIT_REPOSITORIES, fetched.metadata, { signal });
    revisions.add(status?.artifact?.revision ?? "");
    const hasRead = revisions.has(current.status?.attemptedRevision ?? "") &&
      readReleaseState(current).conditions.Applied.current !== undefined;
    return isHeld(current) || (hasRead && !isApplyingChildren(current))
      ? { done: true }
      : { pending: `Release ${root.metadata.name} has not converted the newest commit yet` };
  }, { ...options, timeoutMessage: `Release "${root.metadata.name}" did not convert the newest commit` });
}

/** Returns the Release that reports why a parent of this switched one cannot be built. This one then has an earlier spec. */
export async function findBrokenParent(client: KubeClient, release: Release): Promise<Release | undefined> {
  const owner = release.spec.convertedFrom?.parents && !release.spec.observeOnly && getOwner(release);
  if (!owner) return undefined;
  const query = { namespace: release.metadata.namespace!, labelSelector: `${OWNER_LABEL}=${owner.uid}` };
  for await (const other of listAll<Release>(client, RELEASES, query)) {
    if (withholdsSpec(other, release)) return other;
  }
}

export function describeBrokenParent({ metadata }: Release, parent: Release): string {
  return `Release "${metadata.name}" has the spec of an earlier commit: ${describeConversionError(parent)}`;
}
