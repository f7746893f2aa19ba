/** Prevents Git LFS pointers from being rendered as if they were the real content. @module */
import { isLfsPointer } from "../../artifact/mod.ts";
import type { EngineFile } from "../engine/contract.ts";
import { createProblem, RenderError } from "./error.ts";

export const LFS_POINTER_MESSAGE =
  "the file is a Git LFS pointer, and Convoy does not fetch LFS content; commit the file without LFS";

/** Returns the files unchanged. @throws RenderError listing each used file that is a Git LFS pointer */
export function rejectLfsPointers(
  files: EngineFile[],
  isUsed: (path: string) => boolean = () => true,
): EngineFile[] {
  const pointers = files.filter(({ path, data }) => isLfsPointer(data) && isUsed(path));
  if (pointers.length === 0) return files;
  throw new RenderError(pointers.map(({ path }) => createProblem(path, 0, LFS_POINTER_MESSAGE)));
}
