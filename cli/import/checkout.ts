/** Builds the folders of a local repository without network access or keys. @module */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, fromDiskPath, join, relative, toDiskPath } from "../../shared/base/paths/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { tryDecodeText } from "../../shared/base/text/mod.ts";
import {
  type Engines,
  type ManifestFile,
  prepareRender,
  type RenderContext,
  RenderError,
  renderObjects,
  type RenderSettings,
  type SourceFiles,
} from "../../shared/render/pipeline/mod.ts";
import { DiskFiles } from "../local/disk_files.ts";
import { removeCredentials } from "./credentials.ts";
import { type Omissions, toLocalKustomization } from "./local_kustomization.ts";
import { findMissingTarget } from "../../shared/render/pipeline/engine/mod.ts";

/** An object of another tool. */
export interface InputObject {
  object: JsonObject;
  /** The file and line, the folder that was built, or "cluster". */
  location: string;
  /** The absolute path of the file, if the object was read from one without a build. */
  file?: string;
}

export interface BuiltFolder {
  /** The values of a file that is encrypted with SOPS stay encrypted. */
  objects: InputObject[];
  /** The remote resources and charts that were skipped. If there are any, the folder has further objects. */
  skipped: string[];
  /** The absolute paths of the files that were read. */
  files?: ReadonlySet<string>;
}

/** How the files of a build differ from those on disk. */
interface FolderView {
  /** The text of kustomizations that are added or changed, by path. */
  replaced?: ReadonlyMap<string, string>;
  /** Selects among the files of a folder without a kustomization. */
  isIncluded?(path: string): boolean;
}

const KUSTOMIZATION = /^(kustomization\.ya?ml|Kustomization)$/;
const SOPS_MARKER = "ENC[AES256_GCM,";

/** A directory on disk that is taken to be the root of a repository. Paths are relative to it. */
export class Checkout implements SourceFiles {
  readonly #disk = new DiskFiles();
  /** The Git remotes, in the form of {@link normalizeGitUrl}. Empty if they are unknown. */
  readonly remotes: readonly string[];
  /** The URL of the first remote, without credentials. */
  readonly url: string | undefined;

  /** @param edits the text to use instead of a file's, by its absolute path */
  constructor(
    readonly root: string,
    private readonly engines: () => Engines,
    private readonly edits: ReadonlyMap<string, string> = new Map(),
  ) {
    const config = this.file(".git/config") ? readFileSync(join(root, ".git/config"), "utf8") : "";
    const urls = config.split(/^\s*\[/m).filter((section) => section.startsWith("remote "))
      .flatMap((section) => /^\s*url\s*=\s*(\S+)/m.exec(section)?.[1] ?? []);
    this.remotes = urls.map(normalizeGitUrl);
    this.url = urls.filter((url) => url.includes(":")).map(removeCredentials)[0];
  }

  /** Returns the closest directory above or at `folder` that has `.git`, or else `folder`. */
  static findRoot(folder: string): string {
    for (let at = folder;; at = dirname(at)) {
      if (existsSync(join(at, ".git"))) return at;
      if (at === dirname(at)) return folder;
    }
  }

  /** The branch of the working tree, if it is known. */
  get branch(): string | undefined {
    const head = this.file(".git/HEAD") ? readFileSync(join(this.root, ".git/HEAD"), "utf8") : "";
    const name = /^ref: refs\/heads\/(\S+)/.exec(head)?.[1];
    if (name !== ".invalid") return name;
    // The reftable format leaves this placeholder in the file, and stores the branch in binary tables.
    const args = ["--git-dir=.git", "branch", "--show-current"];
    return spawnSync("git", args, { cwd: this.root, encoding: "utf8" }).stdout?.trim() || undefined;
  }

  withEdits(edits: ReadonlyMap<string, string>): Checkout {
    return new Checkout(this.root, this.engines, edits);
  }

  file(path: string): ManifestFile | undefined {
    const file = this.#disk.file(this.#toDisk(path));
    return file && this.#edit({ ...file, path });
  }

  isFolder(path: string): boolean {
    return this.#disk.isFolder(this.#toDisk(path));
  }

  listFiles(path: string): ManifestFile[] {
    return this.#disk.listFiles(this.#toDisk(path)).map((f) =>
      this.#edit({ ...f, path: relative(this.root, toDiskPath(f.path)) })
    );
  }

