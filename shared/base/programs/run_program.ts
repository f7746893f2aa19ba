/** Runs a program that prints credentials. @module */
import process from "node:process";
import { spawn } from "node:child_process";
import { type Logger, pauseTimers, redactText, Semaphore } from "../runtime/mod.ts";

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
  /** Also logs the redacted standard output of a failed run, for programs that print their errors there. */
  logsOutput?: boolean;
  /**
   * The namespace for which the program runs. Such runs share a limit, at which namespaces take turns, and the wait
   * pauses the caller's timers. Without a namespace, the program starts immediately.
   */
  namespace?: string | undefined;
  /** Called when the wait for the limit is over. */
  onStart?(): void;
}

/** A program failed or is not allowed. The message contains none of its output and is safe to show. */
export class ProgramError extends Error {
  override readonly name = "ProgramError";
}

export class MissingProgramError extends ProgramError {}

const MAX_OUTPUT = 1 << 20;
/** Characters of output to retain and to log. More is retained, so that the cut cannot split a credential. */
const RETAINED_LENGTH = 1 << 16;
const LOGGED_LENGTH = 2000;

/** `aws eks get-token` takes about 50 MB, and every Cluster needs a token when the process starts. */
export const MAX_CONCURRENT_PLUGINS = 8;
const slots = new Semaphore(MAX_CONCURRENT_PLUGINS);

/** Runs a program and returns its standard output. @throws ProgramError, or the abort reason. */
export async function runProgram(program: Program, options: RunOptions): Promise<string> {
  const { namespace, signal } = options;
  using cleanup = new DisposableStack();
  if (namespace !== undefined) cleanup.defer(await pauseTimers(slots.acquire(signal, namespace)));
  options.onStart?.();
  return await spawnProgram(program, options);
}

async function spawnProgram(program: Program, options: RunOptions): Promise<string> {
  const { signal, logger } = options;
  const { command, args, interactive = false, inherits = () => true } = program;
  signal.throwIfAborted();
  const inherited = Object.entries(process.env).filter(([name]) => inherits(name));
  const env = { ...Object.fromEntries(inherited), ...program.env };
  // Use a separate process group, so that child processes can be killed too. Such a group has no terminal.
  const hasGroup = !interactive && process.platform !== "win32";
  const child = spawn(command, args, {
    env,
    detached: hasGroup,
    stdio: [interactive ? "inherit" : "pipe", "pipe", logger ? "pipe" : "inherit"],
  });
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const kill = (reason: unknown) => {
    reject(reason);
    if (!hasGroup) return void child.kill("SIGKILL");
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
  child.stderr?.setEncoding("utf8").on("data", (chunk: string) => stderr = (stderr + chunk).slice(-RETAINED_LENGTH));
  child.once("error", ({ code }: Error & { code?: string }) => {
    reject(
      code === "ENOENT"
        ? new MissingProgramError("executable not found")
        : new ProgramError("the plugin could not be started"),
    );
  });
  child.once("close", (code) => {
    if (code === 0 || output.trim() === options.acceptedOutput) resolve(output);
    else reject(new ProgramError(code === null ? "the plugin was killed" : `the plugin exited with code ${code}`));
  });
  try {
    return await promise;
  } catch (error) {
    const printed = {
      ...(stderr ? { stderr: redactOutput(stderr, args, env) } : {}),
      ...(options.logsOutput && output ? { stdout: redactOutput(withoutJson(output), args, env) } : {}),
    };
    if (Object.keys(printed).length > 0) logger?.error("Credential plugin failed", error, { command, ...printed });
    throw error;
  } finally {
    signal.removeEventListener("abort", onAbort);
  }
}

/** A program can fail after printing its result, and a password in that result need not look like one. */
function withoutJson(output: string): string {
  return output.replace(/\{\s*".*/s, "[redacted]");
}

const SECRET_NAME = /(secret|password|token|key)$/i;

/** Masks the secrets that the program was given and any text that looks like a token, and returns the end of the rest. */
function redactOutput(output: string, args: readonly string[], env: Record<string, string | undefined>): string {
  const flags = args.map((arg, i) =>
    /^(-[^=]*)=(.*)$/s.exec(arg)?.slice(1) ?? [arg, arg[0] === "-" ? args[i + 1] : ""]
  );
  let text = output;
  for (const [name = "", value = ""] of [...Object.entries(env), ...flags]) {
    if (SECRET_NAME.test(name) && value.length >= 4) {
      text = text.slice(-RETAINED_LENGTH).replaceAll(value, "[redacted]");
    }
  }
  const looksRandom = (word: string) =>
    /[0-9a-f]{32}/.test(word) || (/[a-z]/.test(word) && /[A-Z]/.test(word) && /\d/.test(word));
  text = text.replace(/[\w+/.~-]{32,}/g, (word) => looksRandom(word) ? "[redacted]" : word);
  return redactText(text.trim().slice(-LOGGED_LENGTH));
}
