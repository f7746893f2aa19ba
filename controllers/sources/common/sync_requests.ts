/** Sync requests of Releases and ReleaseSets that need their source fetched. See `pendingFetchRequest` for the protocol. @module */
import {
  getSourceRef,
  listGeneratorNames,
  listGenerators,
  listSetFetches,
  listSourceUses,
  pendingFetchRequest,
  pendingSetFetch,
  type Release,
  RELEASE_SET,
  type ReleaseSet,
  type RequestedArtifact,
  requestedArtifact,
  type SetFetch,
  sourceObjectKey,
} from "../../../shared/api/mod.ts";
import type { Enqueue } from "../../../shared/kube/controller/mod.ts";
import type { Informer } from "../../../shared/kube/client/mod.ts";
import { setLabel } from "../../../shared/hub/mod.ts";
import { listReleaseArtifacts, type LocatedArtifact } from "./artifact_requests.ts";
import type { MayUseSource } from "./source_grants.ts";

export interface SyncRequest {
  id: string;
  /** A registry artifact that the Release uses; undefined for Git. A request is listed once for each. */
  artifact: RequestedArtifact | undefined;
}

/** The index key of all sets that wait for a fetch, and of such Releases that have generators. */
const PENDING = "pending";

/** Indexes pending requests by source, for one kind of source. */
export class SyncRequests {
  readonly #index: string;

  constructor(
    private readonly releases: Informer<Release>,
    private readonly kind: string,
    private readonly mayUse: MayUseSource,
    private readonly sets: Informer<ReleaseSet>,
  ) {
    this.#index = `release-by-sync-request-${kind}`;
    releases.addIndex(this.#index, (release) => [
      ...this.#sourceKeys(release),
      ...pendingFetchRequest(release) && listGeneratorNames(release).length > 0 ? [PENDING] : [],
    ]);
    sets.addIndex(this.#index, (set) => pendingSetFetch(set) ? [PENDING] : []);
  }

  /** Returns the requests for a source in a stable order. @param key `namespace/name` */
  list(key: string): SyncRequest[] {
    const ofReleases = this.releases.byIndex(this.#index, key).filter((release) => this.mayUse(release, key))
      .flatMap((release): SyncRequest[] => {
        const id = pendingFetchRequest(release)!;
        const artifacts = this.#listArtifacts(release).filter((artifact) => artifact.key === key);
        return artifacts.length > 0 ? artifacts.map((artifact) => ({ id, artifact })) : [{ id, artifact: undefined }];
      });
    const ofSets = this.sets.byIndex(this.#index, PENDING).flatMap((set) => this.#listFetches(set))
      .filter((fetch) => fetch.key === key).map(({ id, artifact }) => ({ id, artifact }));
    const ofReaders = this.releases.byIndex(this.#index, PENDING).flatMap((reader) =>
      this.#listGeneratorFetches(reader)
    )
      .filter((fetch) => fetch.key === key && !ofReleases.some(({ id, artifact }) => id === fetch.id && !artifact))
      .map(({ id, artifact }) => ({ id, artifact }));
    return [...ofReleases, ...ofReaders, ...ofSets].sort((a, b) => a.id < b.id ? -1 : 1);
  }

  /** Enqueues a source when it gets a new request. Returns a function that removes the handlers. */
  watch(enqueue: Enqueue): () => void {
    const onAdd = (release: Release): void => {
      this.#sourceKeys(release).filter((key) => this.mayUse(release, key)).forEach((key) => enqueue.add(key));
      for (const { key } of this.#listGeneratorFetches(release)) enqueue.add(key);
    };
    const addNewFetches = (set: ReleaseSet, old?: ReleaseSet): void => {
      const known = new Set(old && this.#listFetches(old).map(({ id }) => id));
      for (const { id, key } of this.#listFetches(set)) if (!known.has(id)) enqueue.add(key);
    };
    const removers = [
      this.releases.addHandler({
        onAdd,
        onUpdate(old, release) {
          const specChanged = old.metadata.generation !== release.metadata.generation;
          if (specChanged || pendingFetchRequest(old) !== pendingFetchRequest(release)) onAdd(release);
        },
      }),
      this.sets.addHandler({ onAdd: (set) => addNewFetches(set), onUpdate: (old, set) => addNewFetches(set, old) }),
    ];
    return () => removers.forEach((remove) => remove());
  }

  #listFetches(set: ReleaseSet): SetFetch[] {
    const { namespace, name } = set.metadata;
    const listMembers = (): Release[] => {
      const label = setLabel(name);
      return [...this.releases.list()].filter(({ metadata }) =>
        metadata.namespace === namespace && metadata.labels?.[RELEASE_SET] === label
      );
    };
    return listSetFetches(set, listMembers).filter(({ kind, key }) => kind === this.kind && this.mayUse(set, key));
  }

  /** Returns one fetch request for each source of the Releases that generate values for `reader`. */
  #listGeneratorFetches(reader: Release): (SyncRequest & { key: string })[] {
    const id = pendingFetchRequest(reader);
    if (!id) return [];
    const fetches = listGenerators(this.releases, reader)
      .filter((generator) => getSourceRef(generator).resource.kind === this.kind)
      .map((generator) => ({ id, key: sourceObjectKey(generator), artifact: requestedArtifact(generator.spec) }))
      .filter(({ key }) => this.mayUse(reader, key));
    return [...new Map(fetches.map((fetch) => [JSON.stringify(fetch), fetch])).values()];
  }

  #sourceKeys(release: Release): string[] {
    if (!pendingFetchRequest(release)) return [];
    const uses = listSourceUses(release).filter((use) => getSourceRef(use).resource.kind === this.kind);
    return [...new Set([...uses.map(sourceObjectKey), ...this.#listArtifacts(release).map(({ key }) => key)])];
  }

  #listArtifacts(release: Release): LocatedArtifact[] {
    return listReleaseArtifacts(release).filter(({ kind }) => kind === this.kind);
  }
}

/** Returns a copy of a source's status that lists exactly these requests as handled. */
export function withHandledRequests<S extends { handledSyncRequests?: string[] | undefined }>(
  status: S,
  ids: string[],
): S {
  const next: S = { ...status, handledSyncRequests: ids };
  if (ids.length === 0) delete next.handledSyncRequests;
  return next;
}
