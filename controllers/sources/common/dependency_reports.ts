/** Passes the results of the dependency loop to the loop that writes the source's status. @module */
import type { Dependency } from "../../../shared/api/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { keyOf, type KubeObject } from "../../../shared/kube/client/mod.ts";
import type { Enqueue } from "../../../shared/kube/controller/mod.ts";

type Source = KubeObject & { status?: { dependencies?: Dependency[] | undefined } | undefined };

/** The newest value of `status.dependencies` for the sources of one kind. Without a report, the stored value stays. */
export class DependencyReports {
  readonly #reports = new Map<string, { uid: string | undefined; dependencies: Dependency[] }>();
  /** The running reconciles that wait for a fetch, and write a report in the meantime. */
  readonly #listeners = new Map<string, () => void>();
  readonly #enqueued = new Set<string>();
  #enqueue: Enqueue | undefined;

  /** Records the dependencies of a source, and has them written if they are new. */
  report(source: Source, dependencies: Dependency[]): void {
    const key = keyOf(source);
    const known = [source.status?.dependencies ?? [], this.get(source) ?? dependencies];
    this.#reports.set(key, { uid: source.metadata.uid, dependencies });
    if (!known.every((entries) => equalJson(entries, dependencies))) this.requestWrite(key);
  }

  /** Has the status of a source written, without a fetch and without waiting for one. */
  requestWrite(key: string): void {
    const listener = this.#listeners.get(key);
    if (listener) return listener();
    this.#enqueued.add(key);
    this.#enqueue?.add(key);
  }

  get(source: Source): Dependency[] | undefined {
    const report = this.#reports.get(keyOf(source));
    return report?.uid === source.metadata.uid ? report?.dependencies : undefined;
  }

  forget(key: string): void {
    this.#reports.delete(key);
    this.#enqueued.delete(key);
  }

  /** Whether a report has enqueued the source since the last call. */
  takeEnqueued(key: string): boolean {
    return this.#enqueued.delete(key);
  }

  /** Calls `listener` for a new report instead of enqueueing the source. Returns a function that stops this. */
  listen(key: string, listener: () => void): () => void {
    this.#listeners.set(key, listener);
    return () => this.#listeners.delete(key);
  }

  /** Enqueues a source when it has a new report. Returns a function that stops this. */
  watch(enqueue: Enqueue): () => void {
    this.#enqueue = enqueue;
    return () => this.#enqueue = undefined;
  }
}
