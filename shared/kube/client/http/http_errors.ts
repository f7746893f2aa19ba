/** Classifies connection errors to decide whether a request can be retried. @module */

const notProcessed = new WeakSet<Error>();

/** Records on an error that its request never reached the server's handler. */
export function markNotProcessed<E extends Error>(error: E): E {
  notProcessed.add(error);
  return error;
}

/** Reports whether the server never processed the request, which makes a retry safe for any method. */
export function wasNotProcessed(error: unknown): boolean {
  return error instanceof Error && notProcessed.has(error);
}

/** The connection was lost before the response was complete. */
export class LostConnectionError extends Error {
  override readonly name = "LostConnectionError";
}

const LOST_CODES = new Set(["ECONNRESET", "EPIPE", "ERR_STREAM_PREMATURE_CLOSE", "ERR_HTTP2_STREAM_ERROR"]);

/** Reports whether an established connection was lost, as opposed to a failure to connect. */
export function isLostConnection(error: unknown): boolean {
  if (error instanceof LostConnectionError) return true;
  const code = (error as { code?: unknown } | null)?.code;
  return typeof code === "string" && LOST_CODES.has(code);
}
