/** Implements `deno task test:history:flux`. @module */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { flux } from "../../../../cli/follow/flux.ts";
import { createCommand, integerAtLeast } from "../../../../scripts/command.ts";
import type { ConvertSettings } from "../../../../shared/api/mod.ts";
import { objectItems } from "../../../../shared/base/json_fields/mod.ts";
import { tryParseDocuments } from "../../../../shared/base/yaml/mod.ts";
import { readCommits } from "../generated/commits.ts";
import { FluxBuild } from "./flux_build.ts";
import { type Converted, LiveRoot, OfflineRoot } from "./roots.ts";

const MAX_CPU_RATIO = 0.2;

const command = createCommand("test:history:flux", "Convert the commits of a Flux repository, and check the Releases.")
  .argument("<CLONE>", "folder of a Git repository")
  .requiredOption("--path <DIR>", "folder of the cluster's entry point")
  .requiredOption("--url <URL>", "address under which the Flux objects refer to the repository; it is not contacted")
  .option("--branch <NAME>", "branch that the Flux objects follow", "main")
  .option("--objects <FILE>", "further objects that only the cluster has, such as ConfigMaps with variables")
  .option("--ref <REF>", "last commit", "HEAD")
  .option("--commits <N>", "number of commits after the first", integerAtLeast(1), 100)
  .option("--live", "run the root as a Release of a running Convoy, without measuring it")
  .option("--flux <FILE>", "Flux's CLI", "flux")
  .parse(Deno.args, { from: "user" });
const options = command.opts();
const resolvePath = (path: string): string => resolve(Deno.env.get("INIT_CWD") ?? ".", path);
const commits = readCommits(resolvePath(command.args[0]!), options.ref, options.commits);
const external = options.objects
  ? objectItems(tryParseDocuments(readFileSync(resolvePath(options.objects), "utf8")))
  : [];
const settings: ConvertSettings = {
  tool: "Flux",
  cluster: { name: "c1" },
  urls: [options.url],
  revisions: [options.branch],
  objects: [...flux.buildEntry(options.url, options.branch, options.path), ...external],
};

await using stack = new AsyncDisposableStack();
const dir = stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
const offline = stack.use(new OfflineRoot(dir, settings));
const root = options.live ? stack.use(await LiveRoot.start(settings, commits)) : offline;
// All commits are converted first, so that the checks neither warm a cache nor leave garbage for a measured render.
const results: Converted[] = [];
for (const commit of commits) results.push(await root.convert(commit));

const oracle = new FluxBuild(options.flux, `${dir}/tree`, settings);
let wrong = 0;
for (const [index, commit] of commits.entries()) {
  const { objects, notes } = results[index]!;
  const scratch = await offline.convertFromScratch(commit, results[index - 1]);
  const mistakes = await oracle.compare(commit, objects, (...input) => offline.build(...input));
  if (!isDeepStrictEqual(objects, scratch.objects)) mistakes.push("the conversion from scratch has other objects");
  const hasChanged = index > 0 && !isDeepStrictEqual(objects, results[index - 1]!.objects);
  console.log(`${hasChanged ? "changed" : "same   "} ${commit.title}`);
  for (const mistake of mistakes) console.log(`  WRONG: ${mistake}`);
  if (mistakes.length > 0) wrong++;
  if (index === commits.length - 1) summarize(objects, notes);
}
console.log(`${commits.length} commits, of which ${wrong} were wrong. ${oracle.describe()}`);
const isFast = options.live || reportCost();
Deno.exitCode = wrong === 0 && oracle.compared > 0 && isFast ? 0 : 1;

function summarize(objects: Converted["objects"], notes: readonly string[]): void {
  const origins = Object.values(objects).flatMap(({ spec }) => spec.convertedFrom ?? []);
  const failed = origins.filter(({ error }) => error);
  const different = origins.filter(({ differences }) => differences);
  console.log(`${origins.length} Releases: ${failed.length} not converted, and ${different.length} with differences.`);
  for (const { error } of failed) console.log(`  ${error}`);
  for (const [text, all] of Map.groupBy(different.flatMap(({ differences }) => differences!), (text) => text)) {
    console.log(`  ${all.length} × ${text}`);
  }
  for (const note of notes) console.log(`  Warning: ${note}`);
}

function reportCost(): boolean {
  const [first, ...later] = results.map(({ cpuMs }) => Math.round(cpuMs!));
  const median = later.sort((a, b) => a - b)[Math.floor(later.length / 2)]!;
  const [firstPause, ...pauses] = results.map(({ blockedMs }) => Math.round(blockedMs!));
  console.log(
    `CPU time: ${first} ms for the first commit, then a median of ${median} ms and at most ${later.at(-1)} ms.`,
  );
  console.log(`The main thread was blocked for at most ${firstPause} ms at first, then ${Math.max(...pauses)} ms.`);
  return median <= MAX_CPU_RATIO * first!;
}
