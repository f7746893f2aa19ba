/** Describes what deleting or retiring a Release does to its objects. @module */
import { listReferences } from "../../../../shared/api/state/mod.ts";
import { ignoreForbidden, keyOf } from "../../../../shared/kube/client/mod.ts";
import { Blocked } from "../../../../shared/release/common/mod.ts";
import { activeRender, isOrphaned, type Release, RELEASES } from "../../../../shared/api/mod.ts";
import { formatCount } from "../../../../shared/base/format/mod.ts";
import { getDisposableNamespace, getLive } from "../../../../shared/cluster/apply/mod.ts";
import {
  entryId,
  formatObjectRef,
  managedEntries,
  type ManagedEntry,
} from "../../../../shared/status/inventory/mod.ts";
import type { ApiConnection } from "../../../common/connect.ts";
import { readInventory, readRender } from "./compare.ts";
import { tryOnCluster } from "./preview_request.ts";
import { forEachLimit } from "../../../../shared/base/runtime/mod.ts";
import type { Target } from "../../../../shared/cluster/target/mod.ts";
import { locateEntry } from "../../../../shared/release/changes/live.ts";
import { previewUninstall, type UninstallPreview } from "../../../../shared/release/preview/preview_removal.ts";
import { decideUninstall, explainKept, selectEntries } from "../../../../shared/release/changes/change_set.ts";
import { findDeleteHookRender, selectDeleteHooks } from "../../../../shared/release/changes/delete_hooks.ts";
import { checkPausedUninstall } from "../../../../shared/release/gates/pause.ts";
import { NO_ARTIFACTS, readSurroundings } from "../../../../shared/release/peers/stored_peers.ts";
import { listUninstallHolds } from "../../../../shared/release/preview/preview_holds.ts";

const MAX_LISTED = 50;
/** An unreachable cluster must not delay the plan for long. */
const CHECK_LIMIT_MS = 30_000;

export interface UninstallPlan {
  release: Release;
  deleted: ManagedEntry[];
  /** The objects that stay, with the reason. */
  kept: Map<ManagedEntry, string>;
  /** Unset if the Render cannot be read. */
  hooks: UninstallPreview["hooks"] | undefined;
  holds: string[];
  /**
   * Whether the Release is paused and the command deletes it together with its objects. The pause would then delay the
   * uninstall.
   */
  isPaused: boolean;
  /** The Releases of its namespace that read values from the deleted objects. */
  readers: string[];
  /** Why the protections of the objects in `deleted` were not checked. */
  unchecked: string | undefined;
  namespace: UninstallPreview["namespace"];
}

/** @param isDeletion whether the Release is deleted, so that `spec.deletionPolicy` applies */
export async function planUninstall(api: ApiConnection, release: Release, isDeletion = false): Promise<UninstallPlan> {
  const { client } = api;
  const inventory = await readInventory(client, release);
  const isOrphaning = isDeletion && isOrphaned(release);
  const isLost = !inventory && !isOrphaning && activeRender(release.status) !== undefined;
  const changes = decideUninstall(release, managedEntries(inventory), isDeletion);
  const deletesObjects = isLost || selectEntries(changes, "Delete").length > 0;
  const renderRef = deletesObjects && findDeleteHookRender(release);
  const render = renderRef ? await readRender(client, release, renderRef).catch(() => undefined) : { objects: [] };
  const name = isDeletion && !isOrphaning ? getDisposableNamespace(release) : undefined;
  const ctx = {
    release,
    client,
    wallTime: api.clock.now(),
    inventory: () => inventory,
    objects: render?.objects ?? [],
  };
  const estimate: UninstallPreview = {
    changes,
    hooks: selectDeleteHooks(ctx.objects, release, ctx.wallTime),
    namespace: name ? { name, denial: undefined } : undefined,
  };
  const check = async (target: Target, signal: AbortSignal): Promise<UninstallPreview> =>
    await previewUninstall({ ...ctx, ...await readSurroundings(client, release), target, signal }, isDeletion);
  const checked = deletesObjects || name ? await tryOnCluster(api, release, check, CHECK_LIMIT_MS) : estimate;
  const [preview, failure] = typeof checked === "string" ? [estimate, checked] : [checked, undefined];
  const reasons = [...preview.changes].map(([entry, change]) => [entry, explainKept(change) ?? ""] as const);
  const deleted = reasons.flatMap(([entry, reason]) => reason ? [] : [entry]);
  const mode = isDeletion ? "Delete" : "Retire";
  const hub = await ignoreForbidden(readSurroundings(client, release, release.status?.next !== undefined));
  const inputs = { ...ctx, artifacts: NO_ARTIFACTS, signal: new AbortController().signal };
  const holds = hub && await ignoreForbidden(listUninstallHolds({ ...hub, ...inputs }, mode)) || [];
  return {
    release,
    deleted,
    readers: await listReaders(api, release, deleted),
    kept: new Map(reasons.filter(([, reason]) => reason)),
    namespace: preview.namespace,
    hooks: render && preview.hooks,
    holds: holds.map(({ message }) => message),
    isPaused: isDeletion && !isOrphaning &&
      checkPausedUninstall({ ...ctx, status: release.status ?? {} }) !== undefined,
    unchecked: isLost
      ? "The inventory is missing, so all objects with the Release's owner label are uninstalled"
      : failure,
  };
}

