/** A client for the pull operations of the OCI distribution API. @module */
import { createWriteStream } from "node:fs";
import { rm } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import { hasMoreValues } from "../../../shared/base/net/mod.ts";
import { SourceFailure, unlessMissing } from "../common/mod.ts";
import type { RegistryAddress } from "./address.ts";
import { Authorizer } from "./authorizer.ts";
import { parseChallenges } from "./challenge.ts";
import type { Credentials } from "./credentials.ts";
import { computeDigest, isDigest, verifyStream } from "./digest.ts";
import { HttpClient, type HttpRequest, readBody, streamBody, type UrlCheck } from "./http.ts";
import { type Descriptor, type Index, type Manifest, MANIFEST_TYPES, parseManifest } from "./manifest.ts";
import { Buffer } from "node:buffer";

/** Limits on response sizes and on the hosts that may be contacted. */
export interface RegistryLimits {
  /** Maximum size of a manifest. @default 4 MiB, as in the OCI specification */
  manifestBytes: number;
  /** Maximum size of a blob before decompression. @default 512 MiB */
  blobBytes: number;
  /** Maximum number of tags in a repository. @default 200_000 */
  tags: number;
  /** Restricts requests, including redirects, to HTTPS servers with public IP addresses. @default false */
  publicOnly: boolean;
  /** Checks the URL of each request. It is ignored if `publicOnly` is set. */
  checkUrl?: UrlCheck | undefined;
}

export const defaultRegistryLimits: RegistryLimits = {
  manifestBytes: 4 * 2 ** 20,
  blobBytes: 512 * 2 ** 20,
  tags: 200_000,
  publicOnly: false,
};

const TAGS_PER_PAGE = 1000;
const TAGS_PAGE_BYTES = 32 * 2 ** 20;
/** Checked before parsing. Some registries add details of each manifest to the list. */
const TAGS_PAGE_VALUES = 2_000_000;
const MAX_PAGES = 10_000;

interface FetchedManifest {
  digest: string;
  manifest: Manifest | Index;
}

/** A client for one registry. Its methods throw a SourceFailure or the signal's abort reason. */
export class RegistryClient {
  readonly #http: HttpClient;
  readonly #authorizer: Authorizer;
  readonly #limits: RegistryLimits;

  constructor(readonly address: RegistryAddress, credentials: Credentials, limits: Partial<RegistryLimits> = {}) {
    this.#http = new HttpClient(address.origin, credentials, limits);
    this.#authorizer = new Authorizer(this.#http, address.origin, credentials);
    this.#limits = { ...defaultRegistryLimits, ...limits };
  }

  close(): void {
    this.#http.close();
  }

  /** Checks that the server is a registry and accepts the credentials, if there are any. */
  async ping(signal: AbortSignal): Promise<void> {
    const { isAnonymous } = this.#authorizer;
    const response = isAnonymous
      ? await this.#http.send(new URL("/v2/", this.address.origin), { signal })
      : await this.#send("/v2/", "", { signal });
    await response.body?.cancel();
    // Some registries, such as Harbor, require a login for this path even if their repositories are public.
    const isChallenge = response.status === 401 &&
      parseChallenges(response.headers.get("www-authenticate") ?? "").length > 0;
    if (response.status === 200 || (isAnonymous && isChallenge)) return;
    throw await this.#authorizer.toFailure(response, `from the registry ${this.address.host}`);
  }

  /** Resolves a tag to a digest. Downloads the manifest only if a HEAD request does not return the digest. */
  async resolve(repository: string, tag: string, signal: AbortSignal): Promise<string> {
    const response = await this.#requestManifest(repository, tag, "HEAD", signal);
    await response.body?.cancel();
    if (response.status === 404) throw this.#notFound(repository, tag);
    const digest = response.headers.get("docker-content-digest");
    if (response.status === 200 && isDigest(digest)) return digest;
    if (response.status === 200 || response.status === 405) {
      return (await this.manifest(repository, tag, signal)).digest;
    }
    throw await this.#authorizer.toFailure(response, `${repository}:${tag}`);
  }

