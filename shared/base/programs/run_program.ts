/** Runs a program that prints credentials. @module */
import process from "node:process";
import { spawn } from "node:child_process";
import { type Logger, redactText } from "../runtime/mod.ts";

export interface Program {
  command: string;
  args: string[];
  /** Variables that are added to the inherited ones. */
  env: Record<string, string>;
  /** Selects the variables of this process that the program receives. @default all of them */
  inherits?(name: string): boolean;
  /** Connects the program to this process's terminal, so that it can prompt the user. @default false */
  interactive?: boolean;
}

interface RunOptions {
  /** Aborting kills the program and its children. */
  signal: AbortSignal;
  /** Text for standard input. */
  input?: string;
  /** Receives the standard error of a failed run. Without a logger, the program writes to this process's own. */
  logger?: Logger | undefined;
  /** An output that counts as a result regardless of the exit code. */
  acceptedOutput?: string;
}

/** A program failed or is not allowed. The message contains none of its output and is safe to show. */
export class ProgramError extends Error {
  override readonly name = "ProgramError";
}

const MAX_OUTPUT = 1 << 20;
/** Characters of standard error to retain and to log. More is retained, so that the cut cannot split a credential. */
const RETAINED_STDERR = 1 << 16;
const LOGGED_STDERR = 2000;

/** Runs a program and returns its standard output, which is never logged. @throws ProgramError, or the abort reason. */
export async function runProgram(program: Program, options: RunOptions): Promise<string> {
  const { signal, logger } = options;
  const { command, args, interactive = false, inherits = () => true } = program;
  signal.throwIfAborted();
  const inherited = Object.entries(process.env).filter(([name]) => inherits(name));
  const env = { ...Object.fromEntries(inherited), ...program.env };
  // Use a separate process group, so that child processes can be killed too. Such a group has no terminal.
  const child = spawn(command, args, {
    env,
    detached: !interactive,
    stdio: [interactive ? "inherit" : "pipe", "pipe", logger ? "pipe" : "inherit"],
  });
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const kill = (reason: unknown) => {
    reject(reason);
    if (interactive) return void child.kill("SIGKILL");
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    } catch {
      // The process group has already exited.
    }
  };
  const onAbort = () => kill(signal.reason);
  signal.addEventListener("abort", onAbort, { once: true });
  let output = "";
  let stderr = "";
  // A program may exit without reading its input.
  child.stdin?.on("error", () => {}).end(options.input);
  child.stdout?.setEncoding("utf8").on("data", (chunk: string) => {
    output += chunk;
    if (output.length > MAX_OUTPUT) kill(new ProgramError("the plugin was killed because it printed more than 1 MiB"));
  });
  child.stderr?.setEncoding("utf8").on("data", (chunk: string) => stderr = (stderr + chunk).slice(-RETAINED_STDERR));
  child.once("error", ({ code }: Error & { code?: string }) => {
    reject(new ProgramError(code === "ENOENT" ? "executable not found" : "the plugin could not be started"));
  });
  child.once("close", (code) => {
    if (code === 0 || output.trim() === options.acceptedOutput) resolve(output);
    else reject(new ProgramError(code === null ? "the plugin was killed" : `the plugin exited with code ${code}`));
  });
  try {
    return await promise;
  } catch (error) {
    if (stderr) logger?.error("Credential plugin failed", error, { command, stderr: redactStderr(stderr, args, env) });
    throw error;
  } finally {
    signal.removeEventListener("abort", onAbort);
  }
}

const SECRET_NAME = /(secret|password|token|key)$/i;

/** Masks the secrets that the program was given and any text that looks like a token, and returns the end of the rest. */
function redactStderr(stderr: string, args: readonly string[], env: Record<string, string | undefined>): string {
  const flags = args.map((arg, i) =>
    /^(-[^=]*)=(.*)$/s.exec(arg)?.slice(1) ?? [arg, arg[0] === "-" ? args[i + 1] : ""]
  );
  let text = stderr;
  for (const [name = "", value = ""] of [...Object.entries(env), ...flags]) {
    if (SECRET_NAME.test(name) && value.length >= 4) {
      text = text.slice(-RETAINED_STDERR).replaceAll(value, "[redacted]");
    }
  }
  const looksRandom = (word: string) =>
    /[0-9a-f]{32}/.test(word) || (/[a-z]/.test(word) && /[A-Z]/.test(word) && /\d/.test(word));
  text = text.replace(/[\w+/.~-]{32,}/g, (word) => looksRandom(word) ? "[redacted]" : word);
  return redactText(text.trim().slice(-LOGGED_STDERR));
}
