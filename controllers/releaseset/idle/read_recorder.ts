/** Records what a reconcile reads from caches, and tells later whether those reads would give the same results. @module */
import { AsyncLocalStorage } from "node:async_hooks";
import { keyOf, type KubeObject, listenForRequests } from "../../../shared/kube/client/mod.ts";
import { identifyState } from "./identify_state.ts";

type Argument = string | KubeObject | undefined;

export interface Read {
  /** Identifies the read. It consists of the cache's name, the property or method name, and the arguments. */
  id: string;
  repeat(): unknown;
  /**
   * The result of the read. {@link identifyState} has replaced each Cluster or source in it with a digest. A list is
   * stored as a Set, because a resync of the informer changes its order.
   */
  result: unknown;
}

/** The properties and methods of a cache that read no changing state, and so are not recorded. */
const CONSTANT_MEMBERS = new Set(["addIndex", "resource"]);

export class ReadRecorder {
  /**
   * Collects the reads while {@link record} runs a task. `reads` becomes undefined when the task ends, or when the task
   * uses an input that cannot be checked again later, such as an API response.
   */
  readonly #task = new AsyncLocalStorage<{ reads: Set<Read> | undefined }>();
  /** The latest result of each read, by ID. Sets share it, because many of them read the same Clusters and sources. */
  readonly #latest = new Map<string, Read>();

  /**
   * Runs `task`, and returns its result and its reads from the tracked caches. `reads` is undefined if the task has
   * sent an API request or called `discard`.
   */
  async record<T>(task: () => Promise<T>): Promise<{ result: T; reads: Read[] | undefined }> {
    const log: { reads: Set<Read> | undefined } = { reads: new Set() };
    try {
      const result = await listenForRequests(() => log.reads = undefined, () => this.#task.run(log, task));
      return { result, reads: log.reads && [...log.reads] };
    } finally {
      log.reads = undefined;
    }
  }

  /** Discards the reads of the running task. Call it when the task depends on more than the tracked caches. */
  discard(): void {
    const log = this.#task.getStore();
    if (log) log.reads = undefined;
  }

  /**
   * Returns a view that records every property read and method call. Results are compared with {@link identifyState}.
   * @param overrides replaces the methods that have side effects
   */
  track<T extends object>(name: string, cache: T, overrides: Partial<T> = {}): T {
    const methods = new Map<string, unknown>(Object.entries(overrides));
    return new Proxy(cache, {
      get: (_, member: string): unknown => {
        const value: unknown = Reflect.get(cache, member);
        if (typeof value !== "function") {
          return CONSTANT_MEMBERS.has(member) ? value : this.#read(name, [member], () => Reflect.get(cache, member));
        }
        return methods.getOrInsertComputed(
          member,
          () =>
            CONSTANT_MEMBERS.has(member)
              ? value.bind(cache)
              : this.trackFunction(`${name}.${member}`, value.bind(cache)),
        );
      },
    });
  }

  trackFunction<A extends Argument[], R>(name: string, read: (...args: A) => R): (...args: A) => R {
    return (...args) => this.#read(name, args, () => read(...args)) as R;
  }

  /**
   * Returns a function that tests whether a read would still give the same result. Do not keep the function across an
   * `await`: it remembers each read that has passed, and would miss a later change.
   */
  startCheck(): (read: Read) => boolean {
    this.#latest.clear();
    return (read) => {
      if (this.#latest.get(read.id) === read) return true;
      if (!hasResult(read, toArray(read.repeat()))) return false;
      this.#latest.set(read.id, read);
      return true;
    };
  }

  #read(name: string, args: readonly Argument[], repeat: () => unknown): unknown {
    const reads = this.#task.getStore()?.reads;
    if (!reads) return repeat();
    const result = toArray(repeat());
    let id = name;
    for (const arg of args) id += ` ${typeof arg === "object" ? `${keyOf(arg)} ${arg.metadata.resourceVersion}` : arg}`;
    let read = this.#latest.get(id);
    if (!read || !hasResult(read, result)) {
      const state = Array.isArray(result) ? new Set(result.map(identifyState)) : identifyState(result);
      this.#latest.set(id, read = { id, repeat, result: state });
    }
    reads.add(read);
    return result;
  }
}

function toArray(result: unknown): unknown {
  return result instanceof Iterator ? result.toArray() : result;
}

function hasResult({ result: known }: Read, result: unknown): boolean {
  if (!(known instanceof Set) || !Array.isArray(result)) return known === identifyState(result);
  return known.size === result.length && result.every((object) => known.has(identifyState(object)));
}
