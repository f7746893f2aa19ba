import assert from "node:assert/strict";
import { splitData } from "./wasm_memory.ts";

const HEADER = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0];
/** One memory of one page, exported as `m`. */
const MEMORY = [5, 3, 1, 0, 1, 7, 5, 1, 1, 0x6d, 2, 0];
const CUSTOM = [0, 2, 1, 0x63];

function readMemory(program: Uint8Array<ArrayBuffer>): Uint8Array {
  const { m } = new WebAssembly.Instance(new WebAssembly.Module(program)).exports;
  return new Uint8Array((m as WebAssembly.Memory).buffer);
}

Deno.test("a module without its data section has the same memory once the host has copied the data", () => {
  const segments = [[0, 0x41, 0x80, 2, 0x0b, 2, 7, 8], [0, 0x41, 3, 0x0b, 1, 9]].flat();
  const program = new Uint8Array([...HEADER, ...MEMORY, 11, 1 + segments.length, 2, ...segments, ...CUSTOM]);
  const { module, memory } = splitData(program);
  assert.deepEqual([...module], [...HEADER, ...MEMORY, ...CUSTOM]);
  assert.equal(memory.length, 258);
  const restored = readMemory(module);
  restored.set(memory);
  assert.deepEqual(restored, readMemory(program));
});

Deno.test("a passive data segment cannot be split off", () => {
  const program = new Uint8Array([...HEADER, ...MEMORY, 11, 4, 1, 1, 1, 9]);
  assert.throws(() => splitData(program), /has no constant address/);
});
