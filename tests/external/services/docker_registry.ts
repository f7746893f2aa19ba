/** Runs a real `docker-registry` with TLS and authentication, and pushes test artifacts to it. @module */
import { join } from "node:path";
import { SignJWT } from "jose";
import { type CertAndKey, createTestCa, eventually, sha256Digest, type TestCa } from "../../support/base/mod.ts";
import { freePort } from "../../support/base/ports.ts";

/** The credentials for pushing and pulling. */
export const LOGIN = { username: "robot", password: "hunter2" };
/** {@link LOGIN} in htpasswd format. */
const HTPASSWD = "robot:$2b$04$S/QLes/VYKDueSeOOkLo3uv6eUtQTeMj/V92OMB0BGgi/U8SqITt6\n";

/** A running registry. */
export class DockerRegistry {
  readonly #client: Deno.HttpClient;
  #child: Deno.ChildProcess | undefined;

  private constructor(
    readonly folder: string,
    readonly port: number,
    readonly authority: TestCa,
    /** Returns the `Authorization` header for pushing to a repository. */
    private readonly authorization: (repository: string) => Promise<string>,
  ) {
    this.#client = Deno.createHttpClient({ caCerts: [authority.ca] });
  }

  /** The URL to use as `spec.url`. */
  get url(): string {
    return `oci://127.0.0.1:${this.port}`;
  }

  /** Starts a registry. It uses token authentication if `tokenServer` is set, and basic authentication otherwise. */
  static async start(options: { tokenServer?: TokenServer } = {}): Promise<DockerRegistry> {
    const folder = await Deno.makeTempDir({ prefix: "convoy-docker-registry-" });
    const authority = options.tokenServer?.authority ?? await createTestCa();
    const port = await freePort();
    const tls = await authority.server("127.0.0.1");
    const file = async (name: string, text: string) => {
      await Deno.writeTextFile(join(folder, name), text);
      return join(folder, name);
    };
    const auth = options.tokenServer
      ? {
        token: {
          realm: options.tokenServer.url,
          service: "registry",
          issuer: "convoy-test",
          rootcertbundle: await file("tokens.pem", options.tokenServer.signer.cert),
        },
      }
      : { htpasswd: { realm: "test", path: await file("htpasswd", HTPASSWD) } };
    const config = {
      version: "0.1",
      log: { level: "error" },
      storage: { filesystem: { rootdirectory: join(folder, "data") }, delete: { enabled: true } },
      http: {
        addr: `127.0.0.1:${port}`,
        tls: { certificate: await file("tls.crt", tls.cert), key: await file("tls.key", tls.key) },
      },
      auth,
    };
    // The registry expects YAML, which is a superset of JSON.
    await file("config.yml", JSON.stringify(config));
    const basic = `Basic ${btoa(`${LOGIN.username}:${LOGIN.password}`)}`;
    const { tokenServer } = options;
    const registry = new DockerRegistry(
      folder,
      port,
      authority,
      async (name) => tokenServer ? `Bearer ${await tokenServer.token(name, ["pull", "push"])}` : basic,
    );
    await registry.run();
    return registry;
  }

