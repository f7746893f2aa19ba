/** Encodes valid and malformed HTTP/1.1 requests and parses the responses. @module */
import { Buffer } from "node:buffer";
import { join, utf8 } from "./bodies.ts";
import type { Random } from "./random.ts";
import type { Request } from "./requests.ts";

/** One action on a connection. */
export type Step =
  | { send: Uint8Array }
  /** Waits for this many milliseconds. */
  | { wait: number }
  /** Half-closes the connection. */
  | { end: true }
  /** Destroys the connection without waiting for a response. */
  | { cut: true };

/** Encodes a request with valid framing. */
export function encodeHttp1(request: Request, more: [string, string][] = []): Uint8Array {
  const { method, target, headers, body } = request;
  const length: [string, string][] = body ? [["Content-Length", String(body.length)]] : [];
  const all = [["Host", "localhost"], ...headers, ...length, ...more];
  const head = `${method} ${escapeTarget(target)} HTTP/1.1\r\n${all.map(([n, v]) => `${n}: ${v}\r\n`).join("")}\r\n`;
  return body ? join(latin1(head), body) : latin1(head);
}

/** Escapes spaces, which would end the request target. Non-ASCII text is sent as raw UTF-8. */
function escapeTarget(target: string): string {
  return Buffer.from(target.replaceAll(" ", "%20"), "utf8").toString("latin1");
}

function latin1(value: string): Uint8Array {
  return new Uint8Array(Buffer.from(value, "latin1"));
}

