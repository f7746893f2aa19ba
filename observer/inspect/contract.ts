/** The interface between the transport of the `inspect` role and the code that reads the target cluster. @module */

/** A request that the API server has authorized. */
export interface InspectRequest {
  /** The namespace of the Release. */
  namespace: string;
  name: string;
  subresource: "objects" | "diff" | "log";
  /** The user's query, which is not validated yet. */
  query: URLSearchParams;
  /** Aborts when the user disconnects or the role stops. It closes the requests to the target cluster. */
  signal: AbortSignal;
}

export interface InspectResponse {
  contentType: string;
  /** Reads from the target cluster only as fast as it is consumed. It throws if a log ends early. */
  body: AsyncIterable<Uint8Array>;
}

/** @throws StatusError with the code and the message for the user */
export type InspectHandler = (request: InspectRequest) => Promise<InspectResponse>;
