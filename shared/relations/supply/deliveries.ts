/** Finds the Render that a commit gives a Release, and what keeps the Release from applying it. @module */
import { releaseName } from "../../hub/mod.ts";
import {
  type Cluster,
  clusterKey,
  getPullRequestRef,
  matchesRevision,
  type Release,
  type ReleaseSet,
  SET_ITEM,
  SET_REVISION,
  SET_ROLLOUT,
} from "../../api/mod.ts";
import { readAwaitedRevision } from "../../api/preview/mod.ts";
import { readChanges } from "../../api/history/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import {
  findRevisions,
  findRollout,
  getRevision,
  getRolloutCondition,
  hasUnrecordedInputs,
  type Input,
  isCurrent,
  isNewerRevision,
  isReachedBySet,
  listFetchedRevisions,
  listFileInputs,
  parseStepRevision,
  readFetch,
  readReleaseState,
  readSelectedProgress,
  reasonHas,
  type Revisions,
} from "../../api/state/mod.ts";
import { getSourceArtifact } from "../../hub/source_use/mod.ts";
import { addEqualRevisions, carryRevisions } from "../../hub/unaffected/mod.ts";
import { ignoreForbidden, keyOf } from "../../kube/client/mod.ts";
import { hasReadInputs } from "../../releaseset/order/mod.ts";
import { loadRevision, type PinnedRelease, type SetRevision } from "../../releaseset/resolve/mod.ts";
import { type BranchInput, deploysCommits, groupBranchInputs, readsNewCommits } from "../branch_inputs.ts";
import type { CommitScope } from "../scope.ts";
import { type Application, isSet, type RelationView } from "../view.ts";

export interface Delivery {
  /**
   * - `Reading`: only a reconcile is missing.
   * - `Waiting`: it proceeds without a user.
   * - `Stalled`: it cannot render yet, and the status does not show whether that ends without a user.
   * - `Verifying` and `Held`: it waits as designed.
   */
  state: "Reading" | "Waiting" | "Stalled" | "Verifying" | "Held" | "Failed" | "Superseded";
  reason?: string | undefined;
  /** The Render of the commit, if it is known. */
  renderRef?: string | undefined;
  /** What a set has yet to deploy to the cluster, if that is known. */
  upcoming?: Upcoming[] | undefined;
}

export interface Upcoming extends PinnedRelease {
  set: ReleaseSet;
  revision: string | undefined;
  /** Set if the Release does not exist yet. */
  newName?: string;
  member?: Release;
}

export class Deliveries {
  readonly #known = new Map<Release, Promise<Delivery>>();
  readonly #revisions = new Map<ReleaseSet, Promise<SetRevision | undefined>>();
  private readonly hub: RelationView;

  /** @param scope inputs of other branches, or all without a commit, must have what their sources fetched last */
  constructor(private readonly scope: CommitScope) {
    this.hub = scope.view;
  }