/** Picks a random HTTP/1.1 framing violation and returns the steps that perform it on a new connection. */
export function malformedHttp1(random: Random, request: Request): { name: string; steps: Step[] } {
  const encoded = encodeHttp1(request);
  const { method, target, body = utf8("{}") } = request;
  const start = `${method === "GET" ? "POST" : method} ${escapeTarget(target)} HTTP/1.1\r\nHost: localhost\r\n`;
  const withHeaders = (lines: string, rest: Uint8Array = body) => join(latin1(`${start}${lines}\r\n`), rest);
  const length = body.length;
  const chunk = (bytes: Uint8Array) => join(utf8(`${bytes.length.toString(16)}\r\n`), bytes, utf8("\r\n"));
  const chunked = (rest: Uint8Array) => withHeaders("Transfer-Encoding: chunked\r\n", rest);
  const last = utf8("0\r\n\r\n");
  const at = random.int(encoded.length);
  const violations: Record<string, () => Step[]> = {
    "disconnect mid-request": () => [{ send: encoded.slice(0, at) }, { cut: true }],
    "half-close mid-request": () => [{ send: encoded.slice(0, at) }, { end: true }],
    "disconnect during the response": () => [{ send: encoded }, { wait: random.int(5) }, { cut: true }],
    "half-close after the request": () => [{ send: encoded }, { end: true }],
    "nothing": () => [{ end: true }],
    "fragmented": () => splitRandomly(random, encoded).flatMap((send) => [{ send }, { wait: random.int(3) }]),
    "three pipelined requests": () => [{ send: join(encoded, encoded, encoded) }, { end: true }],
    "1,000 pipelined requests": () => [{
      send: join(...Array.from({ length: 1_000 }, () => latin1("GET /version HTTP/1.1\r\nHost: a\r\n\r\n"))),
    }, { end: true }],
    "length too large": () => [{ send: withHeaders(`Content-Length: ${length + 10}\r\n`) }, { end: true }],
    "length too small": () => [{ send: withHeaders(`Content-Length: ${Math.max(0, length - 3)}\r\n`) }, { end: true }],
    "invalid length": () => [{
      send: withHeaders(
        `Content-Length: ${random.pick(["x", "-1", "1e3", "0x10", "", "1,2", "99999999999999999999999", " 1 1"])}\r\n`,
      ),
    }, { end: true }],
    "two lengths": () => [{ send: withHeaders(`Content-Length: ${length}\r\nContent-Length: 1\r\n`) }, { end: true }],
    "length beyond the limit":
      () => [{ send: withHeaders(`Content-Length: ${4 << 20}\r\n`) }, { wait: 5 }, { end: true }],
    "body beyond the limit": () => [{
      send: join(
        chunked(new Uint8Array()),
        ...Array.from({ length: 49 }, () => chunk(new Uint8Array(65_536).fill(32))),
        last,
      ),
    }, { end: true }],
    "length and chunks": () => [{
      send: withHeaders(`Content-Length: ${length}\r\nTransfer-Encoding: chunked\r\n`, join(chunk(body), last)),
    }, { end: true }],
    "chunks": () => [{ send: chunked(join(...splitRandomly(random, body).map(chunk), last)) }, { end: true }],
    "chunks of one byte": () => [{
      send: chunked(join(...[...body.slice(0, 3_000)].map((b) => chunk(Uint8Array.of(b))), last)),
    }, { end: true }],
    "invalid chunk size": () => [{
      send: chunked(join(utf8(`${random.pick(["x", "-1", "", "ffffffffffffffffff", "1 1", "0x5"])}\r\n`), body)),
    }, { end: true }],
    "chunk longer than declared":
      () => [{ send: chunked(join(utf8("1\r\n"), body, utf8("\r\n"), last)) }, { end: true }],
    "chunk never ended": () => [{ send: chunked(join(utf8("ff\r\n"), body.slice(0, 200))) }, { end: true }],
    "chunk extensions":
      () => [{ send: chunked(join(utf8(`1;${"a=b;".repeat(5_000)}\r\nx\r\n`), last)) }, { end: true }],
    "trailers": () => [{
      send: chunked(join(chunk(body), utf8(`0\r\n${"X: y\r\n".repeat(random.pick([1, 5_000]))}\r\n`))),
    }, { end: true }],
    "invalid transfer encoding": () => [{
      send: withHeaders(
        `Transfer-Encoding: ${
          random.pick(["gzip, chunked", "identity", "chunked, chunked", "x", "chunked;q=1", "\tchunked"])
        }\r\n`,
        join(chunk(body), last),
      ),
    }, { end: true }],
    "expects continue":
      () => [{ send: withHeaders(`Expect: 100-continue\r\nContent-Length: ${length}\r\n`) }, { end: true }],
    "unknown expectation":
      () => [{ send: withHeaders(`Expect: 200-ok\r\nContent-Length: ${length}\r\n`) }, { end: true }],
    "upgrade": () => [{
      send: withHeaders(
        `Connection: Upgrade${random.pick([", HTTP2-Settings", ""])}\r\nUpgrade: ${
          random.pick(["h2c", "websocket", "SPDY/3.1", "TLS/1.0"])
        }\r\nHTTP2-Settings: AAMAAABk\r\n`,
        new Uint8Array(),
      ),
    }, { end: true }],
    "connect": () => [{ send: latin1("CONNECT example.com:443 HTTP/1.1\r\nHost: example.com\r\n\r\n") }, { end: true }],
    "preface of HTTP/2": () => [{ send: latin1("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") }, { end: true }],
    "many headers": () => [{
      send: withHeaders(Array.from({ length: random.pick([90, 150, 3_000]) }, (_, i) => `X-${i}: y\r\n`).join("")),
    }, {
      end: true,
    }],
    "long header":
      () => [{ send: withHeaders(`X-Long: ${"y".repeat(random.pick([7_000, 15_000, 70_000, 300_000]))}\r\n`) }, {
        end: true,
      }],
    "long name": () => [{ send: withHeaders(`${"N".repeat(random.pick([300, 70_000]))}: y\r\n`) }, { end: true }],
    "long target":
      () => [{ send: latin1(`GET /${"a".repeat(random.pick([7_000, 15_000, 70_000]))} HTTP/1.1\r\nHost: a\r\n\r\n`) }, {
        end: true,
      }],
    "header without an end": () => [{ send: latin1(`${start}X: ${"y".repeat(500_000)}`) }, { end: true }],
    "invalid header": () => [{
      send: withHeaders(random.pick([
        "X\r\n",
        ": y\r\n",
        "X : y\r\n",
        " X: y\r\n",
        "X: a\r\n b\r\n",
        "X: a\0b\r\n",
        "X: \x01\x7f\xff\r\n",
        "X: y\n",
        "X: y\r",
        "Host: b\r\n",
        "Host:\r\nHost: a@b/c\r\n",
        "Connection: close, keep-alive, x\r\nKeep-Alive: timeout=999999\r\n",
        "Authorization: Bearer x\r\nAuthorization: Bearer y\r\n",
        "Impersonate-User: a\r\nImpersonate-User: b\r\n",
        "Content-Type: application/json\r\nContent-Type: application/yaml\r\n",
        "Cookie: a\r\nCookie: b\r\n",
      ])),
    }, { end: true }],
    "invalid request line": () => [{
      send: latin1(`${
        random.pick([
          "GET  /version HTTP/1.1",
          "GET /version",
          "GET /version HTTP/1.0",
          "GET /version HTTP/0.9",
          "GET /version HTTP/3.7",
          "GET /version HTTP/1.1 x",
          "GET http://127.0.0.1/version HTTP/1.1",
          "GET //evil.example/version HTTP/1.1",
          "GET version HTTP/1.1",
          "GET * HTTP/1.1",
          "OPTIONS * HTTP/1.1",
          "GET \x01 HTTP/1.1",
          "GET /\xff\xfe HTTP/1.1",
          "GET /# HTTP/1.1",
          "\r\n\r\nGET /version HTTP/1.1",
          " GET /version HTTP/1.1",
          "G\0T /version HTTP/1.1",
          "gET /version HTTP/1.1",
          "\x16\x03\x01\x02\x00\x01\x00",
        ])
      }\r\nHost: a\r\n\r\n`),
    }, { end: true }],
    "no host": () => [{ send: latin1("GET /version HTTP/1.1\r\n\r\n") }, { end: true }],
    "bytes": () => [{ send: random.bytes(random.pick([1, 50, 5_000])) }, { end: true }],
    "bytes after a request": () => [{ send: join(encoded, random.bytes(200)) }, { end: true }],
    "only line feeds": () => [{ send: latin1("GET /version HTTP/1.1\nHost: a\n\n") }, { end: true }],
    "a HEAD with a body": () => [{
      send: join(latin1(`HEAD ${escapeTarget(target)} HTTP/1.1\r\nHost: a\r\nContent-Length: ${length}\r\n\r\n`), body),
    }, { end: true }],
  };
  const name = random.pick(Object.keys(violations));
  return { name, steps: violations[name]!() };
}

