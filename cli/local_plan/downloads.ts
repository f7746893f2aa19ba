/**
 * Downloads charts, OCI artifacts and Git repositories for a local plan. It reuses the code of the server's source
 * controllers, but with the user's credentials and cache directory.
 * @module
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { ChartIndexes, openSession } from "../../controllers/sources/charts/mod.ts";
import {
  type ArtifactRequest,
  asFailure,
  type FailureReason,
  type FetchedArtifact,
  type ImageSelector,
  printable,
  type RegistrySession,
  SourceFailure,
  withTimeLimit,
} from "../../controllers/sources/common/mod.ts";
import { findOrigin, type RemoteDeps } from "../../controllers/sources/dependencies/mod.ts";
import {
  type AuthorizeRemote,
  fetchSource,
  GitHubApps,
  resolvePublicAddress,
} from "../../controllers/sources/git/mod.ts";
import { openOciSession } from "../../controllers/sources/ociregistry/mod.ts";
import { HttpClient } from "../../controllers/sources/registry/mod.ts";
import type { GitRepository, HelmRegistry, OCIRegistry } from "../../shared/api/mod.ts";
import { canonicalJson } from "../../shared/base/json/mod.ts";
import { type Clock, Semaphore } from "../../shared/base/runtime/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import type { ArtifactStore } from "../../shared/render/artifact/mod.ts";
import {
  describeDependency,
  getDependencyKey,
  type MissingDependency,
  parseGitUrl,
} from "../../shared/render/pipeline/mod.ts";
import {
  type AddressPolicy,
  refuseHost,
  type SourceAddress,
  toFileAddress,
  toGitAddress,
  toRegistryAddress,
  type Trust,
} from "./addresses.ts";
import { ChartCache, findCacheFolder } from "./chart_cache.ts";
import type { UserCredentials } from "./user_credentials.ts";

const MAX_CONCURRENT_DOWNLOADS = 8;
/** Limits the downloads of one plan, because a server could generate an endless chain of Kustomize remote bases. */
const MAX_DOWNLOADS = 5000;
/** The time limit of a download. It is extended while the download makes progress. */
const TIMEOUT_MS = 120_000;

interface DownloadContext {
  artifacts: ArtifactStore;
  policy: AddressPolicy;
  credentials: UserCredentials;
  clock: Clock;
  signal: AbortSignal;
  onProgress?: ((message: string) => void) | undefined;
}

/**
 * The fields of a HelmRegistry or OCIRegistry that a local plan uses. `secretRef` and `verify` are left out, because
 * they name Secrets that only the cluster has.
 */
export interface RegistryLocation {
  kind: string;
  url: string;
  insecure: boolean;
}

interface Download {
  /**
   * Identifies the download. A plan runs each download once per key and trust level. The base commit and the working
   * tree therefore get identical files for one version range or branch.
   */
  key: unknown[];
  title: string;
  type: "Chart" | "Git" | "File";
  address: SourceAddress | undefined;
  trust: Trust;
}

/**
 * Downloads the charts, artifacts, repositories and files of one plan. Its methods throw a SourceFailure or the abort
 * reason. Their parameter `isFromBase` says that the base commit is known to name the address.
 */
export class Downloads implements Disposable {
  readonly #results = new Map<string, Promise<unknown>>();
  readonly #semaphore = new Semaphore(MAX_CONCURRENT_DOWNLOADS);
  readonly #indexes: ChartIndexes;
  readonly #cache: ChartCache | undefined;
  #workDir: string | undefined;

  constructor(private readonly ctx: DownloadContext) {
    const folder = findCacheFolder(process.env);
    this.#cache = folder === undefined ? undefined : new ChartCache(folder, ctx.clock);
    this.#indexes = new ChartIndexes(ctx.clock, Infinity);
  }

  [Symbol.dispose](): void {
    if (this.#workDir) rmSync(this.#workDir, { recursive: true, force: true, maxRetries: 3 });
  }

  fetchArtifact(registry: RegistryLocation, request: ArtifactRequest, isFromBase: boolean): Promise<FetchedArtifact> {
    return this.#useRegistry(
      registry,
      request,
      isFromBase,
      (session, signal) => session.fetch(request, undefined, signal),
    );
  }

