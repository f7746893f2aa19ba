/** Lets a caller find out whether a task sends any request to an API server. @module */
import { AsyncLocalStorage } from "node:async_hooks";

const listeners = new AsyncLocalStorage<() => void>();

/**
 * Runs `task`, and calls `listener` before each of its API requests. This covers every client, and also any
 * asynchronous work that `task` starts.
 */
export function listenForRequests<T>(listener: () => void, task: () => T): T {
  return listeners.run(listener, task);
}

export function announceRequest(): void {
  listeners.getStore()?.();
}