function splitRandomly(random: Random, bytes: Uint8Array): Uint8Array[] {
  const out: Uint8Array[] = [];
  for (let at = 0; at < bytes.length;) {
    const n = out.length > 20 ? bytes.length : 1 + random.int(random.pick([2, 40, 1_000]));
    out.push(bytes.slice(at, at + n));
    at += n;
  }
  return out;
}

/** A response, which may be incomplete. */
export interface Http1Response {
  status: number;
  headers: Record<string, string>;
  body: string;
  /** Whether the entire body was received. */
  complete: boolean;
}

/** Parses the responses in the received bytes. `isHead` identifies responses to HEAD requests, which have no body. */
export function parseHttp1Responses(
  bytes: Uint8Array,
  isHead: (nth: number) => boolean,
  closed: boolean,
): Http1Response[] {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const found: Http1Response[] = [];
  let at = 0;
  let nth = 0;
  while (at < buffer.length) {
    const end = buffer.indexOf("\r\n\r\n", at);
    if (end < 0) break;
    const [line, ...fields] = buffer.toString("latin1", at, end).split("\r\n");
    const status = Number(/^HTTP\/1\.[01] (\d{3})/.exec(line!)?.[1]);
    if (!status) {
      throw new Error(`The server sent an invalid HTTP/1.1 status line: ${JSON.stringify(line!.slice(0, 200))}`);
    }
    const headers = Object.fromEntries(fields.map((f) => {
      const colon = f.indexOf(":");
      return [f.slice(0, colon).toLowerCase(), f.slice(colon + 1).trim()];
    }));
    at = end + 4;
    if (status < 200) continue;
    const response: Http1Response = { status, headers, body: "", complete: true };
    found.push(response);
    if (isHead(nth++) || status === 204 || status === 304) continue;
    if (headers["transfer-encoding"] === "chunked") {
      for (;;) {
        const lineEnd = buffer.indexOf("\r\n", at);
        const size = lineEnd < 0 ? NaN : parseInt(buffer.toString("latin1", at, lineEnd), 16);
        if (Number.isNaN(size) || lineEnd + 2 + size + 2 > buffer.length) {
          response.complete = false;
          return found;
        }
        response.body += buffer.toString("utf8", lineEnd + 2, lineEnd + 2 + size);
        at = lineEnd + 2 + size + 2;
        if (size === 0) break;
      }
    } else {
      const contentLength = headers["content-length"];
      const size = contentLength === undefined ? buffer.length - at : Number(contentLength);
      response.complete = contentLength === undefined ? closed : at + size <= buffer.length;
      response.body = buffer.toString("utf8", at, Math.min(at + size, buffer.length));
      at += size;
    }
  }
  return found;
}
