/** Runs CLI commands in the test's process. @module */
import { loadCommands } from "../../cli/load_commands.ts";
import { runCommands } from "../../cli/run_commands.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { getTestTime } from "../support/base/test_time.ts";

const ALL_COMMANDS = await loadCommands();
/** Simulations run these thousands of times. As in the binary, they then define no other command. */
const POLLED_COMMANDS = new Map([["wait", await loadCommands(["wait"])], ["status", await loadCommands(["status"])]]);

/** The exit code, standard output and standard error of a command. */
export interface CommandResult {
  code: number;
  out: string;
  err: string;
}

/** Runs `convoy ARGS` against the API server in `kubeconfig`. Virtual time advances until the command ends. */
export function runConvoy(kubeconfig: string, ...args: string[]): Promise<CommandResult> {
  return getTestTime().runToEnd((clock) => runWithClock(clock, [...args, "--kubeconfig", kubeconfig]));
}

export async function runWithClock(clock: Clock, args: string[], answer?: boolean): Promise<CommandResult> {
  const out: string[] = [];
  const err: string[] = [];
  const code = await runCommands(POLLED_COMMANDS.get(args[0]!) ?? ALL_COMMANDS, args, {
    clock,
    // With an answer, the command runs as on a terminal.
    ...answer !== undefined && { confirm: (question: string) => (err.push(question), Promise.resolve(answer)) },
    print: (text) => void out.push(text),
    printError: (text) => void err.push(text),
    version: { convoy: "0", deno: "0", platform: "p" },
  });
  return { code, out: out.join("\n"), err: err.join("\n") };
}
