/** The inputs of a Release that have revisions, and where its status records them. @module */
import type { FollowedImage } from "../kinds/release_images.ts";
import type { GitRepository, HelmRegistry, OCIRegistry, Release } from "../kinds/types.ts";
import { getSelectedRevisions, type Revisions } from "../queries/input_revisions.ts";
import { findArtifactEntry, requestedArtifact } from "../queries/requested_artifact.ts";
import { isCurrent } from "./is_current.ts";
import { getPinnedImage, selectImage, toImageRevisions } from "./selected_images.ts";
import { getValuesUse, listGenerators, listImageUses, type ReleaseLookup } from "../queries/source_uses.ts";

/** `deno task docs` copies the comment of each kind to docs/reference/revisions.md. */
export type InputKind =
  /**
   * `spec.source`
   * @revision A commit, a chart version or a digest
   */
  | "Source"
  /**
   * [`helm.valuesRepository`](docs/reference/helm.md)
   * @revision A commit
   */
  | "Values"
  /**
   * An entry of [`spec.images`](docs/reference/images.md)
   * @revision A tag with its digest
   */
  | "Image"
  /**
   * A Release in [`generatedBy`](docs/reference/helm.md#generated-configmaps-and-secrets)
   * @revision The revision of that Release's source
   */
  | "Generator";

export interface Input {
  kind: InputKind;
  /** Precedes a revision in messages, as in `image web 1.2.0`. */
  label: string;
  /** The Release, or the view of one, whose source supplies the revisions. */
  use: Release;
  /** Set if the revisions are a registry's selections of this image. */
  image?: FollowedImage;
  /** The revision that the conditions describe: the pinned one, or else the last that the controller tried. */
  selected: string | undefined;
  /** The revision of the last complete apply, if it is known. */
  applied: string | undefined;
  /** Returns the revision in a history entry, a Render's row or a similar record, if that has one. */
  read(record: Revisions | undefined): string | undefined;
}

/** Returns every input, starting with the source. Generators that `releases` lacks are omitted. */
export function listInputs(release: Release, releases: ReleaseLookup): Input[] {
  const images = listImageUses(release).map((use, index) => {
    const image = release.spec.images![index]!;
    return { ...createInput("Image", `image ${image.name}`, use, (record) => record?.images?.[image.name]), image };
  });
  const generators = listGenerators(releases, release).map((generator) => createGeneratorInput(release, generator));
  return [...listFileInputs(release), ...images, ...generators];
}

/** Returns the inputs whose files the Release renders itself, starting with the source. */
export function listFileInputs(release: Release): Input[] {
  const source = createInput("Source", "revision", release, (record) => record?.revision);
  const use = getValuesUse(release);
  return use ? [source, createInput("Values", "values revision", use, (record) => record?.valuesRevision)] : [source];
}

/** What a source object has for an input. */
export interface Fetch {
  revision?: string | undefined;
  /** Why the revision is unknown, or may belong to an earlier spec of the source. */
  pending?: string | undefined;
  hasFailed: boolean;
  /** The Release's spec fixes the revision, so it needs no fetch. */
  isFixed?: boolean;
}

export function readFetch({ use, image }: Input, source: GitRepository | HelmRegistry | OCIRegistry): Fetch {
  if (image) {
    const selected = selectImage(use, image, source as OCIRegistry);
    if ("message" in selected) return { pending: selected.message, hasFailed: !selected.isPending };
    const isFixed = getPinnedImage(use, image.name) !== undefined;
    return { revision: toImageRevisions([selected])![image.name], hasFailed: false, isFixed };
  }
  const { metadata, spec, status } = source as GitRepository & HelmRegistry;
  const isStale = !spec.suspend && !isCurrent(status, source);
  const pending = isStale ? `the source ${metadata.name} has not been fetched since its spec changed` : undefined;
  const requested = requestedArtifact(use.spec);
  if (requested) {
    const entry = findArtifactEntry(status, requested);
    return { revision: entry?.revision, pending, hasFailed: !isStale && entry?.reason !== undefined };
  }
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  return { revision: status?.artifact?.revision, pending, hasFailed: !isStale && ready?.status === "False" };
}

/** Returns the recent revisions of a GitRepository, newest first. */
export function listFetchedRevisions(repository: GitRepository | undefined): string[] {
  const { artifact, changes = [] } = repository?.status ?? {};
  return artifact ? [artifact, ...changes].map(({ revision }) => revision) : [];
}

function createInput(kind: InputKind, label: string, use: Release, read: Input["read"]): Input {
  return {
    kind,
    label,
    use,
    read,
    selected: read(getSelectedRevisions(use.status)),
    applied: read(use.status?.source),
  };
}

/** Only the last attempt records a generator's revision, so that of an earlier or a pinned Render is unknown. */
function createGeneratorInput({ status }: Release, use: Release): Input {
  const { name } = use.metadata;
  const selected = status?.pin ? undefined : status?.attemptedGenerators?.[name];
  const isApplied = status?.conditions?.some(({ type, status }) => type === "Applied" && status === "True");
  const label = `the output of Release ${name} at`;
  return { kind: "Generator", label, use, selected, applied: isApplied ? selected : undefined, read: () => undefined };
}
