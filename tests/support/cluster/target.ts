/**
 * Fixtures for the tests of `shared/cluster/target`, with a fake Convoy API server and a fake target cluster.
 * @module
 */
import assert from "node:assert/strict";
import type { Cluster, Secret } from "../../../shared/api/mod.ts";
import {
  type Informer,
  type InformerFactory,
  type InformerHandler,
  KubeconfigError,
  type KubeObject,
  type Resource,
  type Transport,
  TransportError,
  type TransportResponse,
} from "../../../shared/kube/client/mod.ts";
import { FakeClock } from "../base/fake_clock.ts";
import { captureLogger, createTinyServer } from "../base/mod.ts";
import { createTargets, type TargetsOptions } from "../../../shared/cluster/target/mod.ts";

export const MAPS: Resource = { group: "", version: "v1", plural: "configmaps", kind: "ConfigMap", namespaced: true };

/** A fake target cluster whose responses the test controls. */
export class FakeCluster {
  /** The kubeconfig of each connection that was opened. */
  connects: string[] = [];
  requests: string[] = [];
  down: Error | undefined;
  /** Returns 401 for all requests if true, or only for those that use the given kubeconfig. */
  unauthorized: boolean | string = false;
  /** Delays the responses to ConfigMap requests until it resolves. */
  gate: Promise<void> | undefined;
  /** The UID of the kube-system namespace and the cluster's resourceVersion. */
  identity = { id: "one", revision: "100" };
  unserved = false;
  /** A plain-text response, as from a proxy, for requests whose path contains `path`. */
  plainResponse: { code: number; text: string; path?: string } | undefined;
  hang = false;
  streams: { send(event: object): void; end(error?: Error): void; path: string; closed: boolean }[] = [];

  connect(kubeconfig: string): Transport {
    this.connects.push(kubeconfig);
    const pending = new Set<(error: Error) => void>();
    return {
      server: "https://fake",
      request: (request) => {
        this.requests.push(`${request.method} ${request.path.split("?")[0]} ${kubeconfig}`);
        if (this.down) return Promise.reject(this.down);
        if (this.plainResponse && request.path.includes(this.plainResponse.path ?? "")) {
          const { code, text } = this.plainResponse;
          return Promise.resolve({ ...jsonResponse(code, {}), text: () => Promise.resolve(text) });
        }
        if (this.hang) {
          return new Promise((_resolve, reject) => {
            pending.add(reject);
            request.signal?.addEventListener("abort", () => reject(request.signal!.reason));
          });
        }
        if (this.unauthorized === true || this.unauthorized === kubeconfig) {
          return Promise.resolve(
            jsonResponse(401, { kind: "Status", apiVersion: "v1", code: 401, reason: "Unauthorized" }),
          );
        }
        if (request.path.startsWith("/api/v1/namespaces?")) {
          const { id: uid, revision: resourceVersion } = this.identity;
          return Promise.resolve(jsonResponse(200, { metadata: { resourceVersion }, items: [{ metadata: { uid } }] }));
        }
        if (this.unserved && request.path.includes("/configmaps")) {
          const page: TransportResponse = {
            ...jsonResponse(404, {}),
            text: () => Promise.resolve("404 page not found\n"),
          };
          return Promise.resolve(page);
        }
        if (request.path.includes("watch=true")) {
          return Promise.resolve(this.#stream(request.path, request.signal, pending));
        }
        if (request.path === "/version") return Promise.resolve(jsonResponse(200, { gitVersion: "v1.36.3" }));
        if (request.path === "/api") {
          const resources = [{ resource: "configmaps", responseKind: { kind: "ConfigMap" }, scope: "Namespaced" }];
          return Promise.resolve(jsonResponse(200, {
            kind: "APIGroupDiscoveryList",
            items: [{ metadata: {}, versions: [{ version: "v1", resources }] }],
          }));
        }
        if (request.path === "/api/v1") {
          const resources = this.unserved ? [] : [{ name: "configmaps", kind: "ConfigMap", namespaced: true }];
          return Promise.resolve(jsonResponse(200, { kind: "APIResourceList", resources }));
        }
        if (request.path === "/apis") {
          return Promise.resolve(jsonResponse(200, { kind: "APIGroupDiscoveryList", items: [] }));
        }
        const map = jsonResponse(200, { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "x" } });
        return (this.gate ?? Promise.resolve()).then(() => map);
      },
      close() {
        for (const fail of [...pending]) fail(new TransportError("closed"));
      },
    };
  }

