/** Previews a rollback or a pin of earlier content, in the same way for a Release and for the Releases of a set. @module */
import { activeRender, type Release, RELEASES, type ReleaseSet } from "../../../../shared/api/mod.ts";
import {
  describeKeptSecrets,
  describeReturningSecrets,
  type DiffRequest,
  readRollbackPreviews,
  type RollbackPreview,
} from "../../../../shared/api/preview/mod.ts";
import { formatNames } from "../../../../shared/base/format/mod.ts";
import { hasReason } from "../../../../shared/kube/client/mod.ts";
import { Blocked } from "../../../../shared/release/common/mod.ts";
import { findPinnedRender } from "../../../../shared/release/desired/mod.ts";
import type { ApiConnection } from "../../../common/connect.ts";
import { formatError } from "../../../common/format_error.ts";
import { formatRows } from "../../../common/output.ts";
import { fetchCommitRange, toCommitRows } from "../../../explain/commits.ts";
import type { SetRequestContext } from "../set_run.ts";
import type { CommandIo } from "../shared.ts";
import { createDiffReader } from "./await_previews.ts";
import { printRequestPreview } from "./preview_request.ts";

/** Each preview reads a cluster. */
const MAX_SHOWN = 3;

/** A rollback does not depend on its preview, so a failure is a warning. */
async function warnAboutSecrets(
  api: ApiConnection,
  owner: { namespace?: string },
  request: DiffRequest,
  report: (text: string) => void,
): Promise<RollbackPreview[]> {
  try {
    const previews = await readRollbackPreviews(createDiffReader(api, owner), request);
    const warning = describeReturningSecrets(previews);
    if (warning) report(`warning: ${warning}`);
    const kept = describeKeptSecrets(previews);
    if (kept) report(`note: ${kept}`);
    const unread = previews.filter(({ unrestarted }) => unrestarted);
    if (unread.length > 0) {
      const workloads = formatNames([...new Set(unread.flatMap(({ unrestarted }) => unrestarted!))]);
      report(
        `warning: the configuration of these workloads goes back, but their Pods are not restarted: ${workloads}. ` +
          `To load it, run convoy restart for ${formatNames(unread.map(({ name }) => name))}`,
      );
    }
    return previews;
  } catch (error) {
    // A kube-apiserver does not serve the subresource.
    if (!hasReason(error, "NotFound")) {
      report(`warning: cannot check whether Secrets go back to earlier values: ${formatError(error)}`);
    }
    return [];
  }
}

/** Names the commits and the Secrets that go back. @param release the response to the request that has pinned it */
export async function previewReleaseReturn(api: ApiConnection, release: Release, io: CommandIo): Promise<void> {
  const { metadata, spec: { pin }, status = {} } = release;
  const from = activeRender(status)?.renderRef;
  const row = pin && findPinnedRender(pin, status);
  if (!from || !row || row instanceof Blocked || row.renderRef === from) return;
  const commits = toCommitRows(
    await fetchCommitRange(api.client, release, activeRender(status)!.revision, row.revision, io.printError),
  );
  const [running = [], target = []] = [from, row.renderRef].map((name) =>
    status.history?.findLast(({ renderRef, versions }) => renderRef === name && versions)?.versions
  );
  const changed = [[running, target], [target, running]].map(([own, other]) =>
    own!.filter((image) => !other!.includes(image)).join(", ")
  );
  const rows = [...changed.every(Boolean) ? [["Versions:", changed.join(" -> ")]] : [], ...commits];
  if (rows.length > 0) io.printError(formatRows(rows));
  await warnAboutSecrets(api, metadata, {
    resource: "releases",
    name: metadata.name,
    query: { from, to: row.renderRef },
  }, io.printError);
}

/** Names the Secrets that go back. With `io`, it also prints the changes and the hooks. Call it before the pin is stored. */
export async function previewSetReturn(
  { api, report }: SetRequestContext,
  { metadata }: ReleaseSet,
  { step, revision }: { step: number | undefined; revision?: string },
  io: CommandIo | undefined,
): Promise<void> {
  const query = { ...step && { step: `${step}` }, ...revision && { revision } };
  const previews = await warnAboutSecrets(
    api,
    metadata,
    { resource: "releasesets", name: metadata.name, query },
    report,
  );
  const unknown = previews.filter(({ renderRef }) => !renderRef).map(({ name }) => name);
  if (unknown.length > 0) {
    report(
      `warning: these Releases retain no Render of that content, so their objects are not compared: ${
        formatNames(unknown)
      }`,
    );
  }
  if (!io) return;
  const known = previews.filter(({ renderRef }) => renderRef);
  for (const { name, renderRef } of known.slice(0, MAX_SHOWN)) {
    const release = await api.client.get<Release>(RELEASES, { namespace: metadata.namespace!, name });
    io.print(`# Release ${name}`);
    await printRequestPreview(api, { ...release, spec: { ...release.spec, pin: { renderRef } } }, io);
  }
  const rest = known.slice(MAX_SHOWN).map(({ name }) => name);
  if (rest.length > 0) io.print(`# These Releases go back too: ${formatNames(rest)}`);
}
