/** Runs the downloads of one Plan: each once, a few at a time, and protected from pruning. @module */
import {
  type Dependency,
  durationMs,
  type GitRepository,
  type HelmRegistry,
  type OCIRegistry,
} from "../../../shared/api/mod.ts";
import { isCurrent } from "../../../shared/api/state/mod.ts";
import { canonicalJson } from "../../../shared/base/json/mod.ts";
import { type Clock, Semaphore, sleep } from "../../../shared/base/runtime/mod.ts";
import { ArtifactPendingError, type ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import { getDependencyKey, type MissingDependency } from "../../../shared/render/pipeline/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import {
  type ArtifactRequest,
  type FetchedArtifact,
  type ImageSelector,
  type RegistrySession,
  SourceFailure,
  withTimeLimit,
} from "../common/mod.ts";
import { findOrigin, type NamespaceSources, readOwnSecret, type RemoteDeps } from "../dependencies/mod.ts";
import {
  type Change,
  type fetchChange,
  type FetchContext,
  type FetchedChange,
  type FetchResult,
  type fetchSource,
  newAddressFailure,
  type Secrets,
  type SubmoduleCheck,
} from "../git/mod.ts";

const MAX_CONCURRENT_FETCHES = 4;
const MAX_FETCHES = 200;

/** The functions that contact Git servers and registries. */
export interface SourceClients {
  fetchChange: typeof fetchChange;
  fetchSource: typeof fetchSource;
  openRegistry(
    registry: HelmRegistry | OCIRegistry,
    requests: readonly ArtifactRequest[],
    signal: AbortSignal,
    publicOnly?: boolean,
  ): Promise<RegistrySession>;
}

type GitDownload<T> = (secrets: Secrets, context: FetchContext, signal: AbortSignal) => Promise<T>;

interface FetcherDeps extends RemoteDeps, SourceClients {
  clock: Clock;
  signal: AbortSignal;
  /** Receives the digests that must not be pruned. */
  retained: Set<string>;
}

/** Its methods throw a SourceFailure, an ArtifactError, an error of the API server or the abort reason. */
export class PlanFetcher {
  readonly #results = new Map<string, Promise<unknown>>();
  readonly #semaphore = new Semaphore(MAX_CONCURRENT_FETCHES);
  #count = 0;

  constructor(readonly deps: FetcherDeps, private readonly change: Change) {}

  /** @param existing for an edited repository, the existing one whose submodules may be contacted */
  async fetchChange(repository: GitRepository, existing?: GitRepository): Promise<FetchedChange> {
    const deployed = !existing && isReady(repository) ? repository.status?.artifact : undefined;
    if (deployed) this.#retain(deployed);
    const download: GitDownload<FetchedChange> = (secrets, context, signal) =>
      this.deps.fetchChange(repository.spec, secrets, this.change, { ...context, deployed }, signal);
    const fetched = await this.#fetchGit("change", repository, existing, download);
    this.deps.retained.add(fetched.base.digest).add(fetched.merged.digest);
    return fetched;
  }

  /** Returns the failure for an address that no source of the namespace uses yet. */
  refuseAddress(url: string, _namespace: string): SourceFailure {
    return newAddressFailure(url);
  }

  /** Fetches the ref of an edited repository, without the change. */
  async fetchRef(repository: GitRepository, existing: GitRepository): Promise<FetchResult> {
    const download: GitDownload<FetchResult> = (secrets, context, signal) =>
      this.deps.fetchSource(repository.spec, secrets, undefined, context, signal);
    return this.#retain(await this.#fetchGit("ref", repository, existing, download));
  }

