/** Builds the `convoy` command tree from loaded commands, and maps errors to exit codes. @module */
import { Command, CommanderError, Help } from "commander";
import { escapeControls } from "../shared/base/format/mod.ts";
import { addVersion, rejectVersionFlag, type Version } from "./commands/other/version.ts";
import { ExitCodeError, UsageError } from "./common/output.ts";
import { rejectForeignVerb } from "./common/foreign_verbs.ts";
import { GROUPS, sortByGroup } from "./common/help.ts";
import { moveLeadingFlags } from "./common/leading_flags.ts";
import { addTracing } from "./common/tracing.ts";
import { type AddCommands, type CallerIo, loadClock } from "./load_commands.ts";

/**
 * 0 is success, 1 a failure and 2 a usage error. `diff` and `plan` use 1 for differences and 2 for every failure. `check` uses 3
 * for a check that it could not make.
 */
export type ExitCode = 0 | 1 | 2 | 3;

export interface ProgramIo extends CallerIo {
  version: Version;
}

/** Builds the command tree without running it. */
export function buildProgram(addCommands: AddCommands, io: ProgramIo): Command {
  const program = new Command("convoy")
    .description("Deploy applications to many Kubernetes clusters and report the state of every object.")
    .configureHelp({
      minWidthToWrap: 20,
      subcommandTerm: (command) => command.name(),
      optionDescription: (option) => new Help().optionDescription(option).replace(" (default: [])", ""),
    })
    .exitOverride()
    .configureOutput({
      writeOut: (text) => io.print(text.trimEnd()),
      writeErr: (text) => io.printError(text.trimEnd()),
    });
  addCommands(program, io);
  addVersion(program, io.print, io.version);
  program.commandsGroup(`${GROUPS.other}:`).helpCommand("help [command]", "Show the help of a command");
  addTracing(program, io.version.convoy);
  sortByGroup(program);
  return program;
}

/** Runs one command line and returns its exit code. Errors are printed, and control characters are escaped. */
export async function runCommands(
  addCommands: AddCommands,
  args: readonly string[],
  output: ProgramIo,
): Promise<ExitCode> {
  const io: ProgramIo = {
    ...output,
    print: (text) => output.print(escapeControls(text)),
    printError: (text) => output.printError(escapeControls(text)),
  };
  const program = buildProgram(addCommands, io);
  try {
    args = moveLeadingFlags(program, args);
    rejectForeignVerb(args[0]);
    rejectVersionFlag(program, args);
    await program.parseAsync(args, { from: "user" });
    return 0;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    // These import the Kubernetes client, which not every command needs.
    const { replaceKnownName, replaceSetName } = await import("./common/application_name.ts");
    const replaced = replaceSetName(program, args, error, io.printError) ??
      await replaceKnownName(program, args, error, { ...io, clock: await loadClock(io) });
    if (Array.isArray(replaced)) return await runCommands(addCommands, replaced, output);
    const { formatError } = await import("./common/format_error.ts");
    if (error instanceof ExitCodeError) {
      if (error.cause !== undefined) io.printError(`error: ${formatError(replaced ?? error.cause)}`);
      return error.code;
    }
    io.printError(`error: ${formatError(replaced ?? error)}`);
    return error instanceof UsageError ? 2 : 1;
  }
}
