/** Runs scripts one after another in a single `bash -e`. @module */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { eventually } from "../../support/base/mod.ts";

const TIMEOUT_MS = 300_000;
const END = "\x1e";

/** Sends a signal to a process group. Returns false if the group has ended. */
function signalGroup(id: number, signal: "SIGTERM" | "SIGKILL" | 0): boolean {
  try {
    return process.kill(-id, signal);
  } catch {
    return false;
  }
}

export function quote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

export class Shell {
  /** Standard output and standard error so far. */
  output = "";
  readonly #dir: string;
  readonly #bash: ChildProcessWithoutNullStreams;
  readonly #jobs: number[] = [];
  #finished = 0;
  #started = 0;

  /** Starts bash with only the variables in `env`. Scripts are stored in `dir`. */
  constructor(dir: string, cwd: string, env: Record<string, string>) {
    this.#dir = dir;
    // The shell gets its own process group, so that its background commands can be ended with it.
    this.#bash = spawn("bash", ["-e"], { cwd, env, detached: true });
    this.#bash.stdout.setEncoding("utf8").on("data", (chunk: string) => {
      this.output += chunk.replaceAll(END, "");
      this.#finished += chunk.split(END).length - 1;
    });
    this.#bash.stdin.on("error", () => {});
    this.#bash.stdin.write("exec 2>&1\n");
  }

  /** Runs a script with an empty standard input. @throws Error if a command fails */
  async run(script: string): Promise<void> {
    const file = join(this.#dir, `block-${++this.#started}.sh`);
    await writeFile(file, script);
    this.#bash.stdin.write(`. ${quote(file)} </dev/null\nprintf '${END}'\n`);
    const isFinished = (): boolean => this.#finished === this.#started;
    const hasExited = (): boolean => this.#bash.exitCode !== null || this.#bash.signalCode !== null;
    await eventually(() => isFinished() || hasExited(), { timeout: TIMEOUT_MS, every: 20, on: "the commands to end" });
    if (!isFinished()) throw new Error(`a command exited with ${this.#bash.exitCode ?? this.#bash.signalCode}`);
  }

  /** Runs a script as if in another terminal, and returns when its output matches `ready`. */
  async start(script: string, ready: RegExp): Promise<void> {
    const from = this.output.length;
    const file = join(this.#dir, "job");
    await this.run(`set -m\n(\n${script}\n) &\nset +m\necho $! >${quote(file)}`);
    const job = Number(await Deno.readTextFile(file));
    this.#jobs.push(job);
    const isReady = (): boolean => ready.test(this.output.slice(from));
    await eventually(() => isReady() || !signalGroup(job, 0), { timeout: TIMEOUT_MS, every: 20, on: `${ready}` });
    if (!isReady()) throw new Error(`the command ended before it printed ${ready}`);
  }

  /** Stops the scripts that `start` started, and waits for their end. */
  async stopJobs(): Promise<void> {
    for (const job of this.#jobs) {
      signalGroup(job, "SIGTERM");
      await eventually(() => !signalGroup(job, 0), { timeout: TIMEOUT_MS, every: 20, on: "the command to stop" });
    }
    this.#jobs.length = 0;
  }

  async close(): Promise<void> {
    for (const group of [...this.#jobs, this.#bash.pid!]) signalGroup(group, "SIGKILL");
    await eventually(() => this.#bash.exitCode !== null || this.#bash.signalCode !== null, { on: "bash to exit" });
    for (const stream of [this.#bash.stdin, this.#bash.stdout, this.#bash.stderr]) stream.destroy();
  }
}
