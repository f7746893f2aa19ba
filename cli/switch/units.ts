/** Matches Releases with the other tool's objects by what they deploy, and orders the results. @module */
import {
  clusterKey,
  formatOrigin,
  isHubOnly,
  type Release,
  type ReleaseInventory,
  RELEASES,
} from "../../shared/api/mod.ts";
import { hasReason, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { entryId, type EntryKey, entryKey, monitoredEntries } from "../../shared/status/inventory/mod.ts";
import { readInventory } from "../commands/common/preview/compare.ts";
import { listAll } from "../common/list_all.ts";
import { readRecord } from "./record.ts";
import type { Located, Sites } from "./sites.ts";

export interface Member {
  release: Release;
  inventory: ReleaseInventory | undefined;
  objects: EntryKey[];
}

/** Releases and Deployers that share objects, and therefore switch together. Without a match it has no Deployer. */
export interface Unit {
  /** The root that converts them. */
  root?: Release;
  members: Member[];
  deployers: (Located & { members: Member[] })[];
}

/** Returns the units that contain the selected Releases. */
export async function findUnits(hub: KubeClient, sites: Sites, selected: Release[]): Promise<Unit[]> {
  const all = await listReleases(hub, selected);
  const units: Unit[] = selected.filter(isHubOnly)
    .map((release) => ({ members: [{ release, inventory: undefined, objects: [] }], deployers: [] }));
  for (const [cluster, releases] of Map.groupBy(selected.filter((release) => !isHubOnly(release)), clusterKey)) {
    const members = new Map<string, Member>();
    for (const release of [...releases, ...all.filter((other) => !isHubOnly(other) && clusterKey(other) === cluster)]) {
      if (!members.has(keyOf(release))) members.set(keyOf(release), await readMember(hub, release));
    }
    const deployers = (await sites.findDeployers(releases[0]!))
      .map((located) => ({ ...located, members: findMembers(located, [...members.values()]) }));
    const assigned = new Set<Member>();
    for (const release of releases) {
      const first = members.get(keyOf(release))!;
      if (assigned.has(first)) continue;
      const linked = new Set([first]);
      for (const member of linked) {
        assigned.add(member);
        for (const deployer of deployers) {
          if (deployer.members.includes(member)) deployer.members.forEach((other) => linked.add(other));
        }
      }
      units.push({
        members: sortAfter([...linked], dependsOn),
        deployers: sortAfter(deployers.filter(({ members }) => members.some((one) => linked.has(one))), follows),
      });
    }
  }
  return units;
}

/** Returns the units in the order of a switch to Convoy. */
export function sortUnits<T extends Unit>(units: T[]): T[] {
  // The order that the tool needs takes precedence over that of spec.dependsOn.
  const sorted = sortAfter(units, (a, b) => a.members.some((one) => b.members.some((other) => dependsOn(one, other))));
  return sortAfter(sorted, mustFollow);
}

/** Whether the tool needs the other unit to switch first. */
export function mustFollow(unit: Unit, { deployers }: Unit): boolean {
  return unit.deployers.some((one) => deployers.some((other) => follows(one, other)));
}

/** Lists the Releases of all namespaces, or else of the selected ones. */
async function listReleases(hub: KubeClient, selected: Release[]): Promise<Release[]> {
  try {
    return await Array.fromAsync(listAll<Release>(hub, RELEASES, {}));
  } catch (error) {
    if (!hasReason(error, "Forbidden")) throw error;
    const namespaces = [...new Set(selected.map(({ metadata }) => metadata.namespace!))];
    const lists = namespaces.map((namespace) => Array.fromAsync(listAll<Release>(hub, RELEASES, { namespace })));
    return (await Promise.all(lists)).flat();
  }
}

export async function readMember(hub: KubeClient, release: Release): Promise<Member> {
  const inventory = await readInventory(hub, release);
  return { release, inventory, objects: monitoredEntries(inventory).filter(({ stale }) => !stale).map(entryKey) };
}

/** A stopped tool's list of objects gets out of date, so the record counts as well. */
function findMembers({ deployer }: Located, members: Member[]): Member[] {
  const recorded = readRecord(deployer.object)?.releases ?? [];
  const ids = new Set(deployer.objects.map(entryId));
  return members.filter(({ release, objects }) => {
    const { convertedFrom, observeOnly } = release.spec;
    if (convertedFrom) return formatOrigin(convertedFrom) === deployer.title;
    return recorded.includes(keyOf(release)) ||
      ((recorded.length === 0 || observeOnly) && objects.some((object) => ids.has(entryId(object))));
  });
}

function follows(one: Located, other: Located): boolean {
  return one.site === other.site && one.deployer.after.includes(other.deployer.title);
}

function dependsOn({ release }: Member, { release: { metadata } }: Member): boolean {
  return release.metadata.namespace === metadata.namespace &&
    (release.spec.dependsOn ?? []).some(({ name }) => name === metadata.name);
}

/** Puts each item after those that it follows, and otherwise keeps the order. */
export function sortAfter<T>(items: readonly T[], isAfter: (item: T, other: T) => boolean): T[] {
  const visited = new Set<T>();
  const sorted: T[] = [];
  const visit = (item: T): void => {
    if (visited.has(item)) return;
    visited.add(item);
    items.filter((other) => isAfter(item, other)).forEach(visit);
    sorted.push(item);
  };
  items.forEach(visit);
  return sorted;
}
