/**
 * Finds the input files of an application whose source path is the repository's top folder, and whose build has failed.
 * Otherwise, every file in the repository would count as its input, and every commit would seem to change it.
 * @module
 */
import { unlessRejected } from "../../base/errors/mod.ts";
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import { getField, objectItems } from "../../base/json_fields/mod.ts";
import { tryDecodeText } from "../../base/text/mod.ts";
import { tryParseDocuments } from "../../base/yaml/mod.ts";
import { ArtifactError, resolvePath } from "../../render/artifact/mod.ts";
import { type SourceFiles, withoutIgnored } from "../../render/pipeline/mod.ts";
import { type Checkout, MANIFEST } from "../checkout.ts";
import { ConversionError, Fields } from "../fields.ts";
import { findKustomization, listResources } from "../flux/build.ts";
import { listIgnoreRules } from "../flux/ignore.ts";
import { FluxNode } from "../flux/objects.ts";
import type { InputObject } from "../objects.ts";

const CHART_FOLDERS = ["templates", "charts", "crds", "files"];

/**
 * Returns the files and folders that a build of the top folder can read. If a plugin or Jsonnet can read anything, it
 * returns the top folder itself, as `""`.
 */
export async function listTopInputs(checkout: Checkout, object: JsonObject, from: InputObject): Promise<string[]> {
  const kustomization = findKustomization(checkout, "");
  const data = kustomization && await unlessRejected(ArtifactError, kustomization.read());
  const [fields] = tryParseDocuments((data && tryDecodeText(data)) ?? "") ?? [];
  const own = kustomization ? [kustomization.path] : [];
  const sources = objectItems(["source", "sources"].flatMap((field) => getField(object, "spec", field) ?? []));
  if (sources.some(({ plugin }) => plugin)) return [""];
  if (isObject(fields)) return [...own, ...listPaths(fields).filter((path) => exists(checkout, path))];
  if (from instanceof FluxNode) {
    const ignore = await unlessRejected(ConversionError, listSourceRules(from, checkout));
    return [...own, ...listResources(withoutIgnored(checkout, ignore), "").filter((path) => path !== ".")];
  }
  const isRecursive = sources.some((source) => getField(source, "directory", "recurse"));
  const paths = checkout.listFiles("").map(({ path }) => path).filter((path) => isRecursive || !path.includes("/"));
  if (paths.some((path) => path.endsWith(".jsonnet"))) return [""];
  return [...own, ...paths.filter((path) => MANIFEST.test(path)), ...checkout.file("Chart.yaml") ? CHART_FOLDERS : []];
}

async function listSourceRules(node: FluxNode, checkout: Checkout): Promise<string[]> {
  const source = node.cluster.find(node.readReference(node.spec.at("sourceRef")));
  return await listIgnoreRules(source?.spec ?? new Fields({}), checkout);
}

/** Lists every string in a kustomization as a possible path. A generator's file can have the form `KEY=PATH`. */
function listPaths(value: unknown): string[] {
  if (typeof value === "string") return [resolvePath("", value.replace(/^[^=]*=/, "")) || []].flat();
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(listPaths) : [];
}

function exists(files: SourceFiles, path: string): boolean {
  return files.file(path) !== undefined || files.isFolder(path);
}
