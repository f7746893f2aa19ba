/** Informers shared by all roles of a process. @module */
import type { Metrics } from "../../../base/runtime/mod.ts";
import type { InformerFactory } from "../contract.ts";
import { createInformer, type InformerOptions, type StartableInformer } from "./informer.ts";
import { apiVersionOf, type KubeObject, type Resource } from "../types.ts";

export interface InformerFactoryOptions
  extends Pick<InformerOptions<KubeObject>, "client" | "clock" | "logger" | "signal" | "freeze"> {
  metrics?: Metrics;
  /** Receives the state of each watch: expected until it has synced, and then live or failed. */
  readiness?: { expect(check: string): void; report(check: string, error?: Error): void };
  /** See {@link InformerOptions.resyncMs}. @default 600_000 */
  resyncMs?: number;
  /** Returns additional options for a resource, such as a transform. */
  optionsFor?: (resource: Resource) => Partial<InformerOptions<KubeObject>>;
}

/** Creates an informer factory. `done` resolves when the signal has been aborted and all informers have stopped. */
export function createInformerFactory(
  options: InformerFactoryOptions,
): { for<T extends KubeObject>(resource: Resource): StartableInformer<T>; done: Promise<void> } & InformerFactory {
  const informers = new Map<string, StartableInformer<KubeObject>>();
  const lost = options.metrics?.counter(
    "convoy_watch_failures_total",
    "Number of watches that failed or were interrupted",
    ["resource"],
  );
  const live = options.metrics?.gauge("convoy_watch_live", "Whether the watch of a resource is open (1) or not (0)", [
    "resource",
  ]);
  return {
    for<T extends KubeObject>(resource: Resource): StartableInformer<T> {
      const id = `${apiVersionOf(resource)}/${resource.plural}`;
      let informer = informers.get(id);
      if (!informer) {
        const check = `watch of ${resource.plural}`;
        options.readiness?.expect(check);
        informer = createInformer<KubeObject>({
          client: options.client,
          resource,
          clock: options.clock,
          logger: options.logger,
          signal: options.signal,
          resyncMs: options.resyncMs ?? 600_000,
          freeze: options.freeze ?? false,
          onLost: (error) => {
            options.readiness?.report(check, error);
            lost?.inc({ resource: id });
            live?.set(0, { resource: id });
          },
          onLive: () => {
            options.readiness?.report(check);
            live?.set(1, { resource: id });
          },
          ...options.optionsFor?.(resource),
        });
        informers.set(id, informer);
        // Defer the start, so that the caller can add indexes and handlers first.
        queueMicrotask(informer.start);
      }
      return informer as unknown as StartableInformer<T>;
    },
    async whenSynced(signal) {
      await Promise.all([...informers.values()].map((informer) => informer.whenSynced(signal)));
    },
    get done() {
      return Promise.all([...informers.values()].map((informer) => informer.done)).then(() => {});
    },
  };
}
