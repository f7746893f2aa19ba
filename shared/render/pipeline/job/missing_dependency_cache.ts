/** Caches what must be fetched for a path of an artifact, so that unchanged files are read only once. @module */
import { canonicalJson } from "../../../base/json/mod.ts";
import { type ArtifactRef, sha256 } from "../../artifact/mod.ts";
import { RenderError } from "../common/error.ts";
import type { InputStore } from "./input_digest.ts";
import { getDependencyKey, type MissingDependency, readMissingDependencies } from "../helm/missing_dependencies.ts";
import { withoutIgnored } from "../files/ignored_files.ts";
import { ReadCache } from "../files/read_cache.ts";
import { findRemotes, getRemoteSettings, type RemoteSettings } from "./remote_finder.ts";
import { type FetchedRemote, getMountPath, mountRemotes } from "../kustomize/remote_mounts.ts";
import { cleanPath, type SourceFiles } from "../files/source_files.ts";

type Dependencies = readonly MissingDependency[];

export class MissingDependencyCache {
  readonly #cache: ReadCache<Dependencies | RenderError>;

  constructor(private readonly artifacts: InputStore) {
    this.#cache = new ReadCache(artifacts);
  }

  /**
   * Returns the missing dependencies of the chart at `path`, or an empty list if there is no chart.
   * @throws RenderError if the chart is invalid, or ArtifactError if the artifact cannot be read
   */
  async get(artifact: ArtifactRef, path: string): Promise<Dependencies> {
    const folder = cleanPath(path);
    const found = await this.#read(
      artifact,
      [folder],
      async (files) =>
        files.file(cleanPath(`${folder}/Chart.yaml`)) ? await readMissingDependencies(files, folder, "") : [],
    );
    return await this.#withContent(found, artifact, path);
  }

  /**
   * Returns the remotes of the kustomizations at `path`, including those inside the remotes that are fetched.
   * @param findFetched returns the artifact of a remote, or undefined if it is not available yet
   * @throws ArtifactError if an artifact cannot be read
   */
  async getRemotes(
    artifact: ArtifactRef,
    path: string,
    render: RemoteSettings,
    findFetched: (dependency: MissingDependency) => Promise<ArtifactRef | undefined> | ArtifactRef | undefined,
  ): Promise<Dependencies> {
    const settings = getRemoteSettings(render);
    const fetched: FetchedRemote[] = [];
    const seen = new Set<string>();
    while (true) {
      const mounts = fetched.map((remote) => [getMountPath(remote.dependency), remote.artifact.digest]);
      const found = await this.#read(
        artifact,
        [path, settings, mounts],
        async (files) => {
          const mounted = await mountRemotes(withoutIgnored(files, settings.ignore), fetched, this.artifacts);
          return await findRemotes(mounted, path, settings, "");
        },
      );
      const remotes = await this.#withContent(found, artifact, path, settings.kustomize?.components);
      for (const dependency of remotes.filter((remote) => !seen.has(getDependencyKey(remote)))) {
        seen.add(getDependencyKey(dependency));
        const remote = await findFetched(dependency);
        if (remote) fetched.push({ dependency, artifact: remote });
      }
      if (fetched.length === mounts.length) return remotes;
    }
  }

  async #read(
    artifact: ArtifactRef,
    key: unknown[],
    read: (files: SourceFiles) => Promise<Dependencies>,
  ): Promise<Dependencies> {
    const { value } = await this.#cache.get(
      artifact,
      sha256(canonicalJson(key)),
      (files) =>
        read(files).catch((error) => {
          if (error instanceof RenderError) return error;
          throw error;
        }),
    );
    if (value instanceof RenderError) throw value;
    return value;
  }

  /** Adds the path digest to the references that can move. */
  async #withContent(
    dependencies: Dependencies,
    artifact: ArtifactRef,
    path: string,
    components?: readonly string[],
  ): Promise<Dependencies> {
    if (dependencies.every(({ content }) => content === undefined)) return dependencies;
    const content = await this.artifacts.pathDigest(artifact, path, components);
    return dependencies.map((dependency) => dependency.content === undefined ? dependency : { ...dependency, content });
  }
}
