/** Builds the folders of a fetched commit within a render's limits, and reuses the builds of other commits. @module */
import { type ConvertSettings, hasEntryValue } from "../../api/mod.ts";
import { unlessRejected } from "../../base/errors/mod.ts";
import { canonicalJson, stringifyJson } from "../../base/json/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import { deepFreeze } from "../../kube/client/mod.ts";
import { type FileFilter, isUnsafeEntry } from "../../render/artifact/mod.ts";
import {
  cleanPath,
  createFileError,
  EngineFailure,
  type Engines,
  type HelmJob,
  type HelmOutput,
  type ManifestFile,
  ReadMemo,
  type RenderContext,
  RenderError,
  type RenderSettings,
  type SourceFiles,
} from "../../render/pipeline/mod.ts";
import { type BuiltFolder, Checkout, type FolderView, normalizeGitUrl } from "../checkout.ts";
import { ConversionError } from "../fields.ts";

/** The limits of one conversion. Each build also has those of a render. */
const MAX_BUILDS = 20_000;
const MAX_BUILT_BYTES = 256 * 2 ** 20;
const MAX_TIME_MS = 600_000;

interface Build {
  result: BuiltFolder | RenderError;
  bytes: number;
}

/** A caller only receives what it could build from its own files, so all roots of the process share it. */
const builds = new ReadMemo<Build>(64 * 2 ** 20, ({ bytes }) => bytes);

export class ArtifactCheckout extends Checkout {
  readonly remotes: readonly string[];
  readonly url = undefined;
  readonly branch = undefined;
  /**
   * Every folder that this checkout has built, with its objects. A failed build is listed without objects. A folder
   * that was skipped because of {@link FolderView.mentions} is not listed.
   */
  readonly builds: { path: string; settings: RenderSettings; objects: BuiltFolder["objects"] }[] = [];
  /** The absolute paths of the files that the builds have read, and of the folders whose build has failed. */
  readonly reached = new Set<string>();
  #budget: { deadline: number; builds: number; bytes: number };

  constructor(
    private readonly files: SourceFiles,
    private readonly convert: Pick<ConvertSettings, "urls" | "computed">,
    private readonly engines: Engines,
    private readonly clock: Clock,
    readonly root: string = "/",
  ) {
    super(() => ({ engines }));
    this.remotes = convert.urls.map(normalizeGitUrl);
    this.#budget = { deadline: clock.monotonic() + MAX_TIME_MS, builds: 0, bytes: 0 };
  }

  /** Returns a checkout of a subfolder, with the same limits. */
  open(folder: string): ArtifactCheckout {
    if (folder === "") return this;
    const toOuter = (path: string): string => cleanPath(`${folder}/${cleanPath(path)}`);
    const toInner = (file: ManifestFile): ManifestFile => ({ ...file, path: file.path.slice(folder.length + 1) });
    const files: SourceFiles = {
      file: (path) => [this.file(toOuter(path)) ?? []].flat().map(toInner)[0],
      isFolder: (path) => this.isFolder(toOuter(path)),
      listFiles: (path) => this.listFiles(toOuter(path)).map(toInner),
    };
    const inner = new ArtifactCheckout(files, { urls: [] }, this.engines, this.clock, `/${folder}`);
    inner.#budget = this.#budget;
    return Object.assign(inner, { builds: this.builds, reached: this.reached });
  }

  file(path: string): ManifestFile | undefined {
    return this.files.file(cleanPath(path));
  }

  isFolder(path: string): boolean {
    return this.files.isFolder(path);
  }

  listFiles(path: string, hint?: FileFilter): ManifestFile[] {
    return this.files.listFiles(path, hint);
  }

  describe(path: string): string {
    return cleanPath(`${this.root}/${path}`) || ".";
  }

  /** The result is shared and frozen. @throws RenderError, or ConversionError beyond the limits */
  override async build(
    path: string,
    settings: RenderSettings,
    context: Partial<RenderContext> = {},
    view: FolderView = {},
  ): Promise<BuiltFolder> {
    await this.#countBuild();
    // `computed` lists the values that templates derive from a Secret's values (see computed_values.ts). Convoy
    // verifies the list by building the folder again, so a changed list must miss the cache. A cached build would
    // repeat a chart's random output, which would then pass as a derived value.
    const computed = this.convert.computed?.length && hasEntryValue(settings) ? this.convert.computed : null;
    const key = sha256(
      canonicalJson([
        this.root,
        path,
        settings,
        context,
        [...view.replaced ?? []],
        view.mentions?.source ?? "",
        computed,
      ]),
    );
    const { result, bytes } = await builds.get(key, this.select(view), async (files) => {
      try {
        const built = await this.buildFrom(files, path, settings, context, view);
        return { result: { ...built, objects: deepFreeze(built.objects) }, bytes: stringifyJson(built.objects).length };
      } catch (cause) {
        // Turn an unsafe symlink into a render error of this folder, so that the other applications are still
        // converted.
        const error = isUnsafeEntry(cause) ? createFileError("", cause.message) : cause;
        // An engine that exceeded a limit may succeed when the process is less busy.
        if (!(error instanceof RenderError) || error.cause instanceof EngineFailure) throw error;
        return { result: error, bytes: error.message.length };
      }
    });
    this.#budget.bytes += bytes;
    const { objects = [], lacksMention = false } = result instanceof RenderError ? {} : result;
    if (!lacksMention) this.builds.push({ path, settings, objects });
    const paths = result instanceof RenderError ? [`/${cleanPath(`${this.root}/${path}`)}`] : result.files ?? [];
    for (const one of paths) this.reached.add(one);
    if (result instanceof RenderError) throw result;
    return result;
  }

  /**
   * Returns the files that a build of the folder reads, up to its first error. To skip the rendering itself, it passes
   * a `mentions` pattern that never matches. The folder is still rendered if a manifest file cannot be decoded as text.
   */
  async listInputs(path: string): Promise<ManifestFile[]> {
    const found: ManifestFile[] = [];
    const record = (files: ManifestFile[]): ManifestFile[] => (files.forEach((file) => found.push(file)), files);
    const files: SourceFiles = {
      file: (path) => record([this.file(path) ?? []].flat())[0],
      isFolder: (path) => this.isFolder(path),
      listFiles: (path) => record(this.listFiles(path)),
    };
    await this.clock.awaitTimeSlice?.();
    await unlessRejected(RenderError, this.buildFrom(files, path, { type: "Auto" }, {}, { mentions: /(?!)/ }));
    return found;
  }

  override async runChart(job: HelmJob): Promise<HelmOutput> {
    await this.#countBuild();
    return await super.runChart(job);
  }

  async #countBuild(): Promise<void> {
    await this.clock.awaitTimeSlice?.();
    if (
      ++this.#budget.builds > MAX_BUILDS || this.#budget.bytes > MAX_BUILT_BYTES ||
      this.clock.monotonic() > this.#budget.deadline
    ) {
      const limits = `${MAX_BUILDS} builds, ${MAX_BUILT_BYTES / 2 ** 20} MiB or ${MAX_TIME_MS / 60_000} minutes`;
      throw new ConversionError(`the conversion has exceeded ${limits}: divide the repository among several roots`);
    }
  }
}
