/** An in-process OCI registry for tests, with fault injection. @module */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import http, { type IncomingMessage, type ServerResponse } from "node:http";
import https from "node:https";
import type { AddressInfo } from "node:net";
import { packTar, type TarEntry } from "modern-tar";
import type { CertAndKey } from "./certs.ts";

export interface FakeRegistryOptions {
  tls?: CertAndKey & { ca?: string };
  /** The credentials required to pull. If unset, anonymous pulls are allowed. */
  login?: { username: string; password: string };
  /** The authentication scheme. @default "token" */
  auth?: "token" | "basic";
  /** The number of tags per page. @default 100 */
  pageSize?: number;
}

/** A request that the registry received. */
export interface SeenRequest {
  method: string;
  path: string;
  authorization: string | undefined;
}

/** A layer to push. */
export interface FakeLayer {
  mediaType: string;
  data: Uint8Array;
  annotations?: Record<string, string>;
}

const MANIFEST = "application/vnd.oci.image.manifest.v1+json";
const INDEX = "application/vnd.oci.image.index.v1+json";

/** Returns the digest of the data as `sha256:HEX`. */
export function sha256Digest(data: Uint8Array | string): string {
  return `sha256:${createHash("sha256").update(data).digest("hex")}`;
}

/** Creates a tar.gz archive from file contents keyed by path, or from raw tar entries. */
export async function tarGz(files: Record<string, string> | TarEntry[]): Promise<Uint8Array> {
  const entries = Array.isArray(files) ? files : Object.entries(files).map(([name, body]): TarEntry => ({
    header: { name, type: "file", size: Buffer.byteLength(body) },
    body,
  }));
  const stream = new Blob([await packTar(entries) as Uint8Array<ArrayBuffer>]).stream();
  return new Uint8Array(await new Response(stream.pipeThrough(new CompressionStream("gzip"))).arrayBuffer());
}

/** Serves the pull endpoints of the OCI distribution API from memory. */
export class FakeRegistry {
  readonly requests: SeenRequest[] = [];
  readonly blobs = new Map<string, Uint8Array>();
  /** Manifests keyed by both `REPOSITORY@DIGEST` and `REPOSITORY:TAG`. */
  readonly manifests = new Map<string, { mediaType: string; data: Uint8Array }>();
  /** Intercepts each request. If it returns true, the registry does not handle the request. */
  before: ((request: IncomingMessage, response: ServerResponse) => boolean) | undefined;
  #server!: http.Server;
  readonly #tokens = new Set<string>();

  private constructor(private readonly options: FakeRegistryOptions) {}

