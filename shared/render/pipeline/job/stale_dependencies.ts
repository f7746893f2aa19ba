/**
 * Finds subcharts that are committed in charts/ but do not have the version that the parent chart requires. Helm
 * renders them without a warning.
 * @module
 */
import { posix } from "node:path";
import { unlessRejected } from "../../../base/errors/mod.ts";
import { parseVersion, Range } from "../../../base/semver/mod.ts";
import { ArtifactError, defaultLimits, unpackTar } from "../../artifact/mod.ts";
import { createProblem, describeProblem, type RenderProblem } from "../common/error.ts";
import { ListedFiles, type SourceFiles } from "../files/source_files.ts";
import type { CollectedFiles } from "./collect_files.ts";
import { findMount } from "../kustomize/remote_mounts.ts";
import { isChartFile } from "../kustomize/kustomize_charts.ts";
import {
  readDependencies,
  readYaml,
  resolveLocalDependency,
  scalarToString,
  type Subchart,
} from "../helm/dependencies.ts";
import { isRemote, readLock } from "../helm/missing_dependencies.ts";
import { own, words } from "../wording.ts";

export interface ChartOrigin {
  /**
   * Whether the chart comes from a registry or a bucket instead of Git, so that only its publisher can correct a
   * subchart's version.
   * @default false
   */
  isPublished?: boolean;
  /** Lists the files of the applied revision, if they are available. Called only if a chart dependency is stale. */
  listAppliedFiles?: () => Promise<SourceFiles | undefined>;
}

export interface StaleDependency extends RenderProblem {
  /** Whether the applied revision has the same mismatch. */
  isApplied: boolean;
}

/**
 * Returns a warning for each subchart of the wrong version. It checks the charts of the source itself, and not those in
 * remote Kustomize resources.
 * @throws RenderError
 */
export async function findStaleDependencies(
  files: SourceFiles,
  folder: string,
  collected: CollectedFiles,
  { listAppliedFiles, isPublished = false }: ChartOrigin,
): Promise<StaleDependency[]> {
  const kustomize = collected.type === "Kustomize" ? collected.job : collected.postRender;
  const inKustomizations = kustomize?.files.filter(isChartFile).map(({ chart }) => chart.folder) ?? [];
  const roots = new Set(inKustomizations.filter((path) => findMount(path) === undefined));
  if (collected.type === "Helm") roots.add(folder);
  const problems = await checkCharts(files, roots, isPublished);
  const applied = problems.length > 0 ? await listAppliedFiles?.() : undefined;
  const known = new Set(applied && (await checkCharts(applied, roots, isPublished)).map(describeProblem));
  return problems.map((problem) => ({ ...problem, isApplied: known.has(describeProblem(problem)) }));
}

/** Returns the version mismatches of the charts in `roots`, and of their unpacked or `file://` subcharts. */
async function checkCharts(
  files: SourceFiles,
  roots: ReadonlySet<string>,
  isPublished: boolean,
): Promise<RenderProblem[]> {
  const folders = new Set(roots);
  const problems: RenderProblem[] = [];
  for (const folder of folders) {
    const { declared, file, listCopies } = await readDependencies(files, folder);
    const lock = declared.length > 0 ? await readLock(files, folder, declared) : undefined;
    for (const [i, dependency] of declared.entries()) {
      const name = scalarToString(dependency["name"]);
      const copies = listCopies(name);
      for (const { path, isArchive } of copies) if (!isArchive) folders.add(path);
      if (copies.length === 0) {
        const local = resolveLocalDependency(folder, dependency);
        if (local !== undefined && roots.has(folder)) folders.add(local);
        continue;
      }
      const locked = lock?.isCurrent && isRemote(dependency) ? lock.locked[i] : undefined;
      const wanted = scalarToString((locked ?? dependency)["version"]);
      const stale = await findMismatch(files, copies, wanted);
      if (!stale) continue;
      const fix = isPublished
        ? "only the chart's publisher can correct that"
        : dependency["repository"]
        ? "run `helm dependency update` and commit the result"
        : "make the two versions agree";
      const found = words`charts/${posix.basename(stale.path)} has ${stale.version.slice(0, 80)}; ${own(fix)}`;
      const message = words`the dependency "${name.slice(0, 80)}" must have version ${
        wanted.slice(0, 80)
      }, but ${found}`;
      problems.push(createProblem(locked ? lock!.file : file, 0, message));
    }
  }
  return problems;
}

/**
 * Checks the versions of a subchart's copies against the range `wanted`. If all are outside it, returns the last copy.
 * An invalid version or archive does not count as a mismatch, because Helm reports it.
 */
async function findMismatch(files: SourceFiles, copies: Subchart[], wanted: string): Promise<Subchart | undefined> {
  const range = wanted ? Range.parse(wanted) : undefined;
  if (!range) return undefined;
  const isInRange = (text: string): boolean | undefined => {
    const version = parseVersion(text);
    return version && range.has(version);
  };
  // Check the versions in the file names first, to avoid unpacking the archives.
  if (copies.some(({ version }) => isInRange(version))) return undefined;
  let stale: Subchart | undefined;
  for (const copy of copies) {
    const version = copy.isArchive && await readArchiveVersion(files, copy.path) || copy.version;
    if (isInRange(version) !== false) return undefined;
    stale = { ...copy, version };
  }
  return stale;
}

async function readArchiveVersion(files: SourceFiles, path: string): Promise<string> {
  const archive = ReadableStream.from([await files.file(path)!.read()]);
  const contents = new Map<string, Uint8Array>();
  const store = async (hash: string, data: Uint8Array): Promise<void> => void contents.set(hash, data);
  const entries = await unlessRejected(ArtifactError, unpackTar(archive, store, { limits: defaultLimits, strip: 1 }));
  const unpacked = new ListedFiles((entries ?? []).map(({ path, sha256 }) => ({
    path,
    read: () => Promise.resolve(contents.get(sha256) ?? new Uint8Array()),
  })));
  return scalarToString((await readYaml(unpacked, "Chart.yaml"))?.["version"]);
}
