/** `deno task soak`: checks that memory, open files and disk use level off under steady change. @module */
import { Option } from "commander";
import { formatRows } from "../../../cli/common/output.ts";
import { runSoak, type SoakOptions } from "./run.ts";
import { createCommand, integerAtLeast } from "../../command.ts";

const values = createCommand("soak", "Run commits, drift and outages, and check that resource use levels off.")
  .option("--minutes <N>", "duration; retention periods need 30 to level off", integerAtLeast(1), 30)
  .option("--seed <N>", "seed of the random choices", integerAtLeast(0), 1)
  .addOption(new Option("--storage <KIND>", "Convoy's store").choices(["sqlite", "etcd"]).default("sqlite"))
  .option("--inspect <HOST:PORT>", "address of Convoy's V8 inspector, for heap snapshots")
  .addOption(new Option("-o, --output <FORMAT>", "output format").choices(["table", "json"]).default("table"))
  .parse(Deno.args, { from: "user" })
  .opts<Omit<SoakOptions, "signal" | "progress"> & { output: string }>();

const interrupt = new AbortController();
for (const name of ["SIGINT", "SIGTERM"] as const) {
  Deno.addSignalListener(name, () => interrupt.abort(new Error(`The soak was stopped by ${name}`)));
}
const result = await runSoak({ ...values, signal: interrupt.signal, progress: (line) => console.error(line) });
if (values.output === "json") console.log(JSON.stringify(result, undefined, 2));
else {
  const rows = Object.entries(result.trends).map(([name, { medians, limit, level }]) => [
    name,
    ...[...medians, limit].map((value) => String(+value.toFixed(2))),
    level ? "level" : "GROWING",
  ]);
  console.log(formatRows([["median", "first third", "middle third", "last third", "limit", ""], ...rows]));
  const counts = Object.entries(result.counts).map(([name, count]) => `${count} ${name}`);
  console.log(`\n${counts.join(", ")}. Convoy used ${result.cores.toFixed(2)} cores.`);
  console.log(
    result.problems.join("\n") || "All Releases converged, and the clusters have exactly the expected objects.",
  );
}
Deno.exitCode = result.ok ? 0 : 1;
