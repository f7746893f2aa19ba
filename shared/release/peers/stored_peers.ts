/** Gives a preview the controller's view of the other Releases, from what the hub has stored. @module */
import { toSnapshot } from "../../relations/mod.ts";
import type { InputStore } from "../../render/pipeline/mod.ts";
import { type PeerDelayReason, type RenderedRevision, UNRENDERED } from "./recorded_render.ts";
import {
  ignoreNotFound,
  type Informer,
  keyOf,
  type KubeClient,
  type KubeObject,
  type ListOptions,
  type Resource,
} from "../../kube/client/mod.ts";
import { ArtifactError } from "../../render/artifact/mod.ts";
import { type Peer, type PeerDeps, PeerReleases } from "./peers.ts";
import {
  type Cluster,
  CLUSTERS,
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  type HelmRegistry,
  OCI_REGISTRIES,
  type OCIRegistry,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  type ReleaseInventory,
  RELEASES,
  type ReleaseSet,
} from "../../api/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { getSourceArtifact } from "../../hub/source_use/mod.ts";
import { unlessForbidden } from "../../cluster/deletion/mod.ts";
import { mapLimit } from "../../base/runtime/mod.ts";
import { addIndexes, toObjectKey } from "../common/mod.ts";
import { SetOrder } from "../../releaseset/order/mod.ts";
import { WriteThroughCache } from "../../status/release/mod.ts";

/** Only a role can read the files of a source. */
export const NO_ARTIFACTS: InputStore = { files: rejectRead, pathDigest: rejectRead };

function rejectRead(): Promise<never> {
  return Promise.reject(new ArtifactError("NotFound", "the files of the source are not available to a preview"));
}

/** Assumes that each peer has rendered the newest revision of its source, unless its status shows that it cannot. */
export class StoredPeers extends PeerReleases {
  protected override toPeer(other: Release): Peer {
    return { ...super.toPeer(other), lastRendered: this.readRecord(other) };
  }

  protected override readRecord(other: Release): RenderedRevision {
    const { conditions, source, next, pin, renderRef = "" } = other.status ?? {};
    const { reason = "" } = findCondition(conditions, "Applied") ?? {};
    const isStuck = !next && UNRENDERED.includes(reason);
    const { digest, revision = "" } = (isStuck ? source : this.findArtifact(other)) ?? {};
    const pending = next && { next: { renderRef: next.renderRef, reason: pin ? "Pinned" : reason as PeerDelayReason } };
    return { digest, revision, renderRef, ...pending };
  }

  override isAboutToRender(): boolean {
    return false;
  }

  /** The digest is empty if the source cannot be read. */
  findArtifact(release: Release): { digest: string; revision: string } {
    const { digest = "", revision = "" } = getSourceArtifact(release, this.deps.sources) ?? {};
    return { digest, revision };
  }
}

/** Counts only what the status of a peer shows, because a deletion follows from it. */
export class RecordedPeers extends PeerReleases {
  protected override toPeer(other: Release): Peer {
    return { ...super.toPeer(other), lastRendered: this.readRecord(other) };
  }
}

/** Returns the peers of a Release that may be in another shard. */
export async function readPeersOf(
  { peers, client }: { peers: PeerReleases; client: KubeClient },
  release: Release,
): Promise<PeerReleases> {
  if (peers.isCached(keyOf(release))) return peers;
  const { deps } = await readHub(client, release, true);
  return peers instanceof StoredPeers ? new StoredPeers(deps) : new RecordedPeers(deps);
}

export interface Surroundings {
  releases: Informer<Release>;
  inventories: Informer<ReleaseInventory>;
  clusters: Informer<Cluster>;
  peers: StoredPeers;
}

/**
 * Reads the Releases on the same cluster and the dependencies. It omits the Clusters, sets and sources that the client
 * may not list.
 * @param needsObjects whether to read the inventories too
 */
export async function readSurroundings(
  client: KubeClient,
  release: Release,
  needsObjects = true,
): Promise<Surroundings> {
  const { hub, deps } = await readHub(client, release, needsObjects);
  return { ...hub, peers: new StoredPeers(deps) };
}

/**
 * Returns a view of the hub in which only this Release and its Cluster exist. Use it for a rollout that waits for no
 * other Release.
 */
export function isolateRelease(client: KubeClient, release: Release, cluster: Cluster | undefined): Surroundings {
  const { hub, deps } = indexHub(client, {
    releases: toSnapshot(RELEASES, [release]),
    inventories: toSnapshot(RELEASE_INVENTORIES, []),
    clusters: toSnapshot(CLUSTERS, cluster ? [cluster] : []),
    sets: toSnapshot(RELEASE_SETS, []),
    repositories: toSnapshot(GIT_REPOSITORIES, []),
    registries: { HelmRegistry: toSnapshot(HELM_REGISTRIES, []), OCIRegistry: toSnapshot(OCI_REGISTRIES, []) },
  });
  return { ...hub, peers: new StoredPeers(deps) };
}

interface Hub extends Omit<Surroundings, "peers"> {
  sets: Informer<ReleaseSet>;
  repositories: Informer<GitRepository>;
  registries: { HelmRegistry: Informer<HelmRegistry>; OCIRegistry: Informer<OCIRegistry> };
}

async function readHub(
  client: KubeClient,
  release: Release,
  needsObjects: boolean,
): Promise<{ hub: Hub; deps: PeerDeps }> {
  const { namespace = "" } = release.metadata;
  const { name, namespace: clusterNamespace = namespace } = release.spec.cluster;
  const list = async <T extends KubeObject>(resource: Resource, options: ListOptions): Promise<Informer<T>> => {
    const result = await unlessForbidden(client.list<T>(resource, options));
    return toSnapshot(resource, result?.items ?? []);
  };
  const { items } = await client.list<Release>(RELEASES, { namespace, fieldSelector: `spec.cluster.name=${name}` });
  const found = await mapLimit(
    needsObjects ? items : [],
    ({ metadata }) => ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, toObjectKey(metadata))),
  );
  const known = new Map([...items, release].map((other) => [other.metadata.name, other]));
  for (const { spec } of known.values()) {
    for (const { name } of spec.dependsOn?.filter(({ name }) => !known.has(name)) ?? []) {
      const dependency = await ignoreNotFound(client.get<Release>(RELEASES, { namespace, name }));
      if (dependency) known.set(name, dependency);
    }
  }
  const sourceScope = { namespace: getSourceRef(release).namespace };
  return indexHub(client, {
    releases: toSnapshot(RELEASES, known.values()),
    inventories: toSnapshot(RELEASE_INVENTORIES, found.filter((inventory) => inventory !== undefined)),
    clusters: await list<Cluster>(CLUSTERS, { namespace: clusterNamespace, fieldSelector: `metadata.name=${name}` }),
    sets: await list<ReleaseSet>(RELEASE_SETS, { namespace }),
    repositories: await list<GitRepository>(GIT_REPOSITORIES, sourceScope),
    registries: {
      HelmRegistry: await list<HelmRegistry>(HELM_REGISTRIES, sourceScope),
      OCIRegistry: await list<OCIRegistry>(OCI_REGISTRIES, sourceScope),
    },
  });
}

function indexHub(client: KubeClient, hub: Hub): { hub: Hub; deps: PeerDeps } {
  addIndexes(hub.releases);
  const sets = new SetOrder({ ...hub, client, artifacts: NO_ARTIFACTS, listGrants: () => [] });
  return { hub, deps: { ...hub, sets, sources: hub, writeCache: new WriteThroughCache(), uncached: client } };
}
