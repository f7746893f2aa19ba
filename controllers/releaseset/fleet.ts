/** The clusters of a set during one reconcile, compared with each revision that the planner asks about. @module */
import type { Cluster, GitRepository, Release } from "../../shared/api/mod.ts";
import type { Informer } from "../../shared/kube/client/mod.ts";
import type { PinnedRelease, SetRevision } from "../../shared/releaseset/resolve/mod.ts";
import { groupByCluster, type ObservedCluster } from "./observe/cluster_state.ts";
import { type ObservedMember, type ObserveInput, observeMembers } from "../../shared/releaseset/members/members.ts";
import type { Plan, Progress } from "../../shared/releaseset/steps/mod.ts";
import type { Removal } from "../../shared/releaseset/removal/removal.ts";
import { RemovedItems } from "./removal/removed_items.ts";
import { canonicalJson, equalJson, isObject } from "../../shared/base/json/mod.ts";

export class Fleet {
  /** The Releases of the newest revision. */
  readonly members: readonly ObservedMember[];
  /** The Releases that the newest revision does not have. */
  readonly unmatched: readonly Release[];
  /** The Releases of pull requests that have ended. They are not in `unmatched`. */
  readonly ended: readonly Release[];
  /** The deletions that the set's guards allow. Clusters wait for them, so set this before `observe` is called. */
  removal: Removal = { delete: [] };
  readonly #newest: RemovedItems;
  readonly #views = new Map<string, Map<string, ObservedCluster>>();
  #clusters: Map<string, Cluster> | undefined;

  /** @param revisions must have the newest one */
  constructor(
    private readonly input: ObserveInput,
    private readonly revisions: ReadonlyMap<string, SetRevision>,
    private readonly repositories: Pick<Informer<GitRepository>, "get">,
    hasEnded: (release: Release) => boolean = () => false,
    private readonly progress?: Progress,
  ) {
    const { members, unmatched } = this.#observeMembers(input.revisions[0]!);
    this.members = members;
    const ended = new Set(unmatched.filter(hasEnded));
    this.ended = [...ended];
    this.unmatched = unmatched.filter((release) => !ended.has(release));
    this.#newest = this.#findRemovedItems(groupByCluster(members), this.unmatched);
  }

  get hasClusters(): boolean {
    return this.input.clusters.length > 0;
  }

  /** Whether a wait for another Release on the cluster has to know if the set is going to supply its values. */
  hasUnsuppliedReader(cluster: string): boolean {
    return this.input.hasUnsuppliedReader?.(cluster) ?? false;
  }

