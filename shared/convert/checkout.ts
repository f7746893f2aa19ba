/** Builds the folders of a repository without network access or keys. @module */
import { basename, join } from "../base/paths/mod.ts";
import type { JsonObject } from "../base/json/mod.ts";
import { tryDecodeText } from "../base/text/mod.ts";
import type { FileFilter } from "../render/artifact/mod.ts";
import {
  type EngineLimits,
  type Engines,
  findMissingTarget,
  type HelmJob,
  type HelmOutput,
  listSources,
  type ManifestFile,
  prepareRender,
  type RenderContext,
  RenderError,
  renderObjects,
  type RenderSettings,
  type SourceFiles,
  withoutIgnored,
} from "../render/pipeline/mod.ts";
import { removeCredentials } from "./credentials.ts";
import { type Omissions, toLocalKustomization } from "./local_kustomization.ts";
import type { InputObject } from "./objects.ts";

export interface BuiltFolder {
  /** The values of a file that is encrypted with SOPS stay encrypted. */
  objects: InputObject[];
  /** The remote resources and charts that were skipped. If there are any, the folder has further objects. */
  skipped: string[];
  /** The absolute paths of the files that were read. */
  files?: ReadonlySet<string>;
  /** Whether rendering was skipped, because no input of the build matches {@link FolderView.mentions}. */
  lacksMention?: boolean;
}

/** How the files of a build differ from those of the repository. */
export interface FolderView {
  /** The text of kustomizations that are added or changed, by path. */
  replaced?: ReadonlyMap<string, string>;
  /** Rules that hide files, as in `render.ignore`. */
  ignore?: readonly string[];
  /**
   * Skips the rendering if none of the build's input files matches this pattern. The result then has no objects. If a
   * manifest file cannot be decoded as text, it cannot be searched, so the folder is always rendered.
   */
  mentions?: RegExp;
}

const KUSTOMIZATION = /^(kustomization\.ya?ml|Kustomization)$/;
/** The names of the files that can define objects. */
export const MANIFEST = /\.(ya?ml|json|tpl)$/;
const SOPS_MARKER = "ENC[AES256_GCM,";

/** The files of a repository. Paths are relative to its root. */
export abstract class Checkout implements SourceFiles {
  /** The prefix of absolute paths. */
  abstract readonly root: string;
  /** The Git remotes, in the form of {@link normalizeGitUrl}. Empty if they are unknown. */
  abstract readonly remotes: readonly string[];
  /** The URL of the first remote, without credentials. */
  abstract readonly url: string | undefined;
  /** The branch of the working tree, if there is one and it is known. */
  abstract readonly branch: string | undefined;

  constructor(protected readonly getTools: () => { engines: Engines; limits?: EngineLimits }) {}

  abstract file(path: string): ManifestFile | undefined;
  abstract isFolder(path: string): boolean;
  abstract listFiles(path: string, hint?: FileFilter): ManifestFile[];
  /** Returns a path as the user would type it. */
  abstract describe(path: string): string;

  /**
   * Renders a folder as a Release with these settings would, before namespaces and common labels are set.
   * @throws RenderError
   */
  build(
    path: string,
    settings: RenderSettings,
    context: Partial<RenderContext> = {},
    view: FolderView = {},
  ): Promise<BuiltFolder> {
    return this.buildFrom(this.select(view), path, settings, context, view);
  }

  /** Runs a chart that is not among the files. @throws EngineError, EngineFailure */
  runChart(job: HelmJob): Promise<HelmOutput> {
    const { engines, limits } = this.getTools();
    return engines.helm(job, limits);
  }

  protected select({ ignore }: FolderView): SourceFiles {
    return withoutIgnored(this, ignore);
  }

  /** Reads nothing but `source`. */
  protected async buildFrom(
    source: SourceFiles,
    path: string,
    settings: RenderSettings,
    context: Partial<RenderContext>,
    view: FolderView,
  ): Promise<BuiltFolder> {
    const omissions: Omissions = { skipped: new Set(), missing: new Set() };
    while (true) {
      try {
        return await this.#build(source, path, settings, context, view, omissions);
      } catch (error) {
        // A patch may be for an object of a remote resource.
        const id = error instanceof RenderError && omissions.skipped.size > 0 && findMissingTarget(error.message);
        if (!id || omissions.missing.has(id)) throw error;
        omissions.missing.add(id);
      }
    }
  }

  async #build(
    source: SourceFiles,
    path: string,
    settings: RenderSettings,
    context: Partial<RenderContext>,
    { replaced, mentions }: FolderView,
    omissions: Omissions,
  ): Promise<BuiltFolder> {
    const read = new Set<string>();
    let isSearchable = true;
    const readOffline = (file: ManifestFile): ManifestFile => ({
      ...file,
      read: async () => {
        read.add(join(this.root, file.path));
        const data = await file.read();
        const text = tryDecodeText(data);
        if (text === undefined && MANIFEST.test(file.path)) isSearchable = false;
        if (text?.includes(SOPS_MARKER)) {
          // Without the marker, the pipeline reads the file as it is.
          return new TextEncoder().encode(text.replaceAll(SOPS_MARKER, "ENC["));
        }
        const local = text && KUSTOMIZATION.test(basename(file.path)) &&
          await toLocalKustomization(source, file.path, text, omissions);
        return local ? new TextEncoder().encode(local) : data;
      },
    });
    const files: SourceFiles = {
      file: (path) => {
        const text = replaced?.get(path);
        const file = text ? { path, read: () => Promise.resolve(new TextEncoder().encode(text)) } : source.file(path);
        return file && readOffline(file);
      },
      isFolder: (path) => source.isFolder(path),
      listFiles: (path, hint) => source.listFiles(path, hint).map(readOffline),
    };
    const { decryption: _, ...offline } = settings;
    const job = await prepareRender(files, path, offline, { releaseName: "release", ...context });
    const skipped = [...omissions.skipped];
    if (mentions && isSearchable && !listSources(job).some((text) => mentions.test(text))) {
      return { objects: [], skipped, files: read, lacksMention: true };
    }
    const { objects, hooks } = await renderObjects(job, this.getTools());
    return {
      objects: [...objects, ...hooks].map(({ object, file, line }) => ({
        object: object as unknown as JsonObject,
        location: job.type === "Manifests" && line > 0 ? `${this.describe(file)}:${line}` : this.describe(path),
      })),
      skipped,
      files: read,
    };
  }
}

/** Whether a build has succeeded, is complete and has no objects. */
export function isEmptyBuild(result: BuiltFolder | RenderError): boolean {
  return !(result instanceof RenderError) && result.objects.length + result.skipped.length === 0;
}

export function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(folder.endsWith("/") ? folder : `${folder}/`);
}

/** Returns `host/path`, which is the same for the HTTPS and SSH URLs of a repository. */
export function normalizeGitUrl(url: string): string {
  return removeCredentials(url).toLowerCase().replace(/^[a-z+]+:\/\//, "").replace(/^[^/]*@/, "")
    .replace(/:(\d+\/)?/, "/").replace(/(\.git)?\/*$/, "");
}
