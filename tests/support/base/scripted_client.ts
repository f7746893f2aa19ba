/** A fake Kubernetes client that lets the test respond to each list and watch request. @module */
import type {
  KubeClient,
  KubeList,
  KubeObject,
  ListOptions,
  Resource,
  WatchEvent,
  WatchOptions,
} from "../../../shared/kube/client/mod.ts";

/** A pending list request. */
export interface ListCall {
  verb: "list";
  resource: Resource;
  options: ListOptions;
  respond(resourceVersion: string, items: KubeObject[], continueToken?: string): void;
  fail(error: Error): void;
}

/** A pending watch request. */
export interface WatchCall {
  verb: "watch";
  resource: Resource;
  options: WatchOptions;
  /** Accepts the watch and returns its event stream. */
  open(): WatchStream;
  fail(error: Error): void;
}

/** A watch stream that the test controls. */
export interface WatchStream {
  send(...events: WatchEvent<KubeObject>[]): void;
  end(): void;
  break(error: Error): void;
  /** Whether the client has stopped reading the stream. */
  readonly closed: boolean;
}

/** A fake client and the requests that it received. */
export interface ScriptedClient {
  client: KubeClient;
  /** Waits for the next request. @throws Error if it is not a list request. */
  list(): Promise<ListCall>;
  watch(): Promise<WatchCall>;
  /** The number of requests that the test has not retrieved yet. */
  readonly waiting: number;
  /** All requests so far, each as `list`, `watch initial` or `watch <resourceVersion>`. */
  readonly log: string[];
}

/** Creates a scripted client. Requests other than list and watch fail. */
export function createScriptedClient(): ScriptedClient {
  const calls: (ListCall | WatchCall)[] = [];
  const waiters: ((call: ListCall | WatchCall) => void)[] = [];
  const log: string[] = [];
  const push = (call: ListCall | WatchCall) => {
    const waiter = waiters.shift();
    if (waiter) waiter(call);
    else calls.push(call);
  };
  const nextCall = async () =>
    calls.shift() ?? await new Promise<ListCall | WatchCall>((resolve) => waiters.push(resolve));
  const unexpected = () => Promise.reject(new Error("The scripted client supports only list and watch"));
  const client = {
    list(resource: Resource, options: ListOptions = {}) {
      log.push("list");
      const { promise, resolve, reject } = Promise.withResolvers<KubeList<KubeObject>>();
      options.signal?.addEventListener("abort", () => reject(options.signal!.reason), { once: true });
      push({
        verb: "list",
        resource,
        options,
        fail: reject,
        respond: (resourceVersion, items, continueToken) =>
          resolve({
            apiVersion: "v1",
            kind: `${resource.kind}List`,
            metadata: { resourceVersion, ...(continueToken ? { continue: continueToken } : {}) },
            items,
          }),
      });
      return promise;
    },
    watch(resource: Resource, options: WatchOptions = {}) {
      log.push(options.sendInitialEvents ? "watch initial" : `watch ${options.resourceVersion}`);
      const { promise, resolve, reject } = Promise.withResolvers<AsyncIterable<WatchEvent<KubeObject>>>();
      options.signal?.addEventListener("abort", () => reject(options.signal!.reason), { once: true });
      push({
        verb: "watch",
        resource,
        options,
        fail: reject,
        open() {
          const { stream, iterable } = createStream(options.signal);
          resolve(iterable);
          return stream;
        },
      });
      return promise;
    },
    get: unexpected,
    create: unexpected,
    update: unexpected,
    patch: unexpected,
    apply: unexpected,
    delete: unexpected,
    raw: unexpected,
    close() {},
  } as unknown as KubeClient;
  const expect = async (verb: "list" | "watch") => {
    const call = await nextCall();
    if (call.verb !== verb) throw new Error(`Expected a ${verb}, got ${log.at(-1)}`);
    return call;
  };
  return {
    client,
    list: async () => await expect("list") as ListCall,
    watch: async () => await expect("watch") as WatchCall,
    get waiting() {
      return calls.length;
    },
    log,
  };
}

function createStream(signal: AbortSignal | undefined) {
  const queue: WatchEvent<KubeObject>[] = [];
  let ended = false;
  let closed = false;
  let failure: Error | undefined;
  let notify = () => {};
  const change = (update: () => void) => {
    update();
    notify();
  };
  signal?.addEventListener("abort", () => notify(), { once: true });
  async function* iterate(): AsyncIterable<WatchEvent<KubeObject>> {
    try {
      for (;;) {
        while (queue.length > 0) yield queue.shift()!;
        if (signal?.aborted || ended) return;
        if (failure) throw failure;
        await new Promise<void>((resolve) => notify = resolve);
      }
    } finally {
      closed = true;
    }
  }
  const stream: WatchStream = {
    send: (...events) => change(() => queue.push(...events)),
    end: () => change(() => ended = true),
    break: (error) => change(() => failure = error),
    get closed() {
      return closed;
    },
  };
  return { stream, iterable: iterate() };
}

/** Creates a minimal ConfigMap for cache tests. */
export function createTestObject(
  name: string,
  resourceVersion: string,
  metadata: Partial<KubeObject["metadata"]> = {},
): KubeObject {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: "ns", name, uid: `uid-${name}`, resourceVersion, ...metadata },
  };
}
