/**
 * Provides the source files for `convoy plan --local`. The user's clone is read from two snapshots, one without the
 * change and one with it. Other sources are downloaded if an affected application needs them.
 * @module
 */
import process from "node:process";
import { type ArtifactEntry, type ArtifactRequest, SourceFailure } from "../../controllers/sources/common/mod.ts";
import { toDependency } from "../../controllers/sources/dependencies/mod.ts";
import {
  type ChangedRepository,
  collectDependencies,
  type EditedSources,
  mergedRemoteFailure,
  type NotFetched,
  type PlanSide,
  type PlanSources,
  type ResolvedSource,
  SideResolver,
  SourceCatalog,
  type SourceObject,
  toArtifactRef,
  withStatus,
} from "../../controllers/sources/plan/mod.ts";
import {
  type Dependency,
  getNamedRef,
  type GitRepository,
  type HelmRegistry,
  isSameRemote,
  listAllUses,
  type OCIRegistry,
  type Release,
  SOURCE_RESOURCES,
} from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { sourceKey } from "../../shared/hub/source_use/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import type { ArtifactRef } from "../../shared/render/artifact/mod.ts";
import { type MissingDependency, MissingDependencyCache, parseGitUrl } from "../../shared/render/pipeline/mod.ts";
import { AddressPolicy, toGitAddress, toSourceAddress } from "./addresses.ts";
import { listBaseAddresses } from "./base_addresses.ts";
import { Downloads, type RegistryLocation } from "./downloads.ts";
import type { Snapshots } from "./snapshots.ts";
import { UserCredentials } from "./user_credentials.ts";

export interface LocalSourceOptions {
  /**
   * The GitRepositories and registries as they are defined without the change, each with its `kind`. The user's
   * credentials may be sent to their addresses.
   */
  sources: readonly SourceObject[];
  /** The values of `--allow-host`. */
  allowedHosts: readonly string[];
  clock: Clock;
  /** Called when a download starts. */
  onProgress?: ((message: string) => void) | undefined;
}

interface LocalContext {
  snapshots: Snapshots;
  catalog: SourceCatalog;
  downloads: Downloads;
  missingDependencies: MissingDependencyCache;
  /** The GitRepository whose change is being planned, as named in the Plan's `spec.source`. */
  planned: GitRepository | undefined;
  /**
   * The keys of the GitRepositories that contain a kustomization whose remote base (a Git URL) is the change's target
   * branch.
   */
  dependents: Set<string>;
}

/**
 * Creates the object that provides the source files of a local plan. Files are read from the snapshots of the user's
 * clone for the GitRepository whose change is being planned, and for any other GitRepository that follows the same
 * repository and branch. All other sources are downloaded.
 */
export function createLocalSources(snapshots: Snapshots, options: LocalSourceOptions): PlanSources {
  const { artifacts, base, merged, baseCommit, headCommit, urls } = snapshots;
  const { sources, allowedHosts, clock, onProgress } = options;
  const byKind = SOURCE_RESOURCES.map((resource) =>
    [resource, sources.filter(({ kind }) => kind === resource.kind)] as const
  );
  const catalog = new SourceCatalog(new Map(byKind), () => []);
  const credentials = new UserCredentials(process.env);
  const policy = new AddressPolicy(
    allowedHosts,
    (hostname) => listBaseAddresses(artifacts, snapshots.completeBase ?? base, hostname, credentials.resolveAlias),
  );
  const missingDependencies = new MissingDependencyCache(artifacts);
  return {
    open({ metadata, spec: { source } }, planSignal) {
      const closed = new AbortController();
      const signal = AbortSignal.any([planSignal, closed.signal]);
      const downloads = new Downloads({ artifacts, policy, credentials, clock, signal, onProgress });
      const planned = catalog.get(`GitRepository ${source.namespace ?? metadata.namespace}/${source.name}`) as
        | GitRepository
        | undefined;
      // Trust the addresses that are known without the change. Leave out the URL of the `planned` GitRepository: if the
      // clone has no remote, that URL may come from the change, which is not trusted.
      policy.addFromBase(
        ...urls.map(toGitAddress),
        ...catalog.listAll().filter((one) => one !== planned).map(toSourceAddress),
      );
      const ctx = { snapshots, catalog, downloads, missingDependencies, planned, dependents: new Set<string>() };
      const own = catalog.listRepositories().filter((repository) => isClone(ctx, repository));
      return Promise.resolve({
        baseCommit,
        headCommit,
        repositories: new Map<string, ChangedRepository>(own.map((one) => [keyOf(one), { base, merged, holds: [] }])),
        dependents: ctx.dependents,
        resolve: (release, side, edited) => new LocalResolver(ctx, side, edited).resolve(release),
        getRepository: (key, side, edited) => new LocalResolver(ctx, side, edited).getRepository(key),
        keepsDownloads: (release, edited) => keepsDownloads(ctx, release, edited),
        close() {
          closed.abort();
          downloads[Symbol.dispose]();
        },
      });
    },
  };
}

