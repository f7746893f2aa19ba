/** Decides where a dependency is fetched from, and with which source's credentials. @module */
import { durationMs, type GitRepository, type HelmRegistry } from "../../../shared/api/mod.ts";
import { canonicalJson } from "../../../shared/base/json/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { type MissingDependency, parseGitUrl, toGitDependency } from "../../../shared/render/pipeline/mod.ts";
import { openSession } from "../charts/mod.ts";
import { type FetchedArtifact, type PreviousArtifact, SourceFailure } from "../common/mod.ts";
import { fetchFile, fetchRepository, type RemoteDeps } from "./fetch_remote.ts";
import { matchRegistry } from "./match_registry.ts";
import { matchFileOwner, matchRepository } from "./match_remote.ts";

const DEFAULT_TIMEOUT = "60s";

/** The sources that can provide credentials: those in the namespace of the source that has the dependency. */
export interface NamespaceSources {
  namespace: string;
  registries: readonly HelmRegistry[];
  repositories: readonly GitRepository[];
}

/** The location of the dependencies that have the same type and repository. */
export interface Origin {
  /** Identifies the matching source and its settings. Empty if no source matches. */
  id: string;
  /** Set if nothing new may be fetched. */
  failure?: SourceFailure | undefined;
  /** Whether the matching source is suspended. It still provides the versions that were fetched from it before. */
  isSuspended: boolean;
  timeoutMs: number;
  /** Returns the message of a failed fetch. Failures mention spec fields, so it states whose fields those are. */
  explain(failure: SourceFailure): string;
  /** @throws SourceFailure */
  open(dependencies: readonly MissingDependency[], signal: AbortSignal): Promise<DependencySession>;
}

export interface DependencySession {
  /** If `previous` has a version, fetches that one, so that downloading a dependency again never upgrades it. */
  fetch(
    dependency: MissingDependency,
    previous: Partial<PreviousArtifact>,
    signal: AbortSignal,
  ): Promise<FetchedArtifact>;
  close(): void;
}

export function findOrigin(dependency: MissingDependency, sources: NamespaceSources, deps: RemoteDeps): Origin {
  return (dependency.type ? findRemoteOrigin : findChartOrigin)(dependency, sources, deps);
}

function findChartOrigin({ repository }: MissingDependency, sources: NamespaceSources, deps: RemoteDeps): Origin {
  const { registry, failure, id } = matchRegistry(repository, sources.namespace, sources.registries);
  return {
    id,
    failure,
    isSuspended: registry?.spec.suspend ?? false,
    timeoutMs: durationMs(registry?.spec.timeout ?? DEFAULT_TIMEOUT),
    explain: (cause) => explain(cause, "HelmRegistry", id ? registry : undefined, sources),
    async open(dependencies, signal) {
      if (!registry) throw failure;
      const limits = { ...deps.limits, publicOnly: deps.isRestricted && id === "" };
      const session = await openSession({ ...deps, limits }, registry, dependencies, signal);
      return {
        fetch({ name, reference }, { revision, digest, version, sameSpec = false }, signal) {
          const previous = revision && digest ? { revision, digest, version, sameSpec } : undefined;
          return session.fetch({ name, reference: version ?? reference }, previous, signal);
        },
        close: () => session.close(),
      };
    },
  };
}

function findRemoteOrigin(
  { type, repository }: MissingDependency,
  sources: NamespaceSources,
  deps: RemoteDeps,
): Origin {
  const { registries, repositories } = sources;
  const cloneUrl = type === "Resource" ? parseGitUrl(repository)?.url : type === "Git" ? repository : undefined;
  const gitOwner = cloneUrl === undefined ? undefined : matchRepository(cloneUrl, repositories);
  const fileOwner = type === "Git" ? undefined : matchFileOwner(repository, [...repositories, ...registries]);
  const owner = gitOwner ?? fileOwner;
  const kind = registries.includes(owner as HelmRegistry) ? "HelmRegistry" : "GitRepository";
  const settings = [gitOwner, fileOwner].map((
    source,
  ) => [source?.spec.url, source?.spec.secretRef, source?.spec.verify]);
  const fetch: DependencySession["fetch"] = async (dependency, previous, signal) => {
    if (type === "Git") return await fetchRepository(deps, dependency, gitOwner, previous, signal);
    if (type === "File") return await fetchFile(deps, dependency, fileOwner, signal);
    // Like Kustomize, request the URL as a file first. Only a repository has a version.
    const file = previous.version ? undefined : await fetchFile(deps, dependency, fileOwner, signal).catch(toFailure);
    if (file && !(file instanceof SourceFailure)) return file;
    const git = toGitDependency(parseGitUrl(dependency.repository + (dependency.query ?? ""))!);
    return await fetchRepository(deps, git, gitOwner, previous, signal).catch((error) => {
      const { reason, message } = toFailure(error);
      throw file && file.reason !== reason
        ? new SourceFailure(reason, `${message}. As a file: ${file.message}`)
        : error;
    });
  };
  return {
    id: owner ? canonicalJson([owner.spec.suspend, settings.flat().map((value) => value ?? null)]) : "",
    failure: owner?.spec.suspend
      ? new SourceFailure(
        "FetchFailed",
        `Cannot fetch: ${kind} ${keyOf(owner)} is suspended; set its spec.suspend to false`,
      )
      : undefined,
    isSuspended: owner?.spec.suspend ?? false,
    timeoutMs: durationMs(owner?.spec.timeout ?? DEFAULT_TIMEOUT),
    explain: (cause) => explain(cause, kind, owner, sources),
    open: () => Promise.resolve({ fetch, close() {} }),
  };
}

function explain(
  { reason, message }: SourceFailure,
  kind: string,
  owner: GitRepository | HelmRegistry | undefined,
  { namespace }: NamespaceSources,
): string {
  if (owner) return `${kind} ${keyOf(owner)}: ${message}`;
  if (reason === "HostNotAllowed") return message;
  return `${message}; to set spec fields for this dependency, such as credentials, create a ${kind} for this URL in namespace ${namespace}`;
}

function toFailure(error: unknown): SourceFailure {
  if (error instanceof SourceFailure) return error;
  throw error;
}
