/**
 * Runs a whole process on a virtual clock. Time advances only while no file access, render or command is in progress.
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { createHash } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import { Pacer } from "../../../controllers/plan/predict/pacer.ts";
import { Blobs } from "../../../shared/render/artifact/blobs.ts";
import { DiskArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { EnginePool } from "../../../shared/render/pipeline/engine/pool.ts";
import { ProcessClock, VirtualClock } from "./clock.ts";
import { Random } from "../../random/history/random.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { shareEngineWorker } from "../../support/base/reuse_engines.ts";
import { getTestTime, type TestTime, useTestTime } from "../../support/base/test_time.ts";
import { patch } from "./patch.ts";

/** Timers that are due within this time of each other fire together, which saves most of the waiting for idleness. */
const TICK_MS = 250;
/** A command's timer up to this length is a sleep between two checks. A longer one is a time limit. */
const MAX_SLEEP_MS = 2_000;
/** The shortest step of a wait for a condition. */
const STEP_MS = 100;
const HANG_MS = 600_000;

/** An engine reads nothing but its job, so all runs of a process share their results. */
const engineResults = new Map<string, Promise<unknown>>();

export class VirtualTime implements TestTime, Disposable {
  readonly timeoutMs = 5000;
  /** The clock of the target clusters. */
  readonly clock = new VirtualClock();
  /** The clock of Convoy's machine, which `Date.now` follows. */
  readonly hostClock = new ProcessClock(this.clock);
  activity = 0;
  /** The running commands. One that waits for neither a timer nor a response is reading or writing a file. */
  readonly #commands = new Set<{ waits: number }>();
  readonly #command = new AsyncLocalStorage<{ waits: number } | undefined>();
  readonly #pending = new Set<Promise<unknown>>();
  readonly #patches = new DisposableStack();

  constructor(private readonly repeatsRenders = false, hasJitter = true) {
    // A test that fails during its setup leaves its time in place, which must not fail the later ones.
    const previous = getTestTime();
    if (previous instanceof VirtualTime) previous[Symbol.dispose]();
    this.#patches.use(useTestTime(this));
    const random = new Random(1);
    this.#patches.use(patch(Math, "random", () => () => hasJitter ? random.next() : 0.5));
    this.#patches.use(patch(Date, "now", () => () => this.hostClock.now()));
    // Without its pauses, a plan finishes before any timer fires, so every write meanwhile is its own.
    this.#patches.use(patch(Pacer.prototype, "awaitTurn", () => () => this.track(setImmediate())));
    this.#shareEngines();
    this.trackMethods(DiskArtifactStore.prototype);
    this.trackMethods(Blobs.prototype);
  }

  /** Keeps time from advancing until the promise has settled. */
  track<T>(promise: Promise<T>): Promise<T> {
    const done = (): void => void this.#pending.delete(settled);
    const settled: Promise<void> = promise.then(done, done);
    this.#pending.add(settled);
    return promise;
  }

  runCommand<T>(run: (clock: Clock) => Promise<T>): Promise<T> {
    const command = { waits: 0 };
    this.#commands.add(command);
    return this.#command.run(command, run, this.#commandClock).finally(() => this.#commands.delete(command));
  }

  /** Sends a request of the calling command. Time may advance until the response arrives. */
  sendForCommand<T>(send: () => Promise<T>): Promise<T> {
    const end = this.#beginWait();
    return this.#command.run(undefined, send).finally(end);
  }

  #beginWait(): () => void {
    let command = this.#command.getStore();
    if (command) command.waits++;
    return () => {
      if (command) command.waits--;
      command = undefined;
      this.activity++;
    };
  }

  async settle(): Promise<void> {
    const startedAt = performance.now();
    for (let idleTurns = 0; idleTurns < 2;) {
      const seen = this.activity;
      await setImmediate();
      const isBusy = this.#pending.size > 0 || this.#commands.values().some(({ waits }) => waits === 0);
      idleTurns = isBusy || seen !== this.activity ? 0 : idleTurns + 1;
      await Promise.all(this.#pending);
      if (performance.now() - startedAt > HANG_MS) {
        throw new Error("Convoy does not become idle while time stands still");
      }
    }
  }

  async advance(ms: number): Promise<void> {
    const { clock } = this;
    clock.moveTo(Math.min(Math.max(Math.ceil(clock.next / TICK_MS) * TICK_MS, clock.now() + 1), clock.now() + ms));
    await this.settle();
  }

  async pass(ms: number): Promise<void> {
    // A condition is checked once more before time moves, in case the work in progress fulfills it.
    const seen = this.activity;
    await this.settle();
    if (this.activity !== seen) return;
    // Not every file access is tracked. With one per step, time cannot outrun those on a busy machine.
    await Deno.stat("/");
    await this.advance(Math.max(ms, STEP_MS));
  }

  runToEnd<T>(command: (clock: Clock) => Promise<T>): Promise<T> {
    return this.passUntil(this.runCommand(command));
  }

  async passUntil<T>(promise: Promise<T>): Promise<T> {
    let hasEnded = false;
    const result = promise.finally(() => hasEnded = true);
    result.catch(() => {});
    await this.settle();
    while (!hasEnded) await this.pass(STEP_MS);
    return await result;
  }

  /** Time may advance while a command sleeps on this clock. */
  readonly #commandClock: Clock = {
    now: () => this.hostClock.now(),
    monotonic: () => this.clock.monotonic(),
    after: (ms, callback) => {
      const wake = ms <= MAX_SLEEP_MS ? this.#beginWait() : () => {};
      const cancel = this.clock.after(ms, () => {
        wake();
        callback();
      });
      return () => void [wake(), cancel()];
    },
  };

  #shareEngines(): void {
    const { repeatsRenders } = this;
    const track = this.track.bind(this);
    this.#patches.use(shareEngineWorker());
    this.#patches.use(patch(EnginePool.prototype, "run", (run) =>
      async function (this: EnginePool, job) {
        if (repeatsRenders) return await track(run.call(this, job));
        const key = createHash("sha256").update(job.job).digest("base64");
        const result = engineResults.get(key) ?? run.call(this, { ...job, signal: undefined });
        engineResults.set(key, result);
        return structuredClone(await track(result)) as Awaited<ReturnType<typeof run>>;
      }));
  }

  /** Keeps time from advancing during any method of a class. */
  trackMethods(prototype: object): void {
    const track = this.track.bind(this);
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
      if (name === "constructor" || typeof value !== "function") continue;
      this.#patches.use(
        patch(prototype as Record<string, unknown>, name, () =>
          function (this: unknown, ...args: unknown[]) {
            const result = value.apply(this, args);
            return result instanceof Promise ? track(result) : result;
          }),
      );
    }
  }

  [Symbol.dispose](): void {
    this.#patches.dispose();
  }
}