class LocalResolver extends SideResolver {
  constructor(private readonly ctx: LocalContext, side: PlanSide, edited?: EditedSources) {
    super(ctx.catalog, side, edited);
  }

  protected async resolveRepository(source: GitRepository): Promise<ResolvedSource<GitRepository>> {
    const { snapshots, downloads } = this.ctx;
    const artifact = isClone(this.ctx, source)
      ? snapshots[this.side]
      : toArtifactRef(await downloads.fetchRepository(source, !this.catalog.isEdited(source)));
    return { source: withStatus(source, { artifact }), artifact };
  }

  protected async resolveRegistry(
    source: HelmRegistry | OCIRegistry,
    { name, reference }: ArtifactRequest,
  ): Promise<ResolvedSource> {
    const fetched = await this.ctx.downloads.fetchArtifact(locate(source), { name, reference }, this.side === "base");
    return {
      source: withStatus(source, { artifacts: [{ name, reference, ...fetched }] }),
      artifact: toArtifactRef(fetched),
    };
  }

  protected async resolveImage(source: OCIRegistry, { name, reference }: ArtifactRequest): Promise<ArtifactEntry> {
    return {
      name,
      reference,
      ...await this.ctx.downloads.selectImage(locate(source), { name, reference }, this.side === "base"),
    };
  }

  protected resolveDependencies(release: Release, _source: SourceObject, artifact: ArtifactRef): Promise<Dependency[]> {
    return collectDependencies(this.ctx.missingDependencies, release, artifact, async (dependency) => {
      if (this.side === "merged" && followsClone(this.ctx, dependency)) throw mergedRemoteFailure(dependency);
      return {
        ...toDependency(dependency),
        ...await this.ctx.downloads.fetchDependency(dependency, this.side === "base"),
      };
    });
  }

  /**
   * Describes a failed download. The message omits the source's name, because Convoy generated that name and the user
   * would not recognize it. A refused host gets the cause `Unavailable` instead of `Failure`: the user can pass
   * `--allow-host`, and need not edit the change.
   */
  protected override toNotFetched(id: string, error: unknown): NotFetched {
    const { cause, notFetched } = super.toNotFetched(id, error);
    const isRefused = error instanceof SourceFailure && error.reason === "HostDenied";
    return { cause: isRefused ? "Unavailable" : cause, notFetched: notFetched.replace(`${id}: `, "") };
  }
}

function locate({ kind, spec: { url, insecure } }: HelmRegistry | OCIRegistry): RegistryLocation {
  return { kind, url, insecure };
}

function isClone(ctx: LocalContext, repository: GitRepository): boolean {
  const { planned } = ctx;
  const ref = getNamedRef(repository);
  const isPlanned = planned && isSameRemote(planned.spec.url, repository.spec.url) && getNamedRef(planned) === ref;
  return isPlanned || isCloneBranch(ctx, repository.spec.url, ref ?? "HEAD");
}

function followsClone(ctx: LocalContext, { type, repository, reference }: MissingDependency): boolean {
  const git = type === "Git"
    ? { url: repository, ref: reference }
    : type === "Resource"
    ? parseGitUrl(repository)
    : undefined;
  return git !== undefined && isCloneBranch(ctx, git.url, git.ref);
}

function isCloneBranch({ snapshots: { urls, branches } }: LocalContext, url: string, ref: string): boolean {
  return urls.some((own) => isSameRemote(own, url)) &&
    ["HEAD", ...branches].includes(ref.replace(/^refs\/heads\//, ""));
}

/**
 * Whether a Release downloads the same files with and without the change. Returns false in two cases:
 * - the change edits one of the Release's source objects
 * - the Release's kustomization uses the change's target branch as a remote base (a Git URL)
 */
async function keepsDownloads(
  ctx: LocalContext,
  release: Release,
  edited: EditedSources | undefined,
): Promise<boolean> {
  const { catalog, snapshots, missingDependencies } = ctx;
  for (const use of listAllUses(release)) {
    const source = catalog.get(sourceKey(use), edited);
    if (source ? catalog.isEdited(source) : catalog.get(sourceKey(use))) return false;
  }
  const { render, source: { git } } = release.spec;
  const repository = git && catalog.get(sourceKey(release)) as GitRepository | undefined;
  if (!repository || !isClone(ctx, repository) || snapshots.changed.length === 0) return true;
  const remotes = await missingDependencies.getRemotes(snapshots.merged, git.path, render, () => undefined);
  if (!remotes.some((remote) => followsClone(ctx, remote))) return true;
  ctx.dependents.add(sourceKey(release));
  return false;
}
