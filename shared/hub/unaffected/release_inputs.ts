/** What a commit can change in a Release: the files that it has read, and the Releases that manage it. @module */
import {
  getValuesUse,
  type GitRepository,
  listGeneratorNames,
  type Release,
  type ReleaseLookup,
  type ReleaseStatus,
  SET_REVISION,
} from "../../api/mod.ts";
import { isCurrent } from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";

export type Repositories = Pick<ReadonlyMap<string, GitRepository>, "get">;

export interface CommitLookup {
  repositories: Repositories;
  /** A Release must be no older than its parent, which may have just changed its spec. One informer ensures that. */
  releases: ReleaseLookup;
}

/** A Git source of a Release, with the revision and the paths that {@link getRenderedSource} reports for it. */
export interface GitInput {
  use: Release;
  field: "revision" | "valuesRevision";
  revision: string | undefined;
  digest?: string | undefined;
  paths?: string[] | undefined;
}

export const NO_REGISTRIES = { HelmRegistry: new Map(), OCIRegistry: new Map() };

/**
 * Returns the revision and the list of files from which the Release's last completely applied manifests were rendered.
 * With `observeOnly`, nothing is applied, so it returns those of the manifests that are compared with the cluster.
 */
export function getRenderedSource({ spec, status }: Release): ReleaseStatus["source"] {
  if (!spec.observeOnly) return status?.source;
  const { next, attemptedValuesRevision: valuesRevision } = status ?? {};
  if (!next?.observed) return undefined;
  const { digest, reads } = next.observed;
  return { revision: next.revision, valuesRevision, images: next.images, digest, reads };
}

export function listGitInputs(release: Release): GitInput[] {
  const { revision, digest, valuesRevision, reads } = getRenderedSource(release) ?? {};
  const inputs: GitInput[] = [];
  if (release.spec.source.git) inputs.push({ use: release, field: "revision", revision, digest, paths: reads?.paths });
  const use = getValuesUse(release);
  const { valuesDigest, valuesPaths } = reads ?? {};
  if (use) {
    inputs.push({ use, field: "valuesRevision", revision: valuesRevision, digest: valuesDigest, paths: valuesPaths });
  }
  return inputs;
}

export function listManagers(release: Release, suppliesValues: boolean): { key: string; suppliesValues: boolean }[] {
  const { metadata } = release;
  const generators = listGeneratorNames(release).map((name) => `${metadata.namespace}/${name}`);
  const suppliers = [...generators, ...getRenderedSource(release)!.reads!.releases ?? []]
    .map((key) => ({ key, suppliesValues: true }));
  // A set that has adopted the Release writes its spec, even while its former parent still owns it.
  const parent = metadata.annotations?.[SET_REVISION] ? undefined : getOwner(release);
  return parent ? [{ key: parent.release, suppliesValues }, ...suppliers] : suppliers;
}

export function isTrue(release: Release, type: string): boolean {
  const condition = findCondition(release.status?.conditions, type);
  return condition?.status === "True" && isCurrent(condition, release);
}
