/** Runs the static checks and the quick tests, and stops at the first failure. @module */
import { createCommand } from "./command.ts";
import { ROOT } from "./repository.ts";

const { tests } = createCommand("ok", "Run the static checks and the quick tests.")
  .option("--no-tests", "run only the static checks")
  .parse(Deno.args, { from: "user" })
  .opts<{ tests: boolean }>();

const steps: [string, string[]][] = [
  ["format", ["fmt", "--check", "--quiet"]],
  ["lint", ["lint", "--quiet"]],
  ["types", ["check", "--quiet", "."]],
  // Checked separately, because this client's Node.js type declarations would apply to every other file.
  ["types of the client-node program", ["check", "--quiet", "tests/external/clients/clientnode/checks.ts"]],
  ["examples", ["run", "-A", "--quiet", "scripts/check_examples.ts"]],
  ["imports", ["run", "-A", "--quiet", "scripts/check_imports.ts"]],
  ["reference pages", ["task", "--quiet", "docs", "--check"]],
];
if (tests) steps.push(["tests", ["task", "--quiet", "test"]]);

for (const [name, args] of steps) {
  const { success } = await new Deno.Command(Deno.execPath(), { args, cwd: ROOT }).spawn().status;
  console.log(`${name}: ${success ? "ok" : "FAILED"}`);
  if (!success) Deno.exit(1);
}