  /** @param publicOnly allows only HTTPS servers with public addresses */
  fetchArtifact(
    registry: HelmRegistry | OCIRegistry,
    request: ArtifactRequest,
    publicOnly = false,
  ): Promise<FetchedArtifact> {
    const key = ["artifact", registry.metadata.uid, request];
    return this.#fetchOnce(key, durationMs(registry.spec.timeout), async (signal) => {
      const session = await this.deps.openRegistry(registry, [request], signal, publicOnly);
      return this.#retain(await session.fetch(request, undefined, signal).finally(() => session.close()));
    });
  }

  selectImage(registry: OCIRegistry, request: ArtifactRequest): ReturnType<ImageSelector> {
    const key = ["image", registry.metadata.uid, request];
    return this.#fetchOnce(key, durationMs(registry.spec.timeout), async (signal) => {
      const session = await this.deps.openRegistry(registry, [request], signal);
      return await session.selectImage!(request, undefined, signal).finally(() => session.close());
    });
  }

  /** @param used a version of the dependency that is in use, whose submodules may be contacted */
  fetchDependency(
    dependency: MissingDependency,
    sources: NamespaceSources,
    used: Dependency | undefined,
  ): Promise<FetchedArtifact> {
    const { id, timeoutMs } = findOrigin(dependency, sources, this.deps);
    // Without `content`, both sides resolve a version range or a branch to the same files.
    const key = ["dependency", sources.namespace, id, getDependencyKey({ ...dependency, content: undefined })];
    return this.#fetchOnce(key, timeoutMs, async (signal) => {
      const download = async (wanted: Dependency, checkSubmodule: SubmoduleCheck): Promise<FetchedArtifact> => {
        const session = await findOrigin(wanted, sources, { ...this.deps, checkSubmodule }).open([wanted], signal);
        return await session.fetch(wanted, { version: wanted.version }, signal).finally(() => session.close());
      };
      return this.#retain(await download(dependency, allowSubmodulesOf((record) => used && download(used, record))));
    });
  }

  /** Waits until an artifact of a source controller, which may run in another process, is in the local store. */
  copyArtifact(artifact: ArtifactRef): Promise<void> {
    const { artifacts, clock, signal } = this.deps;
    return this.#once(["copy", artifact.digest], async () => {
      this.#retain(artifact);
      while (!await artifacts.has(artifact.digest)) {
        await artifacts.files(artifact, ".").catch((error) => {
          if (error instanceof ArtifactPendingError) return sleep(clock, error.retryMs, signal);
          throw error;
        });
      }
    });
  }

  /** Repositories share a fetch only if their credentials are equal, so that knowing a URL gives no access to it. */
  async #fetchGit<T>(
    operation: string,
    repository: GitRepository,
    existing: GitRepository | undefined,
    download: GitDownload<T>,
  ): Promise<T> {
    const { url, ref, include, exclude, recurseSubmodules, secretRef, verify, timeout } = repository.spec;
    const { login, keys } = await this.#once(["secrets", repository.metadata.uid], async (): Promise<Secrets> => ({
      login: await readOwnSecret(this.deps, repository, secretRef, "spec.secretRef", this.deps.signal),
      keys: await readOwnSecret(this.deps, repository, verify?.secretRef, "spec.verify.secretRef", this.deps.signal),
    }));
    const access = [url, login?.data, verify?.mode, keys?.metadata.uid, existing?.metadata.uid];
    const key = [operation, ...access, ref, include, exclude, recurseSubmodules];
    const { artifacts, workDir, allowFile, githubApps, fetchSource } = this.deps;
    const context = { artifacts, workDir, allowFile };
    const run = (signal: AbortSignal): Promise<T> =>
      githubApps.withLogin(login, url, signal, (login) => {
        const fetchExisting = (checkSubmodule: SubmoduleCheck): Promise<FetchResult> =>
          fetchSource(existing!.spec, { login, keys }, undefined, { ...context, checkSubmodule }, signal);
        const checkSubmodule = existing && allowSubmodulesOf(fetchExisting);
        return download({ login, keys }, { ...context, checkSubmodule }, signal);
      });
    return await this.#fetchOnce(key, durationMs(timeout), run);
  }

  #retain<T extends { digest: string }>(artifact: T): T {
    this.deps.retained.add(artifact.digest);
    return artifact;
  }

  #fetchOnce<T>(key: unknown[], timeoutMs: number, download: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { clock, signal } = this.deps;
    return this.#once(key, async () => {
      if (++this.#count > MAX_FETCHES) {
        throw new SourceFailure(
          "TooMany",
          `Cannot fetch: a plan is limited to ${MAX_FETCHES} fetches; split the change`,
        );
      }
      return await this.#semaphore.run(() => withTimeLimit(timeoutMs, clock, signal, download), signal);
    });
  }

  #once<T>(key: unknown[], run: () => Promise<T>): Promise<T> {
    const id = sha256(canonicalJson(key.map((part) => part ?? null)));
    return this.#results.getOrInsertComputed(id, () => run()) as Promise<T>;
  }
}

/** Whether the status describes a successful fetch with the current spec. */
export function isReady(repository: GitRepository): boolean {
  const ready = repository.status?.conditions?.find(({ type }) => type === "Ready");
  return ready?.status === "True" && isCurrent(ready, repository);
}

/** Allows only the submodule URLs of a revision that is in use. That revision is fetched when the first one is checked. */
function allowSubmodulesOf(fetchUsed: (record: SubmoduleCheck) => Promise<unknown> | undefined): SubmoduleCheck {
  const urls = new Set<string>();
  let fetching: Promise<unknown> | undefined;
  return async ({ url }) => {
    await (fetching ??= fetchUsed((used) => void urls.add(used.url)));
    if (!urls.has(url)) throw newAddressFailure(url);
  };
}
