/**
 * Computes one plan. A Release can change the inputs of others, so the planner works in rounds, until the Releases make
 * the same edits as in the round before.
 * @module
 */
import { type Cluster, goesToHub, type Release, type ReleaseSet } from "../../../shared/api/mod.ts";
import { checkDependencies, listBypassNotes, listUnpinnedEdits } from "./order_notes.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { getGroupVersionKind } from "../../../shared/render/pipeline/mod.ts";
import type { ClusterEdits, PlannedFleet, PlannedPeer, RenderedChange } from "../predict/types.ts";
import type { MayDiff } from "./access.ts";
import { type Candidate, createAwaitedLister, isReordered, loadCandidate, planFleet } from "./candidates.ts";
import { reportCoverage } from "./coverage.ts";
import { EditFinder, type FoundEdits } from "./edits.ts";
import { reportFailure } from "./failures.ts";
import { editId, type PlanSides } from "./plan_sides.ts";
import { listDataReferences, unpinInputs } from "./inputs.ts";
import { Memo } from "./memo.ts";
import { findQuotaRisks } from "./quotas.ts";
import { type LocatedEdits, type Reader, selectReaders } from "./readers.ts";
import type { ReportBuilder } from "./report.ts";
import { listOverrideMaps } from "./sets.ts";
import { isParent, SubjectSelector } from "./subjects.ts";
import { type Edit, getSubjectRelease, type PlanContext, PlanLimitError, type Subject } from "./types.ts";
import { summarizeEdits } from "../predict/cluster_reads.ts";
import { omitRootRoutine } from "../predict/converted.ts";
import { listPeerChanges } from "../predict/planned_peers.ts";
import type { Gap } from "../../../shared/api/plan/mod.ts";

/** The Releases that are in progress at the same time. The predictor limits how many of them use the processor. */
const CONCURRENCY = 32;
const MAX_PER_CLUSTER = 8;
/** Only Releases that keep changing each other's inputs reach this. */
const MAX_ROUNDS = 100;
const UNFINISHED: Gap = { cause: "Unavailable", message: "The plan ended before this Release was checked" };
const FORBIDDEN = "The change affects Releases whose diffs the requester may not read. They were not planned";

interface FollowedParent extends FoundEdits {
  subject: Subject;
  rendered: RenderedChange;
  /** Whether an outage may have hidden some of its edits. */
  isTransient: boolean;
}

interface SortedCandidates {
  affected: Candidate[];
  /** The unaffected Releases that may not have deployed the base yet. */
  waiting: Candidate[];
  /** The unaffected Releases whose `dependsOn` changes. */
  reordered: Candidate[];
}

export class Planner {
  readonly #selector: SubjectSelector;
  readonly #finder: EditFinder;
  readonly #candidates = new Memo<Promise<Candidate>>();
  readonly #followed = new Memo<Promise<FollowedParent | undefined>>();
  #parents = new Map<string, FollowedParent>();
  /** The edits of the last round, made through `spec.hub` and on clusters. */
  readonly #edits: Record<"hub" | "clusters", Edit[]> = { hub: [], clusters: [] };
  /** The number of rendered objects in memory, by Release. */
  readonly #loaded = new Map<string, number>();
  /** The Releases that may read what the last round edits on their clusters. */
  #fleet: PlannedFleet | undefined;
  #readers: Reader[] = [];
  /** Whether each rendered Release reads its cluster. */
  readonly #readsCluster = new Map<string, boolean>();

  constructor(
    private readonly ctx: PlanContext,
    private view: PlanSides,
    private readonly mayDiff: MayDiff,
    private readonly report: ReportBuilder,
  ) {
    this.#selector = new SubjectSelector(ctx);
    this.#finder = new EditFinder(ctx, view);
  }

