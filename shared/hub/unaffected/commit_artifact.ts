/**
 * Provides the files of the commits between two heads. A fetch of several commits stores one more artifact, in which
 * `HASH/KIND/PATH` is a file as it was before the commit `HASH` changed it.
 * @module
 */
import { parseCommit } from "../../api/mod.ts";
import {
  ArtifactError,
  type ArtifactFile,
  ArtifactPendingError,
  type ArtifactRef,
  type ArtifactStore,
  type NewEntry,
} from "../../render/artifact/mod.ts";
import type { Branch } from "./branch.ts";

/** The most commits of one fetch whose files are all available. */
export const MAX_BATCH = 20;
/** Limits the content of the earlier files of one fetch. */
const MAX_BYTES = 16 * 2 ** 20;

type Kind = "file" | "executable" | "link" | "absent";

/** A file before a commit changed it. It has only a path if the commit has added it. */
export interface EarlierFile {
  /** The hash of the commit. */
  commit: string;
  entry: NewEntry | { path: string };
}

/**
 * Stores the earlier files of all commits of a fetch but the oldest, and returns the digest.
 * @throws ArtifactError if they are too large
 */
export function storeEarlierFiles(
  artifacts: ArtifactStore,
  files: AsyncIterable<EarlierFile> | Iterable<EarlierFile>,
): Promise<string> {
  async function* listEntries(): AsyncIterable<NewEntry> {
    let bytes = 0;
    for await (const { commit, entry } of files) {
      const [kind, data] = encodeEntry(entry);
      bytes += data.length;
      if (bytes > MAX_BYTES) {
        throw new ArtifactError("TooLarge", "Cannot store the files of earlier commits: they are too large");
      }
      yield { path: `${commit}/${kind}/${entry.path}`, executable: false, data };
    }
  }
  return artifacts.putEntries(listEntries());
}

function encodeEntry(entry: EarlierFile["entry"]): [Kind, Uint8Array] {
  if ("data" in entry) return [entry.executable ? "executable" : "file", entry.data];
  return "link" in entry ? ["link", new TextEncoder().encode(entry.link)] : ["absent", new Uint8Array()];
}

/**
 * Returns a locally stored artifact with the files of a recent commit. Returns undefined if they were not recorded,
 * have been pruned, or cannot be downloaded at once.
 */
export async function loadCommitArtifact(
  artifacts: ArtifactStore,
  branch: Branch,
  age: number,
): Promise<ArtifactRef | undefined> {
  const current = branch.repository.status?.artifact;
  const commit = branch.commits[age];
  if (!current || !commit) return undefined;
  const later = branch.listFetch(age).filter((one) => one < age).map((one) => branch.commits[one]!);
  const { artifact, earlierFiles, fetchedAt } = later[0] ?? commit;
  // A change of the spec replaces the artifact of the newest commit.
  const head = age === 0 ? current.digest : artifact;
  if (!head || (later.length > 0 && !earlierFiles)) return undefined;
  const ref = { revision: commit.revision, lastUpdateTime: fetchedAt };
  const locate = (digest: string): ArtifactRef => ({
    ...ref,
    digest,
    url: current.url?.replace(current.digest, digest),
  });
  try {
    if (!await artifacts.has(head)) await artifacts.files(locate(head), "");
    if (later.length === 0) return locate(head);
    const files = await artifacts.files(locate(earlierFiles!), "");
    const hashes = later.map(({ revision }) => parseCommit(revision)!);
    return { ...ref, digest: await undoCommits(artifacts, head, hashes, files) };
  } catch (error) {
    if (error instanceof ArtifactError || error instanceof ArtifactPendingError) return undefined;
    throw error;
  }
}

/** Stores the head without the changes of these commits, newest first, and returns the digest. */
function undoCommits(
  artifacts: ArtifactStore,
  head: string,
  hashes: readonly string[],
  files: readonly ArtifactFile[],
): Promise<string> {
  const earliest = new Map<string, { kind: Kind; file: ArtifactFile }>();
  for (const file of hashes.flatMap((hash) => files.filter(({ path }) => path.startsWith(`${hash}/`)))) {
    const [, kind, ...parts] = file.path.split("/");
    earliest.set(parts.join("/"), { kind: kind as Kind, file });
  }
  async function* listEntries(): AsyncIterable<NewEntry> {
    for (const [path, { kind, file }] of earliest) {
      if (kind === "link") yield { path, link: new TextDecoder().decode(await file.read()) };
      else if (kind !== "absent") yield { path, executable: kind === "executable", data: await file.read() };
    }
  }
  return artifacts.putEntries(listEntries(), { digest: head, removed: [...earliest.keys()] });
}
