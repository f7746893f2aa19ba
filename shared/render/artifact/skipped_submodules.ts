/** An artifact lists the Git submodules that were not fetched, because their directories would look deleted. @module */
import type { NewEntry } from "./contract.ts";

/** Only an artifact with a skipped submodule has this file. It is no input of a render. */
export const SKIPPED_SUBMODULES = ".convoy-skipped-submodules";

export function encodeSkippedSubmodules(paths: readonly string[]): NewEntry {
  return { path: SKIPPED_SUBMODULES, executable: false, data: new TextEncoder().encode(paths.join("\0")) };
}

export function decodeSkippedSubmodules(text: string): string[] {
  return text.split("\0").filter(Boolean);
}
