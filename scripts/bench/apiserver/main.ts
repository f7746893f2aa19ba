/** Implements `deno task bench:apiserver`, which compares Convoy's API server with kube-apiserver. @module */
import { Option } from "commander";
import { runBench } from "./run.ts";
import { measureScale } from "./scale.ts";
import { reportRows } from "../rows.ts";
import { createCommand, integerAtLeast } from "../../command.ts";

const values = createCommand(
  "bench:apiserver",
  "Run the same workloads against Convoy's API server and kube-apiserver, and print the ratios.",
)
  .option("--quick", "use fewer objects and run one round", false)
  .option("--only <TEXT>", "text that a workload's name must contain for it to run", "")
  .option("--rounds <N>", "number of rounds per workload; 0 means 3, or 1 with --quick", integerAtLeast(0), 0)
  .option("--storage <URL>", "storage URL for Convoy (default: a new etcd, configured as for kube-apiserver)")
  .option("--fill <N>", "number of Releases with which to measure etcd and Convoy's server instead", integerAtLeast(1))
  .addOption(new Option("-o, --output <FORM>", "output format").choices(["table", "json"]).default("table"))
  .parse(Deno.args, { from: "user" })
  .opts<{ quick: boolean; only: string; rounds: number; storage?: string; fill?: number; output: string }>();
if (values.fill) {
  const rows = await Array.fromAsync(measureScale(values.fill), (row) => {
    console.error(`${row.work}: ${row.figure.toFixed(1)} ${row.unit}`);
    return row;
  });
  reportRows(rows, { output: values.output, check: false });
  // The render engine of the recorded rollouts would keep the process alive.
  Deno.exit();
}
await runBench({ ...values, json: values.output === "json", print: console.log, progress: console.error });
