/**
 * Maintains `status.changeLog` of a parent: the objects that each commit changes in its Render. A commit that was fetched
 * together with others is rendered for this alone, one in each reconcile, and only after the rollout has started.
 * @module
 */
import {
  type ChangeLog,
  type CommitChange,
  formatChangeLog,
  listChangedIds,
  parseChangeLog,
  toLoggedCommits,
} from "../../../shared/api/history/mod.ts";
import type { ReleaseStatus } from "../../../shared/api/mod.ts";
import { omitPositions, omitRevisions } from "../../../shared/api/state/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { loadCommitArtifact, MAX_BATCH } from "../../../shared/hub/unaffected/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import type { ChangedObject, Changes } from "../../../shared/relations/mod.ts";
import { readBranchChanges } from "../../../shared/release/peers/branch_changes.ts";
import { entryId, managedEntries } from "../../../shared/status/inventory/mod.ts";
import type { ReconcileContext } from "../context.ts";
import type { Outcome } from "../status/outcome.ts";
import { findRenderError } from "./attempts.ts";
import { type CommitManifests, findStoredManifests, renderCommit } from "./commit_manifests.ts";
import {
  addChildResults,
  attribute,
  indexManifests,
  listDifferences,
  listUsers,
  type Manifests,
} from "../status/manifest_differences.ts";

/** The time in which a rollout and its children have the render engine to themselves. */
export const HEAD_START_MS = 5_000;
/** These limit the size of the status. */
const MAX_OBJECTS = 500;
const MAX_LENGTH = 131_072;
const MAX_ERROR_LENGTH = 512;

/** The objects at the last recorded commit that could be rendered. Without them, the last rollout before it stands in. */
export interface ChangeBase {
  objects?: readonly Unstructured[] | undefined;
}

export interface RecordedChanges {
  changeLog: ChangeLog | undefined;
  /** The ms until another reconcile has to render a further commit. */
  requeueAfter?: number | undefined;
}

/** @param status the new status, which still has the previous log */
export async function recordChanges(
  ctx: ReconcileContext,
  status: ReleaseStatus,
  outcome: Outcome,
  base: ChangeBase,
): Promise<RecordedChanges> {
  const { release, peers, client } = ctx;
  const [started] = toLoggedCommits([status.history?.at(-1)?.revision]);
  const [read] = toLoggedCommits([status.attemptedRevision]);
  const changes = started && read ? await readBranchChanges(peers, client, release) : undefined;
  // The log outlasts a missing GitRepository, because a commit would otherwise lose its render error.
  if (!changes) return { changeLog: release.spec.source.git && status.changeLog };
  if (!changes.readsOnlyBranch(release)) return { changeLog: undefined };
  const [before = started!] = toLoggedCommits([release.status?.history?.at(-1)?.revision]);
  const log = status.changeLog ?? { since: before, through: before, objects: [], commits: [] };
  const recorder = new Recorder(ctx, status, outcome, changes, log, base);
  const requeueAfter = await recorder.advance(read!);
  recorder.recordRejections();
  return { changeLog: recorder.format(), requeueAfter };
}

class Recorder {
  readonly #paths: string[];
  #rows: readonly CommitChange[];
  #through: string;

  constructor(
    private readonly ctx: ReconcileContext,
    private readonly status: ReleaseStatus,
    private readonly outcome: Outcome,
    private readonly changes: Changes,
    private readonly log: ChangeLog,
    private readonly base: ChangeBase,
  ) {
    this.#paths = changes.listPaths({ ...ctx.release, status });
    this.#rows = parseChangeLog(log);
    this.#through = log.through;
  }

