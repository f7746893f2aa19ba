/** Writes the selections of followed images to the containers of rendered objects. @module */
import { RE2JS } from "re2js";
import type { SelectedImage } from "../../../api/state/mod.ts";
import { isObject, type JsonValue, stringifyJson } from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import type { LocatedObject } from "../common/documents.ts";
import { createFileError, createProblem, type RenderError, type RenderProblem } from "../common/error.ts";
import { normalizeImageName } from "./image_name.ts";
import type { FollowedImage } from "../../../api/mod.ts";
import { findHighestVersion } from "../../../base/semver/mod.ts";
import { formatNames } from "../../../base/format/mod.ts";
import { own, words } from "../wording.ts";

const REFERENCE = /^([^@\s]+?)(?::([\w.-]+))?(?:@(\w+:\w+))?$/;
/** The `image` fields of a schema or of another Release's values describe no workload of this Release. */
const WITHOUT_WORKLOADS = /^(apiextensions\.k8s|convoy\.kumodo)\.io\//;

interface Reference {
  /** The name as the manifest spells it. */
  written: string;
  name: string;
  tag: string | undefined;
  digest: string | undefined;
}

/**
 * Returns the objects with the selected images, and a warning for each entry that has no effect.
 * @param policies the entries of `spec.images`
 * @throws RenderError if it is ambiguous which entry replaces an image
 */
export function replaceImages(
  rendered: readonly LocatedObject[],
  images: readonly SelectedImage[] = [],
  policies: readonly FollowedImage[] = [],
): { objects: readonly LocatedObject[]; notes: RenderProblem[] } {
  if (images.length === 0) return { objects: rendered, notes: [] };
  const references = new Map<string, Reference>();
  mapReferences(rendered, (reference) => void references.set(getVariant(reference), reference));
  const replacements = decideReplacements([...references.values()], images, policies);
  const objects = mapReferences(rendered, (reference) => {
    const selected = replacements.get(getVariant(reference));
    return selected && formatSelection(selected, reference);
  });
  const used = new Set(replacements.values());
  const unused = images.filter((image) => !used.has(image) && !isAssigned(image, objects));
  return { objects, notes: unused.map((image) => createNote(image, [...used])) };
}

/** Returns the entry that replaces each variant. No entry replaces two, because they may be different programs. */
function decideReplacements(
  references: readonly Reference[],
  images: readonly SelectedImage[],
  policies: readonly FollowedImage[],
): Map<string, SelectedImage> {
  const replacements = new Map<string, SelectedImage>();
  for (const reference of references) {
    const assigned = images.find((image) => hasAssigned(image, reference));
    if (assigned) replacements.set(getVariant(reference), assigned);
  }
  const open = references.filter((reference) => !replacements.has(getVariant(reference)));
  for (const [name, variants] of Map.groupBy(open, ({ name }) => name)) {
    const entries = images.filter((image) => getReplacedName(image) === name);
    if (entries.length === 0) continue;
    // Entries that have selected the same image leave no choice.
    const isSingle = new Set(entries.map(({ tag, digest }) => tag + digest)).size === 1;
    const free = new Set(entries);
    for (const reference of variants) {
      // The tag that a single entry replaces may be a placeholder.
      const [entry, other] = isSingle && (entries.length === 1 || variants.length === 1)
        ? [entries[0]]
        : entries.filter((one) => allowsTag(policies.find(({ name }) => name === one.name), reference));
      if (!entry || other || !free.delete(entry)) throw createAmbiguityError(variants, entries);
      replacements.set(getVariant(reference), entry);
    }
  }
  return replacements;
}

function getVariant({ name, tag, digest }: Reference): string {
  return digest && !tag ? `${name}@${digest}` : `${name}:${tag ?? "latest"}`;
}

function hasAssigned({ assign = [], image, tag }: SelectedImage, reference: Reference): boolean {
  return assign.length > 0 && normalizeImageName(image) === reference.name && tag === reference.tag;
}

