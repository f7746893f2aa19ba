/**
 * The interface of the artifact store. An artifact is a file tree fetched from a source and stored by digest.
 * @module
 */

/** Identifies a fetched revision, as reported in a source's `status.artifact`. */
export interface ArtifactRef {
  /** `sha256:HEX` over the sorted list of (path, mode, content digest). */
  digest: string;
  /** The source revision, such as `main@sha1:COMMIT`. */
  revision: string;
  /** The download URL, for processes that do not share a disk with the source controller. */
  url?: string | undefined;
  lastUpdateTime: string;
}

/** A file of an artifact, with a relative, slash-separated path. Reading a symlink that escapes the root fails. */
export interface ArtifactFile {
  path: string;
  /** The path of the directory symlink through which the file is reached, if any. */
  linkedAt?: string;
  /** The size in bytes, if it is known without reading the file. */
  size?: number;
  /** Identifies the content, if it is known without reading the file. */
  digest?: string;
  read(): Promise<Uint8Array>;
}

/** A file or symlink to store. Directories are implied by the paths. */
export type NewEntry =
  | { path: string; executable: boolean; data: Uint8Array }
  | { path: string; link: string };

/** A stored artifact from which a new one takes all entries except those in `removed`. */
export interface BaseArtifact {
  digest: string;
  /** Includes the paths whose entries are replaced. */
  removed: string[];
}

/** Selects files by their path and digest, without reading their content. */
export type FileFilter = (path: string, digest: string | undefined) => boolean;

/** Looks up the files of an artifact. A trailing slash or `.` in the path of a directory is ignored. */
export interface ArtifactIndex {
  /**
   * Identifies the artifact's content. If a render lists the whole artifact, the read cache hashes this string instead
   * of every file. That is faster, but the two methods give different digests for the same files. So set it only if the
   * read cache's digests are never stored.
   */
  readonly identity?: string;
  file(path: string): ArtifactFile | undefined;
  isFolder(path: string): boolean;
  /** Lists the files under a directory in byte order. For a file path, returns only that file. */
  listFiles(path: string, filter?: FileFilter): ArtifactFile[];
}

/** Stores artifacts by digest. A partially written artifact is never visible. */
export interface ArtifactStore {
  /**
   * Advice for error messages, which tells the user how to fetch a missing submodule. It is set only if the store's
   * files do not come from a GitRepository, for example if they come from a local clone.
   */
  readonly submoduleFix?: string | undefined;
  has(digest: string): Promise<boolean>;
  /** Stores a stream of entries, which may arrive in any order, and returns the digest of the tree. */
  putEntries(entries: AsyncIterable<NewEntry>, base?: BaseArtifact): Promise<string>;
  /**
   * Stores the contents of an untrusted tar (plain, gzip or zstd) and returns their digest. `strip` is the number of
   * leading path components to remove. The archive is rejected if a symlink points outside the root.
   */
  putArchive(archive: ReadableStream<Uint8Array>, options?: { strip?: number }): Promise<string>;
  /**
   * Lists the files under `path` in byte order, with paths relative to the artifact root. Downloads the artifact from
   * `ref.url` if it is not stored locally. With `linked`, also lists the files that are reachable through directory
   * symlinks, under the symlink's path.
   */
  files(ref: ArtifactRef, path: string, options?: { linked?: boolean }): Promise<ArtifactFile[]>;
  /** Looks up files without listing all of them. Returns undefined if the artifact has directory symlinks. */
  index?(ref: ArtifactRef): Promise<ArtifactIndex | undefined>;
  /**
   * Returns the digest for which the version ranges and moving remotes of `path` are resolved once. It does not identify
   * the inputs of a render. `extraPaths` lists additional files and directories, relative to `path`.
   */
  pathDigest(ref: ArtifactRef, path: string, extraPaths?: readonly string[]): Promise<string>;
  /**
   * Lists the paths that were added, modified or removed, without reading a file. A file also counts under each path at
   * which a symlink shows it. Returns undefined if `before` is not stored locally. `after` is downloaded if necessary.
   */
  changedPaths(before: ArtifactRef, after: ArtifactRef): Promise<string[] | undefined>;
  /** Deletes all artifacts except those in `keep` and those stored recently. */
  prune(keep: ReadonlySet<string>): Promise<void>;
}