  find(release: Release): Promise<Delivery> {
    return this.#known.getOrInsertComputed(
      release,
      async () =>
        deploysCommits(release) ? await this.#findInSet(release) ?? this.#findOwn(release) : describeUninstall(release),
    );
  }

  /** Returns undefined unless the set may still create a Release on the Cluster. */
  async findInstallation(
    set: ReleaseSet,
    cluster: Cluster,
    existing: readonly Release[],
  ): Promise<Delivery | undefined> {
    const { metadata, spec: { clusters, items } } = set;
    if (
      (clusters.namespace ?? metadata.namespace) !== cluster.metadata.namespace || !selectsCluster(clusters, cluster)
    ) return undefined;
    const created = existing.filter((one) => this.hub.findSet(one) === set).map(({ metadata }) =>
      metadata.labels?.[SET_ITEM]
    );
    if (items?.pullRequests || (!items && created.length > 0) || this.#isRolledOut(set)) return undefined;
    const desired = await this.#resolve(set, cluster);
    const missing = desired?.filter(({ item }) => !created.includes(item));
    if (missing?.length === 0) return undefined;
    const revision = this.#findRevision(set);
    const upcoming = missing?.map((one) => ({
      ...one,
      set,
      revision,
      newName: releaseName(metadata.name, cluster.metadata.name, one.item),
    }));
    return { ...this.#describeSet(set), upcoming };
  }

  /** Also true if the repository no longer lists when it has fetched the commit. */
  isSinceFetch(time = ""): boolean {
    return Date.parse(time) >= (this.scope.fetchedAt ?? 0);
  }

  listBranchInputs(release: Release): BranchInput[] {
    const { repository } = this.scope;
    const groups = repository && !getPullRequestRef(release) ? groupBranchInputs(this.hub, release, repository) : [];
    return groups.flat().filter(({ kind }) => kind !== "Generator");
  }

  /** Returns when the commit has changed the object's files, items or spec, in ms, or undefined if it has not. */
  findChangeTime(object: Application): number | undefined {
    const { fetchedAt } = this.scope;
    if (fetchedAt === undefined || !this.scope.concerns(object)) return undefined;
    const managed = this.hub.findSet(object) ?? object;
    const { deletionTimestamp, creationTimestamp = "" } = managed.metadata;
    return Math.max(
      fetchedAt,
      Date.parse(deletionTimestamp ?? readChanges(managed).at(-1)?.at ?? creationTimestamp) || 0,
    );
  }

  /** Returns the commit under which the object records the result. */
  #findCommit(object: Application): string {
    const stored = isSet(object) ? object : this.hub.releases.get(keyOf(object)) ?? object;
    return this.scope.locate(stored).revision ?? "";
  }

  #findOwn(stored: Release): Delivery {
    const release = addEqualRevisions(this.hub, carryRevisions(this.hub, stored));
    const { history = [], pin } = release.status ?? {};
    if (!readReleaseState(release).conditions.Applied.current) return { state: "Reading" };
    const own = {
      state: this.#readState(release),
      reason: pin ? "Pinned" : readSelectedProgress(release).cause?.reason,
    };
    const newest = findNewestRender(release);
    const isOfCommit = newest &&
      listFileInputs(release).every((input) => this.#isWanted(release, input, input.read(newest) ?? input.selected));
    if (isOfCommit) {
      const { renderRef } = newest;
      const wasStarted = history.some((entry) => entry.renderRef === renderRef && this.isSinceFetch(entry.startedAt));
      return pin && wasStarted ? { state: "Superseded", renderRef } : { ...own, renderRef };
    }
    const [input] = this.#listFollowingInputs(release);
    const rollout = input && findRollout(history, input.read, this.#findCommit(release));
    if (!rollout) return this.#describeUnrendered(release, own);
    return { ...own, ...rollout !== history.at(-1) && { state: "Superseded" }, renderRef: rollout.renderRef };
  }

  #describeUnrendered(release: Release, own: Delivery): Delivery {
    const inputs = this.#listFollowingInputs(release);
    if (own.state === "Held") return own;
    if (inputs.some(({ followed }) => followed.spec.suspend)) {
      return { state: "Held", reason: "its GitRepository is paused" };
    }
    if (
      inputs.some(({ selected }) => this.#isLater(selected) && !matchesRevision(selected, this.#findCommit(release)))
    ) return { state: "Superseded" };
    const unfetched = inputs.find(({ followed }) =>
      !listFetchedRevisions(followed).some((one) => this.scope.isIn(one))
    );
    if (unfetched) {
      const { hasFailed } = readFetch(unfetched, unfetched.followed);
      return { state: hasFailed ? "Failed" : "Waiting", reason: "its GitRepository has not fetched the commit" };
    }
    const { reason } = readReleaseState(release).conditions.Applied.current!;
    const canRead = readsNewCommits(release, reason);
    if (canRead && !listFileInputs(release).every((input) => this.#isWanted(release, input, input.selected))) {
      return { state: "Reading" };
    }
    return own.state === "Failed" || reason === "Progressing" ? own : { ...own, state: "Stalled" };
  }

  /** Returns the inputs that get each commit of the branch. A set selects the commits of its Releases. */
  #listFollowingInputs(release: Release): BranchInput[] {
    const set = this.hub.findSet(release);
    return set && set.spec.strategy.commits !== "Follow" ? [] : this.listBranchInputs(release);
  }

  #isWanted(release: Release, { label, use, selected }: Input, revision: string | undefined): boolean {
    if (this.#listFollowingInputs(release).some((one) => one.label === label)) {
      return matchesRevision(revision, this.#findCommit(release));
    }
    return revision === (getSourceArtifact(use, this.hub)?.revision ?? selected);
  }

  #readState(release: Release): Delivery["state"] {
    const rest = release.status?.pin ? "Held" : this.#findRest(release);
    if (rest) return rest;
    return readSelectedProgress(release).state === "Failed" ? "Failed" : "Waiting";
  }

  /** Whether the revision was fetched after the commit. */
  #isLater(revision = ""): boolean {
    const { changes, age = Infinity } = this.scope;
    return (changes?.branch.findAge(revision) ?? Infinity) < age;
  }

  /** Returns undefined if the Release has no set, or has the spec that its set wants for the commit. */
  async #findInSet(member: Release): Promise<Delivery | undefined> {
    const set = this.hub.findSet(member);
    const cluster = this.hub.clusters.get(clusterKey(member));
    if (!set || set.spec.items?.pullRequests || (cluster && !selectsCluster(set.spec.clusters, cluster))) {
      return undefined;
    }
    const { labels, annotations } = member.metadata;
    const inputs = set.spec.strategy.commits === "Follow" ? [] : this.listBranchInputs(member);
    if (inputs.length > 0 && findRevisions(set, this.#findCommit(set)).length === 0) {
      const isPast = inputs.some((input) => this.#isLater(input.followed.status?.artifact?.revision));
      return isPast && hasReadInputs(this.hub, set) ? { state: "Superseded" } : this.#describeSet(set);
    }
    const wanted = this.#findRevision(set);
    const { revision: given = "" } = parseStepRevision(annotations?.[SET_ROLLOUT]) ?? {};
    if (given === wanted || (this.#isRolledOut(set) && isReachedBySet(member))) return undefined;
    const desired = cluster && await this.#resolve(set, cluster);
    const { item, content } = desired?.find((one) => one.item === labels?.[SET_ITEM]) ?? {};
    if (content && "digest" in content && content.digest === annotations?.[SET_REVISION]) return undefined;
    const own = getRevision(set, wanted)?.sources ?? [];
    const rollout = member.status?.history?.findLast((entry) =>
      own.some(({ revision = "" }) => matchesRevision(inputs[0]?.read(entry), revision))
    );
    const isUndone = rollout !== undefined && rollout !== member.status!.history!.at(-1) &&
      this.isSinceFetch(rollout.startedAt);
    if (isUndone || (wanted && isNewerRevision(set, given, wanted))) {
      return { state: "Superseded", renderRef: rollout?.renderRef };
    }
    const { preview, revision: announced } = readAwaitedRevision(member) ?? {};
    if (wanted && announced === wanted && !preview) return { state: "Waiting", reason: "its preview is not ready" };
    const renderRef = preview?.setRevision === wanted && preview?.complete ? preview.renderRef : undefined;
    return isReachedBySet(member)
      ? {
        ...this.#describeSet(set),
        renderRef,
        upcoming: content && [{ set, revision: wanted, item, content, member }],
      }
      : { state: "Held", reason: "its ReleaseSet skips it", renderRef };
  }

  #describeSet(set: ReleaseSet): Delivery {
    const condition = getRolloutCondition(set);
    const reason = `the set reports ${condition?.reason ?? "nothing yet"}`;
    if (set.spec.suspend) return { state: "Held", reason };
    if (hasUnrecordedInputs(set)) return { state: "Stalled", reason };
    if (!hasReadInputs(this.hub, set)) return { state: "Reading" };
    return { state: this.#findRest(set) ?? (condition?.status === "False" ? "Failed" : "Waiting"), reason };
  }

  /** Returns the ID of the revision that has the commit, or else of the newest one, once the set has recorded it. */
  #findRevision(set: ReleaseSet): string | undefined {
    const own = this.scope.repository && findRevisions(set, this.#findCommit(set))[0]?.revision;
    if (own && own !== set.status!.revision) return own;
    return (own && isCurrent(set.status, set)) || hasReadInputs(this.hub, set) ? set.status!.revision : undefined;
  }

  #isRolledOut(set: ReleaseSet): boolean {
    return getRolloutCondition(set)?.status === "True" && this.#findRevision(set) === set.status!.revision;
  }

  async #resolve(set: ReleaseSet, cluster: Cluster): Promise<readonly PinnedRelease[] | undefined> {
    const load = () => ignoreForbidden(loadRevision(this.hub.client, set, this.#findRevision(set) ?? ""));
    return (await this.#revisions.getOrInsertComputed(set, load))?.resolveCluster(cluster);
  }

  #findRest(object: Release | ReleaseSet): "Verifying" | "Held" | undefined {
    const wait = this.scope.findWait(object);
    return wait === "RollingOut" ? undefined : wait;
  }
}

/** Returns undefined if the last attempt has produced no Render. */
function findNewestRender(release: Release): Revisions & { renderRef: string } | undefined {
  const { history, source, renderRef, next, sourceRender, pin } = release.status!;
  const { status, reason } = readReleaseState(release).conditions.Applied.current!;
  if (reasonHas(reason, "waitsForReleases")) return next;
  if (pin || reasonHas(reason, "holdsRender")) return next ?? sourceRender;
  if (status === "True") return source && { ...source, renderRef: renderRef! };
  const last = history?.at(-1);
  return last?.result === "Succeeded" ? undefined : last;
}

function describeUninstall(release: Release): Delivery {
  const { status, reason } = readReleaseState(release).conditions.Applied.current ?? {};
  if (status === "False") return { state: "Failed", reason };
  return { state: reasonHas(reason, "holdsRender") ? "Held" : "Waiting", reason };
}
