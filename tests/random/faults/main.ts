/**
 * Implements `deno task test:faults`. It runs randomized fault injection, verifies that deliberately injected server
 * bugs are detected, and then crashes a rollout at each of its writes. Each run and each injected bug counts as one
 * test.
 * @module
 */
import { Option } from "commander";
import { createCommand, integerAtLeast } from "../../../scripts/command.ts";
import { runCrashSuite } from "../crash/mod.ts";
import type { Operation } from "../history/mod.ts";
import { FAULTS } from "./faulty_server.ts";
import { run } from "./run.ts";

const STORES: Record<string, ("sqlite" | "etcd")[]> = { sqlite: ["sqlite"], etcd: ["etcd"], both: ["etcd", "sqlite"] };
const program = createCommand(
  "test:faults",
  "Inject process kills, pauses, full disks and network faults while clients write and watch, then check the recorded history for consistency.",
)
  .option("--runs <N>", "number of runs, which use consecutive seeds", integerAtLeast(0), 100)
  .option("--seed <S>", "random seed of the first run", integerAtLeast(0), 1)
  .addOption(
    new Option("--storage <NAME>", "storage backend; both alternates between them").choices(Object.keys(STORES))
      .default("both"),
  )
  .option(
    "--crashes <N>",
    "number of crash scenarios (default: all, or 16 per run if --runs is set)",
    integerAtLeast(0),
  )
  .option("--crash-part <P>", "index of the subset of scenarios that --crashes selects", integerAtLeast(0), 0)
  .option("--no-plants", "skip the self-test that deliberately injected bugs are detected")
  .option("--dump <FILE>", "file that receives the history of the latest run")
  .option("--counts-to <FILE>", "file that receives the pass and fail counts as JSON")
  .parse(Deno.args, { from: "user" });
const values = program.opts<
  {
    runs: number;
    seed: number;
    storage: string;
    crashes?: number;
    crashPart: number;
    plants: boolean;
    dump?: string;
    countsTo?: string;
  }
>();
const stores = STORES[values.storage]!;
const { runs, seed: firstSeed } = values;
let passed = 0;
let failed = 0;
let operations = 0;
let events = 0;
for (let seed = firstSeed; seed < firstSeed + runs; seed++) {
  const started = performance.now();
  const storage = stores[seed % stores.length]!;
  try {
    const result = await run({ seed, storage });
    operations += result.operations;
    events += result.events;
    const ok = result.violations.length === 0;
    if (ok) passed++;
    else failed++;
    console.log(
      `run ${seed} on ${result.servers > 1 ? `${result.servers} servers with ` : ""}${storage}${
        result.members > 1 ? ` of ${result.members} members` : ""
      } ${
        ok ? "ok" : "FAILED"
      }: ${result.operations} operations (${result.unknown} unknown), ${result.events} events, ` +
        `${result.resumed} resumes, ${result.expired} expired watches; ${
          result.faults.map((f) => f.kind).join(", ")
        }; ` +
        `disk ${result.disk}; ${((performance.now() - started) / 1000).toFixed(1)} s`,
    );
    if (values.dump) {
      await Deno.writeTextFile(
        values.dump,
        result.history.operations.map(formatOperation).join("\n") +
          result.history.watches.map((w) => w.entries.map((e) => JSON.stringify({ w: w.client, ...e })).join("\n"))
            .join(
              "\n",
            ),
      );
    }
    for (const v of result.violations.slice(0, 10)) console.log(`  ${v}`);
  } catch (error) {
    failed++;
    console.log(`run ${seed} on ${storage} FAILED: ${error instanceof Error ? error.stack : error}`);
  }
}
for (const [n, plant] of values.plants && runs > 0 ? Object.keys(FAULTS).entries() : []) {
  const storage = stores[n % stores.length]!;
  // Only a reported violation counts as detection. A run that fails for another reason does not.
  let failure = "";
  const found = await run({ seed: firstSeed, plant, storage }).then((result) => result.violations, (error) => {
    failure = String(error);
    return [];
  });
  if (found.length > 0) passed++;
  else failed++;
  console.log(
    `injected bug on ${storage}: ${plant}: ${
      found.length > 0 ? `found (${found[0]!.split("\n")[0]!.slice(0, 160)})` : `NOT FOUND ${failure}`
    }`,
  );
}
console.log(`${operations} operations, ${events} events`);
const { crashPart, plants } = values;
const crashes = values.crashes ?? (program.getOptionValueSource("runs") === "default" ? undefined : 16 * runs);
if (crashes !== 0) {
  const result = await runCrashSuite({
    ...(crashes === undefined ? {} : { runs: crashes }),
    part: crashPart,
    injectBugs: plants,
    print: console.log,
  });
  passed += result.passed;
  failed += result.failed;
}
if (values.countsTo) await Deno.writeTextFile(values.countsTo, JSON.stringify({ passed, failed, skipped: 0 }));
console.log(`${passed} passed, ${failed} failed, 0 skipped`);
Deno.exit(failed === 0 && passed > 0 ? 0 : 1);

/** Formats an operation as a line of the `--dump` file. The time is a string because it can be Infinity. */
function formatOperation({ response, outcome, returned, ...fields }: Operation): string {
  return JSON.stringify({
    ...fields,
    returned: String(returned),
    outcome: outcome === "rejected" ? "refused" : outcome,
    answer: response,
  });
}
