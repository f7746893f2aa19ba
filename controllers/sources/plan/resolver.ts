/** Gives source objects the status that they have on one side of a plan. These copies are never stored. @module */
import {
  type Dependency,
  findArtifactEntry,
  getSourceRef,
  type GitRepository,
  type HelmRegistry,
  listSourceUses,
  type OCIRegistry,
  type Release,
  requestedArtifact,
  requestedImage,
} from "../../../shared/api/mod.ts";
import { isCurrent } from "../../../shared/api/state/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import type { ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import { describeDependency } from "../../../shared/render/pipeline/mod.ts";
import type { EditedSources, NotFetched, OpenChange, PlanSide, ResolvedPlanSources, SourceObject } from "./contract.ts";
import { sourceKey } from "../../../shared/hub/source_use/mod.ts";
import { type ArtifactEntry, type ArtifactRequest, SourceFailure } from "../common/mod.ts";
import { getSourceId, isRepository } from "./catalog.ts";
import { type DependencyContext, fetchDependencies } from "./dependencies.ts";
import { type MergedRepositories, toArtifactRef } from "./merged_repositories.ts";
import { isNotFetched, toNotFetched } from "./not_fetched.ts";
import { UnplannedFetch } from "../../common/remote/mod.ts";

interface ResolverContext extends DependencyContext, Pick<OpenChange, "repositories"> {
  merge: MergedRepositories;
}

interface ResolvedSource<T extends SourceObject = SourceObject> {
  source: T;
  /** Unset if the source's status explains why there is none. */
  artifact: ArtifactRef | undefined;
  holds?: string[];
}

export class SideResolver {
  readonly #edited: EditedSources | undefined;

  constructor(private readonly ctx: ResolverContext, private readonly side: PlanSide, edited?: EditedSources) {
    this.#edited = side === "merged" ? edited : undefined;
  }

  async resolve(release: Release): Promise<ResolvedPlanSources | NotFetched> {
    const resolved = new Map<string, ResolvedSource | undefined>();
    for (const use of listSourceUses(release)) {
      const id = sourceKey(use);
      if (resolved.has(id)) continue;
      const found = await this.#resolveUse(use, use === release).catch((error) => toNotFetched(id, error));
      if (isNotFetched(found)) return found;
      resolved.set(id, found);
    }
    for (const request of (release.spec.images ?? []).map(requestedImage)) {
      const ref = { namespace: getSourceRef(release).namespace, name: request.registry };
      const id = `OCIRegistry ${ref.namespace}/${ref.name}`;
      const denied = this.ctx.catalog.checkGrant(release.metadata.namespace ?? "", "OCIRegistry", ref);
      if (denied) return { cause: "Failure", notFetched: denied };
      const original = this.#get(id) as OCIRegistry | undefined;
      if (!original) continue;
      const entry = await this.#resolveImage(original, request).catch((error) => toNotFetched(id, error));
      if (isNotFetched(entry)) return entry;
      // The registry can also serve the Release's source and its other images.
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
    const found = repository && await this.#resolveRepository(repository).catch((error) => toNotFetched(id, error));
    return isNotFetched(found) ? found : found?.source;
  }

  #get(id: string): SourceObject | undefined {
    return this.ctx.catalog.get(id, this.#edited);
  }

  /** @param isRendered false for a values repository, which has no dependencies */
  async #resolveUse(release: Release, isRendered: boolean): Promise<ResolvedSource | NotFetched | undefined> {
    const ref = getSourceRef(release);
    const denied = this.ctx.catalog.checkGrant(release.metadata.namespace ?? "", ref.resource.kind, ref);
    if (denied) return { cause: "Failure", notFetched: denied };
    const source = this.#get(sourceKey(release));
    if (!source) return undefined;
    const found = isRepository(source)
      ? await this.#resolveRepository(source)
      : await this.#resolveRegistry(source, requestedArtifact(release.spec)!);
    if (isNotFetched(found) || !found.artifact || !isRendered) return found;
    const dependencies = await fetchDependencies(this.ctx, { release, source, edited: this.#edited }, found.artifact);
    if (this.side === "merged") this.#rejectMergedRemotes(dependencies);
    return { ...found, source: { ...found.source, status: { ...found.source.status, dependencies } } };
  }

  /** Whether and when such a remote receives the merge depends on webhooks, so its old files prove nothing. */
  #rejectMergedRemotes(dependencies: readonly Dependency[]): void {
    for (const entry of dependencies) {
      if (!this.ctx.merge.isMergedBranch(entry)) continue;
      const problem = `The ${describeDependency(entry)} follows the branch that the change is merged into`;
      throw new UnplannedFetch("Unsupported", `${problem}; reference it by a relative path or a commit`);
    }
  }

  async #resolveRepository(source: GitRepository): Promise<ResolvedSource<GitRepository> | NotFetched> {
    const { fetcher, merge, repositories } = this.ctx;
    const existing = this.#authorizeEdit(source);
    const changed = existing ? await merge.fetch(source, existing) : repositories.get(keyOf(source));
    if (isNotFetched(changed)) return changed;
    const artifact = changed?.[this.side] ?? (existing && toArtifactRef(await fetcher.fetchRef(source, existing)));
    if (artifact) return { source: withStatus(source, { artifact }), artifact, holds: changed?.holds ?? [] };
    if (source.status?.artifact) await fetcher.copyArtifact(source.status.artifact);
    return { source, artifact: source.status?.artifact };
  }

