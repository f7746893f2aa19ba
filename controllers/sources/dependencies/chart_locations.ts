/** Finds the directories of a source from which Releases may render a chart or a kustomization. @module */
import {
  findArtifactEntry,
  type GitRepository,
  type HelmRegistry,
  type OCIRegistry,
  type RegistryStatus,
  type Release,
  type ReleaseSet,
  type RequestedArtifact,
  requestedArtifact,
  sourceObjectKey,
  type SourceStatus,
} from "../../../shared/api/mod.ts";
import type { ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import type { Enqueue } from "../../../shared/kube/controller/mod.ts";
import { canonicalJson, equalJson } from "../../../shared/base/json/mod.ts";
import { type Informer, keyOf } from "../../../shared/kube/client/mod.ts";
import { getRemoteSettings, type RemoteSettings } from "../../../shared/render/pipeline/mod.ts";
import type { ArtifactRequest, MayUseSource } from "../common/mod.ts";
import { getRenderedSource, hasUnchangedFiles } from "../../../shared/hub/unaffected/mod.ts";

const BY_SOURCE = "release-by-chart-source";

export type Source = GitRepository | HelmRegistry | OCIRegistry;
export type SourceKind = "GitRepository" | RequestedArtifact["kind"];

export interface ChartLocation {
  artifact: ArtifactRef;
  path: string;
  settings: RemoteSettings;
}

/** A directory in the artifact of a source. */
interface ChartRef {
  kind: SourceKind;
  key: string;
  request: ArtifactRequest | undefined;
  path: string;
  settings: RemoteSettings;
}

type SourceUser = Release | ReleaseSet;

function listReleaseRefs(release: Release): ChartRef[] {
  const { spec } = release;
  const { git, oci } = spec.source;
  const request = requestedArtifact(spec);
  const path = git?.path ?? oci?.path ?? ".";
  const kind = request?.kind ?? "GitRepository";
  return [{ kind, key: sourceObjectKey(release), request, path, settings: getRemoteSettings(spec.render) }];
}

/** A set needs the dependencies of its revisions before and after any Release uses them. */
function listSetRefs({ status }: ReleaseSet): ChartRef[] {
  return (status?.pinnedArtifacts ?? []).flatMap(({ kind, namespace, name, artifact, reference, dependenciesOf }) => {
    if (!dependenciesOf) return [];
    const { path, components, ...render } = dependenciesOf;
    const settings = getRemoteSettings({ ...render, kustomize: { components } });
    const request = artifact && reference ? { name: artifact, reference } : undefined;
    return { kind, key: `${namespace}/${name}`, request, path, settings };
  });
}

export class ChartLocations {
  readonly #users: { informer: Informer<SourceUser>; listRefs(user: SourceUser): ChartRef[] }[] = [];

  constructor(
    releases: Informer<Release>,
    private readonly kind: SourceKind,
    private readonly mayUse: MayUseSource,
    sets?: Informer<ReleaseSet>,
  ) {
    this.#add(releases, listReleaseRefs);
    if (sets) this.#add(sets, listSetRefs);
  }

  #add<T extends SourceUser>(informer: Informer<T>, list: (user: T) => ChartRef[]): void {
    const listRefs = (user: T): ChartRef[] => user.metadata.deletionTimestamp ? [] : list(user);
    informer.addIndex(BY_SOURCE, (user) => [...new Set(listRefs(user).map(({ kind, key }) => `${kind} ${key}`))]);
    this.#users.push({ informer: informer as unknown as Informer<SourceUser>, listRefs });
  }

  /** Lists the distinct directories in the artifacts that a source has fetched. */
  list(source: Source): ChartLocation[] {
    const locations = new Map<string, ChartLocation>();
    const sourceKey = keyOf(source);
    const refs = this.#users.flatMap(({ informer, listRefs }) =>
      informer.byIndex(BY_SOURCE, `${this.kind} ${sourceKey}`).filter((user) =>
        !needsNothing(user, source) && this.mayUse(user, sourceKey)
      )
        .flatMap(listRefs)
    );
    for (const { kind, key, request, path, settings } of refs) {
      const artifact = kind === this.kind && key === sourceKey && findArtifact(source, request);
      if (artifact) {
        locations.set(`${artifact.digest} ${path} ${canonicalJson(settings)}`, { artifact, path, settings });
      }
    }
    return [...locations.values()];
  }

  /** Enqueues a source when its chart locations change. Returns a function that removes the handlers. */
  watch(enqueue: Enqueue): () => void {
    const removers = this.#users.map(({ informer, listRefs }) => {
      const add = (user: SourceUser): void => {
        for (const { kind, key } of listRefs(user)) if (kind === this.kind) enqueue.add(key);
      };
      return informer.addHandler({
        onAdd: add,
        onUpdate(old, user) {
          const isSameRelease = user.kind !== "ReleaseSet" && old.metadata.generation === user.metadata.generation;
          if (!isSameRelease && !equalJson(listRefs(old), listRefs(user))) [old, user].forEach(add);
        },
        onDelete: add,
      });
    });
    return () => removers.forEach((remove) => remove());
  }
}

/** Whether a Release has rendered the same files without dependencies, so that they need not be searched again. */
function needsNothing(user: SourceUser, source: Source): boolean {
  const release = user as Release;
  if (source.kind !== "GitRepository" || getRenderedSource(release)?.reads?.hasDependencies) return false;
  return hasUnchangedFiles({ get: (key) => key === keyOf(source) ? source as GitRepository : undefined }, release);
}

/** Returns the fetched artifact that satisfies a request, or the only artifact of a GitRepository. */
function findArtifact({ status }: Source, request: ArtifactRequest | undefined): ArtifactRef | undefined {
  if (!request) return (status as SourceStatus | undefined)?.artifact;
  const found = findArtifactEntry(status as RegistryStatus | undefined, request);
  if (found?.digest === undefined) return undefined;
  const { digest, url, revision = "", lastUpdateTime = "" } = found;
  return { digest, url, revision, lastUpdateTime };
}
