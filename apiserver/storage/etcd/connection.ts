/** Sends requests to an etcd cluster, with TLS, authentication, deadlines and endpoint failover. @module */
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { Buffer } from "node:buffer";
import { isIP } from "node:net";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import { systemRoots } from "../../../shared/base/net/mod.ts";
import { readTextFile, readTextFileSync } from "../../../shared/base/text/mod.ts";
import {
  Backoff,
  type BackoffOptions,
  type Clock,
  guardHttp2Sessions,
  sleep,
  systemClock,
} from "../../../shared/base/runtime/mod.ts";
import { StorageClosed } from "../contract.ts";
import { classifyFailure, isDeadlineExceeded, isTooLarge, unavailable } from "./errors.ts";
import {
  type ChannelOptions,
  Client,
  type ClientDuplexStream,
  type ClientUnaryCall,
  credentials,
  Metadata,
} from "./grpc.ts";
import { AUTHENTICATE, type Method } from "./methods.ts";
import type { EtcdAccess } from "./options.ts";

interface CallResult<T> {
  value: T;
  /** True if the response to an earlier attempt was lost, so etcd may have executed that attempt too. */
  lost: boolean;
}

interface RetryTiming {
  /** Measures the total time of a call and the delays between its attempts. gRPC times each attempt in real time. */
  clock: Clock;
  /** Limits a single attempt, so that an unresponsive endpoint leaves time to try another one. */
  attemptTimeoutMs: number;
}

const DEFAULT_TIMING: RetryTiming = { clock: systemClock, attemptTimeoutMs: 3_000 };
const RETRY_BACKOFF: BackoffOptions = { minMs: 25, maxMs: 500, jitter: 0 };
/** An endpoint that keeps failing for this long gets a new connection, in case the current one is stuck. */
const RECONNECT_AFTER_MS = 1_500;

const CHANNEL_OPTIONS: ChannelOptions = {
  "grpc.max_receive_message_length": -1,
  "grpc.max_send_message_length": -1,
  // With the default window of 64 KiB, a large page of values would take hundreds of round trips.
  "grpc-node.flow_control_window": 4 * 1024 * 1024,
  "grpc.initial_reconnect_backoff_ms": 50,
  "grpc.min_reconnect_backoff_ms": 50,
  "grpc.max_reconnect_backoff_ms": 1_000,
  // Pings detect a dead connection while it is idle. etcd allows one ping every 5 seconds.
  "grpc.keepalive_time_ms": 10_000,
  "grpc.keepalive_timeout_ms": 4_000,
  "grpc.keepalive_permit_without_calls": 1,
  // Stores in the same process must not share a connection, because either of them may close it.
  "grpc.use_local_subchannel_pool": 1,
  // EtcdConnection.call does all retries, because it must know whether a write was sent more than once.
  "grpc.enable_retries": 0,
  // A proxy that is configured for fetching sources must not receive etcd traffic.
  "grpc.enable_http_proxy": 0,
  "grpc.enable_channelz": 0,
};

interface Endpoint {
  url: string;
  client: Client;
  /** Creates a client with the TLS files that were last read successfully. */
  createClient: () => Client;
  /** The time of the first failure or of the last reconnect, or 0 while the endpoint is healthy. */
  failingSince: number;
}

/** Holds one gRPC client per endpoint. Requests use the same endpoint until it fails. */
export class EtcdConnection {
  readonly #endpoints: Endpoint[];
  readonly #calls = new Set<ClientUnaryCall>();
  readonly #aborter = new AbortController();
  #current = 0;
  #token: Promise<string> | undefined;

