/**
 * Previews the effects of the rollouts that an action starts: the objects that they delete, the manual changes that
 * they revert, and the earlier Secret values and configuration that they restore.
 * @module
 */
import {
  activeRender,
  API_VERSION,
  GROUP,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
} from "../../../shared/api/mod.ts";
import { NOTE, type PlannedRollout, type ReleaseReview } from "../../../shared/api/preview/mod.ts";
import { hasDrifted } from "../../../shared/api/state/mod.ts";
import { formatList, formatNames, formatObjectRef } from "../../../shared/base/format/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { hasReason, ignoreForbidden, ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { isOverLimit } from "../../../shared/release/changes/fleet_limit.ts";
import { selectRestarted } from "../../../shared/release/common/mod.ts";
import { managedEntries, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import type { RollbackPreview } from "../renders/rollback.ts";
import type { PreviewContext } from "./context.ts";

/**
 * The maximum number of Releases that a preview examines. Each Release costs a few reads, and the warnings of one
 * response are limited to 4,096 characters in total.
 */
const MAX_EXAMINED = 50;
const MAX_OBJECTS = 10;
/** The maximum number of names in a warning that lists an action's targets, such as the workloads of a restart. */
export const MAX_SUBJECTS = 40;
const UNLESS_KEPT = "unless they are protected or another Release may need them";

export function listNames(releases: readonly Release[]): string {
  return formatNames(releases.map(({ metadata }) => metadata.name).sort());
}

/**
 * Adds the rollouts that the action would start to `ctx.rollouts`, and warns about the objects that they would delete.
 * Releases with identical diffs share one entry.
 */
export async function addRollouts(
  ctx: PreviewContext,
  rollouts: readonly (readonly [Release, PlannedRollout])[],
): Promise<void> {
  const examined = limitExamined(ctx, rollouts, "deletions");
  const reviews = await mapLimit(examined, async ([release, rollout]) => {
    return { release, rollout, review: await readReview(ctx, release, rollout) };
  });
  for (const [first, ...rest] of Map.groupBy(reviews, ({ review }) => review?.diffKey).values()) {
    const alike = rest.map(({ rollout }) => rollout.name);
    if (first!.review) ctx.rollouts.push({ ...first!.rollout, ...alike.length > 0 && { alike } });
  }
  const hidden = listNames(reviews.flatMap(({ release, review }) => review ? [] : release));
  if (hidden) ctx.warn(`the changes and deletions of ${hidden} are not shown, because you may not get releases/diff`);
  const deletions = reviews.map(({ release, review }) => {
    const deleted = review?.consequences.filter(({ type }) => type === "Delete") ?? [];
    return { release, names: deleted.map(({ object }) => formatObjectRef(object!)) };
  });
  const limited = deletions.filter(({ release: { spec, status }, names }) =>
    isOverLimit(names.length, activeRender(status)?.objects ?? 0, spec.maxPrune)
  ).map(({ release }) => release);
  if (limited.length > 0) {
    ctx.warn(
      `the deletions of ${listNames(limited)} exceed spec.maxPrune, so they wait for "convoy sync --confirm-prune"`,
    );
  }
  warnByCluster(
    ctx,
    deletions.map(({ release, names }) => [release, formatNames(names, MAX_OBJECTS)]),
    (clusters) => `the rollout deletes these objects from ${clusters}, ${UNLESS_KEPT}`,
  );
}

/** Reads the summary of a planned rollout's diff. Returns undefined if the user may not read the diff. */
function readReview(
  { client }: PreviewContext,
  { metadata: { namespace } }: Release,
  { name, from, to, isPinned }: PlannedRollout,
): Promise<ReleaseReview | undefined> {
  const query = new URLSearchParams({ from, to, pin: `${isPinned}`, review: "summary" });
  const path = `/apis/${API_VERSION}/namespaces/${namespace}/releases/${name}/diff?${query}`;
  return ignoreForbidden(client.raw<{ review: ReleaseReview }>({ method: "GET", path }).then(({ review }) => review));
}

/** Warns about the drift that these Releases revert when they apply their objects, such as a `kubectl edit`. */
export async function warnAboutDrift(ctx: PreviewContext, releases: readonly Release[]): Promise<void> {
  const drifted = releases.filter(({ status }) =>
    !status?.conditions?.some(({ type, status }) => type === "InSync" && status === "True")
  );
  try {
    const lists = await mapLimit(limitExamined(ctx, drifted, "manual changes"), async (release) => {
      const changes = (await readEntries(ctx, release)).filter(hasDrifted)
        .map((entry) => `${formatObjectRef(entry)}: ${formatNames(entry.drift!.fields ?? ["missing"])}`);
      return [release, formatList(changes, MAX_OBJECTS)] as const;
    });
    warnByCluster(ctx, lists, (clusters) => `applying reverts these manual changes on ${clusters}`);
  } catch (error) {
    if (!hasReason(error, "Forbidden")) throw error;
    ctx.warn(
      "applying reverts manual changes on the cluster. They are not shown, because you may not get releaseinventories",
    );
  }
}

/**
 * Warns about the objects that the action affects. For a restart, the warning lists the restarted workloads. For a sync
 * with `prune: "confirm"`, it lists the objects that the sync deletes.
 */
export async function warnAboutSubjects(ctx: PreviewContext, release: Release): Promise<void> {
  const { action, warn } = ctx;
  const { lifecycle, cluster } = release.spec;
  const entries = await ignoreForbidden(readEntries(ctx, release));
  if (!entries) return warn("the affected objects are not shown, because you may not get releaseinventories");
  const selected = action === "restart"
    ? selectRestarted(entries.filter(({ stale }) => !stale), lifecycle?.workload)
    : entries.filter(({ stale }) => stale);
  if ("failed" in selected) return warn(`the restart would fail: ${selected.failed}`);
  const names = formatNames(selected.map(formatObjectRef), MAX_SUBJECTS);
  if (action === "restart") warn(`${NOTE}this restarts these workloads, one at a time: ${names}`);
  else if (names) warn(`this deletes these objects and their data from ${cluster.name}, ${UNLESS_KEPT}: ${names}`);
  if (action !== "restart" && selected.some(({ group, kind }) => group === GROUP && kind.startsWith("Release"))) {
    warn("deleting a Release or ReleaseSet also uninstalls its application, unless its deletion policy is Orphan");
  }
}

async function readEntries({ client }: PreviewContext, { metadata }: Release): Promise<ManagedEntry[]> {
  return managedEntries(await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, metadata)));
}

