/**
 * Runs the controllers of a simulated cluster one object at a time, triggered by storage events, timers and faults.
 * @module
 */
import { type JsonObject, parseJson } from "../../shared/base/json/mod.ts";
import { backoffDelay, type Clock, type Logger } from "../../shared/base/runtime/mod.ts";
import type { Storage } from "../storage/mod.ts";
import { CONTROLLERS, RESOURCES, type SimContext, type SimController, type SimStore } from "./controllers/mod.ts";
import type { FaultState } from "./faults.ts";
import { parseStored, storageKey, storagePrefix } from "./store.ts";
import type { Delays } from "./types.ts";
import { getUid } from "./controllers/fields.ts";

const BY_PREFIX = new Map(CONTROLLERS.map((c) => [storagePrefix(c.resource), c]));

/** Resources whose objects are requeued when the injected faults change. */
const CRASHABLE = [
  RESOURCES.Deployment,
  RESOURCES.StatefulSet,
  RESOURCES.DaemonSet,
  RESOURCES.ReplicaSet,
  RESOURCES.Job,
  RESOURCES.Pod,
];

interface EngineOptions {
  storage: Storage;
  store: SimStore;
  faults: FaultState;
  delays: Delays;
  children: boolean;
  token: string;
  clock: Clock;
  logger: Logger;
}

/** The controller manager of one simulated cluster. While idle, it holds only a storage watch. */
export class Engine {
  readonly #options: EngineOptions;
  readonly #queue = new Set<string>();
  readonly #deleted = new Map<string, string>();
  readonly #timers = new Map<string, () => void>();
  readonly #failures = new Map<string, number>();
  readonly #rollouts: SimContext["rollouts"] = new Map();
  readonly #lostNodes = new Set<string>();
  #running: Promise<void> | undefined;
  #stops: (() => void)[] = [];
  #stopped = false;

  constructor(options: EngineOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    const { storage, faults } = this.#options;
    const from = await storage.currentRevision();
    for (const { resource } of CONTROLLERS) await this.#enqueueAll(storagePrefix(resource));
    this.#stops.push(faults.onChange(() => void this.#faultsChanged()));
    this.#stops.push(
      await storage.watch("/", from, (event) => {
        if (!BY_PREFIX.has(extractPrefix(event.key))) return;
        if (event.type === "DELETE") this.#deleted.set(event.key, event.value);
        this.#add(event.key);
      }),
    );
  }

  /** Resolves when the queue is empty. Pending timers are not awaited. */
  async settled(): Promise<void> {
    while (this.#running) await this.#running;
  }

  /** Stops the controllers and waits for the running reconcile. */
  async stop(): Promise<void> {
    this.#stopped = true;
    for (const stop of this.#stops) stop();
    for (const cancel of this.#timers.values()) cancel();
    this.#timers.clear();
    this.#queue.clear();
    await this.#running;
  }

  async #enqueueAll(prefix: string): Promise<void> {
    for (const { key } of (await this.#options.storage.list(prefix)).items) this.#add(key);
  }

  async #faultsChanged(): Promise<void> {
    for (const resource of CRASHABLE) if (!this.#stopped) await this.#enqueueAll(storagePrefix(resource));
  }

  #add(key: string): void {
    if (this.#stopped) return;
    this.#queue.add(key);
    this.#running ??= this.#drain();
  }

  async #drain(): Promise<void> {
    // Yield so that the write which triggered this event can finish first.
    await Promise.resolve();
    for (const key of this.#queue) {
      if (this.#stopped) break;
      this.#queue.delete(key);
      await this.#reconcile(key, BY_PREFIX.get(extractPrefix(key))!);
    }
    // Clear this synchronously after finding the queue empty, so that a later add starts a new drain.
    this.#running = undefined;
  }

  async #reconcile(key: string, controller: SimController): Promise<void> {
    const { storage, store, faults, delays, children, token, clock, logger } = this.#options;
    this.#timers.get(key)?.();
    this.#timers.delete(key);
    const ctx: SimContext = {
      store,
      now: clock.now(),
      delays,
      faults,
      rollouts: this.#rollouts,
      lostNodes: this.#lostNodes,
      children,
      token,
      enqueue: (resource, namespace, name) => this.#add(storageKey(resource, namespace, name)),
    };
    try {
      const deleted = this.#deleted.get(key);
      if (deleted !== undefined) {
        this.#deleted.delete(key);
        const object = parseJson(deleted) as JsonObject;
        this.#rollouts.delete(getUid(object));
        await controller.onDelete?.(object, ctx);
      }
      const stored = await storage.get(key);
      const after = stored && await controller.reconcile(parseStored(stored), ctx);
      this.#failures.delete(key);
      if (after !== undefined) this.#requeueAfter(key, after);
    } catch (error) {
      if (this.#stopped) return;
      const failures = (this.#failures.get(key) ?? 0) + 1;
      this.#failures.set(key, failures);
      logger.debug("Simulated controller failed to reconcile; retrying", { key, error: (error as Error).message });
      this.#requeueAfter(key, backoffDelay(failures, { minMs: 200, maxMs: 30_000, jitter: 0 }));
    }
  }

  #requeueAfter(key: string, ms: number): void {
    if (this.#stopped) return;
    this.#timers.get(key)?.();
    const cancel = this.#options.clock.after(Math.max(1, ms), () => {
      this.#timers.delete(key);
      this.#add(key);
    });
    this.#timers.set(key, cancel);
  }
}

/** Returns the `/group/plural/` prefix of a storage key. */
function extractPrefix(key: string): string {
  const second = key.indexOf("/", 1);
  return key.slice(0, key.indexOf("/", second + 1) + 1);
}
