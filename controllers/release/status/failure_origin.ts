/** Determines the commits that can have introduced a failure, at the time when it starts. @module */
import { readChanges } from "../../../shared/api/history/mod.ts";
import { GROUP, type ReleaseStatus } from "../../../shared/api/mod.ts";
import {
  type Failure,
  getFailureStage,
  getSelectedRevisions,
  listFileInputs,
  type Revisions,
} from "../../../shared/api/state/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import type { Changes } from "../../../shared/relations/mod.ts";
import { readBranchChanges } from "../../../shared/release/peers/branch_changes.ts";
import { entryId, managedEntries } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { RolloutEntry } from "../rollout/evaluate.ts";

/** `status` is the one from before the reconcile. */
export type OriginContext = Uses<"release" | "status" | "client" | "peers" | "inventory">;
type Commits = NonNullable<Failure["commits"]>;

export interface Cause extends Pick<Failure, "reason" | "message" | "objects"> {
  /** Set if the cause is the health of these objects. */
  unhealthy?: readonly RolloutEntry[];
}

/** The change that has failed. */
interface FailedChange {
  /** The last revisions without it. A new Release has none. */
  from: Revisions | undefined;
  to: Revisions;
  /** The user who edited the Release's spec, if the change includes such an edit. */
  editor: string | undefined;
}

/** Returns the commits, newest first. There are none if a request or the cluster has caused the failure. */
export async function findIntroducingCommits(
  ctx: OriginContext,
  status: ReleaseStatus,
  cause: Cause,
): Promise<Commits> {
  const { release, peers, client } = ctx;
  const change = getFailureStage(cause.reason) === "Render"
    ? findUnrenderedChange(ctx, status)
    : findRolledOutChange(ctx, status, cause);
  if (!change) return [];
  const found: Commits = [];
  for (const { use, read } of listFileInputs(release)) {
    const changes = await readBranchChanges(peers, client, use, [release]);
    found.push(...changes ? listCommits(ctx, changes, change.from && read(change.from), read(change.to), cause) : []);
  }
  const commits = [...new Map(found.map((one) => [one.revision, one])).values()];
  return commits.length > 0 ? commits : await listParentCommits(ctx, change.editor);
}

/** Returns the last revisions whose objects the Release has tried to apply. */
export function findLastTried({ source, renderRef, history }: ReleaseStatus): Revisions | undefined {
  const last = history?.at(-1);
  return last?.renderRef === renderRef ? source : last;
}

function findUnrenderedChange(
  { release, status: before }: OriginContext,
  status: ReleaseStatus,
): FailedChange | undefined {
  const to = getSelectedRevisions(status);
  const tried = before.observedSince ? before.next : findLastTried(before);
  // The commits up to the last one with another error did not have this one.
  const hadError = before.failures?.some(({ reason }) => getFailureStage(reason) === "Render");
  const revision = hadError ? before.failedRevisions?.at(-1)?.revision : undefined;
  const edit = readChanges(release).findLast(isEdit);
  const editor = edit && !before.handledChanges?.includes(edit.id) ? edit.by : undefined;
  return to && { from: revision && !to.valuesRevision ? { revision } : tried, to, editor };
}

function findRolledOutChange(
  { inventory }: OriginContext,
  { history = [], renders }: ReleaseStatus,
  { reason, unhealthy }: Cause,
): FailedChange | undefined {
  // A child records its own failure, which any later rollout of its parent can meet.
  if (unhealthy?.every(({ group, degradedBeforeRollout }) => group === GROUP || degradedBeforeRollout)) {
    return undefined;
  }
  const ids = new Set(unhealthy?.map(entryId));
  const startedBy = managedEntries(inventory()).find((entry) => ids.has(entryId(entry)))?.pods?.startedBy;
  const last = history.findLast(({ renderRef }) => renderRef === startedBy) ?? history.at(-1);
  if (!last) return undefined;
  const end = history.indexOf(last);
  let start = end;
  // Objects can still be starting when a later rollout replaces theirs.
  while (
    history[start - 1]?.renderRef === last.renderRef || (unhealthy && history[start - 1]?.result === "Superseded")
  ) start--;
  const hasWorked = history.slice(start, end + 1).some(({ result }) => result === "Succeeded");
  if (last.action === "Rollback" || (hasWorked && reason !== "PruneBlocked")) return undefined;
  const first = history[start]!;
  // Earlier versions did not record it with the Render.
  const from = renders?.find(({ renderRef }) => renderRef === first.renderRef)?.previous ??
    history.slice(0, start).findLast(({ result }) => result === "Succeeded");
  const to = { ...last, revision: (last.changedBy ?? last).revision };
  return { from, to, editor: isEdit(first) ? first.by : undefined };
}

function isEdit({ trigger }: { trigger?: string | undefined }): boolean {
  return trigger === "SpecChange" || trigger === "Creation";
}

/** Without `from`, these are the last commit that changed the Release, and those that were fetched with it. */
function listCommits(
  { release }: OriginContext,
  changes: Changes,
  from: string | undefined,
  to: string | undefined,
  cause?: Cause,
): Commits {
  const { branch } = changes;
  const end = branch.findAge(to);
  if (end === undefined) return [];
  const ages = branch.listSince(from, end).filter((age) => changes.isKnownToChange(release, age));
  const fetched = from === undefined && ages.length > 0 ? branch.listFetch(ages[0]!) : ages;
  const candidates = ages.filter((age) => fetched.includes(age));
  const isRenderError = cause && getFailureStage(cause.reason) === "Render";
  return (isRenderError ? changes.selectNamed(release, candidates, cause.message) : candidates).map((age) => {
    const { revision, commit } = branch.commits[age]!;
    return { revision, ...commit && { commit } };
  });
}

/** A Release with another source than its parent's, such as a chart in a registry, gets commits only through its spec. */
async function listParentCommits(ctx: OriginContext, editor: string | undefined): Promise<Commits> {
  const { release, peers, client } = ctx;
  const owner = getOwner(release);
  const parent = editor && owner ? await peers.readRelease(owner.release) : undefined;
  // Users of another namespace may not read the parent's commits.
  const account = `system:serviceaccount:${release.metadata.namespace}:${parent?.spec.hub?.serviceAccountName}`;
  if (!parent || parent.metadata.namespace !== release.metadata.namespace || editor !== account) return [];
  const changes = await readBranchChanges(peers, client, parent, [release]);
  return changes ? listCommits(ctx, changes, undefined, parent.status?.history?.at(-1)?.revision) : [];
}
