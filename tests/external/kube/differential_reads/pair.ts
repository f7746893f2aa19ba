/** Runs kube-apiserver and Convoy's API server side by side and sends them the same requests. @module */
import { Agent, request as httpsRequest } from "node:https";
import { customResourceDefinitions, kindDefinitions } from "../../../../apiserver/convoy/mod.ts";
import { builtinKinds } from "../../../../apiserver/builtin/mod.ts";
import { isObject, type JsonObject, parseJson, stringifyJson } from "../../../../shared/base/json/mod.ts";
import { type ApiServer, createApiHandler } from "../../../../apiserver/generic/mod.ts";
import { generateCertificates, type HttpsServer, serveHttps } from "../../../../apiserver/serving/mod.ts";
import { MemoryStorage } from "../../../../apiserver/storage/mod.ts";
import { systemClock } from "../../../../shared/base/runtime/mod.ts";
import { type ControlPlane, startReferencePlane } from "../control_plane.ts";
import { GADGET, GADGET_CRD } from "./gadget.ts";

/** An HTTP request. `${NAME}` in the path or body expands to the resourceVersion or UID recorded as NAME. */
export interface TestRequest {
  /** Sends the body without expanding variables. */
  isLiteral?: true;
  method?: string;
  path: string;
  headers?: Record<string, string>;
  body?: string | JsonObject;
}

/** An HTTP response from either server. */
export interface Reply {
  status: number;
  headers: Record<string, string>;
  text: string;
}

/** An HTTPS client for one of the two servers. */
export class ServerClient {
  readonly #agent = new Agent({ keepAlive: true, rejectUnauthorized: false, maxSockets: 16 });
  /** The resourceVersions and UIDs recorded from this server, by variable name. */
  readonly variables = new Map<string, string>();

  constructor(readonly name: "reference" | "convoy", readonly url: string, readonly token: string) {}

  /** Expands each `${NAME}` in a text. @throws Error if a variable has not been recorded */
  expand(text: string): string {
    return text.replace(/\$\{([\w.-]+)\}/g, (_, name) => {
      const value = this.variables.get(name);
      if (value === undefined) throw new Error(`Variable ${name} has not been recorded for the ${this.name} server`);
      return value;
    });
  }

  send(request: TestRequest): Promise<Reply> {
    const body = request.body === undefined
      ? undefined
      : typeof request.body === "string"
      ? request.body
      : stringifyJson(request.body);
    return new Promise((resolve, reject) => {
      const { hostname, port } = new URL(this.url);
      const outgoing = httpsRequest({
        hostname,
        port,
        agent: this.#agent,
        method: request.method ?? "GET",
        path: this.expand(request.path),
        rejectUnauthorized: false,
        headers: {
          authorization: `Bearer ${this.token}`,
          ...(body === undefined ? {} : { "content-type": "application/json" }),
          ...request.headers,
        },
      }, (response) => {
        let text = "";
        response.setEncoding("utf8").on("data", (chunk) => text += chunk).on("error", reject).on("end", () => {
          const headers: Record<string, string> = {};
          for (const [name, value] of Object.entries(response.headers)) {
            headers[name] = Array.isArray(value) ? value.join(", ") : String(value);
          }
          resolve({ status: response.statusCode ?? 0, headers, text });
        });
      });
      outgoing.setTimeout(
        90_000,
        () => outgoing.destroy(new Error(`${this.name}: ${request.method} ${request.path} timed out`)),
      );
      outgoing.on("error", reject).end(body === undefined || request.isLiteral ? body : this.expand(body));
    });
  }

  /** Reads a watch until it ends, for at most a minute. `text` holds any incomplete last line. */
  watch(request: TestRequest): Promise<Reply & { lines: string[] }> {
    return new Promise((resolve, reject) => {
      const { hostname, port } = new URL(this.url);
      const lines: string[] = [];
      let rest = "";
      let settled = false;
      const outgoing = httpsRequest({
        hostname,
        port,
        agent: false,
        path: this.expand(request.path),
        rejectUnauthorized: false,
        headers: { authorization: `Bearer ${this.token}`, ...request.headers },
      }, (response) => {
        const done = () => {
          if (settled) return;
          settled = true;
          clearTimeout(timer);
          const headers = { "content-type": String(response.headers["content-type"]) };
          resolve({ status: response.statusCode ?? 0, headers, text: rest, lines });
          outgoing.destroy();
        };
        const timer = setTimeout(done, 60_000);
        response.setEncoding("utf8").on("data", (chunk) => {
          const parts = (rest + chunk).split("\n");
          rest = parts.pop()!;
          lines.push(...parts);
        }).on("end", done).on("error", done).on("close", done);
      });
      outgoing.on("error", (error) => settled || reject(error)).end();
    });
  }

