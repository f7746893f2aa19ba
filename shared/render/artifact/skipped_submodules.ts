/** An artifact lists the Git submodules that were not fetched, because their directories would look deleted. @module */
import type { ArtifactFile, NewEntry } from "./contract.ts";

/** Only an artifact with a skipped submodule has this file. It is no input of a render. */
export const SKIPPED_SUBMODULES = ".convoy-skipped-submodules";

/** Maps the path of each unfetched submodule to its commit. The commit is "" in artifacts stored by Convoy 0.5.0. */
export type SkippedSubmodules = ReadonlyMap<string, string>;

export function encodeSkippedSubmodules(submodules: SkippedSubmodules): NewEntry {
  const lists = [[...submodules.keys()], [...submodules.values()].filter(Boolean)];
  const text = lists.map((list) => list.join("\0")).filter(Boolean).join("\0\0");
  return { path: SKIPPED_SUBMODULES, executable: false, data: new TextEncoder().encode(text) };
}

export async function readSkippedSubmodules(file: Pick<ArtifactFile, "read"> | undefined): Promise<SkippedSubmodules> {
  const text = new TextDecoder().decode(await file?.read());
  const [paths = [], commits = []] = text.split("\0\0").map((list) => list.split("\0").filter(Boolean));
  return new Map(paths.map((path, i) => [path, commits[i] ?? ""]));
}

/** Lists the submodules whose commit has changed. It skips a submodule if its old or new commit is unknown. */
export function listChangedSubmodules(before: SkippedSubmodules, after: SkippedSubmodules): string[] {
  return [...after].filter(([path, commit]) => commit && commit !== (before.get(path) || commit)).map(([path]) => path);
}
