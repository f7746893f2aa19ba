/** `deno task bench:shards`: compares one process with several shards, of which one is killed. @module */
import { Option } from "commander";
import { reportRows } from "../rows.ts";
import { benchShards, type ShardsOptions } from "./run.ts";
import { createCommand, integerAtLeast } from "../../command.ts";

const values = createCommand("bench:shards", "Roll out a fleet on etcd, with one process and with several shards.")
  .option("--releases <N>", "number of Releases", integerAtLeast(1), 10_000)
  .option("--clusters <N>", "number of simulated clusters", integerAtLeast(1), 1_000)
  .option("--shards <N>", "number of shards of the controller manager, and of the observer", integerAtLeast(2), 3)
  .addOption(new Option("--only <PART>", "run only one of the two rollouts").choices(["single", "sharded"]))
  .option("--combined", "run a shard of each in the same process; the chart runs them separately", false)
  .option("--check", "exit with code 1 if a goal is missed", false)
  .addOption(new Option("-o, --output <FORMAT>", "output format").choices(["table", "json"]).default("table"))
  .parse(Deno.args, { from: "user" })
  .opts<Omit<ShardsOptions, "progress"> & { check: boolean; output: string }>();
reportRows(await benchShards({ ...values, progress: (line) => console.error(line) }), values);
