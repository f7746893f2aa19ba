/** Lets every command take the name of a ReleaseSet, or of an Argo CD or Flux object, where no Release has it. @module */
import type { Command } from "commander";
import { formatOrigin, RELEASE_SETS } from "../../shared/api/mod.ts";
import { readReleaseState, summarizeRelease } from "../../shared/api/state/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import { type ConnectOptions, SetNameError, withConnection } from "./connect.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { findKnownName, KnownNameError } from "./known_name.ts";
import { ExitCodeError } from "./output.ts";
import { getAcceptedKinds, UnknownKindError } from "./targets.ts";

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
  const index = findArgument(command, args, (text) => text === cause.setName);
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

/**
 * Like {@link replaceSetName}, for the name of an Argo CD or Flux object. Returns an error with the candidates if the command
 * needs one Release and several have the name.
 */
export async function replaceKnownName(
  program: Command,
  args: readonly string[],
  error: unknown,
  { clock, printError }: { clock: Clock; printError(text: string): void },
): Promise<string[] | KnownNameError | undefined> {
  const cause = error instanceof ExitCodeError ? error.cause : error;
  const command = program.commands.find((one) => one.name() === args[0]);
  if (!command) return undefined;
  const options = command.opts<ConnectOptions & { output?: string }>();
  const known = cause instanceof UnknownKindError
    ? await withConnection(options, clock, (api) => findKnownName(api, cause.argument)).catch(() => undefined)
    : cause;
  if (!(known instanceof KnownNameError)) return undefined;
  const index = findArgument(command, args, (text) => text === known.text || text.endsWith(`/${known.text}`));
  const names = known.matches.map(({ metadata }) => metadata.name);
  const showsAll = command.name() === "status" && !["json", "yaml"].includes(options.output ?? "");
  // The Releases of one object, such as an Application with two sources, are switched together.
  const objects = known.matches.map((one) => `${getOwner(one)?.release} ${formatOrigin(one.spec.convertedFrom!)}`);
  const count = command.name() === "switch" ? new Set(objects).size : names.length;
  if (index < 0 || (count > 1 && !showsAll)) return known;
  if (!showsAll) printError(`note: using the Release${names.length > 1 ? "s" : ""} ${names.join(", ")}`);
  const prefix = args[index]!.slice(0, -known.text.length);
  return args.toSpliced(index, 1, ...names.map((name) => prefix + name));
}

/** Returns the index of the first matching argument that is not the value of a flag, or -1. */
function findArgument(command: Command, args: readonly string[], matches: (text: string) => boolean): number {
  const takesValue = (flag: string): boolean =>
    command.options.some(({ short, long, required }) => required && [short, long].includes(flag));
  return args.findIndex((text, i) => i > 0 && !text.startsWith("-") && matches(text) && !takesValue(args[i - 1]!));
}
