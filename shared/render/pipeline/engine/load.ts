/** Loads the engine binary, its initial memory and its worker script. @module */
import { promisify } from "node:util";
import { brotliDecompress } from "node:zlib";
import { getScriptUrl, readAsset } from "../../../base/runtime/mod.ts";

export const ENGINES_ASSET = "shared/render/engines/gen/engines.wasm.br";
export const MEMORY_ASSET = "shared/render/engines/gen/memory.bin.br";
export const WORKER_ASSET = "shared/render/pipeline/engine/worker.ts";

/** The chunk size exceeds the size of both assets, because joining several chunks would double the memory. */
const CHUNK_BYTES = 2 ** 25;

export function getWorkerUrl(): URL {
  return getScriptUrl(WORKER_ASSET);
}

/** Decompresses and compiles the engine binary. */
export async function compileEngines(): Promise<WebAssembly.Module> {
  const program = await decompressAsset(ENGINES_ASSET);
  const compiling = WebAssembly.compile(program);
  // V8 has copied the binary. Detaching frees its 18 MiB without waiting for a garbage collection.
  program.buffer.transfer(0);
  return await compiling;
}

/** Returns the initial memory of a worker. It is not part of the binary, where V8 would retain its 15 MiB. */
export function loadMemory(): Promise<Uint8Array<ArrayBuffer>> {
  return decompressAsset(MEMORY_ASSET);
}

async function decompressAsset(path: string): Promise<Uint8Array<ArrayBuffer>> {
  return await promisify(brotliDecompress)(readAsset(path), { chunkSize: CHUNK_BYTES }) as Uint8Array<ArrayBuffer>;
}
