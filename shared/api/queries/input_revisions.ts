/** Compares and describes the revisions of the inputs of a Render. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";
import { removeImageName } from "./images.ts";

/** `NAME:TAG@DIGEST` of each followed image, by its name in `spec.images`. */
export type ImageRevisions = Record<string, string>;

/** What a Release's source, its values repository and its image registries supplied for a Render. */
export interface Revisions {
  revision: string;
  valuesRevision?: string | undefined;
  images?: ImageRevisions | undefined;
}

/** Returns only the revisions, without unset fields. */
export function pickRevisions({ revision, valuesRevision, images }: Revisions): Revisions {
  return { revision, ...valuesRevision && { valuesRevision }, ...images && { images } };
}

/** Returns the revisions that the conditions describe: those of the pin, or else the last that the controller tried. */
export function getSelectedRevisions(status: ReleaseStatus = {}): Revisions | undefined {
  const { pin, renders = [], source, attemptedRevision: revision, attemptedImages: images } = status;
  if (pin) {
    const row = renders.findLast((row) => row.renderRef === pin.renderRef || row.revision === pin.revision);
    return pin.revision ? { ...row, revision: pin.revision } : row;
  }
  // Earlier versions did not record every attempt.
  if (revision === undefined) return source;
  return { revision, valuesRevision: status.attemptedValuesRevision ?? source?.valuesRevision, images };
}

/** Whether the controller has tried revisions other than those of the last complete apply. */
export function hasUnappliedAttempt(status: ReleaseStatus | undefined): boolean {
  const selected = getSelectedRevisions(status);
  return selected !== undefined && !status!.pin && !haveSameRevisions(status!.source, selected);
}

export function haveSameRevisions(
  a: { [K in keyof Revisions]?: Revisions[K] | undefined } | undefined,
  b: Revisions,
): boolean {
  return a?.revision === b.revision && a.valuesRevision === b.valuesRevision && haveSameImages(a.images, b.images);
}

export function haveSameImages(a: ImageRevisions | undefined, b: ImageRevisions | undefined): boolean {
  return !findChangedImages(a, b) && !findChangedImages(b, a);
}

/** Returns the entries of `to` that `from` lacks or has with another revision, or undefined if there are none. */
export function findChangedImages(from: ImageRevisions = {}, to: ImageRevisions = {}): ImageRevisions | undefined {
  const changed = Object.entries(to).filter(([name, revision]) => from[name] !== revision);
  return changed.length > 0 ? Object.fromEntries(changed) : undefined;
}

/** Returns a text such as `image web 1.2.0@sha256:4f2a9c1`, which is empty without images. */
export function describeImages(images: ImageRevisions = {}): string {
  return Object.entries(images).map(([name, revision]) =>
    `image ${name} ${removeImageName(revision).replace(/(:\w{7})\w+$/, "$1")}`
  )
    .join(", ");
}