  /** Returns a path as the user would type it. */
  describe(path: string): string {
    return describePath(join(this.root, path));
  }

  /**
   * Renders a folder as a Release with these settings would, before namespaces and common labels are set.
   * @throws RenderError
   */
  async build(
    path: string,
    settings: RenderSettings,
    context: Partial<RenderContext> = {},
    view: FolderView = {},
  ): Promise<BuiltFolder> {
    const omissions: Omissions = { skipped: new Set(), missing: new Set() };
    while (true) {
      try {
        return await this.#build(path, settings, context, view, omissions);
      } catch (error) {
        // A patch may be for an object of a remote resource.
        const id = error instanceof RenderError && omissions.skipped.size > 0 && findMissingTarget(error.message);
        if (!id || omissions.missing.has(id)) throw error;
        omissions.missing.add(id);
      }
    }
  }

  async #build(
    path: string,
    settings: RenderSettings,
    context: Partial<RenderContext>,
    { replaced, isIncluded = () => true }: FolderView,
    omissions: Omissions,
  ): Promise<BuiltFolder> {
    const read = new Set<string>();
    const readOffline = (file: ManifestFile): ManifestFile => ({
      ...file,
      read: async () => {
        read.add(join(this.root, file.path));
        const data = await file.read();
        const text = tryDecodeText(data);
        if (text?.includes(SOPS_MARKER)) {
          // Without the marker, the pipeline reads the file as it is.
          return new TextEncoder().encode(text.replaceAll(SOPS_MARKER, "ENC["));
        }
        const local = text && KUSTOMIZATION.test(basename(file.path)) &&
          await toLocalKustomization(this, file.path, text, omissions);
        return local ? new TextEncoder().encode(local) : data;
      },
    });
    const files: SourceFiles = {
      file: (path) => {
        const text = replaced?.get(path);
        const file = text ? { path, read: () => Promise.resolve(new TextEncoder().encode(text)) } : this.file(path);
        return file && readOffline(file);
      },
      isFolder: (path) => this.isFolder(path),
      listFiles: (path) => this.listFiles(path).filter((file) => isIncluded(file.path)).map(readOffline),
    };
    const { decryption: _, ...offline } = settings;
    const job = await prepareRender(files, path, offline, { releaseName: "release", ...context });
    const { objects, hooks } = await renderObjects(job, { engines: this.engines(), limits: { timeoutMs: 120_000 } });
    return {
      objects: [...objects, ...hooks].map(({ object, file, line }) => ({
        object: object as unknown as JsonObject,
        location: job.type === "Manifests" && line > 0 ? `${this.describe(file)}:${line}` : this.describe(path),
      })),
      skipped: [...omissions.skipped],
      files: read,
    };
  }

  #edit(file: ManifestFile): ManifestFile {
    const text = this.edits.get(join(this.root, file.path));
    return text ? { path: file.path, read: () => Promise.resolve(new TextEncoder().encode(text)) } : file;
  }

  #toDisk(path: string): string {
    return fromDiskPath(join(this.root, path));
  }
}

/** Whether a build has succeeded, is complete and has no objects. */
export function isEmptyBuild(result: BuiltFolder | RenderError): boolean {
  return !(result instanceof RenderError) && result.objects.length + result.skipped.length === 0;
}

export function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(folder.endsWith("/") ? folder : `${folder}/`);
}

/** Returns a path relative to the working directory if it is inside it. */
export function describePath(absolute: string): string {
  const path = relative(Deno.cwd(), absolute) || ".";
  return path.startsWith("..") ? absolute : path;
}

/** Returns `host/path`, which is the same for the HTTPS and SSH URLs of a repository. */
export function normalizeGitUrl(url: string): string {
  return removeCredentials(url).toLowerCase().replace(/^[a-z+]+:\/\//, "").replace(/^[^/]*@/, "")
    .replace(/:(\d+\/)?/, "/").replace(/(\.git)?\/*$/, "");
}
