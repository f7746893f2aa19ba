import { tryDecodeText } from "../../../base/text/mod.ts";
import { MAX_DEPENDENCIES } from "../../../api/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import { parseVersion } from "../../../base/semver/mod.ts";
import { ParseBudget, parseDocuments, YamlError } from "../../../base/yaml/mod.ts";
import { formatNumber } from "../../../base/format/mod.ts";
import { createFileError } from "../common/error.ts";
import type { SourceFiles } from "../files/source_files.ts";
import { resolvePath } from "../../artifact/mod.ts";

/** The repository prefix of a dependency that is located in the same source. */
const LOCAL_PREFIX = "file://";

interface ChartDependencies {
  /** The unvalidated entries of `dependencies`. */
  declared: JsonObject[];
  /** The path of the file that declares the dependencies: `Chart.yaml` or `requirements.yaml`. */
  file: string;
  /** Returns the directories and archives in charts/ that hold the named chart. */
  listCopies(name: string): Subchart[];
}

export interface Subchart {
  path: string;
  isArchive: boolean;
  /** For an archive, the version in its file name, which may be empty. */
  version: string;
}

/** Reads the dependencies from `requirements.yaml` (older charts) or `Chart.yaml`. Helm reports invalid files later. */
export async function readDependencies(files: SourceFiles, folder: string): Promise<ChartDependencies> {
  const requirements = await readDependencyList(files, join(folder, "requirements.yaml"));
  const file = join(folder, requirements ? "requirements.yaml" : "Chart.yaml");
  const declared = requirements ?? await readDependencyList(files, file) ?? [];
  if (declared.length > MAX_DEPENDENCIES) {
    const problem = `the chart exceeds the limit of ${formatNumber(MAX_DEPENDENCIES)} dependencies; split it`;
    throw createFileError(join(folder, "Chart.yaml"), problem);
  }
  const unpacked: (Subchart & { name: string })[] = [];
  const packed: string[] = [];
  const budget = new ParseBudget();
  const charts = join(folder, "charts");
  for (const { path } of declared.length > 0 ? files.listFiles(charts) : []) {
    const [entry = "", ...rest] = path.slice(charts.length + 1).split("/");
    if (rest.length === 0) packed.push(entry);
    if (rest.join() !== "Chart.yaml") continue;
    const chart = await readYaml(files, path, budget);
    const [name, version] = [scalarToString(chart?.["name"]), scalarToString(chart?.["version"])];
    unpacked.push({ name, path: `${charts}/${entry}`, isArchive: false, version });
  }
  const listCopies = (name: string): Subchart[] => [
    ...unpacked.filter((chart) => chart.name === name),
    ...packed.flatMap((entry) => {
      const version = parseArchiveVersion(entry, name);
      return version === undefined ? [] : { path: `${charts}/${entry}`, isArchive: true, version };
    }),
  ];
  return { declared, file, listCopies };
}

/**
 * Returns the version in the file name NAME-VERSION.tgz, "" for NAME.tgz, and undefined for any other name. The version
 * must be valid, so that redis-cluster-1.0.0.tgz does not match the chart redis.
 */
function parseArchiveVersion(file: string, name: string): string | undefined {
  if (!file.endsWith(".tgz") || !file.startsWith(name)) return undefined;
  const rest = file.slice(name.length, -".tgz".length);
  return rest === "" || (rest.startsWith("-") && parseVersion(rest.slice(1))) ? rest.slice(1) : undefined;
}

/**
 * Returns the directory of a `file://` dependency. Returns undefined for any other dependency, and for a path outside
 * the source.
 */
export function resolveLocalDependency(folder: string, dependency: JsonObject): string | undefined {
  const repository = scalarToString(dependency["repository"]);
  return repository.startsWith(LOCAL_PREFIX) ? resolvePath(folder, repository.slice(LOCAL_PREFIX.length)) : undefined;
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