function allowsTag(
  { tag: fixed, pattern, extract, semver }: Partial<FollowedImage> = {},
  { tag = "latest" }: Reference,
): boolean {
  if (fixed !== undefined) return tag === fixed;
  if (pattern !== undefined && !RE2JS.compile(pattern).matcher(tag).find()) return false;
  return semver === undefined || extract !== undefined || findHighestVersion([tag], semver) !== undefined;
}

function formatSelection(selected: SelectedImage, reference: Reference): string {
  const { image, tag, digest, useDigest = true } = selected;
  // Any other digest would take precedence over the tag, so it is never preserved.
  const hasDigest = useDigest || (hasAssigned(selected, reference) && reference.digest === digest);
  const name = normalizeImageName(image);
  // Another spelling of the same name would restart the Pods.
  return `${name === reference.name ? reference.written : name}:${tag}${hasDigest ? `@${digest}` : ""}`;
}

/** @param map returns undefined to leave the image as it is */
function mapReferences(
  objects: readonly LocatedObject[],
  map: (reference: Reference) => string | undefined,
): LocatedObject[] {
  const mapText = (text: string, needsVersion: boolean): string => {
    const [, written, tag, digest] = REFERENCE.exec(text) ?? [];
    if (!written || (needsVersion && !tag && !digest)) return text;
    return map({ written, name: normalizeImageName(written), tag, digest }) ?? text;
  };
  return objects.map((located) => {
    const { apiVersion, spec } = located.object;
    if (!spec || WITHOUT_WORKLOADS.test(apiVersion)) return located;
    const object = { ...located.object, spec: mapImages(spec as JsonValue, "", mapText) } as Unstructured;
    return { ...located, object };
  });
}

function getReplacedName(
  { image, assign, replaces = assign?.length ? undefined : image }: SelectedImage,
): string | undefined {
  return replaces && normalizeImageName(replaces);
}

/**
 * Maps the images of containers and image volumes. Any other field `image` counts only with a tag or a digest, because
 * a custom resource may have the tag in another field.
 * @param parent the key of the value, or of its list
 */
function mapImages(value: JsonValue, parent: string, map: (image: string, needsVersion: boolean) => string): JsonValue {
  if (Array.isArray(value)) return value.map((item) => mapImages(item, parent, map));
  if (!isObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, child]) => {
      if (typeof child !== "string") return [key, mapImages(child, key, map)];
      if (key === "image") return [key, map(child, !/containers$/i.test(parent))];
      return [key, key === "reference" && parent === "image" ? map(child, false) : child];
    }),
  );
}

/** An assigned selection may end up in any field, such as an argument of an operator. */
function isAssigned({ assign, tag, digest }: SelectedImage, objects: readonly LocatedObject[]): boolean {
  if (!assign?.length) return false;
  return objects.map(({ object }) => stringifyJson(object)).some((text) => text.includes(tag) || text.includes(digest));
}

function createAmbiguityError(variants: readonly Reference[], entries: readonly SelectedImage[]): RenderError {
  const names = entries.map(({ name }) => name).join(", ");
  const problem = words`cannot match ${
    formatNames(variants.map(getVariant), 5)
  } to the entries of spec.images (${names})`;
  const fix = "give each tag its own entry whose policy alone allows it, use one tag in all containers, " +
    "or rename the image in the containers that follow an entry and set its replaces";
  return createFileError("", words`${problem}: ${own(fix)}`);
}

function createNote(image: SelectedImage, used: readonly SelectedImage[]): RenderProblem {
  const replaced = image.replaces ?? image.image;
  let cause = words`no container has the image "${replaced}": set the entry's replaces field`;
  if (image.assign?.length) {
    cause = words`no object contains the selected tag or digest: correct the entry's assign field`;
  } else if (used.some((other) => normalizeImageName(other.replaces ?? other.image) === getReplacedName(image))) {
    cause = words`every container with the image "${replaced}" has the tag of another entry: correct the tags`;
  }
  return createProblem(
    "",
    0,
    words`spec.images[name=${image.name}] has no effect, because ${cause}, or remove the entry`,
  );
}