  #stream(path: string, signal: AbortSignal | undefined, pending: Set<(error: Error) => void>): TransportResponse {
    const queue: string[] = [];
    let end: { error?: Error } | undefined;
    let notify = () => {};
    const stream = {
      path,
      closed: false,
      send: (event: object) => {
        queue.push(JSON.stringify(event));
        notify();
      },
      end: (error?: Error) => {
        end = error ? { error } : {};
        notify();
      },
    };
    this.streams.push(stream);
    pending.add(stream.end);
    signal?.addEventListener("abort", () => stream.end(signal.reason), { once: true });
    return {
      status: 200,
      headers: {},
      text: () => Promise.resolve(""),
      async *lines() {
        try {
          for (;;) {
            while (queue.length > 0) yield queue.shift()!;
            if (end?.error) throw end.error;
            if (end) return;
            await new Promise<void>((resolve) => notify = resolve);
          }
        } finally {
          stream.closed = true;
          pending.delete(stream.end);
        }
      },
    };
  }
}

function jsonResponse(status: number, body: object): TransportResponse {
  return {
    status,
    headers: {},
    text: () => Promise.resolve(JSON.stringify(body)),
    lines: () => {
      throw new Error("not a stream");
    },
  };
}

export function createFixture(options: Partial<TargetsOptions> = {}) {
  const clock = new FakeClock();
  const hub = createTinyServer();
  const fake = new FakeCluster();
  const abort = new AbortController();
  const handlers = new Set<InformerHandler<KubeObject>>();
  const clusters = new Map<string, Cluster>();
  const informer = {
    synced: true,
    get: (key: string) => clusters.get(key),
    addHandler(handler: InformerHandler<KubeObject>) {
      handlers.add(handler);
      return () => void handlers.delete(handler);
    },
    whenSynced: () => Promise.resolve(),
  } as unknown as Informer<KubeObject>;
  // Simulate a process that may get Secrets but not list or watch them.
  hub.client.watch = () => Promise.reject(new TransportError("no watch"));
  hub.client.list = () => Promise.reject(new TransportError("no list"));
  const logger = captureLogger();
  const targets = createTargets({
    client: hub.client,
    informers: { for: () => informer } as unknown as InformerFactory,
    clock,
    logger,
    signal: abort.signal,
    connect(kubeconfig, label) {
      if (kubeconfig.startsWith("bad")) throw new KubeconfigError(`Cannot use the kubeconfig in ${label}: no`);
      return fake.connect(kubeconfig);
    },
    connectInCluster: () => fake.connect("in-cluster"),
    ...options,
  });
  const changes: string[] = [];
  targets.onChange((key, reachable) => changes.push(`${key} ${reachable}`));
  let generation = 0;
  const set = (name: string, spec: Partial<Cluster["spec"]> = {}) => {
    const key = `fleet/${name}`;
    const old = clusters.get(key);
    const cluster = {
      apiVersion: "convoy.kumodo.io/v1alpha1",
      kind: "Cluster",
      metadata: { namespace: "fleet", name, uid: name, generation: ++generation, resourceVersion: String(generation) },
      spec: { kubeconfigSecretRef: { name: `${name}-kubeconfig`, key: "kubeconfig" }, ...spec },
    } as Cluster;
    clusters.set(key, cluster);
    for (const h of handlers) old ? h.onUpdate?.(old, cluster) : h.onAdd?.(cluster);
    return cluster;
  };
  const secret = (name: string, data: Record<string, string>) =>
    hub.objects.set(`secrets/fleet/${name}-kubeconfig`, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { namespace: "fleet", name: `${name}-kubeconfig`, resourceVersion: String(Math.random()) },
      data: Object.fromEntries(Object.entries(data).map(([k, v]) => [k, btoa(v)])),
    } as Secret);
  return {
    clock,
    hub,
    fake,
    targets,
    changes,
    set,
    secret,
    logger,
    drop(name: string) {
      const cluster = clusters.get(`fleet/${name}`)!;
      clusters.delete(`fleet/${name}`);
      for (const h of handlers) h.onDelete?.(cluster);
    },
    async end() {
      abort.abort();
      await clock.advance(0);
      assert.equal(clock.pending, 0, "timers are still pending");
      assert(fake.streams.every((s) => s.closed), "watch streams are still open");
    },
  };
}

export const CONFIG_MAP_KEY = { name: "x", namespace: "n" };
