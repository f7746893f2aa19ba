/** Replays a repository whose root generates Releases, with one fetch for each minute in which commits arrived. @module */
import { API_VERSION, type Release } from "../../../../shared/api/mod.ts";
import { NS } from "../../../harness/system.ts";
import { eventually } from "../../../support/base/mod.ts";
import { type Adaptation, adaptCommits, DEFAULT_NAMES } from "./adapt.ts";
import { type Answers, formatList, listWrongAnswers } from "./answers.ts";
import { type Commit, readCommits, writeCommits } from "./commits.ts";
import { Hub } from "./hub.ts";
import { type Expectation, type Fleet, listDifferences, listExpectations, Oracle, ROOT } from "./oracle.ts";
import { Renderer } from "./renderer.ts";
import { markReverted } from "./reverts.ts";
import { Target } from "./target.ts";
import { WorkTree } from "./work_tree.ts";

/** The time limits of waits. A commit whose result is open may stay pending. */
const SECONDS = { install: 1_200, good: 300, bad: 300, either: 30, cluster: 120, again: 10 };

export interface GeneratedOptions extends Adaptation {
  /** A local clone. It is only read. */
  folder: string;
  /** The last commit. */
  ref: string;
  commits: number;
  /** The values files of a root chart, relative to it. */
  values?: readonly string[] | undefined;
  /** The namespace of the root's objects other than Releases. */
  namespace?: string | undefined;
  log(line: string): void;
}

export interface JudgedCommit extends Expectation {
  title: string;
  /** The hash of the adapted commit, which Convoy's messages name. */
  sha: string;
  mistakes: string[];
}

export interface GeneratedResult {
  commits: JudgedCommit[];
  fetches: number;
  /** Describes each difference between the cluster's objects and what the Helm and Kustomize programs rendered. */
  differences: string[];
}

export async function replayGenerated(options: GeneratedOptions): Promise<GeneratedResult> {
  const commits = adaptCommits(readCommits(options.folder, options.ref, options.commits), options);
  await using stack = new AsyncDisposableStack();
  const tree = new WorkTree(stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true })));
  const target = await Target.start(stack);
  const hub = await Hub.start(stack);
  const oracle = new Oracle(tree, await Renderer.create(tree, target.version), buildRoot(options));
  const fleets = renderAhead(stack, oracle, commits);
  const hashes = writeCommits(hub.folder, commits);
  const replay = new Replay(hub, target, options.log);
  await replay.install(await fleets[0]!, options, hashes[0]!, commits[0]!.title);
  for (let start = 1, end = 2; start < commits.length; end++) {
    if (commits[end]?.minute === commits[start]!.minute) continue;
    const batch = commits.slice(start, end).map(({ title }, index) => ({ title, sha: hashes[start + index]! }));
    await replay.fetch(batch, await Promise.all(fleets.slice(start, end)));
    start = end;
  }
  return await replay.finish(markReverted(commits).slice(1));
}

export function buildRoot({ root, values = [], namespace = NS }: GeneratedOptions, names = DEFAULT_NAMES): Release {
  const spec = {
    cluster: { name: names.cluster },
    source: { git: { repository: names.repository, path: root } },
    render: { targetNamespace: namespace, ...values.length > 0 && { helm: { valuesFiles: values } } },
    hub: { scope: "Fleet", maxDelete: "100%" },
  };
  return { apiVersion: API_VERSION, kind: "Release", metadata: { namespace: NS, name: ROOT }, spec } as Release;
}

/** Renders one commit after the other, while Convoy is busy with earlier ones. */
function renderAhead(stack: AsyncDisposableStack, oracle: Oracle, commits: readonly Commit[]): Promise<Fleet>[] {
  const abort = new AbortController();
  const fleets: Promise<Fleet>[] = [];
  for (const commit of commits) {
    fleets.push(Promise.resolve(fleets.at(-1)).then(() => (abort.signal.throwIfAborted(), oracle.render(commit))));
  }
  const settled = Promise.allSettled(fleets);
  stack.defer(async () => void (abort.abort(), await settled));
  return fleets;
}

class Replay {
  readonly #result: GeneratedResult = { commits: [], fetches: 0, differences: [] };
  /** Why applications do not work at the fetched commit. */
  readonly #problems = new Map<string, string>();
  readonly #startedAt = performance.now();
  #fleet: Fleet = new Map();

  constructor(
    private readonly hub: Hub,
    private readonly target: Target,
    private readonly log: (line: string) => void,
  ) {}

