/** `deno task bench:rollout`: measures rollouts of many Releases. @module */
import { Option } from "commander";
import { benchRollout, PARTS, type RolloutOptions } from "./run.ts";
import { reportRows } from "../rows.ts";
import { createCommand, integerAtLeast } from "../../command.ts";

const names = Object.keys(PARTS);
const lightParts = names.filter((name) => !PARTS[name]!.isHeavy);
const values = createCommand("bench:rollout", "Roll out many Releases and report time, memory, requests and writes.")
  .addOption(new Option("--only <PART...>", "benchmark parts to run").choices(names).default(lightParts))
  .option(
    "--releases <N>",
    `number of Releases in each part, or of files in the part fetch; default: ${
      names.map((name) => `${name} ${PARTS[name]!.releases}`).join(", ")
    }`,
    integerAtLeast(1),
  )
  .option("--clusters <N>", "number of clusters in the parts simulated and dead", integerAtLeast(1), 100)
  .option("--control-planes <N>", "number of control planes in the part real-fleet", integerAtLeast(1), 3)
  .addOption(
    new Option("--target <KIND>", "target cluster of the parts that have one").choices(["real", "simulated"])
      .default("real"),
  )
  .option(
    "--rounds <N>",
    "number of commits or plans that change one application, and of comparisons",
    integerAtLeast(1),
    3,
  )
  .option("--baseline <COMMIT>", "commit of Convoy that the parts flux, charts and small-commits also measure")
  .option("--idle <SECONDS>", "pause before each isolated commit of the part small-commits", integerAtLeast(0), 300)
  .option("--scale <N>", "relative size of the larger installation of the part small-commits", integerAtLeast(1), 10)
  .option("--steady <SECONDS>", "duration of the steady state measurement; 0 skips it", integerAtLeast(0), 60)
  .option(
    "--profile <FILE>",
    "output file for a CPU profile of Convoy, in Chrome DevTools format; commits and helm write one per workload",
  )
  .option("--check", "exit with code 1 if a goal is missed", false)
  .addOption(new Option("-o, --output <FORMAT>", "output format").choices(["table", "json"]).default("table"))
  .parse(Deno.args, { from: "user" })
  .opts<Omit<RolloutOptions, "parts" | "progress"> & { only: string[]; check: boolean; output: string }>();
const rows = await benchRollout({ ...values, parts: values.only, progress: (line) => console.error(line) });
reportRows(rows, values);
