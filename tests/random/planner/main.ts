/** Runs the exhaustive check of the planner with one process for each configuration, or replays one sequence. @module */
import { availableParallelism } from "node:os";
import { InvalidArgumentError, Option } from "commander";
import { createCommand, integerAtLeast } from "../../../scripts/command.ts";
import { CONFIGURATIONS } from "./configurations.ts";
import { Violation } from "./model.ts";
import { replay, search, type SearchResult } from "./search.ts";

/** All sequences of up to `length` actions, of which at most `disturbances` are not routine. */
interface Bound {
  length: number;
  disturbances: number;
}

interface Options {
  depth: Bound[];
  configuration: string[];
  jobs: number;
  examples: number;
  replay?: string;
  countsTo?: string;
  worker?: string;
}

const DEFAULT_DEPTH = "3,5:1";

function parseBounds(text: string): Bound[] {
  return text.split(",").map((part) => {
    const [, length, disturbances = length] = /^([1-9]\d?)(?::(\d+))?$/.exec(part) ?? [];
    if (!length) throw new InvalidArgumentError("Use LENGTH or LENGTH:DISTURBANCES, such as 4,6:2.");
    return { length: Number(length), disturbances: Number(disturbances) };
  });
}

function listLimits(bounds: readonly Bound[]): number[] {
  return Array.from(
    { length: Math.max(...bounds.map(({ length }) => length)) },
    (_, i) => Math.max(...bounds.filter(({ length }) => length > i).map(({ disturbances }) => disturbances)),
  );
}

/** Returns whether the configuration has passed. */
async function runSearch(name: string): Promise<boolean> {
  const flags = ["-A", "--quiet", "--v8-flags=--min-semi-space-size=32,--single-threaded-gc"];
  const { success, stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["run", ...flags, import.meta.filename!, ...Deno.args, "--worker", name],
    stderr: "inherit",
  }).output();
  if (!success) {
    console.log(`${name} FAILED: its process crashed`);
    return false;
  }
  const { states, transitions, findings }: SearchResult = JSON.parse(new TextDecoder().decode(stdout));
  console.log(`${name}: ${states} states, ${transitions} transitions`);
  for (const [kind, group] of Map.groupBy(findings, ({ kind }) => kind)) {
    console.log(`${name} FAILED ${kind}: ${group[0]!.message}`);
    for (const { sequence } of group.slice(0, options.examples)) {
      console.log(`  deno task test:planner --replay '${name}: ${sequence.join("; ")}'`);
    }
  }
  return findings.length === 0;
}

async function runReplay(script: string): Promise<boolean> {
  const [name = "", ...sequence] = script.split(/[:;]/).map((part) => part.trim()).filter(Boolean);
  if (!NAMES.includes(name)) throw new Error(`Unknown configuration "${name}": use one of ${NAMES.join(", ")}`);
  try {
    await replay(name, sequence, console.log);
    return true;
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    console.log(`FAILED ${error.kind}: ${error.message}`);
    return false;
  }
}

const NAMES = Object.keys(CONFIGURATIONS);
const options = createCommand(
  "test:planner",
  "Check every short sequence of actions on a ReleaseSet of three clusters.",
)
  .addOption(
    new Option("--depth <LIST>", "lengths of the sequences, each with an optional limit on disturbances after a colon")
      .argParser(parseBounds).default(parseBounds(DEFAULT_DEPTH), DEFAULT_DEPTH),
  )
  .addOption(new Option("--configuration <NAME...>", "sets to explore").choices(NAMES).default(NAMES, "all"))
  .option("--jobs <N>", "number of processes", integerAtLeast(1), availableParallelism())
  .option("--examples <N>", "number of sequences to print for each kind of violation", integerAtLeast(1), 1)
  .option("--replay <SCRIPT>", "sequence to run with a trace, such as 'soak: commit bad; wait'")
  .option("--counts-to <FILE>", "file that receives the counts of passed and failed configurations as JSON")
  .addOption(new Option("--worker <NAME>").hideHelp())
  .parse(Deno.args, { from: "user" }).opts<Options>();
if (options.worker) {
  console.log(JSON.stringify(await search({ configuration: options.worker, limits: listLimits(options.depth) })));
} else {
  const results = options.replay ? [await runReplay(options.replay)] : [];
  const pending = options.replay ? [] : [...options.configuration];
  await Promise.all(Array.from({ length: options.jobs }, async () => {
    while (pending.length > 0) results.push(await runSearch(pending.shift()!));
  }));
  const passed = results.filter(Boolean).length;
  const counts = { passed, failed: results.length - passed, skipped: 0 };
  if (options.countsTo) await Deno.writeTextFile(options.countsTo, JSON.stringify(counts));
  console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
  Deno.exit(counts.failed === 0 ? 0 : 1);
}
