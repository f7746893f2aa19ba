import { tryDecodeText } from "../../../base/text/mod.ts";
import { MAX_DEPENDENCIES } from "../../../api/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import { parseVersion } from "../../../base/semver/mod.ts";
import { ParseBudget, parseDocuments, YamlError } from "../../../base/yaml/mod.ts";
import { formatNumber } from "../../../base/format/mod.ts";
import { createFileError } from "../common/error.ts";
import type { SourceFiles } from "../files/source_files.ts";

interface ChartDependencies {
  /** The unvalidated entries of `dependencies`. */
  declared: JsonObject[];
  /** Reports whether charts/ contains the named chart, as a directory or an archive. */
  has(name: string): boolean;
}

/** Reads the dependencies from `requirements.yaml` (older charts) or `Chart.yaml`. Helm reports invalid files later. */
export async function readDependencies(files: SourceFiles, folder: string): Promise<ChartDependencies> {
  const declared = await readDependencyList(files, join(folder, "requirements.yaml")) ??
    await readDependencyList(files, join(folder, "Chart.yaml")) ?? [];
  if (declared.length > MAX_DEPENDENCIES) {
    const problem = `the chart exceeds the limit of ${formatNumber(MAX_DEPENDENCIES)} dependencies; split it`;
    throw createFileError(join(folder, "Chart.yaml"), problem);
  }
  const names = new Set<string>();
  const packed: string[] = [];
  const budget = new ParseBudget();
  if (declared.length > 0) {
    const charts = join(folder, "charts");
    for (const { path } of files.listFiles(charts)) {
      const [name = "", ...rest] = path.slice(charts.length + 1).split("/");
      if (rest.length === 0) packed.push(name);
      else if (rest.join() === "Chart.yaml") names.add(scalarToString((await readYaml(files, path, budget))?.["name"]));
    }
  }
  return { declared, has: (name) => names.has(name) || packed.some((file) => isArchiveOf(file, name)) };
}

/** Matches NAME-VERSION.tgz. The version is parsed so that redis-cluster-1.0.0.tgz does not match redis. */
function isArchiveOf(file: string, name: string): boolean {
  if (!file.endsWith(".tgz") || !file.startsWith(name)) return false;
  const rest = file.slice(name.length, -".tgz".length);
  return rest === "" || (rest.startsWith("-") && parseVersion(rest.slice(1)) !== undefined);
}

async function readDependencyList(files: SourceFiles, path: string): Promise<JsonObject[] | undefined> {
  const list = (await readYaml(files, path))?.["dependencies"];
  return Array.isArray(list) ? list.filter(isObject) : undefined;
}

/** Reads a YAML map. Returns undefined if the file is missing, invalid or not a map. @throws RenderError if it is too large */
export async function readYaml(
  files: SourceFiles,
  path: string,
  budget?: ParseBudget,
): Promise<JsonObject | undefined> {
  const data = await files.file(path)?.read();
  if (!data) return undefined;
  try {
    const value = parseDocuments(tryDecodeText(data) ?? "", { duplicates: "report", budget })[0]?.value;
    return isObject(value) ? value : undefined;
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    if (error.details.code === "TooLarge") throw createFileError(path, error.problem);
    return undefined;
  }
}

/** Converts a scalar to a string as Helm does. Returns "" for any other value. */
export function scalarToString(value: JsonValue | undefined): string {
  return typeof value === "string" || typeof value === "number" || typeof value === "boolean" ? String(value) : "";
}

function join(folder: string, name: string): string {
  return folder ? `${folder}/${name}` : name;
}
