/**
 * Starts the git commands of Convoy through `setsid`, where that exists. To give a child its own process group, Deno
 * copies the whole test process, which costs more than the command.
 * @module
 */
import { ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { patch } from "./platform/patch.ts";

interface Spawner {
  spawn(options: { file: string; args: string[]; cwd?: string; detached?: boolean }): unknown;
}

const SETSID = "/usr/bin/setsid";
const folders = new Set<string>();

if (existsSync(SETSID)) {
  patch(ChildProcess.prototype as unknown as Spawner, "spawn", (spawn) =>
    function (this: Spawner, options) {
      const { file, args, cwd, detached } = options;
      const isQuick = file === "git" && detached && folders.values().some((dir) => cwd?.startsWith(dir));
      return spawn.call(
        this,
        isQuick ? { ...options, file: SETSID, args: [SETSID, ...args], detached: false } : options,
      );
    });
}

/** Applies to the commands that run below `dir`. The tests of the git client itself start git as the product does. */
export function useQuickGit(dir: string): void {
  folders.add(dir);
}
