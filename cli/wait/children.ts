/** Extends the wait for a parent to the Releases and ReleaseSets below it. @module */
import { listMemberWarnings } from "./warnings.ts";
import {
  getSourceRef,
  matchesRevision,
  parseCommit,
  type Release,
  type ReleaseSet,
  requestedArtifact,
} from "../../shared/api/mod.ts";
import { isRecovering } from "./suppliers.ts";
import { compareSetSources } from "./set_sources.ts";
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
  mayBeRepaired,
  readProgress,
  readReleaseState,
  readSelectedProgress,
  RevisionFollower,
  type RevisionProgress,
} from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { type Descendant, type Descendants, hasIgnoredHealth } from "./family.ts";
import { formatVerdict } from "./set_progress.ts";
import { evaluateRolloutWait } from "./evaluate.ts";
import type { Progress } from "./poll.ts";
import {
  addEarlierCommits,
  addUnrecordedCommits,
  areTwins,
  readSources,
  type SourceCache,
  type Sources,
  type SourceState,
} from "./sources.ts";

type Failure = Extract<Progress<never>, { failed: string }>;

export interface Family {
  /** The Releases that have rolled out. */
  children: Release[];
  /** Describes the children that wait as designed instead, and the problems of the Releases of sets. */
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
  descendants: Descendants,
  { states }: Sources,
  options: FamilyOptions,
): Promise<Family | Progress<never>> {
  const family: Family = { children: [], waits: [] };
  for (const input of listFileInputs(root)) {
    const result = await new FamilyCheck(client, root, descendants, input, states.get(input.label), options).run();
    if (!("children" in result)) return result;
    family.children.push(...result.children);
    family.waits.push(...result.waits);
  }
  return family;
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
  readonly #sources: SourceCache = { sources: new Map(), sets: new Map() };
  readonly #waits: string[] = [];
  #pending: Extract<Progress<never>, { pending: string }> | undefined;
  /** Whether a nested parent has yet to apply specs, which can end the failure of its children. */
  #mayRepair = false;
  /** A set and a parent report a failure until they have seen its repair. */
  #setFailure: string | undefined;
  #parentFailure: string | undefined;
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
    const { releases } = descendants;
    this.#releases = new Map([root, ...releases.map(({ object }) => object)].map((one) => [keyOf(one), one]));
    this.#members = new Map([[keyOf(root), root]]);
  }

  async run(): Promise<Family | Progress<never>> {
    this.#waits.push(...this.descendants.uninstalls);
    let failure: Failure | undefined;
    for (const set of this.descendants.sets) failure = await this.#checkSet(set) ?? failure;
    for (const child of this.descendants.releases) {
      const isHeld = this.#noteHold(child.object, child.isWaiting) || child.isExcused;
      const result = isHeld ? await this.#checkHeld(child) : await this.#checkRelease(child.object);
      failure ??= result;
    }
    const cause = failure?.failed ?? this.#setFailure;
    if (cause && this.#mayRepair) return { pending: `${this.#pending!.pending}; until then, ${cause}` };
    if (failure) return failure;
    const lasting = this.#setFailure ?? (this.#pending ? undefined : this.#parentFailure);
    if (lasting) return { pending: lasting, failsIfLasting: lasting };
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

  async #checkHeld(descendant: Descendant<Release>): Promise<Failure | undefined> {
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

  async #checkRelease(stored: Release): Promise<Failure | undefined> {
    const { client, shared, options: { signal, confirmed } } = this;
    const sources = await readSources(client, stored, signal, this.#sources);
    const inputs = listInputs(stored, sources.generators).filter((input) => this.#isShared(input, sources));
    // The commit can also change a child through its spec, its source object or its values.
    if (inputs.length === 0 && hasIgnoredHealth(stored)) return undefined;
    const paused = sources.states.values().find((own) => own.object.spec.suspend && areTwins(own, shared));
    if (paused) this.#waits.push(`Release ${keyOf(stored)} still waits: ${paused.title} is paused`);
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
    const isParent = child.spec.hub !== undefined;
    if ("pending" in progress) {
      this.#pending ??= { ...progress, pending: `Release ${keyOf(child)}: ${progress.pending}` };
      const isApplied = readReleaseState(child).conditions.Applied.current?.status === "True" &&
        this.#listAwaitedInputs(child, sources).every(({ applied }) =>
          parseCommit(applied) === parseCommit(shared?.revision)
        );
      this.#mayRepair ||= isParent && !isApplied;
      return undefined;
    }
    if (
      "failed" in progress && readSelectedProgress(child).state === "Failed" && mayBeRepaired(child, shared?.object)
    ) {
      this.#parentFailure ??= progress.failed;
      return undefined;
    }
    if (!this.#successor || inputs.length === 0) {
      if ("failed" in progress) return progress;
      confirmed.add(uid);
      return undefined;
    }
    const missing = confirmed.has(uid) && !isParent ? undefined : await this.#findMissingSuccess(child, sources);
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
      if (hasSucceededOnce(release, results)) return undefined;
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

  async #checkSet(descendant: Descendants["sets"][number]): Promise<Failure | undefined> {
    const { object: set, isWaiting, members } = descendant;
    const status = getRolloutCondition(set)?.status;
    const message = formatSetHeadline(set);
    const title = `ReleaseSet ${keyOf(set)}`;
    const { client, input, shared, options: { signal } } = this;
    const compared = await compareSetSources({ client, input, shared, cache: this.#sources, signal }, set, members[0]);
    if ("unread" in compared) {
      this.#pending ??= { pending: `${title} has not read ${compared.unread}` };
      return undefined;
    }
    const { readsCommit, paused } = compared;
    for (const source of paused) this.#waits.push(`${title} still waits: ${source} is paused`);
    this.#waits.push(...listMemberWarnings(members));
    if (isWaiting) this.#waits.push(`${title} still waits: ${message}`);
    else if (status === "False" && !isRecovering(set, members)) this.#setFailure ??= `${title} failed: ${message}`;
    else if (status !== "True") {
      this.#pending ??= { pending: `${title}: ${describeSetWait(set)}` };
    }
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

  /** Uses the verdict of a wait for the set itself, except that waiting as designed is no failure. */
  #checkEarlierRevision(set: ReleaseSet, expected: string): Failure | undefined {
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

  #fail(cause: string): Failure {
    return { failed: `Revision ${this.#expected} of release "${this.root.metadata.name}" is not rolled out: ${cause}` };
  }

  #supersede(cause: string): Failure {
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
