/**
 * Remembers which object an API server has refused to store, so that a later message can name that object.
 * @module
 */
import { StatusError } from "./status.ts";

/**
 * The status codes that say nothing about the content of a write. They mean expired credentials (401), a deleted object
 * (404), a conflict with another write (409), or an overload or outage.
 */
const UNRELATED_CODES: readonly number[] = [401, 404, 409, 429, 502, 503, 504];

const targets = new WeakMap<object, string>();

/**
 * Returns the write's result. If the server rejects the write, it remembers `title` for {@link describeRejectedWrite}.
 * Use it only for objects without Secret data, because the server's message can quote the object.
 * @param title such as `ReleaseInventory shop/web`
 */
export function trackWrite<T>(title: string, write: Promise<T>): Promise<T> {
  return write.catch((error) => {
    if (error instanceof StatusError && !UNRELATED_CODES.includes(error.code)) targets.set(error, title);
    throw error;
  });
}

/** Returns a message with the object and the cause, if {@link trackWrite} has recorded the error. */
export function describeRejectedWrite(error: unknown): string | undefined {
  return error instanceof StatusError && targets.has(error)
    ? `Cannot write ${targets.get(error)}: ${error.message}`
    : undefined;
}
