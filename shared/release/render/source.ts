/** Finds the artifact of a Release's source. @module */
import {
  findArtifactEntry,
  getSourceRef,
  getValuesUse,
  type GitRepository,
  type HelmRegistry,
  listAllUses,
  listGeneratorNames,
  matchesRevision,
  type OCIRegistry,
  type Release,
  type RequestedArtifact,
  requestedArtifact,
  sourceObjectKey,
  type SourceStatus,
} from "../../api/mod.ts";
import {
  findUnnamedImages,
  formatRepositoryFailure,
  isCurrent,
  nameAppliedRender,
  outlastsFailure,
  pickRevisions,
  type Revisions,
  type SelectedImage,
  selectImages,
  toImageRevisions,
} from "../../api/state/mod.ts";
import type { KubeObject } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { ArtifactError, type ArtifactRef } from "../../render/artifact/mod.ts";
import {
  digestSourceInputs,
  digestValuesInputs,
  type FetchedRemote,
  type InputStore,
} from "../../render/pipeline/mod.ts";
import { Blocked, checkGrants, POLL_MS, type TargetDeps } from "../common/mod.ts";
import type { SourceDeps } from "../../hub/source_use/mod.ts";
import { requireGrant } from "../../cluster/target/mod.ts";

/** A fetched chart dependency and the path at which `helm dependency build` would store it. */
export interface AddedChart {
  path: string;
  artifact: ArtifactRef;
}

/** A source artifact and the path in it that a Release renders. */
export interface FoundSource {
  artifact: ArtifactRef;
  path: string;
  /** The artifact of `helm.valuesRepository`. */
  values?: ArtifactRef;
  /** The selections of `spec.images`. Unset if there are none. */
  images?: readonly SelectedImage[];
  /** The errors of the registries whose earlier revision is used. */
  failedPolls?: readonly string[];
}

/** A source that is ready to be rendered. */
export interface Source extends FoundSource {
  /** Digest of the files that a render of the path reads or looks for. */
  content: string;
  /** Digest of the files that a render reads from the values repository. */
  valuesContent?: string;
  /** The chart's dependencies that are not vendored. */
  charts?: readonly AddedChart[];
  /** The remote bases, files and charts of the kustomizations. */
  remotes?: readonly FetchedRemote[];
  submodules?: Submodules;
}

/** The paths of the Git submodules whose files the artifact lacks. */
export interface Submodules {
  /** The value of `status.source.submodules`. It also has those that the GitRepository excludes. */
  absent: string[];
  /** Those that `spec.recurseSubmodules` would fetch. */
  skipped: string[];
  /** The commits of the submodules that were not fetched, by path. It is stored in `status.source.submoduleCommits`. */
  commits: Record<string, string>;
  /** The skipped submodules that were added, or moved to another commit, since the applied revision. */
  changed: string[];
  /** Advice for the user on how to fetch the skipped submodules. */
  fix: string;
}

/** Finds sources by name in the namespace of the Release's source. */
export interface Sources {
  repository(name: string): GitRepository | undefined;
  registry(kind: RequestedArtifact["kind"], name: string): HelmRegistry | OCIRegistry | undefined;
}

/**
 * Returns the current artifacts of the source and of the values repository, and the selected images.
 * @param isUrlLimited rejects an artifact of the source's previous spec, which may have had a URL that is not granted
 * @returns Blocked with SourceFailed, or Progressing during the first fetch
 */
export function findSource(release: Release, sources: Sources, isUrlLimited = false): FoundSource | Blocked {
  const files = findFiles(release, sources, isUrlLimited);
  if (files instanceof Blocked || !release.spec.images?.length) return files;
  const images = selectImages(release, ({ registry }) => sources.registry("OCIRegistry", registry) as OCIRegistry);
  if (Array.isArray(images)) {
    const failedPolls = [...files.failedPolls ?? [], ...images.flatMap(({ failedPoll }) => failedPoll ?? [])];
    return { ...files, failedPolls, images: images.map(({ failedPoll: _, ...image }) => image) };
  }
  return images.isPending
    ? new Blocked("Progressing", images.message)
    : new Blocked("SourceFailed", images.message + describeApplied(release));
}

export function getRevisions({ artifact: { revision }, values, images }: FoundSource): Revisions {
  return pickRevisions({ revision, valuesRevision: values?.revision, images: toImageRevisions(images) });
}

/** Whether a request that names the revision `expected` identifies this source. */
export function isNamedBy(
  { revision, valuesRevision, images }: Revisions,
  expected: string,
  release: Release,
): boolean {
  return [revision, valuesRevision].some((one) => matchesRevision(one, expected)) &&
    !findUnnamedImages(release, images);
}

function findFiles(release: Release, sources: Sources, isUrlLimited: boolean): FoundSource | Blocked {
  const found = findArtifact(release, sources, isUrlLimited, "spec.source.git.repository");
  const use = getValuesUse(release);
  if (!use || found instanceof Blocked) return found;
  const values = findArtifact(use, sources, isUrlLimited, "spec.render.helm.valuesRepository");
  return values instanceof Blocked ? values : { ...found, values: values.artifact };
}

function findArtifact(release: Release, sources: Sources, isUrlLimited: boolean, field: string): FoundSource | Blocked {
  const { git } = release.spec.source;
  const requested = requestedArtifact(release.spec);
  if (requested) return findInRegistry(release, requested, sources, isUrlLimited);
  const name = sourceObjectKey(release);
  const found = sources.repository(git!.repository);
  if (!found) {
    return new Blocked("SourceFailed", `GitRepository ${name} not found: create it or correct ${field}`);
  }
  const ready = findCondition(found.status?.conditions, "Ready");
  if (ready?.status === "False" && isCurrent(found.status, found)) {
    return new Blocked("SourceFailed", formatRepositoryFailure(name, ready) + describeApplied(release));
  }
  const artifact = found.status?.artifact;
  if (!artifact || isTooOld(found, release, isUrlLimited)) {
    return new Blocked("Progressing", `Waiting for GitRepository ${name} to fetch${describeSuspension(found)}`);
  }
  return { artifact: toArtifactRef(artifact), path: git!.path };
}

