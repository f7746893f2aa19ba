/** Follows one object with GET requests, for credentials that may not watch it. @module */
import { Backoff, type Semaphore, sleep } from "../../base/runtime/mod.ts";
import {
  hasReason,
  type InformerHandler,
  type InformerOptions,
  type StartableInformer,
  type Unstructured,
} from "../../kube/client/mod.ts";
import type { WatchScope } from "./contract.ts";
import { OWNER_LABEL } from "./owner.ts";

export type ObjectSource = Pick<StartableInformer<Unstructured>, "get" | "list" | "synced" | "addHandler" | "start">;

/** The interval doubles while the object is unchanged. */
const INTERVAL = { minMs: 500, maxMs: 15_000 };

/** Creates a substitute for an informer. As in a shared watch, an object outside the scope counts as absent. */
export function pollObject(
  name: string,
  polls: Semaphore,
  options: InformerOptions<Unstructured> & Pick<WatchScope, "unlabeled">,
): ObjectSource {
  const { client, resource, namespace, clock, signal, transform = (object) => object } = options;
  const handlers = new Set<InformerHandler<Unstructured>>();
  const interval = new Backoff(INTERVAL);
  let current: Unstructured | undefined;
  let synced = false;

  async function poll(): Promise<void> {
    const release = await polls.acquire(signal);
    const live = await client.get<Unstructured>(resource, { name, ...(namespace ? { namespace } : {}) }, { signal })
      .catch((error) => hasReason(error, "NotFound") ? undefined : Promise.reject(error)).finally(release);
    const isSelected = options.unlabeled || live?.metadata.labels?.[OWNER_LABEL] !== undefined;
    const old = current;
    const object = isSelected ? live : undefined;
    const isSameObject = old?.metadata.uid === object?.metadata.uid;
    synced = true;
    if (isSameObject && old?.metadata.resourceVersion === object?.metadata.resourceVersion) return;
    current = object && transform(object);
    interval.reset();
    for (const handler of handlers) {
      if (old && current && isSameObject) handler.onUpdate?.(old, current);
      else {
        if (old) handler.onDelete?.(old);
        if (current) handler.onAdd?.(current);
      }
    }
  }

  return {
    get: () => current,
    list: () => current ? [current] : [],
    get synced() {
      return synced;
    },
    addHandler(handler) {
      handlers.add(handler);
      return () => void handlers.delete(handler);
    },
    async start() {
      while (!signal.aborted) {
        await poll().then(options.onLive, (error) => signal.aborted || options.onLost?.(error));
        await sleep(clock, interval.next(), signal).catch(() => {});
      }
    },
  };
}
