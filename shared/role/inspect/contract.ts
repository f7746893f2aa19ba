/** The requests that the API server forwards to the `inspect` role. @module */
import { failure, type StatusError } from "../../kube/client/mod.ts";

/** A request that the API server has authorized. */
export interface InspectRequest {
  /** The namespace of the Release. */
  namespace: string;
  name: string;
  subresource: "objects" | "diff" | "log";
  /** The user's query, which is not validated yet. */
  query: URLSearchParams;
  /** Closes the requests to the target cluster. The caller must abort it once it has read or abandoned the response. */
  signal: AbortSignal;
}

export interface InspectResponse {
  contentType: string;
  /** Reads from the target cluster only as fast as it is consumed. It throws if a log ends early. */
  body: AsyncIterable<Uint8Array>;
}

/** @throws StatusError with the code and the message for the user */
export type InspectHandler = (request: InspectRequest) => Promise<InspectResponse>;

/** Handles a request for a Release whose Cluster is in `bucket`. @throws StatusError, such as {@link misdirected} */
export type Inspector = (request: InspectRequest, bucket: number) => Promise<InspectResponse>;

/** Connects the API server to the role in the same process. `current` is set while the role runs. */
export interface LocalInspector {
  current?: Inspector | undefined;
}

export const MISDIRECTED = 421;

/** The error of a role that does not work on the bucket, or no longer does. The API server tries another replica. */
export function misdirected(): StatusError {
  return failure(MISDIRECTED, "Misdirected", "the Cluster is moving to another replica of the observer");
}

/** Returns the path of a request between processes. */
export function formatInspectPath({ namespace, name, subresource, query }: InspectRequest, bucket: number): string {
  return `/buckets/${bucket}/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}/${subresource}?${query}`;
}

/** Reverses {@link formatInspectPath}. Returns undefined for any other path. */
export function parseInspectPath(path: string): Omit<InspectRequest, "signal"> & { bucket: number } | undefined {
  const match = /^\/buckets\/(\d+)\/([\w.-]+)\/([\w.-]+)\/(objects|diff|log)\?(.*)$/s.exec(path);
  if (!match) return undefined;
  const [, bucket, namespace, name, subresource, query] = match;
  return {
    bucket: Number(bucket),
    namespace: namespace!,
    name: name!,
    subresource: subresource as InspectRequest["subresource"],
    query: new URLSearchParams(query),
  };
}
