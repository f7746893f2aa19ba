/** Lists the Releases and ReleaseSets below a parent. @module */
import { findCondition } from "../../shared/kube/controller/mod.ts";
import {
  GROUP,
  listGeneratorNames,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SET,
  RELEASE_SETS,
  type ReleaseInventory,
  RELEASES,
  type ReleaseSet,
} from "../../shared/api/mod.ts";
import {
  DesignedWaits,
  isAtRest,
  isReachedBySet,
  listTargetSuppliers,
  type Neighbors,
  readSelectedProgress,
} from "../../shared/api/state/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { isIgnored } from "../../shared/cluster/health/mod.ts";
import { setLabel } from "../../shared/hub/mod.ts";
import { ignoreForbidden, ignoreNotFound, keyOf, type KubeClient, StatusError } from "../../shared/kube/client/mod.ts";
import { managedEntries } from "../../shared/status/inventory/mod.ts";

export interface Descendant<T> {
  object: T;
  parent: Release;
  /** Whether it waits as designed. */
  isWaiting: boolean;
}

export interface Descendants {
  /**
   * Parents come before their children. The Releases of sets are included if a commit can bypass the steps, because the set has
   * no result for it then. `isExcused` means that the set does not update or await the Release at the moment.
   */
  releases: (Descendant<Release> & { isExcused: boolean })[];
  /** Without sets of pull requests. */
  sets: (Descendant<ReleaseSet> & { members: Release[] })[];
  /** Describes the uninstalls that have not finished. */
  uninstalls: string[];
}

/**
 * Descends into every parent, because the children of one that is held or has another source can still get the root's commits.
 * @throws Error if the user may not read a child
 */
export async function listDescendants(client: KubeClient, root: Release, signal: AbortSignal): Promise<Descendants> {
  const found: Descendants = { releases: [], sets: [], uninstalls: [] };
  const parents = new Map([[keyOf(root), root]]);
  try {
    for (const parent of parents.values()) {
      const inventory = await ignoreNotFound(
        client.get<ReleaseInventory>(RELEASE_INVENTORIES, parent.metadata, { signal }),
      );
      const entries = managedEntries(inventory).filter(({ group, kind, stale }) =>
        group === GROUP && !stale && (kind === RELEASES.kind || kind === RELEASE_SETS.kind)
      );
      for (const [namespace, listed] of Map.groupBy(entries, (entry) => entry.namespace)) {
        const hasSets = listed.some(({ kind }) => kind === RELEASE_SETS.kind);
        const neighbors = await listNeighbors(client, namespace, hasSets, signal);
        const { releases, sets, uninstalls } = selectChildren(
          parent,
          new Set(listed.map(({ kind, name }) => `${kind}/${name}`)),
          neighbors,
        );
        found.sets.push(...sets);
        found.uninstalls.push(...uninstalls);
        for (const child of releases.filter(({ object }) => !parents.has(keyOf(object)))) {
          found.releases.push(child);
          if (child.object.spec.hub) parents.set(keyOf(child.object), child.object);
        }
      }
    }
  } catch (error) {
    if (!(error instanceof StatusError) || error.code !== 403) throw error;
    const fix = "Ask for the role view in that namespace, or wait for single Releases";
    throw new Error(`Cannot check the children of release "${root.metadata.name}": ${error.message}. ${fix}`);
  }
  return found;
}

export function hasIgnoredHealth({ metadata }: Release | ReleaseSet): boolean {
  return isIgnored({ metadata } as unknown as JsonObject);
}

async function listNeighbors(
  client: KubeClient,
  namespace: string,
  needsSets: boolean,
  signal: AbortSignal,
): Promise<Neighbors> {
  const listing = client.list<ReleaseSet>(RELEASE_SETS, { namespace, signal });
  const sets = await (needsSets ? listing : ignoreForbidden(listing));
  return { sets: sets?.items ?? [], releases: (await client.list<Release>(RELEASES, { namespace, signal })).items };
}

/** @param names the parent's objects in this namespace, as `KIND/NAME` */
function selectChildren(parent: Release, names: ReadonlySet<string>, neighbors: Neighbors): Descendants {
  const waits = new DesignedWaits(() => neighbors);
  const describe = <T extends Release | ReleaseSet>(object: T): Descendant<T> => ({
    object,
    parent,
    isWaiting: isAtRest(waits.find(object)),
  });
  const active = neighbors.releases.filter(({ spec }) => spec.desiredState !== "Retired");
  const bySet = Map.groupBy(
    active.filter(({ metadata }) => !metadata.deletionTimestamp),
    ({ metadata }) => metadata.labels?.[RELEASE_SET],
  );
  const sets = neighbors.sets
    .filter((set) =>
      names.has(`ReleaseSet/${set.metadata.name}`) && !set.spec.items?.pullRequests && !hasIgnoredHealth(set)
    )
    .map((set) => ({ ...describe(set), members: bySet.get(setLabel(set.metadata.name)) ?? [] }));
  const excused = new Map(
    active.filter(({ metadata }) => names.has(`Release/${metadata.name}`)).map((one) => [one, false]),
  );
  for (const { object, members, isWaiting } of sets) {
    for (const member of members.filter((one) => bypassesSteps(one, object))) {
      const awaitsSet = isWaiting && readSelectedProgress(member).state === "Held";
      excused.set(member, awaitsSet || !isReachedBySet(member));
    }
  }
  const retired = neighbors.releases.filter(({ metadata, spec }) =>
    spec.desiredState === "Retired" && names.has(`Release/${metadata.name}`)
  );
  const uninstalls = [
    ...retired.flatMap(describeRetirement),
    ...sets.flatMap(({ object }) => describeDeletions(object)),
  ];
  return {
    sets,
    uninstalls,
    releases: [...excused].map(([release, isExcused]) => ({ ...describe(release), isExcused })),
  };
}

function describeRetirement(release: Release): string[] {
  const applied = findCondition(release.status?.conditions, "Applied");
  return applied?.reason === "Deleting" ? [`Release ${keyOf(release)} still waits: ${applied.message}`] : [];
}

export function describeDeletions(set: ReleaseSet): string[] {
  const conditions = ["DeletionBlocked", "DeletionPending"].map((type) => findCondition(set.status?.conditions, type));
  return conditions.flatMap((one) =>
    one?.status === "True" ? `ReleaseSet ${keyOf(set)} still waits: ${one.message}` : []
  );
}

function bypassesSteps(member: Release, { spec }: ReleaseSet): boolean {
  return spec.strategy.commits === "Follow" || listTargetSuppliers(member).length > 0 ||
    listGeneratorNames(member).length > 0;
}
