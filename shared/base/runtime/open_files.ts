/** Raises the process's limit on open files, and detects when the process has reached it. @module */
import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";
import type { Logger } from "./logger.ts";

const CHECK_MS = 1_000;
/** Linux's default maximum. The hard limit of macOS is often "unlimited", which is not valid as a soft limit. */
const MAX_OPEN_FILES = 2n ** 20n;
/** The C library and its value of RLIMIT_NOFILE. */
const SYSTEMS: Record<string, { library: string; resource: number }> = {
  linux: { library: "libc.so.6", resource: 7 },
  darwin: { library: "/usr/lib/libSystem.B.dylib", resource: 8 },
};
const RLIMIT_CALL = { parameters: ["i32", "buffer"], result: "i32" } as const;

export const OUT_OF_FILES = "the process has too many open files; raise its hard limit (ulimit -Hn)";

/** Raises the soft limit toward the hard limit. `deno run` does that itself, but a compiled binary does not. */
export function raiseOpenFileLimit(): void {
  const system = SYSTEMS[Deno.build.os];
  // Without the permission, Deno would prompt for it.
  if (!system || Deno.permissions.querySync({ name: "ffi" }).state !== "granted") return;
  try {
    const { getrlimit, setrlimit } =
      Deno.dlopen(system.library, { getrlimit: RLIMIT_CALL, setrlimit: RLIMIT_CALL }).symbols;
    const limits = new BigUint64Array(2);
    if (getrlimit(system.resource, limits) !== 0) return;
    const [soft = 0n, hard = 0n] = limits;
    // macOS can reject a value above kern.maxfilesperproc.
    for (let wanted = hard < MAX_OPEN_FILES ? hard : MAX_OPEN_FILES; wanted > soft; wanted /= 2n) {
      if (setrlimit(system.resource, BigUint64Array.of(wanted, hard)) === 0) return;
    }
  } catch {
    // With another C library, the process keeps its limit.
  }
}

/** Reports whether an operation failed for lack of a file descriptor, which says nothing about its file or program. */
export function isOutOfFiles(error: unknown): boolean {
  return error instanceof Error && /\bE[MN]FILE\b|too many open files/i.test(error.message);
}

/** Reports whether the process can open `count` more files or connections. */
export function canOpenFiles(count = 1): boolean {
  using opened = new DisposableStack();
  try {
    for (let i = 0; i < count; i++) opened.adopt(openSync(devNull, "r"), closeSync);
    return true;
  } catch (error) {
    return !isOutOfFiles(error);
  }
}

/** Logs the start and the end of each shortage, for the rest of the process's life. Listeners report no error for it. */
export function logFileShortages(logger: Logger): void {
  let couldOpen = true;
  Deno.unrefTimer(setInterval(() => {
    if (canOpenFiles() === couldOpen) return;
    couldOpen = !couldOpen;
    if (couldOpen) logger.info("The process can open files and connections again");
    else logger.error("Cannot open files or accept connections", new Error(OUT_OF_FILES));
  }, CHECK_MS));
}
