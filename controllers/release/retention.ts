/** Stores a Release's Renders, and deletes each one when the status stops referring to it. @module */
import {
  activeRender,
  durationMs,
  readSetRenders,
  type Release,
  type ReleaseStatus,
  type RenderRow,
} from "../../shared/api/mod.ts";
import { deleteRender, putRender, replaceChartRecord, selectLastCopies } from "../../shared/render/pipeline/mod.ts";
import { managedEntries } from "../../shared/status/inventory/mod.ts";
import type { Uses } from "./context.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import type { Rendered } from "../../shared/release/render/renderer.ts";
import type { DesiredState } from "../../shared/release/desired/mod.ts";

type References = Pick<ReleaseStatus, "renders" | "next" | "takeoverBase" | "setPreview">;

export function storeRender(client: KubeClient, release: Release, rendered: Rendered): ReturnType<typeof putRender> {
  return putRender(client, release, rendered.revision, rendered.objects, rendered);
}

/** Updates the values and notes of a Render that may have been stored earlier, from other inputs or without them. */
export async function updateChartRecord(
  { release, status, client }: Uses<"release" | "status" | "client">,
  { rendered: { renderRef, digests, chartRecord }, plan }: DesiredState,
): Promise<void> {
  if (!chartRecord || !digests) return;
  const isRepeated = plan.scope !== "All" && activeRender(status)?.inputs?.source === digests.source;
  if (isRepeated) return;
  await replaceChartRecord(
    client,
    { namespace: release.metadata.namespace ?? "", name: renderRef },
    digests.source,
    chartRecord,
  );
}

/** Deletes the Renders that lose their last reference with this change of the status. */
export async function deleteUnreferenced(
  { release, status, client }: Uses<"release" | "status" | "client">,
  change: References,
): Promise<void> {
  const list = ({ renders = [], next, takeoverBase, setPreview }: References) =>
    [renders, next ?? [], takeoverBase ?? [], setPreview ?? []].flat();
  const remaining = new Set(list({ ...status, ...change }).map(({ renderRef }) => renderRef));
  for (const { renderRef, size = 0 } of list(status)) {
    if (!renderRef || remaining.has(renderRef)) continue;
    await deleteRender(client, release.metadata.namespace ?? "", { renderRef, size });
  }
}

/**
 * Returns the names of the Renders that are exempt from the retention policy: the applied one, the active one, the
 * pinned one and those of a remediation. A pin to a revision protects the newest Render of that revision.
 */
export function protectedRenders(status: ReleaseStatus, pin: Release["spec"]["pin"]): string[] {
  const rows = status.renders ?? [];
  const pinned = pin?.revision === undefined ? undefined : rows.findLast((row) => row.revision === pin.revision);
  const remediation = [status.lastSuccessfulRenderRef, status.remediation?.renderRef];
  return [status.renderRef, rows.at(-1)?.renderRef, pin?.renderRef, pinned?.renderRef, ...remediation]
    .filter((r) => r !== undefined);
}

/**
 * Splits `status.renders`, which is ordered oldest first, into the Renders to keep and those to delete.
 * @param protectedRefs the Renders to keep regardless of the policy
 * @param now the current time in ms
 */
export function splitRenders(
  rows: readonly RenderRow[],
  policy: { count: number; maxAge?: string | undefined },
  protectedRefs: ReadonlySet<string>,
  now: number,
): { keep: RenderRow[]; drop: RenderRow[] } {
  const oldest = policy.maxAge === undefined ? -Infinity : now - durationMs(policy.maxAge);
  const keep: RenderRow[] = [];
  const drop: RenderRow[] = [];
  rows.forEach((row, i) => {
    const inCount = rows.length - i <= policy.count;
    const inAge = Date.parse(row.time) >= oldest;
    (protectedRefs.has(row.renderRef) || (inCount && inAge) ? keep : drop).push(row);
  });
  return { keep, drop };
}

/**
 * Deletes the Renders (stored copies of rendered manifests) that have expired under the Release's retention policy. An
 * expired Render stays in two cases:
 * - The Release's inventory or its ReleaseSet refers to it.
 * - It is the last Render that has a generated Secret value, such as a chart's random password.
 *
 * @returns the new `status.renders`; the same array if nothing was deleted
 */
export async function deleteExpiredRenders(
  { release, status, now, client, inventory }: Uses<"release" | "status" | "now" | "client" | "inventory">,
): Promise<ReleaseStatus["renders"]> {
  const { renders, resolvedRetentionPolicy = { count: 10 } } = status;
  const split = (needed: readonly string[]) =>
    splitRenders(renders ?? [], resolvedRetentionPolicy, new Set(needed), now);
  const needed = [...protectedRenders(status, release.spec.pin), ...readSetRenders(release).values()];
  if (split(needed).drop.length === 0) return renders;
  needed.push(...new Set(managedEntries(inventory()).map((entry) => entry.renderRef)));
  const expired = split(needed).drop.map((row) => row.renderRef);
  needed.push(...await selectLastCopies(client, { ...release, status }, expired));
  const { keep, drop } = split(needed);
  await deleteUnreferenced({ release, status, client }, { renders: keep });
  return drop.length > 0 ? keep : renders;
}
