/** Simulates the defaults that Git's BreakingChanges page announces for version 3.0. @module */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Versions before 2.47 ignore the two formats. */
const DEFAULTS: string[] = [
  "safe.bareRepository=explicit",
  "init.defaultObjectFormat=sha256",
  "init.defaultRefFormat=reftable",
  "init.defaultBranch=main",
];

/** Writes a `git` for the PATH that runs `program`. Convoy would ignore configuration files and variables. */
export function writeGit3Wrapper(folder: string, program: string): void {
  const flags = DEFAULTS.map((setting) => `-c ${setting}`).join(" ");
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "git"), `#!/bin/sh\nexec "${program}" ${flags} "$@"\n`, { mode: 0o755 });
}
