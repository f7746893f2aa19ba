/**
 * Fetches a Release's sources for a plan that runs on the Convoy server, that is, without `--local`. It can fetch their
 * state before or after the merge. It uses only the addresses and credentials that existing sources already use. The
 * exception is a Release converted from Argo CD or Flux, whose dependencies may come from any public HTTPS server.
 * @module
 */
import {
  type Dependency,
  findArtifactEntry,
  type GitRepository,
  type HelmRegistry,
  type OCIRegistry,
  type Release,
} from "../../../shared/api/mod.ts";
import { isCurrent } from "../../../shared/api/state/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import type { ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import type { EditedSources, NotFetched, OpenChange, PlanSide, SourceObject } from "./contract.ts";
import { type ArtifactEntry, type ArtifactRequest, SourceFailure } from "../common/mod.ts";
import { getSourceId } from "./catalog.ts";
import { type DependencyContext, fetchDependencies, mergedRemoteFailure } from "./dependencies.ts";
import { type MergedRepositories, toArtifactRef } from "./merged_repositories.ts";
import { isNotFetched } from "./not_fetched.ts";
import { type ResolvedSource, SideResolver, withStatus } from "./side_resolver.ts";
import { UnplannedFetch } from "../../common/remote/mod.ts";

interface ResolverContext extends DependencyContext, Pick<OpenChange, "repositories"> {
  merge: MergedRepositories;
}

export class HubResolver extends SideResolver {
  constructor(
    private readonly ctx: ResolverContext,
    side: PlanSide,
    edited?: EditedSources,
    private readonly isConverted = false,
  ) {
    super(ctx.catalog, side, edited);
  }

  protected async resolveDependencies(
    release: Release,
    source: SourceObject,
    artifact: ArtifactRef,
  ): Promise<Dependency[]> {
    const dependencies = await fetchDependencies(this.ctx, {
      release,
      source,
      edited: this.edited,
      isConverted: this.isConverted,
    }, artifact);
    if (this.side === "merged") this.#rejectMergedRemotes(dependencies);
    return dependencies;
  }

  #rejectMergedRemotes(dependencies: readonly Dependency[]): void {
    for (const entry of dependencies) {
      if (this.ctx.merge.isMergedBranch(entry)) throw mergedRemoteFailure(entry);
    }
  }

  protected async resolveRepository(source: GitRepository): Promise<ResolvedSource<GitRepository> | NotFetched> {
    const { fetcher, merge, repositories } = this.ctx;
    const existing = this.#authorizeEdit(source);
    const changed = existing ? await merge.fetch(source, existing) : repositories.get(keyOf(source));
    if (isNotFetched(changed)) return changed;
    const artifact = changed?.[this.side] ?? (existing && toArtifactRef(await fetcher.fetchRef(source, existing)));
    if (artifact) return { source: withStatus(source, { artifact }), artifact, holds: changed?.holds ?? [] };
    if (source.status?.artifact) await fetcher.copyArtifact(source.status.artifact);
    return { source, artifact: source.status?.artifact };
  }

  protected async resolveRegistry(
    source: HelmRegistry | OCIRegistry,
    { name, reference }: ArtifactRequest,
  ): Promise<ResolvedSource> {
    const { fetcher, catalog } = this.ctx;
    const isNewAddress = this.edited?.converted?.has(getSourceId(source)) && !source.spec.secretRef &&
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
  protected async resolveImage(source: OCIRegistry, { name, reference }: ArtifactRequest): Promise<ArtifactEntry> {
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
