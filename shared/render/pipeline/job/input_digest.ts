/**
 * Decides which files are the inputs of a render. An engine can read nothing but its job, so the inputs are what
 * {@link collectFiles} reads, lists or looks for while it assembles that job. Two artifacts with the same digest of these
 * reads render alike. If the inputs are unknown, the digest is that of the artifact, so that every revision is rendered.
 * @module
 */
import { LRUCache } from "lru-cache";
import { limitEntries } from "../../../base/runtime/mod.ts";
import { canonicalJson } from "../../../base/json/mod.ts";
import {
  ArtifactError,
  type ArtifactRef,
  type ArtifactStore,
  type FileFilter,
  readSkippedSubmodules,
  sha256,
  SKIPPED_SUBMODULES,
  type SkippedSubmodules,
} from "../../artifact/mod.ts";
import { resolveSource } from "../argocd/source.ts";
import type { RenderSettings } from "./job.ts";
import { collectFiles } from "./collect_files.ts";
import type { ManifestFile } from "../common/documents.ts";
import { RenderError } from "../common/error.ts";
import { type FileSettings, selectFileSettings } from "./file_settings.ts";
import { withoutIgnored } from "../files/ignored_files.ts";
import { listArtifact, ReadCache } from "../files/read_cache.ts";
import { findMount } from "../kustomize/remote_mounts.ts";
import { RenderGate } from "../files/render_gate.ts";
import { cleanPath, type FileDecryptor, ListedFiles, type SourceFiles } from "../files/source_files.ts";
import { isInValuesRepository, readValuesFiles } from "../helm/values_files.ts";

export type InputStore = Pick<ArtifactStore, "files" | "pathDigest">;

/** What a render reads: files of the artifact only, also remotes, or files that cannot be determined. */
type Inputs = "Local" | "Remote" | "Unknown";

interface Recording {
  value: Inputs;
  digest: string;
  /** The digest of the reads that were made, even if they ended with an error. */
  reads: string;
  /** The files and directories that `digest` depends on. */
  paths: readonly string[];
  /** The paths that the render is known to read. The list may be incomplete. */
  reached: readonly string[];
}

/** No path is taken from decrypted content, so the inputs can be found without keys. */
const KEEP_ENCRYPTED: FileDecryptor = {
  decryptFiles: (files) => Promise.resolve([...files]),
  decryptValues: (values) => Promise.resolve([...values]),
};
/** The only path in a placeholder for a remote file. Only a plugin's configuration makes a render look for it. */
const UNKNOWN_PATH = ".convoy-unknown";
const PLACEHOLDER = new TextEncoder().encode(JSON.stringify({ path: UNKNOWN_PATH }));
/** Stands for the other of the two repositories that values files come from. */
const NO_FILES = new ListedFiles([]);

const recorders = new WeakMap<InputStore, { cache: ReadCache<Inputs>; gate: RenderGate }>();
/** For each artifact store, a cache of the submodules that were not fetched, by artifact digest. */
const submoduleCaches = new WeakMap<InputStore, LRUCache<string, SkippedSubmodules>>();

/**
 * Returns a digest of the files in the artifact that a render of `path` depends on.
 *
 * The digest also covers the commit of each unfetched Git submodule in a directory that the render reads. A Release
 * therefore notices a submodule update at once. Convoy refuses to prune in the revision in which a Release notices such
 * an update. Without the submodule's commit, that would be a later, unrelated revision.
 * @throws ArtifactError if the artifact is unavailable
 */
export async function digestSourceInputs(
  artifacts: InputStore,
  artifact: ArtifactRef,
  path: string,
  render: FileSettings,
  tenant?: string,
): Promise<string> {
  const { value, digest: files, paths } = await recordSourceReads(artifacts, artifact, path, render, tenant);
  const commits = [...value === "Unknown" ? [] : await listSkippedSubmodules(artifacts, artifact)]
    .filter(([submodule, commit]) =>
      commit && paths.some((read) => read === "" || `${submodule}/`.startsWith(`${read}/`))
    );
  const digest = [files, ...commits.map(([, commit]) => commit)].join(" ");
  if (value !== "Remote") return digest;
  // The path digest selects the version of a remote that can move.
  return `${digest} ${await artifacts.pathDigest(artifact, path, selectFileSettings(render).kustomize?.components)}`;
}

