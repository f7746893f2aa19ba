/** A test chart repository that serves an index and archives over HTTP or HTTPS. @module */
import { createHash } from "node:crypto";
import http, { type IncomingMessage, type ServerResponse } from "node:http";
import https from "node:https";
import type { AddressInfo } from "node:net";
import { type CertAndKey, sha256Digest, tarGz } from "../base/mod.ts";

/** Options of {@link ChartRepository.start}. */
export interface ChartRepositoryOptions {
  tls?: CertAndKey;
  login?: { username: string; password: string };
}

/** A running chart repository server. */
export class ChartRepository {
  /** The files to serve, by URL path. */
  readonly files = new Map<string, Uint8Array>();
  /** The paths of the requests that returned HTTP 200. */
  readonly served: string[] = [];
  readonly authorizations: (string | undefined)[] = [];
  /** Intercepts requests. Returning true skips the default handler. */
  before: ((request: IncomingMessage, response: ServerResponse) => boolean) | undefined;
  readonly #versions: Record<string, object[]> = {};
  #server!: http.Server;

  private constructor(private readonly options: ChartRepositoryOptions) {}

  static async start(options: ChartRepositoryOptions = {}): Promise<ChartRepository> {
    const repository = new ChartRepository(options);
    const handle = (request: IncomingMessage, response: ServerResponse) => repository.#handle(request, response);
    repository.#server = options.tls ? https.createServer(options.tls, handle) : http.createServer(handle);
    await new Promise<void>((resolve) => repository.#server.listen(0, "127.0.0.1", resolve));
    return repository;
  }

  get origin(): string {
    return `${this.options.tls ? "https" : "http"}://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }
  /** The URL to use as `spec.url`. */
  get url(): string {
    return `${this.origin}/stable`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeAllConnections();
    await closed;
  }

  /** Publishes a chart version and returns its archive. `entry` overrides fields of its index entry. */
  async add(
    name: string,
    version: string,
    files: Record<string, string> = {},
    entry: object = {},
  ): Promise<Uint8Array> {
    const all = { "Chart.yaml": `apiVersion: v2\nname: ${name}\nversion: ${version}\n`, ...files };
    const archive = await tarGz(
      Object.fromEntries(Object.entries(all).map(([path, text]) => [`${name}/${path}`, text])),
    );
    const file = `${name}-${version}.tgz`;
    this.files.set(`/stable/${file}`, archive);
    const created = new Date(1_700_000_000_000 + this.files.size * 1000).toISOString();
    const defaults = { apiVersion: "v2", name, version, created, urls: [file], digest: sha256Digest(archive).slice(7) };
    (this.#versions[name] ??= []).push({ ...defaults, ...entry });
    this.#writeIndex();
    return archive;
  }

  /** Removes all versions of a chart from the index. */
  remove(name: string): void {
    delete this.#versions[name];
    this.#writeIndex();
  }

  /** Writes the index in the format of `helm repo index`. */
  #writeIndex(): void {
    const lines = ["apiVersion: v1", "entries:"];
    for (const [name, versions] of Object.entries(this.#versions)) {
      lines.push(`  ${name}:`);
      for (const version of versions) {
        Object.entries(version).forEach(([key, value], i) => {
          lines.push(`  ${i === 0 ? "-" : " "} ${key}: ${JSON.stringify(value)}`);
        });
      }
    }
    lines.push('generated: "2026-01-01T00:00:00Z"');
    this.files.set("/stable/index.yaml", new TextEncoder().encode(lines.join("\n") + "\n"));
  }

  #handle(request: IncomingMessage, response: ServerResponse): void {
    const { login } = this.options;
    const { authorization } = request.headers;
    this.authorizations.push(authorization);
    if (this.before?.(request, response)) return;
    if (login && authorization !== `Basic ${btoa(`${login.username}:${login.password}`)}`) {
      return void response.writeHead(401, { "www-authenticate": 'Basic realm="charts"' }).end();
    }
    const path = request.url!.split("?")[0]!;
    const file = this.files.get(path);
    if (!file) return void response.writeHead(404).end();
    const etag = `"${createHash("sha256").update(file).digest("hex").slice(0, 16)}"`;
    if (request.headers["if-none-match"] === etag) return void response.writeHead(304).end();
    this.served.push(path);
    response.writeHead(200, { etag, "content-length": file.length }).end(file);
  }
}
