/** Limits the memory of a WebAssembly module, and separates its initial content from the module. @module */

const PAGE = 65536;
const MEMORY_SECTION = 5;
const DATA_SECTION = 11;
const I32_CONST = 0x41;

/**
 * Sets the maximum size in the module's memory section. Allocations beyond the maximum fail.
 * @throws TypeError if the module has no memory section
 */
export function limitMemory(program: Uint8Array, bytes: number): Uint8Array<ArrayBuffer> {
  const section = findSection(program, MEMORY_SECTION);
  // The section holds the number of memories, flags (1 if there is a maximum), and the minimum and maximum in pages.
  const minimum = readLeb(program, section.body + 2).value;
  const body = [1, 1, ...encodeLeb(minimum), ...encodeLeb(Math.max(minimum, Math.floor(bytes / PAGE)))];
  return replaceSection(program, section, [MEMORY_SECTION, ...encodeLeb(body.length), ...body]);
}

/**
 * Removes the data section, and returns the initial memory that it describes, up to the end of the last segment. The
 * host must copy that to address 0 before it calls the module.
 * @throws TypeError if the module has no data section, or a segment has no constant address
 */
export function splitData(program: Uint8Array): { module: Uint8Array<ArrayBuffer>; memory: Uint8Array<ArrayBuffer> } {
  const section = findSection(program, DATA_SECTION);
  const segments: { address: number; data: Uint8Array }[] = [];
  for (let offset = readLeb(program, section.body).end; offset < section.end;) {
    // A segment holds flags (0 if it is active), `i32.const ADDRESS end`, the size and the data.
    if (program[offset] !== 0 || program[offset + 1] !== I32_CONST) {
      throw new TypeError(`Cannot split the WebAssembly module: the data segment at ${offset} has no constant address`);
    }
    const address = readLeb(program, offset + 2);
    const size = readLeb(program, address.end + 1);
    offset = size.end + size.value;
    segments.push({ address: address.value, data: program.subarray(size.end, offset) });
  }
  const memory = new Uint8Array(segments.reduce((end, { address, data }) => Math.max(end, address + data.length), 0));
  for (const { address, data } of segments) memory.set(data, address);
  return { module: replaceSection(program, section, []), memory };
}

/** The offsets of a section's ID, its content and its end. */
interface Section {
  start: number;
  body: number;
  end: number;
}

function findSection(program: Uint8Array, id: number): Section {
  for (let start = 8; start < program.length;) {
    const size = readLeb(program, start + 1);
    const end = size.end + size.value;
    if (program[start] === id) return { start, body: size.end, end };
    start = end;
  }
  throw new TypeError(`Cannot rewrite the WebAssembly module: it has no section with the ID ${id}`);
}

function replaceSection(program: Uint8Array, { start, end }: Section, bytes: number[]): Uint8Array<ArrayBuffer> {
  const out = new Uint8Array(start + bytes.length + program.length - end);
  out.set(program.subarray(0, start));
  out.set(bytes, start);
  out.set(program.subarray(end), start + bytes.length);
  return out;
}

function readLeb(from: Uint8Array, offset: number): { value: number; end: number } {
  let value = 0;
  for (let shift = 0;; shift += 7) {
    const byte = from[offset++]!;
    value += (byte & 0x7f) * 2 ** shift;
    if (byte < 0x80) return { value, end: offset };
  }
}

function encodeLeb(value: number): number[] {
  const out: number[] = [];
  for (; value > 0x7f; value = Math.floor(value / 128)) out.push((value % 128) | 0x80);
  return [...out, value];
}