/** @throws ArtifactError */
async function listSkippedSubmodules(artifacts: InputStore, artifact: ArtifactRef): Promise<SkippedSubmodules> {
  const submodules = submoduleCaches.getOrInsertComputed(artifacts, () => new LRUCache(limitEntries(50_000)));
  let skipped = submodules.get(artifact.digest);
  if (!skipped) {
    skipped = await readSkippedSubmodules((await listArtifact(artifacts, artifact)).file(SKIPPED_SUBMODULES));
    submodules.set(artifact.digest, skipped);
  }
  return skipped;
}

/** Collects the files of a render of `path`, without rendering them. @throws ArtifactError */
export function recordSourceReads(
  artifacts: InputStore,
  artifact: ArtifactRef,
  path: string,
  render: FileSettings,
  tenant?: string,
): Promise<Recording> {
  // Only the builds of a conversion show which files it reads.
  if (render.convert) {
    return record(artifacts, artifact, { isConverted: true }, tenant, () => Promise.resolve("Unknown"));
  }
  const folder = cleanPath(path);
  const settings = selectFileSettings(render);
  return record(artifacts, artifact, [folder, settings], tenant, async (files) => {
    if (!files.file(folder) && !files.isFolder(folder)) return folder === "" ? "Unknown" : "Local";
    const source = new SourceWithPlaceholders(withoutIgnored(files, settings.ignore));
    try {
      const resolved = await resolveSource(source, folder, settings as RenderSettings);
      await collectFiles(source, folder, resolved.settings, { decryption: KEEP_ENCRYPTED, valuesRepository: NO_FILES });
    } catch (error) {
      // The same reads end with the same error, so other files are no inputs. A placeholder can cause one by itself.
      if (!(error instanceof RenderError) || source.inputs !== "Local") throw error;
    }
    return source.inputs;
  });
}

/** Returns a digest of the files that a render reads from the values repository. @throws ArtifactError */
export async function digestValuesInputs(...input: Parameters<typeof recordValuesReads>): Promise<string> {
  return (await recordValuesReads(...input)).digest;
}

/** Reads the values files in the values repository. @throws ArtifactError */
export function recordValuesReads(
  artifacts: InputStore,
  artifact: ArtifactRef,
  { valuesFiles = [] }: FileSettings["helm"] = {},
  tenant?: string,
): Promise<Recording> {
  const helm = { valuesFiles: valuesFiles.filter(isInValuesRepository), ignoreMissingValuesFiles: true };
  return record(artifacts, artifact, helm, tenant, async (files) => {
    await readValuesFiles(NO_FILES, "", helm, files);
    return "Local";
  });
}

async function record(
  artifacts: InputStore,
  artifact: ArtifactRef,
  key: object,
  tenant: string | undefined,
  collect: (files: SourceFiles) => Promise<Inputs>,
): Promise<Recording> {
  const recorder = recorders.getOrInsertComputed(
    artifacts,
    () => ({ cache: new ReadCache<Inputs>(artifacts), gate: new RenderGate() }),
  );
  const result = await recorder.cache.get(artifact, sha256(canonicalJson(key)), async (files) => {
    using meter = recorder.gate.enter({ tenant });
    try {
      return await collect(meter.files(files));
    } catch (error) {
      // The render reports the error.
      if (error instanceof RenderError || error instanceof ArtifactError) return "Unknown";
      throw error;
    }
  });
  const recording = { ...result, reads: result.digest, reached: result.paths };
  return result.value === "Unknown" ? { ...recording, digest: artifact.digest, paths: [""] } : recording;
}

/** Replaces remotes, which may not be fetched yet, with placeholders. Their own digests cover their content. */
class SourceWithPlaceholders implements SourceFiles {
  inputs: Inputs = "Local";

  constructor(private readonly files: SourceFiles) {}

  file(path: string): ManifestFile | undefined {
    if (this.#isRemote(path)) return { path, read: () => Promise.resolve(PLACEHOLDER) };
    if (path.endsWith(UNKNOWN_PATH)) this.inputs = "Unknown";
    return this.files.file(path);
  }

  isFolder(path: string): boolean {
    return this.#isRemote(path) || this.files.isFolder(path);
  }

  listFiles(path: string, hint?: FileFilter): ManifestFile[] {
    return this.#isRemote(path) ? [] : this.files.listFiles(path, hint);
  }

  #isRemote(path: string): boolean {
    const mount = findMount(path);
    if (mount === undefined) return false;
    if (this.files.isFolder(mount)) this.inputs = "Unknown";
    else if (this.inputs === "Local") this.inputs = "Remote";
    return true;
  }
}