  /** Records the commits up to this one. Returns the ms until another reconcile, if some are left. */
  async advance(read: string): Promise<number | undefined> {
    const { ctx, status, outcome, changes: { branch } } = this;
    const until = branch.findAge(read);
    if (until === undefined || until >= this.#toAge(this.#through)) return undefined;
    // What the oldest known commit has changed is unknown.
    const pending = branch.listSince(this.#through, until)
      .filter((age) => age < branch.commits.length - 1 && branch.touches(age, this.#paths)).reverse();
    const { startedAt, result } = status.history!.at(-1)!;
    const headStart = result === "Progressing" ? Date.parse(startedAt) + HEAD_START_MS - ctx.now : 0;
    let mayRender = headStart <= 0;
    let together: number[] = [];
    for (const [index, age] of pending.entries()) {
      const next = pending[index + 1];
      const isSame = (revision: string): boolean =>
        this.#toAge(revision) <= age && this.#toAge(revision) > (next ?? until - 1);
      const error = next === undefined ? findRenderError(status, outcome) : undefined;
      let manifests = error === undefined ? await findStoredManifests(ctx, status, outcome, isSame) : { error };
      if (!manifests && next === undefined) return undefined;
      if (!manifests && together.length === 0 && pending.length <= MAX_BATCH) {
        if (!mayRender) return Math.max(1, headStart);
        mayRender = false;
        manifests = await renderCommit(ctx, status, branch, age);
      }
      together.push(age);
      if (!manifests) continue;
      await this.#record(together, manifests);
      this.#through = this.#toHash(age);
      together = [];
    }
    this.#through = read;
    this.base.objects = this.#isRolledOut(until) ? undefined : this.base.objects;
    return undefined;
  }

  #isRolledOut(until: number): boolean {
    const { status, outcome } = this;
    return this.#toAge(status.attemptedRevision) === until &&
      outcome.sourceRender?.renderRef === status.history!.at(-1)!.renderRef;
  }

  /** @param ages the commits whose effects are not known separately, oldest first */
  async #record(ages: readonly number[], manifests: CommitManifests): Promise<void> {
    const isTogether = ages.length > 1;
    const rows = ages.map((age): CommitChange => ({
      commit: this.#toHash(age),
      ...isTogether && { isTogether },
      changed: [],
      added: [],
      removed: [],
      rejected: [],
    }));
    if ("error" in manifests) {
      const error = manifests.error.slice(0, MAX_ERROR_LENGTH);
      const known = this.#rows.slice(this.#rows.findLastIndex(({ isUnrendered }) => !isUnrendered) + 1);
      const isNew = !known.some((row) => row.error && identifyError(row.error) === identifyError(error));
      const named = this.changes.selectNamed(this.ctx.release, ages, error);
      const isAtFault = (index: number): boolean => isNew && named.includes(ages[index]!);
      const failed = rows.map((row, index) => ({ ...row, isUnrendered: true, ...isAtFault(index) && { error } }));
      this.#rows = [...this.#rows, ...failed];
      return;
    }
    // The changes of the commits that could not be rendered show only now.
    const start = this.#rows.findLastIndex(({ isUnrendered }) => !isUnrendered) + 1;
    const group = [...this.#rows.slice(start).map(({ isUnrendered: _, ...row }) => row), ...rows];
    const filled = await this.#addObjects(group, manifests.objects);
    const hasContent = (row: CommitChange): boolean =>
      Boolean(row.error || row.isUnknown || row.isTogether || listChangedIds(row).length);
    this.#rows = [...this.#rows.slice(0, start), ...filled.filter(hasContent)];
    this.base.objects = manifests.objects;
  }

  async #addObjects(rows: readonly CommitChange[], objects: readonly Unstructured[]): Promise<CommitChange[]> {
    const { ctx, status, changes } = this;
    const { release } = ctx;
    const ages = rows.map(({ commit }) => this.#toAge(commit)).filter(Number.isFinite);
    const earlier = status.history!.findLast(({ revision }) => this.#toAge(revision) > ages[0]!);
    const previous = this.base.objects ??
      (earlier && await ctx.renderer.loadContent(release, earlier.renderRef))?.objects;
    if (!previous) return rows.map((row) => ({ ...row, isUnknown: true }));
    const known = new Set(managedEntries(ctx.inventory()).map(entryId));
    const before = indexManifests(release, previous, known);
    const after = indexManifests(release, objects, known);
    const differences = equalJson(previous, objects) ? [] : listDifferences(before, after, objects);
    const artifact = ages.length > 1
      ? await loadCommitArtifact(ctx.artifacts, changes.branch, ages.at(-1)!)
      : undefined;
    const attributed = await attribute(
      ctx,
      changes,
      { ages, paths: this.#paths, artifact },
      await addChildResults(ctx, changes, differences),
    );
    const found = [...attributed, ...listUsers(after, attributed)];
    return rows.map((row) => {
      const own = found.filter(({ commits }) => commits.some((hash) => hash.startsWith(row.commit)));
      const { isTogether, ...rest } = row;
      // A change that a later commit of the group has undone shows in no difference.
      const isUndone = changes.branch.findRevert(this.#toAge(row.commit), ages.at(-1)!) !== undefined;
      const isShared = isTogether && (isUndone || own.some(({ commits }) => commits.length > 1));
      const content = own.length > MAX_OBJECTS ? { isUnknown: true } : this.#classify(own, before, after);
      return { ...rest, ...isShared && { isTogether }, ...content };
    });
  }

  #classify(objects: readonly ChangedObject[], before: Manifests, after: Manifests): Partial<CommitChange> {
    const kept = objects.filter(({ removed }) => !removed).map(({ object }) => object);
    const isAdded = (id: string): boolean => after.has(id) && !before.has(id);
    const rolledOut = this.status.history!.flatMap(({ changes = [] }) => changes);
    const removed = objects.filter(({ removed }) => removed).map((own) => {
      // The rollout can prune a child before the commits that were fetched together are rendered.
      const atStart = rolledOut.findLast(({ object, removed }) => removed && object === own.object);
      const { commits: _commits, removed: _removed, ...row } = { ...atStart, ...own };
      return row;
    });
    return { changed: kept.filter((id) => !isAdded(id)), added: kept.filter(isAdded), removed };
  }

  /** A refusal belongs to the last commit that has changed the manifest. It ends if a retry applies that manifest. */
  recordRejections(): void {
    const { status, outcome } = this;
    const started = this.#toAge(status.history!.at(-1)!.revision);
    if (!outcome.rollout || started < this.#toAge(this.#through)) return;
    const refused = new Map(
      status.unapplied?.filter(({ reason }) => reason === "Rejected" || reason === "NotGranted")
        .map(({ object, message }) => [object, message]),
    );
    // Until its wave has been tried again, a manifest stays refused.
    const isComplete = status.waves?.every(({ applied, objects }) => applied === objects) || refused.size > 0;
    if (!isComplete || (refused.size === 0 && this.#rows.every(({ rejected }) => rejected.length === 0))) return;
    const replaced = new Set<string>();
    this.#rows = this.#rows.toReversed().map((row) => {
      if (this.#toAge(row.commit) < started) return row;
      const own = row.isUnknown ? [...refused.keys(), ...row.rejected] : listChangedIds(row);
      const open = new Set(own.filter((id) => !replaced.has(id)));
      for (const id of own) replaced.add(id);
      const current = [...open].filter((id) => refused.has(id));
      const rejected = [...row.rejected.filter((id) => !open.has(id)), ...current];
      if (rejected.join() === row.rejected.join()) return row;
      const { refusal, ...rest } = row;
      return { ...rest, rejected, ...rejected.length > 0 && { refusal: refusal ?? refused.get(current[0]!) } };
    }).reverse();
  }

  /** Drops the rows of commits that the branch no longer lists, and further ones if the log is too large. */
  format(): ChangeLog {
    const { log } = this;
    if (this.#rows === parseChangeLog(log)) return { ...log, through: this.#through };
    let start = Math.max(0, this.#rows.findIndex(({ commit }) => this.#toAge(commit) < Infinity));
    while (true) {
      const range = { since: this.#rows[start - 1]?.commit ?? log.since, through: this.#through };
      const formatted = formatChangeLog(range, this.#rows.slice(start));
      if (JSON.stringify(formatted).length <= MAX_LENGTH) return formatted;
      start += Math.ceil((this.#rows.length - start) / 20);
    }
  }

  #toAge(revision: string | undefined): number {
    return this.changes.branch.findAge(revision) ?? Infinity;
  }

  #toHash(age: number): string {
    return toLoggedCommits([this.changes.branch.commits[age]!.revision])[0]!;
  }
}

/** A later commit can move an error to another line. The text is short enough not to depend on where it was cut. */
function identifyError(text: string): string {
  return omitPositions(omitRevisions(text)).slice(0, MAX_ERROR_LENGTH / 2);
}
