/** `deno task bench`: runs the status apply, ReleaseSet and steady state benchmarks. @module */
import { benchReleaseSet } from "./bench/release_set.ts";
import { benchStatusApply } from "./bench/status_apply.ts";
import { benchSteadyState } from "./bench/steady_state.ts";
import { Argument } from "commander";
import { createCommand, integerAtLeast } from "./command.ts";

const benches: Record<string, () => Promise<void>> = {
  "status-apply": () => benchStatusApply(console.log),
  "release-set": () => benchReleaseSet(console.log),
  "steady-state": () => benchSteadyState(console.log, seconds * 1000),
};
const program = createCommand(
  "bench",
  "Measure status apply throughput, the planning of a ReleaseSet and the cost of the steady state.",
)
  .addArgument(new Argument("[BENCH...]", "benchmarks to run (default: all)").choices(Object.keys(benches)))
  .option("--seconds <N>", "duration of the steady state measurement in seconds", integerAtLeast(1), 60)
  .parse(Deno.args, { from: "user" });
const { seconds } = program.opts<{ seconds: number }>();
for (const name of program.args.length > 0 ? program.args : Object.keys(benches)) {
  console.log(`== ${name}`);
  await benches[name]!();
}
