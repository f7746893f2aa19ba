/** Builds a folder as Flux does, which edits the folder's kustomization or generates one. @module */
import { posix } from "node:path";
import { isObject, type JsonObject, stringifyJson } from "../../base/json/mod.ts";
import { decodeText, TextError } from "../../base/text/mod.ts";
import { parseYaml, YamlError } from "../../base/yaml/mod.ts";
import { resolvePath } from "../../render/artifact/mod.ts";
import {
  editKustomization,
  KUSTOMIZATION_NAMES,
  type ManifestFile,
  type SourceFiles,
  withoutIgnored,
} from "../../render/pipeline/mod.ts";
import type { BuiltFolder, Checkout } from "../checkout.ts";
import type { InputObject } from "../objects.ts";
import { ConversionError, Fields } from "../fields.ts";
import { noteFoldedText } from "./folded_text.ts";
import type { Folder } from "./objects.ts";
import { convertOverlayImages, type Overlay, readPatches, readStrings } from "./overlay.ts";

const ORIGIN = "config.kubernetes.io/origin";

/** By the objects of a build, which later commits reuse. */
const located = new WeakMap<InputObject[], InputObject[]>();

export function findKustomization(files: SourceFiles, folder: string): ManifestFile | undefined {
  return KUSTOMIZATION_NAMES.map((name) => files.file(posix.join(folder, name))).find(Boolean);
}

/** Returns the settings that Flux writes into the kustomization. */
export function readEdits(spec: Fields): Overlay {
  return {
    ...readStrings(spec, ["namePrefix", "nameSuffix"]),
    namespace: spec.string("targetNamespace"),
    components: spec.strings("components"),
    patches: readPatches(spec),
    images: convertOverlayImages(spec),
  };
}

/** Returns the folder's kustomization, if it has one. @throws ConversionError */
export async function readKustomization({ checkout, path, ignore }: Folder): Promise<JsonObject | undefined> {
  const file = findKustomization(withoutIgnored(checkout, ignore), path);
  return file && await parseKustomization(file);
}

/**
 * Builds a folder as a Flux Kustomization does. Returns the objects before variables are substituted, each with the
 * file that defines it.
 * @param spec the spec of the Kustomization
 * @param isFollowed true if Convoy follows the repository, and false for a one-time `convoy import`. Flux adds a blank
 * line before the indented lines of a folded YAML scalar (`>`). If true, the build adds that line too. If false, it
 * adds a warning to the object's `notes` instead.
 * @throws RenderError, ConversionError
 */
export async function buildLikeFlux(
  folder: Folder,
  spec: Fields = new Fields({}),
  isFollowed = false,
): Promise<BuiltFolder> {
  const { checkout, path, ignore } = folder;
  const files = withoutIgnored(checkout, ignore);
  const edits = readEdits(spec);
  if (spec.boolean("ignoreMissingComponents")) {
    edits.components = edits.components!.filter((component) => files.isFolder(resolvePath(path, component) ?? ""));
  }
  const edited = editKustomization(await readKustomization(folder) ?? { resources: listResources(files, path) }, edits);
  const buildMetadata = [...new Set([...[edited.buildMetadata ?? []].flat(), "originAnnotations"])];
  const name = findKustomization(files, path)?.path ?? posix.join(path, KUSTOMIZATION_NAMES[0]!);
  const replaced = new Map([[name, stringifyJson({ ...edited, buildMetadata })]]);
  const context = isFollowed ? { convertedKind: "Kustomization" } : {};
  const built = await checkout.build(path, { type: "Kustomize" }, context, { replaced, ignore });
  let objects = located.get(built.objects);
  if (!objects) {
    objects = built.objects.map((one) => withOrigin(one, checkout, path));
    if (!isFollowed) objects = await noteFoldedText({ ...built, objects }, checkout);
  }
  located.set(built.objects, objects);
  return { ...built, objects };
}

async function parseKustomization(file: ManifestFile): Promise<JsonObject> {
  try {
    const { value } = parseYaml(decodeText(await file.read(), file.path));
    return isObject(value) ? value : {};
  } catch (error) {
    if (!(error instanceof YamlError || error instanceof TextError)) throw error;
    throw new ConversionError(`${file.path}${error instanceof YamlError ? `:${error.line}` : ""}: ${error.problem}`);
  }
}

/** Lists the YAML files and the outermost folders with a kustomization, relative to `root`. */
export function listResources(source: SourceFiles, root: string): string[] {
  const files = source.listFiles(root).map(({ path }) => posix.relative(`/${root}`, `/${path}`));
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
