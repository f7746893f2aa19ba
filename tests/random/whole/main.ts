/** Runs seeds of the whole-system test in several processes, or replays one script. @module */
import { availableParallelism } from "node:os";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { InvalidArgumentError, Option } from "commander";
import { createCommand, integerAtLeast } from "../../../scripts/command.ts";
import { V8_FLAGS } from "../../../scripts/test_process.ts";
import { Random } from "../history/random.ts";
import { INJECTED_BUGS } from "./injected_bugs.ts";
import { listMissedPairs, listPairs, planRuns } from "./pairs.ts";
import { runFeatures, type RunOptions, type RunResult, runScript, runSeed } from "./run.ts";
import { formatScript, parseScript } from "./script.ts";
import { shrink } from "./shrink.ts";

interface Options {
  seeds: number[];
  pairs: number;
  jobs: number;
  replay?: string;
  trace?: boolean;
  shrink: boolean;
  ignore?: string;
  inject?: string;
  seconds?: number;
  countsTo?: string;
  /** The seeds that this process runs for its parent. */
  worker?: number[];
}

interface Report extends RunResult {
  seed: number;
}

/** A process runs at most this many seeds, which bounds its memory. */
const BATCH = 50;

function parseSeeds(text: string): number[] {
  return text.split(",").flatMap((range) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? [];
    if (!first || Number(last) < Number(first)) {
      throw new InvalidArgumentError("Use numbers and ranges, such as 7,20-29.");
    }
    return Array.from({ length: Number(last) - Number(first) + 1 }, (_, index) => Number(first) + index);
  });
}

function printResult(title: string, { script, failure }: RunResult): void {
  if (!failure) return;
  console.log(`${title} FAILED ${failure.rule}: ${failure.message}`);
  console.log(`  deno task test:whole --trace --replay '${formatScript(script)}'`);
}

async function runWorker(options: Options, runOptions: RunOptions): Promise<void> {
  const end = performance.now() + (options.seconds ?? Infinity) * 1000;
  const planned = planRuns(new Random(options.seeds[0]!), options.pairs);
  for (const seed of options.worker!) {
    if (performance.now() > end) return;
    const features = planned[options.seeds.indexOf(seed)];
    const result = await (features ? runFeatures(seed, features, runOptions) : runSeed(seed, runOptions));
    console.log(
      JSON.stringify({ seed, ...result.failure && options.shrink ? await shrink(result, runOptions) : result }),
    );
  }
}

async function runSeeds({ seeds, jobs, seconds = Infinity }: Options): Promise<Report[]> {
  const end = performance.now() + seconds * 1000;
  const size = Math.min(BATCH, Math.ceil(seeds.length / jobs));
  const pending = [...seeds];
  const reports: Report[] = [];
  await Promise.all(Array.from({ length: jobs }, async () => {
    while (pending.length > 0 && performance.now() < end) {
      const batch = pending.splice(0, size);
      const limit = seconds === Infinity ? [] : ["--seconds", String(Math.ceil((end - performance.now()) / 1000))];
      const child = new Deno.Command(Deno.execPath(), {
        args: [
          "run",
          V8_FLAGS,
          "-A",
          "--quiet",
          import.meta.filename!,
          ...Deno.args,
          "--worker",
          batch.join(),
          ...limit,
        ],
        stdout: "piped",
      }).spawn();
      for await (const line of createInterface(Readable.from(child.stdout))) {
        const report: Report = JSON.parse(line);
        batch.shift();
        reports.push(report);
        printResult(`seed ${report.seed}`, report);
        if (reports.length % BATCH === 0) console.log(`${reports.length} of ${seeds.length} seeds done`);
      }
      if ((await child.status).success) continue;
      const seed = batch.shift()!;
      console.log(`seed ${seed} FAILED: its process crashed`);
      reports.push({
        seed,
        script: [],
        reporters: [],
        counts: {},
        failure: { rule: "crash", message: "the process crashed" },
      });
      pending.unshift(...batch);
    }
  }));
  return reports;
}

const options = createCommand(
  "test:whole",
  "Run random sequences of user actions and faults, and check them against the clusters.",
)
  .addOption(
    new Option("--seeds <LIST>", "seeds, as numbers and ranges").argParser(parseSeeds).default(
      parseSeeds("1-500"),
      "1-500",
    ),
  )
  .option("--pairs <N>", "number of the first seeds whose features are chosen to cover all pairs", integerAtLeast(0), 0)
  .option("--jobs <N>", "number of processes", integerAtLeast(1), availableParallelism())
  .option("--seconds <N>", "time after which no further seed is started (default: no limit)", integerAtLeast(1))
  .option("--replay <SCRIPT>", "script to run instead of seeds, with semicolons between its lines")
  .option("--trace", "print each step, command, status and change on a cluster; needs --replay")
  .option("--no-shrink", "print a failing script without reducing it")
  .option("--ignore <PATTERN>", "regular expression for the rules whose violations are ignored")
  .addOption(new Option("--inject <NAME>", "deliberate bug to enable").choices(Object.keys(INJECTED_BUGS)))
  .option("--counts-to <FILE>", "file that receives the counts of passed and failed seeds as JSON")
  .addOption(new Option("--worker <LIST>").argParser(parseSeeds).hideHelp())
  .parse(Deno.args, { from: "user" }).opts<Options>();
const runOptions = {
  ignore: options.ignore ? new RegExp(options.ignore) : undefined,
  tamper: options.inject ? INJECTED_BUGS[options.inject]!.tamper : undefined,
};
if (options.worker) {
  await runWorker(options, runOptions);
  Deno.exit(0);
}
const results: RunResult[] = options.replay
  ? [await runScript(parseScript(options.replay), { ...runOptions, trace: options.trace ? console.log : undefined })]
  : await runSeeds(options);
if (options.replay) printResult("The script", results[0]!);
for (const name of [...new Set(results.flatMap(({ counts }) => Object.keys(counts)))].sort()) {
  console.log(`${name}: ${results.reduce((sum, { counts }) => sum + (counts[name] ?? 0), 0)}`);
}
if (!options.replay) {
  const missed = listMissedPairs(results.map(({ script }) => script));
  const names = missed.length > 0 ? `: ${missed.join(", ")}` : "";
  console.log(`missed ${missed.length} of ${listPairs().length} pairs of features${names}`);
}
const failed = results.filter(({ failure }) => failure).length;
const counts = { passed: results.length - failed, failed, skipped: 0 };
if (options.countsTo) await Deno.writeTextFile(options.countsTo, JSON.stringify(counts));
console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
Deno.exit(failed === 0 && counts.passed > 0 ? 0 : 1);
