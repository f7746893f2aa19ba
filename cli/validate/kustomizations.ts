/** Finds and builds the kustomizations that assemble objects from bases and patches. @module */
import { existsSync } from "node:fs";
import { basename, dirname, fromDiskPath, join, resolve } from "../../shared/base/paths/mod.ts";
import { asArray } from "../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject } from "../../shared/base/json/mod.ts";
import { readTextFileSync } from "../../shared/base/text/mod.ts";
import { parseYaml } from "../../shared/base/yaml/mod.ts";
import { type Engines, KUSTOMIZATION_NAMES, prepareRender, renderObjects } from "../../shared/render/pipeline/mod.ts";
import { DiskFiles } from "../local/disk_files.ts";

export interface Kustomization {
  path: string;
  isComponent: boolean;
  /** The absolute paths of its resources, patches and bases, including those of its bases. */
  inputs: Set<string>;
  patches: Set<string>;
}

/**
 * Returns the kustomizations among the files that are not a base of another one. A patch can be validated without its
 * folder, so this includes nearby kustomizations that use one of the named files as a patch.
 */
export function findKustomizations(files: readonly string[], named: readonly string[]): Kustomization[] {
  const listed = files.filter((path) => KUSTOMIZATION_NAMES.some((name) => name === basename(path)));
  const nearby = named.flatMap((path) =>
    ["..", "../..", "../../.."].flatMap((up) => findFile(join(path, up)) ?? []).map(readKustomization)
      .filter(({ patches }) => patches.has(resolve(path)))
  );
  const all = new Map([...listed.map(readKustomization), ...nearby].map((found) => [resolve(found.path), found]));
  const bases = new Set(all.values().flatMap(({ inputs }) => inputs));
  return [...all].filter(([path]) => !bases.has(path)).map(([, found]) => found);
}

function findFile(folder: string): string | undefined {
  return KUSTOMIZATION_NAMES.map((name) => join(folder, name)).find((path) => existsSync(path));
}

function readKustomization(path: string): Kustomization {
  const inputs = new Set<string>();
  const patches = new Set<string>();
  function visit(file: string): JsonObject {
    const fields = readFields(file);
    const listPaths = (...names: string[]): string[] =>
      names.flatMap((name) => asArray(fields[name])).map((entry) => isObject(entry) ? entry.path : entry)
        .filter((entry) => typeof entry === "string").map((entry) => resolve(dirname(file), entry));
    for (const patch of listPaths("patches", "patchesStrategicMerge", "patchesJson6902")) patches.add(patch);
    for (const resource of listPaths("resources", "bases", "components")) {
      const base = findFile(resource);
      if (inputs.has(base ?? resource)) continue;
      inputs.add(base ?? resource);
      if (base) visit(base);
    }
    return fields;
  }
  const { kind } = visit(path);
  return { path, isComponent: kind === "Component", inputs: inputs.union(patches), patches };
}

/** The files of an unreadable kustomization are validated as complete objects. */
function readFields(file: string): JsonObject {
  try {
    const { value } = parseYaml(readTextFileSync(file), { duplicates: "report" });
    return isObject(value) ? value : {};
  } catch {
    return {};
  }
}

/** Builds a kustomization without fetching or decrypting anything. @throws RenderError */
export async function buildKustomization({ path }: Kustomization, engines: Engines): Promise<JsonObject[]> {
  const context = { releaseName: "release-name", namespace: "default", capabilities: () => Promise.resolve({}) };
  const job = await prepareRender(new DiskFiles(), fromDiskPath(dirname(path)), { type: "Kustomize" }, context);
  const { objects, hooks } = await renderObjects(job, { engines, limits: { timeoutMs: 120_000 } });
  return [...objects, ...hooks].map(({ object }) => object as unknown as JsonObject);
}
