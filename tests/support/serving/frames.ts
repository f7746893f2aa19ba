/** Builds raw HTTP/2 frames, so that tests can send input that a client library would reject. @module */
import { Buffer } from "node:buffer";

/** Frame types (RFC 9113, section 6). */
export const DATA = 0;
export const HEADERS = 1;
export const PRIORITY = 2;
export const RST_STREAM = 3;
export const SETTINGS = 4;
export const PUSH_PROMISE = 5;
export const PING = 6;
export const GOAWAY = 7;
export const WINDOW_UPDATE = 8;
export const CONTINUATION = 9;
/** Frame flags. */
export const END_STREAM = 1;
export const END_HEADERS = 4;
/** The default maximum payload size of a frame, in bytes. */
export const MAX_FRAME = 16_384;
/** The bytes that a client must send first on every connection. */
export const PREFACE: Uint8Array = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

/** Encodes a big-endian 32-bit integer. */
export function u32(n: number): Uint8Array {
  return Uint8Array.of(n >>> 24, n >>> 16 & 255, n >>> 8 & 255, n & 255);
}

/** Encodes one frame without validating it. */
export function frame(type: number, flags: number, stream: number, payload: Uint8Array = new Uint8Array()): Uint8Array {
  return Buffer.concat([u32(payload.length).subarray(1), Uint8Array.of(type, flags), u32(stream), payload]);
}

/** Encodes a SETTINGS frame. */
export function settings(...pairs: [id: number, value: number][]): Uint8Array {
  return frame(SETTINGS, 0, 0, Buffer.concat(pairs.flatMap(([id, value]) => [u32(id).subarray(2), u32(value)])));
}

/** Encodes header fields as HPACK literals without indexing. */
export function fields(pairs: [name: string, value: string][]): Uint8Array {
  const literal = (text: string) => [hpackInt(text.length), Buffer.from(text, "latin1")];
  return Buffer.concat(pairs.flatMap(([name, value]) => [Uint8Array.of(0), ...literal(name), ...literal(value)]));
}

/** Encodes an HPACK integer with a 7-bit prefix. */
export function hpackInt(n: number): Uint8Array {
  if (n < 127) return Uint8Array.of(n);
  const out = [127];
  for (n -= 127; n >= 128; n = Math.floor(n / 128)) out.push(n % 128 + 128);
  return Uint8Array.from([...out, n]);
}

/** A received frame. */
export interface Frame {
  type: number;
  flags: number;
  stream: number;
  payload: Buffer;
}

/** Splits bytes into frames. An incomplete frame at the end is ignored. */
export function* parseFrames(bytes: Uint8Array): Generator<Frame> {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at + 9 <= buffer.length;) {
    const end = at + 9 + buffer.readUIntBE(at, 3);
    if (end > buffer.length) return;
    const stream = buffer.readUInt32BE(at + 5) & 0x7fffffff;
    yield { type: buffer[at + 3]!, flags: buffer[at + 4]!, stream, payload: buffer.subarray(at + 9, end) };
    at = end;
  }
}
