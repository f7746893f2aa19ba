/**
 * A pool of reusable engine workers. A worker that hangs, crashes or grows too large is replaced, and surplus ones end.
 * @module
 */
import { Worker } from "node:worker_threads";
import { EngineFailure } from "./failure.ts";
import type { Compressed, FromWorker, ToWorker } from "./worker.ts";
import {
  canOpenFiles,
  type Clock,
  cpuTimeBetween,
  OUT_OF_FILES,
  readCpuTime,
  Semaphore,
} from "../../../base/runtime/mod.ts";

interface PoolOptions {
  program: URL;
  /**
   * Returns the WebAssembly binary of the render engines, which the first worker compiles. The pool passes the compiled
   * module to later workers, because they start several times faster with it.
   */
  binary: () => Compressed | WebAssembly.Module;
  /** Returns the initial memory of a new worker, which takes over its buffer. */
  memory: () => Compressed;
  /** The maximum number of concurrent jobs. A tenant that has no running job may start one more. */
  workers: number;
  /**
   * Only one job at a time may use more memory than this. Its worker is then discarded, because WebAssembly memory never
   * shrinks.
   */
  maxReuseBytes: number;
  /** The maximum size of one result, in bytes. */
  outputBytes: number;
  /** Whether another worker shortens a queue of small jobs. If not, it only keeps a long job from blocking the others. */
  hasSpareCores: boolean;
  /** Whether the last worker stays when it is idle, and is replaced if it has ended. */
  keepsWorker?: boolean;
  /**
   * Whether workers use Go's garbage collector settings for large jobs from the start. If this is false, the pool
   * replaces its worker when the first large job arrives.
   */
  expectsLargeJobs?: boolean;
  /** Provides the timers for idle workers, for waiting jobs and for the checks of CPU time. */
  clock: Clock;
}

/** A worker ends after this long without a job. It holds at least 35 MiB. */
export const IDLE_MS = 30_000;
/** The worker that is kept is replaced with a new one if it holds more memory than this. */
export const MAX_KEPT_BYTES = 64 * 2 ** 20;
/** A job waits this long for a busy worker before it starts another. One worker suffices for a burst of small jobs. */
export const EXTRA_WORKER_MS = 2_000;

/** The file descriptors that a new worker needs, with a margin for those that others open while it starts. */
const WORKER_FILES = 16;
/** The shortest time between two checks of a job's CPU time. */
const MIN_CHECK_MS = 100;

/**
 * Go cannot preempt a goroutine in WebAssembly, so a concurrent collection can stay unfinished while a job allocates
 * hundreds of MiB. Each collection therefore stops the job. The soft limit makes Go collect before it reaches 512 MiB.
 */
const LARGE_JOB_GC = { GODEBUG: "gcstoptheworld=1", GOGC: "160", GOMEMLIMIT: "480MiB" };
/** Used until the pool gets a job above {@link SMALL_JOB_BYTES}. Small jobs are as fast with it, and need 15 MiB less. */
const SMALL_JOB_GC = { ...LARGE_JOB_GC, GOGC: "100" };
const SMALL_JOB_BYTES = 16 * 1024;

interface PoolJob {
  job: Uint8Array;
  /** The limit on the worker's CPU time, in milliseconds. */
  timeoutMs: number;
  signal?: AbortSignal | undefined;
  tenant?: string | undefined;
  onWait?(isWaiting: boolean): void;
}

/** The one large job has its own turn at the slots. In its tenant's queue, it would block the large jobs of others. */
const LARGE_TENANT = "/large";

/** Runs jobs on workers. Tenants take turns, and the jobs of one tenant run in first-in, first-out order. */
export class EnginePool {
  /** The most recently used worker is last and is taken first, so that surplus workers end. */
  readonly #idle: { worker: EngineWorker; cancelTimer(): void }[] = [];
  /** Jobs that have a slot and wait for a busy worker. Each receives undefined if that worker was discarded. */
  readonly #waiting = new Set<(worker: EngineWorker | undefined) => void>();
  readonly #all = new Set<EngineWorker>();
  readonly #slots: Semaphore;
  readonly #largeSlot = new Semaphore(1);
  #module: WebAssembly.Module | undefined;
  /** Settles when the latest worker has started. */
  #starting: Promise<unknown> | undefined;
  #startedAt = -Infinity;
  #environment = SMALL_JOB_GC;
  #closed = false;
  #cancelReplacement = (): void => {};

  constructor(private readonly options: PoolOptions) {
    this.#slots = new Semaphore(options.workers, { hasSpare: true });
    if (options.expectsLargeJobs) this.#environment = LARGE_JOB_GC;
  }

  /** The number of workers, busy or idle. */
  get size(): number {
    return this.#all.size;
  }