  /** Fetches a manifest by tag or digest and verifies it against the requested or advertised digest. */
  async manifest(repository: string, reference: string, signal: AbortSignal): Promise<FetchedManifest> {
    const byDigest = reference.includes(":");
    const subject = `${repository}${byDigest ? "@" : ":"}${reference}`;
    const response = await this.#requestManifest(repository, reference, "GET", signal);
    if (response.status !== 200) {
      await response.body?.cancel();
      throw response.status === 404
        ? this.#notFound(repository, reference)
        : await this.#authorizer.toFailure(response, subject);
    }
    const data = await readBody(response, this.#limits.manifestBytes, `the manifest of ${subject}`);
    const advertised = response.headers.get("docker-content-digest");
    const expected = byDigest ? reference : isDigest(advertised) ? advertised : undefined;
    const digest = computeDigest(data, expected);
    if (expected !== undefined && digest !== expected) {
      const detail = `received digest ${digest}, expected ${expected}; the download was discarded`;
      throw new SourceFailure("DigestMismatch", `Cannot fetch the manifest of ${subject}: ${detail}`);
    }
    return { digest, manifest: parseManifest(data, subject) };
  }

  /**
   * Lists all tags of a repository, page by page.
   * @param options With `rejectLoops`, links that form a loop are a failure instead of the end of the list.
   */
  async tags(repository: string, signal: AbortSignal, options: { rejectLoops?: boolean } = {}): Promise<string[]> {
    const subject = `the tags of ${repository}`;
    const found = new Set<string>();
    const visited = new Set<string>();
    let sendsLinks = false;
    const firstPath = `/v2/${repository}/tags/list?n=${TAGS_PER_PAGE}`;
    let path: string | undefined = firstPath;
    for (let pages = 0; path !== undefined; pages++) {
      const response: Response = await this.#send(path, pullScope(repository), { signal });
      if (response.status !== 200) {
        await response.body?.cancel();
        throw response.status === 404
          ? this.#notFound(repository)
          : await this.#authorizer.toFailure(response, subject);
      }
      const before = found.size;
      const page = new TextDecoder().decode(await readBody(response, TAGS_PAGE_BYTES, subject));
      const isOversized = hasMoreValues(page, TAGS_PAGE_VALUES);
      const tags = isOversized ? [] : readTags(page, subject);
      for (const tag of tags) found.add(tag);
      if (isOversized || found.size > this.#limits.tags || pages > MAX_PAGES) {
        throw new SourceFailure(
          "TooLarge",
          `Cannot fetch ${subject}: the repository on ${this.address.host} has more than ${this.#limits.tags} tags`,
        );
      }
      visited.add(path);
      path = this.#nextPage(response, path);
      sendsLinks ||= path !== undefined;
      if (found.size > before) {
        // The link is optional in the OCI specification, so a full page may have a successor without it.
        if (!sendsLinks && tags.length === TAGS_PER_PAGE) path = `${firstPath}&last=${tags.at(-1)}`;
      } else if (!options.rejectLoops) break;
      else if (path !== undefined && visited.has(path)) {
        const detail = `the pagination links of ${this.address.host} form a loop, so the list may be incomplete`;
        throw new SourceFailure("FetchFailed", `Cannot fetch ${subject}: ${detail}`);
      }
    }
    return [...found];
  }

  /** Lists the manifests that have this digest as their subject, such as signatures. */
  async referrers(repository: string, digest: string, signal: AbortSignal): Promise<Descriptor[]> {
    const subject = `the referrers of ${repository}@${digest}`;
    const response = await this.#send(`/v2/${repository}/referrers/${digest}`, pullScope(repository), { signal });
    if (response.status === 200) {
      const found = parseManifest(await readBody(response, this.#limits.manifestBytes, subject), subject);
      return found.kind === "index" ? found.manifests : [];
    }
    await response.body?.cancel();
    // Fall back to the referrers tag schema for registries without the referrers API.
    const tagged = await unlessMissing(this.manifest(repository, digest.replace(":", "-"), signal));
    return tagged?.manifest.kind === "index" ? tagged.manifest.manifests : [];
  }

  /** Streams a blob. Its size and digest are verified at the end, so callers must not use the data before then. */
  async *blob(repository: string, blob: Descriptor, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const subject = `the blob ${blob.digest} of ${repository}`;
    if (blob.size > this.#limits.blobBytes) {
      const detail = `it has ${blob.size} bytes, but at most ${this.#limits.blobBytes} are allowed`;
      throw new SourceFailure("TooLarge", `Cannot fetch ${subject}: ${detail}`);
    }
    const response = await this.#send(`/v2/${repository}/blobs/${blob.digest}`, pullScope(repository), {
      allowDowngrade: true,
      signal,
    });
    if (response.status !== 200) throw await this.#authorizer.toFailure(response, subject);
    yield* verifyStream(streamBody(response, Infinity, subject), blob, subject);
  }

  /** Downloads a blob to a new file, which is removed on failure. */
  async download(repository: string, blob: Descriptor, path: string, signal: AbortSignal): Promise<void> {
    await writeChunks(this.blob(repository, blob, signal), path);
  }

  async readBlob(repository: string, blob: Descriptor, max: number, signal: AbortSignal): Promise<Uint8Array> {
    if (blob.size > max) {
      const detail = `it has ${blob.size} bytes, but at most ${max} are allowed`;
      throw new SourceFailure("TooLarge", `Cannot fetch the blob ${blob.digest} of ${repository}: ${detail}`);
    }
    return new Uint8Array(Buffer.concat(await Array.fromAsync(this.blob(repository, blob, signal))));
  }

  #requestManifest(
    repository: string,
    reference: string,
    method: "GET" | "HEAD",
    signal: AbortSignal,
  ): Promise<Response> {
    return this.#send(`/v2/${repository}/manifests/${reference}`, pullScope(repository), {
      method,
      headers: { accept: MANIFEST_TYPES },
      allowDowngrade: reference.includes(":"),
      signal,
    });
  }

  async #send(path: string, scope: string, request: HttpRequest): Promise<Response> {
    const url = new URL(path, this.address.origin);
    const headers = { ...request.headers, "accept-encoding": "identity" };
    const authorization = await this.#authorizer.cachedHeader(scope);
    const first = await this.#http.send(url, { ...request, headers, authorization });
    if (first.status !== 401 || URL.parse(first.url)?.origin !== url.origin) return first;
    const retryHeader = await this.#authorizer.handleChallenge(first, scope, authorization, request.signal);
    if (retryHeader === undefined) return first;
    await first.body?.cancel();
    return await this.#http.send(url, { ...request, headers, authorization: retryHeader });
  }

  #nextPage(response: Response, path: string): string | undefined {
    const link = /<([^<>]*)>\s*;[^,<]*\brel="?next"?/i.exec(response.headers.get("link") ?? "")?.[1];
    const next = link === undefined ? null : URL.parse(link, new URL(path, this.address.origin));
    // Use only the path and query, because a registry behind a proxy may not know its external host name.
    return next ? next.pathname + next.search : undefined;
  }

  #notFound(repository: string, reference?: string): SourceFailure {
    const { host } = this.address;
    const subject = reference === undefined
      ? repository
      : `${repository}${reference.includes(":") ? "@" : ":"}${reference}`;
    const advice = "push it, correct the name, or provide credentials that can read it";
    return new SourceFailure("NotFound", `Cannot fetch ${subject}: not found in registry ${host}`, { advice });
  }
}

function pullScope(repository: string): string {
  return `repository:${repository}:pull`;
}

function readTags(page: string, subject: string): string[] {
  try {
    const { tags } = JSON.parse(page) as { tags?: unknown };
    // `tags` is null if all tags of the repository were deleted.
    return Array.isArray(tags) ? tags.filter((tag) => typeof tag === "string" && /^\w[\w.-]{0,127}$/.test(tag)) : [];
  } catch {
    throw new SourceFailure("FetchFailed", `Cannot fetch ${subject}: the registry's response is not valid JSON`);
  }
}

/** Writes a stream to a new file that only the current user can read. Removes the file on failure. */
export async function writeChunks(parts: AsyncIterable<Uint8Array>, path: string): Promise<void> {
  try {
    await pipeline(parts, createWriteStream(path, { flags: "wx", mode: 0o600 }));
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  }
}
