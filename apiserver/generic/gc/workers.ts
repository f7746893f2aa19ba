/** Runs garbage collection, namespace deletion and CRD handling from one storage watch, without polling. @module */
import { isObject, type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import type { Logger } from "../../../shared/base/runtime/mod.ts";
import { CrdWorker } from "./crds.ts";
import { GarbageCollector } from "./gc.ts";
import { KeyQueue } from "./key_queue.ts";
import { NamespaceWorker } from "./namespaces.ts";
import type { ResourceHost } from "../handlers/resource_handler.ts";
import { scan, type StorageEvent } from "../../storage/mod.ts";

interface WorkersOptions {
  host: ResourceHost;
  logger: Logger;
  serveCrds: boolean;
  /** Enables garbage collection and the cleanup of terminating namespaces and CRDs. */
  collectGarbage: boolean;
  /** Called when a CRD adds, changes or removes a served kind. */
  kindsChanged(): void;
}

/** The garbage collector parses only objects whose JSON contains one of these strings. */
const OWNED = '"ownerReferences"';
const DELETING = '"deletionTimestamp"';

export class Workers {
  readonly #options: WorkersOptions;
  readonly #queue: KeyQueue;
  readonly #gc: GarbageCollector;
  readonly #namespaces: NamespaceWorker;
  readonly #crds: CrdWorker;
  #started: Promise<void> | undefined;
  #isReady: boolean;
  #stop: () => void = () => {};
  #closed = false;

  constructor(options: WorkersOptions) {
    this.#options = options;
    const { host, logger } = options;
    this.#isReady = !options.collectGarbage && !options.serveCrds;
    this.#queue = new KeyQueue(
      host.clock,
      (error, key) => logger.error("Failed to run a garbage collection or CRD task", error, { key }),
    );
    this.#gc = new GarbageCollector(host, this.#queue);
    this.#namespaces = new NamespaceWorker(host, this.#queue);
    this.#crds = new CrdWorker(host, this.#queue, options.kindsChanged);
  }

  /** Starts the workers on the first call. Resolves when the kinds of all stored CRDs are registered. */
  ready(): Promise<void> | undefined {
    if (this.#isReady) return undefined;
    this.#started ??= this.#start().then(() => {
      this.#isReady = true;
    }, (error) => {
      // Let the next request retry the startup.
      this.#started = undefined;
      throw error;
    });
    return this.#started;
  }

  async settled(): Promise<void> {
    await this.ready();
    await this.#queue.idle();
  }

  /** Stops the workers and waits for the running task to finish. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#started?.catch(() => {});
    this.#stop();
    await this.#queue.close();
  }

  async #start(): Promise<void> {
    const { storage } = this.#options.host;
    const revision = await scan(
      storage,
      "/",
      ({ key, value }) => this.#runLoggingErrors(key, () => this.#onStored(key, value, true)),
      (error) => this.#options.logger.error("Skipping garbage collection for an unreadable stored object", error),
      { needsValue: () => false },
    );
    this.#gc.markComplete();
    const stop = await storage.watch("/", revision, (event) => this.#onEvent(event), (error) => this.#onLost(error));
    if (this.#closed) stop();
    else this.#stop = stop;
  }

  #onLost(error: Error): void {
    if (this.#closed) return;
    // The next request or the timer below rescans the storage and restarts the watch.
    this.#options.logger.error("Lost the storage watch for garbage collection; restarting it", error);
    this.#stop();
    this.#stop = () => {};
    this.#started = undefined;
    this.#isReady = false;
    this.#gc.clear();
    this.#namespaces.clear();
    this.#crds.restart();
    this.#queue.addAfter("restart", 1_000, async () => void await this.ready());
  }

  #onEvent(event: StorageEvent): void {
    this.#runLoggingErrors(event.key, () => {
      if (event.type === "DELETE") this.#onRemoved(event.key, event.value);
      // Most updates change only the status. Skipping them avoids parsing large objects.
      else if (event.type === "CREATE" || this.#crds.isCrd(event.key) || isRelevantUpdate(event)) {
        this.#onStored(event.key, event.value, event.type === "CREATE" || ownersOrDeletionChanged(event));
      }
    });
  }

  /** Logs errors instead of throwing, so one malformed object does not affect the others. */
  #runLoggingErrors(key: string, work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#options.logger.error("Failed to process a stored object for garbage collection", error, { key });
    }
  }

  #onStored(key: string, text: string, checkOwners: boolean): void {
    if (this.#options.serveCrds && this.#crds.isCrd(key)) this.#crds.onStored(key, parseJson(text) as JsonObject);
    if (!this.#options.collectGarbage) return;
    const owned = text.includes(OWNED);
    const deleting = text.includes(DELETING);
    if (!owned) this.#gc.forget(key);
    if (!owned && !deleting) return;
    const object = parseJson(text) as JsonObject;
    const deletingNow = isObject(object.metadata) && object.metadata.deletionTimestamp !== undefined;
    this.#gc.onStored(key, object, checkOwners);
    if (deletingNow) {
      this.#namespaces.onTerminating(key, object);
      if (this.#options.serveCrds && this.#crds.isCrd(key)) this.#crds.onTerminating(key, object);
    }
  }

  #onRemoved(key: string, text: string): void {
    this.#options.host.liveCache?.delete(key);
    if (this.#options.serveCrds && this.#crds.isCrd(key)) this.#crds.onRemoved(key);
    if (!this.#options.collectGarbage) return;
    this.#gc.onRemoved(key, text);
    this.#namespaces.onRemoved(key);
    if (this.#options.serveCrds) this.#crds.onResourceRemoved(key);
  }
}

function isRelevantUpdate(event: StorageEvent): boolean {
  return event.value.includes(DELETING) || ownersOrDeletionChanged(event);
}

/** Reports whether an update may have changed the owner references or started a deletion. */
function ownersOrDeletionChanged(event: StorageEvent): boolean {
  const before = event.previous ?? "";
  return extractOwnersJson(before) !== extractOwnersJson(event.value) ||
    before.includes(DELETING) !== event.value.includes(DELETING);
}

function extractOwnersJson(text: string): string {
  const at = text.indexOf(OWNED);
  return at < 0 ? "" : text.slice(at, text.indexOf("]", at));
}
