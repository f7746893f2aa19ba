/** Generates, runs and evaluates exchanges. An exchange is one fuzz case, determined by a seed and a number. @module */
import { Buffer } from "node:buffer";
import { Connection, type Outcome } from "./connection.ts";
import { encodeHttp1, malformedHttp1, parseHttp1Responses, type Step } from "./http1.ts";
import { encodeHttp2, malformedHttp2, parseHttp2Responses } from "./http2.ts";
import type { Resource } from "./kinds.ts";
import { Random } from "./random.ts";
import { mayStream, randomRequest, type Request } from "./requests.ts";
import type { FuzzTarget, User } from "./server.ts";

/** Time within which the server must respond or close the connection. It exceeds the server's 30 s body timeout. */
const RESPONSE_TIMEOUT_MS = 40_000;
/** The server's request body limit in bytes. */
const LIMIT = 3 << 20;
/** Number of body bytes that fit in the initial HTTP/2 flow control window. */
const WINDOW = 60_000;

/** The requests of one fuzz case and the steps that send them. */
export interface Exchange {
  user: User;
  alpn: "h2" | "http/1.1";
  /** The name of the framing violation, or undefined if the framing is valid. */
  violation: string | undefined;
  requests: Request[];
  steps: Step[];
}

/** Deterministically generates exchange number `n`. `largest` is the approximate maximum body size in bytes. */
export function generateExchange(seed: number, n: number, resources: readonly Resource[], largest = LIMIT): Exchange {
  const random = new Random(seed, n);
  const user = random.weighted<User>([[80, "admin"], [12, "view"], [8, "nobody"]]);
  const first = randomRequest(random, resources, largest);
  return random.weighted<() => Exchange>([
    [
      78,
      () => ({
        user,
        alpn: "http/1.1",
        violation: undefined,
        requests: [first],
        steps: [{ send: encodeHttp1(first) }],
      }),
    ],
    [10, () => {
      const requests = [first, ...random.many(6, () => randomRequest(random, resources, 9_000))];
      let size = 0;
      const fit = requests.filter((q) => (size += q.body?.length ?? 0) < WINDOW);
      return { user, alpn: "h2", violation: undefined, requests: fit, steps: [{ send: encodeHttp2(fit) }] };
    }],
    [7, () => {
      const { name, steps } = malformedHttp1(random, first);
      return { user, alpn: "http/1.1", violation: name, requests: [first], steps };
    }],
    [5, () => {
      const { name, steps } = malformedHttp2(random, first);
      return { user, alpn: "h2", violation: name, requests: [first], steps };
    }],
  ])();
}

/** The result of an exchange. */
export interface ExchangeResult {
  statuses: number[];
  ms: number;
  /** Describes how the server misbehaved, if it did. */
  problem?: string;
}

/** Runs exchanges sequentially and reuses one connection per user. */
export class FuzzWorker {
  readonly #idleConnections = new Map<User, Connection>();
  readonly #abort = new AbortController();

  constructor(readonly server: FuzzTarget, readonly responseTimeoutMs = RESPONSE_TIMEOUT_MS) {}

