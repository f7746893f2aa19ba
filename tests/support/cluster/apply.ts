/**
 * Fixtures for the apply tests. The target is an in-process API server by default, and a real control plane when
 * `tests/external/kube/apply` runs the tests.
 * @module
 */
import assert from "node:assert/strict";
import type { Release, ReleaseSpec } from "../../../shared/api/mod.ts";
import { builtinKinds } from "../../../apiserver/builtin/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import {
  createKubeClient,
  type KubeClient,
  parseApiVersion,
  type Resource,
  type Transport,
  type TransportRequest,
  type Unstructured,
} from "../../../shared/kube/client/mod.ts";
import { createApiHandler, inProcessTransport } from "../../../apiserver/generic/mod.ts";
import { MemoryStorage } from "../../../apiserver/storage/mod.ts";
import type { Target } from "../../../shared/cluster/target/mod.ts";
import { eventually } from "../base/mod.ts";
import {
  applyObject,
  type ApplyOptions,
  type ApplyOutcome,
  desiredObject,
  dryRunApply,
} from "../../../shared/cluster/apply/mod.ts";

export interface TestServer {
  /** Set if several tests share the server, so that each target needs its own namespace. */
  isShared?: true;
  connect(): Promise<Transport>;
  close(): Promise<void>;
}

let namespace = "t1";
let targets = 0;
let startServer = startInProcessServer;

function startInProcessServer(): Promise<TestServer> {
  const storage = new MemoryStorage();
  const handler = createApiHandler({ kinds: builtinKinds(), storage, serveCrds: true });
  return Promise.resolve({
    connect: () => Promise.resolve(inProcessTransport(handler, { name: "admin", groups: ["system:masters"] })),
    async close() {
      await handler.close();
      await storage.close();
    },
  });
}

/** Replaces the in-process API server for all targets that are started afterwards. */
export function runTestsOn(start: () => Promise<TestServer>): void {
  startServer = start;
}

/** Builds a Release with a UID and the defaults that applies depend on. */
export function release(spec: Partial<ReleaseSpec> = {}, name = "shop"): Release {
  return {
    apiVersion: "convoy.kumodo.io/v1alpha1",
    kind: "Release",
    metadata: { name, namespace: "fleet", uid: `uid-${name}` },
    spec: { drift: { mode: "Report" }, render: { type: "Auto" }, ...spec } as ReleaseSpec,
  };
}

/** Builds an object in the namespace that the current test uses. */
export function object(apiVersion: string, kind: string, name: string, content: object = {}, metadata: object = {}) {
  return { apiVersion, kind, metadata: { name, namespace, ...metadata }, ...content } as unknown as Unstructured;
}

/** Builds a Deployment with one container named `c`. */
export function deployment(image = "img:1", spec: object = {}, container: object = {}): Unstructured {
  return object("apps/v1", "Deployment", "web", {
    spec: {
      selector: { matchLabels: { app: "web" } },
      template: { metadata: { labels: { app: "web" } }, spec: { containers: [{ name: "c", image, ...container }] } },
      ...spec,
    },
  });
}

export function getSpec(manifest: Unstructured): JsonObject {
  return manifest.spec as JsonObject;
}

/** Returns the first container of a workload. */
export function getContainer(manifest: Unstructured): JsonObject {
  return (manifest.spec as { template: { spec: { containers: JsonObject[] } } }).template.spec.containers[0]!;
}

const NAMESPACES: Resource = { group: "", version: "v1", plural: "namespaces", kind: "Namespace", namespaced: false };

/** Derives the API resource of a built-in or `demo.example` object without discovery. */
export function getResource(manifest: Unstructured): Resource {
  const namespaced = !["Namespace", "CustomResourceDefinition", "ClusterRole", "ValidatingWebhookConfiguration"]
    .includes(manifest.kind);
  return {
    ...parseApiVersion(manifest.apiVersion),
    kind: manifest.kind,
    plural: `${manifest.kind.toLowerCase()}s`,
    namespaced,
  };
}

/** A target cluster that records and intercepts requests. Dispose of it with `await using`. */
export class TestTarget {
  /** The requests sent through `target`, as `VERB plural`. Dry runs have the suffix `?dry`. */
  readonly requests: string[] = [];
  /** Called before each request through `target`. It can make a concurrent change, or throw to fail the request. */
  before: ((request: TransportRequest) => void | Promise<void>) | undefined;
  readonly target: Target;

  readonly #namespace = namespace;

