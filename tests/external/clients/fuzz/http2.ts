/** Encodes valid and malformed HTTP/2 requests and parses the responses. @module */
import { Buffer } from "node:buffer";
import { join, utf8 } from "./bodies.ts";
import type { Step } from "./http1.ts";
import type { Random } from "./random.ts";
import type { Request } from "./requests.ts";
import {
  CONTINUATION,
  DATA,
  END_HEADERS,
  END_STREAM,
  fields,
  frame,
  GOAWAY,
  HEADERS,
  hpackInt,
  MAX_FRAME,
  parseFrames,
  PING,
  PREFACE,
  PRIORITY,
  PUSH_PROMISE,
  RST_STREAM,
  SETTINGS,
  settings,
  u32,
  WINDOW_UPDATE,
} from "../../../support/serving/frames.ts";

/** The connection preface. It disables the server's HPACK dynamic table, which `decodeStatus` does not implement. */
const HELLO = join(PREFACE, settings([1, 0], [4, 1 << 24]), frame(WINDOW_UPDATE, 0, 0, u32(1 << 24)));

function pseudo({ method, target }: Request): [string, string][] {
  const path = Buffer.from(target.replaceAll(" ", "%20"), "utf8").toString("latin1");
  return [[":method", method], [":scheme", "https"], [":authority", "localhost"], [":path", path]];
}

/** Encodes a request on a stream and splits long headers and bodies across frames. */
function encodeRequest(stream: number, request: Request, more: [string, string][] = []): Uint8Array {
  const lower = request.headers.map(([n, v]): [string, string] => [n.toLowerCase(), v]);
  const block = fields([...pseudo(request), ...lower, ...more]);
  const { body } = request;
  const out: Uint8Array[] = [];
  for (let at = 0; at === 0 || at < block.length; at += MAX_FRAME) {
    const last = at + MAX_FRAME >= block.length ? END_HEADERS : 0;
    const flags = at === 0 ? (body ? 0 : END_STREAM) | last : last;
    out.push(frame(at === 0 ? HEADERS : CONTINUATION, flags, stream, block.slice(at, at + MAX_FRAME)));
  }
  for (let at = 0; body && (at === 0 || at < body.length); at += MAX_FRAME) {
    out.push(frame(DATA, at + MAX_FRAME >= body.length ? END_STREAM : 0, stream, body.slice(at, at + MAX_FRAME)));
  }
  return join(...out);
}

/** Returns a connection preface and a request whose body never ends. */
export function encodeUnfinishedRequest(): Uint8Array {
  const post = { method: "POST", target: "/api/v1/namespaces/default/configmaps", headers: [], body: undefined };
  return join(HELLO, frame(HEADERS, END_HEADERS, 1, fields(pseudo(post))), frame(DATA, 0, 1, utf8("{")));
}

/** Encodes well-formed requests for one connection. */
export function encodeHttp2(requests: readonly Request[]): Uint8Array {
  return join(HELLO, ...requests.map((request, i) => encodeRequest(1 + 2 * i, request)));
}

