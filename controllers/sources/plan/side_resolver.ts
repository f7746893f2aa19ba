/**
 * Builds copies of source objects with the status that they would have on one side of a plan, that is, before or after
 * the merge. The copies are never stored.
 * @module
 */
import {
  type Dependency,
  getSourceRef,
  type GitRepository,
  type HelmRegistry,
  listSourceUses,
  type OCIRegistry,
  type Release,
  requestedArtifact,
  requestedImage,
} from "../../../shared/api/mod.ts";
import type { ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import type { EditedSources, NotFetched, PlanSide, ResolvedPlanSources, SourceObject } from "./contract.ts";
import { sourceKey } from "../../../shared/hub/source_use/mod.ts";
import type { ArtifactEntry, ArtifactRequest } from "../common/mod.ts";
import { isRepository, type SourceCatalog } from "./catalog.ts";
import { isNotFetched, toNotFetched } from "./not_fetched.ts";

export interface ResolvedSource<T extends SourceObject = SourceObject> {
  source: T;
  /** Unset if the source has no artifact. Its status then explains why. */
  artifact: ArtifactRef | undefined;
  holds?: string[];
}

/**
 * Resolves the sources, dependencies and images that a Release needs on one side of a plan. A subclass decides where
 * the files come from, and throws a SourceFailure if it cannot get them.
 */
export abstract class SideResolver {
  protected readonly edited: EditedSources | undefined;

  constructor(protected readonly catalog: SourceCatalog, protected readonly side: PlanSide, edited?: EditedSources) {
    this.edited = side === "merged" ? edited : undefined;
  }

  protected abstract resolveRepository(source: GitRepository): Promise<ResolvedSource<GitRepository> | NotFetched>;
  protected abstract resolveRegistry(
    source: HelmRegistry | OCIRegistry,
    request: ArtifactRequest,
  ): Promise<ResolvedSource>;
  protected abstract resolveImage(source: OCIRegistry, request: ArtifactRequest): Promise<ArtifactEntry>;
  protected abstract resolveDependencies(
    release: Release,
    source: SourceObject,
    artifact: ArtifactRef,
  ): Promise<Dependency[]>;

  /**
   * Converts an error to a `NotFetched` result, which explains why the source was not fetched.
   * @param id the source, as `Kind namespace/name`
   */
  protected toNotFetched(id: string, error: unknown): NotFetched {
    return toNotFetched(id, error);
  }

  async resolve(release: Release): Promise<ResolvedPlanSources | NotFetched> {
    const resolved = new Map<string, ResolvedSource | undefined>();
    for (const use of listSourceUses(release)) {
      const id = sourceKey(use);
      if (resolved.has(id)) continue;
      const found = await this.#resolveUse(use, use === release).catch((error) => this.toNotFetched(id, error));
      if (isNotFetched(found)) return found;
      resolved.set(id, found);
    }
    for (const request of (release.spec.images ?? []).map(requestedImage)) {
      const ref = { namespace: getSourceRef(release).namespace, name: request.registry };
      const id = `OCIRegistry ${ref.namespace}/${ref.name}`;
      const denied = this.catalog.checkGrant(release.metadata.namespace ?? "", "OCIRegistry", ref);
      if (denied) return { cause: "Failure", notFetched: denied };
      const original = this.#get(id) as OCIRegistry | undefined;
      if (!original) continue;
      const entry = await this.resolveImage(original, request).catch((error) => this.toNotFetched(id, error));
      if (isNotFetched(entry)) return entry;
      // Keep the other entries in the registry's `status.artifacts`. The same OCIRegistry may also serve the Release's
      // source and its other images.
      const known = resolved.get(id) ?? { source: original, artifact: undefined };
      const registry = known.source as OCIRegistry;
      const artifacts = [entry, ...registry.status?.artifacts ?? []];
      resolved.set(id, { ...known, source: withStatus(registry, { artifacts }) });
    }
    const createView = <T>(kind: string): { get(key: string): T | undefined } => ({
      get: (key) => (resolved.get(`${kind} ${key}`)?.source ?? this.#get(`${kind} ${key}`)) as T | undefined,
    });
    return {
      repositories: createView("GitRepository"),
      registries: { HelmRegistry: createView("HelmRegistry"), OCIRegistry: createView("OCIRegistry") },
      holds: [...resolved.values()].flatMap((found) => found?.holds ?? []),
    };
  }

  async getRepository(key: string): Promise<GitRepository | NotFetched | undefined> {
    const id = `GitRepository ${key}`;
    const repository = this.#get(id) as GitRepository | undefined;
    const found = repository && await this.resolveRepository(repository).catch((error) => this.toNotFetched(id, error));
    return isNotFetched(found) ? found : found?.source;
  }

  #get(id: string): SourceObject | undefined {
    return this.catalog.get(id, this.edited);
  }

  /**
   * Resolves the Release's source and the dependencies of its files. Returns undefined if the source does not exist.
   * @param isRendered false if the source only supplies Helm values files. Its dependencies are then not resolved
   */
  async #resolveUse(release: Release, isRendered: boolean): Promise<ResolvedSource | NotFetched | undefined> {
    const ref = getSourceRef(release);
    const denied = this.catalog.checkGrant(release.metadata.namespace ?? "", ref.resource.kind, ref);
    if (denied) return { cause: "Failure", notFetched: denied };
    const source = this.#get(sourceKey(release));
    if (!source) return undefined;
    const found = isRepository(source)
      ? await this.resolveRepository(source)
      : await this.resolveRegistry(source, requestedArtifact(release.spec)!);
    if (isNotFetched(found) || !found.artifact || !isRendered) return found;
    const dependencies = await this.resolveDependencies(release, source, found.artifact);
    return { ...found, source: { ...found.source, status: { ...found.source.status, dependencies } } };
  }
}

/** Returns the source as its controller reports it after a successful fetch. */
export function withStatus<T extends SourceObject>(source: T, fields: NonNullable<T["status"]>): T {
  const observedGeneration = source.metadata.generation;
  const ready = { type: "Ready", status: "True", reason: "Succeeded", message: "", observedGeneration };
  const conditions = [ready, ...source.status?.conditions?.filter(({ type }) => type !== "Ready") ?? []];
  return { ...source, status: { ...source.status, ...fields, observedGeneration, conditions } };
}
