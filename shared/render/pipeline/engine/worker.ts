/**
 * The worker script, which starts the engines and then runs one job at a time. It has few imports, because
 * `deno task build` embeds it as a separate script.
 *
 * Messages must carry ArrayBuffers instead of typed arrays. Deno searches each message for `MessagePort` objects, and
 * that search would visit every byte of a typed array.
 * @module
 */
import { parentPort } from "node:worker_threads";
import { zstdDecompressSync } from "node:zlib";
import { Wasi } from "./wasi.ts";

/** A file in the Zstandard format. The worker decompresses it, so that the main thread is free meanwhile. */
export interface Compressed {
  buffer: ArrayBuffer;
  byteOffset: number;
  length: number;
}

interface Setup {
  binary: Compressed | WebAssembly.Module;
  memory: Compressed;
  environment: Record<string, string>;
}

/** A message to a worker. The first carries the binary and its initial memory, and the rest carry jobs. */
export type ToWorker =
  | Setup
  | { job: ArrayBuffer; maxOutputBytes: number; maxMemoryBytes: number };

/** A worker's response to one message. After `crashed` or `needsMemory`, the worker must be discarded. */
export type FromWorker =
  | { module: WebAssembly.Module }
  | { output: ArrayBuffer; memoryBytes: number }
  | { tooLarge: number }
  | { needsMemory: true }
  | { crashed: string };

/** The exports of the WebAssembly module, defined in `shared/render/engines/wire`. */
interface Program {
  memory: WebAssembly.Memory;
  _initialize(): void;
  /** Allocates a buffer for a job and returns its address. */
  allocate(size: number): number;
  /** Runs the job. Returns the result's address in the upper 32 bits and its size in the lower 32 bits. */
  run(): bigint;
}

/**
 * The chunk size for decompression. The binary and the initial memory each fit in one chunk, because joining several
 * chunks would double the memory use.
 */
const CHUNK_BYTES = 2 ** 25;

const port = parentPort as {
  on(event: "message", listener: (message: ToWorker) => void): void;
  postMessage(message: FromWorker, transfer?: ArrayBuffer[]): void;
};
let wasi: Wasi;
let program: Program;
let maxMemoryBytes = Infinity;

/** Stops a job that has outgrown `maxMemoryBytes`. */
class NeedsMemory extends Error {}

function checkMemory(): void {
  if (program.memory.buffer.byteLength > maxMemoryBytes) throw new NeedsMemory();
}

/** Deno's `terminate()` interrupts running code only in a worker that holds a Web Lock. */
function allowInterruption(): Promise<void> {
  const { locks } = navigator as unknown as { locks: { request(name: string, hold: () => unknown): Promise<void> } };
  return new Promise((resolve, reject) => {
    locks.request(crypto.randomUUID(), () => new Promise(() => resolve())).catch(reject);
  });
}

/** Frees a buffer at once by detaching it, instead of waiting for a garbage collection. */
function free(buffer: ArrayBuffer): void {
  buffer.transfer(0);
}

function decompress({ buffer, byteOffset, length }: Compressed): Uint8Array<ArrayBuffer> {
  const content = zstdDecompressSync(new Uint8Array(buffer, byteOffset, length), { chunkSize: CHUNK_BYTES });
  free(buffer);
  return content as Uint8Array<ArrayBuffer>;
}

function compile(binary: Compressed): Promise<WebAssembly.Module> {
  const content = decompress(binary);
  // V8 copies the binary before it validates it on other threads, so the buffer can be freed at once.
  const compiling = WebAssembly.compile(content);
  free(content.buffer);
  return compiling;
}

async function start({ binary, memory, environment }: Setup): Promise<void> {
  const compiling = "buffer" in binary ? compile(binary) : binary;
  const content = decompress(memory);
  const module = await compiling;
  wasi = new Wasi(environment, checkMemory);
  const instance = await WebAssembly.instantiate(module, wasi.imports(module));
  program = instance.exports as unknown as Program;
  new Uint8Array(program.memory.buffer).set(content);
  free(content.buffer);
  wasi.attach(program.memory);
  program._initialize();
  await allowInterruption();
  port.postMessage({ module });
}

function run(job: Uint8Array, maxOutputBytes: number): void {
  wasi.takeStderr();
  const address = program.allocate(job.length) >>> 0;
  new Uint8Array(program.memory.buffer, address, job.length).set(job);
  const result = BigInt.asUintN(64, program.run());
  const size = Number(result & 0xffffffffn);
  if (size > maxOutputBytes) return port.postMessage({ tooLarge: size });
  const output = new Uint8Array(program.memory.buffer, Number(result >> 32n), size).slice().buffer;
  port.postMessage({ output, memoryBytes: program.memory.buffer.byteLength }, [output]);
}

port.on("message", async (data) => {
  try {
    if ("binary" in data) await start(data);
    else {
      maxMemoryBytes = data.maxMemoryBytes;
      run(new Uint8Array(data.job), data.maxOutputBytes);
    }
  } catch (error) {
    if (error instanceof NeedsMemory) return port.postMessage({ needsMemory: true });
    const reason = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    port.postMessage({ crashed: `${reason}\n${wasi?.takeStderr() ?? ""}` });
  }
});
