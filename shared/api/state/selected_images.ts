/** Reads the name, the tag and the digest that each entry of `spec.images` selects. @module */
import type { FollowedImage } from "../kinds/release_images.ts";
import type { OCIRegistry, Release } from "../kinds/types.ts";
import { getImageName, parseImageRevision, requestedImage } from "../queries/images.ts";
import { findArtifactEntry } from "../queries/requested_artifact.ts";
import { outlastsFailure } from "./failed_polls.ts";
import { isCurrent } from "./is_current.ts";
import { findChangedImages, type ImageRevisions } from "../queries/input_revisions.ts";

/** An entry of `spec.images` with its selection. It has no policy, because that does not affect a Render. */
export interface SelectedImage extends Pick<FollowedImage, "name" | "replaces" | "assign" | "useDigest"> {
  /** The registry's host and path, and the repository. */
  image: string;
  tag: string;
  digest: string;
  /** Why the registry's last poll has failed. It is not an input of the render. */
  failedPoll?: string;
}

/** Why an image has no usable selection. */
export interface MissingSelection {
  /** Whether the registry has yet to report a result. */
  isPending: boolean;
  message: string;
}

/** Returns the `NAME:TAG@DIGEST` to which a ReleaseSet has fixed the image. */
export function getPinnedImage({ spec }: Pick<Release, "spec">, name: string): string | undefined {
  const pinned = spec.pinnedInputs?.images ?? {};
  return Object.hasOwn(pinned, name) ? pinned[name] : undefined;
}

/**
 * Returns the selections of all images, or the first problem. A failure takes precedence over a wait.
 * @param getRegistry finds the OCIRegistry of an entry
 */
export function selectImages(
  release: Release,
  getRegistry: (image: FollowedImage) => OCIRegistry | undefined,
): SelectedImage[] | MissingSelection {
  const results = (release.spec.images ?? []).map((image) => selectImage(release, image, getRegistry(image)));
  const missing = results.filter((result) => "message" in result);
  return missing.find(({ isPending }) => !isPending) ?? missing[0] ?? results as SelectedImage[];
}

export function selectImage(
  release: Release,
  followed: FollowedImage,
  registry: OCIRegistry | undefined,
): SelectedImage | MissingSelection {
  const { metadata, spec, status } = release;
  const { name, repository, replaces, assign, useDigest } = followed;
  const select = (revision: string): SelectedImage => ({
    name,
    ...parseImageRevision(revision),
    replaces,
    assign,
    useDigest,
  });
  const title = `OCIRegistry ${spec.source.namespace ?? metadata.namespace}/${followed.registry}`;
  if (!registry) {
    return { isPending: false, message: `${title} not found: create it or correct the registry of image ${name}` };
  }
  const pinned = getPinnedImage(release, name);
  if (pinned) return select(pinned);
  const { suspend, url } = registry.spec;
  const entry = findArtifactEntry(registry.status, requestedImage(followed));
  // Grants are checked against the current URL, so a selection from an earlier one must not be used.
  const revision = entry?.revision?.startsWith(`${getImageName(url, repository)}:`) ? entry.revision : undefined;
  // Only the condition shows that every entry was resolved with the current URL and signature checks.
  const isResolved = isCurrent(registry.status?.conditions?.find(({ type }) => type === "Ready"), registry);
  if (entry?.reason !== undefined && (isResolved || suspend)) {
    const message = `Image ${name}: ${title}: ${entry.reason}: ${entry.message ?? ""}`;
    // A rejected signature is that of a newer tag, because the registry removes a selection that is not trusted.
    const reason = entry.reason.startsWith("Signature") ? undefined : entry.reason;
    const isKept = outlastsFailure({ revision, reason }, status, ({ images }) => images?.[name]);
    return isKept ? { ...select(revision!), failedPoll: message } : { isPending: false, message };
  }
  // A suspension is a change of the spec that the registry never observes. It keeps what the Release has already seen.
  const seen = [status?.source?.images, status?.next?.images, status?.attemptedImages];
  const isUsable = isResolved || suspend && seen.some((images) => images?.[name] === revision);
  if (revision && isUsable) return select(revision);
  const cause = suspend ? ", and it is suspended (spec.suspend)" : "";
  return { isPending: true, message: `${title} has not selected a tag for image ${name} yet${cause}` };
}

/** Returns the selections as the status records them, or undefined if there are none. */
export function toImageRevisions(images: readonly SelectedImage[] = []): ImageRevisions | undefined {
  if (images.length === 0) return undefined;
  return Object.fromEntries(images.map(({ name, image, tag, digest }) => [name, `${image}:${tag}@${digest}`]));
}

/**
 * Returns the selections that are neither deployed nor fixed by the spec, or undefined if there are none. A commit or a
 * version does not identify them, so a request that names only a revision cannot approve them.
 */
export function findUnnamedImages(release: Release, images: ImageRevisions | undefined): ImageRevisions | undefined {
  return findChangedImages({ ...release.status?.source?.images, ...release.spec.pinnedInputs?.images }, images);
}
