/** Downloads the chart dependencies and remotes of a local directory, with the source controllers' code. @module */
import { stat } from "node:fs/promises";
import { join, toDiskPath } from "../../shared/base/paths/mod.ts";
import {
  type Dependency,
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  type HelmRegistry,
  type Release,
  RELEASES,
} from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { ifReadable, type KubeClient } from "../../shared/kube/client/mod.ts";
import { type ArtifactRef, DiskArtifactStore, type NewEntry } from "../../shared/render/artifact/mod.ts";
import {
  cleanPath,
  describeDependency,
  type FetchedRemote,
  findRemotes,
  getDependencyKey,
  getRemoteSettings,
  type MissingDependency,
  mountRemotes,
  readMissingDependencies,
  type RemoteSettings,
  type SourceFiles,
} from "../../shared/render/pipeline/mod.ts";
import { startTimeout } from "../common/timeout.ts";

/** What the source controller knows when it fetches a dependency. */
export interface Registries {
  /** Reads the Secrets of the sources. */
  client: KubeClient;
  namespace: string;
  /** Undefined if the user may not list them. */
  items: HelmRegistry[] | undefined;
  repositories: GitRepository[] | undefined;
  /** The chart's path in its source, and the versions that the controller has selected. */
  source?: { path: string; dependencies: readonly Dependency[] };
  close?(): void;
}

/** The files of a chart. They can be read until this object is disposed. */
export interface CompleteChart extends AsyncDisposable {
  files: SourceFiles;
}

export async function readRegistries(client: KubeClient, namespace: string): Promise<Registries> {
  const list = await ifReadable(client.list<HelmRegistry>(HELM_REGISTRIES, { namespace }));
  const repositories = await ifReadable(client.list<GitRepository>(GIT_REPOSITORIES, { namespace }));
  return { client, namespace, items: list?.items, repositories: repositories?.items };
}

export async function readReleaseRegistries(client: KubeClient, release: Release): Promise<Registries> {
  const ref = getSourceRef(release);
  const { git, oci } = release.spec.source;
  const source = await ifReadable(client.get<HelmRegistry>(ref.resource, ref)) ??
    await ifReadable(client.get<HelmRegistry>(RELEASES, release.metadata, { subresource: "source" }));
  const path = cleanPath((git ?? oci)?.path ?? ".");
  const dependencies = source?.status?.dependencies ?? [];
  return { ...await readRegistries(client, ref.namespace), source: { path, dependencies } };
}

/**
 * Adds the missing chart dependencies and remotes to the files, without changing the directory.
 * @param findRegistries called only if something is missing. Without a result, downloads are anonymous
 * @throws RenderError if Chart.yaml or its lock file is invalid, or Error if a download fails
 */
