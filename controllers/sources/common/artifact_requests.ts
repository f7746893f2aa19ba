/** The artifacts that Releases and ReleaseSets need from a registry. @module */
import {
  getSourceRef,
  parseImageReference,
  type Release,
  type ReleaseSet,
  type RequestedArtifact,
  requestedArtifact,
  requestedImage,
  resolvedReference,
} from "../../../shared/api/mod.ts";
import type { Enqueue } from "../../../shared/kube/controller/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import type { Informer, KubeObject } from "../../../shared/kube/client/mod.ts";
import { sortByKey } from "../../../shared/hub/mod.ts";
import type { MayUseSource } from "./source_grants.ts";

export type ArtifactRequest = Pick<RequestedArtifact, "name" | "reference">;

/** Returns the unique sort key of an artifact. */
export function artifactRequestId({ name, reference }: ArtifactRequest): string {
  return `${name}\n${reference}`;
}

/** Looks up the requested artifacts by registry, for one kind of registry. */
export class ArtifactRequests {
  readonly #indexes: Pick<ArtifactIndex<KubeObject>, "list" | "watch">[];

  constructor(
    releases: Informer<Release>,
    kind: RequestedArtifact["kind"],
    mayUse: MayUseSource,
    sets?: Informer<ReleaseSet>,
  ) {
    this.#indexes = [new ArtifactIndex(releases, kind, mayUse, listReleaseArtifacts)];
    if (sets) this.#indexes.push(new ArtifactIndex(sets, kind, mayUse, listSetArtifacts));
  }

  /** Returns each artifact once, sorted by {@link artifactRequestId}. @param key `namespace/name` of the registry */
  list(key: string): ArtifactRequest[] {
    const requests = new Map<string, ArtifactRequest>();
    for (const { name, reference } of this.#indexes.flatMap((index) => index.list(key))) {
      requests.set(artifactRequestId({ name, reference }), { name, reference });
    }
    return sortByKey(requests).map(([, request]) => request);
  }

  /** Enqueues a registry when its requested artifacts change. Returns a function that removes the handlers. */
  watch(enqueue: Enqueue): () => void {
    const removers = this.#indexes.map((index) => index.watch(enqueue));
    return () => removers.forEach((remove) => remove());
  }
}

/** A requested artifact with the `namespace/name` of its registry. */
export type LocatedArtifact = RequestedArtifact & { key: string };

/** Lists the registry artifact of a Release's source, and the images that it follows and that are not pinned. */
export function listReleaseArtifacts(release: Release): LocatedArtifact[] {
  const { spec } = release;
  const { namespace } = getSourceRef(release);
  const pinned = spec.pinnedInputs?.images ?? {};
  const images = (spec.images ?? []).filter(({ name }) => !Object.hasOwn(pinned, name)).map(requestedImage);
  return [requestedArtifact(spec) ?? [], images].flat()
    .map((artifact) => ({ ...artifact, key: `${namespace}/${artifact.registry}` }));
}

/** A set needs each range or tag that it follows, and the exact revisions that it rolls out or retains. */
function listSetArtifacts({ metadata, status }: ReleaseSet): LocatedArtifact[] {
  const pinned = (status?.pinnedArtifacts ?? []).map((entry) => ({ ...entry, revision: undefined }));
  const all = [...status?.sources ?? [], ...pinned];
  return all.flatMap(({ kind, namespace, name: registry, artifact: name, reference, revision }) => {
    if (kind === "GitRepository" || !name || !reference) return [];
    // A pinned image has no files to keep.
    const references = revision && !parseImageReference(reference)
      ? [reference, resolvedReference(kind, revision)]
      : [reference];
    const key = `${namespace ?? metadata.namespace}/${registry}`;
    return references.map((reference) => ({ kind, registry, name, reference, key }));
  });
}

/** Indexes the objects of one informer by the registries that they use. */
class ArtifactIndex<T extends KubeObject> {
  readonly #name: string;

  constructor(
    private readonly informer: Informer<T>,
    private readonly kind: RequestedArtifact["kind"],
    private readonly mayUse: MayUseSource,
    private readonly listArtifacts: (object: T) => LocatedArtifact[],
  ) {
    this.#name = `by-requested-${kind}`;
    informer.addIndex(this.#name, (object) => this.#registryKeys(object));
  }

  list(key: string): RequestedArtifact[] {
    return this.informer.byIndex(this.#name, key).filter((object) => this.mayUse(object, key))
      .flatMap((object) => this.#artifacts(object)).filter((artifact) => artifact.key === key);
  }

  watch(enqueue: Enqueue): () => void {
    const add = (object: T) => this.#registryKeys(object).forEach((key) => enqueue.add(key));
    return this.informer.addHandler({
      onAdd: add,
      onUpdate: (old, object) => {
        if (!equalJson(this.#artifacts(old), this.#artifacts(object))) [old, object].forEach(add);
      },
      onDelete: add,
    });
  }

  #artifacts(object: T): LocatedArtifact[] {
    return object.metadata.deletionTimestamp ? [] : this.listArtifacts(object).filter(({ kind }) => kind === this.kind);
  }

  #registryKeys(object: T): string[] {
    return [...new Set(this.#artifacts(object).map(({ key }) => key))];
  }
}
