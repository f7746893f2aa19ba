/** Replays a repository under the real Argo CD, while Convoy plans and observes each commit. It needs a network namespace. @module */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES } from "../../../../shared/api/mod.ts";
import { getString } from "../../../../shared/base/json_fields/mod.ts";
import { parseDocuments } from "../../../../shared/base/yaml/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { type CommandResult, runConvoy } from "../../../harness/run_convoy.ts";
import { NS, startSystem, type System } from "../../../harness/system.ts";
import { eventually } from "../../../support/base/mod.ts";
import type { Commit } from "../generated/commits.ts";
import { formatList } from "../generated/answers.ts";
import { getRenderRef, listDisagreements, readObservations, type State } from "./agreement.ts";
import { ArgoCluster } from "./argo_cluster.ts";
import { type HistoryOptions, readGroups, ServedHistory, type Step } from "./history.ts";

/** The name of the Cluster and of its root. */
export const ROOT = "replay";
const SECONDS = { install: 180, commit: 120, command: 600 };

export interface FollowedOptions extends HistoryOptions {
  /** The first Application, and the other objects that an administrator has applied. */
  objectsFile: string;
  /** Argo CD's own. */
  namespace: string;
  isVerbose?: boolean | undefined;
  log(line: string): void;
}

export interface FollowedSetup {
  history: ServedHistory;
  cluster: ArgoCluster;
  /** The Application that an administrator has applied. */
  first: Unstructured;
}

/** Serves the commits and starts Argo CD, which is told to deploy the first one. */
export async function startFollowed(
  stack: AsyncDisposableStack,
  groups: readonly Commit[][],
  options: FollowedOptions,
): Promise<FollowedSetup> {
  const text = await Deno.readTextFile(options.objectsFile);
  const parse = (text: string): Unstructured[] =>
    parseDocuments(text).flatMap(({ value }) => value ? [value as unknown as Unstructured] : []);
  const isApplication = ({ kind }: Unstructured): boolean => kind === "Application";
  const address = getString(parse(text).find(isApplication), "spec", "source", "repoURL");
  if (!address) throw new Error(`${options.objectsFile} has no Application with spec.source.repoURL. Check --follow`);
  const { namespace } = options;
  const history = await ServedHistory.start(stack, groups, options, address);
  await history.moveBranch("main", history.steps[0]!);
  const cluster = await ArgoCluster.start(stack, namespace, history.listTypes());
  const objects = parse(text.replaceAll(address, history.url));
  await cluster.apply(objects.map((one) => ({ ...one, metadata: { namespace, ...one.metadata } })));
  return { history, cluster, first: objects.find(isApplication)! };
}

/** Waits until Argo CD has deployed the first commit, and says what does not work there. */
export async function awaitInstallation(
  { cluster, history }: FollowedSetup,
  log: (line: string) => void,
): Promise<void> {
  await cluster.sync([]);
  const argo = await cluster.readResults();
  const unavailable = [...argo].filter(([, one]) => one.remoteChart && !one.isRendered).map(([id]) => id);
  log(`Argo CD has ${argo.size} Applications at ${history.steps[0]!.title}`);
  log(`The charts of ${unavailable.length} are unavailable: ${unavailable.join(", ")}`);
  for (const [id, { refusal }] of argo) {
    if (refusal && !unavailable.includes(id)) log(`${id} is broken from the start: ${refusal}`);
  }
}

/** Returns whether the replay has passed. */
export async function replayFollowed(options: FollowedOptions): Promise<boolean> {
  await using stack = new AsyncDisposableStack();
  const setup = await startFollowed(stack, readGroups(options), options);
  const namespaceLimits = [{ namespaces: [NS], sourceHosts: [new URL(setup.history.url).host] }];
  const system = stack.use(await startSystem({ clusters: [], flags: { workersPerCluster: "4" }, namespaceLimits }));
  await system.addCluster(ROOT, setup.cluster.kubeconfig);
  const [first, ...steps] = setup.history.steps;
  const replay = new Replay({ ...setup, system }, options);
  let state = await replay.install(first!);
  for (const step of steps) state = await replay.follow(step, state);
  return await replay.finish();
}

class Replay {
  readonly #counts = { commits: 0, deployed: 0, refused: 0, rejected: 0, mistakes: 0 };
  readonly #startedAt = performance.now();
  /** The disagreements that remain from earlier commits. The replay does not wait for them again. */
  #known: string[] = [];
  #source = "";

  constructor(private readonly setup: FollowedSetup & { system: System }, private readonly options: FollowedOptions) {}

