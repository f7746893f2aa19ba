/** A simulated cluster with its API server, storage, controllers and faults. It opens on the first request. @module */
import {
  type ApiHandler,
  type ApiServer,
  createApiHandler,
  inProcessTransport,
  parseRequest,
  type RequestAttributes,
  type ServerRequest,
  type ServerResponse,
  type UserInfo,
} from "../generic/mod.ts";
import { MemoryStorage, SqliteStorage, type Storage } from "../storage/mod.ts";
import { builtinKinds } from "../builtin/mod.ts";
import { createKubeClient, failure, type KubeClient, StatusError } from "../../shared/kube/client/mod.ts";
import { stringifyJson } from "../../shared/base/json/mod.ts";
import { type Clock, type Logger, sleep } from "../../shared/base/runtime/mod.ts";
import { seedCluster } from "./seed.ts";
import { Engine } from "./engine.ts";
import { FaultState, matches } from "./faults.ts";
import { type LogSource, servePodLog } from "./pod_log.ts";
import { createSimStore } from "./store.ts";
import type { Delays, ImpersonationRule } from "./types.ts";

/** The user that a cluster's kubeconfig authenticates as. */
export const ADMIN: UserInfo = { name: "admin", groups: ["system:masters", "system:authenticated"] };

/** Thrown for requests and open watches while a simulated cluster is down. */
export class ClusterDown extends Error {
  override readonly name = "ClusterDown";
  constructor(name: string) {
    super(`The simulated cluster ${name} is down`);
  }
}

export interface SimClusterOptions {
  name: string;
  /** Path of the SQLite file. If unset, objects are stored in memory. */
  file?: string;
  /** Storage to use instead of `file`, so that the caller can inspect it. The cluster closes it. */
  storage?: Storage;
  clock: Clock;
  logger: Logger;
  delays: Delays;
  kubeVersion?: string | undefined;
  /** Whether workloads get ReplicaSets, Pods and claims. */
  children: boolean;
  nodes: number;
  /** The token that the server accepts for this cluster, which ServiceAccounts get too. */
  token?: string;
  /** Permissions of impersonated users. If unset, they may do everything. */
  impersonation?: ImpersonationRule[];
  kubeconfig(): string;
}

interface Components {
  storage: Storage;
  handler: ApiServer;
  engine: Engine;
}

/** A simulated cluster. Requests through `handle` are subject to injected faults and impersonation rules. */
export class SimCluster implements ApiHandler {
  readonly name: string;
  readonly faults = new FaultState();
  /** Replaces the logs of the containers for which it returns a stream. */
  logSource: LogSource | undefined;
  readonly #options: SimClusterOptions;
  readonly #interrupts = new Set<() => void>();
  #opened: Promise<Components> | undefined;
  #closed = false;

