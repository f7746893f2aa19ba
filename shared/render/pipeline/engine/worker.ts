/**
 * The worker script, which receives the compiled module and then runs one job at a time. It has few imports,
 * because `deno task build` embeds it as a separate script.
 *
 * Deno's `Worker.terminate()` does not interrupt running code. A job therefore stops itself at its next garbage collection
 * once the pool has ended its worker. V8 interrupts a job that allocates nothing at its time limit.
 * @module
 */
import { runInThisContext } from "node:vm";
import { Wasi } from "./wasi.ts";

interface Setup {
  module: WebAssembly.Module;
  memory: Uint8Array<ArrayBuffer>;
  environment: Record<string, string>;
  /** Shared memory whose first byte the pool sets when it ends the worker. */
  ended: Uint8Array;
}

/** A message to a worker. The first carries the module and its initial memory, and the rest carry jobs. */
export type ToWorker =
  | Setup
  | { job: Uint8Array; maxOutputBytes: number; maxMemoryBytes: number; timeoutMs: number };

/** A worker's response to one message. After `crashed` or `needsMemory`, the worker must be discarded. */
export type FromWorker =
  | { ready: true }
  | { output: Uint8Array; memoryBytes: number }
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

const scope = self as unknown as {
  runJob(): void;
  onmessage: (event: MessageEvent<ToWorker>) => void;
  postMessage(message: FromWorker, transfer?: Transferable[]): void;
};
let wasi: Wasi;
let program: Program;
let maxMemoryBytes = Infinity;

/** Stops a job that has outgrown `maxMemoryBytes`. */
class NeedsMemory extends Error {}

function checkLimits(ended: Uint8Array): void {
  if (Atomics.load(ended, 0)) throw new Error("The worker has ended");
  if (program.memory.buffer.byteLength > maxMemoryBytes) throw new NeedsMemory();
}

async function start({ module, memory, environment, ended }: Setup): Promise<void> {
  wasi = new Wasi(environment, () => checkLimits(ended));
  const instance = await WebAssembly.instantiate(module, wasi.imports(module));
  program = instance.exports as unknown as Program;
  new Uint8Array(program.memory.buffer).set(memory);
  // Detaching frees the buffer without waiting for a garbage collection.
  memory.buffer.transfer(0);
  wasi.attach(program.memory);
  program._initialize();
  scope.postMessage({ ready: true });
}

function run(job: Uint8Array, maxOutputBytes: number): void {
  wasi.takeStderr();
  const address = program.allocate(job.length) >>> 0;
  new Uint8Array(program.memory.buffer, address, job.length).set(job);
  const result = BigInt.asUintN(64, program.run());
  const size = Number(result & 0xffffffffn);
  if (size > maxOutputBytes) return scope.postMessage({ tooLarge: size });
  const output = new Uint8Array(program.memory.buffer, Number(result >> 32n), size).slice();
  scope.postMessage({ output, memoryBytes: program.memory.buffer.byteLength }, [output.buffer]);
}

scope.onmessage = async ({ data }) => {
  try {
    if ("module" in data) await start(data);
    else {
      maxMemoryBytes = data.maxMemoryBytes;
      scope.runJob = () => run(data.job, data.maxOutputBytes);
      runInThisContext("runJob()", { timeout: Math.max(1, Math.ceil(data.timeoutMs)) });
    }
  } catch (error) {
    // The pool's own timer reports the timeout.
    if ((error as { code?: string }).code === "ERR_SCRIPT_EXECUTION_TIMEOUT") return;
    if (error instanceof NeedsMemory) return scope.postMessage({ needsMemory: true });
    const reason = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    scope.postMessage({ crashed: `${reason}\n${wasi?.takeStderr() ?? ""}` });
  }
};
