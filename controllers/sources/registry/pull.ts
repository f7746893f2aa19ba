/** Downloads registry artifacts into the artifact store. @module */
import { createReadStream } from "node:fs";
import { rm } from "node:fs/promises";
import type { ArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { findHighestVersion } from "../../../shared/base/semver/mod.ts";
import { newWorkPath, printable, type RegistrySession, SourceFailure } from "../common/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import type { RegistryClient, RegistryLimits } from "./client.ts";
import type { HelperDeps } from "./credential_helper.ts";
import { type Content, type Manifest, selectContent, selectManifest } from "./manifest.ts";

/** A cache of downloaded archives that outlives the process. */
export interface ArchiveCache {
  /**
   * Writes the cached archive with this digest to `path`. If it is not cached, calls `download`, which must write the
   * archive there and verify it.
   */
  load(digest: string, path: string, download: () => Promise<unknown>): Promise<void>;
}

export interface PullDeps extends HelperDeps {
  archives?: ArchiveCache | undefined;
  client: KubeClient;
  limits?: Partial<RegistryLimits>;
  artifacts: ArtifactStore;
  /** Directory for archives that have not been verified yet. */
  workDir: string;
}

/** Creates a session that closes the client when it ends. */
export function createOciSession(client: RegistryClient, fetch: RegistrySession["fetch"]): RegistrySession {
  return { fetch, check: (signal) => client.ping(signal), close: () => client.close() };
}

/**
 * Returns the highest version among a repository's tags that matches `range`.
 * @param tagToVersion Converts a tag to a version. By default the tag is used unchanged.
 * @throws SourceFailure (VersionNotFound)
 */
export async function findVersion(
  client: RegistryClient,
  repository: string,
  range: string,
  signal: AbortSignal,
  tagToVersion = (tag: string) => tag,
): Promise<string> {
  const tags = await client.tags(repository, signal);
  const version = findHighestVersion(tags.map(tagToVersion), range);
  if (version !== undefined) return version;
  const detail = `none of its ${tags.length} tags matches the version range "${printable(range)}"`;
  throw new SourceFailure("VersionNotFound", `Cannot fetch ${repository}: ${detail}; ${PRE_RELEASE_HINT}`);
}

export const PRE_RELEASE_HINT = "pre-releases match only if the range includes one, as in >=1.0.0-0";

/** Finds the content layer for the digest of a manifest or image index. */
export async function findContentLayer(
  client: RegistryClient,
  repository: string,
  digest: string,
  signal: AbortSignal,
): Promise<Content> {
  const subject = `${repository}@${digest}`;
  let found = (await client.manifest(repository, digest, signal)).manifest;
  for (let depth = 0; found.kind === "index"; depth++) {
    if (depth > 2) {
      throw new SourceFailure("InvalidArtifact", `Cannot fetch ${subject}: its image indexes are nested too deeply`);
    }
    found = (await client.manifest(repository, selectManifest(found, subject).digest, signal)).manifest;
  }
  return selectContent(found satisfies Manifest, subject);
}

/**
 * Downloads a layer into the artifact store and returns the artifact digest. The archive is unpacked only after its
 * size and digest have been verified.
 */
export async function pullContent(
  client: RegistryClient,
  repository: string,
  content: Content,
  deps: PullDeps,
  signal: AbortSignal,
): Promise<string> {
  const path = await newWorkPath(deps.workDir);
  try {
    const download = (): Promise<void> => client.download(repository, content.layer, path, signal);
    await (deps.archives?.load(content.layer.digest, path, download) ?? download());
    return await storeArchive(deps.artifacts, path, content.isChart, signal);
  } finally {
    await rm(path, { force: true });
  }
}

/** Unpacks an archive into the artifact store. Strips a chart's top-level directory so that it is at the root. */
export async function storeArchive(
  artifacts: ArtifactStore,
  path: string,
  isChart: boolean,
  signal: AbortSignal,
): Promise<string> {
  const archive = ReadableStream.from<Uint8Array>(createReadStream(path, { signal }));
  return await artifacts.putArchive(archive, { strip: isChart ? 1 : 0 });
}
