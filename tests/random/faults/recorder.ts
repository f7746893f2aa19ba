/**
 * Records the history of a run with a logical clock, and counts operations so that faults can be scheduled by them.
 * @module
 */
import type { History, Listing, Operation, WatchLog } from "../history/mod.ts";

/** Collects the operations of all clients in a run. */
export class Recorder {
  readonly history: History = { operations: [], lists: [], watches: [], final: [] };
  /** Unexpected responses and errors that the history rules do not cover. */
  readonly unexpected: string[] = [];
  #now = 0;
  #ids = 0;
  #ended = 0;
  #written = 0;
  #waiting: { met(): boolean; resolve(): void }[] = [];

  tick(): number {
    return ++this.#now;
  }

  nextId(): string {
    return String(++this.#ids);
  }

  /** Returns an even write ID, so that the written object matches the label selector of filtered watches. */
  nextEvenId(): string {
    while (this.#ids % 2 === 0) this.#ids++;
    return this.nextId();
  }

  /** The number of completed operations. */
  get count(): number {
    return this.#ended;
  }

  /** The number of acknowledged writes. */
  get written(): number {
    return this.#written;
  }

  begin(operation: Omit<Operation, "invoked" | "returned" | "outcome">): Operation {
    return { ...operation, invoked: this.tick(), returned: Infinity, outcome: "unknown" };
  }

  /** Records a completed operation, regardless of its outcome. */
  end(operation: Operation): void {
    this.history.operations.push(operation);
    if (operation.outcome === "ok" && operation.effect !== "get") this.#written++;
    this.countOperation();
  }

  list(listing: Listing): void {
    this.history.lists.push(listing);
    this.countOperation();
  }

  watch(w: WatchLog): WatchLog {
    this.history.watches.push(w);
    return w;
  }

  reportUnexpected(text: string): void {
    if (this.unexpected.length < 20) this.unexpected.push(text);
  }

  countOperation(): void {
    this.#ended++;
    this.#waiting = this.#waiting.filter((w) => {
      if (!w.met()) return true;
      w.resolve();
      return false;
    });
  }

  /** Resolves once `count` operations have completed in total. */
  waitForOperations(count: number): Promise<void> {
    return this.#until(() => this.#ended >= count);
  }

  /** Resolves once `count` writes have been acknowledged in total. */
  waitForWrites(count: number): Promise<void> {
    return this.#until(() => this.#written >= count);
  }

  #until(met: () => boolean): Promise<void> {
    if (met()) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ met, resolve }));
  }
}
