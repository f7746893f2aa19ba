/**
 * Selects the parts of a Render's images that a status may show. The parts of an image are its registry, its path
 * segments, its tag and its digest.
 *
 * A template can transform a Secret input in any way. With such inputs, a part is therefore public only if another
 * input contains it. A stored Render has no inputs, so the result is recorded in `status.renders[].publicImageParts`.
 * @module
 */
import type { Release } from "../../../api/mod.ts";
import { listImages } from "../../../api/preview/mod.ts";
import { listSecretValues } from "../../../masking/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { selectManagedObjects } from "../annotations/hooks.ts";
import type { RenderJob } from "../job/job.ts";
import { listSources } from "../render.ts";
import type { ChartValues } from "../secrets/secret_texts.ts";

/** Limits the size of `publicImageParts`. Further parts count as secret. */
const MAX_PARTS = 128;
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

/**
 * Returns one digit for each distinct part of the objects' images, which is 1 if the part is public.
 * @param values the entries of `helm.valuesFrom`
 */
export function findPublicImageParts(
  objects: readonly Unstructured[],
  job: RenderJob,
  values: readonly ChartValues[] = [],
): string {
  const parts = listParts(objects).slice(0, MAX_PARTS);
  if (parts.length === 0) return "";
  const secretValues = new Set(values.filter(({ isSecret }) => isSecret).map(({ name }) => name));
  const chartValues = job.type === "Helm" ? job.job.values.filter(({ name }) => !secretValues.has(name)) : [];
  const pieces = (part: string): string[] => part.split("-").map((piece) => piece.replace(/^v(?=\d)/, ""));
  const candidates = new Set([...parts, ...parts.flatMap(pieces)]);
  const findCandidates = (texts: Iterable<string>, split: (word: string) => string[]): Set<string> => {
    const found = new Set<string>();
    for (const text of texts) {
      // JSON texts contain escaped line breaks.
      for (const [word] of text.replaceAll("\\n", " ").matchAll(WORD)) {
        for (const item of split(word)) if (candidates.has(item)) found.add(item);
      }
    }
    return found;
  };
  // These texts include decrypted files and variables from Secrets, so the words of Secret values are subtracted.
  const inputs = findCandidates(
    [...listSources(job), ...chartValues.map(({ text }) => text), ...job.variables?.values() ?? []],
    // `${TAG:-1.2}` has the default 1.2.
    (word) => [word.replace(/^-/, "")],
  );
  const secrets = job.secrets.listAll();
  const secretWords = findCandidates(secrets, (word) => [word, word.replace(/^-/, "")]);
  const secretPieces = findCandidates(secrets, pieces);
  const isPublic = (part: string): boolean =>
    inputs.has(part) && !secretWords.has(part) ||
    // A template may join public values, as in `v{{ .Chart.AppVersion }}-{{ .Values.variant }}`.
    pieces(part).every((piece) => inputs.has(piece) && !secretPieces.has(piece));
  return parts.map((part) => isPublic(part) ? "1" : "0").join("");
}

/** Replaces the parts of the images that may come from a Secret with `[redacted]`. */
export function redactImages(images: readonly string[], origin: ImageOrigin): string[] {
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