  async #resolveRegistry(
    source: HelmRegistry | OCIRegistry,
    { name, reference }: ArtifactRequest,
  ): Promise<ResolvedSource> {
    const { fetcher, catalog } = this.ctx;
    const isNewAddress = this.#edited?.converted?.has(getSourceId(source)) && !source.spec.secretRef &&
      !source.spec.verify && !catalog.findSameAccess(source);
    if (!isNewAddress) this.#authorizeEdit(source);
    const { digest, revision, url, reason } = findArtifactEntry(source.status, { name, reference }) ?? {};
    if (digest && revision && !reason && (source.spec.suspend || isCurrent(source.status, source))) {
      const artifact = { digest, revision, url, lastUpdateTime: "" };
      await fetcher.copyArtifact(artifact);
      return { source, artifact };
    }
    if (source.spec.suspend) throw suspendedFailure();
    const publicOnly = isNewAddress === true && !catalog.hasServer(source);
    const fetched = await fetcher.fetchArtifact(source, { name, reference }, publicOnly).catch((error) => {
      const isRefused = publicOnly && error instanceof SourceFailure && error.reason === "HostNotAllowed";
      throw isRefused ? fetcher.refuseAddress(source.spec.url, source.metadata.namespace ?? "") : error;
    });
    return {
      source: withStatus(source, { artifacts: [{ name, reference, ...fetched }] }),
      artifact: toArtifactRef(fetched),
    };
  }

  /** Uses the registry's own selection if it has one, so that a tag which is pushed meanwhile is on neither side. */
  async #resolveImage(source: OCIRegistry, { name, reference }: ArtifactRequest): Promise<ArtifactEntry> {
    this.#authorizeEdit(source);
    const entry = findArtifactEntry(source.status, { name, reference });
    if (entry?.revision && !entry.reason && (source.spec.suspend || isCurrent(source.status, source))) return entry;
    if (source.spec.suspend) throw suspendedFailure();
    return { name, reference, ...await this.ctx.fetcher.selectImage(source, { name, reference }) };
  }

  /**
   * Returns the existing source whose URL and Secrets an edited one shares, or undefined if the source is not edited.
   * @throws SourceFailure if the edited source may not be fetched
   */
  #authorizeEdit<T extends SourceObject>(source: T): T | undefined {
    if (!this.ctx.catalog.isEdited(source)) return undefined;
    if (source.spec.suspend) throw suspendedFailure();
    const existing = this.ctx.catalog.findSameAccess(source);
    if (existing) return existing;
    const cause = `no existing ${source.kind} in its namespace has the same URL, credentials and verification`;
    throw new UnplannedFetch(
      "HostNotAllowed",
      `A plan does not fetch it, because ${cause}; merge that part of the change first`,
    );
  }
}

function suspendedFailure(): SourceFailure {
  return new UnplannedFetch("Unsupported", "Cannot fetch: it is suspended; set its spec.suspend to false");
}

/** Returns the source as its controller reports it after a successful fetch. */
function withStatus<T extends SourceObject>(source: T, fields: NonNullable<T["status"]>): T {
  const observedGeneration = source.metadata.generation;
  const ready = { type: "Ready", status: "True", reason: "Succeeded", message: "", observedGeneration };
  const conditions = [ready, ...source.status?.conditions?.filter(({ type }) => type !== "Ready") ?? []];
  return { ...source, status: { ...source.status, ...fields, observedGeneration, conditions } };
}
