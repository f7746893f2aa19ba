/** The recorded time of each test file. It selects the quick tests, and the order in which files start. @module */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./repository.ts";

/** In seconds. The CPU time includes the child processes that have ended, and excludes loading modules. */
export type FileTime = [cpu: number, elapsed: number];
export type FileTimes = Record<string, FileTime>;

const RECORD = join(ROOT, "tests/times.json");

export function readTimes(): FileTimes {
  return JSON.parse(readFileSync(RECORD, "utf8"));
}

/** Replaces the entries of the measured files, and removes those of deleted files. */
export function recordTimes(measured: FileTimes): void {
  const lines = Object.entries({ ...readTimes(), ...measured })
    .filter(([file]) => existsSync(join(ROOT, file)))
    .map(([file, time]) => `  "${file}": [${time.join(", ")}]`);
  writeFileSync(RECORD, `{\n${lines.sort().join(",\n")}\n}\n`);
}