  /** Fills the report. @throws PlanLimitError, the abort reason, or an error of the hub */
  async run(): Promise<void> {
    for (let round = 0; round < MAX_ROUNDS; round++) {
      if (this.#update("hub", await this.#followParents())) continue;
      if (this.#update("clusters", await this.#predictAll())) continue;
      await reportCoverage(
        this.ctx,
        this.view,
        this.mayDiff,
        this.report,
        (key) => this.#parents.get(key)?.rendered.reached,
      );
      return await this.#forEach(this.#readers, MAX_PER_CLUSTER, (reader) => this.#checkReader(reader));
    }
    throw new PlanLimitError(
      `Releases still change each other's inputs after ${MAX_ROUNDS} rounds. Remove the cycle. ` +
        "If the change moves a parent to another branch or path, make the same edit in the manifests there",
    );
  }

  /** Returns whether the edits differ from those of the last round. */
  #update(origin: "hub" | "clusters", found: readonly Edit[]): boolean {
    const identify = (edit: Edit): string => `${edit.owner} ${editId(edit)}`;
    const known = new Map(this.#edits[origin].map((edit) => [identify(edit), edit]));
    // An equal edit keeps its identity, so that the results which depend on it are reused.
    const edits = found.map((edit) => equalJson(known.get(identify(edit)), edit) ? known.get(identify(edit))! : edit);
    if (edits.length === known.size && edits.every((edit) => known.get(identify(edit)) === edit)) return false;
    this.#edits[origin] = edits.sort((a, b) => identify(a) < identify(b) ? -1 : 1);
    this.view = this.view.withEdits(Object.values(this.#edits).flat());
    return true;
  }

  async #followParents(): Promise<Edit[]> {
    this.#parents = new Map();
    const edits: Edit[] = [];
    await this.#forEach(this.#selector.selectParents(this.view), MAX_PER_CLUSTER, async (subject) => {
      const parent = await this.#followed.get(subject.key, [subject], () => this.#follow(subject));
      if (parent) this.#parents.set(subject.key, parent);
      const isUnrendered = parent ? !parent.rendered.after : subject.obstacle !== undefined;
      const kept = isUnrendered ? this.#keepOwnEdits("hub", subject) : undefined;
      edits.push(...kept ?? parent?.edits ?? []);
    });
    return edits;
  }

  /**
   * Returns the last edits of a Release that cannot be rendered since it has edited its own inputs. It applies them before
   * it fails, so they stay, and the plan reports that failure.
   */
  #keepOwnEdits(origin: "hub" | "clusters", subject: Subject): Edit[] | undefined {
    const own = this.#edits[origin].filter(({ owner }) => owner === subject.key);
    return own.some((edit) => subject.edits.includes(edit)) ? own : undefined;
  }

  async #follow(subject: Subject): Promise<FollowedParent | undefined> {
    const candidate = await this.#load(subject);
    const { change, isAffected, isBehind, holds: inheritedHolds } = candidate;
    if (!change || !(isAffected || isBehind) || !await this.mayDiff("releases", subject.key)) return undefined;
    const rendered = await this.#render(candidate);
    const prediction = await rendered.predict([], this.ctx.signal);
    const source = { release: getSubjectRelease(subject), rendered, prediction, inheritedHolds, isBehind };
    const isTransient = prediction.notChecked.some(({ cause }) => cause === "Unavailable");
    return { subject, rendered, isTransient, ...await this.#finder.findInHub(source) };
  }

