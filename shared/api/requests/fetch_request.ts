/**
 * How a sync request fetches the source first.
 *
 * 1. `/sync` sets the Release's sync-requested-at and fetch-requested-at annotations to the same value.
 * 2. The source controller fetches, and lists the request in `status.handledSyncRequests` together with the result.
 * 3. The Release controller then handles the sync request.
 *
 * A ReleaseSet does the same with all the sources that it follows, and acknowledges in `status.lastSyncRequest`.
 * The user needs no permission on the source, and no clocks are compared.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { getItemsRepository } from "../queries/environments.ts";
import { requestedImage } from "../queries/images.ts";
import { listSourceUses } from "../queries/source_uses.ts";
import { type RequestedArtifact, requestedArtifact } from "../queries/requested_artifact.ts";
import { FETCH_REQUESTED_AT, SYNC_REQUESTED_AT } from "../resources.ts";
import type { GitRepository, HelmRegistry, OCIRegistry, Release, ReleaseSet } from "../kinds/types.ts";

/** Returns the ID of the Release's unhandled sync request, if that request includes a fetch. */
export function pendingFetchRequest({ metadata, status }: Release): string | undefined {
  const request = metadata.annotations?.[FETCH_REQUESTED_AT];
  if (!request || request !== metadata.annotations?.[SYNC_REQUESTED_AT]) return undefined;
  if (request === status?.handledSyncRequest) return undefined;
  return toRequestId(metadata.uid, request);
}

/** Short, because thousands of Releases can share one source. */
function toRequestId(...parts: (string | undefined)[]): string {
  return createHash("sha256").update(parts.join(" ")).digest("hex").slice(0, 12);
}

/** Returns the ID of the last `convoy sync` of the repository itself. It stays listed as handled. */
export function getOwnSyncRequest({ metadata }: GitRepository): string | undefined {
  const request = metadata.annotations?.[SYNC_REQUESTED_AT];
  return request && toRequestId(metadata.uid, request);
}

/** Whether the Release's sync request has to wait for its source. A source that will not fetch blocks nothing. */
export function awaitsFetch(release: Release, source: GitRepository | HelmRegistry | OCIRegistry | undefined): boolean {
  const request = pendingFetchRequest(release);
  if (!request || !source || source.spec.suspend || source.metadata.deletionTimestamp) return false;
  return !source.status?.handledSyncRequests?.includes(request);
}

/** Returns the set's unhandled sync request, if that request includes a fetch. */
export function pendingSetFetch({ metadata: { annotations }, status }: ReleaseSet): string | undefined {
  const request = annotations?.[FETCH_REQUESTED_AT];
  return request === annotations?.[SYNC_REQUESTED_AT] && request !== status?.lastSyncRequest ? request : undefined;
}

/** Annotation of a ReleaseSet. If it equals the sync request, that request only fetches and retries nothing. */
export const FETCH_ONLY_REQUEST = "convoy.kumodo.io/fetch-only-request";

/** Whether the set's unhandled sync request also retries a revision that was rolled back, or a failed check. */
export function isRetryPending({ metadata: { annotations }, status }: ReleaseSet): boolean {
  const request = annotations?.[SYNC_REQUESTED_AT];
  return !!request && request !== status?.lastSyncRequest && request !== annotations?.[FETCH_ONLY_REQUEST];
}

/** A repository, or one artifact of a registry, that the sync request of a set fetches. */
export interface SetFetch {
  /** What the source lists in `status.handledSyncRequests`. */
  id: string;
  kind: "GitRepository" | RequestedArtifact["kind"];
  /** The `namespace/name` of the source. */
  key: string;
  artifact: RequestedArtifact | undefined;
}

/**
 * Lists what the set's unhandled sync request fetches.
 * @param listMembers returns the set's Releases. It is called only with `commits: Follow`, where they name the sources.
 */
export function listSetFetches(set: ReleaseSet, listMembers: () => readonly Release[]): SetFetch[] {
  const request = pendingSetFetch(set);
  if (!request) return [];
  const { metadata, spec, status } = set;
  const fetches = new Map<string, SetFetch>();
  const add = (namespace: string | undefined, source: string | RequestedArtifact): void => {
    const artifact = typeof source === "string" ? undefined : source;
    const kind = artifact?.kind ?? "GitRepository";
    const key = `${namespace ?? metadata.namespace}/${artifact?.registry ?? source}`;
    const id = toRequestId(metadata.uid, request, kind, key, artifact?.name, artifact?.reference);
    fetches.set(id, { id, kind, key, artifact });
  };
  const items = getItemsRepository(set);
  if (items) add(items.namespace, items.repository);
  for (const { kind, namespace, name, artifact = "", reference = "" } of status?.sources ?? []) {
    add(namespace, kind === "GitRepository" ? name : { kind, registry: name, name: artifact, reference });
  }
  for (const use of spec.strategy.commits === "Follow" ? listMembers().flatMap(listSourceUses) : []) {
    add(use.spec.source.namespace, requestedArtifact(use.spec) ?? use.spec.source.git!.repository);
    for (const image of use.spec.images ?? []) add(use.spec.source.namespace, requestedImage(image));
  }
  // The status does not list a repository that has never been fetched.
  const { git, namespace } = spec.template.spec.source;
  if (git && !status?.sources?.length) add(namespace, git.repository);
  return [...fetches.values()];
}
