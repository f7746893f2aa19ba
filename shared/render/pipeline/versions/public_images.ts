/**
 * Selects the parts of a Render's images that a status may show. The parts of an image are its registry, its path
 * segments, its tag and its digest.
 *
 * With Secrets or Secret inputs, the result is recorded in `status.renders[].publicImageParts`.
 * @module
 */
import type { Release, ReleaseVersion } from "../../../api/mod.ts";
import { listImages } from "../../../api/preview/mod.ts";
import { listSecretValues, readHiddenSpans } from "../../../masking/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { selectManagedObjects } from "../annotations/hooks.ts";

/** Limits the size of `publicImageParts`. Further parts count as secret. */
const MAX_PARTS = 128;
/** The maximum number of images in one entry of a Release's `status.versions`. */
const MAX_IMAGES = 50;
const PART = /[^/:@]+/g;
const WORD = /[\w+-]+(?:\.[\w+-]+)*/g;

/** What is known about the Render that images come from. */
export interface ImageOrigin {
  /** The Render's objects, without mutations. */
  objects: readonly Unstructured[];
  hasSecretInputs: boolean;
  /** The result of {@link findPublicImageParts}, if it is known. */
  publicImageParts: string | undefined;
  /** Text that the role `view` can read, such as the Release's spec. */
  publicText: string;
}

/** Returns one digit for each distinct part of the objects' images, which is 1 if the Render does not hide the part. */
export function findPublicImageParts(objects: readonly Unstructured[], hiddenSpans: string): string {
  const lines = new Map(readHiddenSpans(objects, hiddenSpans));
  const hidden = new Set<string>();
  for (const image of listImages(selectManagedObjects(objects))) {
    for (const { 0: part, index } of image.matchAll(PART)) {
      if (lines.get(image)?.some(([start, end]) => start < index + part.length && index < end) ?? true) {
        hidden.add(part);
      }
    }
  }
  return listParts(objects).slice(0, MAX_PARTS).map((part) => hidden.has(part) ? "0" : "1").join("");
}

/**
 * Returns the `images` and `omittedImages` fields for an entry of a Release's `status.versions`. Parts of an image
 * reference that may come from a Secret are redacted.
 */
export function describePublicImages(
  all: readonly string[],
  origin: ImageOrigin,
): Pick<ReleaseVersion, "images" | "omittedImages"> {
  return {
    ...all.length > 0 && { images: [...new Set(redactImages(all.slice(0, MAX_IMAGES), origin))] },
    ...all.length > MAX_IMAGES && { omittedImages: all.length - MAX_IMAGES },
  };
}

/** Replaces the parts of the images that may come from a Secret with `[redacted]`. */
function redactImages(images: readonly string[], origin: ImageOrigin): string[] {
  const { objects, hasSecretInputs, publicImageParts = "", publicText } = origin;
  const rendered = new Set(listParts(objects).filter((_, i) => !hasSecretInputs || publicImageParts[i] === "1"));
  const secrets = hasSecretInputs ? [] : listSecretValues(objects);
  let words: Set<string> | undefined;
  return images.map((image) => {
    const contained = secrets.filter((secret) => image.includes(secret));
    const isPublic = (part: string): boolean =>
      rendered.has(part) && !contained.some((secret) => secret.includes(part) || part.includes(secret)) ||
      (words ??= new Set(publicText.match(WORD))).has(part);
    return image.replace(PART, (part) => isPublic(part) ? part : "[redacted]")
      .replace(/\[redacted\](?:[/:@]\[redacted\])+/g, "[redacted]");
  });
}

/** Returns the images of a retained Render in which all parts are public, even if it has Secret inputs. */
export function listPublicImages({ status }: Release, renderRef: string, objects: readonly Unstructured[]): string[] {
  const publicImageParts = status?.renders?.find((row) => row.renderRef === renderRef)?.publicImageParts;
  const images = listImages(selectManagedObjects(objects));
  const redacted = redactImages(images, { objects, hasSecretInputs: true, publicImageParts, publicText: "" });
  return images.filter((image, i) => image === redacted[i]);
}

function listParts(objects: readonly Unstructured[]): string[] {
  return [...new Set(listImages(selectManagedObjects(objects)).flatMap((image) => image.match(PART) ?? []))];
}
