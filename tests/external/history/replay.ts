/** Plans and merges the commits of a repository, one after the other. @module */
import { TestRepository } from "../../support/sources/repository.ts";
import { type Application, createHubFiles, findApplications } from "./applications.ts";
import { type CheckedPlan, listEffects, listMistakes, type Merge } from "./compare.ts";
import { Pipeline } from "./pipeline.ts";

export interface ReplayOptions {
  /** A local clone. It is only read. */
  folder: string;
  /** The last commit. */
  ref: string;
  commits: number;
  /** Globs for the folders of the applications. Commits that change nothing there are merged with the next one. */
  paths: readonly string[];
  /** Pairs of a text in the YAML files and its replacement, such as the address of a chart's dependency. */
  replacements: readonly [string, string][];
  log(line: string): void;
}

export interface ReplayedCommit {
  title: string;
  plan: CheckedPlan & { comment: string | undefined };
  merge: Merge;
  effects: string[];
  mistakes: string[];
}

export async function* replayHistory(options: ReplayOptions): AsyncGenerator<ReplayedCommit> {
  const source = new TestRepository(options.folder);
  const [first, ...titles] = await listCommits(source, options);
  await using stack = new AsyncDisposableStack();
  const pipeline = await Pipeline.start(stack, createHubFiles([]));
  const { repository } = pipeline.system;
  const objects = await source.git("rev-parse", "--path-format=absolute", "--git-path", "objects");
  await Deno.writeTextFile(`${repository.folder}/.git/objects/info/alternates`, objects);
  const deployed = new Set<string>();
  /** The folders that are left out, with the commit at which they failed. */
  const broken = new Map<string, string>();
  let applications: Application[] = [];

  async function commit(title: string): Promise<string> {
    const sha = title.split(" ")[0]!;
    for (const [path, since] of broken) {
      if (deployed.has(path) && await source.git("diff", "--name-only", since, sha, "--", path)) broken.delete(path);
    }
    await repository.git("read-tree", "--reset", "-u", sha).catch(async () => {
      // A partial clone lacks its large files.
      await repository.git("read-tree", sha);
      await repository.git("clean", "-dfxq");
      await repository.git("checkout-index", "--all", "--force").catch(({ message }) => {
        if (title === first) options.log(`Leaving out files: ${message}`);
      });
      await repository.git("add", "--all");
    });
    for (const replacement of options.replacements) await replaceText(repository, ...replacement);
    applications = (await findApplications(repository, options.paths)).filter(({ path }) => !broken.has(path));
    return await repository.commit(createHubFiles(applications), title);
  }

  /** Also uninstalls what has failed, so that the next commit is judged on its own. */
  async function mergeAndRepair(title: string, head: string): Promise<Merge> {
    const merge = await pipeline.merge(head, applications.map(({ name }) => name));
    for (const { name, path } of applications) {
      const failure = merge.failures.get(name);
      if (failure) {
        options.log(`Leaving out ${path}: ${failure.message.slice(0, 300)}`);
        broken.set(path, title.split(" ")[0]!);
      } else deployed.add(path);
    }
    if (merge.failures.size > 0) await mergeAndRepair(title, await commit(title));
    return merge;
  }

  await mergeAndRepair(first!, await commit(first!));
  options.log(`Starting at ${first}, with: ${[...deployed].join(", ") || "no applications"}`);
  for (const title of titles) {
    const head = await commit(title);
    const plan = await pipeline.plan(head);
    const merge = await mergeAndRepair(title, head);
    yield { title, plan, merge, effects: listEffects(merge), mistakes: listMistakes(plan, merge) };
  }
}

async function replaceText(repository: TestRepository, from: string, to: string): Promise<void> {
  // The exit code is 1 if nothing matches.
  const found = await repository.git("grep", "-lzF", "-e", from, "--", "*.yaml", "*.yml", "*.lock").catch(() => "");
  for (const name of found.split("\0").filter(Boolean)) {
    const path = `${repository.folder}/${name}`;
    // The digest in a lock file would no longer match.
    if (name.endsWith(".lock")) await Deno.remove(path);
    else await Deno.writeTextFile(path, (await Deno.readTextFile(path)).replaceAll(from, () => to));
  }
}

/** Returns the hash and subject of each commit, oldest first, after those of the commit to start at. */
async function listCommits(source: TestRepository, { ref, commits, paths }: ReplayOptions): Promise<string[]> {
  const limits = paths.map((glob) => glob === "." ? glob : `:(glob)${glob}/**`);
  const flags = ["--first-parent", "--reverse", "--format=%h %s", `--max-count=${commits + 1}`];
  const titles = (await source.git("log", ...flags, ref, "--", ...limits)).split("\n").filter(Boolean);
  if (titles.length < 2) throw new Error(`${ref} has fewer than two commits in these paths. Check --path and --ref`);
  return titles;
}