/** Finds an artifact in a registry's status. Failures of other artifacts are ignored. */
function findInRegistry(
  release: Release,
  requested: RequestedArtifact,
  sources: Sources,
  isUrlLimited: boolean,
): FoundSource | Blocked {
  const { oci } = release.spec.source;
  const { kind, registry, name, reference } = requested;
  const title = `${kind} ${sourceObjectKey(release)}`;
  const found = sources.registry(kind, registry);
  if (!found) {
    const field = kind === "HelmRegistry" ? "chart" : "oci";
    return new Blocked("SourceFailed", `${title} not found: create it or correct spec.source.${field}.registry`);
  }
  const entry = findArtifactEntry(found.status, requested);
  const hasFailed = entry?.reason !== undefined && isCurrent(found.status, found);
  const failure = `${title}: ${entry?.reason}: ${entry?.message ?? ""}`;
  // Like a branch, a tag that is the only input defines the whole desired state, which is now unknown.
  const isOnlyTag = oci && !oci.semver && listAllUses(release).length === 1 && listGeneratorNames(release).length === 0;
  // The earlier revision may come from an earlier URL, which the Grant does not allow.
  const mayBeDenied = isUrlLimited && found.metadata.generation !== 1;
  if (hasFailed && (isOnlyTag || mayBeDenied || !outlastsFailure(entry, release.status, ({ revision }) => revision))) {
    return new Blocked("SourceFailed", failure + describeApplied(release));
  }
  const { digest, revision, lastUpdateTime, url } = entry ?? {};
  if (digest === undefined || revision === undefined || isTooOld(found, release, isUrlLimited)) {
    return new Blocked("Progressing", `Waiting for ${title} to fetch ${name} ${reference}${describeSuspension(found)}`);
  }
  const artifact = toArtifactRef({ digest, revision, url, lastUpdateTime: lastUpdateTime ?? "" });
  return { artifact, path: oci?.path ?? ".", ...hasFailed && { failedPolls: [failure] } };
}

function toArtifactRef({ digest, revision, lastUpdateTime, url }: ArtifactRef): ArtifactRef {
  return { digest, revision, lastUpdateTime, ...(url === undefined ? {} : { url }) };
}

type SourceObject = KubeObject & { status?: Pick<SourceStatus, "observedGeneration" | "conditions"> };

/**
 * Whether the artifact must not be used because it was fetched for an earlier spec of the source. A Release that is
 * already deployed may keep using it, unless a Grant limits source URLs. A first rollout waits for the new artifact.
 */
function isTooOld(source: SourceObject, release: Release, isUrlLimited: boolean): boolean {
  // Only the condition shows that every artifact of a registry has been fetched again.
  const ready = findCondition(source.status?.conditions, "Ready");
  if (isUrlLimited && !isCurrent(ready, source)) return true;
  return !isCurrent(source.status, source) && !release.status?.renderRef;
}

function describeSuspension({ spec }: { spec: { suspend: boolean } }): string {
  return spec.suspend ? ", which is suspended (spec.suspend)" : "";
}

/** Returns a message suffix that names the revision that remains applied, or "" if there is none. */
export function describeApplied(release: Release): string {
  const applied = nameAppliedRender(release);
  return applied ? `; revision ${applied} remains applied` : "";
}

/**
 * Adds the digest of the files that a render depends on, so that a revision that changes none of them is not rendered.
 * @returns Blocked with SourceFailed if the artifact is unavailable
 */
export async function addContentDigest(
  found: FoundSource,
  release: Release,
  artifacts: InputStore,
): Promise<Source | Blocked> {
  try {
    const content = await digestSourcePath(artifacts, found, release);
    if (!found.values) return { ...found, content };
    const { spec, metadata } = release;
    const valuesContent = await digestValuesInputs(artifacts, found.values, spec.render.helm, metadata.namespace);
    return { ...found, content, valuesContent };
  } catch (error) {
    if (error instanceof ArtifactError) return sourceFailed(error);
    throw error;
  }
}

/** Returns the digest of the source's files that a render depends on. @throws ArtifactError */
export function digestSourcePath(
  artifacts: InputStore,
  { artifact, path }: FoundSource,
  { metadata, spec }: Release,
): Promise<string> {
  return digestSourceInputs(artifacts, artifact, path, spec.render, metadata.namespace);
}

/** Converts the error to `Blocked`. An unavailable artifact is retried, but an invalid one awaits a new revision. */
export function sourceFailed(error: ArtifactError): Blocked {
  return new Blocked("SourceFailed", error.message, error.isRetryable ? POLL_MS : undefined);
}

export type ArtifactContext = SourceDeps & Omit<TargetDeps, "targets"> & { release: Release };

/** Returns the current artifact of the Release's source, without reading it. */
export function currentArtifact(ctx: ArtifactContext): FoundSource | Blocked {
  const { release, repositories, registries } = ctx;
  const { namespace } = getSourceRef(release);
  return checkGrants(ctx, release) ?? findSource(release, {
    repository: (name) => repositories.get(`${namespace}/${name}`),
    registry: (kind, name) => registries[kind].get(`${namespace}/${name}`),
  }, requireGrant(ctx, release)?.spec.sourceURLs !== undefined);
}
