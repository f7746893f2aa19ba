/** Computes shell completions from the command tree and from the objects on the server. @module */
import type { Command, Option } from "commander";
import { kindDefinitions } from "../apiserver/convoy/mod.ts";
import { CLUSTERS, NAMESPACES, RELEASE_SETS, type ReleaseSet } from "../shared/api/mod.ts";
import { FINAL_STEP_NAME } from "../shared/api/state/mod.ts";
import { listHomes } from "../shared/base/paths/mod.ts";
import type { Clock } from "../shared/base/runtime/mod.ts";
import {
  collectionPath,
  type KubeList,
  type KubeObject,
  METADATA_ONLY,
  type Resource,
} from "../shared/kube/client/mod.ts";
import { type ConnectOptions, findKubeconfigFiles, withConnection } from "./common/connect.ts";
import { loadKubeconfig } from "./common/kubeconfig.ts";
import { findKind, getAcceptedKinds } from "./common/targets.ts";
import { startTimeout } from "./common/timeout.ts";

export interface Completions {
  candidates: { value: string; description?: string }[];
  /** Whether the shell may complete file names instead. */
  files?: boolean;
}

const TIMEOUT_MS = 3_000;
/** Matches the placeholder of a flag or argument that takes a path. */
const PATH = /file|dir|folder/i;

/** Completes the last of `words`, which are the arguments up to the cursor. A server error yields no candidates. */
export async function complete(program: Command, words: readonly string[], clock: Clock): Promise<Completions> {
  const line = parseLine(program, words.slice(0, -1));
  const { command } = line;
  let current = words.at(-1) ?? "";
  let option = line.pending;
  const [, flag, value] = /^(--[^=]+)=(.*)/.exec(current) ?? [];
  if (!option && flag) [option, current] = [findOption(command, flag), value!];
  const help = command.createHelp();
  let found: Completions;
  if (option) found = await completeValue(option, line, clock).catch(() => toCompletions([]));
  else if (current.startsWith("-")) {
    const options = help.visibleOptions(command);
    found = { candidates: options.map((o) => ({ value: o.long ?? o.short!, description: o.description })) };
  } else if (command.commands.length > 0) {
    const commands = help.visibleCommands(command);
    found = { candidates: commands.map((c) => ({ value: c.name(), description: help.subcommandDescription(c) })) };
  } else {
    const args = command.registeredArguments;
    const argument = args[line.args.length] ?? args.find((a) => a.variadic);
    const names = argument && (argument.argChoices ?? await completeArgument(line, current, clock).catch(() => []));
    const unused = (names ?? []).filter((name) => !line.args.includes(name));
    found = { ...toCompletions(unused), files: PATH.test(argument?.name() ?? "") };
  }
  // Shells expand or insert candidates without quoting, and a context or an object can have any name.
  const candidates = found.candidates.filter(({ value }) => value.startsWith(current) && /^[\w@.:/+-]+$/.test(value));
  return { ...found, candidates };
}

interface Line {
  command: Command;
  args: string[];
  values: ConnectOptions & Record<string, string>;
  /** The flag whose value comes next. */
  pending?: Option | undefined;
}

function parseLine(program: Command, words: readonly string[]): Line {
  const line: Line = { command: program, args: [], values: {} };
  for (const word of words) {
    if (line.pending) {
      line.values[line.pending.attributeName()] = word;
      line.pending = undefined;
    } else if (word.startsWith("-")) {
      const [, flag = word, value] = /^(--[^=]+)=(.*)/.exec(word) ?? /^(-\w)(.+)/.exec(word) ?? [];
      const option = findOption(line.command, flag);
      if (option?.required && value !== undefined) line.values[option.attributeName()] = value;
      else if (option?.required) line.pending = option;
    } else if (word !== "help" || line.command !== program) {
      const subcommand = line.command.commands.find((command) => command.name() === word);
      if (subcommand) line.command = subcommand;
      else line.args.push(word);
    }
  }
  // Only some shells expand the tilde before they request completions.
  if (line.values.kubeconfig) {
    line.values.kubeconfig = line.values.kubeconfig.replace(/^~/, listHomes()[0] ?? "~");
  }
  return line;
}

function findOption(command: Command, flag: string): Option | undefined {
  return command.options.find(({ long, short }) => flag === long || flag === short);
}

async function completeValue(option: Option, { args, values }: Line, clock: Clock): Promise<Completions> {
  if (option.long === "--step" || option.long === "--waive") {
    return toCompletions(await listStepValues(option, args.at(-1), values, clock));
  }
  if (option.long === "--namespace" || option.long === "--source-namespace") {
    return toCompletions(await listNames(NAMESPACES, values, clock));
  }
  if (option.long === "--cluster") return toCompletions(await listNames(CLUSTERS, values, clock));
  if (option.long === "--context") {
    return toCompletions((await loadKubeconfig(await findKubeconfigFiles(values.kubeconfig))).contexts);
  }
  const choices = option.argChoices ?? option.description.match(/\w+(\|\w+)+/)?.[0].split("|") ?? [];
  return { ...toCompletions(choices), files: PATH.test(option.flags) };
}

async function completeArgument({ command, args, values }: Line, current: string, clock: Clock): Promise<string[]> {
  const isGet = command.name() === "get";
  const kinds = isGet ? kindDefinitions().map(({ plural }) => findKind(plural)!) : getAcceptedKinds(command);
  const accept = (text: string) => kinds.find(({ kind }) => kind === findKind(text)?.kind);
  if (current.includes("/")) {
    const prefix = current.split("/")[0]!;
    const resource = accept(prefix);
    return resource ? (await listNames(resource, values, clock)).map((name) => `${prefix}/${name}`) : [];
  }
  if (isGet && args.length === 0) return kinds.map(({ plural }) => plural);
  const resource = accept(args[0] ?? "") ?? (isGet ? undefined : kinds[0]);
  return resource ? await listNames(resource, values, clock) : [];
}

/** Lists the steps, or for `--waive` the checks, of the ReleaseSet that an argument names. */
async function listStepValues(
  { long }: Option,
  argument: string | undefined,
  options: ConnectOptions,
  clock: Clock,
): Promise<string[]> {
  const name = argument?.split("/").at(-1);
  if (!name) return [];
  using timeout = startTimeout(clock, TIMEOUT_MS);
  const { spec: { strategy: { steps = [] } } } = await withConnection(
    options,
    clock,
    ({ client, namespace }) => client.get<ReleaseSet>(RELEASE_SETS, { namespace, name }, { signal: timeout.signal }),
  );
  const values = long === "--waive"
    ? steps.flatMap(({ checks = [] }) => checks.map((check) => check.name))
    : [...steps.map((step, i) => step.name ?? `${i + 1}`), FINAL_STEP_NAME];
  return [...new Set(values)];
}

function listNames(resource: Resource, options: ConnectOptions, clock: Clock): Promise<string[]> {
  return withConnection(options, clock, async ({ client, namespace }) => {
    using timeout = startTimeout(clock, TIMEOUT_MS);
    const { items } = await client.raw<KubeList<KubeObject>>({
      method: "GET",
      path: collectionPath(resource, resource.namespaced ? namespace : undefined),
      accept: METADATA_ONLY,
      signal: timeout.signal,
    });
    return items.map(({ metadata }) => metadata.name);
  });
}

function toCompletions(values: readonly string[]): Completions {
  return { candidates: values.map((value) => ({ value })) };
}
