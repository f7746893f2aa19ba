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
  DesignedWaits,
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
  listSuppliers,
  type Neighbors,
  parseStepRevision,
  readFetch,
  readReleaseState,
  readSelectedProgress,
  reasonHas,
  type Revisions,
} from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { getSourceArtifact, type SourceDeps } from "../../hub/source_use/mod.ts";
import { addEqualRevisions, carryRevisions, mayChangeFiles } from "../../hub/unaffected/mod.ts";
import { ignoreForbidden, keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { hasReadInputs } from "../../releaseset/order/mod.ts";
import { loadRevision, type PinnedRelease, type SetRevision } from "../../releaseset/resolve/mod.ts";
import {
  type BranchCommit,
  type BranchInput,
  type BranchLookup,
  deploysCommits,
  groupBranchInputs,
  hasItemsInBranch,
} from "./branch_inputs.ts";

export interface SupplyHub extends Omit<BranchLookup, "repositories">, SourceDeps {
  client: KubeClient;
  clusters: Pick<ReadonlyMap<string, Cluster>, "get">;
}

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
  /** The commit's place among the fetched ones, newest first. Undefined if the repository no longer lists it. */
  readonly #fetch: { position: number; time: number } | undefined;
  readonly #known = new Map<Release, Promise<Delivery>>();
  readonly #revisions = new Map<ReleaseSet, Promise<SetRevision | undefined>>();
  readonly #waits = new Map<string, DesignedWaits>();

  /** @param commit inputs of other branches, or all without a commit, must have what their sources fetched last */
  constructor(
    private readonly hub: SupplyHub,
    private readonly listNeighbors: (namespace: string) => Neighbors,
    private readonly commit: BranchCommit | undefined,
  ) {
    const { changes = [], artifact } = commit?.repository.status ?? {};
    const position = listFetchedRevisions(commit?.repository).findIndex((one) => matchesRevision(one, commit!.sha));
    this.#fetch = position < 0
      ? undefined
      : { position, time: Date.parse(changes[position]?.replacedAt ?? artifact!.lastUpdateTime) };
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

  /** In ms. Undefined if the repository no longer lists the commit, or what it has changed. */
  get fetchedAt(): number | undefined {
    return this.#fetch?.time;
  }

  /** Also true if the repository no longer lists when it has fetched the commit. */
  isSinceFetch(time = ""): boolean {
    return Date.parse(time) >= (this.fetchedAt ?? 0);
  }

  listBranchInputs(release: Release): BranchInput[] {
    const groups = this.commit && !getPullRequestRef(release)
      ? groupBranchInputs(this.hub, release, this.commit.repository)
      : [];
    return groups.flat().filter(({ kind }) => kind !== "Generator");
  }

  /** Returns when the commit has changed the object's files, items or spec, in ms, or undefined if it has not. */
  findChangeTime(object: Release | ReleaseSet): number | undefined {
    if (!this.#fetch) return undefined;
    const { repository } = this.commit!;
    const { position, time: fetchedAt } = this.#fetch;
    const release = "template" in object.spec ? undefined : object as Release;
    const managed = (release && this.hub.findSet(release)) ?? object;
    const editedAt = Date.parse(
      managed.metadata.deletionTimestamp ?? readChanges(managed).at(-1)?.at ?? managed.metadata.creationTimestamp!,
    );
    if (editedAt >= fetchedAt && this.#mayBeManagedByBranch(managed)) return editedAt;
    if (!release) return hasItemsInBranch(this.hub, object as ReleaseSet, repository) ? fetchedAt : undefined;
    // The changes of a partial repository say nothing about the files of another.
    const isUnlisted = ({ followed }: BranchInput): boolean =>
      keyOf(followed) !== keyOf(repository) && Boolean(repository.spec.include || repository.spec.exclude);
    const inputs = this.listBranchInputs(release);
    const hasNewRender = this.isSinceFetch(release.status?.next?.time);
    const isChanged = hasNewRender || inputs.some(isUnlisted) || mayChangeFiles(repository, position, release);
    return inputs.length > 0 && isChanged ? fetchedAt : undefined;
  }

  /** Whether the object's parent reads the branch, or gets its own spec or values from a Release that does. */
  #mayBeManagedByBranch(object: Release | ReleaseSet): boolean {
    const keys = new Set([getOwner(object)?.release ?? []].flat());
    for (const key of keys) {
      const manager = this.hub.releases.get(key);
      if (!manager || this.listBranchInputs(manager).length > 0) return true;
      const set = this.hub.findSet(manager);
      if (hasItemsInBranch(this.hub, set, this.commit!.repository)) return true;
      for (const next of [getOwner(set ?? manager)?.release ?? key, ...listSuppliers(manager, set)]) keys.add(next);
    }
    return false;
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
    const rollout = input && findRollout(history, input.read, this.commit!.sha);
    if (!rollout) return this.#describeUnrendered(release, own);
    return { ...own, ...rollout !== history.at(-1) && { state: "Superseded" }, renderRef: rollout.renderRef };
  }

  #describeUnrendered(release: Release, own: Delivery): Delivery {
    const inputs = this.#listFollowingInputs(release);
    if (own.state === "Held") return own;
    if (inputs.some(({ followed }) => followed.spec.suspend)) {
      return { state: "Held", reason: "its GitRepository is paused" };
    }
    if (inputs.some(({ selected }) => this.#isLater(selected))) return { state: "Superseded" };
    const unfetched = inputs.find(({ followed }) =>
      !listFetchedRevisions(followed).some((one) => matchesRevision(one, this.commit!.sha))
    );
    if (unfetched) {
      const { hasFailed } = readFetch(unfetched, unfetched.followed);
      return { state: hasFailed ? "Failed" : "Waiting", reason: "its GitRepository has not fetched the commit" };
    }
    const { reason } = readReleaseState(release).conditions.Applied.current!;
    const canRead = reason !== "SourceFailed" && !reasonHas(reason, "targetUnavailable") &&
      !reasonHas(reason, "holdsRender");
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
      return matchesRevision(revision, this.commit!.sha);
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
    return listFetchedRevisions(this.commit!.repository).slice(0, this.#fetch?.position).some((one) =>
      matchesRevision(one, revision)
    );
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
    if (inputs.length > 0 && findRevisions(set, this.commit!.sha).length === 0) {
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
    const own = this.commit && findRevisions(set, this.commit.sha)[0]?.revision;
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
    const create = (namespace: string) => new DesignedWaits(() => this.listNeighbors(namespace));
    const wait = this.#waits.getOrInsertComputed(object.metadata.namespace!, create).find(object);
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
