/**
 * Predicts which Git files a Release or ReleaseSet will read, from its manifest and without applying it. That object is
 * called the child, and the Release that applies it the parent. Only files on the parent's branch are predicted.
 * @module
 */
import { posix } from "node:path";
import {
  followsSameRef,
  getValuesUse,
  type GitRepository,
  gitRepositorySpec,
  GROUP,
  type Release,
  type ReleaseSet,
  releaseSetSpec,
  releaseSpec,
  sourceObjectKey,
} from "../../../shared/api/mod.ts";
import { unlessRejected } from "../../../shared/base/errors/mod.ts";
import { canonicalJson, equalJson, isObject } from "../../../shared/base/json/mod.ts";
import { getField, getString } from "../../../shared/base/json_fields/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { isChildId, listNamedPaths, toFixedPath } from "../../../shared/relations/mod.ts";
import { Blocked, getTarget } from "../../../shared/release/common/mod.ts";
import { RenderInputLoader } from "../../../shared/release/render/render_inputs.ts";
import { loadSource } from "../../../shared/release/render/render_release.ts";
import { HubChanges, type HubView, resolveSet, viewHub } from "../../../shared/releaseset/resolve/mod.ts";
import type { ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import { recordSourceReads, recordValuesReads, selectFileSettings } from "../../../shared/render/pipeline/mod.ts";
import { parseEntryId } from "../../../shared/status/inventory/mod.ts";
import type { ReconcileContext } from "../context.ts";
import { indexManifests, type Manifests } from "../status/manifest_differences.ts";

/** The maximum number of nesting levels to render when Releases apply further Releases. */
const MAX_DEPTH = 5;

/**
 * Describes what a child Release or ReleaseSet reads.
 * - `releases` has the Release itself, or the Releases that the ReleaseSet generates. Each key is made of the settings
 *   that select the Release's files.
 * - `paths` has the other paths, such as the files that define a ReleaseSet's list of applications.
 */
interface Expansion {
  releases: Map<string, Release>;
  paths: string[];
}

/**
 * Predicts the files that the Releases and ReleaseSets among a parent's rendered manifests read at one commit. The
 * manifests can be malformed, because the API server has not validated them.
 */
export class ReadPredictor {
  readonly #hub = new HubChanges();
  readonly #view: HubView;
  /** The nested parent Releases that were already rendered for the current child. Each is rendered only once. */
  readonly #parents = new Set<string>();

  /**
   * @param use the parent Release. If `repository` holds the parent's Helm values, pass a copy of the parent that has
   * `repository` as its source
   */
  constructor(
    private readonly ctx: ReconcileContext,
    private readonly use: Release,
    private readonly repository: GitRepository,
    manifests: Manifests,
  ) {
    this.#addObjects(manifests);
    const repositories = { get: (key: string): GitRepository | undefined => this.#findRepository(key) };
    this.#view = this.#hub.applyToView(viewHub({ ...ctx, repositories }));
  }

  /**
   * Returns the paths that a child starts to read with its new `manifest`. `previous` has the child's manifests that
   * may be live. If a Release has the same source and file settings in `manifest` and in all of those, its paths are
   * not new.
   * @throws ArtifactError
   */
  async listNewReads(id: string, manifest: Unstructured, previous: (Unstructured | undefined)[]): Promise<string[]> {
    if (previous.every((one) => one && equalJson(one, manifest))) return [];
    const known = await Promise.all(previous.map((one) => one && this.#expand(id, one)));
    const { releases, paths } = await this.#expand(id, manifest);
    const found = paths.filter((path) => !known.every((one) => one?.paths.includes(path)));
    this.#parents.clear();
    for (const [key, release] of releases) {
      if (!known.every((one) => one?.releases.has(key))) found.push(...await this.#listReads(release, 0));
    }
    return found;
  }

  #addObjects(manifests: Manifests): void {
    for (const [id, object] of manifests) {
      const { group, kind, namespace, name } = parseEntryId(id);
      if (group !== GROUP && group !== "") continue;
      const after = { spec: {}, ...object, metadata: { ...object.metadata, namespace } };
      this.#hub.add({ kind, key: `${namespace}/${name}`, before: undefined, after });
    }
  }

  /**
   * Returns the GitRepository that provides the files for a child's source, whose key is `key`. This is normally the
   * parent's GitRepository, even if `key` is unknown. Returns undefined if the child and the parent follow different
   * branches.
   */
  #findRepository(key: string): GitRepository | undefined {
    const { repository } = this;
    const live = this.ctx.repositories.get(key);
    const spec = gitRepositorySpec.safeParse(this.#hub.get("GitRepository", key)?.after?.["spec"]).data;
    const found = live ?? (spec && { spec });
    if (found && !followsSameRef(found, repository)) return undefined;
    const isPartial = Boolean(repository.spec.include || repository.spec.exclude);
    const isNeighbor = live?.metadata.namespace === repository.metadata.namespace;
    return isPartial && isNeighbor && live?.status?.artifact ? live : repository;
  }

  async #expand(id: string, { spec, metadata: own }: Unstructured): Promise<Expansion> {
    const { kind, namespace } = parseEntryId(id);
    const metadata = { ...own, namespace };
    const { specs, paths } = kind === "Release"
      ? { specs: [spec], paths: [] }
      : await this.#resolve({ metadata, spec } as ReleaseSet);
    const releases = new Map<string, Release>();
    for (const one of specs.filter(isObject)) {
      if (one.observeOnly || one.desiredState === "Retired") continue;
      const source = releaseSpec.shape.source.safeParse(one.source).data;
      const render = releaseSpec.shape.render.safeParse(one.render).data ?? { type: "Auto" };
      if (!source) continue;
      const settings = one.hub ? render : [selectFileSettings(render), render.helm?.valuesRepository];
      const cluster = isObject(one.cluster) ? one.cluster : {};
      const release = { metadata, spec: { cluster, source, render, hub: one.hub } } as Release;
      releases.set(canonicalJson([source.namespace, source.git, settings]), release);
    }
    return { releases, paths };
  }

  /**
   * Returns the specs of a ReleaseSet's Releases, and the files that define its list of applications (`spec.items`). If
   * the ReleaseSet cannot be fully resolved, it falls back on its template and the paths in its spec.
   */
  async #resolve({ metadata, spec: written }: ReleaseSet): Promise<{ specs: unknown[]; paths: string[] }> {
    const template = getField(written, "template", "spec");
    if (getField(template, "observeOnly") || getField(written, "items", "pullRequests")) {
      return { specs: [], paths: [] };
    }
    const spec = releaseSetSpec.safeParse(written).data;
    // Ignore a TypeError, because a Cluster, Grant or ConfigMap in the Render can be malformed too.
    const result = spec &&
      await unlessRejected(
        TypeError,
        resolveSet(this.#view, { metadata, spec } as ReleaseSet, { signal: this.ctx.signal }),
      );
    const { desired = "", listing } = result && "desired" in result ? result : {};
    const contents = typeof desired === "string" ? [undefined] : desired.map(({ content }) => content);
    const specs = contents.flatMap((content) => content && "spec" in content ? [content.spec] : []);
    const files = listing?.items?.flatMap(({ value, from }) => spec!.items!.git && value["file"] ? from : []) ?? [];
    if (specs.length === contents.length) return { specs, paths: files };
    const { directories = [], files: patterns = [] } = spec?.items?.git ?? {};
    const items = [...directories, ...patterns].map(toFixedPath);
    const path = toFixedPath(getString(template, "source", "git", "path") ?? ".");
    // If the template's path starts with a `${{ }}` expression, `path` is ".", which means the whole repository. In
    // that case, prefer the patterns in `spec.items.git`, such as `apps/*`, if there are any.
    const isNamed = getField(template, "source", "git") !== undefined && (path !== "." || items.length === 0);
    return { specs: [...specs, template], paths: [...items, ...isNamed ? [path] : []] };
  }

  async #listReads(release: Release, depth: number): Promise<string[]> {
    const { artifacts, release: { metadata: { namespace: tenant } } } = this.ctx;
    const { source: { git }, render, hub } = release.spec;
    const [own, values] = [git && release, getValuesUse(release)]
      .map((use) => use && this.#findRepository(sourceObjectKey(use))?.status?.artifact);
    const paths = values ? [...(await recordValuesReads(artifacts, values, render.helm, tenant)).reached] : [];
    if (!git || !own || git.path.includes("${{")) return paths;
    // Assume that a Release that converts an Argo CD or Flux repository reads all of it, because its files are known
    // only after running the conversion.
    if (render.convert) return ["."];
    const { reached } = await recordSourceReads(artifacts, own, git.path, render, tenant);
    paths.push(...listNamedPaths(release.spec), ...reached.map((path) => posix.join(".", path)));
    const key = canonicalJson([git.path, render]);
    if (!hub || depth >= MAX_DEPTH || this.#parents.has(key)) return paths;
    this.#parents.add(key);
    const manifests = indexManifests(release, await this.#render(release, own), new Set());
    this.#addObjects(manifests);
    for (const [id, manifest] of manifests.entries().filter(([id]) => isChildId(id))) {
      const expansion = await this.#expand(id, manifest);
      paths.push(...expansion.paths);
      for (const child of expansion.releases.values()) paths.push(...await this.#listReads(child, depth + 1));
    }
    return paths;
  }

  /**
   * Renders a child that applies further Releases, and returns no objects if that fails. It uses the namespace and
   * permissions of the Release being reconciled. Those in the child's manifest cannot be trusted, because the API
   * server's admission has not checked that manifest yet.
   */
  async #render({ metadata: { name }, spec: child }: Release, artifact: ArtifactRef): Promise<readonly Unstructured[]> {
    const { ctx, use: { metadata, spec: { source } } } = this;
    const { path } = child.source.git!;
    const spec = { ...ctx.release.spec, source: { ...source, git: { ...source.git!, path } }, render: child.render };
    // The renderer caches one result for each UID, so give each nested parent a UID of its own.
    const uid = `${metadata.uid} ${sha256(canonicalJson([name, spec]))}`;
    const release = { ...ctx.release, metadata: { namespace: metadata.namespace!, name, uid }, spec, status: {} };
    const target = (): ReturnType<typeof getTarget> => getTarget(ctx);
    const render = async (): Promise<readonly Unstructured[]> => {
      const values = getValuesUse(release) && { values: artifact };
      const loaded = await loadSource({ ...ctx, release }, { artifact, path, ...values });
      // Use a new loader, because `ctx.renderer.loader` would start watches for the values that this child reads.
      const inputs = await new RenderInputLoader(ctx.client, ctx.clock).read(release, target, {});
      if (loaded instanceof Blocked || inputs instanceof Blocked) return [];
      const rendered = await ctx.renderer.render(release, loaded, { inputs, target, signal: ctx.signal });
      return rendered instanceof Blocked ? [] : rendered.objects;
    };
    return await render().catch(() => (ctx.signal.throwIfAborted(), []));
  }
}