  /** Runs and evaluates one exchange. @throws Error if the connection cannot be opened. */
  async run(x: Exchange): Promise<ExchangeResult> {
    const wellFormed = x.alpn === "http/1.1" && x.violation === undefined;
    let connection = wellFormed ? this.#idleConnections.get(x.user) : undefined;
    if (wellFormed) this.#idleConnections.delete(x.user);
    const reused = connection !== undefined;
    if (!connection || connection.closed) {
      const credentials = this.server.credentials(x.user);
      connection = await Connection.open({ port: this.server.port, credentials, alpn: x.alpn }, this.#abort.signal);
    }
    const evaluate = wellFormed ? evaluateHttp1 : x.alpn === "h2" ? evaluateHttp2 : evaluateMalformedHttp1;
    let outcome: Outcome;
    try {
      outcome = await connection.run(
        x.steps,
        (bytes) => evaluate(x, bytes, false) !== undefined,
        this.responseTimeoutMs,
      );
    } catch (error) {
      connection.close();
      return { statuses: [], ms: 0, problem: (error as Error).message };
    }
    // Retry like a real client, because the server may close an idle connection just as a request is sent.
    if (reused && outcome.closed && outcome.bytes.length === 0) return await this.run(x);
    const evaluation = evaluate(x, outcome.bytes, outcome.closed);
    // A connection can be reused only after a complete response.
    if (wellFormed && evaluation?.reusable && !outcome.closed) this.#idleConnections.set(x.user, connection);
    else connection.close();
    const { ms } = outcome;
    if (!evaluation) {
      return {
        statuses: [],
        ms,
        problem: outcome.hung ? `no response within ${this.responseTimeoutMs / 1000} s` : "no response",
      };
    }
    const problem = evaluation.problem ??
      (isWronglyUnauthorized(x, evaluation.statuses) ? "401 for a user with a valid certificate" : undefined);
    return { statuses: evaluation.statuses, ms, ...(problem ? { problem } : {}) };
  }

  /** Closes all connections, including that of a running exchange. */
  close(): void {
    this.#abort.abort();
  }
}

interface Evaluation {
  statuses: number[];
  problem?: string | undefined;
  reusable?: boolean;
}
/** Evaluates the received bytes. Returns undefined if more bytes are needed. */
type Evaluator = (x: Exchange, bytes: Uint8Array, closed: boolean) => Evaluation | undefined;

/** A well-formed HTTP/1.1 request must get one response, which must be complete unless it is a stream. */
const evaluateHttp1: Evaluator = ({ requests: [sent] }, bytes, closed) => {
  const [response] = parseHttp1Responses(bytes, () => sent!.method === "HEAD", closed);
  if (!response) {
    // The server does not read an oversized body, so the response may be lost when it closes the connection.
    return closed && (sent!.body?.length ?? 0) >= LIMIT - 1000 ? { statuses: [] } : undefined;
  }
  const statuses = [response.status];
  const stream = response.headers["transfer-encoding"] === "chunked" && mayStream(sent!);
  if (!response.complete && !stream) return closed ? { statuses, problem: "the response was truncated" } : undefined;
  const reusable = response.complete && response.headers["connection"] !== "close";
  return { statuses, reusable, problem: describeServerError(response.status, response.body) };
};

/** Violations that ignore the generated request and send fixed bytes instead. */
const FIXED_REQUEST_VIOLATIONS = [
  "invalid request line",
  "no host",
  "bytes",
  "only line feeds",
  "connect",
  "preface of HTTP/2",
  "long target",
];

/** Malformed HTTP/1.1 may get any response except a server error, and the connection must then close. */
const evaluateMalformedHttp1: Evaluator = ({ requests: [sent], violation = "" }, bytes, closed) => {
  const head = violation === "a HEAD with a body" ||
    (sent!.method === "HEAD" && !FIXED_REQUEST_VIOLATIONS.includes(violation));
  const got = parseHttp1Responses(bytes, () => head, closed);
  const problem = got.map((a) => describeServerError(a.status, a.body)).find((w) => w !== undefined);
  const statuses = got.map((a) => a.status);
  if (problem) return { statuses, problem };
  // This case does not half-close the connection, so the server keeps it open.
  const enough = violation === "fragmented" && got.length > 0;
  return closed || enough ? { statuses } : undefined;
};

/** On HTTP/2, each stream must get a response or a reset. A framing violation may close the connection instead. */
const evaluateHttp2: Evaluator = ({ requests, violation }, bytes, closed) => {
  const { responses: got, resets } = parseHttp2Responses(bytes);
  const statuses = got.map((a) => a.status);
  const problem = got.map((a) => describeServerError(a.status, a.body)).find((w) => w !== undefined);
  if (problem) return { statuses, problem };
  const done = (q: Request, i: number) => {
    const response = got.find((a) => a.stream === 1 + 2 * i);
    return resets.has(1 + 2 * i) || (response && (response.complete || (response.status === 200 && mayStream(q))));
  };
  if (
    violation === undefined ? requests.every(done) : closed || (violation === "fragmented" && done(requests[0]!, 0))
  ) {
    return { statuses };
  }
  return closed
    ? {
      statuses,
      ...(violation === undefined ? { problem: "the connection closed before all responses arrived" } : {}),
    }
    : undefined;
};

/** Describes a 5xx response, unless it is a 501, 503 or 504 with a reason that a client can act on. */
function describeServerError(status: number, body: string): string | undefined {
  if (status < 500) return undefined;
  const reason = /"reason":"([A-Za-z]+)"/.exec(body)?.[1] ?? /^reason: (\w+)/m.exec(body)?.[1];
  if ((status === 501 || status === 503 || status === 504) && reason && reason !== "InternalError") return undefined;
  return `${status}: ${body.slice(0, 500)}`;
}

/** Reports whether the server returned 401 to a user who presented a valid certificate and no token. */
function isWronglyUnauthorized({ user, violation, requests }: Exchange, statuses: readonly number[]): boolean {
  const tokens = requests.some((q) => q.headers.some(([name]) => name.toLowerCase() === "authorization"));
  return statuses.includes(401) && user !== "nobody" && violation === undefined && !tokens;
}

/** Formats an exchange for a failure report. */
export function formatExchange(x: Exchange): string {
  const lines = [`as ${x.user}, ${x.alpn}, ${x.violation ?? "valid framing"}`];
  for (const { method, target, headers, body } of x.requests) {
    lines.push(
      `${method} ${target.slice(0, 2_000)}`,
      ...headers.map(([n, v]) => `  ${n}: ${JSON.stringify(v.slice(0, 300))}`),
    );
    if (body) {
      lines.push(`  ${body.length} bytes: ${JSON.stringify(Buffer.from(body).toString("latin1").slice(0, 3_000))}`);
    }
  }
  if (x.violation !== undefined) {
    for (const step of x.steps.slice(0, 8)) {
      lines.push(
        "send" in step
          ? `  send ${step.send.length} bytes: ${
            JSON.stringify(Buffer.from(step.send).toString("latin1").slice(0, 1_500))
          }`
          : `  ${JSON.stringify(step)}`,
      );
    }
  }
  return lines.join("\n");
}
