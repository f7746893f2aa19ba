/**
 * Adds to a source what its render needs from elsewhere: chart dependencies that are not vendored, and the remote
 * bases, files and charts of kustomizations. The source controller fetches them.
 *
 * @module
 */
import {
  checkRemoteUrl,
  type Dependency,
  type GitRepository,
  type Grant,
  type HelmRegistry,
  MAX_DEPENDENCIES,
  type OCIRegistry,
  type Release,
} from "../../api/mod.ts";
import { ArtifactError, type ArtifactRef, type ArtifactStore, packTarGz } from "../../render/artifact/mod.ts";
import {
  cleanPath,
  describeDependency,
  ListedFiles,
  type MissingDependencyCache,
  parseGitUrl,
  RenderError,
  type SourceFiles,
} from "../../render/pipeline/mod.ts";
import { Blocked } from "../common/mod.ts";
import { digestDependencies, findDependencies, type FoundDependencies, sourceKey } from "../../hub/source_use/mod.ts";
import { type AddedChart, describeApplied, type Source, sourceFailed } from "./source.ts";

/** The maximum unpacked size of a chart, which is also Helm's limit. */
const MAX_BYTES = 100 * 2 ** 20;

interface ChartsContext {
  missingDependencies: Pick<MissingDependencyCache, "get" | "getRemotes">;
  /** The Grant under which the Release deploys, if it needs one. */
  grant?: Grant | undefined;
  /** Returns the current source object, whose status lists the fetched dependencies. */
  getSourceObject(): GitRepository | HelmRegistry | OCIRegistry | undefined;
}

/**
 * Adds a chart's dependencies and the remotes of kustomizations to the source.
 * @returns Blocked with Progressing until they are fetched, SourceFailed if a fetch failed, NotGranted, or RenderFailed
 * if Chart.yaml is invalid
 */
export async function resolveDependencies(
  source: Source,
  release: Release,
  ctx: ChartsContext,
): Promise<Source | Blocked> {
  const folder = cleanPath(source.path);
  const listEntries = () => ctx.getSourceObject()?.status?.dependencies;
  let found: FoundDependencies;
  try {
    found = await findDependencies(ctx.missingDependencies, source, release.spec.render, listEntries);
  } catch (error) {
    if (error instanceof ArtifactError) return sourceFailed(error);
    if (error instanceof RenderError) return new Blocked("RenderFailed", error.message);
    throw error;
  }
  const { subcharts, remotes: referenced, findEntry, findFetched } = found;
  const all = [...subcharts, ...referenced];
  if (all.length === 0) return source;
  for (const { type, name, repository } of referenced) {
    const check = (url: string) => ctx.grant && checkRemoteUrl(ctx.grant, url, type ? undefined : name);
    // A URL that may be a directory of a repository is also allowed by the URL of that repository.
    const location = repository.split("?")[0]!;
    const root = type === "Resource" ? parseGitUrl(location)?.url : undefined;
    const denied = check(root ?? location) && check(location);
    if (denied) return new Blocked("NotGranted", denied);
  }
  const missing = all.filter((dependency) => !findFetched(dependency));
  const blocking = missing.find((dependency) => findEntry(dependency)?.reason) ?? missing[0];
  if (blocking) {
    const user = `the ${subcharts.includes(blocking) ? "chart" : "kustomization"} in "${folder || "."}"`;
    return reportMissingDependency(
      release,
      `${describeDependency(blocking)} for ${user}`,
      listEntries()?.length ?? 0,
      findEntry(blocking),
    );
  }
  const pinned = release.spec.pinnedInputs?.dependencies;
  if (pinned !== undefined && pinned !== digestDependencies(found)) {
    const problem = `The chart dependencies or remote bases of "${
      folder || "."
    }" changed since the ReleaseSet pinned them`;
    const fix =
      "the set rolls out their new versions through its steps. To prevent this, use exact versions and commits";
    return new Blocked("SourceFailed", `${problem}: ${fix}${describeApplied(release)}`);
  }
  const charts = subcharts.map((dependency): AddedChart => {
    const { name, version = dependency.reference } = findEntry(dependency)!;
    return { path: `${folder ? `${folder}/` : ""}charts/${name}-${version}.tgz`, artifact: findFetched(dependency)! };
  });
  const remotes = referenced.map((dependency) => ({ dependency, artifact: findFetched(dependency)! }));
  const content = [source.content, ...[...charts, ...remotes].map((added) => added.artifact.digest)].join(" ");
  return { ...source, charts, remotes, content };
}

function reportMissingDependency(
  release: Release,
  dependency: string,
  listed: number,
  entry: Dependency | undefined,
): Blocked {
  const source = sourceKey(release);
  if (entry?.reason !== undefined) {
    const cause = `${entry.reason}: ${entry.message ?? ""}`;
    return new Blocked("SourceFailed", `${source}: cannot fetch ${dependency}: ${cause}${describeApplied(release)}`);
  }
  if (listed >= MAX_DEPENDENCIES) {
    const fix = "create a second source with the same URL and move some Releases to it";
    return new Blocked("SourceFailed", `${source}: it has more than ${MAX_DEPENDENCIES} dependencies; ${fix}`);
  }
  return new Blocked("Progressing", `Waiting for ${source} to fetch ${dependency}`);
}

/** Overlays the dependencies on the source's files. Reading one throws ArtifactError if it is unavailable. */
export function addCharts(
  files: SourceFiles,
  charts: readonly AddedChart[] = [],
  artifacts: Pick<ArtifactStore, "files">,
): SourceFiles {
  if (charts.length === 0) return files;
  // Dependencies are packed one at a time, because each is unpacked in memory meanwhile.
  let previous: Promise<unknown> = Promise.resolve();
  const pack = (artifact: ArtifactRef) => {
    const packing = previous.then(() => packChart(artifact, artifacts));
    previous = packing.catch(() => {});
    return packing;
  };
  const added = charts.map(({ path, artifact }) => ({ path, read: () => pack(artifact) }));
  const packed = new ListedFiles(added);
  return {
    file: (path) => files.file(path) ?? packed.file(path),
    isFolder: (path) => files.isFolder(path) || packed.isFolder(path),
    listFiles: (path) => [...files.listFiles(path), ...packed.listFiles(path)],
  };
}

/** Packs a dependency as `helm dependency build` does, so that the parent's .helmignore does not apply to its files. */
async function packChart(artifact: ArtifactRef, artifacts: Pick<ArtifactStore, "files">): Promise<Uint8Array> {
  const contents = new Map<string, Uint8Array>();
  let bytes = 0;
  for (const file of await artifacts.files(artifact, ".", { linked: true })) {
    const data = await file.read();
    bytes += data.length;
    if (bytes > MAX_BYTES) {
      const cause = `its files exceed Helm's limit of ${MAX_BYTES / 2 ** 20} MiB`;
      throw new ArtifactError("TooLarge", `Cannot render with the dependency ${artifact.revision}: ${cause}`);
    }
    contents.set(`chart/${file.path}`, data);
  }
  const entries = [...contents].map(([path, { length: size }]) =>
    ({ path, size, mode: "100644", sha256: "" }) as const
  );
  const archive = packTarGz(entries, ({ path }) => Promise.resolve(contents.get(path)!));
  return new Uint8Array(await new Response(archive as ReadableStream<Uint8Array<ArrayBuffer>>).arrayBuffer());
}