  /** Runs a job and returns the encoded result. @throws EngineFailure, or the abort reason of the signal */
  async run(run: PoolJob): Promise<Uint8Array> {
    if (run.job.length > SMALL_JOB_BYTES) this.#environment = LARGE_JOB_GC;
    const output = await this.#attempt(run, this.options.maxReuseBytes);
    if (output) return output;
    // The job starts again instead of waiting in its worker, so that it holds neither memory nor a slot meanwhile.
    run.onWait?.(true);
    const release = await this.#largeSlot.acquire(run.signal, run.tenant);
    try {
      return (await this.#attempt({ ...run, tenant: run.tenant && LARGE_TENANT }, Infinity))!;
    } finally {
      release();
    }
  }

  /** Returns undefined if the job needs more memory. */
  async #attempt(run: PoolJob, maxMemoryBytes: number): Promise<Uint8Array | undefined> {
    run.signal?.throwIfAborted();
    if (this.#closed) throw closedError();
    const queuedAt = this.options.clock.monotonic();
    run.onWait?.(true);
    const release = await this.#slots.acquire(run.signal, run.tenant);
    try {
      run.onWait?.(false);
      const worker = await this.#take(queuedAt);
      let isReusable = false;
      try {
        const result = await worker.run(run, this.options.outputBytes, maxMemoryBytes);
        isReusable = result !== undefined && worker.memoryBytes <= this.options.maxReuseBytes && !this.#closed &&
          worker.environment === this.#environment;
        return result;
      } finally {
        if (isReusable) this.#putBack(worker);
        else this.#discard(worker);
      }
    } finally {
      release();
    }
  }

  /**
   * Starts a worker before the first job arrives, unless a worker exists. If the start fails, this method ignores the
   * error. The first job then tries to start a worker itself, and reports any failure.
   */
  async startIdleWorker(): Promise<void> {
    if (this.#all.size > 0 || this.#starting) return;
    const worker = await this.#take(this.options.clock.monotonic()).catch(() => undefined);
    if (worker && !this.#closed) this.#putBack(worker);
  }

  /** Terminates all workers. Running and queued jobs fail. */
  close(): void {
    this.#closed = true;
    this.#cancelReplacement();
    this.#slots.rejectWaiting(closedError());
    for (const worker of this.#all) this.#terminate(worker);
    for (const { cancelTimer } of this.#idle.splice(0)) cancelTimer();
    for (const resume of this.#waiting) resume(undefined);
  }

  /** Returns an idle worker, one that becomes idle soon, or a new one. */
  async #take(queuedAt: number): Promise<EngineWorker> {
    while (this.#starting) await this.#starting;
    const idle = this.#idle.pop();
    idle?.cancelTimer();
    if (idle) return idle.worker;
    const { clock, hasSpareCores } = this.options;
    const waitMs = EXTRA_WORKER_MS - (hasSpareCores ? clock.monotonic() - Math.max(queuedAt, this.#startedAt) : 0);
    if (this.#all.size > 0 && waitMs > 0) {
      const worker = await this.#waitForWorker(Math.min(waitMs, EXTRA_WORKER_MS));
      if (worker) return worker;
    }
    const started = this.#start();
    this.#starting = started.catch(() => {}).then(() => {
      this.#starting = undefined;
      this.#startedAt = clock.monotonic();
    });
    return await started;
  }

  #waitForWorker(timeoutMs: number): Promise<EngineWorker | undefined> {
    return new Promise((resolve) => {
      const resume = (worker?: EngineWorker) => {
        cancelTimer();
        this.#waiting.delete(resume);
        resolve(worker);
      };
      const cancelTimer = this.options.clock.after(timeoutMs, resume);
      this.#waiting.add(resume);
    });
  }

  #putBack(worker: EngineWorker): void {
    const [resume] = this.#waiting;
    if (resume) return resume(worker);
    const cancelTimer = this.options.clock.after(IDLE_MS, () => {
      if (this.options.keepsWorker && this.#all.size === 1 && worker.memoryBytes <= MAX_KEPT_BYTES) return;
      this.#idle.splice(this.#idle.findIndex((idle) => idle.worker === worker), 1);
      this.#discard(worker);
    });
    this.#idle.push({ worker, cancelTimer });
  }

  /** Ends a worker. Its replacement is delayed, so that the two never hold memory at the same time. */
  #discard(worker: EngineWorker): void {
    this.#terminate(worker);
    if (!this.options.keepsWorker || this.#closed) return;
    this.#cancelReplacement();
    this.#cancelReplacement = this.options.clock.after(IDLE_MS, () => void this.startIdleWorker());
  }

  async #start(): Promise<EngineWorker> {
    if (this.#closed) throw closedError();
    const binary = this.#module ?? this.options.binary();
    const memory = this.options.memory();
    // Deno aborts the process if it cannot create the event loop of a worker.
    if (!canOpenFiles(WORKER_FILES)) throw new Error(`Cannot start a render engine: ${OUT_OF_FILES}`);
    leaveDeletedDirectory();
    const worker = new EngineWorker(this.options.program, this.#environment, this.options.clock);
    this.#all.add(worker);
    try {
      this.#module = await worker.start(binary, memory);
      return worker;
    } catch (error) {
      this.#terminate(worker);
      throw error;
    }
  }

  #terminate(worker: EngineWorker): void {
    this.#all.delete(worker);
    worker.end();
    const [resume] = this.#waiting;
    resume?.(undefined);
  }
}

/** Deno cannot start a worker after the working directory has been deleted. */
function leaveDeletedDirectory(): void {
  try {
    Deno.cwd();
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) Deno.chdir("/");
  }
}

function closedError(): EngineFailure {
  return new EngineFailure("Closed", "the render engines were shut down");
}

/** Deno implements this method, but its types lack it. */
type MeteredWorker = Worker & { cpuUsage(): Promise<NodeJS.CpuUsage> };

class EngineWorker {
  /** The size of its memory after its latest job. */
  memoryBytes = 0;
  readonly #worker: MeteredWorker;
  #fail: (error: Error) => void = () => {};
  #resolve: (response: FromWorker) => void = () => {};

  constructor(program: URL, readonly environment: Record<string, string>, private readonly clock: Clock) {
    // Unlike a Web Worker, this kind reports its CPU time and can be interrupted.
    this.#worker = new Worker(program, { name: "convoy-engine" }) as MeteredWorker;
    this.#worker.on("message", (response: FromWorker) => this.#resolve(response));
    this.#worker.on("error", (error: Error) => {
      this.#fail(new EngineFailure("Crashed", `the engine crashed (${error.message})`));
    });
  }

  /** Starts the engines in the worker, and returns the compiled WebAssembly module. */
  async start(binary: Compressed | WebAssembly.Module, memory: Compressed): Promise<WebAssembly.Module> {
    const buffers = "buffer" in binary ? [binary.buffer, memory.buffer] : [memory.buffer];
    const response = await this.#send({ binary, memory, environment: this.environment }, buffers);
    return (response as { module: WebAssembly.Module }).module;
  }

  async run(
    { job, timeoutMs, signal }: PoolJob,
    maxOutputBytes: number,
    maxMemoryBytes: number,
  ): Promise<Uint8Array | undefined> {
    signal?.throwIfAborted();
    const cancelLimit = this.#limitCpuTime(timeoutMs);
    const stop = () => this.#fail(signal!.reason);
    signal?.addEventListener("abort", stop);
    try {
      const { buffer } = new Uint8Array(job);
      const response = await this.#send({ job: buffer, maxOutputBytes, maxMemoryBytes }, [buffer]);
      if ("needsMemory" in response) return undefined;
      if ("output" in response) {
        this.memoryBytes = response.memoryBytes;
        return new Uint8Array(response.output);
      }
      throw new EngineFailure("TooLarge", `the render output exceeds ${maxOutputBytes / 2 ** 20} MiB`);
    } finally {
      cancelLimit();
      signal?.removeEventListener("abort", stop);
    }
  }

  /** Fails the job once the worker has computed for `limitMs`. Returns a function that cancels the limit. */
  #limitCpuTime(limitMs: number): () => void {
    // A reading fails only if the worker has ended, which has already failed the job.
    const read = () => this.#worker.cpuUsage().then(readCpuTime, () => undefined);
    const started = read();
    let isCanceled = false;
    const check = async (): Promise<void> => {
      const [start, now] = await Promise.all([started, read()]);
      if (isCanceled || !start || !now) return;
      const remainingMs = limitMs - cpuTimeBetween(start, now);
      if (remainingMs > 0) cancelTimer = this.clock.after(Math.max(remainingMs, MIN_CHECK_MS), check);
      else this.#fail(new EngineFailure("TimedOut", `the render timed out after ${limitMs / 1000}s of CPU time`));
    };
    let cancelTimer = this.clock.after(limitMs, check);
    return () => {
      isCanceled = true;
      cancelTimer();
    };
  }

  end(): void {
    this.#worker.terminate();
    this.#fail(closedError());
  }

  async #send(message: ToWorker, transfer: ArrayBuffer[] = []): Promise<FromWorker> {
    const response = await new Promise<FromWorker>((resolve, reject) => {
      this.#resolve = resolve;
      this.#fail = reject;
      this.#worker.postMessage(message, transfer);
    });
    if ("crashed" in response) throw EngineFailure.fromCrash(response.crashed);
    return response;
  }
}
