/** Identifies and describes the faults of Clusters and sources, each of which can affect many applications. @module */
import { parseConnectionError, parseSourceFailure } from "../stored_text.ts";

/** Matches the failure reasons that concern a single chart or artifact, instead of its whole registry. */
const OF_ONE_ARTIFACT = /NotFound$|^(Invalid|Sign|Digest|TooLarge|Unsupported)/;

/** Maps transport errors to plain descriptions. The first match wins. */
const CONNECTION_ERRORS: readonly (readonly [RegExp, string])[] = [
  [/ECONNREFUSED|connection refused/i, "the connection is refused"],
  [/ENOTFOUND|EAI_[A-Z]|dns error/, "its host name is not found"],
  [/E(HOST|NET)UNREACH/, "there is no route to it"],
  [/ETIMEDOUT|timed out/i, "it does not respond"],
  [
    /NGHTTP2_|ERR_HTTP2|ECONNRESET|EPIPE|os error|socket hang up|connection (was )?(reset|closed|lost)/i,
    "the connection breaks",
  ],
];

/** @param key NAMESPACE/NAME */
export function identifySourceFailure(kind: string, key: string, reason: string, message: string): string {
  return `${kind} ${key} ${reason} ${OF_ONE_ARTIFACT.test(reason) ? message : ""}`;
}

/**
 * If `text`, the message of a Release or a ReleaseSet, quotes the failure of a source, returns a key that identifies
 * that failure. The key links the message to the source's own finding.
 */
export function findSourceFailure(text: string, namespace: string | undefined): string | undefined {
  const found = parseSourceFailure(text);
  if (!found) return undefined;
  const { kind, name, reason, message } = found;
  return identifySourceFailure(kind, name.includes("/") ? name : `${namespace}/${name}`, reason, message);
}

/** Returns the message about a Cluster that cannot be used, with plain words instead of a transport error. */
export function describeClusterOutage(name: string, message: string): string {
  const error = parseConnectionError(message) ?? message;
  const words = CONNECTION_ERRORS.find(([pattern]) => pattern.test(error))?.[1];
  return words ? `Cluster ${name} cannot be reached: ${words}` : message;
}