export function warnAboutReturns({ warn }: PreviewContext, previews: readonly RollbackPreview[]): void {
  const collect = (read: (preview: RollbackPreview) => string[] | undefined): string =>
    formatNames([...new Set(previews.flatMap((preview) => read(preview) ?? []))].sort(), MAX_OBJECTS);
  const secrets = collect((preview) => preview.secrets);
  if (secrets) warn(`these Secrets go back to earlier values, which may be revoked by now: ${secrets}`);
  const kept = collect((preview) => preview.keptSecrets);
  if (kept) warn(`${NOTE}these Secret values stay as they are on the cluster: ${kept}`);
  const workloads = collect((preview) => preview.unrestarted);
  if (workloads) {
    warn(
      `the configuration of these workloads is rolled back, but their Pods are not restarted: ${workloads}. ` +
        `To load the configuration, run convoy restart for ${
          collect(({ name, unrestarted }) => unrestarted && [name])
        }`,
    );
  }
  const unknown = collect(({ name, renderRef }) => renderRef ? [] : [name]);
  if (unknown) {
    warn(
      `these Releases have no stored Render of the revision that they return to, so their changes cannot be previewed: ${unknown}`,
    );
  }
}

export function describeHiddenSecrets(resource: string): string {
  return `cannot check whether Secrets go back to earlier values: you may not get ${resource}/diff`;
}

function limitExamined<T>({ warn }: PreviewContext, items: readonly T[], subject: string): T[] {
  if (items.length > MAX_EXAMINED) warn(`the ${subject} are shown for ${MAX_EXAMINED} of ${items.length} Releases`);
  return items.slice(0, MAX_EXAMINED);
}

/**
 * Warns with a list of names for each Release. `describe` returns the text that precedes the list. Releases with the
 * same list share one warning, which names their clusters.
 */
function warnByCluster(
  { warn }: PreviewContext,
  lists: readonly (readonly [Release, string])[],
  describe: (clusters: string) => string,
): void {
  for (const [list, group] of Map.groupBy(lists, ([, list]) => list)) {
    const clusters = new Set(group.map(([{ spec }]) => spec.cluster.name));
    if (list) warn(`${describe(formatNames([...clusters].sort()))}: ${list}`);
  }
}
