/** Extends the wait for a parent to the Releases and ReleaseSets below it. @module */
import {
  followsSameRef,
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  GROUP,
  matchesRevision,
  parseCommit,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SET,
  RELEASE_SETS,
  type ReleaseInventory,
  RELEASES,
  type ReleaseSet,
  requestedArtifact,
} from "../../shared/api/mod.ts";
import {
  describeSetWait,
  DesignedWaits,
  findRevisions,
  findUnsuccessfulAttempt,
  followsSource,
  formatSetHeadline,
  getRolloutCondition,
  hasSucceededOnce,
  type Input,
  isAtRest,
  isReachedBySet,
  listFileInputs,
  listInputs,
  type Neighbors,
  readProgress,
  readReleaseState,
  RevisionFollower,
  type RevisionProgress,
} from "../../shared/api/state/mod.ts";
import { equalJson, type JsonObject } from "../../shared/base/json/mod.ts";
import { isIgnored } from "../../shared/cluster/health/mod.ts";
import { ifReadable, ignoreForbidden, ignoreNotFound, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { managedEntries } from "../../shared/status/inventory/mod.ts";
import { formatVerdict } from "./set_progress.ts";
import { evaluateRolloutWait } from "./evaluate.ts";
import type { Progress } from "./poll.ts";
import {
  addEarlierCommits,
  addUnrecordedCommits,
  areTwins,
  readSources,
  type Sources,
  type SourceState,
} from "./sources.ts";

export interface Family {
  /** The Releases that read one of the root's inputs. */
  children: Release[];
  /** Describes the children that wait as designed instead. */
  waits: string[];
}

export interface FamilyOptions {
  /** The revision that the user named. */
  expected: string | undefined;
  /** The UIDs of the children that earlier checks of this wait have seen succeed with it, or wait as designed. */
  confirmed: Set<string | undefined>;
  now: number;
  signal: AbortSignal;
}

/** Returns the family once each child has rolled out what its sources have fetched, and has had the expected revision. */
export async function checkChildren(
  client: KubeClient,
  root: Release,
  { states }: Sources,
  options: FamilyOptions,
): Promise<Family | Progress<never>> {
  const family: Family = { children: [], waits: [] };
  for (const input of root.spec.hub ? listFileInputs(root) : []) {
    const result = await new FamilyCheck(client, root, input, states.get(input.label), options).run();
    if (!("children" in result)) return result;
    family.children.push(...result.children);
    family.waits.push(...result.waits);
  }
  return family;
}

/** One observation of the children that read one input of the root. */
class FamilyCheck {
  /** The expected revision, if it is one of this input. */
  readonly #expected: string | undefined;
  /** The revision that the source has now, if it has replaced the expected one. */
  readonly #successor: string | undefined;
  readonly #members: Map<string, Release>;
  readonly #sources = new Map<string, GitRepository | undefined>();
  readonly #waits: string[] = [];
  #pending: Progress<never> | undefined;
  /** The first child without a success for the expected revision. That is final only when nothing is pending. */
  #superseded: Progress<never> | undefined;

  constructor(
    private readonly client: KubeClient,
    private readonly root: Release,
    private readonly input: Input,
    private readonly shared: SourceState | undefined,
    private readonly options: FamilyOptions,
  ) {
    const { expected } = options;
    const fetched = shared?.revision ?? input.selected;
    const isKnown = expected !== undefined && readProgress(root, input, expected).state !== "Waiting";
    // The version of a chart says nothing about the other charts of its registry.
    this.#expected = isKnown && !input.use.spec.source.chart ? expected : undefined;
    this.#successor = this.#expected && !matchesRevision(fetched, this.#expected) ? fetched : undefined;
    this.#members = new Map([[keyOf(root), root]]);
  }

  async run(): Promise<Family | Progress<never>> {
    for (const parent of this.#members.values()) {
      const { releases, sets, waiting, excused } = await listChildren(this.client, parent, this.options.signal);
      for (const set of sets) {
        const failure = await this.#checkSet(set, waiting.has(set));
        if (failure) return failure;
      }
      for (const child of releases.filter((child) => !this.#members.has(keyOf(child)))) {
        const isSkipped = excused.has(child) || this.#noteHold(child, waiting.has(child));
        const failure = isSkipped ? await this.#checkSkipped(child) : await this.#checkRelease(child);
        if (failure) return failure;
      }
    }
    return this.#pending ?? this.#superseded ?? { children: [...this.#members.values()].slice(1), waits: this.#waits };
  }

  /** Returns whether the child does not deploy new commits at the moment. */
  #noteHold(child: Release, isWaiting: boolean): boolean {
    const title = `Release ${keyOf(child)}`;
    const state = readReleaseState(child);
    const applied = state.conditions.Applied.current;
    const isHeld = isWaiting && applied?.status === "Unknown";
    if (isHeld) this.#waits.push(`${title} still waits: ${applied.message}`);
    else if (child.status?.pin && child.status.next) this.#waits.push(`${title} still waits: it is pinned`);
    return isHeld || !followsSource(state);
  }

  /** A rollback or a pause is the usual response to a bad commit, and must not make the wait for it succeed. */
  async #checkSkipped(child: Release): Promise<Progress<never> | undefined> {
    const attempt = this.#expected && findUnsuccessfulAttempt(child, this.#expected);
    if (!attempt) return undefined;
    const sources = await readSources(this.client, child, this.options.signal, this.#sources);
    if (!listFileInputs(child).some((input) => this.#isShared(input, sources))) return undefined;
    const cause = describeMissingSuccess(`Release ${keyOf(child)}`, attempt);
    if (attempt.rollout?.result !== "Progressing") {
      return {
        failed: `Revision ${this.#expected} of release "${this.root.metadata.name}" is not rolled out: ${cause}`,
      };
    }
    this.#pending ??= { pending: `${cause}: ${readReleaseState(child).conditions.Applied.stored?.message}` };
    return undefined;
  }

  /** Returns only a failure. */
  async #checkRelease(stored: Release): Promise<Progress<never> | undefined> {
    const { client, shared, options: { signal, confirmed } } = this;
    const sources = await readSources(client, stored, signal, this.#sources);
    const inputs = listInputs(stored, sources.generators).filter((input) => this.#isShared(input, sources));
    if (inputs.length === 0) return undefined;
    // The source's revision is the same for all children only in Git.
    const revision = this.input.use.spec.source.git && !this.#successor ? this.#expected : undefined;
    const child = await addUnrecordedCommits(client, stored, sources, { signal, revision, releases: this.#members });
    this.#members.set(keyOf(child), child);
    const behind = [...sources.states.values()].find((own) =>
      areTwins(own, shared) && !own.object.spec.suspend && parseCommit(own.revision) !== parseCommit(shared!.revision)
    );
    const evaluated = evaluateRolloutWait(child, sources, { revision });
    const progress = behind && (revision === undefined || "pending" in evaluated)
      ? { pending: `${behind.title} is at another commit than ${shared!.title}; a sync of the Release fetches it` }
      : evaluated;
    const { uid } = child.metadata;
    if ("pending" in progress) {
      this.#pending ??= { ...progress, pending: `Release ${keyOf(child)}: ${progress.pending}` };
      return undefined;
    }
    if (!this.#successor) {
      if ("failed" in progress) return progress;
      confirmed.add(uid);
      return undefined;
    }
    const missing = confirmed.has(uid) && !child.spec.hub ? undefined : await this.#findMissingSuccess(child, sources);
    if ("failed" in progress) {
      return missing ? progress : { failed: `A later revision than ${this.#expected} has failed: ${progress.failed}` };
    }
    if (missing) this.#superseded ??= this.#supersede(missing);
    return undefined;
  }

  #isShared({ use, label, image }: Input, { states }: Sources): boolean {
    const own = states.get(label);
    if (areTwins(own, this.shared)) return !own!.object.spec.suspend;
    return !image && equalJson(getSourceRef(use), getSourceRef(this.input.use));
  }

  /** Describes why the child is not known to have succeeded with the expected revision, now that it has a later one. */
  async #findMissingSuccess(child: Release, sources: Sources): Promise<string | undefined> {
    const { client, options: { signal } } = this;
    const artifact = requestedArtifact(this.input.use.spec) ?? null;
    const inputs = listInputs(child, sources.generators).filter((input) =>
      this.#isShared(input, sources) && equalJson(requestedArtifact(input.use.spec) ?? null, artifact)
    );
    const addCommits = (release: Release): Promise<Release> =>
      addEarlierCommits(client, release, sources, { signal, releases: this.#members });
    const direct = inputs.filter(({ kind }) => kind !== "Generator");
    if (direct.length > 0) {
      const release = await addCommits(child);
      const results = direct.map((input) => readProgress(release, input, this.#expected!));
      if (hasSucceededOnce(release, results)) return undefined;
      const worst = results.find(({ rollout }) => rollout?.result !== "Succeeded");
      return describeMissingSuccess(`Release ${keyOf(child)}`, worst ?? (child.spec.hub && results[0]));
    }
    // The history of a Release does not name the revisions of its generators, so those must be unchanged.
    for (const { use } of inputs) {
      const progress = readProgress(await addCommits(use), listFileInputs(use)[0]!, this.#expected!);
      if (progress.state !== "Succeeded") return describeMissingSuccess(`Release ${keyOf(use)}`, progress);
    }
    return undefined;
  }

  /** Returns only a failure. */
  async #checkSet(set: ReleaseSet, isWaiting: boolean): Promise<Progress<never> | undefined> {
    const status = getRolloutCondition(set)?.status;
    const message = formatSetHeadline(set);
    const title = `ReleaseSet ${keyOf(set)}`;
    const fetched = this.shared?.revision;
    const followed = set.spec.suspend ? [] : await this.#listFollowedCommits(set);
    if (fetched && followed.some((commit) => commit !== parseCommit(fetched))) {
      this.#pending ??= { pending: `${title} has not read ${fetched}` };
      return undefined;
    }
    if (isWaiting) this.#waits.push(`${title} still waits: ${message}`);
    else if (status === "False") {
      this.#pending = { pending: `${title}: ${message}`, failsIfLasting: `${title} failed: ${message}` };
    } else if (status !== "True") this.#pending ??= { pending: `${title}: ${describeSetWait(set)}` };
    if (!this.#expected || followed.length === 0) return undefined;
    if (this.#successor) return this.#checkEarlierRevision(set, this.#expected);
    if (isWaiting || status === "True") this.options.confirmed.add(set.metadata.uid);
    return undefined;
  }

  /** Returns the hash that the set has seen in each of its sources that gets the root's revisions. */
  async #listFollowedCommits({ metadata, status }: ReleaseSet): Promise<(string | undefined)[]> {
    const { client, shared, options: { signal } } = this;
    const ref = getSourceRef(this.input.use);
    const requested = requestedArtifact(this.input.use.spec);
    const commits: (string | undefined)[] = [];
    for (
      const { kind, namespace = metadata.namespace!, name, artifact, reference, revision } of status?.sources ?? []
    ) {
      if (kind !== ref.resource.kind || artifact !== requested?.name || reference !== requested?.reference) continue;
      let isShared = namespace === ref.namespace && name === ref.name;
      if (!isShared && shared && kind === "GitRepository") {
        const other = await ifReadable(client.get<GitRepository>(GIT_REPOSITORIES, { namespace, name }, { signal }));
        isShared = other !== undefined && !other.spec.suspend && followsSameRef(other, shared.object);
      }
      if (isShared) commits.push(parseCommit(revision));
    }
    return commits;
  }

  /** Uses the verdict of a wait for the set itself, except that waiting as designed is no failure. */
  #checkEarlierRevision(set: ReleaseSet, expected: string): Progress<never> | undefined {
    const { confirmed, now } = this.options;
    const isConfirmed = confirmed.has(set.metadata.uid);
    const [found] = findRevisions(set, expected);
    if (!found) {
      if (!isConfirmed) this.#superseded ??= this.#supersede(describeMissingSuccess(`ReleaseSet ${keyOf(set)}`));
      return undefined;
    }
    const verdict = new RevisionFollower(found, expected).read(set, undefined, now);
    if (verdict.state !== "Failed" || verdict.cause === "Pinned" || verdict.cause === "Condition") return undefined;
    const text = formatVerdict(set, verdict, undefined);
    const wasAtRest = verdict.cause === "Superseded" && !verdict.wasUndone && (isConfirmed || verdict.wasHeld);
    if (!wasAtRest) return { failed: text };
    this.#waits.push(text);
    return undefined;
  }

  #supersede(cause: string): Progress<never> {
    const { name } = this.root.metadata;
    return { failed: `Revision ${this.#expected} of release "${name}" was superseded by ${this.#successor}; ${cause}` };
  }
}

function describeMissingSuccess(title: string, { rollout, renderError }: Partial<RevisionProgress> = {}): string {
  if (renderError) return `${title} could not render it: ${renderError}`;
  if (!rollout) return `${title} has no record of a rollout of it`;
  const { result, message, hadFailed } = rollout;
  if (hadFailed) return `its rollout in ${title} had failed`;
  if (result === "Succeeded") return `${title}, which configures other Releases, has changed since`;
  if (result === "Progressing") return `its rollout in ${title} has not finished`;
  if (result === "Superseded") return `its rollout in ${title} was replaced before it had succeeded`;
  return `its rollout in ${title} ended as ${[result, message].filter(Boolean).join(": ")}`;
}

/**
 * Returns the objects that `parent` applies to the hub, except sets of pull requests, and those that wait as designed.
 * It includes the Releases of sets with `commits: Follow`, because such a set has no result for a commit. Those that
 * the set does not update or await at the moment are `excused`.
 */
async function listChildren(
  client: KubeClient,
  { metadata, spec }: Release,
  signal: AbortSignal,
): Promise<Neighbors & { waiting: Set<object>; excused: Set<Release> }> {
  const inventory = spec.hub &&
    await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, metadata, { signal }));
  const entries = managedEntries(inventory).filter(({ group, kind, stale }) =>
    group === GROUP && !stale && (kind === RELEASES.kind || kind === RELEASE_SETS.kind)
  );
  const children = {
    releases: [] as Release[],
    sets: [] as ReleaseSet[],
    waiting: new Set<object>(),
    excused: new Set<Release>(),
  };
  for (const [namespace, listed] of Map.groupBy(entries, (entry) => entry.namespace)) {
    const sets = (await ignoreForbidden(client.list<ReleaseSet>(RELEASE_SETS, { namespace, signal })))?.items ?? [];
    const { items: releases } = await client.list<Release>(RELEASES, { namespace, signal });
    const names = new Set(listed.map(({ kind, name }) => `${kind}/${name}`));
    const waits = new DesignedWaits(() => ({ releases, sets }));
    const ownSets = sets.filter(({ metadata, spec }) =>
      names.has(`ReleaseSet/${metadata.name}`) && !spec.items?.pullRequests &&
      !isIgnored({ metadata } as unknown as JsonObject)
    );
    const following = new Map<string | undefined, ReleaseSet>(
      ownSets.filter(({ spec }) => spec.strategy.commits === "Follow").map((set) => [set.metadata.name, set]),
    );
    const ownReleases = releases.filter(({ metadata: { name, labels, deletionTimestamp }, spec }) => {
      const isMember = following.has(labels?.[RELEASE_SET]) && !deletionTimestamp;
      return (names.has(`Release/${name}`) || isMember) && spec.desiredState !== "Retired";
    });
    for (const release of ownReleases) {
      const set = following.get(release.metadata.labels?.[RELEASE_SET]);
      if (set && (isAtRest(waits.find(set)) || !isReachedBySet(release))) children.excused.add(release);
    }
    for (const child of [...ownReleases, ...ownSets]) if (isAtRest(waits.find(child))) children.waiting.add(child);
    children.releases.push(...ownReleases);
    children.sets.push(...ownSets);
  }
  return children;
}
