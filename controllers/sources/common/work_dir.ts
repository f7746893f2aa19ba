/** Work directories for downloads that have not been verified yet. @module */
import { randomUUID } from "node:crypto";
import { mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { isAlive } from "../../../shared/render/artifact/mod.ts";

/**
 * Removes files left by killed processes, which may include credentials. Each role has its own work directory and must
 * call this before using it.
 */
export async function cleanWorkDir(workDir: string): Promise<void> {
  for (const name of await readdir(workDir).catch(() => [])) {
    const pid = Number(name.split("-")[0]);
    if (pid === Deno.pid || !isAlive(pid)) await rm(join(workDir, name), { recursive: true, force: true });
  }
}

/** Creates `workDir` if needed and returns a unique path in it, prefixed with the PID for {@link cleanWorkDir}. */
export async function newWorkPath(workDir: string): Promise<string> {
  await mkdir(workDir, { recursive: true, mode: 0o700 });
  return join(workDir, `${Deno.pid}-${randomUUID()}`);
}
