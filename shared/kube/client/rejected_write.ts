/** Remembers which object a server has refused to store, without changing the error. @module */
import { StatusError } from "./status.ts";

/**
 * The status codes of an outage, a race or a deleted object. They do not mean that the server rejects what was written.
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