  /** @throws Error unless the working applications reach the cluster */
  async install(fleet: Fleet, options: GeneratedOptions, sha: string, title: string): Promise<void> {
    await this.#advance(fleet);
    if (this.#problems.has(ROOT)) throw new Error(`The root does not work at ${title}: ${this.#problems.get(ROOT)}`);
    const child = [...fleet.values()][1]?.release.spec;
    if (!child) {
      throw new Error(`${options.root} generates no Release at ${title}. Check --root, --values and --argocd`);
    }
    for (const [name, problem] of this.#problems) this.log(`${name} is broken from the start: ${problem}`);
    const names = { cluster: child.cluster.name, repository: child.source.git!.repository };
    await this.hub.bootstrap(buildRoot(options, names), this.target.kubeconfig, sha);
    for (const name of [...fleet.keys()].filter((name) => name !== ROOT && !this.#problems.has(name))) {
      const { code, err } = await this.hub.run("wait", name, "--revision", sha, "--timeout", String(SECONDS.install));
      if (code !== 0) throw new Error(`Cannot install ${name}: ${err.split("\n").at(-1)}. Use --exclude or --overlay`);
    }
    await this.#compare([...fleet.keys()], title, 0);
    this.log(`${this.#formatTime()} Installed ${fleet.size - 1} applications at ${title}`);
  }

  async fetch(batch: readonly { title: string; sha: string }[], fleets: readonly Fleet[]): Promise<void> {
    const before = this.#fleet;
    const changed = await this.#advance(fleets.at(-1)!);
    const commits = listExpectations([before, ...fleets], this.#problems)
      .map((expectation, index): JudgedCommit => ({ ...expectation, ...batch[index]!, mistakes: [] }));
    await this.hub.fetch(batch.at(-1)!.sha);
    this.#result.fetches++;
    // Polling slows Convoy down, so the commits that need no rollout take turns.
    let turn: Promise<unknown> = Promise.resolve();
    const answers = await Promise.all(commits.map(({ sha, result, changed }) => {
      const ask = (): Promise<Answers> => this.hub.ask(sha, SECONDS[result]);
      if (changed.length > 0) return ask();
      const answer = turn.then(ask);
      turn = answer;
      return answer;
    }));
    for (const [index, commit] of commits.entries()) {
      const { result, cause, title, sha } = commit;
      this.#result.commits.push(commit);
      const position = `${this.#formatTime()} fetch ${this.#result.fetches}, commit ${this.#result.commits.length}`;
      this.log(`${position} (${sha.slice(0, 7)}) ${result} ${formatList(commit.changed)}: ${title}`);
      if (cause) this.log(`  ${cause.slice(0, 300)}`);
      this.#record(commit, listWrongAnswers(commit, answers[index]!));
    }
    // After a success, the cluster must not need more time.
    const hasPassed = answers.every(({ wait }) => wait.hasPassed);
    await this.#compare(changed, batch.at(-1)!.title, hasPassed ? 0 : SECONDS.cluster);
  }

  /** Asks about every commit again, and compares the whole cluster. */
  async finish(reverted: readonly boolean[]): Promise<GeneratedResult> {
    for (const [index, commit] of this.#result.commits.entries()) {
      const mistakes = listWrongAnswers(commit, await this.hub.ask(commit.sha, SECONDS.again), reverted[index]);
      if (mistakes.length > 0) this.log(`At the end (${commit.sha.slice(0, 7)}) ${commit.result}: ${commit.title}`);
      this.#record(commit, mistakes);
    }
    await this.#compare([...this.#fleet.keys()], "the end", 0);
    const broken = [...this.#problems.keys()];
    await this.#expectNone(() => this.target.listLeftovers(this.#fleet.values(), broken), "the end", SECONDS.cluster);
    this.log(`${this.#formatTime()} Asked about each commit again, and compared ${this.#fleet.size - 1} applications`);
    return this.#result;
  }

  /** Checks the applications that differ in the next fleet, before Convoy sees it, and returns their names. */
  async #advance(fleet: Fleet): Promise<string[]> {
    const changed = listDifferences(this.#fleet, fleet, "output");
    const wasBlocked = this.#fleet.get(ROOT)?.error !== undefined;
    this.#fleet = fleet;
    for (const name of changed) if (fleet.has(name)) await this.target.prepare(fleet.get(name)!);
    for (const name of changed) {
      const problem = fleet.has(name) ? await this.target.findProblem(fleet.get(name)!) : undefined;
      if (problem === undefined) this.#problems.delete(name);
      else this.#problems.set(name, problem);
    }
    return wasBlocked ? [...fleet.keys()] : changed;
  }

  async #compare(names: readonly string[], title: string, seconds: number): Promise<void> {
    // The children wait for a root that does not render.
    if (this.#fleet.get(ROOT)!.error !== undefined) return;
    for (const name of names.filter((name) => this.#fleet.has(name) && !this.#problems.has(name))) {
      await this.#expectNone(() => this.target.listDifferences(this.#fleet.get(name)!), title, seconds);
    }
  }

  async #expectNone(list: () => Promise<string[]>, title: string, seconds: number): Promise<void> {
    const isEmpty = async (): Promise<boolean> => (await list()).length === 0;
    const differences = seconds > 0
      ? await eventually(isEmpty, { timeout: seconds * 1000, every: 500 }).then(() => [], list)
      : await list();
    for (const difference of differences) {
      this.#result.differences.push(`At ${title}: ${difference}`);
      this.log(`  WRONG: ${difference}`);
    }
  }

  #record(commit: JudgedCommit, mistakes: readonly string[]): void {
    commit.mistakes.push(...mistakes);
    for (const mistake of mistakes) this.log(`  WRONG: ${mistake}`);
  }

  #formatTime(): string {
    return new Date(performance.now() - this.#startedAt).toISOString().slice(11, 19);
  }
}
