/** Lets every command take the name of a ReleaseSet where no Release has it. @module */
import type { Command } from "commander";
import { RELEASE_SETS } from "../../shared/api/mod.ts";
import { readReleaseState, summarizeRelease } from "../../shared/api/state/mod.ts";
import { SetNameError } from "./connect.ts";
import { ExitCodeError } from "./output.ts";
import { getAcceptedKinds } from "./targets.ts";

/** A set would recreate its only Release after these, or they are too drastic for a guess. */
const NEEDS_EXACT_NAME = ["delete", "retire", "switch"];

/**
 * Returns the command line with the set or with its evident Release, if the error is about a bare name. A command checks all
 * its names before it changes anything, so it can start again.
 */
export function replaceSetName(
  program: Command,
  args: readonly string[],
  error: unknown,
  report: (text: string) => void,
): string[] | undefined {
  const cause = error instanceof ExitCodeError ? error.cause : error;
  const command = program.commands.find((one) => one.name() === args[0]);
  if (!(cause instanceof SetNameError) || !command) return undefined;
  const takesValue = (flag: string): boolean =>
    command.options.some(({ short, long, required }) => required && [short, long].includes(flag));
  const index = args.findIndex((text, i) => i > 0 && text === cause.setName && !takesValue(args[i - 1]!));
  if (index < 0) return undefined;
  if (getAcceptedKinds(command).includes(RELEASE_SETS)) return args.with(index, `releaseset/${cause.setName}`);
  const { members } = cause;
  const failing = command.name() === "logs"
    ? members.find((one) => summarizeRelease(readReleaseState(one)).overall === "Failing")
    : undefined;
  const member = members.length === 1 && !NEEDS_EXACT_NAME.includes(command.name()) ? members[0] : failing;
  if (member) report(`note: using the ${failing ? "failing" : "only"} Release ${member.metadata.name}`);
  return member && args.with(index, member.metadata.name);
}
