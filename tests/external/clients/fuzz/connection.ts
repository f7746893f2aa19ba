/** A raw TLS connection to the server under test that collects the received bytes. @module */
import { Buffer } from "node:buffer";
import tls from "node:tls";
import type { Credentials } from "../../../random/faults/http.ts";
import type { Step } from "./http1.ts";

/** Size in bytes above which a response is parsed only during pauses. */
const LARGE_RESPONSE = 200_000;

/** The result of running a sequence of steps on a connection. */
export interface Outcome {
  bytes: Uint8Array;
  /** Whether the connection was closed. */
  closed: boolean;
  /** Whether the wait for the response timed out. */
  hung: boolean;
  ms: number;
}

/** The port, the protocol and the optional client certificate of a connection. */
export interface ConnectOptions {
  port: number;
  credentials: Partial<Credentials> & { ca: string };
  alpn: "h2" | "http/1.1";
}

/** A connection that can be reused for several requests. */
export class Connection {
  #chunks: Uint8Array[] = [];
  #size = 0;
  #closed = false;
  #onChange = () => {};

  private constructor(readonly socket: tls.TLSSocket) {
    socket.on("data", (chunk: Uint8Array) => {
      this.#chunks.push(chunk);
      this.#size += chunk.length;
      this.#onChange();
    });
    const onClose = () => {
      this.#closed = true;
      this.#onChange();
    };
    // Socket errors count as a close. The caller evaluates the bytes received until then.
    socket.on("error", onClose);
    socket.on("end", onClose);
    socket.on("close", onClose);
  }

  /** Opens a connection, which is closed when `signal` is aborted. @throws Error if the TLS handshake fails. */
  static open({ port, credentials, alpn }: ConnectOptions, signal?: AbortSignal): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const socket = tls.connect({
        host: "127.0.0.1",
        servername: "localhost",
        port,
        ...credentials,
        ALPNProtocols: [alpn],
      });
      const onAbort = () => socket.destroy(new Error("the fuzzer aborted the connection"));
      signal?.addEventListener("abort", onAbort);
      socket.once("close", () => signal?.removeEventListener("abort", onAbort));
      if (signal?.aborted) onAbort();
      const timer = setTimeout(() => {
        reject(new Error("Cannot connect: no TLS handshake within 30 s"));
        socket.destroy();
      }, 30_000);
      socket.once("error", (error) => {
        clearTimeout(timer);
        reject(new Error(`Cannot connect: ${error.message}`));
      });
      socket.once("secureConnect", () => {
        clearTimeout(timer);
        socket.removeAllListeners("error");
        resolve(new Connection(socket));
      });
    });
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Performs the steps, then waits until `isDone` returns true, the server closes the connection or `ms` elapses. */
  async run(
    steps: readonly Step[],
    isDone: (bytes: Uint8Array, closed: boolean) => boolean,
    ms: number,
  ): Promise<Outcome> {
    this.#chunks = [];
    this.#size = 0;
    const started = performance.now();
    for (const step of steps) {
      if (this.#closed) break;
      if ("send" in step) this.socket.write(step.send);
      else if ("wait" in step) await new Promise((resolve) => setTimeout(resolve, step.wait));
      else if ("end" in step) this.socket.end();
      else {
        this.socket.destroy();
        return { bytes: this.#bytes(), closed: true, hung: false, ms: performance.now() - started };
      }
    }
    const hung = await new Promise<boolean>((resolve) => {
      const timer = setTimeout(() => done(true), ms);
      let pause: ReturnType<typeof setTimeout> | undefined;
      const done = (value: boolean) => {
        clearTimeout(timer);
        clearTimeout(pause);
        this.#onChange = () => {};
        resolve(value);
      };
      const check = () => {
        if (this.#closed || isDone(this.#bytes(), false)) done(false);
      };
      this.#onChange = () => {
        clearTimeout(pause);
        // Parsing a large response after every chunk would take quadratic time, so wait for a pause.
        if (this.#size > LARGE_RESPONSE && !this.#closed) pause = setTimeout(check, 5);
        else check();
      };
      this.#onChange();
    });
    return { bytes: this.#bytes(), closed: this.#closed, hung, ms: performance.now() - started };
  }

  #bytes(): Uint8Array {
    if (this.#chunks.length !== 1) this.#chunks = [new Uint8Array(Buffer.concat(this.#chunks))];
    return this.#chunks[0]!;
  }

  close(): void {
    this.socket.destroy();
  }
}
