/** `deno task bench:rollout`: measures rollouts of many Releases. @module */
import { Option } from "commander";
import { benchRollout, DEFAULT_PARTS, type Part, PARTS } from "./bench/rollout/run.ts";
import { reportRows } from "./bench/rows.ts";
import { createCommand, integerAtLeast } from "./command.ts";

const values = createCommand("bench:rollout", "Roll out many Releases and report time, memory, requests and writes.")
  .addOption(new Option("--only <PART...>", "benchmark parts to run").choices(PARTS).default([...DEFAULT_PARTS]))
  .option(
    "--releases <N>",
    "number of Releases in each part; default: commits, helm and plan 500, fleet-plan and real 1000, simulated 10000, dead 2000, sharing 12, real-fleet 3000",
    integerAtLeast(1),
  )
  .option("--clusters <N>", "number of clusters in the parts simulated and dead", integerAtLeast(1), 100)
  .option("--control-planes <N>", "number of control planes in the part real-fleet", integerAtLeast(1), 3)
  .addOption(
    new Option("--target <KIND>", "target cluster of the parts commits, helm and plan").choices(["real", "simulated"])
      .default("real"),
  )
  .option(
    "--rounds <N>",
    "number of commits or plans that change one application, and of comparisons with unreachable clusters",
    integerAtLeast(1),
    3,
  )
  .option("--steady <SECONDS>", "duration of the steady state measurement; 0 skips it", integerAtLeast(0), 60)
  .option(
    "--profile <FILE>",
    "output file for a CPU profile of Convoy, in Chrome DevTools format; commits and helm write one per workload",
  )
  .option("--check", "exit with code 1 if a goal is missed", false)
  .addOption(new Option("-o, --output <FORMAT>", "output format").choices(["table", "json"]).default("table"))
  .parse(Deno.args, { from: "user" })
  .opts<{
    only: Part[];
    releases?: number;
    clusters: number;
    controlPlanes: number;
    target: "real" | "simulated";
    rounds: number;
    steady: number;
    profile?: string;
    check: boolean;
    output: string;
  }>();
const rows = await benchRollout({ ...values, parts: values.only, progress: (line) => console.error(line) });
reportRows(rows, values);
