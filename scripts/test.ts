/**
 * Runs one test suite. Prints the output of `deno test` and the time of each file, then `N passed, N failed, N skipped`.
 * Other arguments name test files or folders, or are flags of `deno test`. Types are checked by `deno task ok`, not here.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { relative, resolve } from "node:path";
import { Option } from "commander";
import { createCommand, integerAtLeast } from "./command.ts";
import { findFiles, ROOT } from "./repository.ts";
import { type Counts, type GroupResult, isolateEnvironment, runGroup, wantsReport } from "./test_process.ts";
import { listRotatedOut } from "./test_rotation.ts";
import { type Environment, findServiceSuite, groupTestFiles, isSimulated, selectPart, SUITES } from "./test_suites.ts";
import { recordTimes } from "./test_times.ts";

interface Options {
  suite: string;
  part: number;
  parts: number;
  countsTo?: string;
  record?: boolean;
  turn?: number;
  simulated?: boolean;
}

/** The exports of the module `setup` in the folder of a suite. */
interface Setup {
  /** Installs the programs that these files of the suite need. */
  prepare?(files: readonly string[]): Promise<void>;
  /** Starts what the files of one worker share. They run one after the other, with these variables. */
  startWorker?(): Promise<{ env: Environment } & AsyncDisposable>;
}

/** Concurrent processes: two per core, because some tests wait for sockets and programs. */
const JOBS = Number(Deno.env.get("DENO_JOBS")) || Math.min(2 * availableParallelism(), 6);

/** The flags of `deno test` whose value can be the next argument. */
const VALUE_FLAGS = [
  "-c -L --cert --conditions --config --coverage-threshold --ext --filter --import-map --inspect-publish-uid --junit-path",
  "--location --lock --log-level --min-dep-age --node-modules-linker --preload --related --repeats --reporter --require",
  "--retry --seed --shard",
].join(" ").split(" ");
const TEST_FILES = findFiles(/_test\.tsx?$/);

/** Returns the file, or the test files in the folder. */
function listTestFiles(argument: string): string[] {
  const path = relative(ROOT, resolve(ROOT, argument));
  return /\.tsx?$/.test(path) ? [path] : TEST_FILES.filter((file) => file.startsWith(path && `${path}/`));
}

/** Runs a suite, or only the named files and folders, and returns the counts. */
async function runTests(named: readonly string[], flags: readonly string[], options: Options): Promise<Counts> {
  const candidates = named.length > 0
    ? [...new Set(named.flatMap(listTestFiles))]
    : TEST_FILES.filter(SUITES[options.suite]!.includes).filter((file) =>
      options.simulated === undefined || options.simulated === isSimulated(file)
    );
  const rotatedOut = options.turn === undefined ? [] : listRotatedOut(options.turn);
  const files = selectPart(candidates, options.part, options.parts).filter((file) => !rotatedOut.includes(file));
  const omitted = candidates.filter((file) => !files.includes(file));
  if (omitted.length > 0) console.log(`omitting ${omitted.length} files of other parts or turns: ${omitted.join(" ")}`);
  // A file that needs a service runs with the setup of its own suite, whichever task has named it.
  const findSuite = (file: string): string => findServiceSuite(file) ?? options.suite;
  const results: GroupResult[] = [];
  for (const [name, members] of Map.groupBy(files, findSuite)) results.push(...await runSuite(name, members, flags));
  if (options.record) recordTimes(Object.assign({}, ...results.map(({ times }) => times)));
  const sum = (key: keyof Counts): number => results.reduce((total, result) => total + result[key], 0);
  return { passed: sum("passed"), failed: sum("failed"), skipped: sum("skipped") };
}

/** Runs groups of files concurrently, and repeats the errors at the end. */
async function runSuite(name: string, files: string[], flags: readonly string[]): Promise<GroupResult[]> {
  const suite = SUITES[name]!;
  const setupModule = new URL(`../tests/external/${name}/setup.ts`, import.meta.url);
  const setup: Setup = existsSync(setupModule) ? await import(setupModule.href) : {};
  await setup.prepare?.(files);
  const isolated = isolateEnvironment(Deno.env.toObject(), suite.jobs !== undefined);
  // Each group would overwrite a report file.
  const groups = wantsReport(flags)
    ? (suite.listEnvironments?.(files[0]!) ?? [{}]).map((environment) => ({ files, environment }))
    : groupTestFiles(suite, files, suite.jobs ?? JOBS);
  const jobs = Math.min(suite.jobs ?? JOBS, JOBS, groups.length);
  const results: GroupResult[] = [];
  const isStreamed = jobs === 1;
  console.log(`running ${files.length} test files in ${jobs} processes`);
  const workers = Array.from({ length: jobs }, async () => {
    await using worker = await setup.startWorker?.();
    for (let group = groups.shift(); group; group = groups.shift()) {
      const environment = { ...isolated, ...worker?.env, ...group.environment };
      const result = await runGroup({ ...group, environment }, flags, (line) => {
        // A test that hangs must be named although its group never ends.
        if (isStreamed || line.includes("has been running for over")) console.log(line);
      });
      results.push(result);
      if (!isStreamed && result.passed + result.failed + result.skipped > 0) console.log(result.output);
    }
  });
  // If one worker cannot start, the others still stop what they have started.
  await Promise.allSettled(workers);
  for (const { failed, output } of results.slice(0, -1)) {
    if (failed > 0) console.log(/^ ERRORS [^]*^FAILED .*/m.exec(output)?.[0] ?? output);
  }
  await Promise.all(workers);
  return results;
}

if (import.meta.main) {
  const program = createCommand(
    "test",
    "Run one test suite. Other arguments, such as file names or --filter TEXT, are passed to `deno test`.",
  )
    .addOption(new Option("--suite <NAME>", "suite to run").choices(Object.keys(SUITES)).default("unit"))
    .option("--parts <N>", "number of parts into which the files are divided; only one part runs", integerAtLeast(1), 1)
    .option("--part <P>", "index of the part to run, modulo --parts", integerAtLeast(0), 0)
    .option("--counts-to <FILE>", "file that receives the counts of passed, failed and skipped tests as JSON")
    .option(
      "--turn <N>",
      "turn of CI, which selects the rotating files that run (default: all run)",
      integerAtLeast(0),
    )
    .option("--simulated", "run only the files that use neither real time nor other programs")
    .option("--no-simulated", "omit those files")
    .option("--record", "write the time of each file to tests/times.json")
    .argument("[ARGUMENTS...]")
    .allowUnknownOption()
    .parse(Deno.args, { from: "user" });
  const options = program.opts<Options>();
  const isPath = (text: string, i: number): boolean =>
    !text.startsWith("-") && !VALUE_FLAGS.includes(program.args[i - 1] ?? "");
  const named = program.args.filter(isPath);
  const missing = named.filter((path) => !existsSync(resolve(ROOT, path))).map((path) => `"${path}"`);
  if (missing.length > 0) {
    program.error(`error: Cannot find ${missing.join(", ")}: name test files or folders, relative to ${ROOT}`);
  }
  const counts = await runTests(named, program.args.filter((text, i) => !isPath(text, i)), options);
  if (options.countsTo) await Deno.writeTextFile(options.countsTo, JSON.stringify(counts));
  console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
  Deno.exit(counts.failed === 0 && counts.passed > 0 ? 0 : 1);
}
