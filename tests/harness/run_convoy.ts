/** Runs CLI commands in the test's process. @module */
import { runCommandLine } from "../../cli/program.ts";

/** The exit code, standard output and standard error of a command. */
export interface CommandResult {
  code: number;
  out: string;
  err: string;
}

/** Runs `convoy ARGS` against the API server in `kubeconfig`. */
export async function runConvoy(kubeconfig: string, ...args: string[]): Promise<CommandResult> {
  const out: string[] = [];
  const err: string[] = [];
  const code = await runCommandLine([...args, "--kubeconfig", kubeconfig], {
    print: (text) => void out.push(text),
    printError: (text) => void err.push(text),
    version: { convoy: "0", deno: "0", platform: "p" },
  });
  return { code, out: out.join("\n"), err: err.join("\n") };
}
