/** Batches concurrent writes into one transaction so that they share a single disk sync. @module */
import { setImmediate } from "node:timers";

/** A queued write. `run` is called inside the transaction and may throw WriteRejected to fail only this write. */
interface PendingWrite {
  run(): unknown;
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

interface Transactions {
  begin(): void;
  commit(): void;
  /** Reverts all changes since `begin`, both in the database and in the store's in-memory counters. */
  rollback(): void;
  /** Called after a commit, before the promises of its writes resolve. */
  committed(): void;
}

/** Rejects a single write that has not modified the transaction. Any other error rolls back the entire batch. */
export class WriteRejected extends Error {
  override readonly name = "WriteRejected";
  constructor(readonly reason: Error) {
    super(reason.message);
  }
}

/**
 * After this many event loop turns, Deno is certain to have read its sockets. While `setImmediate` callbacks are
 * pending, Deno reads sockets only once in 61 turns. The wait is cheap, because an empty turn takes microseconds.
 */
const TURNS_PER_READ = 64;
const MAX_UNREAD_MS = 50;

function afterTurns(count: number, callback: () => void): void {
  setImmediate(count > 1 ? () => afterTurns(count - 1, callback) : callback);
}

export class GroupCommit {
  #pending: PendingWrite[] = [];
  #scheduled = false;
  #socketsReadAt = performance.now();
  #idle: (() => void)[] = [];

  /** @param maxBatchSize Limits the writes per transaction so that readers are not blocked for long. */
  constructor(readonly transactions: Transactions, readonly maxBatchSize = 256) {}

  /** Runs a write in the next transaction and resolves once it is durable. */
  add<T>(run: () => T): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.#pending.push({ run, resolve: resolve as (value: unknown) => void, reject });
      this.#schedule();
    });
  }

  idle(): Promise<void> {
    if (!this.#scheduled) return Promise.resolve();
    return new Promise((resolve) => this.#idle.push(resolve));
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    // Controllers in this process react to each commit with further writes. This chain of writes could keep Deno from
    // reading network requests. So after `MAX_UNREAD_MS`, wait enough event loop turns for Deno to read its sockets.
    const isReadDue = performance.now() - this.#socketsReadAt > MAX_UNREAD_MS;
    afterTurns(isReadDue ? TURNS_PER_READ : 1, () => {
      if (isReadDue) this.#socketsReadAt = performance.now();
      this.#flush(this.#pending.splice(0, this.maxBatchSize));
      this.#scheduled = false;
      if (this.#pending.length > 0) this.#schedule();
      else for (const done of this.#idle.splice(0)) done();
    });
  }

  #flush(group: PendingWrite[]): void {
    const settlers: (() => void)[] = [];
    try {
      this.transactions.begin();
      for (const { run, resolve, reject } of group) {
        try {
          const value = run();
          settlers.push(() => resolve(value));
        } catch (error) {
          if (!(error instanceof WriteRejected)) throw error;
          settlers.push(() => reject(error.reason));
        }
      }
      this.transactions.commit();
    } catch (error) {
      this.transactions.rollback();
      for (const { reject } of group) reject(error);
      return;
    }
    this.transactions.committed();
    for (const settle of settlers) settle();
  }
}
