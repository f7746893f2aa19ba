/** Runs only the roles that a test selects, in virtual time. The test takes the place of the others. @module */
import type { SimCluster } from "../../apiserver/simcluster/cluster.ts";
import { releaseRole } from "../../controllers/release/mod.ts";
import type { Release } from "../../shared/api/mod.ts";
import type { KubeClient, Transport, TransportRequest } from "../../shared/kube/client/mod.ts";
import type { Role } from "../../shared/role/mod.ts";
import { BareHub } from "./bare_hub.ts";
import { condition } from "./hub_user.ts";
import { Installation } from "./installation.ts";
import { Link } from "./platform/link.ts";
import { type SimulatedPlatform, startSimulatedPlatform } from "./platform/simulated.ts";
import { restartingClient } from "./restarts.ts";

const TIMEOUT_MS = 15_000;

export class SelectedRoles implements AsyncDisposable {
  readonly events: string[] = [];
  /** The requests to each target cluster as `METHOD path`, excluding watches and version and discovery requests. */
  readonly targetLog: Map<string, string[]>;
  readonly #installation: Installation;

  private constructor(readonly server: BareHub, private readonly platform: SimulatedPlatform) {
    this.targetLog = new Map(Object.keys(platform.clusters).map((name) => [name, []]));
    this.#installation = new Installation(platform, () => server.connectLogged());
  }

  /** Starts the API server and the simulated clusters c1 and c2. Only the named ones get a Cluster object. */
  static async start(clusters: string[] = ["c1"]): Promise<SelectedRoles> {
    const platform = await startSimulatedPlatform(["c1", "c2"], false, {
      cluster: { delays: { ready: 10, job: 10, bind: 5, address: 5 }, children: false },
    });
    const env = new SelectedRoles(await BareHub.start({ clock: platform.clock }), platform);
    for (const name of clusters) await env.addCluster(name);
    return env;
  }

  sim(name = "c1"): SimCluster {
    return this.platform.clusters[name]!.sim;
  }

  /** Returns a client with which the test can access a target cluster directly. */
  async target(name = "c1"): Promise<KubeClient> {
    return restartingClient(await this.sim(name).client());
  }

  async addCluster(name: string): Promise<void> {
    await this.server.addCluster(name, this.platform.clusters[name]!.kubeconfig);
  }

  /**
   * Starts a process with the roles. Returns a function that kills it.
   * @param hold can delay each request to the hub
   */
  run(roles: Role[] = [releaseRole], hold?: (request: TransportRequest) => Promise<void> | undefined): () => void {
    const link = new Link(this.platform.clock, this.platform.noteActivity);
    const observe = (inner: Transport, side: string): Transport => ({
      ...inner,
      request: async (request) => {
        if (side === "hub") await hold?.(request);
        else this.#logRequest(side, request);
        return await inner.request(request);
      },
      close: () => inner.close(),
    });
    const process = this.#installation.launch(`process-${this.#installation.processes.size}`, {
      roles,
      artifacts: this.server.artifacts,
      events: {
        event: (object, type, reason, message) =>
          this.events.push([object.metadata.name, type, reason, message].join(" ")),
      },
      roleOptions: { workers: 4, healthWriteMs: 20 },
      intercept: (inner, side, process) => link.wrap(observe(inner, side), process),
    });
    return () => process.die();
  }

  #logRequest(cluster: string, { method, path, headers }: TransportRequest): void {
    const isDiscovery = /^\/(version|apis?|openapi)\b[^?]*$/.test(path) && path.split("/").length <= 4;
    if (isDiscovery || /[?&]watch=/.test(path)) return;
    const user = headers?.["impersonate-user"] ?? headers?.["Impersonate-User"];
    this.targetLog.get(cluster)!.push(`${method} ${path}${user ? ` as ${user}` : ""}`);
  }

  /** Publishes the files as a new revision of a GitRepository, and returns the revision. */
  push(files: Record<string, string>, name?: string): Promise<string> {
    return this.server.push(files, name);
  }

  /** Waits until the Release satisfies the predicate. The timeout error includes the Events. */
  until(name: string, predicate: (release: Release) => boolean, description: string): Promise<Release> {
    return this.server.until(name, predicate, description, TIMEOUT_MS).catch((error) => {
      throw new Error([error.message, ...this.events].join("\n  "));
    });
  }

  /** Waits until `Applied` has the given reason and message for the current generation. */
  async untilApplied(name: string, reason = "Applied", message = /./): Promise<Release> {
    return await this.until(name, (r) => {
      const applied = condition(r, "Applied");
      return applied?.reason === reason && message.test(applied.message) &&
        applied.observedGeneration === r.metadata.generation;
    }, `Applied with ${reason} ${message}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#installation.killAll();
    await this.server[Symbol.asyncDispose]();
    await this.platform[Symbol.asyncDispose]();
  }
}

/** Returns a ConfigMap manifest as YAML. */
export function configMap(name: string, data: Record<string, string> = { a: "1" }, namespace = "default"): string {
  return `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}, namespace: ${namespace}}\ndata: ${
    JSON.stringify(data)
  }\n`;
}
