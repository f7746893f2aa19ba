/** Follows objects with watches, so that a benchmark learns of a change when it happens. @module */
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { createInformer, type KubeClient, type KubeObject, type Resource } from "../../../shared/kube/client/mod.ts";

const STUCK_MS = 300_000;

/** Watches the given resources in one namespace, and waits for their objects to reach a state. */
export class Watches<T extends KubeObject> {
  readonly #stop = new AbortController();
  readonly #informers;

  constructor(client: KubeClient, resources: readonly Resource[], namespace: string) {
    const options = { client, namespace, clock: systemClock, logger: silentLogger, signal: this.#stop.signal };
    this.#informers = resources.map((resource) => createInformer<T>({ ...options, resource }));
  }

  async start(): Promise<void> {
    for (const informer of this.#informers) informer.start();
    await Promise.all(this.#informers.map((informer) => informer.whenSynced()));
  }

  /**
   * Resolves with `performance.now()` when `count` objects match.
   * @throws Error if no further object matches for 5 minutes
   */
  async waitFor(description: string, count: number, matches: (object: T) => boolean): Promise<number> {
    const { promise, resolve, reject } = Promise.withResolvers<number>();
    const matching = new Set<string>();
    let progressedAt = performance.now();
    const check = (object: T) => {
      const { uid } = object.metadata;
      if (!matches(object)) return void matching.delete(uid!);
      if (!matching.has(uid!)) progressedAt = performance.now();
      if (matching.add(uid!).size >= count) resolve(progressedAt);
    };
    const timer = setInterval(() => {
      if (performance.now() - progressedAt < STUCK_MS) return;
      reject(new Error(`${matching.size} of ${count} ${description}, with no progress for ${STUCK_MS / 1000}s`));
    }, 1000);
    const removers = this.#informers.map((i) => i.addHandler({ onAdd: check, onUpdate: (_, object) => check(object) }));
    try {
      return await promise;
    } finally {
      clearInterval(timer);
      for (const remove of removers) remove();
    }
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#informers.map((informer) => informer.done));
  }
}
