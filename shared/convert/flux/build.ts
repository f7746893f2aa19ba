/** Builds a folder as Flux does, which edits the folder's kustomization or generates one. @module */
import { posix } from "node:path";
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import { decodeText, TextError } from "../../base/text/mod.ts";
import { parseYaml, YamlError } from "../../base/yaml/mod.ts";
import { resolvePath } from "../../render/artifact/mod.ts";
import { KUSTOMIZATION_NAMES, type ManifestFile } from "../../render/pipeline/mod.ts";
import type { BuiltFolder, Checkout } from "../checkout.ts";
import type { InputObject } from "../objects.ts";
import { ConversionError, Fields } from "../fields.ts";
import { convertOverlayImages, readPatches, readStrings } from "./overlay.ts";

const ORIGIN = "config.kubernetes.io/origin";

export function findKustomization(checkout: Checkout, folder: string): ManifestFile | undefined {
  return KUSTOMIZATION_NAMES.map((name) => checkout.file(posix.join(folder, name))).find(Boolean);
}

/** Returns the components of a Kustomization. Missing ones are omitted if it says so and the folder is available. */
export function readComponents(spec: Fields, folder?: { checkout: Checkout; path: string }): string[] {
  const components = spec.strings("components");
  if (!folder || !spec.boolean("ignoreMissingComponents")) return components;
  return components.filter((component) => folder.checkout.isFolder(resolvePath(folder.path, component) ?? ""));
}

/**
 * Returns the objects before variables are substituted. Each has the file that defines it.
 * @param spec the spec of the Kustomization
 * @param isIncluded whether the source has a file
 * @throws RenderError, ConversionError
 */
export async function buildLikeFlux(
  checkout: Checkout,
  path: string,
  spec: Fields = new Fields({}),
  isIncluded: (path: string) => boolean = () => true,
): Promise<BuiltFolder> {
  const file = findKustomization(checkout, path);
  const original = file ? await parseKustomization(file) : { resources: listResources(checkout, path, isIncluded) };
  const existing = (field: string): JsonValue[] => Array.isArray(original[field]) ? original[field] : [];
  const images = new Map(existing("images").filter(isObject).map((image) => [image.name, image]));
  for (const image of convertOverlayImages(spec)) {
    const { newName, newTag, digest } = images.get(image.name) ?? {};
    images.set(image.name, { newName, ...(!image.newTag && !image.digest && { newTag, digest }), ...image } as never);
  }
  const kustomization = {
    ...original,
    ...readStrings(spec, ["namePrefix", "nameSuffix"]),
    namespace: spec.string("targetNamespace") ?? original.namespace,
    components: [...existing("components"), ...readComponents(spec, { checkout, path })],
    patches: [...existing("patches"), ...readPatches(spec)],
    images: [...images.values()],
    buildMetadata: [...new Set([...existing("buildMetadata"), "originAnnotations"])],
  };
  const replaced = new Map([[file?.path ?? posix.join(path, KUSTOMIZATION_NAMES[0]!), stringifyJson(kustomization)]]);
  const built = await checkout.build(path, { type: "Kustomize" }, {}, { replaced });
  return { ...built, objects: built.objects.map((object) => withOrigin(object, checkout, path)) };
}

async function parseKustomization(file: ManifestFile): Promise<JsonObject> {
  try {
    const { value } = parseYaml(decodeText(await file.read(), file.path));
    return isObject(value) ? value : {};
  } catch (error) {
    if (!(error instanceof YamlError || error instanceof TextError)) throw error;
    throw new ConversionError(`${file.path}:${error.line}: ${error.problem}`);
  }
}

/** Lists the YAML files and the outermost folders with a kustomization, relative to `root`. */
function listResources(checkout: Checkout, root: string, isIncluded: (path: string) => boolean): string[] {
  const files = checkout.listFiles(root).map(({ path }) => path).filter(isIncluded)
    .map((path) => posix.relative(`/${root}`, `/${path}`));
  const folders = files.filter((path) => KUSTOMIZATION_NAMES.includes(posix.basename(path))).map(posix.dirname);
  const isNested = (path: string): boolean => folders.some((folder) => path.startsWith(`${folder}/`));
  return [...folders, ...files.filter((path) => /\.ya?ml$/.test(path))].filter((path) => !isNested(path)).sort();
}

/** Moves Kustomize's origin annotation to the object's location. */
function withOrigin({ object, location }: InputObject, checkout: Checkout, folder: string): InputObject {
  const { annotations: all, ...metadata } = object.metadata as JsonObject;
  const { [ORIGIN]: origin, ...annotations } = isObject(all) ? all : {} as JsonObject;
  const parsed = parseYaml(String(origin ?? "")).value;
  const path = isObject(parsed) ? resolvePath(folder, String(parsed.path ?? parsed.configuredIn)) : undefined;
  return {
    object: { ...object, metadata: { ...metadata, ...(Object.keys(annotations).length > 0 && { annotations }) } },
    ...(path ? { location: checkout.describe(path), file: posix.join(checkout.root, path) } : { location }),
  };
}
