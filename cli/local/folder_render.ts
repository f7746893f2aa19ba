import { fromDiskPath, join, relative, resolve } from "../../shared/base/paths/mod.ts";
import { ValuesReader } from "../../shared/render/inputs/mod.ts";
import type { Release } from "../../shared/api/mod.ts";
import { selectImages } from "../../shared/api/state/mod.ts";
import { readImageRegistries } from "../common/read_source.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import {
  cleanPath,
  createEngines,
  describeProblem,
  getRenderDefaults,
  listValuesPaths,
  prepareRender,
  type RenderContent,
  RenderError,
  type RenderSettings,
  type ResolvedRender,
  resolveRender,
  TargetReader,
  withHiddenSpans,
  withoutIgnored,
} from "../../shared/render/pipeline/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { addMissingDependencies, readReleaseRegistries } from "./chart_dependencies.ts";
import { DiskFiles } from "./disk_files.ts";
import type { LiveCluster } from "../target/live_cluster.ts";
import { UsageError } from "../common/output.ts";
import { ClusterAccessError } from "../target/connection.ts";

interface FolderContext {
  convoy: KubeClient;
  clock: Clock;
  /** The target cluster, or undefined if the CLI cannot access it. */
  cluster: LiveCluster | undefined;
  load(renderRef: string): Promise<RenderContent | undefined>;
  /** A checkout of the Release's values repository. */
  valuesDir?: string | undefined;
}

/**
 * Returns the objects that the Release controller would deploy from the directory.
 * @throws UsageError if the directory does not exist
 * @throws ClusterAccessError if the result depends on a cluster that the CLI cannot access
 * @throws Error listing all render problems
 */
export async function renderFolder(
  dir: string,
  release: Release,
  { convoy, clock, cluster, load, valuesDir }: FolderContext,
): Promise<ResolvedRender> {
  const files = new DiskFiles();
  const folder = fromDiskPath(dir);
  if (!files.isFolder(folder)) {
    throw new UsageError(`Cannot render "${dir}": there is no such folder at ${resolve(dir)}`);
  }
  const { helm } = release.spec.render;
  const valuesRoot = valuesDir && fromDiskPath(valuesDir);
  if (helm?.valuesRepository && listValuesPaths(helm).length > 0 && !(valuesRoot && files.isFolder(valuesRoot))) {
    throw new UsageError(
      `Cannot render "${dir}": the Release reads values files from GitRepository ${helm.valuesRepository}. ` +
        "Pass the root of its checkout with --values-dir",
    );
  }
  const valuesRepository = helm?.valuesRepository && valuesRoot
    ? { file: (path: string) => files.file(join(valuesRoot, path)) }
    : undefined;
  const connect = async () => {
    if (cluster) return cluster;
    throw new ClusterAccessError(
      `Cannot render "${dir}": the result depends on objects in Cluster ${release.spec.cluster.name}, which cannot be ` +
        "read from here. Set spec.suspend, push the change and run convoy diff --revision next instead",
    );
  };
  const imageRegistries = await readImageRegistries(convoy, release);
  const images = release.spec.images?.length
    ? selectImages(release, ({ registry }) => imageRegistries.get(registry))
    : undefined;
  if (images && !Array.isArray(images)) throw new Error(`Cannot render "${dir}": ${images.message}`);
  const inputs = await new ValuesReader(convoy, clock).read(release, true, connect);
  const reader = new TargetReader(release, connect);
  const engines = createEngines({ workers: 1 });
  try {
    const capabilities = async () => await cluster?.capabilities() ?? {};
    const context = { ...getRenderDefaults(release), ...inputs, capabilities, valuesRepository, images };
    const registries = () => readReleaseRegistries(convoy, release);
    const { git, oci } = release.spec.source;
    const root = cleanPath((git ?? oci)?.path ?? ".");
    const visible = withoutIgnored(
      files,
      release.spec.render.ignore,
      cleanPath(join(folder, relative(`/${root}`, "/"))),
    );
    await using chart = await addMissingDependencies(visible, folder, release.spec.render, registries, clock);
    const job = await prepareRender(
      chart.files,
      folder,
      withLocalLibraries(release.spec.render, folder, root),
      context,
    );
    if (job.type === "Manifests") {
      // The name of a hook with generateName depends on its file's path in the source.
      job.files = job.files.map((file) => ({ ...file, path: cleanPath(root + file.path.slice(folder.length)) }));
    }
    const resolved = await resolveRender(job, { release, engines, reader, load });
    return withHiddenSpans(resolved, job, reader);
  } catch (error) {
    if (!(error instanceof RenderError)) throw error;
    const problems = error.problems.map((p) => `\n  ${describeProblem(p)}`).join("");
    throw new Error(`Cannot render "${dir}":${problems}`);
  } finally {
    engines.close();
  }
}

/** Jsonnet libraries are relative to the root of the source, which is as far above `folder` as it is above `path`. */
function withLocalLibraries(settings: RenderSettings, folder: string, path: string): RenderSettings {
  const libraries = settings.jsonnet?.libraries?.map((library) => join(folder, relative(`/${path}`, "/"), library));
  return libraries ? { ...settings, jsonnet: { ...settings.jsonnet, libraries } } : settings;
}
