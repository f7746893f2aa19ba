/**
 * Convoy's API without authorization and admission, for tests that take the place of some roles and write their status.
 * @module
 */
import {
  type ApiServer,
  type ApiServerOptions,
  createApiHandler,
  inProcessTransport,
} from "../../apiserver/generic/mod.ts";
import { servedKinds } from "../../apiserver/mod.ts";
import { MemoryStorage, type Storage } from "../../apiserver/storage/mod.ts";
import { API_VERSION, GIT_REPOSITORIES, type GitRepository, NAMESPACES } from "../../shared/api/mod.ts";
import { type Clock, systemClock } from "../../shared/base/runtime/mod.ts";
import { createKubeClient, type KubeClient, type Transport } from "../../shared/kube/client/mod.ts";
import { FakeArtifacts } from "./fake_artifacts.ts";
import { HubUser, NS } from "./hub_user.ts";
import { restartingClient, type StopController } from "./restarts.ts";

interface BareHubOptions extends Partial<Pick<ApiServerOptions, "admit" | "kinds">> {
  clock?: Clock;
  storage?: Storage;
  /** The name and the field manager of the user. @default "test" */
  user?: string;
  stopController?: StopController;
}

export class BareHub extends HubUser {
  readonly artifacts = new FakeArtifacts();
  readonly storage: Storage;
  readonly api: ApiServer;
  /** The requests of {@link connectLogged}, each formatted as `METHOD path`. */
  readonly log: string[] = [];
  #revision = 0;

  constructor({ clock = systemClock, user = "test", stopController, ...options }: BareHubOptions = {}) {
    const storage = options.storage ?? new MemoryStorage({ clock });
    const api = createApiHandler({ ...options, kinds: options.kinds ?? servedKinds(), storage, clock });
    super(restartingClient(createKubeClient(connectAdmin(api, user), { clock }), stopController), user);
    this.storage = storage;
    this.api = api;
  }

  /** Returns a hub that has the namespace of the tests. */
  static async start(options?: BareHubOptions): Promise<BareHub> {
    const hub = new BareHub(options);
    await hub.createNamespace();
    return hub;
  }

  async createNamespace(name: string = NS): Promise<void> {
    await this.client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
  }

  connect(user: string): Transport {
    return connectAdmin(this.api, user);
  }

  connectLogged(): Transport {
    const inner = this.connect("test");
    return {
      ...inner,
      request: (request) => {
        this.log.push(`${request.method} ${request.path}`);
        return inner.request(request);
      },
      close: () => inner.close(),
    };
  }

  loggedClient(): KubeClient {
    return createKubeClient(this.connectLogged());
  }

  /** Publishes the files as a new revision in a GitRepository's status, and returns the revision. */
  async push(files: Record<string, string>, name = "apps"): Promise<string> {
    const digest = this.artifacts.add(files);
    const revision = `main@sha1:${String(++this.#revision).padStart(4, "0")}`;
    await this.source(
      name,
      { artifact: { digest, revision, lastUpdateTime: "2026-01-01T00:00:00Z" } },
      "True",
      "Fetched",
      revision,
    );
    return revision;
  }

  /** Sets a GitRepository's status. */
  async source(name: string, status: object, ready: string, reason: string, message: string): Promise<void> {
    const created = await this.apply<GitRepository>(GIT_REPOSITORIES, {
      apiVersion: API_VERSION,
      kind: "GitRepository",
      metadata: { name, namespace: NS },
      spec: { url: "https://example.test/apps.git" },
    });
    await this.client.update(GIT_REPOSITORIES, {
      ...created,
      status: {
        ...created.status,
        ...status,
        observedGeneration: created.metadata.generation,
        conditions: [{
          type: "Ready",
          status: ready,
          reason,
          message,
          observedGeneration: created.metadata.generation,
          lastTransitionTime: "2026-01-01T00:00:00Z",
        }],
      },
    } as GitRepository, { subresource: "status" });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.api.close();
    await this.storage.close();
  }
}

function connectAdmin(api: ApiServer, name: string): Transport {
  return inProcessTransport(api, { name, groups: ["system:masters"] });
}
