/** Implements `deno task test:switch:soak`. @module */
import { Option } from "commander";
import { createCommand, integerAtLeast } from "../../../../scripts/command.ts";
import { bundledConvoy } from "../../../support/programs/convoy.ts";
import { installPrograms } from "../../../support/programs/install.ts";
import { runInNamespace } from "../argocd/network_namespace.ts";
import { ARGO_CD } from "./argocd.ts";
import { FLUX } from "./flux.ts";
import { soak } from "./run.ts";

const TOOLS = { argocd: ARGO_CD, flux: FLUX };

const { tool, count, applications, seed, verbose, isolated } = createCommand(
  "test:switch:soak",
  "Switch applications from the real Argo CD and Flux and back, with kills, and check who deploys each.",
)
  .addOption(new Option("--tool <NAME>", "the only tool to run").choices(Object.keys(TOOLS)))
  .option("--count <N>", "switches, each with its return (default: 100 for Argo CD, 50 for Flux)", integerAtLeast(1))
  .option("--applications <N>", "applications that switch side by side", integerAtLeast(1), 20)
  .option("--seed <N>", "selects the kills and the delays", integerAtLeast(0), 1)
  .option("--verbose", "print the output of each command")
  .addOption(new Option("--isolated", "the process has its own network namespace").hideHelp())
  .parse(Deno.args, { from: "user" }).opts();

if (!isolated) {
  // Install the programs and bundle Convoy before entering the isolated network namespace, because both may need a
  // download.
  await installPrograms(tool === "argocd" ? "argocd" : "switch");
  await bundledConvoy();
  Deno.exit((await runInNamespace(["run", "-A", import.meta.filename!, ...Deno.args, "--isolated"], "inherit")).code);
}
let hasPassed = true;
for (const [name, one] of Object.entries(TOOLS)) {
  if (tool && tool !== name) continue;
  if (!await soak(one, { count: count ?? one.count, applications, seed, isVerbose: verbose })) hasPassed = false;
}
Deno.exit(hasPassed ? 0 : 1);
