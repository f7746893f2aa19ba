/** Compares the selections of Releases that follow the same image. @module */
import { type FollowedImage, getSourceRef, type OCIRegistry, type Release } from "../../api/mod.ts";
import { findChangedImages, selectImages, toImageRevisions } from "../../api/state/mod.ts";
import type { SourceDeps } from "../../hub/source_use/mod.ts";

/** Whether `other` has not applied its current selection from an image repository that `release` follows too. */
export function lagsBehindSharedImage({ registries }: SourceDeps, other: Release, release: Release): boolean {
  const locate = (user: Release, { registry }: FollowedImage): string => `${getSourceRef(user).namespace}/${registry}`;
  const images = other.spec.images?.filter((theirs) =>
    release.spec.images?.some((own) =>
      own.repository === theirs.repository && locate(release, own) === locate(other, theirs)
    )
  );
  if (!images?.length) return false;
  const selected = selectImages(
    { ...other, spec: { ...other.spec, images } },
    (image) => registries.OCIRegistry.get(locate(other, image)) as OCIRegistry | undefined,
  );
  return !Array.isArray(selected) ||
    findChangedImages(other.status?.source?.images, toImageRevisions(selected)) !== undefined;
}
