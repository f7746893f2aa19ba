/**
 * Decompresses and compiles the render engines once per test process instead of once per pool. The test tasks preload this
 * module.
 * @module
 */
import { zstdDecompressSync } from "node:zlib";
import { readAsset } from "../../../shared/base/runtime/mod.ts";
import { ENGINES_ASSET, readBinary } from "../../../shared/render/pipeline/engine/load.ts";
import { EnginePool } from "../../../shared/render/pipeline/engine/pool.ts";
import { VirtualClock } from "../../harness/platform/clock.ts";

const { run } = EnginePool.prototype;
let module: WebAssembly.Module | undefined;
let sharedPool: EnginePool | undefined;
let sharers = 0;

EnginePool.prototype.run = function (job) {
  const options = this["options"];
  if (options.binary === readBinary) {
    options.binary = () =>
      module ??= new WebAssembly.Module(new Uint8Array(zstdDecompressSync(readAsset(ENGINES_ASSET))));
  }
  if (sharers === 0) return run.call(this, job);
  // This clock never advances, so the worker never ends for being idle.
  sharedPool ??= new EnginePool({ ...options, workers: 1, clock: new VirtualClock() });
  return run.call(sharedPool, job);
};

/**
 * Makes every `EnginePool` render in one shared worker that stays running, until the result is disposed. Starting a
 * worker for Helm and Kustomize is slow.
 */
export function shareEngineWorker(): Disposable {
  sharers++;
  return { [Symbol.dispose]: () => void sharers-- };
}