  async install(step: Step): Promise<State> {
    const { history, system } = this.setup;
    await awaitInstallation(this.setup, (line) => this.#log(line));
    await this.#require("bootstrap", "--from", "argocd", "--cluster", ROOT, "--git", history.url, "--branch", "main");
    this.#source = (await system.release(ROOT)).spec.source.git!.repository;
    // Polls would fetch a commit at a time that differs between runs.
    const body = { spec: { interval: "24h" } };
    await system.client.patch(GIT_REPOSITORIES, { namespace: NS, name: this.#source }, { type: "merge", body });
    const state = await this.#untilAgreed(step, undefined, SECONDS.install);
    this.#log(`Convoy observes ${state.convoy.size} Releases`);
    if (this.options.isVerbose) this.options.log((await this.#run("status")).out);
    return state;
  }

  /** Plans the commit, merges it, and compares the tools. */
  async follow(step: Step, before: State): Promise<State> {
    const { cluster, history } = this.setup;
    await history.moveBranch("change", step);
    const flags = ["--ref=change", "--check", "--summary", `--timeout=${SECONDS.command}`];
    const plan = await this.#run("plan", this.#source, ...flags);
    await history.moveBranch("main", step);
    await Promise.all([
      cluster.sync(step.paths),
      this.#require("sync", `gitrepository/${this.#source}`),
    ]);
    const state = await this.#untilAgreed(step, before, SECONDS.commit);
    const { argo } = state;
    const synced = [...argo].filter(([id, { syncedAt }]) => syncedAt !== before.argo.get(id)?.syncedAt);
    const refused = [...argo].filter(([id, { refusal }]) => refusal && !before.argo.get(id)?.refusal);
    // The change of an application that was already broken can be rejected or not.
    const mayFail = refused.length > 0 ||
      [...argo].some(([id, { refusal }]) => refusal && getRenderRef(state, id) !== getRenderRef(before, id));
    const isPlanRight = plan.code === 0 ? refused.length === 0 : plan.code === 1 && mayFail;
    this.#counts.commits++;
    if (synced.length > 0) this.#counts.deployed++;
    if (refused.length > 0) this.#counts.refused++;
    if (plan.code !== 0) this.#counts.rejected++;
    const names = formatList(synced.map(([id]) => id.split("/").at(-1)!));
    this.#log(`check ${plan.code === 0 ? "passed" : "FAILED"}, Argo CD synced ${names}: ${step.title}`);
    for (const [id, { refusal }] of refused) this.#log(`  Argo CD refuses ${id}: ${refusal}`);
    if (!isPlanRight) this.#report([`plan --check exits with ${plan.code}`]);
    if (plan.code !== 0 || !isPlanRight || this.options.isVerbose) {
      this.options.log(`${plan.out}\n${plan.err}`.replace(/^/gm, "    "));
    }
    return state;
  }

  async finish(): Promise<boolean> {
    const { writes, dryRuns } = await this.setup.cluster.readAuditLog();
    this.#report(writes.map((request) => `Convoy has sent ${request}`));
    const { commits, deployed, refused, rejected, mistakes } = this.#counts;
    this.#log(
      `${commits} commits. Argo CD synced ${deployed} and refused ${refused}. The plan's check failed for ${rejected}.`,
    );
    this.#log(`Convoy sent ${dryRuns} dry runs and ${writes.length} writes, and made ${mistakes} mistakes.`);
    return deployed > 0 && dryRuns > 0 && mistakes === 0;
  }

  async #untilAgreed(step: Step, before: State | undefined, seconds: number): Promise<State> {
    const { cluster, system } = this.setup;
    await system.until(
      ROOT,
      ({ status }) => Boolean(status?.source?.revision.endsWith(step.sha) && status.appliedGeneration),
      `the commit ${step.title}`,
      SECONDS.command * 1000,
    );
    let state: State = { argo: new Map(), convoy: new Map() };
    let found: string[] = [];
    await eventually(async () => {
      state = { argo: await cluster.readResults(), convoy: await readObservations(system.client) };
      found = listDisagreements(state, before);
      return found.every((one) => this.#known.includes(one));
    }, { timeout: seconds * 1000, every: 1_000 }).catch(() => {});
    this.#report(state.convoy.size > 0 ? found : ["The root has no Releases"]);
    this.#known = found;
    return state;
  }

  #report(mistakes: readonly string[]): void {
    this.#counts.mistakes += mistakes.length;
    for (const mistake of mistakes) this.#log(`  WRONG: ${mistake}`);
  }

  #log(line: string): void {
    this.options.log(`${new Date(performance.now() - this.#startedAt).toISOString().slice(11, 19)} ${line}`);
  }

  #run(...args: string[]): Promise<CommandResult> {
    return runConvoy(this.setup.system.ready.kubeconfig!, ...args);
  }

  async #require(...args: string[]): Promise<void> {
    const { code, out, err } = await this.#run(...args);
    assert.equal(code, 0, `convoy ${args.join(" ")}: ${err}`);
    if (this.options.isVerbose) this.options.log(`${out}\n${err}`);
  }
}
