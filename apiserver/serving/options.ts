/** The configuration of the TLS listener. @module */
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import type { ApiStatus } from "../../shared/kube/client/mod.ts";
import type { ApiHandler, Authorizer, UserInfo } from "../generic/mod.ts";
import type { Authenticator } from "./authenticate.ts";
import type { KeyPair } from "./issue.ts";

export interface HttpsOptions {
  handler: ApiHandler;
  authenticator: Authenticator;
  /** Authorizes impersonation. If it is unset, all impersonation is denied. */
  authorizer?: Authorizer;
  server: KeyPair;
  /** PEM-encoded CA certificates for verifying client certificates. */
  clientCaPem: string;
  /** Address to listen on. @default "127.0.0.1" */
  hostname?: string;
  /** The port to listen on. 0 selects a free port. @default 0 */
  port?: number;
  /**
   * Reports whether a path allows anonymous access.
   * @default /version, and /healthz, /livez and /readyz with their subpaths
   */
  allowsAnonymous?(path: string): boolean;
  limits?: Partial<HttpsLimits>;
  /** Returns the maximum body size in bytes of a path that is exempt from `limits.body`. */
  bodyLimit?(path: string): Promise<number | undefined>;
  /** Admits each request before its body is read. */
  limiter?: RequestLimiter;
  /** Called for each request that is rejected before it reaches the handler, such as with 401, 403, 408, 413 or 429. */
  onRejected?(request: RejectedRequest, status: ApiStatus): void;
  /** @default systemClock */
  clock?: Clock;
  logger?: Logger;
}

export interface RequestLimiter {
  /** Waits for a slot and returns a function that the caller must use to release it. @throws StatusError 429 */
  acquire(user: UserInfo, method: string, path: string, signal: AbortSignal): Promise<() => void>;
}

export interface RejectedRequest {
  method: string;
  path: string;
  headers: Record<string, string>;
  sourceIp?: string;
  user?: UserInfo;
  /** The authenticated user who is impersonating `user`. */
  impersonator?: UserInfo;
}

export interface HttpsLimits {
  /** Maximum size of a request body in bytes. @default 3 MiB */
  body: number;
  /** Timeout for the TLS handshake. The runtime measures it in real time. @default 10_000 */
  handshakeMs: number;
  /** Timeout for receiving the request body. On HTTP/1.1, it also applies to the headers. @default 30_000 */
  bodyMs: number;
  /** Timeout for the handler to return a response. It does not limit the duration of a watch. @default 60_000 */
  handlerMs: number;
  /** Time after which a response is aborted if the client reads nothing. @default 60_000 */
  stallMs: number;
  /** Maximum number of concurrent requests per HTTP/2 connection. @default 1_000 */
  streams: number;
}