/** Picks a random HTTP/2 protocol violation and returns the steps that perform it on a new connection. */
export function malformedHttp2(random: Random, request: Request): { name: string; steps: Step[] } {
  const body = request.body ?? utf8("{}");
  const written = { ...request, method: request.method === "GET" ? "POST" : request.method, body };
  const get: Request = { method: "GET", target: "/version", headers: [], body: undefined };
  const headers = (pairs: [string, string][], flags = END_STREAM | END_HEADERS, stream = 1) =>
    frame(HEADERS, flags, stream, fields(pairs));
  const violations: Record<string, () => Uint8Array | Step[]> = {
    "disconnect mid-request": () => {
      const encoded = join(HELLO, encodeRequest(1, written));
      return [{ send: encoded.slice(0, random.int(encoded.length)) }, { cut: true }];
    },
    "half-close mid-request": () => {
      const encoded = join(HELLO, encodeRequest(1, written));
      return [{ send: encoded.slice(0, random.int(encoded.length)) }, { end: true }];
    },
    "fragmented": () => {
      const encoded = join(HELLO, encodeRequest(1, request));
      const at = random.int(encoded.length);
      return [{ send: encoded.slice(0, at) }, { wait: 2 }, { send: encoded.slice(at) }];
    },
    "a reset during the response": () =>
      join(HELLO, encodeRequest(1, written), frame(RST_STREAM, 0, 1, u32(8)), encodeRequest(3, get)),
    "five hundred streams, all reset": () =>
      join(
        HELLO,
        ...Array.from({ length: 500 }, (_, i) => {
          const id = 1 + 2 * i;
          return join(encodeRequest(id, get), frame(RST_STREAM, 0, id, u32(8)));
        }),
      ),
    "two thousand streams": () =>
      join(HELLO, ...Array.from({ length: 2_000 }, (_, i) => encodeRequest(1 + 2 * i, get))),
    "incorrect content-length": () =>
      join(HELLO, encodeRequest(1, written, [["content-length", random.pick(["1", "999", "x", "-1"])]])),
    "a body that never ends": () =>
      join(HELLO, headers([...pseudo(written)], END_HEADERS), frame(DATA, 0, 1, body.slice(0, 9_000))),
    "continuation flood": () =>
      join(
        HELLO,
        frame(HEADERS, 0, 1, fields(pseudo(get))),
        ...Array.from({ length: 2_000 }, () => frame(CONTINUATION, 0, 1)),
      ),
    "continuation of another stream": () =>
      join(HELLO, frame(HEADERS, 0, 1, fields(pseudo(get))), frame(CONTINUATION, 4, 3)),
    "endless header block": () =>
      join(
        HELLO,
        frame(HEADERS, 0, 1, fields(pseudo(get))),
        ...Array.from({ length: 60 }, () => frame(CONTINUATION, 0, 1, fields([["x", "y".repeat(15_000)]]))),
      ),
    "ping flood": () => join(HELLO, ...Array.from({ length: 3_000 }, () => frame(PING, 0, 0, new Uint8Array(8)))),
    "settings flood": () => join(HELLO, ...Array.from({ length: 3_000 }, () => settings([1, 0]))),
    "empty data flood": () =>
      join(HELLO, headers(pseudo(written), END_HEADERS), ...Array.from({ length: 3_000 }, () => frame(DATA, 0, 1))),
    "zero window": () => join(PREFACE, settings([4, 0]), encodeRequest(1, { ...get, target: "/openapi/v2" })),
    "window overflow": () => join(HELLO, frame(WINDOW_UPDATE, 0, 0, u32(0x7fffffff)), encodeRequest(1, get)),
    "window update of zero": () => join(HELLO, encodeRequest(1, written), frame(WINDOW_UPDATE, 0, 1, u32(0))),
    "bad settings": () =>
      join(
        PREFACE,
        settings(random.pick([[4, 0xffffffff], [5, 1], [2, 7], [0xffff, 1], [6, 1]])),
        encodeRequest(1, get),
      ),
    "settings of a stream": () => join(HELLO, frame(SETTINGS, 0, 1)),
    "settings of five bytes": () => join(HELLO, frame(SETTINGS, 0, 0, new Uint8Array(5))),
    "no preface": () => join(settings(), encodeRequest(1, get)),
    "no settings": () => join(PREFACE, encodeRequest(1, get)),
    "a push": () => join(HELLO, frame(PUSH_PROMISE, 4, 1, join(u32(2), fields(pseudo(get))))),
    "even stream": () => join(HELLO, headers(pseudo(get), 5, 2)),
    "stream zero": () => join(HELLO, headers(pseudo(get), 5, 0)),
    "streams backwards": () => join(HELLO, headers(pseudo(get), 5, 5), headers(pseudo(get), 5, 3)),
    "a stream twice": () => join(HELLO, encodeRequest(1, get), encodeRequest(1, get)),
    "depends on itself": () =>
      join(HELLO, encodeRequest(1, get), frame(PRIORITY, 0, 1, join(u32(1), Uint8Array.of(1)))),
    "priority flood": () =>
      join(
        HELLO,
        ...Array.from({ length: 2_000 }, (_, i) => frame(PRIORITY, 0, 1 + 2 * i, join(u32(0), Uint8Array.of(1)))),
      ),
    "data before headers": () => join(HELLO, frame(DATA, 0, 1, utf8("x"))),
    "padding beyond the frame": () =>
      join(HELLO, headers(pseudo(written), END_HEADERS), frame(DATA, 8, 1, Uint8Array.of(255, 1))),
    "frame of an unknown kind": () =>
      join(
        HELLO,
        frame(random.int(256), random.int(256), random.pick([0, 1, 2]), random.bytes(random.int(40))),
        encodeRequest(1, get),
      ),
    "frame larger than agreed": () => join(HELLO, frame(DATA, 0, 1, new Uint8Array(20_000))),
    "no path": () => join(HELLO, headers([[":method", "GET"], [":scheme", "https"]])),
    "no method": () => join(HELLO, headers([[":path", "/version"], [":scheme", "https"]])),
    "path twice": () => join(HELLO, headers([...pseudo(get), [":path", "/x"]])),
    "invalid path": () =>
      join(
        HELLO,
        headers([[":method", "GET"], [":scheme", "https"], [
          ":path",
          random.pick(["", "*", "x", "http://x/", "/\0", "/\xff", "/ x", "//x"]),
        ]]),
      ),
    "invalid pseudo header": () =>
      join(HELLO, headers([...pseudo(get), [random.pick([":status", ":x", ":", ":authority"]), "1"]])),
    "pseudo header after others": () => join(HELLO, headers([["a", "b"], ...pseudo(get)])),
    "invalid field": () =>
      join(
        HELLO,
        headers([...pseudo(get), [
          random.pick(["UPPER", "", "a b", "a\0", "\xff", "connection", "transfer-encoding", "te", "host", "upgrade"]),
          random.pick(["x", "", "a\nb", "\0", " x ", "chunked"]),
        ]]),
      ),
    "many fields": () =>
      join(HELLO, encodeRequest(1, { ...get, headers: Array.from({ length: 3_000 }, (_, i) => [`x-${i}`, "y"]) })),
    "compression bomb": () => {
      // Add one large field to the dynamic table, then reference it 10,000 times with one byte each.
      const large = join(Uint8Array.of(0x40, 1, 120), hpackInt(3_900), new Uint8Array(3_900).fill(121));
      return join(HELLO, frame(HEADERS, 5, 1, join(fields(pseudo(get)), large, new Uint8Array(10_000).fill(0xbe))));
    },
    "bad compression": () =>
      join(
        HELLO,
        frame(
          HEADERS,
          5,
          1,
          random.pick([Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0xff), Uint8Array.of(0x80), random.bytes(30)]),
        ),
      ),
    "trailers": () =>
      join(
        HELLO,
        headers(pseudo(written), END_HEADERS),
        frame(DATA, 0, 1, body.slice(0, 9_000)),
        headers([["x", "y"], [":path", "/"]]),
      ),
    "connect": () => join(HELLO, headers([[":method", "CONNECT"], [":authority", "x:1"]], END_HEADERS)),
    "extended connect": () =>
      join(HELLO, headers([...pseudo({ ...get, method: "CONNECT" }), [":protocol", "websocket"]], END_HEADERS)),
    "request after GOAWAY": () => join(HELLO, frame(GOAWAY, 0, 0, join(u32(0), u32(0))), encodeRequest(1, get)),
    "settings acknowledged twice": () =>
      join(HELLO, frame(SETTINGS, 1, 0), frame(SETTINGS, 1, 0), encodeRequest(1, get)),
    "HTTP/1.1": () => utf8("GET /version HTTP/1.1\r\nHost: a\r\n\r\n"),
    "bytes": () => join(HELLO, random.bytes(300)),
  };
  const name = random.pick(Object.keys(violations));
  const generated = violations[name]!();
  return { name, steps: generated instanceof Uint8Array ? [{ send: generated }, { end: true }] : generated };
}

