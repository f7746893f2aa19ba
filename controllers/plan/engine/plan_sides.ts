/** The objects in the hub as they are now, at the base commit and after the merge. @module */
import {
  type Cluster,
  clusterKey,
  CLUSTERS,
  type Grant,
  type GrantLister,
  GRANTS,
  isHubOnly,
  NAMESPACES,
  type Release,
  RELEASE_SET,
  RELEASE_SETS,
  RELEASES,
  SOURCE_RESOURCES,
} from "../../../shared/api/mod.ts";
import {
  ignoreNotFound,
  keyOf,
  type KubeObject,
  type Resource,
  type Unstructured,
} from "../../../shared/kube/client/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { setLabel } from "../../../shared/hub/mod.ts";
import type { EditedSources, PlanSide, SourceObject } from "../../sources/plan/mod.ts";
import { HubChanges, type HubView, viewHub } from "../../../shared/releaseset/resolve/mod.ts";
import { Memo } from "./memo.ts";
import type { Edit, PlanContext } from "./types.ts";

/** Convoy's kinds that determine what is deployed. */
export const FOLLOWED_RESOURCES: readonly Resource[] = [RELEASES, RELEASE_SETS, CLUSTERS, GRANTS, ...SOURCE_RESOURCES];

type Side = PlanSide | "live";
type ObjectsByKey<T = KubeObject> = ReadonlyMap<string, T>;

export function editId({ location, kind, key }: Pick<Edit, "location" | "kind" | "key">): string {
  return `${location} ${kind} ${key}`;
}

export class PlanSides {
  readonly #edits = new Map<string, Edit>();
  readonly #changes = { live: new HubChanges(), base: new HubChanges(), merged: new HubChanges() };
  readonly #objects = new Memo<ObjectsByKey>();
  readonly #grants = new Memo<Map<string | undefined, Grant[]>>();
  readonly editedSources: EditedSources;

  /** @param location identifies the hub. It equals the location of a Cluster that points to the hub */
  private constructor(
    readonly location: string,
    private readonly live: ObjectsByKey<ObjectsByKey>,
    edits: readonly Edit[],
  ) {
    for (const [id, rivals] of Map.groupBy(edits, editId)) {
      const givers = rivals.filter(({ merged }) => !merged);
      const taker = rivals.find(({ merged, takenFrom }) =>
        merged && (takenFrom === undefined || givers.some(({ owner }) => owner === takenFrom))
      );
      const edit = taker ?? givers[0];
      if (edit) this.#edits.set(id, edit);
    }
    for (const side of ["base", "merged"] as const) {
      for (const { kind, key, [side]: object } of this.edits.filter((edit) => edit.location === location)) {
        const before = live.get(kind)?.get(key) as Unstructured | undefined;
        if (object !== undefined) this.#changes[side].add({ kind, key, before, after: object ?? undefined });
      }
    }
    const sources = SOURCE_RESOURCES.flatMap(({ kind }) => this.listEdits(kind)).filter(({ merged }) =>
      merged !== undefined
    );
    const converted = sources.filter(({ owner }) =>
      (live.get("Release")?.get(owner) as Release | undefined)?.spec.render.convert
    );
    this.editedSources = Object.assign(
      new Map(sources.map(({ kind, key, merged }) => [`${kind} ${key}`, merged as SourceObject | null])),
      { converted: new Set(converted.map(({ kind, key }) => `${kind} ${key}`)) },
    );
  }

  /** Takes a snapshot of the caches, so that all rounds of a plan see the same objects. */
  static async capture({ client, informers, signal }: PlanContext): Promise<PlanSides> {
    const namespace = await ignoreNotFound(client.get(NAMESPACES, { name: "kube-system" }, { signal }));
    const read = (resource: Resource): ObjectsByKey =>
      new Map([...informers.for(resource).list()].map((object) => [keyOf(object), object]));
    const live = new Map(FOLLOWED_RESOURCES.map((resource) => [resource.kind, read(resource)]));
    return new PlanSides(namespace?.metadata.uid ?? "hub", live, []);
  }

  withEdits(edits: readonly Edit[]): PlanSides {
    return new PlanSides(this.location, this.live, edits);
  }

  get edits(): Edit[] {
    return [...this.#edits.values()];
  }

  findEdit(kind: string, key: string, location: string = this.location): Edit | undefined {
    return this.#edits.get(editId({ location, kind, key }));
  }

  listEdits(kind: string): Edit[] {
    return this.edits.filter((edit) => edit.kind === kind && edit.location === this.location);
  }

  /** Returns the objects of one of {@link FOLLOWED_RESOURCES}, by `namespace/name`. */
  objects<T extends KubeObject>(side: Side, kind: string): ObjectsByKey<T> {
    const apply = () => this.#changes[side].applyToObjects(kind, this.live.get(kind)?.values() ?? []);
    return this.#objects.get(`${side} ${kind}`, [], apply) as ObjectsByKey<T>;
  }

  viewSide(ctx: PlanContext, side: PlanSide): HubView {
    const listGrants = this.grants("live");
    return this.#changes[side].applyToView({
      ...viewHub({ ...ctx, listGrants }),
      listClusters: () => [...this.objects<Cluster>("live", "Cluster").values()],
      // A Grant that the change adds must not reveal the files of a repository.
      listSourceGrants: listGrants,
    });
  }

  grants(side: Side): GrantLister {
    const group = () => Map.groupBy(this.objects<Grant>(side, "Grant").values(), ({ metadata }) => metadata.namespace);
    return (namespace) => this.#grants.get(side, [], group).get(namespace) ?? [];
  }

  cluster(side: Side, release: Release): Cluster | undefined {
    return this.objects<Cluster>(side, "Cluster").get(clusterKey(release));
  }

  /**
   * Lists the parents of `release` after the merge, nearest first. A parent is the Release that applies an object's
   * manifest. If `release` belongs to a ReleaseSet, the list starts with the ReleaseSet's parent. It contains the live
   * Releases, and omits parents that do not exist yet.
   */
  listParents(release: Pick<Release, "metadata">): Release[] {
    const findOwner = (kind: string, key: string): string | undefined => {
      const live = this.objects("live", kind).get(key);
      return this.findEdit(kind, key)?.owner ?? (live && getOwner(live)?.release);
    };
    const { namespace, labels } = release.metadata;
    const set = labels?.[RELEASE_SET] && this.objects("merged", "ReleaseSet").values()
      .find(({ metadata }) => metadata.namespace === namespace && setLabel(metadata.name) === labels[RELEASE_SET]);
    const keys = new Set<string>();
    let key = set ? findOwner("ReleaseSet", keyOf(set)) : findOwner("Release", keyOf(release));
    for (; key && !keys.has(key); key = findOwner("Release", key)) keys.add(key);
    return [...keys].flatMap((key) => this.objects<Release>("live", "Release").get(key) ?? []);
  }

  /** Identifies a Release's cluster, regardless of which Cluster object names it. */
  locate(release: Release): string {
    return isHubOnly(release) ? this.location : this.cluster("live", release)?.status?.clusterID ?? clusterKey(release);
  }

  /** False if the Cluster's user may not read the cluster's ID. Another location may then be the same cluster. */
  isIdentified(release: Release): boolean {
    return this.locate(release) !== clusterKey(release);
  }
}