export async function addMissingDependencies(
  files: SourceFiles,
  folder: string,
  render: RemoteSettings,
  findRegistries: () => Promise<Registries | undefined>,
  clock: Clock,
): Promise<CompleteChart> {
  const settings = getRemoteSettings(render);
  const isChart = (settings.type === "Auto" || settings.type === "Helm") && files.file(`${folder}/Chart.yaml`);
  const subcharts = isChart ? await readMissingDependencies(files, folder, "") : [];
  let missing = await findRemotes(files, folder, settings, "");
  if (subcharts.length + missing.length === 0) return { files, async [Symbol.asyncDispose]() {} };
  // Most directories lack nothing, and loading these modules takes as long as rendering a chart.
  const { addCharts } = await import("../../shared/release/render/charts.ts");
  const { ChartIndexes } = await import("../../controllers/sources/charts/mod.ts");
  const { findOrigin } = await import("../../controllers/sources/dependencies/mod.ts");
  const { GitHubApps } = await import("../../controllers/sources/git/mod.ts");
  await using cleanup = new AsyncDisposableStack();
  const workDir = await Deno.makeTempDir({ prefix: "convoy-charts-" });
  const artifacts = new DiskArtifactStore(workDir);
  cleanup.defer(() => Deno.remove(workDir, { recursive: true }));
  const registries = await findRegistries();
  const { namespace = "", items, repositories, source } = registries ?? {};
  cleanup.defer(() => registries?.close?.());
  const sources = { namespace, registries: items ?? [], repositories: repositories ?? [] };
  const deps = {
    // The client is used only if a source matches.
    client: registries?.client as KubeClient,
    artifacts,
    workDir,
    indexes: new ChartIndexes(clock),
    githubApps: new GitHubApps(clock),
    events: { event() {} },
    allowFile: true,
  };

  // The controller resolves a range or a ref once for each content of the directory, so an unchanged one keeps them.
  const selected = new Map(source?.dependencies.map((entry) => [getDependencyKey(entry), entry.version]));
  let content: Promise<string> | undefined;
  async function findSelected(dependency: MissingDependency): Promise<string | undefined> {
    if (!source || dependency.content === undefined) return undefined;
    content ??= artifacts.putEntries(readEntries(files, folder, source.path))
      .then((digest) => artifacts.pathDigest(toRef(digest), source.path));
    return selected.get(getDependencyKey({ ...dependency, content: await content }));
  }

  async function download(dependency: MissingDependency): Promise<{ version?: string; artifact: ArtifactRef }> {
    // Without the list of sources, any host may have one.
    const isRestricted = items !== undefined && (!dependency.type || repositories !== undefined);
    const origin = findOrigin(dependency, sources, { ...deps, isRestricted });
    const version = await findSelected(dependency);
    using timeout = startTimeout(clock, origin.timeoutMs);
    const { signal } = timeout;
    let session;
    try {
      session = await origin.open([dependency], signal);
      const { digest, revision, ...fetched } = await session.fetch(dependency, { version }, signal);
      return { ...fetched, artifact: toRef(digest, revision) };
    } catch (error) {
      const cause = (error as Error).message;
      if (!subcharts.includes(dependency)) {
        const hint = registries ? "" : "\nTo use the credentials of your sources, pass --kubeconfig";
        throw new Error(`Cannot download the ${describeDependency(dependency)}: ${cause}${hint}`);
      }
      const hint = registries ? "Run" : "To use your HelmRegistries, pass --kubeconfig. Otherwise run";
      const subject = `dependency ${dependency.name} ${dependency.reference}`;
      throw new Error(`Cannot download the ${subject}: ${cause}\n${hint} "helm dependency build" first`);
    } finally {
      session?.close();
    }
  }

  const charts = [];
  const remotes = new Map<string, FetchedRemote>();
  for (const dependency of subcharts) {
    const { artifact, version = dependency.reference } = await download(dependency);
    charts.push({ path: `${folder}/charts/${dependency.name}-${version}.tgz`, artifact });
  }
  let mounted = files;
  while (missing.length > 0) {
    for (const dependency of missing) {
      remotes.set(getDependencyKey(dependency), { dependency, artifact: (await download(dependency)).artifact });
    }
    mounted = await mountRemotes(files, [...remotes.values()], artifacts);
    missing = (await findRemotes(mounted, folder, settings, "")).filter((d) => !remotes.has(getDependencyKey(d)));
  }
  const disposal = cleanup.move();
  return { files: addCharts(mounted, charts, artifacts), [Symbol.asyncDispose]: () => disposal.disposeAsync() };
}

/** Yields the files of a directory as they would be stored at `path` in a source. */
async function* readEntries(files: SourceFiles, folder: string, path: string): AsyncIterable<NewEntry> {
  for (const file of files.listFiles(folder)) {
    const executable = ((await stat(toDiskPath(file.path))).mode & 0o100) !== 0;
    yield { path: join(path, file.path.slice(folder.length + 1)), executable, data: await file.read() };
  }
}

function toRef(digest: string, revision = ""): ArtifactRef {
  return { digest, revision, lastUpdateTime: "" };
}
