/** Reads a following root's Releases and the tool's objects, and tells the applications from their parents. @module */
import { formatOrigin, type Release, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../shared/api/mod.ts";
import { mapLimit } from "../../shared/base/runtime/mod.ts";
import { OWNER_LABEL } from "../../shared/cluster/target/mod.ts";
import { formatTitle, type KubeClient, type KubeObject } from "../../shared/kube/client/mod.ts";
import type { EntryKey } from "../../shared/status/inventory/mod.ts";
import { listAll } from "../common/list_all.ts";
import type { Located, Sites } from "./sites.ts";
import { type Member, readMember, sortAfter, sortUnits, type Unit } from "./units.ts";

/** One object of the tool. It lacks a Deployer if it exists only in Git, and members if it has no Release. */
export interface FollowedUnit extends Unit {
  root: Release;
  title: string;
  isParent: boolean;
  /** Whether it is converted to a ReleaseSet. */
  isSet: boolean;
}

export interface FollowedTree {
  /** In the order of a switch. */
  applications: FollowedUnit[];
  /** Each one precedes its children. */
  parents: FollowedUnit[];
}

export async function readFollowedTree(hub: KubeClient, sites: Sites, root: Release): Promise<FollowedTree> {
  const query = { namespace: root.metadata.namespace!, labelSelector: `${OWNER_LABEL}=${root.metadata.uid}` };
  const live = new Map((await sites.readTool(root)).map((located) => [located.deployer.title, located]));
  const releases = (await Array.fromAsync(listAll<Release>(hub, RELEASES, query)))
    .filter(({ spec, metadata }) => spec.convertedFrom && !metadata.deletionTimestamp);
  const sets = (await Array.fromAsync(listAll<ReleaseSet>(hub, RELEASE_SETS, query)))
    .flatMap(({ spec }) => (spec.template.spec as Release["spec"]).convertedFrom ?? []);
  const members = Map.groupBy(
    await mapLimit(releases, (release) => readMember(hub, release)),
    ({ release }) => formatOrigin(release.spec.convertedFrom!),
  );
  const setTitles = new Set(sets.map(formatOrigin));
  const origins = [...releases.map(({ spec }) => spec.convertedFrom!), ...sets];
  const ancestors = new Set(origins.flatMap(({ parents = [] }) => parents));
  const entries = root.spec.render.convert!.objects.map((object) => formatTitle(object as unknown as KubeObject));
  const titles = new Set([...entries, ...ancestors, ...members.keys(), ...setTitles]);
  const tree: FollowedTree = { applications: [], parents: [] };
  for (const title of titles) {
    const located = live.get(title);
    const isSet = setTitles.has(title);
    const own = members.get(title) ?? [];
    if (!located && own.length === 0 && !isSet) continue;
    const isParent = !isSet && (ancestors.has(title) || (located !== undefined && mayGetChildren(root, located, own)));
    if (isParent) located?.deployer.children?.forEach((child) => titles.add(child));
    const deployers = located ? [{ ...located, members: own }] : [];
    tree[isParent ? "parents" : "applications"].push({ root, title, isParent, isSet, members: own, deployers });
  }
  return { applications: sortUnits(tree.applications), parents: sortAfter(tree.parents, isChildOf) };
}

export function isChildOf({ title }: FollowedUnit, { deployers }: FollowedUnit): boolean {
  return deployers.some(({ deployer }) => deployer.children?.includes(title));
}

/** Whether a commit can give the root an application through this object, which has none in Git yet. */
function mayGetChildren(root: Release, { deployer: { children, objects } }: Located, members: Member[]): boolean {
  const isArgo = ({ group, kind }: EntryKey): boolean => group === "argoproj.io" && /^Application(Set)?$/.test(kind);
  if (members.length === 0) {
    return children !== undefined ||
      objects.every((one) => isArgo(one) || one.kind === "AppProject" || one.group.endsWith(".toolkit.fluxcd.io"));
  }
  // The root does not convert the children of another repository, or those of a generator that it lacks.
  const isForeign = ({ release: { spec }, objects }: Member): boolean =>
    objects.some(isArgo) || (Boolean(children?.length) &&
      (spec.convertedFrom!.error !== undefined || spec.source.git?.repository !== root.spec.source.git?.repository));
  return children !== undefined && !members.some(isForeign);
}
