/** Implements `deno task test:history`. @module */
import { resolve } from "node:path";
import { createCommand, integerAtLeast } from "../../../scripts/command.ts";
import { replayHistory } from "./replay.ts";

const MIN_PASS_RATE = 0.98;

const command = createCommand("test:history", "Plan and merge each commit of a repository, and check the cluster.")
  .argument("<CLONE>", "folder of a Git repository with charts, kustomizations or manifests")
  .option("--ref <REF>", "last commit", "HEAD")
  .option("--commits <N>", "number of commits", integerAtLeast(1), 50)
  .option("--path <GLOB...>", "folders of the applications; only commits that change them count (default: all)")
  .option("--replace <FROM=TO...>", "text to replace in the YAML files, such as a remote address or an old API version")
  .option("--verbose", "print each comment and each change on the cluster")
  .parse(Deno.args, { from: "user" });
const { ref, commits, path = [], replace = [], verbose } = command.opts();
const folder = resolve(Deno.env.get("INIT_CWD") ?? ".", command.args[0]!);
const paths = path.map((glob: string) => glob.replace(/^\.\/(?=.)|\/$/g, ""));
const replacements = replace.map((pair: string) =>
  /^([^=]+)=(.*)$/s.exec(pair)?.slice(1) ?? command.error(`error: --replace ${pair}: write it as FROM=TO`)
);

const counts = { commits: 0, changing: 0, harmless: 0, passed: 0, wrong: 0 };
try {
  for await (const result of replayHistory({ folder, ref, commits, paths, replacements, log: console.log })) {
    const { title, plan, merge, effects, mistakes } = result;
    const isHarmless = merge.failures.size === 0;
    counts.commits++;
    if (effects.length > 0) counts.changing++;
    if (isHarmless) counts.harmless++;
    if (isHarmless && plan.hasPassed) counts.passed++;
    if (mistakes.length > 0) counts.wrong++;
    const outcome = `check ${plan.hasPassed ? "passed" : "FAILED"}, rollout ${isHarmless ? "succeeded" : "FAILED"}`;
    console.log(`${outcome}, ${effects.length} effects: ${title}`);
    for (const mistake of mistakes) console.log(`  WRONG: ${mistake}`);
    for (const { message } of isHarmless && !plan.hasPassed ? plan.report.notChecked : []) console.log(`  ${message}`);
    if (verbose) console.log([plan.comment, ...effects].join("\n").replace(/^/gm, "    "));
  }
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  Deno.exit(2);
}
console.log(
  `${counts.commits} commits, of which ${counts.changing} changed the cluster. ${counts.wrong} had a wrong plan or ` +
    `status. ${counts.passed} of ${counts.harmless} harmless commits passed the check.`,
);
Deno.exit(counts.changing > 0 && counts.wrong === 0 && counts.passed >= MIN_PASS_RATE * counts.harmless ? 0 : 1);