  /**
   * @param urls Endpoints in the form `http://HOST:PORT` or `https://HOST:PORT`.
   * @throws Error if an endpoint is invalid or a TLS file cannot be read.
   */
  constructor(urls: readonly string[], readonly access: EtcdAccess = {}, private readonly timing = DEFAULT_TIMING) {
    if (urls.length === 0) throw new Error("Cannot connect to etcd: at least one endpoint is required");
    if ((access.certFile === undefined) !== (access.keyFile === undefined)) {
      throw new Error("Cannot use the etcd client certificate: specify both the certificate file and the key file");
    }
    if ((access.user === undefined) !== (access.passwordFile === undefined)) {
      throw new Error("Cannot log in to etcd: specify both a user and a password file");
    }
    if (new Set(urls.map((url) => parseEndpoint(url).tls)).size > 1) {
      throw new Error("Cannot connect to etcd: the endpoints must be all https or all http");
    }
    guardHttp2Sessions();
    this.#endpoints = urls.map((url) => {
      const createClient = loadClientFactory(url, access);
      return { url, createClient, client: createClient(), failingSince: 0 };
    });
  }

  /**
   * Sends a request and retries transient failures on the next endpoint for up to `timeoutMs`. With `once`, the request
   * is not retried after an attempt that etcd may have executed.
   * @throws StorageUnavailable, StorageClosed, or the original gRPC error if etcd rejects the request.
   */
  async call<I extends DescMessage, O extends DescMessage>(
    method: Method<I, O>,
    request: MessageInitShape<I>,
    timeoutMs: number,
    { once = false } = {},
  ): Promise<CallResult<MessageShape<O>>> {
    const { signal } = this.#aborter;
    const { clock, attemptTimeoutMs } = this.timing;
    const deadline = clock.monotonic() + timeoutMs;
    const backoff = new Backoff(RETRY_BACKOFF);
    let lost = false;
    let cause: unknown;
    for (;;) {
      const endpoint = this.#endpoints[this.#current]!;
      const attemptMs = Math.min(deadline - clock.monotonic(), attemptTimeoutMs);
      try {
        const metadata = await this.#authenticate(endpoint, attemptMs);
        const value = await this.#send(endpoint, method, create(method.input, request), metadata, attemptMs);
        endpoint.failingSince = 0;
        return { value, lost };
      } catch (error) {
        if (error instanceof StorageClosed) throw error;
        const kind = classifyFailure(error);
        if (kind === "rejected") {
          // An earlier attempt may have been applied even though etcd rejected this one.
          throw lost && method.mutating && !isTooLarge(error) ? unavailable(error, true) : error;
        }
        this.#recordFailure(endpoint, error);
        if (kind === "unknown") lost = true;
        // The last attempt gets only the remaining time, so its timeout would hide why the others failed.
        if (cause === undefined || attemptMs === attemptTimeoutMs || !isDeadlineExceeded(error)) cause = error;
        const delayMs = backoff.next();
        if (signal.aborted || (once && lost) || deadline - clock.monotonic() < delayMs) {
          throw unavailable(cause, lost && method.mutating);
        }
        await sleep(clock, delayMs, signal).catch(() => {});
      }
    }
  }

  /**
   * Opens a bidirectional stream. The caller passes the stream's `error` events to `recordFailure` to trigger failover.
   * @throws StorageClosed, or the gRPC error if authentication fails.
   */
  async stream<I extends DescMessage, O extends DescMessage>(
    method: Method<I, O>,
  ): Promise<{ stream: ClientDuplexStream<MessageShape<I>, MessageShape<O>>; recordFailure(error: unknown): void }> {
    const endpoint = this.#endpoints[this.#current]!;
    const metadata = await this.#authenticate(endpoint, this.timing.attemptTimeoutMs);
    if (this.#aborter.signal.aborted) throw new StorageClosed();
    const stream = endpoint.client.makeBidiStreamRequest(
      method.path,
      (message: MessageShape<I>) => Buffer.from(toBinary(method.input, message)),
      (bytes: Buffer) => fromBinary(method.output, bytes),
      metadata,
      {},
    );
    return { stream, recordFailure: (error) => this.#recordFailure(endpoint, error) };
  }

  close(): void {
    this.#aborter.abort();
    for (const call of this.#calls) call.cancel();
    for (const { client } of this.#endpoints) client.close();
  }

  #send<I extends DescMessage, O extends DescMessage>(
    endpoint: Endpoint,
    method: Method<I, O>,
    request: MessageShape<I>,
    metadata: Metadata,
    timeoutMs: number,
  ): Promise<MessageShape<O>> {
    return new Promise((resolve, reject) => {
      if (this.#aborter.signal.aborted) throw new StorageClosed();
      const call = endpoint.client.makeUnaryRequest(
        method.path,
        (message: MessageShape<I>) => Buffer.from(toBinary(method.input, message)),
        (bytes: Buffer) => fromBinary(method.output, bytes),
        request,
        metadata,
        { deadline: Date.now() + Math.max(timeoutMs, 1) },
        (error, response) => {
          this.#calls.delete(call);
          if (error) reject(error);
          else resolve(response!);
        },
      );
      this.#calls.add(call);
    });
  }

  /** Returns the request metadata, with a token if a user is configured. Concurrent calls share one login. */
  async #authenticate(endpoint: Endpoint, timeoutMs: number): Promise<Metadata> {
    const metadata = new Metadata();
    const { user, passwordFile } = this.access;
    if (user === undefined || passwordFile === undefined) return metadata;
    const token = this.#token ??= this.#login(endpoint, user, passwordFile, timeoutMs);
    try {
      metadata.set("token", await token);
      return metadata;
    } catch (error) {
      if (this.#token === token) this.#token = undefined;
      throw error;
    }
  }

  async #login(endpoint: Endpoint, name: string, passwordFile: string, timeoutMs: number): Promise<string> {
    const password = (await readTextFile(passwordFile)).replace(/\r?\n$/, "");
    const request = create(AUTHENTICATE.input, { name, password });
    return (await this.#send(endpoint, AUTHENTICATE, request, new Metadata(), timeoutMs)).token;
  }

  /** Discards an invalid token, or fails over to the next endpoint unless another request has already done so. */
  #recordFailure(endpoint: Endpoint, error: unknown): void {
    if (classifyFailure(error) === "invalidToken") {
      this.#token = undefined;
      return;
    }
    if (this.#endpoints[this.#current] === endpoint) this.#current = (this.#current + 1) % this.#endpoints.length;
    const now = this.timing.clock.monotonic();
    endpoint.failingSince ||= now;
    if (this.#aborter.signal.aborted || now - endpoint.failingSince < RECONNECT_AFTER_MS) return;
    endpoint.failingSince = now;
    try {
      // The certificates may have been rotated on disk.
      endpoint.createClient = loadClientFactory(endpoint.url, this.access);
    } catch {
      // A file may be partially written during rotation. Keep using the previous certificates.
    }
    endpoint.client.close();
    endpoint.client = endpoint.createClient();
  }
}

function parseEndpoint(url: string): { address: string; host: string; tls: boolean } {
  const match = /^(https?):\/\/(\[[0-9a-fA-F:]+\]|[^/:@\s]+)(?::(\d+))?\/?$/.exec(url);
  if (!match) {
    throw new Error(`Cannot use the etcd endpoint "${url}": it must be https://HOST:PORT or http://HOST:PORT`);
  }
  const [, scheme, host, port = "2379"] = match;
  return { address: `${host}:${port}`, host: host!.replace(/^\[|\]$/g, ""), tls: scheme === "https" };
}

/** Reads the TLS files and returns a function that creates gRPC clients for the endpoint. */
function loadClientFactory(url: string, access: EtcdAccess): () => Client {
  const { address, host, tls } = parseEndpoint(url);
  if (!tls) return () => new Client(address, credentials.createInsecure(), CHANNEL_OPTIONS);
  const read = (file: string | undefined) => file === undefined ? null : Buffer.from(readTextFileSync(file));
  const name = access.serverName ?? host;
  const ca = read(access.caFile) ?? Buffer.from(systemRoots());
  const ssl = credentials.createSsl(ca, read(access.keyFile), read(access.certFile), {
    checkServerIdentity: (_: string, certificate: PeerCertificate) => checkServerIdentity(name, certificate),
  });
  // SNI cannot carry an IP address, so a placeholder is sent. The certificate is still verified against the address.
  const options: ChannelOptions = { ...CHANNEL_OPTIONS, "grpc.ssl_target_name_override": isIP(name) ? "etcd" : name };
  if (access.serverName !== undefined && !isIP(name)) options["grpc.default_authority"] = name;
  return () => new Client(address, ssl, options);
}