  /** Returns the clusters of the newest revision, compared with any revision. */
  observe(revision: string): ObservedCluster[] {
    return [...this.#getView(revision).values()];
  }

  find(revision: string, cluster: string): ObservedCluster | undefined {
    return this.#getView(revision).get(cluster);
  }

  /** Returns the IDs of the retained revisions, by the digest of the content that they give a Release. */
  listContents({ cluster, item }: ObservedMember): Map<string, string[]> {
    this.#clusters ??= new Map(this.input.clusters.map(({ object }) => [object.metadata.name, object]));
    const contents = new Map<string, string[]>();
    const selected = this.#clusters.get(cluster);
    // The Cluster is missing if the Grant that let the set use it was revoked. The Release still belongs to the set,
    // but its spec cannot be computed without the Cluster.
    if (!selected) return contents;
    for (const [id, revision] of this.revisions) {
      const { content } = revision.resolveCluster(selected).find((one) => one.item === item) ?? {};
      if (content && "digest" in content) contents.getOrInsert(content.digest, []).push(id);
    }
    return contents;
  }

  /** Returns each cluster compared with the revision of its step. */
  assign({ assignments }: Plan): ObservedCluster[] {
    return [...assignments].map(([cluster, { revision }]) => this.find(revision, cluster)!);
  }

  /** Returns the Releases that the newest revision has removed from these clusters. */
  findRemovedItems(clusters: readonly ObservedCluster[]): RemovedItems {
    return this.#findRemovedItems(clusters, this.unmatched);
  }

  #getView(revision: string): Map<string, ObservedCluster> {
    let view = this.#views.get(revision);
    if (view) return view;
    const found = new Map(this.#compare(revision).observe(this.removal).map((state) => [state.cluster, state]));
    view = new Map(this.#newest.clusters.map(({ cluster, steps }) => [
      cluster,
      found.get(cluster) ?? { cluster, steps, members: [], current: true, health: "None", excluded: "Absent" },
    ]));
    this.#views.set(revision, view);
    return view;
  }

  #compare(revision: string): RemovedItems {
    if (revision === this.input.revisions[0]) return this.#newest;
    const { members, unmatched } = this.#observeMembers(revision);
    // An older revision deletes no Release that the newest one has.
    const removed = new Set(this.unmatched);
    return this.#findRemovedItems(groupByCluster(members), unmatched.filter((release) => removed.has(release)));
  }

  #observeMembers(id: string): ReturnType<typeof observeMembers> {
    const revision = this.revisions.get(id);
    const newest = this.revisions.get(this.input.revisions[0]!)!;
    const deploying = new Set(this.input.releases.flatMap(({ spec }) => spec.observeOnly ? [] : spec.cluster.name));
    const unfit = revision && revision !== newest ? this.#findUnfit(id, deploying) : undefined;
    const message = revision
      ? `Revision ${id} lacks the settings that were added for this cluster: deploy or pin a newer one`
      : `Revision ${id} is not retained, or its Render is damaged: deploy or pin another one`;
    return observeMembers(this.input, (cluster): readonly PinnedRelease[] => {
      if (revision && !unfit?.has(cluster)) return revision.resolveCluster(cluster);
      // A cluster on which the set has deployed nothing just waits for a newer revision.
      if (revision && !deploying.has(cluster.metadata.name)) return [];
      return newest.resolveCluster(cluster).map(({ item }) => ({
        item,
        content: { reason: "NotInRevision", message },
      }));
    });
  }

  /** Returns the Clusters that joined after a revision was superseded, and that need an edit which it lacks. */
  #findUnfit(id: string, deploying: ReadonlySet<string>): Set<Cluster> {
    const { revisions = [], records } = this.progress ?? {};
    const { sequence = Infinity } = revisions.find(({ revision }) => revision === id) ?? {};
    const joined = new Map<string, number>(
      records?.flatMap(({ clusters, joined = 0 }) => Object.keys(clusters).map((name) => [name, joined] as const)) ??
        this.input.releases.map(({ spec }) => [spec.cluster.name, 0]),
    );
    const all = this.input.clusters.map(({ object }) => object);
    const late = all.filter(({ metadata }) => (joined.get(metadata.name) ?? Infinity) > sequence);
    // Once a cluster is deployed, further edits for it go through the steps like any other change.
    const groups = Map.groupBy(late, ({ metadata: { name } }) => {
      const first = revisions.findLast((one) => this.revisions.has(one.revision) && one.sequence! >= joined.get(name)!);
      return this.revisions.get((deploying.has(name) && first || revisions[0]!).revision)!;
    });
    return new Set(
      groups.entries().flatMap(([newer, own]) => findUnfitClusters(this.revisions.get(id)!, newer, all, new Set(own))),
    );
  }

  #findRemovedItems(clusters: readonly ObservedCluster[], unmatched: readonly Release[]): RemovedItems {
    const selected = this.input.clusters.map(({ object }) => object);
    return new RemovedItems(this.input.set, clusters, unmatched, selected, this.repositories, this.input.now);
  }
}

/**
 * Decides whether a revision fits a cluster that joined after it. It does not if the set was edited for that cluster since,
 * as with an override: nobody has reviewed what the revision would deploy there without the edit.
 * Returns those of the `joined` Clusters for which `newest` has an edit that some other Cluster does not get.
 */
function findUnfitClusters(
  revision: SetRevision,
  newest: SetRevision,
  all: readonly Cluster[],
  joined: ReadonlySet<Cluster>,
): Set<Cluster> {
  if (joined.size === 0 || revision.inputs.recipeDigest === newest.inputs.recipeDigest) return new Set();
  const listEdits = (cluster: Cluster): Set<string> => {
    const after = readSpecs(newest, cluster);
    return new Set([...readSpecs(revision, cluster)].flatMap(([item, spec]) => diff(spec, after.get(item), `${item}`)));
  };
  const others = all.filter((cluster) => !joined.has(cluster)).map(listEdits);
  const common = others.reduce((a, b) => a.intersection(b), others[0] ?? new Set());
  const isObserved = (cluster: Cluster, one: SetRevision): boolean =>
    readSpecs(one, cluster).values().some((spec) => isObject(spec) && spec["observeOnly"]);
  return new Set(
    joined.values().filter((cluster) =>
      !listEdits(cluster).isSubsetOf(common) || (isObserved(cluster, newest) && !isObserved(cluster, revision))
    ),
  );
}

/** Returns the spec of each item, without the revisions of its sources. */
function readSpecs(revision: SetRevision, cluster: Cluster): Map<string | undefined, unknown> {
  return new Map(
    revision.resolveCluster(cluster).map((
      { item, content, unpinned },
    ) => [item, unpinned?.content.spec ?? ("spec" in content ? content.spec : null)]),
  );
}

/** Lists the changed fields with their new values. */
function diff(before: unknown, after: unknown, path: string): string[] {
  if (isObject(before) && isObject(after)) {
    return Object.keys({ ...before, ...after }).flatMap((key) => diff(before[key], after[key], `${path}.${key}`));
  }
  return equalJson(before, after) ? [] : [`${path}=${canonicalJson(after ?? null)}`];
}
