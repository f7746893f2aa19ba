/** The `convoy` program with every command loaded, for the CLI reference and for tests. @module */
import type { Command } from "commander";
import { loadCommands } from "./load_commands.ts";
import { buildProgram, type ExitCode, type ProgramIo, runCommands } from "./run_commands.ts";

const COMMANDS = await loadCommands();

/** Builds the command tree without running it. */
export function createProgram(io: ProgramIo): Command {
  return buildProgram(COMMANDS, io);
}

/** Runs one command line and returns its exit code. */
export function runCommandLine(args: readonly string[], output: ProgramIo): Promise<ExitCode> {
  return runCommands(COMMANDS, args, output);
}
