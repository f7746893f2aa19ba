import type { Command } from "commander";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat, serialize } from "../../common/output.ts";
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
