/** `--wait` and `--dry-run` of `convoy unpause`, for each kind. @module */
import {
  type Cluster,
  CLUSTERS,
  type GitRepository,
  isDeletionRequested,
  type Release,
  RELEASES,
  type ReleaseSet,
  SET_NEXT,
} from "../../../shared/api/mod.ts";
import { describePendingSteps } from "../../../shared/api/preview/mod.ts";
import { describeFreeze, findPendingRevision, readFreeze, readReleaseState } from "../../../shared/api/state/mod.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import { keyOf, type KubeClient, type KubeObject } from "../../../shared/kube/client/mod.ts";
import type { Progress } from "../../../shared/relations/mod.ts";
import { isolateRelease } from "../../../shared/release/peers/stored_peers.ts";
import { createHoldContext, listRolloutHolds } from "../../../shared/release/preview/preview_holds.ts";
import type { ApiConnection } from "../../common/connect.ts";
import { formatError } from "../../common/format_error.ts";
import { UsageError } from "../../common/output.ts";
import { findKind, type Target } from "../../common/targets.ts";
import { findUsers, formatUsers } from "../../common/users.ts";
import { waitForSetInstalls, waitForSetUpdate } from "../../set/member_update.ts";
import { waitForSet } from "../../set/wait.ts";
import { waitForDeletion } from "../../wait/deletion.ts";
import { waitForFetch } from "../../wait/fetch.ts";
import type { WaitOptions } from "../../wait/poll.ts";
import { waitForRequest } from "../../wait/request.ts";
import { waitForRollout } from "../../wait/rollout.ts";
import { printRequestPreview } from "../common/preview/preview_request.ts";
import { printSetPreview } from "../common/preview/rollback.ts";
import { formatUninstallPlan, planUninstall } from "../common/preview/uninstall_plan.ts";
import type { CommandIo } from "../common/shared.ts";

/** An object of any kind that can be paused. */
export interface Pausable extends KubeObject {
  spec: Partial<Pick<Release["spec"], "suspend" | "desiredState"> & Pick<Cluster["spec"], "freeze">>;
}

/** Whether the object is a Release whose deletion was requested, so that unpausing it would uninstall it. */
export function isDeletedRelease({ kind, metadata }: KubeObject): boolean {
  return kind === RELEASES.kind && isDeletionRequested({ metadata });
}

/** Fails before the first request if its result could not be awaited. @throws UsageError, Error */
export async function checkWaitable(client: KubeClient, targets: readonly Target[]): Promise<void> {
  if (targets.some(({ resource }) => resource.kind === "Notification")) {
    throw new UsageError("Cannot use --wait with a Notification: it starts no rollout");
  }
  const clusters = targets.filter(({ resource }) => resource.kind === "Cluster");
  for (const target of new Map(clusters.map((target) => [target.namespace, target])).values()) {
    await findUsers(client, await client.get(CLUSTERS, target));
  }
}

/** @param requested the response to the request */
export async function waitForUnpause(client: KubeClient, requested: Pausable, options: WaitOptions): Promise<Pausable> {
  switch (requested.kind) {
    case "Release":
      if (isDeletedRelease(requested)) {
        await waitForDeletion(client, RELEASES, requested, options);
        return requested;
      }
      await waitForSetUpdate(client, requested as Release, options);
      return await waitForRequest(client, requested as Release, "suspend", options);
    case "ReleaseSet":
      return (await waitForSet(client, requested as ReleaseSet, options)).set;
    case "Cluster":
      await waitForCluster(client, requested as Cluster, options);
      return requested;
    default:
      return await waitForFetch(client, findKind(requested.kind)!, requested as GitRepository, options);
  }
}

/** Waits for every Release on the Cluster, so that one failure does not hide the others. @throws Error */
async function waitForCluster(client: KubeClient, cluster: Cluster, options: WaitOptions): Promise<void> {
  const { name } = cluster.metadata;
  const freeze = readFreeze(cluster, options.clock.now());
  const hold = cluster.spec.suspend ? `Cluster ${name} is still paused` : freeze && describeFreeze(name, freeze);
  if (hold) throw new Error(`The request is stored, but nothing is rolled out: ${hold}`);
  const failures: string[] = [];
  const collect = (error: unknown): void => void failures.push(formatError(error));
  for (const set of (await findUsers(client, cluster)).sets) {
    await waitForSetInstalls(client, set, name, options).catch(collect);
  }
  for (const release of (await findUsers(client, cluster)).releases) {
    const report = (text: string): void => options.report(`Release ${keyOf(release)}: ${text}`);
    await waitForReleased(client, release, { ...options, report }).catch(collect);
  }
  if (failures.length === 0) return;
  throw new Error(
    `The request is stored, but ${formatCount(failures.length, "rollout")} on Cluster ${name} did not succeed: ` +
      formatList(failures, 10),
  );
}

