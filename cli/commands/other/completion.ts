/** Implements `convoy completion`, and the hidden command `complete` that its scripts call. @module */
import { script, ShellCompDirective } from "@bomb.sh/tab";
import { Argument, type Command } from "commander";
import { complete } from "../../completion.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import type { CommandIo } from "../common/shared.ts";

const HELP: CommandHelp = {
  group: "other",
  summary: "Print a shell completion script",
  examples: {
    "In ~/.bashrc, with the bash-completion package installed": "source <(convoy completion bash)",
    "In ~/.zshrc, after compinit": "source <(convoy completion zsh)",
    "For fish": "convoy completion fish > ~/.config/fish/completions/convoy.fish",
  },
};

export function addCompletion(program: Command, { print, clock }: CommandIo): void {
  addCommand(program, "completion", HELP)
    .description("Print a script that completes commands, flags and the names of objects on the server.")
    .addArgument(new Argument("<shell>", "shell to print the script for").choices(["bash", "zsh", "fish"]))
    .action((shell: string) => print(generateScript(shell)));
  program.command("complete", { hidden: true })
    .argument("[words...]")
    .action(async (words: string[]) => {
      const { candidates, files } = await complete(program, words, clock);
      for (const { value, description } of candidates) print(description ? `${value}\t${description}` : value);
      print(`:${files ? 0 : ShellCompDirective.ShellCompDirectiveNoFileComp}`);
    });
}

function generateScript(shell: string): string {
  // The library can only log a script.
  const { log } = console;
  let text = "";
  console.log = (output: string) => text = output;
  try {
    script(shell, "convoy", "convoy");
  } finally {
    console.log = log;
  }
  if (shell !== "bash") return text;
  // Let the script be sourced twice, ignore words after the cursor, and fall back to file names.
  return text.replace(/^readonly /gm, "").replace("${words[@]:1}", "${words[@]:1:cword}")
    .replace("complete -F", "complete -o default -F");
}