  /** @param client acts as another user, whose requests are neither recorded nor intercepted */
  private constructor(readonly server: TestServer, readonly client: KubeClient, inner: Transport) {
    const transport: Transport = {
      request: async (request) => {
        const [path, query = ""] = request.path.split("?");
        const plural = path!.split("/").at(request.method === "POST" ? -1 : -2);
        this.requests.push(`${request.method} ${plural}${query.includes("dryRun") ? "?dry" : ""}`);
        await this.before?.(request);
        return await inner.request(request);
      },
      close: () => inner.close(),
    };
    this.target = { key: "fleet/c1", client: createKubeClient(transport) } as unknown as Target;
  }

  /** Starts a target and creates its namespace. */
  static async start({ allowsPods = false } = {}): Promise<TestTarget> {
    const server = await startServer();
    if (server.isShared) namespace = `apply-${Date.now().toString(36)}-${targets++}`;
    const target = new TestTarget(server, createKubeClient(await server.connect()), await server.connect());
    await target.client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
    if (server.isShared && !allowsPods) {
      // The workloads name images that do not exist, so a kubelet must not get their Pods.
      await target.client.raw({
        method: "POST",
        path: `/api/v1/namespaces/${namespace}/resourcequotas`,
        body: { metadata: { name: "no-pods" }, spec: { hard: { pods: "0" } } },
      });
    }
    return target;
  }

  /**
   * Creates a CRD in the group `demo.example` and waits until it is served. The last version is the storage version.
   *
   * @param spec the schema of `spec`; if omitted, any fields are allowed
   */
  async define(kind: string, versions: readonly string[] = ["v1"], spec?: JsonObject): Promise<void> {
    const plural = `${kind.toLowerCase()}s`;
    const definition = object("apiextensions.k8s.io/v1", "CustomResourceDefinition", `${plural}.demo.example`, {
      spec: {
        group: "demo.example",
        scope: "Namespaced",
        names: { kind, plural },
        versions: versions.map((name) => ({
          name,
          served: true,
          storage: name === versions.at(-1),
          schema: {
            openAPIV3Schema: {
              type: "object",
              ...(spec ? { properties: { spec } } : { "x-kubernetes-preserve-unknown-fields": true }),
            },
          },
        })),
      },
    });
    delete definition.metadata.namespace;
    await this.apply(definition);
    const resource = getResource(object("demo.example/v1", kind, "x"));
    await eventually(() => this.client.list(resource, { namespace }), { on: `${plural} are served`, timeout: 60_000 });
    this.requests.length = 0;
  }

  resource(manifest: Unstructured): Resource {
    return getResource(manifest);
  }

  /** Applies a manifest as the Release controller does. */
  async apply(manifest: Unstructured, owner = release(), options: ApplyOptions = {}): Promise<ApplyOutcome> {
    const resource = getResource(manifest);
    return await applyObject(this.target, resource, desiredObject(manifest, owner, resource), owner, options);
  }

  async dryRun(manifest: Unstructured, owner = release()) {
    const resource = getResource(manifest);
    return await dryRunApply(this.target, resource, desiredObject(manifest, owner, resource), owner);
  }

  /** Applies to an existing object. Asserts that the dry run predicted the result, and that the result is stable. */
  async converge(manifest: Unstructured): Promise<Unstructured> {
    const content = ({ metadata, status: _status, ...rest }: Unstructured) => ({ ...rest, labels: metadata.labels });
    const predicted = content((await this.dryRun(manifest))!.result);
    await this.apply(manifest);
    assert.deepEqual(content(await this.live(manifest)), predicted);
    assert.deepEqual(content((await this.dryRun(manifest))!.result), predicted);
    await this.apply(manifest);
    const live = await this.live(manifest);
    assert.deepEqual(content(live), predicted);
    return live;
  }

  async live<T = Unstructured>(manifest: Unstructured): Promise<T> {
    return await this.client.get<Unstructured>(getResource(manifest), manifest.metadata) as T;
  }

  /** Sends a merge patch as another field manager. */
  async edit(manifest: Unstructured, patch: object, fieldManager = "edit", subresource?: string): Promise<void> {
    await this.client.patch(getResource(manifest), manifest.metadata, { type: "merge", body: patch }, {
      fieldManager,
      ...(subresource ? { subresource } : {}),
    });
  }

  /** Returns the object's field managers as `manager/Operation`, excluding Kubernetes controllers. */
  async managers(manifest: Unstructured): Promise<string[]> {
    return ((await this.live(manifest)).metadata.managedFields ?? []).map((e) => `${e.manager}/${e.operation}`)
      .filter((m) => !m.startsWith("kube-")).sort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.server.isShared) await this.client.delete(NAMESPACES, { name: this.#namespace });
    this.client.close();
    this.target.client.close();
    await this.server.close();
  }
}