  static async start(options: FakeRegistryOptions = {}): Promise<FakeRegistry> {
    const registry = new FakeRegistry(options);
    const handle = (request: IncomingMessage, response: ServerResponse) => registry.#handle(request, response);
    const { tls } = options;
    registry.#server = tls
      ? https.createServer(
        { cert: tls.cert, key: tls.key, ...(tls.ca ? { ca: tls.ca, requestCert: true } : {}) },
        handle,
      )
      : http.createServer(handle);
    await new Promise<void>((resolve) => registry.#server.listen(0, "127.0.0.1", resolve));
    return registry;
  }

  get host(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }
  get origin(): string {
    return `${this.options.tls ? "https" : "http"}://${this.host}`;
  }
  /** The `oci://` URL to use in a source's `spec.url`. */
  get url(): string {
    return `oci://${this.host}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeAllConnections();
    await closed;
  }

  /** Stores an artifact and returns the digest of its manifest. */
  push(repository: string, tag: string | undefined, layers: FakeLayer[], overrides: object = {}): string {
    const config = Buffer.from("{}");
    const describe = ({ mediaType, data, annotations }: FakeLayer) => {
      const digest = sha256Digest(data);
      this.blobs.set(digest, data);
      return { mediaType, digest, size: data.length, ...(annotations ? { annotations } : {}) };
    };
    return this.putManifest(repository, tag, {
      schemaVersion: 2,
      mediaType: MANIFEST,
      config: describe({ mediaType: "application/vnd.oci.empty.v1+json", data: config }),
      layers: layers.map(describe),
      ...overrides,
    });
  }

  /** Stores files as an artifact in the format of `flux push artifact`. */
  async pushFiles(repository: string, tag: string, files: Record<string, string> | TarEntry[]): Promise<string> {
    return this.push(repository, tag, [{
      mediaType: "application/vnd.cncf.flux.content.v1.tar+gzip",
      data: await tarGz(files),
    }]);
  }

  /** Stores a manifest or an index unchanged and returns its digest. */
  putManifest(repository: string, tag: string | undefined, body: object): string {
    const data = Buffer.from(JSON.stringify(body));
    const manifest = { mediaType: "manifests" in body ? INDEX : MANIFEST, data };
    const digest = sha256Digest(data);
    this.manifests.set(`${repository}@${digest}`, manifest);
    if (tag !== undefined) this.manifests.set(`${repository}:${tag}`, manifest);
    return digest;
  }

  #handle(request: IncomingMessage, response: ServerResponse): void {
    const { method = "GET", url: path = "/", headers } = request;
    this.requests.push({ method, path, authorization: headers.authorization });
    if (this.before?.(request, response)) return;
    const url = new URL(path, this.origin);
    if (url.pathname === "/token") return this.#issueToken(headers.authorization, response);
    if (!this.#isAuthorized(headers.authorization)) {
      const bearer = `Bearer realm="${this.origin}/token",service="fake",scope="repository:x:pull"`;
      const challenge = this.options.auth === "basic" ? 'Basic realm="fake"' : bearer;
      return void response.writeHead(401, { "www-authenticate": challenge }).end("{}");
    }
    if (url.pathname === "/v2/") return void response.writeHead(200).end("{}");
    const [, repository = "", kind, reference = ""] =
      /^\/v2\/(.+)\/(manifests|blobs|tags)\/([^/]+)$/.exec(url.pathname) ?? [];
    if (kind === "tags") return this.#listTags(repository, url, response);
    const blob = kind === "blobs" ? this.blobs.get(reference) : undefined;
    if (blob) return void response.writeHead(200, { "content-length": blob.length }).end(blob);
    const name = `${repository}${reference.includes(":") ? "@" : ":"}${reference}`;
    const manifest = kind === "manifests" ? this.manifests.get(name) : undefined;
    if (!manifest) return void response.writeHead(404).end('{"errors":[]}');
    response.writeHead(200, {
      "content-type": manifest.mediaType,
      "content-length": manifest.data.length,
      "docker-content-digest": sha256Digest(manifest.data),
    });
    response.end(method === "HEAD" ? undefined : manifest.data);
  }

  #listTags(repository: string, url: URL, response: ServerResponse): void {
    const all = [...this.manifests.keys()].filter((name) => name.startsWith(`${repository}:`))
      .map((name) => name.slice(repository.length + 1)).sort();
    const from = all.findIndex((tag) => tag > (url.searchParams.get("last") ?? ""));
    const size = this.options.pageSize ?? 100;
    const page = from < 0 ? [] : all.slice(from, from + size);
    const next = from >= 0 && from + size < all.length;
    response.writeHead(200, {
      ...(next ? { link: `</v2/${repository}/tags/list?n=${size}&last=${page.at(-1)}>; rel="next"` } : {}),
    });
    response.end(JSON.stringify({ name: repository, tags: page }));
  }

  #formatBasicAuth(): string | undefined {
    const { login } = this.options;
    return login && `Basic ${Buffer.from(`${login.username}:${login.password}`).toString("base64")}`;
  }

  #isAuthorized(authorization: string | undefined): boolean {
    if (!this.options.login) return true;
    if (this.options.auth === "basic") return authorization === this.#formatBasicAuth();
    return this.#tokens.has(authorization ?? "");
  }

  #issueToken(authorization: string | undefined, response: ServerResponse): void {
    if (authorization !== this.#formatBasicAuth()) return void response.writeHead(401).end("{}");
    const token = `token-${crypto.randomUUID()}`;
    this.#tokens.add(`Bearer ${token}`);
    response.writeHead(200).end(JSON.stringify({ token, expires_in: 60 }));
  }
}
