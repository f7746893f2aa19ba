/** Lists the Releases and ReleaseSets below some Releases. @module */
import {
  listGeneratorNames,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  type ReleaseSet,
} from "../api/mod.ts";
import { listTargetSuppliers } from "../api/state/mod.ts";
import type { JsonObject } from "../base/json/mod.ts";
import { isIgnored } from "../cluster/health/mod.ts";
import { getOwner } from "../cluster/target/mod.ts";
import { ignoreNotFound, keyOf } from "../kube/client/mod.ts";
import { entryId, managedEntries, type ManagedEntry } from "../status/inventory/mod.ts";
import type { CommitRow } from "./results/states.ts";
import { type Application, formatApplication, getChildId, isChildId, isSet, type RelationView } from "./view.ts";

export interface Relative {
  application: Application;
  relation: CommitRow["relation"];
  parent?: Release;
}

export interface Family {
  /** By {@link formatApplication}. */
  relatives: Map<string, Relative>;
  /** The children that a parent lists and the view lacks. */
  missing: Map<string, Release>;
  /** For each parent, the IDs of the objects that it has yet to prune. */
  stale: Map<string, Set<string>>;
  /** The result of {@link describeParents} before the listing. */
  parents: string;
}

const families = new WeakMap<readonly Application[], Promise<Family>>();
const inventories = new WeakMap<Release, ManagedEntry[]>();

/** The commits of one observation share the result, by passing the same list. */
export function listFamily(view: RelationView, roots: readonly Application[]): Promise<Family> {
  return families.getOrInsertComputed(roots, () => collect(view, roots));
}

/** Descends into every parent, because the children of one that is held or has another source can still get the commit. */
async function collect(view: RelationView, roots: readonly Application[]): Promise<Family> {
  const relatives = new Map<string, Relative>(
    roots.map((one) => [formatApplication(one), { application: one, relation: "Root" }]),
  );
  const family: Family = { relatives, missing: new Map(), stale: new Map(), parents: describeParents(view) };
  const add = (application: Application, parent: Release): void => {
    relatives.getOrInsert(formatApplication(application), { application, relation: "Descendant" }).parent = parent;
  };
  for (const { application: parent } of relatives.values()) {
    if (isSet(parent) || !parent.spec.hub || parent.spec.desiredState === "Retired") continue;
    const entries = inventories.get(parent) ??
      managedEntries(await ignoreNotFound(view.client.get<ReleaseInventory>(RELEASE_INVENTORIES, parent.metadata)));
    inventories.set(parent, entries);
    family.stale.set(keyOf(parent), new Set(entries.filter(({ stale }) => stale).map(entryId)));
    for (const entry of entries.filter((one) => isChildId(entryId(one)) && entryId(one) !== getChildId(parent))) {
      const key = keyOf({ metadata: entry });
      const child = (entry.kind === "Release" ? view.releases : view.sets).get(key);
      const members = child && isSet(child) ? view.listMembers(child) : [];
      if (entry.stale) {
        // The parent's result covers a removal. An adopted or moving child stays a root.
        const isRemoved = child && getOwner(child)?.release === keyOf(parent) && !view.findSet(child);
        for (const one of isRemoved ? [child, ...members] : []) relatives.delete(formatApplication(one));
      } else if (!child) family.missing.set(`${entry.kind} ${key}`, parent);
      else if (!isSet(child)) add(child, parent);
      else if (!child.spec.items?.pullRequests) {
        const isJudged = (one: Release): boolean =>
          relatives.has(formatApplication(one)) || (bypassesSteps(one, child) && !hasIgnoredHealth(child));
        for (const one of [child, ...members.filter(isJudged)]) add(one, parent);
      }
    }
  }
  return family;
}

export function bypassesSteps(member: Release, { spec }: ReleaseSet): boolean {
  return spec.strategy.commits === "Follow" || listTargetSuppliers(member).length > 0 ||
    listGeneratorNames(member).length > 0;
}

export function hasIgnoredHealth({ metadata }: Application): boolean {
  return isIgnored({ metadata } as unknown as JsonObject);
}

/** Changes whenever a parent reads, starts or applies a revision. */
export function describeParents(view: RelationView): string {
  return view.listParents().map(({ status }) =>
    [status?.attemptedRevision, status?.history?.at(-1)?.startedAt, status?.source?.revision].join()
  ).sort().join();
}