  selectImage(registry: RegistryLocation, request: ArtifactRequest, isFromBase: boolean): ReturnType<ImageSelector> {
    return this.#useRegistry(
      registry,
      request,
      isFromBase,
      (session, signal) => session.selectImage!(request, undefined, signal),
    );
  }

  async fetchRepository({ spec }: GitRepository, isFromBase: boolean): Promise<FetchedArtifact> {
    const { url, ref, include, exclude, recurseSubmodules } = spec;
    const wanted = { url, ref, include, exclude, recurseSubmodules };
    const address = toGitAddress(url);
    const trust = await this.ctx.policy.decide(address, isFromBase);
    return await this.#run(
      { key: [JSON.stringify(wanted)], title: formatUrl(url), type: "Git", address, trust },
      (signal) => fetchSource(wanted, {}, undefined, { ...this.#createDeps(trust, isFromBase), limits: {} }, signal),
    );
  }

  async fetchDependency(dependency: MissingDependency, isFromBase: boolean): Promise<FetchedArtifact> {
    const { type, name, reference, repository } = dependency;
    const { policy, credentials } = this.ctx;
    if (!type) {
      const url = credentials.resolveAlias(repository);
      if (!url.startsWith("@")) {
        return await this.fetchArtifact(
          { kind: "HelmRegistry", url, insecure: false },
          { name, reference },
          isFromBase,
        );
      }
      const hint = `run "helm repo add ${printable(url.slice(1))} URL", or put the URL in Chart.yaml`;
      throw new SourceFailure(
        "SecretMissing",
        `${describeDependency(dependency)}: Helm has no such repository; ${hint}`,
      );
    }
    // The URL of a remote Kustomize resource can mean a file or a Git repository. The download tries the file first.
    // Check the trust of the two addresses separately, because the base commit may name only one of them.
    const git = type === "File"
      ? undefined
      : toGitAddress(type === "Git" ? repository : parseGitUrl(repository)?.url ?? "");
    const file = type === "Git" ? undefined : toFileAddress(repository);
    const fileTrust = await policy.decide(file, isFromBase);
    const trust = git ? await policy.decide(git, isFromBase) : fileTrust;
    const key = [getDependencyKey({ ...dependency, content: undefined })];
    const title = describeDependency(dependency);
    return await this.#run({ key, title, type: git ? "Git" : "File", address: git ?? file, trust }, async (signal) => {
      const deps = this.#createDeps(fileTrust, isFromBase);
      const session = await findOrigin(dependency, { namespace: "", registries: [], repositories: [] }, deps).open([
        dependency,
      ], signal);
      return await session.fetch(dependency, {}, signal).finally(() => session.close());
    });
  }

  async #useRegistry<T>(
    { kind, url, insecure }: RegistryLocation,
    request: ArtifactRequest,
    isFromBase: boolean,
    use: (session: RegistrySession, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { policy, credentials } = this.ctx;
    const { name, reference } = request;
    const address = toRegistryAddress(url, name, insecure);
    const trust = await policy.decide(address, isFromBase);
    const owner = canonicalJson([url, insecure, name, trust]);
    const title = `${printable(name)} ${printable(reference)} from ${formatUrl(url)}`;
    return await this.#run({ key: [kind, owner, reference], title, type: "Chart", address, trust }, async (signal) => {
      const deps = { ...this.#createDeps(trust, isFromBase), archives: this.#cache?.open(owner) };
      if (trust !== "New") {
        deps.credentials = /^oci:/i.test(url)
          ? await credentials.forRegistry(new URL(`https${url.slice(3).replace(/\/$/, "")}/${name}`), signal)
          : credentials.forRepository(new URL(url));
      }
      const spec = { url, insecure, interval: "1m", timeout: "1m", suspend: false };
      const registry = { apiVersion: "", kind, metadata: { name: "", uid: owner }, spec };
      const session = kind === "HelmRegistry"
        ? await openSession(deps, registry as HelmRegistry, [request], signal)
        : await openOciSession(deps, registry as OCIRegistry, signal);
      return await use(session, signal).finally(() => session.close());
    });
  }

  #createDeps(trust: Trust, isFromBase: boolean): RemoteDeps {
    const { artifacts, clock, policy } = this.ctx;
    const { checkUrl } = policy;
    const authorize: AuthorizeRemote = async (address, signal) => {
      const own = await policy.decide(toGitAddress(address.url), isFromBase);
      if (own !== "New") return { address, forbidsRedirects: own !== "Base", userEnv: process.env };
      if (address.protocol !== "https") throw refuseHost(address.host);
      return {
        address: await resolvePublicAddress(address, signal, new HttpClient("", {}, { checkUrl })),
        forbidsRedirects: true,
      };
    };
    return {
      // No client is needed: it would only read the Secrets that a source references, and these sources reference none.
      client: undefined as unknown as KubeClient,
      artifacts,
      workDir: this.#workDir ??= mkdtempSync(join(tmpdir(), "convoy-downloads-")),
      indexes: this.#indexes,
      githubApps: new GitHubApps(clock),
      events: { event() {} },
      allowFile: false,
      isRestricted: false,
      limits: trust === "Base" ? {} : { checkUrl },
      authorize,
    };
  }

  #run<T>(download: Download, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { clock, signal, onProgress } = this.ctx;
    return this.#results.getOrInsertComputed(JSON.stringify([download.key, download.trust]), async () => {
      if (this.#results.size >= MAX_DOWNLOADS) {
        throw new SourceFailure(
          "TooMany",
          `Cannot fetch: a plan is limited to ${MAX_DOWNLOADS} downloads; split the change`,
        );
      }
      return await this.#semaphore.run(() => {
        onProgress?.(`Fetching ${download.title}`);
        return withTimeLimit(TIMEOUT_MS, clock, signal, run);
      }, signal).catch((error) => {
        throw explain(asFailure(error), download);
      });
    }) as Promise<T>;
  }
}