/** The response on one stream, which may be incomplete. */
export interface Http2Response {
  stream: number;
  status: number;
  body: string;
  complete: boolean;
}

/** Parses the responses and the stream resets in the received bytes. */
export function parseHttp2Responses(bytes: Uint8Array): { responses: Http2Response[]; resets: Set<number> } {
  const found = new Map<number, Http2Response & { data: Uint8Array[] }>();
  const resets = new Set<number>();
  for (const { type, flags, stream, payload } of parseFrames(bytes)) {
    if (type === RST_STREAM) resets.add(stream);
    let response = found.get(stream);
    if (type === HEADERS && !response) {
      const status = decodeStatus(flags & 0x20 ? payload.subarray(5) : payload);
      // Skip informational responses.
      if (status >= 200) found.set(stream, response = { stream, status, body: "", complete: false, data: [] });
    }
    if (type === DATA && response) response.data.push(payload);
    if ((type === HEADERS || type === DATA) && response && flags & END_STREAM) response.complete = true;
  }
  const responses = [...found.values()].map(({ data, ...response }) => ({
    ...response,
    body: Buffer.concat(data).toString("utf8"),
  }));
  return { responses, resets };
}

const STATIC = [200, 204, 206, 304, 400, 404, 500];
/** The HPACK Huffman code and its length in bits for each decimal digit. */
const DIGITS = [[0, 5], [1, 5], [2, 5], [25, 6], [26, 6], [27, 6], [28, 6], [29, 6], [30, 6], [31, 6]] as const;

/** Decodes the `:status` field. @throws Error if it is not the first field of the header block. */
function decodeStatus(block: Uint8Array): number {
  let at = 0;
  // Skip dynamic table size updates.
  while ((block[at]! & 0xe0) === 0x20) at++;
  const first = block[at]!;
  if (first >= 0x88 && first <= 0x8e) return STATIC[first - 0x88]!;
  const isLiteral = first === 0x48 || first === 0x08 || first === 0x18;
  if (!isLiteral) throw new Error(`The server's header block does not begin with a status: ${first}`);
  const length = block[at + 1]!;
  const value = block.subarray(at + 2, at + 2 + (length & 0x7f));
  if (!(length & 0x80)) return Number(Buffer.from(value).toString("latin1"));
  let bits = "";
  for (const byte of value) bits += byte.toString(2).padStart(8, "0");
  let text = "";
  while (text.length < 3) {
    const digit = DIGITS.findIndex(([code, n]) => bits.startsWith(code.toString(2).padStart(n, "0")));
    if (digit < 0) throw new Error(`The server's status is not a number: ${bits}`);
    text += digit;
    bits = bits.slice(DIGITS[digit]![1]);
  }
  return Number(text);
}
