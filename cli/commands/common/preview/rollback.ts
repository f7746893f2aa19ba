/** Previews a rollback or a pin of earlier content, in the same way for a Release and for the Releases of a set. @module */
import { activeRender, type Release, RELEASES, type ReleaseSet } from "../../../../shared/api/mod.ts";
import type { Previewed } from "../../../../shared/api/preview/mod.ts";
import { formatNames } from "../../../../shared/base/format/mod.ts";
import { Blocked } from "../../../../shared/release/common/mod.ts";
import { findPinnedRender } from "../../../../shared/release/desired/mod.ts";
import type { ApiConnection } from "../../../common/connect.ts";
import { formatRows } from "../../../common/output.ts";
import { fetchCommitRange, toCommitRows } from "../../../explain/commits.ts";
import type { CommandIo } from "../shared.ts";
import { printRequestPreview } from "./preview_request.ts";

/** Each preview reads a cluster. */
const MAX_SHOWN = 3;

/**
 * Prints the commits and the image versions that a rollback of the Release undoes.
 * @param release the server's response to the rollback request, which has the new pin
 */
export async function previewReleaseReturn(api: ApiConnection, release: Release, io: CommandIo): Promise<void> {
  const { spec: { pin }, status = {} } = release;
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
}

/**
 * Prints the changes and the hooks of the rollouts that the server has planned in a dry run.
 * @param planned the result of the dry run
 */
export async function printSetPreview(
  api: ApiConnection,
  { metadata, preview }: Previewed<ReleaseSet>,
  io: CommandIo,
): Promise<void> {
  const rollouts = preview?.rollouts ?? [];
  for (const rollout of rollouts.slice(0, MAX_SHOWN)) {
    const { name, to, isPinned, alike = [] } = rollout;
    const release = await api.client.get<Release>(RELEASES, { namespace: metadata.namespace!, name });
    const spec = isPinned ? { ...release.spec, pin: { renderRef: to } } : release.spec;
    io.print(`# Release ${name}`);
    await printRequestPreview(api, { ...release, spec, preview: { rollouts: [rollout] } }, io);
    if (alike.length > 0) io.print(`# The Renders of these Releases change in the same way: ${formatNames(alike)}`);
  }
  const rest = rollouts.slice(MAX_SHOWN).flatMap(({ name, alike = [] }) => [name, ...alike]);
  if (rest.length > 0) io.print(`# These Releases change too: ${formatNames(rest)}`);
}
