/** Lets a caller find out whether a task sends any request to an API server. @module */
import { AsyncLocalStorage } from "node:async_hooks";

const listeners = new AsyncLocalStorage<() => void>();

/** Runs `task`, and calls `listener` before each request that it, or anything that it starts, sends with any client. */
export function listenForRequests<T>(listener: () => void, task: () => T): T {
  return listeners.run(listener, task);
}

export function announceRequest(): void {
  listeners.getStore()?.();
}
