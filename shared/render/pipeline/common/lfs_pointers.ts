/** Prevents Git LFS pointers from being rendered as if they were the real content. @module */
import { formatByteLimit } from "../../../base/net/mod.ts";
import { defaultLimits, isLfsPointer, readOversizedBytes } from "../../artifact/mod.ts";
import type { EngineFile } from "../engine/contract.ts";
import { createProblem, RenderError } from "./error.ts";

export function explainPointer(data: Uint8Array): string {
  const bytes = readOversizedBytes(data);
  return bytes === undefined
    ? "the file is a Git LFS pointer, and Convoy does not fetch LFS content; commit the file without LFS"
    : `the file has ${bytes} bytes, but at most ${
      formatByteLimit(defaultLimits.fileBytes)
    } are allowed; split it, or exclude it from the render`;
}

/** Returns the files unchanged. @throws RenderError listing each used file that is a Git LFS pointer */
export function rejectLfsPointers(
  files: EngineFile[],
  isUsed: (path: string) => boolean = () => true,
): EngineFile[] {
  const pointers = files.filter(({ path, data }) => isLfsPointer(data) && isUsed(path));
  if (pointers.length === 0) return files;
  throw new RenderError(pointers.map(({ path, data }) => createProblem(path, 0, explainPointer(data))));
}
