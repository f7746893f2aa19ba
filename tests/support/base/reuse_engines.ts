/**
 * Decompresses and compiles the render engines once per test process instead of once per pool. The test tasks preload this
 * module.
 * @module
 */
import { compileEngines, loadMemory } from "../../../shared/render/pipeline/engine/load.ts";
import { EnginePool } from "../../../shared/render/pipeline/engine/pool.ts";
import { VirtualClock } from "../../harness/platform/clock.ts";

const { run } = EnginePool.prototype;
let module: ReturnType<typeof compileEngines> | undefined;
let memory: ReturnType<typeof loadMemory> | undefined;
let sharedPool: EnginePool | undefined;
let sharers = 0;

EnginePool.prototype.run = function (job) {
  const options = this["options"];
  if (options.module === compileEngines) options.module = () => module ??= compileEngines();
  // Each worker takes over its buffer, so it gets a copy.
  if (options.memory === loadMemory) options.memory = async () => new Uint8Array(await (memory ??= loadMemory()));
  if (sharers === 0) return run.call(this, job);
  // This clock never advances, so the worker never ends for being idle.
  sharedPool ??= new EnginePool({ ...options, workers: 1, clock: new VirtualClock() });
  return run.call(sharedPool, job);
};

/** Until the result is disposed, all pools use one worker that stays running. Starting one takes half a second. */
export function shareEngineWorker(): Disposable {
  sharers++;
  return { [Symbol.dispose]: () => void sharers-- };
}