  /** Starts the registry process. Can be called again after {@link kill}. */
  async run(): Promise<void> {
    this.#child = new Deno.Command("docker-registry", {
      args: ["serve", join(this.folder, "config.yml")],
      stdout: "null",
      stderr: "null",
    }).spawn();
    await eventually(async () => {
      const response = await fetch(`https://127.0.0.1:${this.port}/v2/`, { client: this.#client });
      await response.body?.cancel();
      return response.status === 401;
    }, { every: 50, on: "docker-registry to respond" });
  }

  /** Kills the registry process and keeps its data. */
  async kill(): Promise<void> {
    this.#child?.kill("SIGKILL");
    await this.#child?.status;
    this.#child = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    this.#client.close();
    await Deno.remove(this.folder, { recursive: true });
  }

  async #send(repository: string, path: string, init: RequestInit): Promise<Response> {
    const response = await fetch(new URL(path, `https://127.0.0.1:${this.port}`), {
      ...init,
      headers: { ...init.headers as Record<string, string>, authorization: await this.authorization(repository) },
      client: this.#client,
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${init.method} ${path}: HTTP ${response.status} ${text}`);
    return response;
  }

  /** Pushes a single-layer artifact and returns its manifest digest. */
  async push(
    repository: string,
    tag: string,
    mediaType: string,
    data: Uint8Array,
    configType = "application/vnd.oci.empty.v1+json",
  ): Promise<string> {
    const blobs = [{ mediaType: configType, data: new TextEncoder().encode("{}") }, {
      mediaType,
      data,
    }];
    const [config, layer] = await Promise.all(blobs.map(async ({ mediaType, data }) => {
      const digest = sha256Digest(data);
      const upload = await this.#send(repository, `/v2/${repository}/blobs/uploads/`, { method: "POST" });
      const to = new URL(upload.headers.get("location")!, `https://127.0.0.1:${this.port}`);
      to.searchParams.set("digest", digest);
      await this.#send(repository, to.href, {
        method: "PUT",
        body: data as Uint8Array<ArrayBuffer>,
        headers: { "content-type": "application/octet-stream" },
      });
      return { mediaType, digest, size: data.length };
    }));
    const type = "application/vnd.oci.image.manifest.v1+json";
    const body = JSON.stringify({ schemaVersion: 2, mediaType: type, config, layers: [layer] });
    await this.#send(repository, `/v2/${repository}/manifests/${tag}`, {
      method: "PUT",
      body,
      headers: { "content-type": type },
    });
    return sha256Digest(body);
  }

  /** Returns the path where the registry stores a blob, so that a test can corrupt it. */
  blobFile(data: Uint8Array): string {
    const hex = sha256Digest(data).slice(7);
    return join(this.folder, "data/docker/registry/v2/blobs/sha256", hex.slice(0, 2), hex, "data");
  }
}

/** An authorization server that issues tokens for {@link DockerRegistry}. */
export class TokenServer {
  #server!: Deno.HttpServer<Deno.NetAddr>;
  /** The scopes that clients have requested. */
  readonly scopes: string[] = [];
  private constructor(readonly authority: TestCa, readonly signer: CertAndKey) {}

  static async start(): Promise<TokenServer> {
    const authority = await createTestCa();
    const server = new TokenServer(authority, await authority.client("signer"));
    const tls = await authority.server("127.0.0.1");
    server.#server = Deno.serve({ hostname: "127.0.0.1", port: 0, ...tls, onListen() {} }, (r) => server.#handle(r));
    return server;
  }

  get url(): string {
    return `https://127.0.0.1:${this.#server.addr.port}/token`;
  }
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.shutdown();
  }

  async #handle(request: Request): Promise<Response> {
    const scope = new URL(request.url).searchParams.get("scope") ?? "";
    this.scopes.push(scope);
    const isRobot = request.headers.get("authorization") === `Basic ${btoa(`${LOGIN.username}:${LOGIN.password}`)}`;
    if (!isRobot) return new Response("{}", { status: 401 });
    const name = /^repository:(.+):pull$/.exec(scope)?.[1];
    return Response.json({ token: await this.token(name, ["pull"]), expires_in: 300 });
  }

  /** Issues a token for one repository. */
  async token(name: string | undefined, actions: string[]): Promise<string> {
    const pem = (text: string) => text.replace(/-----[A-Z ]+-----|\s/g, "");
    const der = Uint8Array.from(atob(pem(this.signer.key)), (c) => c.charCodeAt(0));
    const key = await crypto.subtle.importKey("pkcs8", der, { name: "ECDSA", namedCurve: "P-256" }, false, ["sign"]);
    return await new SignJWT({ access: name === undefined ? [] : [{ type: "repository", name, actions }] })
      .setProtectedHeader({ alg: "ES256", typ: "JWT", x5c: [pem(this.signer.cert)] })
      .setIssuer("convoy-test").setSubject(LOGIN.username).setAudience("registry").setJti(crypto.randomUUID())
      .setIssuedAt().setNotBefore("-1m").setExpirationTime("5m").sign(key);
  }
}