  async #predictAll(): Promise<Edit[]> {
    const { ctx: { limits }, view, report } = this;
    const { subjects, unresolved } = await this.#selector.selectAll(view);
    report.clear();
    if (this.#parents.values().some(({ isTransient }) => isTransient)) {
      report.addProblem(
        "Unavailable",
        "The children of a parent Release may be missing, because an outage prevented the check of that parent",
      );
    }
    for (const [key, problem] of unresolved) {
      if (await this.mayDiff("releasesets", key)) report.addSetProblem(key, problem);
      else report.addProblem("Unavailable", FORBIDDEN);
    }
    const { affected, waiting, reordered } = await this.#selectAffected(subjects);
    if (affected.length > limits.releases) {
      const size = `The change affects ${affected.length} Releases, and a plan covers at most ${limits.releases}`;
      throw new PlanLimitError(`${size}. Split the change`);
    }
    // This entry remains if the plan ends early.
    for (const { subject, exists, change, holds } of affected) {
      const gap = change ? UNFINISHED : subject.obstacle;
      report.addRelease(subject, exists, { holds: [...new Set(holds)], notChecked: gap ? [gap] : [] });
    }
    this.#reportMissingChildren(affected);
    const referenced = listReferenced(view, subjects);
    const renderable = affected.filter(({ change }) => change);
    this.#fleet = {
      ...planFleet(this.ctx, view, renderable, reordered),
      listAwaited: createAwaitedLister(this.ctx, view, waiting),
    };
    for (const { subject, exists } of reordered) {
      const consequences = checkDependencies(subject.base, subject.merged, this.#fleet.releases);
      if (consequences.length > 0) report.addRelease(subject, exists, { isChanged: true, consequences });
    }
    const clusters = [...Map.groupBy(renderable, ({ subject }) => view.locate(getSubjectRelease(subject))).values()];
    const limit = Math.min(MAX_PER_CLUSTER, Math.ceil(CONCURRENCY / clusters.length));
    const edits: Edit[] = [];
    const located: LocatedEdits[] = [];
    await this.#forEach(clusters, CONCURRENCY, async (candidates) => {
      const found = await this.#predictCluster(candidates, limit, referenced);
      edits.push(...found.edits);
      const release = getSubjectRelease(candidates[0]!.subject);
      if (found.visible.objects.length === 0) return;
      located.push({ ...found.visible, location: view.locate(release), isIdentified: view.isIdentified(release) });
    });
    const installs = affected.filter(({ subject, exists }) => !exists && subject.merged).map(({ subject }) => subject);
    const findParent = (key: string): Subject | undefined => this.#parents.get(key)?.subject;
    for (const { subject, ...gap } of findQuotaRisks(this.ctx.options.namespaceLimits, view, installs, findParent)) {
      report.addGap(subject, gap);
    }
    const planned = new Set(renderable.map(({ subject }) => subject.key));
    this.#readers = selectReaders(view, subjects, planned, located);
    return edits;
  }

  /** Reports the unplanned children of the parents that the change does not affect. The others have a prediction. */
  #reportMissingChildren(affected: readonly Candidate[]): void {
    const predicted = new Set(affected.map(({ subject }) => subject.key));
    for (const [key, { subject, notChecked }] of this.#parents) {
      for (const { object, message: cause } of predicted.has(key) ? [] : notChecked) {
        const message = object ? `It has yet to create ${object.kind} ${object.name}. ${cause}` : cause;
        this.report.addGap(subject, { cause: "Limitation", message });
      }
    }
  }

  async #checkReader({ subject, edits }: Reader): Promise<void> {
    const { ctx: { predictor, signal }, report } = this;
    const { change, isAffected } = await this.#load(subject);
    const mayDiff = () => this.mayDiff("releases", subject.key);
    // An affected Release that was not rendered is already reported as not checked.
    if (!change || (isAffected && !(this.#readsCluster.get(subject.key) && await mayDiff()))) return;
    let read: Gap | undefined;
    try {
      read = isAffected
        ? await (await predictor.render(change, signal)).checkReads(edits, signal)
        : await predictor.checkReader(change.before!, edits, signal);
    } catch (error) {
      if (signal.aborted) throw error;
      read = { message: reportFailure(this.ctx, error), cause: "Unavailable" };
    }
    if (read && await mayDiff()) report.addGap(subject, read);
    else if (read) report.addProblem("Unavailable", FORBIDDEN);
  }

  async #selectAffected(subjects: readonly Subject[]): Promise<SortedCandidates> {
    const waiting: Candidate[] = [];
    const affected: Candidate[] = [];
    const reordered: Candidate[] = [];
    this.report.examined = 0;
    await this.#forEach(subjects, CONCURRENCY, async (subject) => {
      const candidate = await this.#load(subject);
      if (await this.mayDiff("releases", subject.key)) {
        if (candidate.exists) this.report.examined++;
        if (candidate.isAffected) affected.push(candidate);
        else if (candidate.isBehind || candidate.holds.length > 0) waiting.push(candidate);
        if (isReordered(candidate)) reordered.push(candidate);
      } else if (candidate.isAffected) this.report.addProblem("Unavailable", FORBIDDEN);
    });
    return { affected: affected.sort((a, b) => a.subject.key < b.subject.key ? -1 : 1), waiting, reordered };
  }

  /** Renders all Releases of a cluster before it predicts one, because they can hand objects over to each other. */
  async #predictCluster(
    candidates: Candidate[],
    limit: number,
    referenced: ReadonlySet<string>,
  ): Promise<{ edits: Edit[]; visible: ClusterEdits }> {
    const renders = new Map<Candidate, RenderedChange>();
    await this.#forEach(candidates, limit, (candidate) =>
      this.#isolate(candidate, async () => {
        renders.set(candidate, this.#parents.get(candidate.subject.key)?.rendered ?? await this.#render(candidate));
      }));
    const peers = candidates.map((candidate) => toPeer(candidate.subject, renders.get(candidate)));
    const edits: Edit[] = [];
    await this.#forEach([...renders], limit, ([candidate, rendered]) =>
      this.#isolate(candidate, async () => {
        edits.push(...await this.#predict(candidate, rendered, peers, referenced));
      }));
    for (const { subject } of candidates) if (!isParent(subject)) this.#loaded.delete(subject.key);
    return { edits, visible: summarizeEdits(listPeerChanges(peers)) };
  }

  async #predict(
    { subject, exists, isBehind, holds, change }: Candidate,
    rendered: RenderedChange,
    clusterPeers: readonly PlannedPeer[],
    referenced: ReadonlySet<string>,
  ): Promise<Edit[]> {
    const release = getSubjectRelease(subject);
    const peers = clusterPeers.filter((peer) => peer.release !== release);
    if (isParent(subject)) peers.push(...this.#listHubPeers(release));
    const prediction = await rendered.predict(peers, this.ctx.signal, this.#fleet);
    const source = { release, rendered, prediction, inheritedHolds: holds, isBehind };
    const { edits, notChecked } = await this.#finder.findOnCluster(source, referenced);
    // A rejection already explains why a child has no effect.
    const unfollowed = (this.#parents.get(subject.key)?.notChecked ?? []).filter((entry) =>
      !prediction.consequences.some(({ type, object }) => type === "Reject" && equalJson(object, entry.object))
    );
    const shown = release.spec.render.convert ? omitRootRoutine(prediction) : prediction;
    const order = [
      ...listBypassNotes(change!),
      ...checkDependencies(change!.before?.release, change!.after?.release, this.#fleet!.releases),
    ];
    this.report.addRelease(subject, exists, {
      ...shown,
      // New Secret data shows in no diff, but a reviewer must learn that it needs no approval.
      isChanged: shown.isChanged || (release.spec.convertedFrom !== undefined && order.length > 0) ||
        (prediction.notChecked.length > 0 && listUnpinnedEdits(change!).length > 0),
      consequences: [
        ...shown.consequences,
        ...order,
      ],
      holds: [...new Set([...holds, ...prediction.holds])],
      notChecked: [...prediction.notChecked, ...unfollowed, ...notChecked],
    });
    return rendered.after ? edits : this.#keepOwnEdits("clusters", subject) ?? edits;
  }

  /** Parents on different clusters still share the hub. */
  #listHubPeers(parent: Release): PlannedPeer[] {
    return [...this.#parents.values()].map(({ subject, rendered }) => toPeer(subject, rendered))
      .filter(({ release }) => this.view.locate(release) !== this.view.locate(parent))
      .map((peer) => ({
        ...peer,
        before: undefined,
        foreignBase: peer.before,
        objects: peer.objects?.filter((object) =>
          [parent, peer.release].every((release) => goesToHub(release, getGroupVersionKind(object).group))
        ),
      }));
  }

  #load(subject: Subject): Promise<Candidate> {
    return this.#candidates.get(subject.key, [subject], () => loadCandidate(this.ctx, this.view, subject));
  }

  async #render({ subject, change }: Candidate): Promise<RenderedChange> {
    const { predictor, limits, signal } = this.ctx;
    const rendered = await predictor.render(change!, signal);
    this.#readsCluster.set(subject.key, rendered.readsCluster);
    this.#loaded.set(subject.key, (rendered.before?.length ?? 0) + (rendered.after?.length ?? 0));
    if (this.#loaded.values().reduce((sum, count) => sum + count) <= limits.objects) return rendered;
    throw new PlanLimitError(`The plan needs more than ${limits.objects} rendered objects in memory. Split the change`);
  }

  /** Keeps an unexpected error of one Release from ending the plan. */
  async #isolate({ subject, exists }: Candidate, task: () => Promise<void>): Promise<void> {
    try {
      await task();
    } catch (error) {
      if (this.ctx.signal.aborted || error instanceof PlanLimitError) throw error;
      const message = reportFailure(this.ctx, error);
      this.report.addRelease(subject, exists, { notChecked: [{ cause: "Unavailable", message }] });
    }
  }

  #forEach<T>(items: readonly T[], limit: number, task: (item: T) => Promise<void>): Promise<void> {
    return forEachLimit(items, async (item) => {
      await this.ctx.clock.awaitTimeSlice?.();
      this.ctx.signal.throwIfAborted();
      await task(item);
    }, { limit });
  }
}

