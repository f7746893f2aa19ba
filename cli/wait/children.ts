/** Extends the wait for a parent to the Releases and ReleaseSets below it. @module */
import {
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  matchesRevision,
  ORIGINAL_REPOSITORY_ANNOTATION,
  parseCommit,
  type Release,
  type ReleaseSet,
  requestedArtifact,
} from "../../shared/api/mod.ts";
import { type Followed, listReadSources } from "../../shared/releaseset/order/mod.ts";
import {
  type AwaitedCommit,
  describeSetWait,
  findRevisions,
  findUnsuccessfulAttempt,
  findUnsuccessfulStep,
  followsSource,
  formatSetHeadline,
  getRolloutCondition,
  hasSucceededOnce,
  type Input,
  listActivePins,
  listFileInputs,
  listInputs,
  listSuppliers,
  readProgress,
  readReleaseState,
  RevisionFollower,
  type RevisionProgress,
} from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { ifReadable, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { type Descendant, type Descendants, hasIgnoredHealth, listDescendants } from "./family.ts";
import { formatVerdict } from "./set_progress.ts";
import { evaluateRolloutWait } from "./evaluate.ts";
import type { Progress } from "./poll.ts";
import {
  addEarlierCommits,
  addUnrecordedCommits,
  areTwins,
  followSameBranch,
  readSources,
  type Sources,
  type SourceState,
} from "./sources.ts";

export interface Family {
  /** The Releases that have rolled out. */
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
  if (!root.spec.hub) return { children: [], waits: [] };
  const check = async (): Promise<Family | Progress<never>> => {
    const family: Family = { children: [], waits: [] };
    const descendants = await listDescendants(client, root, options.signal);
    for (const input of listFileInputs(root)) {
      const result = await new FamilyCheck(client, root, descendants, input, states.get(input.label), options).run();
      if (!("children" in result)) return result;
      family.children.push(...result.children);
      family.waits.push(...result.waits);
    }
    return family;
  };
  // A child may have been read before a sibling changed its values or its source. After one success, all of that is applied.
  const first = await check();
  return "children" in first ? await check() : first;
}

/** One observation of the children, for one input of the root. */
class FamilyCheck {
  /** The expected revision, if it is one of this input. */
  readonly #expected: string | undefined;
  /** The revision that the source has now, if it has replaced the expected one. */
  readonly #successor: string | undefined;
  readonly #releases: Map<string, Release>;
  /** The Releases that are checked so far, with the commits that do not affect them. */
  readonly #members: Map<string, Release>;
  readonly #suppliers: Set<string>;
  readonly #sources = new Map<string, GitRepository | undefined>();
  readonly #waits: string[] = [];
  #pending: Progress<never> | undefined;
  /** The first child without a success for the expected revision. That is final only when nothing is pending. */
  #superseded: Progress<never> | undefined;

  constructor(
    private readonly client: KubeClient,
    private readonly root: Release,
    private readonly descendants: Descendants,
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
    const { releases, sets } = descendants;
    this.#releases = new Map([root, ...releases.map(({ object }) => object)].map((one) => [keyOf(one), one]));
    this.#members = new Map([[keyOf(root), root]]);
    this.#suppliers = new Set([...releases, ...sets].flatMap(({ object }) => listSuppliers(object)));
  }

  async run(): Promise<Family | Progress<never>> {
    for (const set of this.descendants.sets) {
      const failure = await this.#checkSet(set);
      if (failure) return failure;
    }
    for (const child of this.descendants.releases) {
      const isHeld = child.isExcused || this.#noteHold(child.object, child.isWaiting);
      const failure = isHeld ? await this.#checkHeld(child) : await this.#checkRelease(child.object);
      if (failure) return failure;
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

  /** Returns only a failure. */
  async #checkHeld(descendant: Descendant<Release>): Promise<Progress<never> | undefined> {
    if (!this.#expected) return undefined;
    const { object: stored } = descendant;
    const sources = await readSources(this.client, stored, this.options.signal, this.#sources);
    const inputs = this.#listAwaitedInputs(stored, sources)
      .map((input) => ({ ...input, followed: sources.states.get(input.label)?.object }));
    if (inputs.length === 0 && hasIgnoredHealth(stored)) return undefined;
    const child = this.#successor ? await this.#addEarlierCommits(stored, sources) : stored;
    const attempt = findUnsuccessfulAttempt(
      child,
      inputs,
      this.#describeCommit(descendant),
      this.#suppliers.has(keyOf(child)),
    );
    if (!attempt) return undefined;
    const cause = describeMissingSuccess(`Release ${keyOf(child)}`, attempt);
    if (attempt.rollout?.result !== "Progressing") return this.#fail(cause);
    this.#pending ??= { pending: `${cause}: ${readReleaseState(child).conditions.Applied.stored?.message}` };
    return undefined;
  }

  #describeCommit({ object, parent }: Descendant<Release | ReleaseSet>): AwaitedCommit {
    const suppliers = listSuppliers(object).flatMap((key) => this.#releases.get(key) ?? []);
    const isReplaced = this.#successor !== undefined;
    return { revision: this.#expected!, source: this.shared?.object, isReplaced, managers: [parent, ...suppliers] };
  }

  /** Returns only a failure. */
  async #checkRelease(stored: Release): Promise<Progress<never> | undefined> {
    const { client, shared, options: { signal, confirmed } } = this;
    const sources = await readSources(client, stored, signal, this.#sources);
    const inputs = listInputs(stored, sources.generators).filter((input) => this.#isShared(input, sources));
    // The commit can also change a child through its spec, its source object or its values.
    if (inputs.length === 0 && hasIgnoredHealth(stored)) return undefined;
    // The source's revision is the same for all children only in Git.
    const revision = inputs.length > 0 && this.input.use.spec.source.git && !this.#successor
      ? this.#expected
      : undefined;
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
    if (!this.#successor || inputs.length === 0) {
      if ("failed" in progress) return progress;
      confirmed.add(uid);
      return undefined;
    }
    const configuresOthers = child.spec.hub || this.#suppliers.has(keyOf(child));
    const missing = confirmed.has(uid) && !configuresOthers
      ? undefined
      : await this.#findMissingSuccess(child, sources);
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

  /** Returns the inputs that get the expected revision. Other artifacts of the root's registry do not. */
  #listAwaitedInputs(child: Release, sources: Sources): Input[] {
    const artifact = requestedArtifact(this.input.use.spec) ?? null;
    return listInputs(child, sources.generators).filter((input) =>
      this.#isShared(input, sources) && equalJson(requestedArtifact(input.use.spec) ?? null, artifact)
    );
  }

  #addEarlierCommits(release: Release, sources: Sources): Promise<Release> {
    return addEarlierCommits(this.client, release, sources, { signal: this.options.signal, releases: this.#members });
  }

  /** Describes why the child is not known to have succeeded with the expected revision, now that it has a later one. */
  async #findMissingSuccess(child: Release, sources: Sources): Promise<string | undefined> {
    const inputs = this.#listAwaitedInputs(child, sources);
    const direct = inputs.filter(({ kind }) => kind !== "Generator");
    if (direct.length > 0) {
      const release = await this.#addEarlierCommits(child, sources);
      const results = direct.map((input) => readProgress(release, input, this.#expected!));
      if (hasSucceededOnce(release, results, this.#suppliers.has(keyOf(child)))) return undefined;
      const worst = results.find(({ rollout }) => rollout?.result !== "Succeeded");
      return describeMissingSuccess(
        `Release ${keyOf(child)}`,
        worst ?? (new Set(results.map(({ rollout }) => rollout)).size === 1 ? results[0] : {}),
      );
    }
    // The history of a Release does not name the revisions of its generators, so those must be unchanged.
    for (const { use } of inputs) {
      const progress = readProgress(
        await this.#addEarlierCommits(use, sources),
        listFileInputs(use)[0]!,
        this.#expected!,
      );
      if (progress.state !== "Succeeded") return describeMissingSuccess(`Release ${keyOf(use)}`, progress);
    }
    return undefined;
  }

  /** Returns only a failure. */
  async #checkSet(descendant: Descendants["sets"][number]): Promise<Progress<never> | undefined> {
    const { object: set, isWaiting, members } = descendant;
    const status = getRolloutCondition(set)?.status;
    const message = formatSetHeadline(set);
    const title = `ReleaseSet ${keyOf(set)}`;
    let readsCommit = false;
    for (const source of listReadSources(set)) {
      const { isShared, fetched } = await this.#readSetSource(source, members);
      readsCommit ||= isShared;
      if (set.spec.suspend || !fetched || parseCommit(source.revision) === parseCommit(fetched)) continue;
      this.#pending ??= { pending: `${title} has not read ${fetched}` };
      return undefined;
    }
    if (isWaiting) this.#waits.push(`${title} still waits: ${message}`);
    else if (status === "False") {
      this.#pending = { pending: `${title}: ${message}`, failsIfLasting: `${title} failed: ${message}` };
    } else if (status !== "True") this.#pending ??= { pending: `${title}: ${describeSetWait(set)}` };
    if (!this.#expected) return undefined;
    const isHeld = set.spec.suspend || listActivePins(set, this.options.now).length > 0;
    const open = isHeld && findUnsuccessfulStep(set, readsCommit, this.#describeCommit(descendant));
    if (open) {
      const cause = `${title} has not passed it in step ${open.step} (${open.result}): ${message}`;
      if (open.result !== "Progressing") return this.#fail(cause);
      this.#pending ??= { pending: cause };
    }
    if (!readsCommit || set.spec.strategy.commits === "Follow") return undefined;
    if (this.#successor) return this.#checkEarlierRevision(set, this.#expected);
    if (isWaiting || status === "True") this.options.confirmed.add(set.metadata.uid);
    return undefined;
  }

  /** Returns whether a source of a set gets the root's revisions, and which revision the set has to read from it. */
  async #readSetSource(
    { kind, namespace, name, artifact, reference }: Followed,
    members: readonly Release[],
  ): Promise<{ isShared: boolean; fetched: string | undefined }> {
    const { client, shared, input: { use }, options: { signal } } = this;
    const ref = getSourceRef(use);
    const requested = requestedArtifact(use.spec);
    const isSameObject = kind === ref.resource.kind && namespace === ref.namespace && name === ref.name;
    const same = { isShared: true, fetched: shared?.revision };
    if (isSameObject && artifact === requested?.name && reference === requested?.reference) return same;
    if (kind !== "GitRepository") return { isShared: false, fetched: undefined };
    const key = `${namespace}/${name}`;
    if (!this.#sources.has(key)) {
      this.#sources.set(
        key,
        await ifReadable(client.get<GitRepository>(GIT_REPOSITORIES, { namespace, name }, { signal })),
      );
    }
    const other = this.#sources.get(key);
    const branch = other ? !other.spec.suspend && other : await this.#findSnapshot(name, members[0]);
    if (branch && shared && followSameBranch(branch, shared.object)) return same;
    return { isShared: false, fetched: other?.status?.artifact?.revision };
  }

  /** A user who may not read a set's GitRepository learns its branch from the copy that a Release of the set uses. */
  async #findSnapshot(name: string, member: Release | undefined): Promise<GitRepository | undefined> {
    const sources = member && await readSources(this.client, member, this.options.signal, this.#sources);
    return sources?.states.values().map(({ object }) => object)
      .find(({ metadata }) => metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] === name);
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
    if (verdict.state !== "Failed" || ["Pinned", "Paused", "Condition"].includes(verdict.cause)) return undefined;
    const text = formatVerdict(set, verdict, undefined);
    const wasAtRest = verdict.cause === "Superseded" && !verdict.wasUndone && (isConfirmed || verdict.wasHeld);
    if (!wasAtRest) return { failed: text };
    this.#waits.push(text);
    return undefined;
  }

  #fail(cause: string): Progress<never> {
    return { failed: `Revision ${this.#expected} of release "${this.root.metadata.name}" is not rolled out: ${cause}` };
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
