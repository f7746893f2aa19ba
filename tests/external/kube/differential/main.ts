/**
 * `deno task test:differential`: sends random writes to kube-apiserver and Convoy and prints the shrunk failures.
 * @module
 */
import { Option } from "commander";
import { createCommand, integerAtLeast } from "../../../../scripts/command.ts";
import { startReferenceServer } from "./reference_server.ts";
import { readKnownBugs } from "./open_faults.ts";
import { runSequences, type Totals } from "./run.ts";
import { getSuite, HOSTILE, PLAIN, SUITES } from "./suites.ts";

interface Options {
  count: number;
  seed: number;
  kind?: string;
  lanes: number;
  failures: number;
  plain: boolean;
  known: boolean;
  suite: string;
}

function formatTotals(totals: Totals): string {
  return `${totals.sequences} sequences, ${totals.steps} steps (${totals.invalid} invalid), ${totals.failures.length} differences, next seed ${totals.nextSeed}`;
}

if (import.meta.main) {
  const cli = createCommand("test:differential", "Compare the responses of kube-apiserver and Convoy to random writes.")
    .option("--count <n>", "total number of sequences", integerAtLeast(1), 2000)
    .option("--seed <n>", "random seed of the first block of sequences", integerAtLeast(0), 1)
    .addOption(new Option("--suite <name>", "group of kinds to test").choices(SUITES).default("custom"))
    .option("--kind <names>", "comma-separated kinds to test (default: all kinds of the suite)")
    .option("--lanes <n>", "number of concurrent sequences", integerAtLeast(1), 8)
    .option("--failures <n>", "number of differences after which to stop", integerAtLeast(1), 10)
    .option("--plain", "send only well-formed requests", false)
    .option("--known", "tolerate the known bugs listed in open_faults.json", false)
    .addHelpText(
      "after",
      "\nCONVOY_JUDGE=https://127.0.0.1:PORT,TOKEN uses an existing kube-apiserver.\n" +
        "Exit codes: 0 no difference, 1 differences, 2 usage error.",
    )
    .parse(Deno.args, { from: "user" });
  const values = cli.opts<Options>();
  const suite = getSuite(values.suite);
  const names = suite.kinds.map((k) => k.def.kind);
  const selected = values.kind?.split(",") ?? names;
  const unknownKind = selected.find((name) => !names.includes(name));
  if (unknownKind !== undefined) {
    cli.error(`error: the suite has no kind "${unknownKind}"; choose from ${names.join(", ")}`);
  }
  const kinds = suite.kinds.filter((k) => selected.includes(k.def.kind));
  const server = await startReferenceServer(kinds, values.lanes);
  let printedFailures = 0;
  let lastProgressAt = Date.now();
  try {
    const totals = await runSequences({
      ...suite,
      kinds,
      knownBugs: values.known ? readKnownBugs() : [],
      steps: values.plain ? PLAIN : HOSTILE,
      reference: server.target,
      namespaces: server.namespaces,
      count: values.count,
      seed: values.seed,
      maxFailures: values.failures,
      repeat: (seed, kind) =>
        `deno task test:differential${
          values.plain ? " --plain" : ""
        } --suite ${values.suite} --kind ${kind} --seed ${seed} --count 1 --lanes 1`,
      progress(totals) {
        while (printedFailures < totals.failures.length) console.log(`\n${totals.failures[printedFailures++]}\n`);
        if (Date.now() - lastProgressAt < 5_000) return;
        lastProgressAt = Date.now();
        console.log(formatTotals(totals));
      },
    });
    console.log(formatTotals(totals));
    console.log(`known bugs (open_faults.json): ${JSON.stringify(totals.open)}`);
    console.log(`allowed differences (allowed.ts): ${JSON.stringify(totals.allowed)}`);
    Deno.exitCode = totals.failures.length === 0 ? 0 : 1;
  } finally {
    await server.close();
  }
}
