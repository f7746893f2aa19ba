import assert from "node:assert/strict";
import type { Command } from "commander";
import { loadCommands } from "./load_commands.ts";
import { createProgram } from "./program.ts";
import { buildProgram, type ProgramIo } from "./run_commands.ts";

const IO: ProgramIo = { print() {}, printError() {}, version: { convoy: "", deno: "", platform: "" } };

function listHelp(command: Command): string[] {
  return [command.helpInformation(), ...command.commands.flatMap(listHelp)];
}

Deno.test("each command is defined the same when only its module is loaded", async () => {
  const all = createProgram(IO).commands;
  for (const command of all) {
    const name = command.name();
    const { commands } = buildProgram(await loadCommands([name]), IO);
    assert.deepEqual(listHelp(commands.find((other) => other.name() === name)!), listHelp(command));
    assert.equal(commands.length === all.length, ["completion", "complete"].includes(name), name);
  }
});

Deno.test("every command is loaded for the help, for leading flags and for an unknown command", async () => {
  const { length } = createProgram(IO).commands;
  for (const args of [["--help"], ["help", "get"], ["-n", "get", "status"], ["stauts"]]) {
    assert.equal(buildProgram(await loadCommands(args), IO).commands.length, length);
  }
});
