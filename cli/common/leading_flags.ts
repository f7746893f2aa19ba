/** Accepts the connection flags before the name of a command, as kubectl does. @module */
import type { Command } from "commander";

const FLAG = /^(-n|--namespace|--context|--kubeconfig)$/;
const FLAG_WITH_VALUE = /^(-n.|--(namespace|context|kubeconfig)=)/;

/** Moves these flags behind the command's name, where the command parses them. A later flag still takes precedence. */
export function moveLeadingFlags(program: Command, args: readonly string[]): string[] {
  const rest = [...args];
  const names: string[] = [];
  const flags: string[] = [];
  let command = program;
  while (command.commands.length > 0 && rest.length > 0) {
    const word = rest[0]!;
    const subcommand = command.commands.find((other) => [other.name(), ...other.aliases()].includes(word));
    if (subcommand) {
      command = subcommand;
      names.push(rest.shift()!);
    } else if (FLAG.test(word) && rest.length > 1) flags.push(...rest.splice(0, 2));
    else if (FLAG_WITH_VALUE.test(word)) flags.push(rest.shift()!);
    else {
      // Commander reports an unknown command only if no unknown flag precedes it.
      if (!word.startsWith("-")) names.push(rest.shift()!);
      break;
    }
  }
  return [...names, ...flags, ...rest];
}