  constructor(options: SimClusterOptions) {
    this.#options = options;
    this.name = options.name;
    this.faults.onChange(() => {
      if (this.faults.current.down) { for (const interrupt of [...this.#interrupts]) interrupt(); }
    });
  }

  get opened(): boolean {
    return this.#opened !== undefined;
  }

  /** Returns the kubeconfig YAML for kubectl or for a Cluster's Secret. */
  kubeconfig(): string {
    return this.#options.kubeconfig();
  }

  /** Returns an in-process client for tests that bypasses faults and impersonation rules. Close it after use. */
  async client(): Promise<KubeClient> {
    const { handler } = await this.#open();
    return createKubeClient(inProcessTransport(handler, ADMIN), { clock: this.#options.clock });
  }

  /** Resolves when the controllers are idle until the clock advances. */
  async settled(): Promise<void> {
    const { engine, handler } = await this.#open();
    // The garbage collector and the controllers create work for each other.
    for (let i = 0; i < 3; i++) {
      await engine.settled();
      await handler.settled();
    }
    await engine.settled();
  }

  /** Handles an external request, applying faults and impersonation rules. @throws ClusterDown */
  async handle(request: ServerRequest): Promise<ServerResponse> {
    const { slow, down } = this.faults.current;
    if (down || this.#closed) throw new ClusterDown(this.name);
    if (slow) await this.#failWhenDown(sleep(this.#options.clock, slow, request.signal));
    const info = parseRequest(request.method, request.path);
    try {
      if (info) {
        this.faults.rejectIfMatched(info);
        const reason = checkAccess(this.#options.impersonation, request.user, info);
        if (reason) {
          throw failure(403, "Forbidden", reason, { name: info.name, group: info.group, kind: info.resource });
        }
      }
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      return {
        status: error.code,
        headers: { "content-type": "application/json" },
        body: stringifyJson(error.status),
      };
    }
    const { handler } = await this.#open();
    const isLog = info?.verb === "get" && info.group === "" && info.resource === "pods" && info.subresource === "log";
    const response = await this.#failWhenDown(
      isLog ? servePodLog(handler, request, this.#options.clock, this.logSource) : handler.handle(request),
    );
    const { body } = response;
    return typeof body === "string" || body instanceof Uint8Array
      ? response
      : { ...response, body: this.#streamUntilDown(body) };
  }

  /** Ends watches and controllers, and closes the store. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    for (const interrupt of [...this.#interrupts]) interrupt();
    const opened = await this.#opened?.catch(() => undefined);
    if (!opened) return;
    await opened.engine.stop();
    await opened.handler.close();
    await opened.storage.close();
  }

  #open(): Promise<Components> {
    if (this.#closed) return Promise.reject(new ClusterDown(this.name));
    this.#opened ??= this.#startComponents().catch((error) => {
      // Clear the failed attempt so that the next request opens the cluster again.
      this.#opened = undefined;
      throw error;
    });
    return this.#opened;
  }

  async #startComponents(): Promise<Components> {
    const { file, clock, logger, delays, children, nodes, token = "simulated" } = this.#options;
    const storage = this.#options.storage ??
      (file ? new SqliteStorage(file, { clock }) : new MemoryStorage({ history: { count: 500 }, clock }));
    const gitVersion = this.#options.kubeVersion ?? "v1.36.3";
    const [major = "", minor = ""] = gitVersion.match(/\d+/g) ?? [];
    const handler = createApiHandler({
      storage,
      kinds: builtinKinds(),
      clock,
      logger,
      serveCrds: true,
      version: { major, minor, gitVersion },
    });
    const store = createSimStore(handler, storage);
    await seedCluster(store, nodes, clock.now());
    const engine = new Engine({ storage, store, faults: this.faults, delays, children, token, clock, logger });
    await engine.start();
    return { storage, handler, engine };
  }

  /** Settles like `promise`, but rejects with ClusterDown as soon as the cluster goes down. */
  #failWhenDown<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const interrupt = () => {
        this.#interrupts.delete(interrupt);
        reject(new ClusterDown(this.name));
      };
      this.#interrupts.add(interrupt);
      promise.then(resolve, reject).finally(() => this.#interrupts.delete(interrupt));
    });
  }

  /** Wraps a response stream so that it fails when the cluster goes down. */
  async *#streamUntilDown(body: AsyncIterable<string>): AsyncIterable<string> {
    const iterator = body[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await this.#failWhenDown(iterator.next());
        if (next.done) return;
        yield next.value;
      }
    } finally {
      // Do not await this, because an idle watch returns only after its next event.
      iterator.return?.().catch(() => {});
    }
  }
}

/**
 * Returns the 403 message for a denied request, or undefined if it is allowed. A request is allowed if there are no
 * rules, the user is in `system:masters`, the path is not a resource (such as discovery), or a rule matches.
 */
function checkAccess(
  rules: readonly ImpersonationRule[] | undefined,
  user: UserInfo,
  request: RequestAttributes,
): string | undefined {
  if (!rules || user.groups.includes("system:masters") || !request.isResourceRequest) return undefined;
  const allowed = rules.some((rule) =>
    matches(rule.user, user.name) && matches(rule.namespace, request.namespace) && matches(rule.group, request.group) &&
    matches(rule.resource, request.resource) &&
    (!rule.verbs || rule.verbs.includes("*") || rule.verbs.includes(request.verb))
  );
  if (allowed) return undefined;
  const resource = request.group ? `${request.resource}.${request.group}` : request.resource;
  const scope = request.namespace ? `in the namespace "${request.namespace}"` : "at the cluster scope";
  return `${resource}${
    request.name ? ` "${request.name}"` : ""
  } is forbidden: User "${user.name}" cannot ${request.verb} resource ` +
    `"${request.resource}" in API group "${request.group}" ${scope}`;
}
