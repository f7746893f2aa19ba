/** Pointers stand for content that an artifact lacks: that of Git LFS, and files above the size limit. @module */
import { Buffer } from "node:buffer";
import { sha256 } from "./tree.ts";

/** The Git LFS specification requires pointers to be smaller than this. */
const MAX_BYTES = 1024;
const POINTER = /^version https?:\/\/\S+\n(?:ext-\d\S* \S+\n)*oid sha256:[0-9a-f]{64}\nsize \d+\n?$/;

export function isLfsPointer(data: Uint8Array): boolean {
  // Pointers start with "version", so the first byte rules out most files.
  if (data.length >= MAX_BYTES || data[0] !== 0x76) return false;
  return POINTER.test(Buffer.from(data.buffer, data.byteOffset, data.byteLength).toString("latin1"));
}

const OVERSIZED = "version https://convoy.kumodo.io/oversized/v1";

/**
 * Returns the content that stands for a file above the size limit. Omitting the file would prune its objects. Every reader,
 * also one of an earlier version, rejects it as a pointer.
 * @param id changes with the file's content
 */
export function createOversizedPointer(id: string, size: number): Uint8Array {
  return Buffer.from(`${OVERSIZED}\noid sha256:${sha256(id)}\nsize ${size}\n`);
}

/** Returns the size of the file, if the pointer is a result of {@link createOversizedPointer}. */
export function readOversizedBytes(pointer: Uint8Array): number | undefined {
  const [version, , size] = new TextDecoder().decode(pointer).split("\n");
  return version === OVERSIZED ? Number(size!.split(" ")[1]) : undefined;
}
