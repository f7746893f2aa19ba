/** Groups and examples of commands, for `--help` and the CLI reference. @module */
import type { Command } from "commander";

/** The headings of `convoy --help`, in order. */
export const GROUPS = {
  start: "Getting started",
  inspect: "Inspecting and troubleshooting",
  deploy: "Deploying",
  lifecycle: "Changing a running application",
  operate: "Operating Convoy",
  other: "Other",
} as const;

export interface CommandHelp {
  /** Required for a top-level command. */
  group?: keyof typeof GROUPS;
  /** One short line for the list of commands and for shell completion. */
  summary: string;
  /** Maps a description to a command line. A test parses every line. */
  examples: Record<string, string>;
}

const examples = new WeakMap<Command, CommandHelp["examples"]>();

/** Adds a subcommand with its group, summary and examples. */
export function addCommand(parent: Command, name: string, help: CommandHelp): Command {
  const command = parent.command(name).summary(help.summary);
  if (help.group) command.helpGroup(`${GROUPS[help.group]}:`);
  // A description is not a shell comment, which an interactive zsh would try to run.
  const text = Object.entries(help.examples).map(([title, line]) => `${title}:\n${line.replace(/^/gm, "  ")}`)
    .join("\n\n");
  examples.set(command, help.examples);
  return command.addHelpText("after", `\nExamples:\n${text.replace(/^(?=.)/gm, "  ")}`);
}

export function getExamples(command: Command): CommandHelp["examples"] {
  return examples.get(command) ?? {};
}

/** Sorts the commands in the order of `GROUPS`, because commander lists groups in the order of their first command. */
export function sortByGroup(program: Command): void {
  const rank = (command: Command) => Object.values(GROUPS).findIndex((title) => `${title}:` === command.helpGroup());
  (program.commands as Command[]).sort((a, b) => rank(a) - rank(b));
}
