/** Creates a Release with its source and waits for it, for `convoy create release` and `convoy bootstrap`. @module */
import { CHANGE_REASON } from "../../../shared/api/history/mod.ts";
import {
  CLUSTERS,
  getClusterRef,
  getSourceRef,
  type GitRepository,
  isHubOnly,
  type Release,
  RELEASE_SET,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { OWNER_LABEL } from "../../../shared/cluster/target/mod.ts";
import { hasReason, ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../../common/connect.ts";
import { describeClustersElsewhere, findMatchingSource, hasSameUrlAndRef } from "../../create/existing.ts";
import type { NewSource } from "../../create/objects.ts";
import { parseTimeout } from "../../wait/poll.ts";
import { waitForRollout } from "../../wait/rollout.ts";
import { type ChangeOptions, sendAction, sendPatch } from "../common/change.ts";
import { type CommandIo, releasePath } from "../common/shared.ts";

export const FIELD_MANAGER = "convoy-cli";

export interface NewRelease {
  name: string;
  /** Unset if the user has named an existing source. */
  source: NewSource | undefined;
  /** @param sourceName the source that is created or reused for `source` */
  build(sourceName: string | undefined, existing: Release | undefined): Promise<Release>;
  /** Names the fields in which an existing Release does not fit the flags, or returns undefined if it fits. */
  describeDifferences(existing: Release, release: Release): string | undefined;
  /** Runs after all checks, and before the first write. */
  prepare?(): Promise<void>;
}

/** Checks everything before the first write, so that a rejected Release leaves nothing behind. */
export async function createRelease(
  api: ApiConnection,
  request: NewRelease,
  options: ChangeOptions,
  io: CommandIo,
): Promise<Release> {
  const { client, namespace } = api;
  const { name, source } = request;
  const { dryRun = false, reason } = options;
  const existing = await ignoreNotFound(client.get<Release>(RELEASES, { namespace, name }));
  if (existing?.metadata.deletionTimestamp) {
    throw new Error(`Release "${name}" is being deleted; retry when it is gone`);
  }
  const reused = source && await findMatchingSource(api, source, existing && getSourceRef(existing).name);
  const sourceName = reused ?? source?.object.metadata.name;
  const release = await request.build(sourceName, existing);
  if (reason) release.metadata.annotations = { ...release.metadata.annotations, [CHANGE_REASON]: reason };
  const isCorrection = existing !== undefined && await checkExisting(api, request, existing, release);
  const onWarning = (text: string): void => {
    // A dry run has not created the source.
    if (
      !dryRun || reused ||
      !text.includes(`"${sourceName ?? (request.prepare && getSourceRef(release).name)}" does not exist`)
    ) io.printError(`warning: ${text}`);
  };
  const write = (isDryRun: boolean): Promise<Release> => {
    const common = { fieldManager: FIELD_MANAGER, dryRun: isDryRun, ...isDryRun === dryRun && { onWarning } };
    if (!existing) return client.create(RELEASES, release, common);
    const change = { uid: existing.metadata.uid, spec: { source: release.spec.source } };
    return sendPatch(client, { resource: RELEASES, namespace, name }, change, { ...options, dryRun: isDryRun });
  };
  if (!existing) await checkCluster(api, release);
  if (!dryRun && (!existing || isCorrection)) await write(true);

  await request.prepare?.();
  const suffix = dryRun ? " (dry run)" : "";
  if (source) {
    const object = { ...source.object, metadata: { ...source.object.metadata, namespace } };
    let isReused = reused !== undefined;
    try {
      if (!isReused) await client.create(source.resource, object, { fieldManager: FIELD_MANAGER, dryRun, onWarning });
    } catch (error) {
      // A concurrent command may have created the same source.
      isReused = hasReason(error, "AlreadyExists") && await findMatchingSource(api, source, sourceName) === sourceName;
      if (!isReused) throw error;
    }
    io.print(`${source.resource.kind.toLowerCase()} "${sourceName}" ${isReused ? "reused" : "created"}${suffix}`);
  }
  const result = existing && !isCorrection ? existing : await write(dryRun);
  io.print(`release "${name}" ${isCorrection ? "configured" : existing ? "unchanged" : "created"}${suffix}`);
  if (isCorrection) {
    const { resource, name: previous } = getSourceRef(existing);
    io.printError(
      `note: its previous source is kept. If nothing else uses it, run ` +
        `"convoy delete ${resource.kind.toLowerCase()}/${previous} -n ${namespace}"`,
    );
  }
  if (!options.wait || (source && !reused)) return result;
  // An existing source may not have fetched the newest revision.
  const body = { reason: existing && !isCorrection && reason || undefined };
  return await sendAction(client, { method: "POST", path: `${releasePath(namespace, name)}/sync`, body }, options);
}

/**
 * Returns whether the Release gets the new source. That is so if it has never rendered anything and differs only in the
 * source object, as when a command is repeated with the `--secret` or the URL corrected.
 * @throws Error if the Release differs otherwise
 */
async function checkExisting(
  { client, namespace }: ApiConnection,
  { name, source, describeDifferences }: NewRelease,
  existing: Release,
  release: Release,
): Promise<boolean> {
  const differences = describeDifferences(existing, release);
  if (!differences) return false;
  const { metadata: { labels = {} }, spec, status } = existing;
  const current = getSourceRef(existing);
  const wanted = getSourceRef(release);
  const { git, chart } = spec.source;
  const renamed = git ? { git: { ...git, repository: wanted.name } } : { chart: { ...chart!, registry: wanted.name } };
  const differsInSource = source && current.resource === wanted.resource && current.namespace === wanted.namespace &&
    !describeDifferences({ ...existing, spec: { ...spec, source: { ...spec.source, ...renamed } } }, release);
  const isUnused = !status?.renders?.length && !status?.history?.length && !status?.next;
  if (differsInSource && isUnused && !labels[RELEASE_SET] && !labels[OWNER_LABEL]) return true;

  const live = differsInSource && await ignoreNotFound(client.get<GitRepository>(current.resource, current));
  const { secretRef } = source?.object.spec ?? {};
  const fix = live && secretRef && hasSameUrlAndRef(live, source) && !equalJson(live.spec.secretRef, secretRef)
    ? `The Secret must be set on the Release's source. Run this, and then repeat the command: kubectl patch ` +
      `${current.resource.plural}.${current.resource.group} ${current.name} -n ${namespace} --type merge ` +
      `-p '${JSON.stringify({ spec: { secretRef } })}'`
    : `Correct it with "kubectl edit release ${name} -n ${namespace}", or choose another name`;
  throw new Error(`Release "${name}" already exists with a different ${differences}, and was not changed. ${fix}`);
}

/** The Cluster of a Release cannot be corrected later. A user of a shared Cluster may be unable to read it. */
async function checkCluster(api: ApiConnection, release: Release): Promise<void> {
  if (isHubOnly(release)) return;
  try {
    await api.client.get(CLUSTERS, getClusterRef(release));
  } catch (error) {
    if (hasReason(error, "Forbidden")) return;
    if (!hasReason(error, "NotFound")) throw error;
    const { namespace, name } = release.spec.cluster;
    const elsewhere = await describeClustersElsewhere(api, name);
    throw new Error(
      `Cluster "${
        namespace ? `${namespace}/` : ""
      }${name}" does not exist: correct --cluster, or run "convoy cluster add"` +
        (elsewhere ? `. ${elsewhere}` : ""),
    );
  }
}

/** @param alternative ends the error about a pin or a paused source with a way to accept the current revision */
export async function waitForCreated(
  { client }: ApiConnection,
  release: Release,
  { timeout, alternative }: { timeout: string; alternative: string },
  io: CommandIo,
): Promise<string> {
  const { name } = release.metadata;
  const { status } = await waitForRollout(client, release, {
    clock: io.clock,
    newest: true,
    isSynced: true,
    alternative,
    timeoutMs: parseTimeout(timeout),
    timeoutMessage: `Release "${name}" was not rolled out`,
    report: io.printError,
    onProgress: (message) => io.printError(`waiting: ${message}`),
  });
  return `release "${name}" rolled out\nrevision: ${status!.source!.revision}`;
}
