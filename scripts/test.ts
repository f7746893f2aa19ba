/**
 * Runs one test suite. Prints the output of `deno test`, then the line `N passed, N failed, N skipped`.
 * Other arguments are passed to `deno test` (`--filter TEXT`, file names). Types are checked by `deno task ok`, not here.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Option } from "commander";
import { createCommand, integerAtLeast } from "./command.ts";
import { findFiles, ROOT } from "./repository.ts";
import { groupTestFiles, selectPart, type Suite, SUITES } from "./test_suites.ts";

export interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

interface Options {
  suite: string;
  part: number;
  parts: number;
  countsTo?: string;
}

/** Concurrent processes: two per core, because system tests spend much of their time waiting. */
const JOBS = Number(Deno.env.get("DENO_JOBS")) || Math.min(2 * availableParallelism(), 6);

/** Optimizes only the hottest functions of the render engines. A test process ends before optimizing more pays off. */
const V8_FLAGS = "--v8-flags=--wasm-tiering-budget=500000000";

/** Reads the counts from the last summary line of `deno test`; undefined when there is none. */
export function parseSummary(text: string): Counts | undefined {
  // deno-lint-ignore no-control-regex
  const plain = text.replace(/\x1b\[[0-9;]*m/g, "");
  const lines = [...plain.matchAll(/^(?:ok|FAILED) \| (\d+) passed(?: \(\d+ steps?\))? \| (\d+) failed(.*)$/gm)];
  const last = lines.at(-1);
  if (!last) return undefined;
  const ignored = /(\d+) ignored/.exec(last[3] ?? "");
  return { passed: Number(last[1]), failed: Number(last[2]), skipped: ignored ? Number(ignored[1]) : 0 };
}

/** Runs a suite, or only the files and directories named in `extra`, and returns the counts. */
async function runSuite(suite: Suite, extra: readonly string[], { part, parts }: Options): Promise<Counts> {
  const all = findFiles(/_test\.tsx?$/);
  const select = (path: string) => /\.tsx?$/.test(path) ? [path] : all.filter((f) => f.startsWith(join(path, "/")));
  const isPath = (text: string) => text.endsWith(".ts") || existsSync(join(ROOT, text));
  const named = extra.filter((a, i) => !a.startsWith("-") && extra[i - 1] !== "--filter" && isPath(a));
  const flags = extra.filter((a) => !named.includes(a));
  const candidates = named.length > 0 ? named.flatMap(select) : all.filter(suite.includes);
  const files = selectPart(candidates, part, parts);
  const omitted = candidates.filter((file) => !files.includes(file));
  if (omitted.length > 0) console.log(`omitting ${omitted.length} files of other parts: ${omitted.join(" ")}`);
  // A report file would be overwritten by each group.
  const grouped = (suite.parallel || suite.jobs) && named.length === 0 &&
    !flags.some((flag) => flag.startsWith("--junit-path"));
  const total: Counts = { passed: 0, failed: 0, skipped: 0 };
  if (files.length === 0) return total;
  for (const environment of suite.environments ?? [{}]) {
    for (const [name, value] of Object.entries(environment)) console.log(`${name}=${value}`);
    const results = grouped
      ? await runGroups(suite, files, flags, environment)
      : [await runDenoTest([...(suite.parallel ? ["--parallel"] : []), ...flags, ...files], environment, print)];
    for (const counts of results) {
      for (const key of ["passed", "failed", "skipped"] as const) total[key] += counts[key];
    }
  }
  return total;
}

/**
 * Runs groups of files concurrently and prints the output of the failed groups last. Each group gets a process of its
 * own: tests start `git` often, and the cost of a fork grows with the size of the process.
 */
async function runGroups(
  suite: Suite,
  files: readonly string[],
  flags: readonly string[],
  environment: Record<string, string>,
): Promise<Counts[]> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-tests-" });
  const jobs = suite.parallel ? JOBS : suite.jobs ?? 1;
  const pending = groupTestFiles(files, suite.parallel ? 4 * jobs : files.length).entries();
  const results: Counts[] = [];
  let failures = "";
  console.log(`running ${files.length} test files in ${jobs} processes`);
  await Promise.all(Array.from({ length: jobs }, async () => {
    for (const [index, group] of pending) {
      const module = join(dir, `group_${index + 1}.js`);
      await Deno.writeTextFile(module, group.map((file) => `import "${pathToFileURL(join(ROOT, file))}";\n`).join(""));
      let output = "";
      const counts = await runDenoTest([...flags, module], environment, (text) => {
        output += text;
        // A test that hangs must be named although its group never ends.
        if (text.includes("has been running for over")) print(text);
      });
      results.push(counts);
      if (counts.failed > 0) failures += output;
      else if (counts.passed > 0) print(output);
    }
  })).finally(() => Deno.remove(dir, { recursive: true }));
  print(failures);
  return results;
}

function print(text: string): void {
  const bytes = new TextEncoder().encode(text);
  for (let at = 0; at < bytes.length;) at += Deno.stdout.writeSync(bytes.subarray(at));
}

/** Runs `deno test`. A run that ends without a summary counts as one failure. */
async function runDenoTest(
  args: readonly string[],
  environment: Record<string, string>,
  onOutput: (text: string) => void,
): Promise<Counts> {
  const child = new Deno.Command(Deno.execPath(), {
    args: [
      "test",
      "-A",
      "--quiet",
      "--no-check",
      V8_FLAGS,
      "--config=deno.json",
      "--preload=./tests/support/base/seed.ts",
      ...args,
    ],
    cwd: ROOT,
    env: { DENO_JOBS: String(JOBS), NO_COLOR: "1", ...environment },
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  let text = "";
  await Promise.all([child.stdout, child.stderr].map(async (stream) => {
    for await (const chunk of stream.pipeThrough(new TextDecoderStream())) {
      onOutput(chunk);
      text = (text + chunk).slice(-65536);
    }
  }));
  const { success } = await child.status;
  const counts = parseSummary(text) ?? { passed: 0, failed: 1, skipped: 0 };
  if (!success && counts.failed === 0) counts.failed = 1;
  return counts;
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
    .argument("[ARGUMENTS...]")
    .allowUnknownOption()
    .parse(Deno.args, { from: "user" });
  const options = program.opts<Options>();
  const counts = await runSuite(SUITES[options.suite]!, program.args, options);
  if (options.countsTo) await Deno.writeTextFile(options.countsTo, JSON.stringify(counts));
  console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
  Deno.exit(counts.failed === 0 && counts.passed > 0 ? 0 : 1);
}