function toPeer(subject: Subject, rendered: RenderedChange | undefined): PlannedPeer {
  return {
    release: getSubjectRelease(subject),
    objects: subject.merged ? rendered?.after : [],
    before: rendered?.before,
    isUninstalled: !subject.merged,
    isBroken: subject.merged !== undefined && rendered?.isBroken === true,
  };
}

/** Returns the {@link editId} of each ConfigMap and Secret whose edit can affect a Release. */
function listReferenced(view: PlanSides, subjects: readonly Subject[]): Set<string> {
  const { location } = view;
  const releases = [...view.objects<Release>("merged", "Release").values(), ...subjects.map(getSubjectRelease)];
  const sets = [...view.objects<ReleaseSet>("merged", "ReleaseSet").values()];
  const kubeconfigs = [...view.objects<Cluster>("live", "Cluster").values()]
    .map(({ metadata, spec }) => `${metadata.namespace}/${spec.kubeconfigSecretRef?.name}`);
  return new Set([
    ...releases.flatMap((release) => listDataReferences(view, unpinInputs(release))),
    ...sets.flatMap(listOverrideMaps).map((key) => ({ location, kind: "ConfigMap", key })),
    ...kubeconfigs.map((key) => ({ location, kind: "Secret", key })),
  ].map(editId));
}
