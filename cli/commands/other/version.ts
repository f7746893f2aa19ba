import type { Command } from "commander";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat, serialize, UsageError } from "../../common/output.ts";
import type { Print } from "../common/shared.ts";

const HELP: CommandHelp = {
  group: "other",
  summary: "Print the version",
  examples: {
    "Print only the version number": "convoy version -o name",
  },
};

export interface Version {
  convoy: string;
  deno: string;
  platform: string;
}

export function addVersion(program: Command, print: Print, version: Version): void {
  const summary = `convoy ${version.convoy} (deno ${version.deno}, ${version.platform})`;
  program.version(summary, "--version", "print the version");
  addCommand(program, "version", HELP)
    .description("Print the Convoy version, the Deno version and the platform.")
    .option("-o, --output <format>", "output format: table|json|yaml|name", "table")
    .action((options: { output: string }) => {
      const format = parseFormat(options.output, ["table", "json", "yaml", "name"]);
      if (format === "name") print(version.convoy);
      else if (format === "table") print(summary);
      else print(serialize(version, format));
    });
}

/**
 * Rejects `--version` if it is combined with a command. Commander accepts the program's flags after a command too, and
 * would print Convoy's version instead of running the command.
 * @param args the arguments, starting with the names of the command
 * @throws UsageError
 */
export function rejectVersionFlag(program: Command, args: readonly string[]): void {
  const flag = args.find((word) => /^--(version(=|$)|$)/.test(word));
  // A word that follows another flag may be that flag's value, so it does not count as a command.
  const hasCommand = args.some((word, i) => !word.startsWith("-") && !/^-(?!-version$)[^=]+$/.test(args[i - 1] ?? ""));
  if (!hasCommand || !flag || flag === "--") return;
  const { options } = args.reduce(
    (parent, word) => parent.commands.find((one) => one.name() === word) ?? parent,
    program,
  );
  const own = ["--chart-version", "--revision"].find((name) => options.some(({ long }) => long === name));
  const advice = own
    ? `pass ${own} instead`
    : 'run "convoy pin NAME --revision VERSION" to deploy a version, or "convoy version" to print the version of Convoy';
  throw new UsageError(`Cannot use --version with other arguments: ${advice}`);
}
