/** Looks up the source object of a Release in the informer caches. @module */
import {
  getSourceRef,
  type GitRepository,
  type HelmRegistry,
  type OCIRegistry,
  type Release,
  type RequestedArtifact,
  requestedArtifact,
  sourceObjectKey,
} from "../../api/mod.ts";
import type { Informer } from "../../kube/client/mod.ts";

export interface SourceDeps {
  repositories: Pick<Informer<GitRepository>, "get">;
  registries: Readonly<Record<RequestedArtifact["kind"], Pick<Informer<HelmRegistry | OCIRegistry>, "get">>>;
}

export function getSourceObject(
  { repositories, registries }: SourceDeps,
  release: Release,
): GitRepository | HelmRegistry | OCIRegistry | undefined {
  const requested = requestedArtifact(release.spec);
  return (requested ? registries[requested.kind] : repositories).get(sourceObjectKey(release));
}

/** Returns the `Kind namespace/name` key of a Release's source. */
export function sourceKey(release: Release): string {
  return `${getSourceRef(release).resource.kind} ${sourceObjectKey(release)}`;
}