/**
 * Rewrites the message of a SourceFailure for a local plan. It adds the download's title as a prefix, and replaces the
 * advice. The original advice is to edit a source object or its Secret, and those exist only on a Convoy server.
 */
function explain(error: unknown, { title, type, address, trust }: Download): unknown {
  if (!(error instanceof SourceFailure)) return error;
  const host = address?.host ?? "its host";
  const anonymous =
    `your change introduces this address, so no credentials were sent to it. If you trust it, pass --allow-host ${host}`;
  const login = {
    Chart: `log in with "helm repo add", "helm registry login" or "docker login"`,
    Git: `check that "git ls-remote" can read it without a prompt`,
    File: "files are fetched without credentials",
  }[type];
  const hints: Partial<Record<FailureReason, string>> = {
    AuthFailed: trust === "New" && type !== "File" ? anonymous : login,
    NotFound: `check the name and the version${
      trust === "New" && type !== "File" ? `. If it is private: ${anonymous}` : ""
    }`,
    HostKeyUnknown: login,
    CertificateInvalid: "set SSL_CERT_FILE to a file with its CA certificate",
    HostUnreachable: "check the address and the network, and try again",
    FetchFailed: "try again",
    RefNotFound: "push it, or correct the revision",
    Timeout: "check the network, and try again",
    InvalidURL: "use an HTTPS or SSH address, or a relative path",
  };
  const hint = hints[error.reason];
  const isReplaced = error.problem || error.reason === "AuthFailed" || error.reason === "NotFound";
  const message = hint && isReplaced ? `${error.problem ?? error.message}; ${hint}` : error.message;
  return new SourceFailure(error.reason, `${title}: ${message}`, { cause: error });
}

/** Formats a URL for a message, without its credentials and its query. */
function formatUrl(url: string): string {
  return printable(url.replace(/(?<=:\/\/).*@/s, "").split("?")[0]!);
}
