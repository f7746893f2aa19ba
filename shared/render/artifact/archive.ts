/** Packs and unpacks tar archives. Incoming archives are treated as untrusted. @module */
import { createTarDecoder, createTarPacker, type TarHeader } from "modern-tar";
import { Buffer } from "node:buffer";
import { posix } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { ArtifactError } from "./error.ts";
import { type ArtifactLimits, SizeBudget } from "./limits.ts";
import { checkPath, sha256, type TreeEntry } from "./tree.ts";
import { isZstd, unpackZstd } from "./zstd.ts";

/** Receives the content of each file and resolves once it is stored. */
export type Sink = (hash: string, data: Uint8Array) => Promise<void>;

interface UnpackOptions {
  limits: ArtifactLimits;
  /**
   * With `inside`, the archive is rejected if a symlink points outside the root. With `any`, only reading that symlink
   * fails. Convoy's processes use `any` among themselves, because they verify the digest.
   * @default "inside"
   */
  links?: "inside" | "any";
  /** The number of leading path components to remove. Entries with no remaining path are skipped. @default 0 */
  strip?: number;
}

/**
 * Unpacks a plain, gzip or zstd tar into tree entries and passes file contents to `sink`. Symlinks are recorded but
 * never followed.
 * @throws ArtifactError if an entry is outside the root, duplicated, nested under a symlink or too large
 */
export async function unpackTar(
  archive: ReadableStream<Uint8Array>,
  sink: Sink,
  options: UnpackOptions,
): Promise<TreeEntry[]> {
  const entries = new Map<string, TreeEntry>();
  const budget = new SizeBudget(options.limits);
  try {
    const plain = ReadableStream.from(decompress(archive)).pipeThrough(limitSize(options.limits));
    const tar = plain.pipeThrough(createTarDecoder({ strict: true }));
    for await (const { header, body } of tar) {
      const isRoot = header.type === "directory" && /^[./]*$/.test(header.name) && !header.name.includes("..");
      if (!isRoot) checkPath(cleanName(header.name));
      const path = toTreePath(header.name, options);
      if (path === "" || path === ".") {
        await body.cancel();
        continue;
      }
      checkPathConflicts(path, entries);
      if (header.type === "directory") {
        budget.add(path, 0);
        await body.cancel();
      } else entries.set(path, await unpackEntry(path, header, body, entries, budget, sink, options));
    }
  } catch (error) {
    if (error instanceof ArtifactError) throw error;
    throw new ArtifactError(
      "Corrupt",
      "Cannot unpack the archive: it is truncated or is not a tar, tar.gz or tar.zst file",
      { cause: error },
    );
  }
  return [...entries.values()];
}

/**
 * Limits the decompressed size, including tar headers and padding. Also appends the two end-of-archive blocks, because
 * some tools omit them and Helm and Flux accept such archives.
 */
function limitSize({ totalBytes, entries }: ArtifactLimits): TransformStream<Uint8Array, Uint8Array> {
  const maxBytes = totalBytes + entries * 4096;
  let bytes = 0;
  return new TransformStream({
    transform(part, controller) {
      bytes += part.length;
      if (bytes > maxBytes) {
        throw new ArtifactError(
          "TooLarge",
          `Cannot unpack the archive: its uncompressed content exceeds the limit of ${totalBytes / 2 ** 20} MiB. ` +
            "Publish an archive with fewer or smaller files",
        );
      }
      controller.enqueue(part);
    },
    flush(controller) {
      if (bytes > 0 && bytes % 512 === 0) controller.enqueue(new Uint8Array(1024));
    },
  });
}

/** Removes `.` and empty components from an entry name. An absolute name stays absolute. */
function cleanName(name: string): string {
  const parts = name.split("/").filter((part, i) => part !== "." && (part !== "" || i === 0));
  return parts.join("/");
}

function toTreePath(name: string, { strip = 0 }: UnpackOptions): string {
  return cleanName(name).split("/").slice(strip).join("/");
}

