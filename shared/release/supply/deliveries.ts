/** Finds the Render that a commit gives a Release, and what keeps the Release from applying it. @module */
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
  isAtRest,
  isCurrent,
  isNewerRevision,
  isReachedBySet,
  listFetchedRevisions,
  listFileInputs,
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
   * - `Held`: it waits as designed.
   */
  state: "Reading" | "Waiting" | "Stalled" | "Held" | "Failed" | "Superseded";
  reason?: string | undefined;
  /** The Render of the commit, if it is known. */
  renderRef?: string | undefined;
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
    return desired?.every(({ item }) => created.includes(item)) ? undefined : this.#describeSet(set);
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
    if (getOwner(managed) && editedAt >= fetchedAt) return editedAt;
    if (!release) return hasItemsInBranch(this.hub, object as ReleaseSet, repository) ? fetchedAt : undefined;
    // The changes of a partial repository say nothing about the files of another.
    const isUnlisted = ({ followed }: BranchInput): boolean =>
      keyOf(followed) !== keyOf(repository) && Boolean(repository.spec.include || repository.spec.exclude);
    const inputs = this.listBranchInputs(release);
    const hasNewRender = Date.parse(release.status?.next?.time ?? "") >= fetchedAt;
    const isChanged = hasNewRender || inputs.some(isUnlisted) || mayChangeFiles(repository, position, release);
    return inputs.length > 0 && isChanged ? fetchedAt : undefined;
  }

  #findOwn(stored: Release): Delivery {
    const { hub, commit } = this;
    const release = addEqualRevisions(hub, carryRevisions(hub, stored));
    const { history = [], source, renderRef, next, sourceRender, pin } = release.status ?? {};
    const applied = readReleaseState(release).conditions.Applied.current;
    if (!applied) return { state: "Reading" };
    const state = this.#readState(release);
    const reason = pin ? "Pinned" : readSelectedProgress(release).cause?.reason;
    const set = hub.findSet(release);
    const named = set && set.spec.strategy.commits !== "Follow" ? [] : this.listBranchInputs(release);
    const inputs = listFileInputs(release);
    const getWanted = ({ label, use, selected }: Input): string =>
      named.some((one) => one.label === label) ? commit!.sha : getSourceArtifact(use, hub)?.revision ?? selected ?? "";
    const isWanted = (record: Revisions): boolean =>
      inputs.every((input) => matchesRevision(input.read(record) ?? input.selected, getWanted(input)));

    const isWithheld = pin !== undefined || reasonHas(applied.reason, "holdsRender");
    const active = applied.status === "True" ? source && { ...source, renderRef } : history.at(-1);
    const record = isWithheld ? next ?? sourceRender : active;
    if (record && isWanted(record)) {
      const isUndone = pin &&
        history.some((entry) =>
          entry.renderRef === record.renderRef && Date.parse(entry.startedAt) >= (this.#fetch?.time ?? Infinity)
        );
      return { state: isUndone ? "Superseded" : state, reason, renderRef: record.renderRef };
    }
    const rollout = named[0] && findRollout(history, named[0].read, commit!.sha);
    if (rollout) {
      return { state: rollout === history.at(-1) ? state : "Superseded", reason, renderRef: rollout.renderRef };
    }
    if (state === "Held" || named.some(({ followed }) => followed.spec.suspend)) return { state: "Held", reason };
    if (named.some(({ selected }) => this.#isLater(selected))) return { state: "Superseded" };
    if (
      named.some(({ followed }) => !listFetchedRevisions(followed).some((one) => matchesRevision(one, commit!.sha)))
    ) {
      const hasFailed = named.some((input) => readFetch(input, input.followed).hasFailed);
      return { state: hasFailed ? "Failed" : "Waiting", reason: "its GitRepository has not fetched the commit" };
    }
    const isUnread = inputs.some((input) =>
      getSourceArtifact(input.use, hub) && !matchesRevision(input.selected, getWanted(input))
    );
    const isUnable = applied.reason === "SourceFailed" || reasonHas(applied.reason, "targetUnavailable");
    if (isUnread && !isUnable && !isWithheld) return { state: "Reading" };
    return { state: state === "Failed" || applied.reason === "Progressing" ? state : "Stalled", reason };
  }

  #readState(release: Release): "Waiting" | "Held" | "Failed" {
    if (release.status?.pin || this.#isAtRest(release)) return "Held";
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
    const content = desired?.find(({ item }) => item === labels?.[SET_ITEM])?.content;
    if (content && "digest" in content && content.digest === annotations?.[SET_REVISION]) return undefined;
    const own = getRevision(set, wanted)?.sources ?? [];
    const rollout = member.status?.history?.findLast((entry) =>
      own.some(({ revision = "" }) => matchesRevision(inputs[0]?.read(entry), revision))
    );
    const isUndone = rollout !== undefined && rollout !== member.status!.history!.at(-1);
    if (isUndone || (wanted && isNewerRevision(set, given, wanted))) {
      return { state: "Superseded", renderRef: rollout?.renderRef };
    }
    const { preview } = readAwaitedRevision(member) ?? {};
    const renderRef = preview?.setRevision === wanted && preview?.complete ? preview.renderRef : undefined;
    return isReachedBySet(member)
      ? { ...this.#describeSet(set), renderRef }
      : { state: "Held", reason: "its ReleaseSet skips it", renderRef };
  }

  #describeSet(set: ReleaseSet): Delivery {
    const condition = getRolloutCondition(set);
    const reason = `its ReleaseSet reports ${condition?.reason ?? "nothing yet"}`;
    if (set.spec.suspend) return { state: "Held", reason };
    if (hasUnrecordedInputs(set)) return { state: "Stalled", reason };
    if (!hasReadInputs(this.hub, set)) return { state: "Reading" };
    if (this.#isAtRest(set)) return { state: "Held", reason };
    return { state: condition?.status === "False" ? "Failed" : "Waiting", reason };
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

  #isAtRest(object: Release | ReleaseSet): boolean {
    const create = (namespace: string) => new DesignedWaits(() => this.listNeighbors(namespace));
    return isAtRest(this.#waits.getOrInsertComputed(object.metadata.namespace!, create).find(object));
  }
}

function describeUninstall(release: Release): Delivery {
  const { status, reason } = readReleaseState(release).conditions.Applied.current ?? {};
  if (status === "False") return { state: "Failed", reason };
  return { state: reasonHas(reason, "holdsRender") ? "Held" : "Waiting", reason };
}
