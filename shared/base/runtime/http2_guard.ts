/**
 * Works around a use-after-free in the `node:http2` of Deno 2.9 (https://github.com/denoland/deno/issues/36788).
 *
 * nghttp2 runs JavaScript callbacks while it reads or writes frames. If a callback closes the session, as any GOAWAY
 * from the peer does, Deno frees the session that nghttp2 is still using, and the process crashes. Delete this module
 * once http2_guard_test.ts passes without it.
 *
 * @module
 */
import http2 from "node:http2";
import { Duplex } from "node:stream";

/** Deno's internal wrapper of an nghttp2 session. */
interface NativeSession {
  receive(data: Uint8Array): void;
  getOutgoingChunk(): Uint8Array | undefined;
  destroy(...args: unknown[]): void;
}

let installed = false;

/** Prevents callbacks from reentering nghttp2, in every session of this process. Call it before using HTTP/2. */
export function guardHttp2Sessions(): void {
  if (installed) return;
  installed = true;
  const prototype = findNativePrototype();
  if (!prototype) return;
  const { receive, getOutgoingChunk, destroy } = prototype;
  const busy = new Set<NativeSession>();
  function enter<T>(session: NativeSession, call: () => T): T {
    busy.add(session);
    try {
      return call();
    } finally {
      busy.delete(session);
    }
  }
  prototype.receive = function (data) {
    enter(this, () => receive.call(this, data));
  };
  // Frames that a callback queues stay in nghttp2 until node:http2 next flushes the session.
  prototype.getOutgoingChunk = function () {
    return busy.has(this) ? undefined : enter(this, () => getOutgoingChunk.call(this));
  };
  prototype.destroy = function (...args) {
    if (busy.has(this)) queueMicrotask(() => this.destroy(...args));
    else destroy.apply(this, args);
  };
}

/** Finds the prototype through a session on a dummy socket. Returns undefined if the runtime has other internals. */
function findNativePrototype(): NativeSession | undefined {
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
  const session = http2.connect("http://unused.invalid", { createConnection: () => socket }).on("error", () => {});
  const native = Object.getOwnPropertySymbols(session).map((key) => Reflect.get(session, key))
    .find((value) => typeof value?.getOutgoingChunk === "function");
  session.destroy();
  return native && Object.getPrototypeOf(native);
}