  close(): void {
    this.#agent.destroy();
  }
}

/** A kube-apiserver and a Convoy API server that serve the same kinds. */
export class ServerPair {
  private constructor(
    readonly reference: ServerClient,
    readonly convoy: ServerClient,
    readonly controlPlane: ControlPlane,
    readonly storage: MemoryStorage,
    private readonly parts: { api: ApiServer; https: HttpsServer },
  ) {}

  /** Starts both servers and installs the test kinds. */
  static async start(): Promise<ServerPair> {
    // Ignore KUBECONFIG and run without controllers, so that only the test changes objects.
    const controlPlane = await startReferencePlane();
    const servedKinds = new Set(["/Namespace", "/Secret", "/ConfigMap", "/Event", "coordination.k8s.io/Lease"]);
    const storage = new MemoryStorage();
    const kinds = [...builtinKinds((k) => servedKinds.has(`${k.group}/${k.kind}`)), ...kindDefinitions(), GADGET];
    const api = createApiHandler({ kinds, storage, workers: false, version: { gitVersion: "v1.36.3" } });
    const certificates = await generateCertificates(["localhost", "127.0.0.1"], systemClock);
    const https = await serveHttps({
      handler: api,
      authenticator: { authenticate: () => Promise.resolve({ name: "admin", groups: ["system:masters"] }) },
      server: certificates.server,
      clientCaPem: certificates.caPem,
    });
    const reference = new ServerClient("reference", controlPlane.url, controlPlane.token);
    const convoy = new ServerClient("convoy", https.url, "any");
    const pair = new ServerPair(reference, convoy, controlPlane, storage, { api, https });
    try {
      await pair.#install();
    } catch (error) {
      await pair.close();
      throw error;
    }
    return pair;
  }

  async #install(): Promise<void> {
    const crds = [...customResourceDefinitions() as unknown as JsonObject[], GADGET_CRD];
    const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    for (const body of crds) {
      const reply = await this.reference.send({ method: "POST", path, body, isLiteral: true });
      if (reply.status !== 201) throw new Error(`Cannot install a CRD on the reference server: ${reply.text}`);
    }
    for (const crd of crds) {
      const { group, names, versions } = crd["spec"] as { group: string; names: JsonObject; versions: JsonObject[] };
      for (const deadline = Date.now() + 90_000;;) {
        const reply = await this.reference.send({ path: `/apis/${group}/${versions[0]!["name"]}/${names["plural"]}` });
        if (reply.status === 200) break;
        if (Date.now() > deadline) {
          throw new Error(`The reference server does not serve ${names["plural"]}: ${reply.text}`);
        }
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    }
  }

  async sendToBoth(request: TestRequest): Promise<{ reference: Reply; convoy: Reply }> {
    const [reference, convoy] = await Promise.all([this.reference.send(request), this.convoy.send(request)]);
    return { reference, convoy };
  }

  /** Writes to both servers and records `rv.NAME` and `uid.NAME`. @throws Error if either write fails */
  async write(request: TestRequest, name?: string): Promise<void> {
    for (const server of [this.reference, this.convoy]) {
      const reply = await server.send(request);
      if (reply.status >= 300) {
        throw new Error(`${server.name}: ${request.method} ${request.path}: ${reply.status} ${reply.text}`);
      }
      const meta = (parseJson(reply.text) as JsonObject)["metadata"];
      if (!name || !isObject(meta)) continue;
      server.variables.set(`rv.${name}`, String(meta["resourceVersion"]));
      server.variables.set(`uid.${name}`, String(meta["uid"]));
    }
  }

  async close(): Promise<void> {
    this.reference.close();
    this.convoy.close();
    await this.parts.https.close(200);
    await this.parts.api.close();
    await this.storage.close();
    await this.controlPlane.stop();
  }
}
