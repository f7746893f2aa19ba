/** Decides when the sources of a ReleaseSet have answered its sync request. @module */
import {
  type GitRepository,
  type GrantLister,
  type HelmRegistry,
  listSetFetches,
  type OCIRegistry,
  type Release,
  type ReleaseSet,
  type SetFetch,
  SOURCES_BY_KIND,
  SYNC_REQUESTED_AT,
} from "../../shared/api/mod.ts";
import type { Informer } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { findListingFailure, findUsableSource } from "../../shared/releaseset/resolve/mod.ts";

type Source = GitRepository | HelmRegistry | OCIRegistry;

const MAX_ERROR_LENGTH = 1024;

interface SyncDeps {
  repositories: Informer<GitRepository>;
  registries: Readonly<Record<"HelmRegistry" | "OCIRegistry", Informer<HelmRegistry | OCIRegistry>>>;
  listGrants: GrantLister;
}

export interface FetchedSyncRequest {
  /** The value for `status.lastSyncRequest`. */
  request: string;
  /** Why a source may be outdated. Nothing is retried then, because the fix may be missing. */
  error: string | undefined;
}

/**
 * Returns the set's unhandled sync request once every source has been fetched for it. Call it before reading the
 * sources, so that what is planned is at least as new as that fetch.
 */
export function readSyncRequest(
  deps: SyncDeps,
  set: ReleaseSet,
  listMembers: () => readonly Release[],
): FetchedSyncRequest | undefined {
  const request = set.metadata.annotations?.[SYNC_REQUESTED_AT];
  if (!request || request === set.status?.lastSyncRequest) return undefined;
  let error: string | undefined;
  for (const fetch of listSetFetches(set, listMembers)) {
    const { kind, key, id } = fetch;
    const [namespace = "", name = ""] = key.split("/");
    const sources: Pick<Informer<Source>, "get"> = kind === "GitRepository" ? deps.repositories : deps.registries[kind];
    const resource = SOURCES_BY_KIND[kind];
    const source = findUsableSource(deps.listGrants, set, sources, { resource, namespace, name });
    // The set itself reports a source that it cannot use.
    if (typeof source === "string" || source.metadata.deletionTimestamp) continue;
    if (!source.spec.suspend && !source.status?.handledSyncRequests?.includes(id)) return undefined;
    const listing = kind === "GitRepository" && listsItems(set, source as GitRepository) && source as GitRepository;
    if (listing && awaitsListing(listing, id)) return undefined;
    const cause = source.spec.suspend
      ? "it is paused"
      : findFetchError(source, fetch) ?? (listing && findListingFailure(listing));
    if (cause) error ??= `Cannot fetch ${kind} ${name}: ${cause}`.slice(0, MAX_ERROR_LENGTH);
  }
  return { request, error };
}

function listsItems({ metadata, spec }: ReleaseSet, source: GitRepository): boolean {
  const { namespace = metadata.namespace, repository } = spec.items?.pullRequests ?? {};
  return source.metadata.namespace === namespace && source.metadata.name === repository;
}

/** Pull requests are listed after the fetch, in another loop. */
function awaitsListing(repository: GitRepository, id: string): boolean {
  const { spec, status } = repository;
  if (spec.suspend || !spec.pullRequests || findListingFailure(repository)) return false;
  return !status?.pullRequests?.handledSyncRequests?.includes(id);
}

function findFetchError(source: Source, { artifact }: SetFetch): string | undefined {
  const entry = (source as HelmRegistry).status?.artifacts?.find(({ name, reference }) =>
    name === artifact?.name && reference === artifact.reference
  );
  const ready = findCondition(source.status?.conditions, "Ready");
  // A registry is also not ready if the artifact of another Release has failed.
  const failure = entry ?? (ready?.status === "False" ? ready : undefined);
  return failure?.reason && `${failure.reason}: ${failure.message}`;
}
