/** Builds the CLI reference from the command definitions. @module */
import type { Command } from "commander";
import { getExamples } from "../../cli/common/help.ts";
import { createProgram } from "../../cli/program.ts";
import { code, codeBlock, escapeText, table } from "./markdown.ts";

export function cliReference(): string[] {
  const program = createProgram({ print() {}, printError() {}, version: { convoy: "", deno: "", platform: "" } });
  const commands = program.commands.filter((command) =>
    program.createHelp().visibleCommands(program).includes(command)
  );
  return [
    "# CLI reference",
    codeBlock("sh", "deno task convoy sync web --wait\ndeno task convoy sync --help"),
    "Unless a command states otherwise, the exit code is 0 on success, 1 on failure and 2 for invalid usage.",
    "Commands with the argument `name` take `NAME...`, `KIND NAME...`, `KIND/NAME...` or `-l SELECTOR`. " +
    "See [Selecting Releases](commands.md#selecting-releases).",
    table(
      ["Group", "Commands"],
      [...Map.groupBy(commands, (command) => command.helpGroup())].map(([group, members]) => [
        group.replace(/:$/, ""),
        members.map((command) => `[${command.name()}](#convoy-${command.name()})`).join(" · "),
      ]),
    ),
    ...commands.flatMap((command) => describeCommand(command, "convoy")),
  ];
}

function describeCommand(command: Command, parent: string): string[] {
  const name = `${parent} ${command.name()}`;
  const help = command.createHelp();
  const options = help.visibleOptions(command).filter((option) => option.long !== "--help");
  return [
    `## ${name}`,
    codeBlock("text", help.commandUsage(command)),
    escapeText(command.description()),
    table(["Argument or flag", "Description"], [
      ...help.visibleArguments(command).map((argument) => [code(argument.name()), help.argumentDescription(argument)]),
      ...options.map((option) => [code(option.flags), help.optionDescription(option)]),
    ]),
    ...Object.entries(getExamples(command))
      .flatMap(([title, line]) => [`${escapeText(title)}:`, codeBlock("sh", line)]),
    ...command.commands.flatMap((subcommand) => describeCommand(subcommand, name)),
  ];
}
