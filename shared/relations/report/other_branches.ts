/** A commit has results only on its own branch. This finds the commit to use on the others, and what is known of each. @module */
import { GIT_REPOSITORIES, type GitRepository, isHash, isSameRemote } from "../../api/mod.ts";
import { type KnownBranch, type MergeInfo, type OtherBranch, readPlacedName } from "../../api/state/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import { digestFollowedRef } from "../../hub/source_use/mod.ts";
import { type Branch, loadBranch } from "../../hub/unaffected/mod.ts";
import { ignoreForbidden, keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { Changes } from "../changed.ts";
import { findBranch, type RevisionQuery } from "../queries.ts";
import { StoredHub } from "../stored_view.ts";
import type { Application, RelationView } from "../view.ts";
import { isGranted, toCommitInfo } from "./commit_range.ts";

const HEADS = "refs/heads/";
const MAX_BRANCHES = 10;
const MAX_NAMES = 10;

/** Says since which commit each GitRepository of these applications is known. */
export async function listKnownBranches(
  view: RelationView,
  roots: readonly Application[],
  clock: Clock,
): Promise<KnownBranch[]> {
  return (await groupByBranch(view, roots, clock)).keys().take(MAX_BRANCHES).map((branch) => ({
    repository: keyOf(branch.repository),
    branch: getName(branch.repository),
    since: toCommitInfo(branch, branch.commits.length - 1),
  })).toArray();
}

/**
 * Lists the branches of the same repository that lack the commit, if their applications read a path that it changes.
 * @param own the branches that have the commit
 */
export async function listOtherBranches(
  view: RelationView,
  roots: readonly Application[],
  own: readonly Branch[],
  { revision, clock }: { revision: string; clock: Clock },
): Promise<OtherBranch[]> {
  const source = own.find(({ repository }) => getName(repository));
  if (!source) return [];
  const age = source.findAge(revision)!;
  const refs = new Set(own.map(({ repository }) => digestFollowedRef(repository)));
  const isOther = (one: GitRepository): boolean =>
    isSibling(one, source.repository) && !refs.has(digestFollowedRef(one));
  const groups = await groupByBranch(view, roots, clock, isOther);
  const merges = findMerges([source, ...groups.keys()], revision);
  const { merged = [], isDropped } = source.commits[age]!;
  const others = new Map<string, OtherBranch>();
  for (const [branch, applications] of groups) {
    const merge = describeMerge(branch, merges.get(branch));
    // A promotion need not return to the branch from which it came.
    if (!merge.commit && (isDropped || merged.some((id) => branch.findAge(id) !== undefined))) continue;
    const changes = new Changes(view, branch);
    for (const application of applications.filter((one) => source.touches(age, changes.listPaths(one)))) {
      const other = others.getOrInsert(`${merge.branch} ${merge.commit?.sha}`, { ...merge, names: [], count: 0 });
      if (other.count++ >= MAX_NAMES) continue;
      other.names.push(application.metadata.name);
      const title = readPlacedName(application);
      if (title) other.titles = { ...other.titles, [application.metadata.name]: title };
    }
  }
  return others.values().take(MAX_BRANCHES).toArray();
}

/** Returns undefined unless a commit of another branch has reached that of the application through a merge. */
export async function readMerge(
  client: KubeClient,
  application: Application,
  { revision = "", signal }: Omit<RevisionQuery, "clock">,
): Promise<MergeInfo | undefined> {
  if (!isHash(revision)) return undefined;
  const hub = new StoredHub(client, application.metadata.namespace!, signal);
  await hub.loadManagers(application);
  const target = await findBranch(hub.toView(), application);
  if (!target || !getName(target.repository) || target.findAge(revision) !== undefined) return undefined;
  const { items } = await ignoreForbidden(client.list<GitRepository>(GIT_REPOSITORIES, { signal })) ??
    await client.list<GitRepository>(GIT_REPOSITORIES, { namespace: target.repository.metadata.namespace!, signal });
  const branches = [target];
  const refs = new Set([digestFollowedRef(target.repository)]);
  for (const repository of items.filter((one) => isSibling(one, target.repository))) {
    if (refs.has(digestFollowedRef(repository))) continue;
    refs.add(digestFollowedRef(repository));
    branches.push(await loadBranch(client, repository));
  }
  const age = findMerges(branches, revision).get(target);
  return age === undefined ? undefined : describeMerge(target, age);
}

/** Returns the age of the first commit that contains the revision in each branch, also by way of another branch. */
function findMerges(branches: readonly Branch[], revision: string): Map<Branch, number> {
  const found = new Map<Branch, number>();
  for (const branch of branches) {
    const age = branch.findAge(revision);
    if (age !== undefined) found.set(branch, age);
  }
  for (const [source, first] of found) {
    const containing = new Set([first]);
    for (let age = first - 1; age >= 0; age--) {
      const { skips = 0, isUnlinked } = source.commits[age]!;
      if (!isUnlinked && containing.has(age + 1 + skips)) containing.add(age);
    }
    const contains = (id: string): boolean => containing.has(source.findAge(id) ?? -1);
    for (const target of branches.filter((one) => !found.has(one))) {
      const age = target.listAncestors(0).findLast((one) => {
        const { revision, merged = [] } = target.commits[one]!;
        return [revision, ...merged].some(contains);
      });
      if (age !== undefined) found.set(target, age);
    }
  }
  return found;
}

function describeMerge(branch: Branch, age: number | undefined): MergeInfo {
  return { branch: getName(branch.repository)!, ...age !== undefined && { commit: toCommitInfo(branch, age) } };
}

/** Groups the applications that may know the commits of their branch. */
async function groupByBranch(
  view: RelationView,
  roots: readonly Application[],
  clock: Clock,
  isSelected: (repository: GitRepository) => boolean = () => true,
): Promise<Map<Branch, Application[]>> {
  const groups = new Map<Branch, Application[]>();
  const selected = new Map<string, Branch | undefined>();
  const grants = new Map<string, Promise<boolean>>();
  for (const root of roots) {
    await clock.awaitTimeSlice?.();
    const found = await findBranch(view, root);
    const key = found ? keyOf(found.repository) : "";
    const branch = selected.getOrInsertComputed(key, () => found && isSelected(found.repository) ? found : undefined);
    if (!branch) continue;
    const { namespace = "" } = root.metadata;
    if (await grants.getOrInsertComputed(`${namespace} ${key}`, () => isGranted(view.client, namespace, branch))) {
      groups.getOrInsert(branch, []).push(root);
    }
  }
  return groups;
}

function isSibling(repository: GitRepository, other: GitRepository): boolean {
  return getName(repository) !== undefined && isSameRemote(repository.spec.url, other.spec.url);
}

/** Returns undefined for a tag or a fixed commit. */
function getName({ status }: GitRepository): string | undefined {
  return status?.observedRef?.startsWith(HEADS) ? status.observedRef.slice(HEADS.length) : undefined;
}
