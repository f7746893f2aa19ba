/** Reads the engine binary, its initial memory and its worker script. @module */
import { getScriptUrl, readAsset } from "../../../base/runtime/mod.ts";
import type { Compressed } from "./worker.ts";

export const ENGINES_ASSET = "shared/render/engines/gen/engines.wasm.zst";
export const MEMORY_ASSET = "shared/render/engines/gen/memory.bin.zst";
export const WORKER_ASSET = "shared/render/pipeline/engine/worker.ts";

export function getWorkerUrl(): URL {
  return getScriptUrl(WORKER_ASSET);
}

export function readBinary(): Compressed {
  return readCompressed(ENGINES_ASSET);
}

/**
 * Reads the initial WebAssembly memory of a worker. It is a separate file, because V8 would keep a copy of it if it
 * were part of the binary.
 */
export function readMemory(): Compressed {
  return readCompressed(MEMORY_ASSET);
}

function readCompressed(path: string): Compressed {
  const { buffer, byteOffset, length } = readAsset(path) as Uint8Array<ArrayBuffer>;
  return { buffer, byteOffset, length };
}
