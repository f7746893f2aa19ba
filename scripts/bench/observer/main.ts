/** `deno task bench:observer`: measures the latency, memory and writes of the drift and health loops. @module */
import { Option } from "commander";
import { OBJECTS_PER_RELEASE, startFleet } from "./fleet.ts";
import { benchObserver } from "./run.ts";
import { reportRows } from "../rows.ts";
import { createCommand, integerAtLeast } from "../../command.ts";

const values = createCommand("bench:observer", "Watch many objects and report latency, memory and writes.")
  .option("--objects <N>", "number of watched objects; default: 10000, or 1000 with --quick", integerAtLeast(500))
  .option("--quick", "use fewer objects and shorter measurements", false)
  .option("--check", "exit with code 1 if a goal is missed", false)
  .addOption(new Option("-o, --output <FORMAT>", "output format").choices(["table", "json"]).default("table"))
  .parse(Deno.args, { from: "user" })
  .opts<{ objects?: number; quick: boolean; check: boolean; output: string }>();
const { quick, objects = quick ? 1_000 : 10_000 } = values;
await using stack = new AsyncDisposableStack();
const fleet = await startFleet(stack, Math.ceil(objects / OBJECTS_PER_RELEASE), console.error);
reportRows(await benchObserver(fleet, quick ? 3 : 10, console.error), values);
