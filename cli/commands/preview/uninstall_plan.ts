/** Describes what deleting or retiring a Release does to its objects. @module */
import { isOrphaned } from "../../../shared/release/common/queries.ts";
import { listRemaining, previewUninstall } from "../../../shared/release/preview/preview_uninstall.ts";
import { previewNamespaceRemoval } from "../../../shared/release/changes/namespace.ts";
import { readPeers } from "../../../shared/release/peers/read_peers.ts";
import { activeRender, goesToHub, type Release } from "../../../shared/api/mod.ts";
import { formatCount } from "../../../shared/base/format/mod.ts";
import { getDisposableNamespace } from "../../../shared/cluster/apply/mod.ts";
import { hookPhases } from "../../../shared/render/pipeline/mod.ts";
import { areHooksDisabled } from "../../../shared/release/diff/mod.ts";
import { formatObjectRef, managedEntries, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import type { ApiConnection } from "../../common/connect.ts";
import { readInventory, readRender } from "./compare.ts";
import { tryOnCluster } from "./preview_request.ts";

const MAX_LISTED = 50;
/** An unreachable cluster must not delay the plan for long. */
const CHECK_LIMIT_MS = 30_000;

export interface UninstallPlan {
  release: Release;
  deleted: ManagedEntry[];
  /** The objects that stay, with the reason. */
  kept: Map<ManagedEntry, string>;
  /** Unset if the Render cannot be read. */
  hooks: string[] | undefined;
  /** Why the protections of the objects in `deleted` were not checked. */
  unchecked?: string | undefined;
  /** What `createNamespace.deletionPolicy: Delete` does. */
  namespace?: { name: string; isDeleted: boolean; text: string } | undefined;
}

/** @param isDeletion whether the Release is deleted, so that `spec.deletionPolicy` applies */
export async function planUninstall(api: ApiConnection, release: Release, isDeletion = false): Promise<UninstallPlan> {
  const inventory = await readInventory(api.client, release);
  const entries = managedEntries(inventory);
  const isOrphaning = isDeletion && isOrphaned(release);
  const orphanCause = release.spec.observeOnly ? "the Release only observes it" : "the deletion policy is Orphan";
  const kept = new Map<ManagedEntry, string>();
  for (const entry of entries) {
    if (isOrphaning) kept.set(entry, orphanCause);
    else if (goesToHub(release, entry.group)) kept.set(entry, "objects in the hub are deleted only by pruning");
  }
  const candidates = entries.filter((entry) => !kept.has(entry));
  const checked = candidates.length === 0 ? new Map() : await tryOnCluster(
    api,
    release,
    (target, signal) => previewUninstall({ release, client: api.client, target, signal }, candidates),
    CHECK_LIMIT_MS,
  );
  for (const [entry, reason] of typeof checked === "string" ? [] : checked) kept.set(entry, reason);
  const namespace = isDeletion && !isOrphaning ? await planNamespace(api, release) : undefined;
  for (const entry of namespace?.isDeleted ? candidates : []) {
    if ((entry.kind === "Namespace" ? entry.name : entry.namespace) === namespace!.name) kept.delete(entry);
  }
  const isLost = !inventory && !isOrphaning && activeRender(release.status) !== undefined;
  return {
    release,
    deleted: candidates.filter((entry) => !kept.has(entry)),
    kept,
    namespace,
    hooks: candidates.length === 0 && !isLost ? [] : await listDeleteHooks(api, release).catch(() => undefined),
    unchecked: isLost
      ? "The inventory is missing, so all objects with the Release's owner label are uninstalled"
      : typeof checked === "string"
      ? checked
      : undefined,
  };
}

async function planNamespace(api: ApiConnection, release: Release): Promise<UninstallPlan["namespace"]> {
  const { client } = api;
  const name = getDisposableNamespace(release);
  const result = name && await tryOnCluster(
    api,
    release,
    async (target, signal) =>
      await previewNamespaceRemoval({ release, client, target, signal, peers: await readPeers(client, release) }),
    CHECK_LIMIT_MS,
  );
  if (!name || !result) return undefined;
  const deletes = `Deletes Namespace ${name} with everything in it, including volume claims`;
  if (typeof result === "string") {
    const text = `${deletes}, if it was created with deletionPolicy: Delete and is neither used nor protected.`;
    return { name, isDeleted: true, text };
  }
  const { kind, reason } = result.denial ?? {};
  if (kind === "keep") return { name, isDeleted: false, text: `Keeps Namespace ${name}: ${reason}` };
  return { name, isDeleted: true, text: reason ? `${deletes}, but not yet: ${reason}` : `${deletes}.` };
}

async function listDeleteHooks({ client }: ApiConnection, release: Release): Promise<string[]> {
  const renderRef = release.status?.renderRef ?? activeRender(release.status)?.renderRef;
  if (!renderRef || areHooksDisabled(release)) return [];
  const { objects } = await readRender(client, release, renderRef);
  return objects.filter((object) => hookPhases(object, "Upgrade").some((phase) => phase.endsWith("Delete")))
    .map(({ kind, metadata }) => `${kind} ${metadata.name}`);
}

export function formatUninstallPlan(plan: UninstallPlan): string {
  const { release, deleted, kept, hooks, unchecked } = plan;
  const { metadata: { namespace, name }, spec } = release;
  const unless = unchecked ? ", unless they are protected or belong to another Release" : "";
  const until = plan.namespace ? " only if their namespace is" : "";
  const lines = [
    ...formatSection(`Deletes ${formatCount(deleted.length, "object")}${unless}:`, deleted.map(formatObjectRef)),
    ...formatKept(`Keeps ${formatCount(kept.size, "object")}:`, kept),
    ...hooks ? formatSection("Runs the delete hooks:", hooks) : ["Runs its delete hooks, if it has any."],
    ...unchecked ? [`${unchecked}. Protected objects, such as bound volume claims, are kept${until}.`] : [],
    ...plan.namespace ? [plan.namespace.text] : [],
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
