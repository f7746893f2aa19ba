/** A counting semaphore at which tenants take turns. @module */
import { AsyncLocalStorage } from "node:async_hooks";

const currentTenant = new AsyncLocalStorage<string>();

/** Runs `task` so that it, and everything that it starts, takes the turns of `tenant` at every semaphore. */
export function runAsTenant<T>(tenant: string, task: () => T): T {
  return currentTenant.run(tenant, task);
}

interface Waiter {
  grant(): void;
  reject(reason: unknown): void;
}

/**
 * Limits concurrency to `limit` permits. A free permit goes to the waiting tenant that holds the fewest, and among
 * those to the one that has waited longest for its turn. The callers of one tenant are served in FIFO order.
 */
export class Semaphore {
  #limit: number;
  #acquired = 0;
  #waitingCount = 0;
  readonly #held = new Map<string, number>();
  /** The tenants in the order of their turns. No set is empty. */
  readonly #waiting = new Map<string, Set<Waiter>>();
  readonly #hasSpare: boolean;

  /**
   * @param options.hasSpare adds one permit that only a tenant without any may take. One or two busy tenants then delay
   * no other, whose work would otherwise wait for a turn at each of its steps
   */
  constructor(limit: number, { hasSpare = false }: { hasSpare?: boolean } = {}) {
    this.#limit = Math.max(1, limit);
    this.#hasSpare = hasSpare;
  }

  get limit(): number {
    return this.#limit;
  }
  /** A lower limit takes effect as permits are released. */
  set limit(limit: number) {
    this.#limit = Math.max(1, limit);
    this.#grantWaiting();
  }

  get waiting(): number {
    return this.#waitingCount;
  }

  /**
   * Waits for a permit and returns a function that releases it. Rejects with the signal's reason if aborted.
   * @param tenant usually the namespace for which the work is done. The default is that of {@link runAsTenant}
   */
  acquire(signal?: AbortSignal, tenant: string = currentTenant.getStore() ?? ""): Promise<() => void> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (this.#mayTake(tenant)) return Promise.resolve(this.#take(tenant));
    return new Promise((resolve, reject) => {
      const waiters = this.#waiting.get(tenant) ?? new Set();
      const onAbort = () => waiter.reject(signal!.reason);
      const leave = () => {
        signal?.removeEventListener("abort", onAbort);
        waiters.delete(waiter);
        this.#waitingCount--;
        if (waiters.size === 0) this.#waiting.delete(tenant);
      };
      const waiter: Waiter = {
        grant: () => {
          leave();
          resolve(this.#take(tenant));
        },
        reject: (reason) => {
          leave();
          reject(reason);
        },
      };
      signal?.addEventListener("abort", onAbort, { once: true });
      this.#waiting.set(tenant, waiters.add(waiter));
      this.#waitingCount++;
    });
  }

  /** Runs a task while holding a permit. The other parameters are those of {@link acquire}. */
  async run<T>(task: () => Promise<T>, signal?: AbortSignal, tenant?: string): Promise<T> {
    const release = await this.acquire(signal, tenant);
    try {
      return await task();
    } finally {
      release();
    }
  }

  rejectWaiting(reason: unknown): void {
    for (const waiter of [...this.#waiting.values()].flatMap((waiters) => [...waiters])) waiter.reject(reason);
  }

  #mayTake(tenant: string): boolean {
    return this.#acquired < this.#limit + (this.#hasSpare && !this.#held.has(tenant) ? 1 : 0);
  }

  #take(tenant: string): () => void {
    this.#acquired++;
    this.#held.set(tenant, (this.#held.get(tenant) ?? 0) + 1);
    let isReleased = false;
    return () => {
      if (isReleased) return;
      isReleased = true;
      this.#acquired--;
      const held = this.#held.get(tenant)! - 1;
      if (held > 0) this.#held.set(tenant, held);
      else this.#held.delete(tenant);
      this.#endTurn(tenant);
      this.#grantWaiting();
    };
  }

  /** Moves a waiting tenant behind the others. */
  #endTurn(tenant: string): void {
    const waiters = this.#waiting.get(tenant);
    if (waiters && this.#waiting.delete(tenant)) this.#waiting.set(tenant, waiters);
  }

  #grantWaiting(): void {
    while (this.#waiting.size > 0) {
      const tenant = this.#selectTenant();
      if (!this.#mayTake(tenant)) return;
      const [waiter] = this.#waiting.get(tenant)!;
      waiter!.grant();
    }
  }

  /** Few tenants hold a permit, so the search ends early. */
  #selectTenant(): string {
    let selected = "";
    let fewest = Infinity;
    for (const tenant of this.#waiting.keys()) {
      const held = this.#held.get(tenant) ?? 0;
      if (held === 0) return tenant;
      if (held >= fewest) continue;
      selected = tenant;
      fewest = held;
    }
    return selected;
  }
}
