/** Implements `deno task test:history`. @module */
import { join, resolve } from "node:path";
import { Option } from "commander";
import { buildBundle } from "../../../scripts/build/bundle.ts";
import { createCommand, integerAtLeast } from "../../../scripts/command.ts";
import { runInNamespace } from "../switch/argocd/network_namespace.ts";
import { replayFollowed } from "./followed/replay.ts";
import { replaySwitched } from "./switched/replay.ts";
import { replayGenerated } from "./generated/replay.ts";
import { replayHistory } from "./replay.ts";

const MIN_PASS_RATE = 0.98;

const command = createCommand("test:history", "Replay the commits of a repository, and check the cluster.")
  .argument("<CLONE>", "folder of a Git repository with charts, kustomizations or manifests")
  .option("--ref <REF>", "last commit", "HEAD")
  .option("--commits <N>", "number of commits", integerAtLeast(1), 50)
  .option("--path <GLOB...>", "folders of the applications; only commits that change them count (default: all)")
  .option("--replace <FROM=TO...>", "text to replace in the YAML files, such as a remote address or an old API version")
  .option("--verbose", "print each comment and each change on the cluster")
  .option("--root <DIR>", "folder of a root that generates Releases; fetches the commits by the minute, without plans")
  .option("--values <FILE...>", "values files of the root's chart, relative to it")
  .option("--namespace <NAME>", "namespace of the root's objects other than Releases, or Argo CD's with --follow")
  .option("--argocd", "turn the Argo CD Applications that the root's chart generates into Releases")
  .option("--exclude <NAME...>", "Applications that --argocd leaves out")
  .option("--overlay <DIR>", "folder whose files are added to each commit of --root, such as a template for Releases")
  .option("--follow <FILE>", "Argo CD's first Application and its projects; Argo CD deploys, and Convoy observes")
  .option(
    "--switch <APPLICATION>",
    "Application of --follow to switch for the commits to --path, its file with an image tag",
  )
  .option("--finish-before <REF>", "first commit that Convoy deploys alone, with --switch")
  .addOption(new Option("--isolated", "the process has its own network namespace").hideHelp())
  .parse(Deno.args, { from: "user" });
const { ref, commits, path = [], replace = [], verbose, root, overlay, follow, isolated, ...rest } = command.opts();
const { switch: application, finishBefore, ...generated } = rest;
const resolvePath = (path: string): string => resolve(Deno.env.get("INIT_CWD") ?? ".", path);
const folder = resolvePath(command.args[0]!);
const paths = path.map((glob: string) => glob.replace(/^\.\/(?=.)|\/$/g, ""));
const replacements = replace.map((pair: string) =>
  /^([^=]+)=(.*)$/s.exec(pair)?.slice(1) ?? command.error(`error: --replace ${pair}: write it as FROM=TO`)
);
if (follow && root) command.error("error: --follow cannot be used with --root");
if ((application || finishBefore) && !(application && finishBefore && follow && paths.length === 1)) {
  command.error("error: --switch and --finish-before need each other, --follow and one --path");
}
const needsRoot = Object.keys({ ...overlay && { overlay }, ...generated }).find((name) =>
  !follow || !["overlay", "namespace"].includes(name)
);
if (!root && needsRoot) command.error(`error: --${needsRoot} needs --root`);
if (root && (paths.length > 0 || verbose)) command.error("error: --path and --verbose cannot be used with --root");
if (generated.exclude && !generated.argocd) command.error("error: --exclude needs --argocd");

try {
  if (follow && !isolated) {
    // The first build downloads esbuild, which the namespace would prevent.
    if (application) await buildBundle();
    Deno.exit((await runInNamespace(["run", "-A", import.meta.filename!, ...Deno.args, "--isolated"], "inherit")).code);
  }
  Deno.exit(await (follow ? runFollowed() : root ? runGenerated() : runPlans()) ? 0 : 1);
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  Deno.exit(2);
}

/** Returns whether the replay has passed. */
function runFollowed(): Promise<boolean> {
  const files = { objectsFile: resolvePath(follow), overlay: overlay && resolvePath(overlay) };
  const options = {
    folder,
    ref,
    commits,
    paths,
    replacements,
    ...files,
    namespace: generated.namespace ?? "argocd",
    isVerbose: verbose,
    log: console.log,
  };
  return application ? replaySwitched({ ...options, application, finishBefore }) : replayFollowed(options);
}

/** Returns whether the replay has passed. */
async function runGenerated(): Promise<boolean> {
  const { commits: judged, fetches, differences } = await replayGenerated({
    ...{ folder, ref, commits, replacements, ...generated, log: console.log },
    root: join(root, ".").replace(/\/$/, ""),
    overlay: overlay && resolvePath(overlay),
  });
  const changing = judged.filter(({ changed }) => changed.length > 0).length;
  console.log(`${judged.length} commits in ${fetches} fetches, of which ${changing} changed an application.`);
  for (const [result, own] of Map.groupBy(judged, ({ result }) => result)) {
    const wrong = own.filter(({ mistakes }) => mistakes.length > 0).length;
    console.log(`${result}: ${own.length}, of which ${wrong} had a wrong answer.`);
  }
  console.log(`The cluster had ${differences.length} differences from the output of Helm and Kustomize.`);
  return changing > 0 && differences.length === 0 && judged.every(({ mistakes }) => mistakes.length === 0);
}

/** Returns whether the replay has passed. */
async function runPlans(): Promise<boolean> {
  const counts = { commits: 0, changing: 0, harmless: 0, passed: 0, wrong: 0 };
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
  console.log(
    `${counts.commits} commits, of which ${counts.changing} changed the cluster. ${counts.wrong} had a wrong plan or ` +
      `status. ${counts.passed} of ${counts.harmless} harmless commits passed the check.`,
  );
  return counts.changing > 0 && counts.wrong === 0 && counts.passed >= MIN_PASS_RATE * counts.harmless;
}
