/** Runs the fuzzer from the command line, for example to replay an exchange. See `--help`. @module */
import { Option } from "commander";
import { createCommand, integerAtLeast } from "../../../../scripts/command.ts";
import { discoverResources } from "./kinds.ts";
import { INJECTED_FAULTS } from "./planted.ts";
import { createNamespaces, type Findings, fuzz } from "./run.ts";
import { startFuzzTarget } from "./server.ts";

interface Options {
  count: number;
  seed: number;
  from: number;
  faults: number;
  plant?: string;
}

const { count, seed, from, faults: maxFaults, plant } = createCommand(
  "",
  "Start an API server and send it malformed requests.",
)
  .name("deno run -A tests/external/clients/fuzz/main.ts")
  .option("--count <n>", "total number of exchanges", integerAtLeast(1), 3000)
  .option("--seed <n>", "random seed that determines the exchanges", integerAtLeast(0), 1)
  .option("--from <n>", "number of the first exchange", integerAtLeast(0), 0)
  .option("--faults <n>", "number of faults after which to stop", integerAtLeast(1), 5)
  .addOption(new Option("--plant <fault>", "fault to inject into the server").choices(Object.keys(INJECTED_FAULTS)))
  .addHelpText("after", "\nProgress goes to stderr.\nExit codes: 0 no fault, 1 faults, 2 wrong usage.")
  .parse(Deno.args, { from: "user" })
  .opts<Options>();

const started = performance.now();
let printed = 0;
const printNewFaults = (faults: string[]) => {
  while (printed < faults.length) console.log(`${faults[printed++]}\n`);
};
const progress = ({ exchanges, memory, held, faults }: Findings) => {
  printNewFaults(faults);
  console.error(
    `${
      Math.round((performance.now() - started) / 1000)
    } s: ${exchanges} of ${count} exchanges, ${faults.length} faults, ` +
      `process ${memory.at(-1) ?? "?"} MiB, live heap ${held.at(-1) ?? "?"} MiB`,
  );
};
const server = await startFuzzTarget(plant);
try {
  await createNamespaces(server);
  const resources = await discoverResources(server.text);
  const { faults, ...found } = await fuzz({ server, resources, seed, count, from, maxFaults, progress });
  printNewFaults(faults);
  console.log(JSON.stringify({ ...found, faults: faults.length }));
  if (faults.length > 0) Deno.exitCode = 1;
} finally {
  await server.stop();
}
