/** Lists the commits to one application between two of its revisions. @module */
import { checkSourceGrant, GIT_REPOSITORIES, type Grant, GRANTS, parseCommit } from "../../api/mod.ts";
import type { CommitInfo, CommitRange } from "../../api/state/mod.ts";
import type { Branch } from "../../hub/unaffected/mod.ts";
import { ignoreForbidden, type KubeClient } from "../../kube/client/mod.ts";
import { Changes } from "../changed.ts";
import { findBranch } from "../queries.ts";
import { StoredHub } from "../stored_view.ts";
import { type Application, isSet, type RelationView } from "../view.ts";

const MAX_LISTED = 20;

/**
 * The two revisions between which commits are listed. For a Release, each is a revision of its source. For a
 * ReleaseSet, each is the ID of one of the set's revisions, optionally after a step's index: `STEP/REVISION`.
 */
export interface RevisionRange {
  from: string;
  to: string;
}

/** Returns undefined unless both revisions have recent commits of one branch. */
export async function listCommits(
  view: RelationView,
  application: Application,
  range: RevisionRange,
  max = MAX_LISTED,
): Promise<CommitRange | undefined> {
  const branch = await findBranch(view, application);
  if (!branch || !await isGranted(view.client, application.metadata.namespace!, branch)) return undefined;
  const changes = new Changes(view, branch);
  const findAge = (text: string): number => {
    if (!isSet(application)) return branch.findAge(text) ?? Infinity;
    const [, step, revision = text] = /^(\d+)\/(.+)$/.exec(text) ?? [];
    // Find the commit that brought this revision to the step. Skip rollbacks in the history, because the caller may be
    // listing the commits that a rollback undid. That needs the commit from the original promotion or pin.
    const { sources } =
      application.status?.history?.findLast((one) =>
        one.step === Number(step) && one.revision === revision && ["Promotion", "Pin"].includes(one.trigger)
      ) ?? {};
    return sources
      ? Math.min(...sources.map((source) => branch.findAge(source.revision) ?? Infinity))
      : changes.findRevisionAge(application, revision);
  };
  const from = findAge(range.from);
  const to = findAge(range.to);
  if (from + to === Infinity) return undefined;
  const shipped = listMissing(branch, to, from);
  const undone = listMissing(branch, from, to);
  // A reset to an earlier commit only undoes commits, although it was fetched later.
  const isUndone = to > from || (shipped.length === 0 && undone.length > 0);
  const ages = (isUndone ? undone : shipped).filter((age) => changes.concerns(application, age));
  const commits = ages.slice(0, max).map((age) => toCommitInfo(branch, age));
  return { commits, omitted: ages.length - commits.length, isUndone };
}

/** Returns the ages of the commits that `age` contains and `other` does not. */
function listMissing(branch: Branch, age: number, other: number): number[] {
  // A commit to which the branch has returned has several entries.
  const toHash = (one: number): string | undefined => parseCommit(branch.commits[one]!.revision);
  const seen = new Set(branch.listAncestors(other).map(toHash));
  return branch.listAncestors(age).filter((one) => !seen.has(toHash(one)) && seen.add(toHash(one)));
}

/** Like {@link listCommits}, but reads from the API. */
export async function readCommitRange(
  client: KubeClient,
  application: Application,
  range: RevisionRange,
  signal: AbortSignal,
): Promise<CommitRange | undefined> {
  const hub = new StoredHub(client, application.metadata.namespace!, signal);
  await hub.loadManagers(application);
  return await listCommits(hub.toView(), application, range);
}

/** Whether the namespace may know the branch's commits. A client that may not list Grants has read the repository as a user. */
export async function isGranted(client: KubeClient, user: string, { repository }: Branch): Promise<boolean> {
  const { namespace = "", name } = repository.metadata;
  const grants = namespace === user ? undefined : await ignoreForbidden(client.list<Grant>(GRANTS, { namespace }));
  return !grants ||
    !checkSourceGrant(() => grants.items, user, { resource: GIT_REPOSITORIES, namespace, name }, repository);
}

export function toCommitInfo(branch: Branch, age: number): CommitInfo {
  const { revision, commit, mainline } = branch.commits[age]!;
  return { sha: parseCommit(revision)!, subject: commit?.subject, author: commit?.author, ...mainline && { mainline } };
}