/** Waits for a Release whose Cluster is no longer paused or frozen. */
async function waitForReleased(client: KubeClient, release: Release, options: WaitOptions): Promise<void> {
  const { mode } = readReleaseState(release);
  if (mode === "Delete") return await waitForDeletion(client, RELEASES, release, options);
  if (mode === "Observe") return;
  await waitForSetUpdate(client, release, options);
  const { metadata } = await waitForRollout(client, release, {
    ...options,
    isSynced: true,
    allowScaledDown: true,
    timeoutMessage: `Release ${keyOf(release)} was not rolled out`,
    evaluateFirst: evaluateClusterHold,
  });
  if (metadata.annotations?.[SET_NEXT]) {
    options.report("warning: its ReleaseSet has not promoted a newer revision to it");
  }
}

/** The Release's generation does not change with its Cluster, so only its status shows that the hold has ended. */
function evaluateClusterHold(release: Release): Progress<Release> | undefined {
  const { spec, status } = release;
  const { reason } = readReleaseState(release).conditions.Applied.current ?? {};
  if (status?.freeze || reason === "Frozen") return { pending: "it still reports the freeze" };
  if (reason === "Retired") return { done: release };
  if (reason !== "Suspended") return undefined;
  if (!spec.suspend) return { pending: "it still reports that its Cluster is paused" };
  const isBehind = findPendingRevision(release) !== undefined || release.metadata.annotations?.[SET_NEXT];
  return isBehind ? undefined : { done: release };
}

/** Prints what the end of a pause or a freeze would deploy. @param planned the result of the request's dry run */
export async function printUnpausePreview(api: ApiConnection, planned: Pausable, io: CommandIo): Promise<void> {
  if (planned.kind === "Notification") return;
  if (isDeletedRelease(planned)) {
    return io.print(formatUninstallPlan(await planUninstall(api, planned as Release, true)));
  }
  if (planned.kind === "Release") return await printRequestPreview(api, planned as Release, io);
  if (planned.kind === "ReleaseSet") return await printSetPreview(api, planned as ReleaseSet, io);
  const users = await findUsers(api.client, planned);
  if (planned.kind !== "Cluster") {
    return io.print(`A new revision would be deployed by: ${formatUsers(users) || "no Release"}`);
  }
  for (const release of users.releases) {
    const pending = await describePending(api, release, planned as Cluster);
    if (pending) io.print(`Release ${keyOf(release)}: ${pending}`);
  }
  for (const set of users.sets) {
    io.print([`ReleaseSet ${keyOf(set)}:`, ...describePendingSteps(set, io.clock.now())].join("\n  "));
  }
}

/**
 * Describes what would happen to a Release once its Cluster is unpaused or unfrozen. The rollout may stay blocked for
 * another reason, so this function runs the same checks as the controller.
 * @param cluster the Cluster as it would be once it is unpaused or unfrozen
 */
async function describePending(api: ApiConnection, stored: Release, cluster: Cluster): Promise<string | undefined> {
  const { spec, status = {} } = stored;
  const { mode, conditions: { Applied: { stored: applied } } } = readReleaseState(stored);
  if (mode === "Delete") return "its deletion would continue";
  const revision = findPendingRevision(stored);
  if (!revision) {
    return applied?.reason === "Frozen" ? applied.message : status.source ? undefined : "it is not deployed yet";
  }
  // Ignore `dependsOn`, because unpausing or unfreezing the Cluster may also unblock the Releases that it names.
  const release = { ...stored, spec: { ...spec, dependsOn: [] } };
  const context = createHoldContext(api.client, release, api.clock.now(), isolateRelease(api.client, release, cluster));
  const rendered = { renderRef: "", ...status.next, revision, digest: "" };
  const [hold] = await listRolloutHolds(context, { rendered, objects: [] });
  const order = spec.dependsOn?.length ? " once its dependencies are ready" : "";
  return `revision ${revision} ${hold ? `would keep waiting: ${hold.message}` : `would be deployed${order}`}`;
}
