/**
 * The subset of WASI preview 1 that the Go runtime needs: clocks, random bytes and standard error. The engine has no
 * access to files, the network or the host's environment variables.
 * @module
 */

const SUCCESS = 0;
const EBADF = 8;
const ENOSYS = 52;
const REALTIME = 0;
/** The number of characters of standard error to retain from each end. A crash names its cause before a long stack trace. */
const MAX_STDERR_LENGTH = 8192;

/** The engine called `proc_exit`, which means that the Go runtime crashed. */
class ProgramExit extends Error {
  override readonly name = "ProgramExit";
}

export class Wasi {
  #stderr = "";
  #memory: WebAssembly.Memory | undefined;
  /** The total sleep time in nanoseconds. Sleeping advances the clock instead of blocking. */
  #slept = 0n;
  /**
   * The monotonic clock advances by a nanosecond per reading. Go paces its garbage collector by that clock, so with real
   * time the memory of a job would depend on the machine's speed and load.
   */
  #readings = 0n;
  // One of the linked libraries reads the program name.
  readonly #arguments = encodeCStrings(["engine"]);
  readonly #environment: Uint8Array[];

  /** @param onClock called whenever the engine reads the clock, which Go does in each garbage collection */
  constructor(environment: Record<string, string>, private readonly onClock: () => void = () => {}) {
    this.#environment = encodeCStrings(Object.entries(environment).map(([k, v]) => `${k}=${v}`));
  }

  /** Attaches the instance's memory. Must be called before any export of the instance. */
  attach(memory: WebAssembly.Memory): void {
    this.#memory = memory;
  }

  /** Returns and clears the buffered standard error output. */
  takeStderr(): string {
    const text = this.#stderr;
    this.#stderr = "";
    return text;
  }

  /** Returns the module's imports. Unimplemented functions, such as file and network calls, return ENOSYS. */
  imports(module: WebAssembly.Module): WebAssembly.Imports {
    const implemented: Record<string, (...args: never[]) => number> = {
      args_sizes_get: (count: number, size: number) => this.#writeSizes(count, size, this.#arguments),
      args_get: (pointers: number, buffer: number) => this.#writeStrings(pointers, buffer, this.#arguments),
      environ_sizes_get: (count: number, size: number) => this.#writeSizes(count, size, this.#environment),
      environ_get: (pointers: number, buffer: number) => this.#writeStrings(pointers, buffer, this.#environment),
      clock_time_get: (clock: number, _precision: bigint, to: number) => this.#time(clock, to),
      random_get: (to: number, size: number) => this.#random(to, size),
      fd_write: (fd: number, vectors: number, count: number, written: number) =>
        this.#write(fd, vectors, count, written),
      poll_oneoff: (subscriptions: number, events: number, count: number, eventCount: number) =>
        this.#poll(subscriptions, events, count, eventCount),
      sched_yield: () => SUCCESS,
      fd_prestat_get: () => EBADF,
      proc_exit: (code: number) => {
        throw new ProgramExit(`the engine exited with status ${code}`);
      },
    };
    const imports: WebAssembly.Imports = {};
    for (const { module: space, name } of WebAssembly.Module.imports(module)) {
      (imports[space] ??= {})[name] = implemented[name] ?? (() => ENOSYS);
    }
    return imports;
  }

  // The view cannot be cached, because growing the memory replaces its buffer.
  get #view(): DataView {
    return new DataView(this.#memory!.buffer);
  }

  #bytes(at: number, size: number): Uint8Array {
    return new Uint8Array(this.#memory!.buffer, at, size);
  }

  #writeSizes(count: number, size: number, values: readonly Uint8Array[]): number {
    this.#view.setUint32(count, values.length, true);
    this.#view.setUint32(size, values.reduce((sum, v) => sum + v.length, 0), true);
    return SUCCESS;
  }

  #writeStrings(pointers: number, buffer: number, values: readonly Uint8Array[]): number {
    for (const value of values) {
      this.#view.setUint32(pointers, buffer, true);
      this.#bytes(buffer, value.length).set(value);
      pointers += 4;
      buffer += value.length;
    }
    return SUCCESS;
  }

  #time(clock: number, to: number): number {
    this.onClock();
    const ns = clock === REALTIME ? BigInt(Math.round(Date.now() * 1e6)) : ++this.#readings;
    this.#view.setBigUint64(to, ns + this.#slept, true);
    return SUCCESS;
  }

  #random(to: number, size: number): number {
    // getRandomValues accepts at most 65,536 bytes per call.
    for (let done = 0; done < size; done += 65536) {
      crypto.getRandomValues(this.#bytes(to + done, Math.min(65536, size - done)) as Uint8Array<ArrayBuffer>);
    }
    return SUCCESS;
  }

  #write(fd: number, vectors: number, count: number, written: number): number {
    if (fd !== 1 && fd !== 2) return EBADF;
    let total = 0;
    for (let i = 0; i < count; i++) {
      const at = this.#view.getUint32(vectors + 8 * i, true);
      const size = this.#view.getUint32(vectors + 8 * i + 4, true);
      const text = this.#stderr + new TextDecoder().decode(this.#bytes(at, size).slice());
      this.#stderr = text.slice(0, MAX_STDERR_LENGTH) + text.slice(MAX_STDERR_LENGTH).slice(-MAX_STDERR_LENGTH);
      total += size;
    }
    this.#view.setUint32(written, total, true);
    return SUCCESS;
  }

  /** Implements `poll_oneoff` for timers only. The earliest timer fires immediately and the clock advances. */
  #poll(subscriptions: number, events: number, count: number, eventCount: number): number {
    const view = this.#view;
    let nearest: { at: number; ns: bigint } | undefined;
    for (let i = 0; i < count; i++) {
      const at = subscriptions + 48 * i;
      if (view.getUint8(at + 8) !== 0) continue;
      const ns = view.getBigUint64(at + 24, true);
      if (!nearest || ns < nearest.ns) nearest = { at, ns };
    }
    if (!nearest) return ENOSYS;
    this.#slept += nearest.ns;
    this.#bytes(events, 32).fill(0);
    view.setBigUint64(events, view.getBigUint64(nearest.at, true), true);
    view.setUint32(eventCount, 1, true);
    return SUCCESS;
  }
}

function encodeCStrings(values: readonly string[]): Uint8Array[] {
  return values.map((value) => new TextEncoder().encode(`${value}\0`));
}