/** Detects the compression format from the magic bytes and decompresses. Multiple gzip members are concatenated. */
async function* decompress(archive: ReadableStream<Uint8Array>): AsyncGenerator<Uint8Array> {
  const parts = archive[Symbol.asyncIterator]();
  let head: Uint8Array = new Uint8Array();
  while (head.length < 4) {
    const { value, done } = await parts.next();
    if (done) break;
    head = Buffer.concat([head, value]);
  }
  const complete = async function* () {
    yield head;
    yield* { [Symbol.asyncIterator]: () => parts };
  };
  if (isZstd(head)) return yield* unpackZstd(complete());
  if (head[0] !== 0x1f || head[1] !== 0x8b) return yield* complete();
  const unzip = createGunzip();
  const piping = pipeline(complete, unzip);
  // Prevent an unhandled rejection. The read loop below throws the same error.
  piping.catch(() => {});
  for await (const part of unzip) yield part;
  await piping;
}

async function unpackEntry(
  path: string,
  header: TarHeader,
  body: ReadableStream<Uint8Array>,
  entries: Map<string, TreeEntry>,
  budget: SizeBudget,
  sink: Sink,
  options: UnpackOptions,
): Promise<TreeEntry> {
  if (header.type === "symlink") {
    await body.cancel();
    return createLinkEntry(path, header.linkname ?? "", budget, options);
  }
  if (header.type === "link") {
    await body.cancel();
    const target = entries.get(toTreePath(header.linkname ?? "", options));
    if (!target) throw unsafeEntryError(path, "is a hard link whose target does not precede it in the archive");
    if (target.link !== undefined) return createLinkEntry(path, target.link, budget, options);
    budget.add(path, target.size);
    return { ...target, path };
  }
  if (header.type !== undefined && header.type !== "file") {
    throw unsafeEntryError(path, "is not a regular file, directory or symlink");
  }
  budget.add(path, header.size);
  const data = await readBody(body, header.size);
  const hash = sha256(data);
  await sink(hash, data);
  return { path, mode: (header.mode ?? 0) & 0o100 ? "100755" : "100644", sha256: hash, size: data.length };
}

function createLinkEntry(path: string, link: string, budget: SizeBudget, options: UnpackOptions): TreeEntry {
  const end = posix.normalize(posix.join(posix.dirname(path), link));
  const escapesRoot = link.startsWith("/") || end === ".." || end.startsWith("../");
  if (link === "" || escapesRoot && options.links !== "any") {
    throw unsafeEntryError(path, "is a symlink that points outside the root");
  }
  budget.add(path, link.length);
  return { path, mode: "120000", sha256: sha256(link), size: Buffer.byteLength(link), link };
}

async function readBody(body: ReadableStream<Uint8Array>, size: number): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let total = 0;
  for await (const part of body) {
    total += part.length;
    if (total > size) {
      throw new ArtifactError("Corrupt", "Cannot unpack the archive: an entry exceeds its declared size");
    }
    parts.push(part);
  }
  return Buffer.concat(parts);
}

function checkPathConflicts(path: string, entries: Map<string, TreeEntry>): void {
  if (entries.has(path)) throw unsafeEntryError(path, "occurs twice");
  for (let at = path.indexOf("/"); at >= 0; at = path.indexOf("/", at + 1)) {
    if (entries.has(path.slice(0, at))) throw unsafeEntryError(path, "is nested under a file or symlink");
  }
}

function unsafeEntryError(path: string, reason: string): ArtifactError {
  return new ArtifactError("Unsafe", `Cannot unpack the archive: the entry "${path}" ${reason}`);
}

/** Packs a tree as a reproducible tar.gz archive. */
export function packTarGz(
  entries: readonly TreeEntry[],
  read: (entry: TreeEntry) => Promise<Uint8Array>,
): ReadableStream<Uint8Array> {
  const { readable, controller } = createTarPacker();
  const write = async () => {
    for (const entry of entries) {
      const mode = entry.mode === "100755" ? 0o755 : 0o644;
      const common = { name: entry.path, mode, mtime: new Date(0), uid: 0, gid: 0 };
      if (entry.link !== undefined) {
        await controller.add({ ...common, type: "symlink", linkname: entry.link, size: 0 }).close();
        continue;
      }
      const writer = controller.add({ ...common, type: "file", size: entry.size }).getWriter();
      await writer.write(await read(entry));
      await writer.close();
    }
    controller.finalize();
  };
  write().catch((error) => controller.error(error));
  const zip = new CompressionStream("gzip") as unknown as ReadableWritablePair<Uint8Array, Uint8Array>;
  return (readable as ReadableStream<Uint8Array>).pipeThrough(zip);
}
