/** Runs git in the user's checkout, with the user's configuration. @module */
import { Buffer } from "node:buffer";
import { type ChildProcessWithoutNullStreams, execFile, spawn } from "node:child_process";
import { resolve } from "../../shared/base/paths/mod.ts";
import process from "node:process";

/** Keeps git from running hooks, from writing next to the index, and from rejecting mixed line endings. */
const SETTINGS = ["core.hooksPath=/dev/null", "core.fsmonitor=", "core.splitIndex=false", "core.safecrlf=false"];

export class Checkout {
  constructor(readonly root: string, readonly signal: AbortSignal, readonly env: Record<string, string> = {}) {}

  /** Opens the checkout that contains a folder. @throws Error if there is none */
  static async open(folder: string, signal: AbortSignal): Promise<Checkout> {
    try {
      return new Checkout(await new Checkout(folder, signal).read("rev-parse", "--show-toplevel"), signal);
    } catch (error) {
      throw new Error(
        `Cannot read a Git checkout in ${resolve(folder)}: ${(error as Error).message}. ` +
          "Pass -f with the folder of a checkout, or --ref with a pushed branch",
      );
    }
  }

  /** Returns the standard output. @throws Error with git's message */
  run(args: string[], input = ""): Promise<Buffer> {
    const { all, env } = this.#prepare(args);
    const options = { env, signal: this.signal, encoding: "buffer", maxBuffer: Infinity } as const;
    return new Promise((done, fail) => {
      const child = execFile("git", all, options, (error, stdout, stderr) => {
        if (!error) return done(Buffer.from(stdout));
        const cause = String(stderr).trim() || `exit code ${error.code}`;
        fail(new Error(error.code === "ENOENT" ? "git is not installed" : `git ${args[0]} failed: ${cause}`));
      });
      // Git may exit without reading its input.
      child.stdin?.on("error", () => {}).end(input);
    });
  }

  /** Starts a long-running git command and returns its process. The caller must end the process. */
  start(args: string[]): ChildProcessWithoutNullStreams {
    const { all, env } = this.#prepare(args);
    return spawn("git", all, { env, signal: this.signal });
  }

  #prepare(args: string[]): { all: string[]; env: Record<string, string | undefined> } {
    return {
      all: ["-C", this.root, ...SETTINGS.flatMap((setting) => ["-c", setting]), ...args],
      env: { ...process.env, GIT_OPTIONAL_LOCKS: "0", GIT_TERMINAL_PROMPT: "0", ...this.env },
    };
  }

  async read(...args: string[]): Promise<string> {
    return String(await this.run(args)).replace(/\n$/, "");
  }

  /** Returns the lines of the output, or with `-z` its fields. */
  async list(args: string[], input?: string): Promise<string[]> {
    return String(await this.run(args, input)).split(args.includes("-z") ? "\0" : "\n").filter(Boolean);
  }

  /** Locates a file of the Git directory, which is outside the checkout for a worktree. */
  async locate(name: string): Promise<string> {
    return resolve(this.root, await this.read("rev-parse", "--git-path", name));
  }
}