async function listReaders({ client }: ApiConnection, release: Release, deleted: ManagedEntry[]): Promise<string[]> {
  const ids = new Set(deleted.filter(({ kind }) => kind === "ConfigMap" || kind === "Secret").map(entryId));
  if (ids.size === 0) return [];
  const options = {
    namespace: release.metadata.namespace!,
    fieldSelector: `spec.cluster.name=${release.spec.cluster.name}`,
  };
  const { items = [] } = await ignoreForbidden(client.list<Release>(RELEASES, options)) ?? {};
  const isReader = ({ status }: Release): boolean =>
    listReferences(status).some(({ kind, name, clusterNamespace: namespace = "", supplier }) =>
      supplier === keyOf(release) && ids.has(entryId({ group: "", kind, namespace, name }))
    );
  return items.filter(isReader).map(({ metadata }) => `Release ${metadata.name}`);
}

function formatNamespace({ namespace, unchecked }: UninstallPlan): string[] {
  if (!namespace) return [];
  const { name, denial } = namespace;
  if (denial?.kind === "keep") return [`Keeps Namespace ${name}: ${denial.reason}`];
  const deletes = `Deletes Namespace ${name} with everything in it, including volume claims`;
  if (unchecked) {
    return [`${deletes}, if it was created with deletionPolicy: Delete and is neither used nor protected.`];
  }
  return [denial ? `${deletes}, but not yet: ${denial.reason}` : `${deletes}.`];
}

function formatHooks(hooks: UninstallPlan["hooks"]): string[] {
  if (hooks === undefined) return ["Runs its delete hooks, if it has any."];
  if (hooks instanceof Blocked) return [`Cannot run its delete hooks: ${hooks.message}`];
  if (typeof hooks === "string") return [`Delete hooks do not run: ${hooks}`];
  const names = new Set(hooks.map(({ object }) => `${object.kind} ${object.metadata.name}`));
  return formatSection("Runs the delete hooks:", [...names]);
}

export function formatUninstallPlan(plan: UninstallPlan): string {
  const { release, deleted, kept, hooks, unchecked } = plan;
  const { metadata: { namespace, name }, spec } = release;
  const unless = unchecked ? ", unless they are protected or belong to another Release" : "";
  const until = plan.namespace ? " only if their namespace is" : "";
  const lines = [
    ...formatSection(`Deletes ${formatCount(deleted.length, "object")}${unless}:`, deleted.map(formatObjectRef)),
    ...formatKept(`Keeps ${formatCount(kept.size, "object")}:`, kept),
    ...formatSection("Removes the values of:", plan.readers),
    ...formatHooks(hooks),
    ...unchecked ? [`${unchecked}. Protected objects, such as bound volume claims, are kept${until}.`] : [],
    ...formatNamespace(plan),
    ...formatSection("Is held:", plan.holds),
  ];
  const body = lines.length > 0 ? lines : ["It has no objects on the cluster."];
  return [`Release ${namespace}/${name} on Cluster ${spec.cluster.name}:`, ...body.map((line) => `  ${line}`)].join(
    "\n",
  );
}

/** Returns the lines that name the objects that a finished uninstall has left on the cluster. */
export async function describeRemaining(api: ApiConnection, plan: UninstallPlan): Promise<string[]> {
  const { release, deleted, kept } = plan;
  const { namespace, name } = release.metadata;
  const found = deleted.length === 0 && !plan.unchecked ? [] : await tryOnCluster(
    api,
    release,
    (target, signal) => listRemaining(target, deleted, signal),
    CHECK_LIMIT_MS,
  );
  const remaining = new Map(kept);
  for (const entry of typeof found === "string" ? [] : found) remaining.set(entry, "");
  const lines = formatKept(`Still on Cluster ${release.spec.cluster.name}:`, remaining);
  const advice = `"convoy events ${name} -n ${namespace}" lists them and why.`;
  if (typeof found === "string" || (plan.unchecked && deleted.length === 0)) {
    return [...lines, `The cluster was not checked for remaining objects. If any were kept, ${advice}`];
  }
  return found.length > 0 ? [...lines, `Protected objects were kept: ${advice}`] : lines;
}

function formatKept(title: string, kept: ReadonlyMap<ManagedEntry, string>): string[] {
  return formatSection(
    title,
    [...kept].map(([entry, reason]) => `${formatObjectRef(entry)}${reason && `: ${reason}`}`),
  );
}

function formatSection(title: string, items: readonly string[]): string[] {
  const more = items.length > MAX_LISTED ? [`and ${items.length - MAX_LISTED} more`] : [];
  const lines = [...items.toSorted().slice(0, MAX_LISTED), ...more];
  return items.length > 0 ? [title, ...lines.map((line) => `  ${line}`)] : [];
}

/** Returns the entries whose objects exist. */
async function listRemaining(
  target: Target,
  entries: readonly ManagedEntry[],
  signal: AbortSignal,
): Promise<ManagedEntry[]> {
  const remaining: ManagedEntry[] = [];
  await forEachLimit(entries, async (entry) => {
    const location = await locateEntry(entry, target);
    if (location && await getLive(target, location.resource, location.key, signal)) remaining.push(entry);
  });
  return remaining;
}
