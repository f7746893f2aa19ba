import type { Command } from "commander";
import { customResourceDefinitions } from "../../apiserver/convoy/mod.ts";
import { addCommand, type CommandHelp } from "../common/help.ts";
import { parseFormat, serialize, serializeManifests, UsageError } from "../common/output.ts";
import type { Print } from "./shared.ts";

const API_HELP: CommandHelp = {
  group: "other",
  summary: "Print Convoy's API definitions",
  examples: {
    "List the kinds": "convoy api crds -o name",
  },
};

const CRDS_HELP: CommandHelp = {
  summary: "Print the CustomResourceDefinitions",
  examples: {
    "Print the definition of Release": "convoy api crds releases",
  },
};

const VERSION_HELP: CommandHelp = {
  group: "other",
  summary: "Print the version",
  examples: {
    "Print only the version number": "convoy version -o name",
  },
};

export function addApi(program: Command, print: Print): void {
  const api = addCommand(program, "api", API_HELP).description("Inspect Convoy's API definitions.");
  addCommand(api, "crds", CRDS_HELP)
    .description("Print Convoy's kinds as CustomResourceDefinitions.")
    .argument("[plural]", "plural name of the resource to print, such as releases (default: all resources)")
    .option("-o, --output <format>", "output format: yaml|json|name", "yaml")
    .action((plural: string | undefined, options: { output: string }) => {
      const format = parseFormat(options.output, ["yaml", "json", "name"]);
      const all = customResourceDefinitions();
      const selected = plural ? all.filter((c) => (c.metadata as { name: string }).name.split(".")[0] === plural) : all;
      if (selected.length === 0) {
        throw new UsageError(`Cannot find the resource "${plural}": run "convoy api crds -o name" to list them`);
      }
      if (format === "name") return print(selected.map((c) => (c.metadata as { name: string }).name).join("\n"));
      print(serializeManifests(selected, format));
    });
}

export interface Version {
  convoy: string;
  deno: string;
  platform: string;
}

export function addVersion(program: Command, print: Print, version: Version): void {
  const summary = `convoy ${version.convoy} (deno ${version.deno}, ${version.platform})`;
  program.version(summary, "--version", "print the version");
  addCommand(program, "version", VERSION_HELP)
    .description("Print the Convoy version, the Deno version and the platform.")
    .option("-o, --output <format>", "output format: table|json|yaml|name", "table")
    .action((options: { output: string }) => {
      const format = parseFormat(options.output, ["table", "json", "yaml", "name"]);
      if (format === "name") print(version.convoy);
      else if (format === "table") print(summary);
      else print(serialize(version, format));
    });
}
