/** Starts, finds and kills control plane processes, which may outlive the command that started them. @module */
import { join } from "node:path";

/** A control plane process. */
export interface Program {
  name: string;
  pid: number;
}

/** Starts a program in `dir` and logs to `dir/NAME.log`. A detached program outlives this process and its terminal. */
export function startProgram(
  options: { dir: string; name: string; file: string; args: readonly string[]; detached: boolean },
): Deno.ChildProcess {
  // The shell redirects the output to the log and execs the program. A pipe would close when this process exits.
  const child = new Deno.Command("/bin/sh", {
    args: ["-c", 'exec "$0" "$@" >>"$CONVOY_PROGRAM_LOG" 2>&1', options.file, ...options.args],
    // The Go programs need less CPU time with fewer garbage collections. Benchmarks must use the defaults.
    env: {
      ...Deno.env.get("CONVOY_QUICK_BUILD") === "1" && { GOGC: "300" },
      CONVOY_PROGRAM_LOG: join(options.dir, `${options.name}.log`),
    },
    cwd: options.dir,
    stdin: "null",
    stdout: "null",
    stderr: "null",
    detached: options.detached,
  }).spawn();
  if (options.detached) child.unref();
  return child;
}

/**
 * Whether a process of the control plane in `dir` is running. Process IDs are reused, so the command line must also
 * mention a file in `dir`.
 */
export async function isRunning({ pid }: Program, dir: string): Promise<boolean> {
  return (await readCommandLine(pid)).includes(`${dir}/`);
}

async function readCommandLine(pid: number): Promise<string> {
  if (Deno.build.os === "linux") {
    // The command line of a zombie process is empty.
    return await Deno.readTextFile(`/proc/${pid}/cmdline`).catch(() => "");
  }
  const out = await new Deno.Command("ps", { args: ["-ww", "-o", "command=", "-p", String(pid)], stderr: "null" })
    .output();
  return new TextDecoder().decode(out.stdout);
}

/** Kills the running programs of the control plane in `dir` in reverse start order and waits for them to exit. */
export async function killPrograms(programs: readonly Program[], dir: string): Promise<void> {
  for (const program of programs.toReversed()) {
    if (!await isRunning(program, dir)) continue;
    try {
      Deno.kill(program.pid, "SIGKILL");
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
    for (const deadline = Date.now() + 60_000; await isRunning(program, dir);) {
      if (Date.now() > deadline) {
        throw new Error(`Cannot stop ${program.name}: process ${program.pid} survived SIGKILL`);
      }
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
}
