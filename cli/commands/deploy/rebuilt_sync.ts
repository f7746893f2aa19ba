/**
 * Implements `convoy sync --rebuilt`. If Convoy's installation (the hub) is lost and set up again without a backup,
 * each Release waits for an approval before it changes objects that the old installation deployed. This command shows
 * those changes and approves them.
 * @module
 */
import { type Release, RELEASE_SETS, type ReleaseSet } from "../../../shared/api/mod.ts";
import { listOverwrites } from "../../../shared/api/state/mod.ts";
import { formatCount, formatNames } from "../../../shared/base/format/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { ignoreForbidden, keyOf } from "../../../shared/kube/client/mod.ts";
import { type ApiConnection, withConnection } from "../../common/connect.ts";
import { formatError } from "../../common/format_error.ts";
import { ExitCodeError, UsageError } from "../../common/output.ts";
import { listSelected, type Selection } from "../../common/targets.ts";
import { waitForRollout } from "../../wait/rollout.ts";
import { type ChangeOptions, sendAction, toWaitOptions } from "../common/change.ts";
import { type CommandIo, releasePath } from "../common/shared.ts";
import { diff } from "../inspect/diff.ts";

const REPEAT = "If more Releases report WaitingForSync later, run this command again";

/**
 * Finds the Releases that wait for this approval, prints their changes, and asks for confirmation. Each approval names
 * the printed Render (a snapshot of manifests), so it does not cover a commit that arrives later.
 * @throws UsageError, Error
 */
export async function syncRebuilt(
  selection: Selection,
  options: ChangeOptions & { yes?: boolean },
  io: CommandIo,
): Promise<void> {
  await withConnection(options, io.clock, async (api) => {
    const selected = await listSelected<Release>(api, selection);
    const unchecked = selected.filter(({ spec, status }) => !spec.observeOnly && !status?.history && !status?.next);
    if (unchecked.length > 0) {
      io.printError(
        `note: these Releases are not compared with their cluster yet: ${formatNames(unchecked.map(keyOf))}. ${REPEAT}`,
      );
    }
    const releases = selected.filter(({ status }) =>
      status?.overwrites && status.overwrites.renderRef === status.next?.renderRef &&
      status.approval?.renderRef !== status.next.renderRef
    );
    const later = await describeLaterSteps(api, selection);
    if (later) io.printError(later);
    if (releases.length === 0) {
      const scope = selection.allNamespaces ? "" : ` in namespace "${api.namespace}"`;
      return io.print(`No Release waits for a sync after a hub rebuild${scope}`);
    }
    const listing = (await mapLimit(releases, (release) => describeChanges(api, release))).join("\n\n");
    if (options.dryRun) return io.print(listing);
    io.printError(listing);
    if (!options.yes) {
      if (!io.confirm) {
        throw new UsageError("Cannot ask for confirmation without a terminal, so nothing was synced: pass --yes");
      }
      if (!await io.confirm(`Deploy these changes of ${formatCount(releases.length, "Release")}?`)) {
        throw new Error("The sync was canceled, and nothing was changed");
      }
    }
    await approveAll(api, releases, options, io);
  });
}

/**
 * Approves the manifests that each Release waits to deploy (`status.next`). It sends all requests before it waits for
 * any rollout, and one failure does not stop the others.
 * @throws ExitCodeError
 */
async function approveAll(
  { client, clock }: ApiConnection,
  releases: readonly Release[],
  options: ChangeOptions,
  io: CommandIo,
): Promise<void> {
  let failures = 0;
  const fail = (release: Release, error: unknown): undefined => {
    failures++;
    io.printError(`error: release "${keyOf(release)}": ${formatError(error)}`);
  };
  const requests = await mapLimit(releases, (release) => {
    const { metadata: { namespace = "", name }, status } = release;
    const body = { revision: status!.next!.renderRef, fetch: false, reason: options.reason || undefined };
    const request = { method: "POST", path: `${releasePath(namespace, name)}/sync`, body } as const;
    return sendAction<Release>(client, request, options, io.printError).catch((error) => fail(release, error));
  });
  const startedAt = clock.monotonic();
  for (const [index, requested] of requests.entries()) {
    if (!requested) continue;
    const title = `release "${keyOf(requested)}"`;
    const report = (text: string): void => io.printError(`${title}: ${text}`);
    const result = !options.wait || await waitForRollout(client, requested, {
      ...toWaitOptions(options, { clock, startedAt, report }, io),
      timeoutMessage: `Release "${requested.metadata.name}" was not synced`,
      revision: releases[index]!.status!.next!.renderRef,
      isSynced: true,
      allowScaledDown: true,
    }).catch((error) => fail(requested, error));
    if (result) io.print(`${title} ${options.wait ? "synced" : "will be synced"}`);
  }
  if (failures > 0) throw new ExitCodeError(1, `${failures} of ${formatCount(releases.length, "Release")} failed`);
}

/**
 * Describes what the Release would change, with a diff. The names of the objects come from the Release's status, so
 * they are shown even if the user may not read the diff.
 */
async function describeChanges(api: ApiConnection, release: Release): Promise<string> {
  const { metadata: { namespace = "", name }, spec, status } = release;
  const { renderRef, revision } = status!.next!;
  const lines = [
    `Release ${keyOf(release)} would deploy ${revision} to Cluster ${spec.cluster.name}, and change ${
      listOverwrites(status!.overwrites!)
    }`,
  ];
  try {
    const sides = { from: "live", revision: renderRef, output: "text" } as const;
    const { text, warnings = [] } = await diff({ ...api, namespace }, name, sides, (line) => lines.push(line));
    lines.push(...warnings.map((warning) => `warning: ${warning}`), text.trimEnd());
  } catch (error) {
    lines.push(`warning: its diff is not shown: ${formatError(error)}`);
  }
  return lines.join("\n");
}

/**
 * Returns a note that names the ReleaseSets that have yet to create some of their Releases. A set creates the Releases
 * of a step only when the earlier steps have passed, so this command cannot list those yet.
 */
async function describeLaterSteps(
  api: ApiConnection,
  { allNamespaces = false }: Selection,
): Promise<string | undefined> {
  const sets = await ignoreForbidden(
    listSelected<ReleaseSet>(api, { resource: RELEASE_SETS, named: [], allNamespaces }),
  );
  const unfinished = sets?.filter(({ status }) =>
    status?.steps?.some(({ revision, ownClusters }) => !revision && ownClusters)
  );
  if (!unfinished?.length) return undefined;
  return `note: these ReleaseSets have a step whose Releases are not created yet: ${
    formatNames(unfinished.map(keyOf))
  }. ${REPEAT}`;
}
