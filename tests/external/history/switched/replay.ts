/** Switches a repository from the real Argo CD to Convoy while its commits arrive. It needs a network namespace. @module */
import assert from "node:assert/strict";
import { loadavg } from "node:os";
import { dirname } from "node:path";
import { type Application, APPLICATIONS, isSkipped, REFRESH } from "../../../../cli/switch/argocd/application.ts";
import { type Hub, startHub } from "../../../../scripts/bench/rollout/hub.ts";
import { GIT_REPOSITORIES, type Release, RELEASES } from "../../../../shared/api/mod.ts";
import { mapLimit } from "../../../../shared/base/runtime/mod.ts";
import { HubUser } from "../../../harness/hub_user.ts";
import { type CommandResult, runConvoy } from "../../../harness/run_convoy.ts";
import { condition, NS, targetResource } from "../../../harness/system.ts";
import { eventually } from "../../../support/base/mod.ts";
import { pinnedProgram } from "../../kube/binaries.ts";
import type { Step } from "../followed/history.ts";
import {
  awaitInstallation,
  type FollowedOptions,
  type FollowedSetup,
  ROOT,
  startFollowed,
} from "../followed/replay.ts";
import { formatList } from "../generated/answers.ts";
import { type Fleet, listDifferences } from "../generated/oracle.ts";
import { HelmOutput } from "./helm_output.ts";
import { type Cost, formatCost, getMedians, measureUpdates, readProcesses, type Tool } from "./measure.ts";
import { assignSteps, readSchedule } from "./schedule.ts";

const PODS = targetResource("", "v1", "pods", "Pod");
const SECONDS = { install: 300, commit: 120, refused: 15, cluster: 30 };

export interface SwitchedOptions extends FollowedOptions {
  /** The name of the Application that is switched first. `paths` has the file with its image tag. */
  application: string;
  /** The first commit that Convoy deploys without Argo CD. */
  finishBefore: string;
}

/** The output of `convoy switch -o json`. */
interface Report {
  gitChanges: string[];
  skipped?: { object: string; causes: string[] }[];
}

/** Returns whether the replay has passed. The measurements do not count for that. */
export async function replaySwitched(options: SwitchedOptions): Promise<boolean> {
  await using stack = new AsyncDisposableStack();
  const groups = readSchedule(options, options.finishBefore);
  const setup = await startFollowed(stack, Object.values(groups).flat(), options);
  const steps = assignSteps(groups, setup.history.steps);
  const replay = new Replay(setup, stack.use(await startHub()), await HelmOutput.create(stack, setup), options);
  await replay.install(steps.start[0]!);
  await replay.switchOneAndBack(steps.oneApplication);
  for (const step of steps.returned) await replay.deployWithArgoCd(step);
  await replay.measure("Argo CD, refreshing its root", await replay.getArgoCd(false), steps.argoRoot);
  await replay.measure("Argo CD, refreshing all", await replay.getArgoCd(true), steps.argoWebhook);
  await replay.switchRoot(steps.argoWebhook.at(-1)!);
  await replay.measure("Convoy", replay.getConvoy(), steps.convoy);
  await replay.deployAlone(steps.finished);
  return replay.hasPassed;
}

class Replay {
  readonly #startedAt = performance.now();
  readonly #user: HubUser;
  #mistakes = 0;
  #fleet: Fleet = new Map();
  /** Why the API server refuses applications of that fleet. */
  readonly #problems = new Map<string, string>();

  constructor(
    private readonly setup: FollowedSetup,
    private readonly hub: Hub,
    private readonly helm: HelmOutput,
    private readonly options: SwitchedOptions,
  ) {
    this.#user = new HubUser(hub.convoy.client);
  }

  get hasPassed(): boolean {
    return this.#mistakes === 0;
  }

  async install(step: Step): Promise<void> {
    const { cluster, history } = this.setup;
    await awaitInstallation(this.setup, (line) => this.#log(line));
    await this.#user.addCluster(ROOT, cluster.kubeconfig);
    await this.#require("bootstrap", "--from", "argocd", "--cluster", ROOT, "--git", history.url, "--branch", "main");
    // Convoy must not fetch while Argo CD is measured.
    const key = { namespace: NS, name: (await this.#user.release(ROOT)).spec.source.git!.repository };
    await this.#user.client.patch(GIT_REPOSITORIES, key, { type: "merge", body: { spec: { interval: "24h" } } });
    await this.#untilObserved(step);
    this.#log(`Convoy observes ${(await this.#readReleases()).size} Releases`);
  }

  async switchOneAndBack(steps: readonly Step[]): Promise<void> {
    const { application } = this.options;
    const name = (await this.#readReleases()).get(application)?.metadata.name;
    if (!name) throw new Error(`Application ${application} has no Release. Check --switch`);
    await this.#keepingPods(() => this.#switch(name, "--ignore-restrictions"));
    const stopped = await this.#readApplication();
    this.#log(`Switched ${name}`);
    for (const step of steps) {
      await this.getConvoy().push(step);
      await this.setup.cluster.sync(step.paths);
      await this.#require("wait", name, "--revision", step.sha, `--timeout=${SECONDS.commit}`);
      this.#fleet = await this.helm.render(step, application);
      await this.#compare([application], 0);
      const now = await this.#readApplication();
      const hasSynced = now.status?.operationState?.startedAt !== stopped.status?.operationState?.startedAt;
      if (hasSynced || !isSkipped(now)) this.#report([`Argo CD has resumed ${application}`]);
      this.#log(`Convoy deployed ${name}: ${step.title}`);
    }
    await this.#keepingPods(async () => {
      await this.#switch(name, "--back");
      await eventually(async () => (await this.#readApplication()).status?.sync?.status === "Synced", {
        on: `Argo CD's sync of ${application}`,
        timeout: SECONDS.commit * 1000,
        every: 500,
      });
      await this.setup.cluster.sync([]);
    });
    await this.#compare([application], 0);
    this.#log(`Switched ${name} back at its newest tag`);
  }

  async deployWithArgoCd(step: Step): Promise<void> {
    await this.getConvoy().push(step);
    await this.setup.cluster.sync(step.paths);
    await this.#untilObserved(step);
    this.#log(`Argo CD deployed ${step.commits.length} commits up to ${step.title}`);
  }

  async switchRoot(step: Step): Promise<void> {
    await this.getConvoy().push(step);
    await this.#untilObserved(step);
    this.#log("Switching the root");
    await this.#keepingPods(async () => {
      await this.#switch(ROOT, "--ignore-restrictions");
      this.#log("Switched the root");
      const { skipped = [] } = await this.#switch(ROOT, "--finish");
      const deploying = await this.#listDeploying();
      this.#log(`Finished. Convoy deploys ${deploying.length} applications, and ${skipped.length} stay with Argo CD`);
      for (const { object, causes } of skipped) this.#log(`  ${object}: ${causes.join(" ").slice(0, 500)}`);
      await this.setup.cluster.argoCd[Symbol.asyncDispose]();
      await this.#advance(step);
      const left = [...this.#fleet.keys()].filter((name) => !deploying.includes(name));
      this.#log(`Stopped Argo CD. Helm renders ${this.#fleet.size} applications. No tool deploys ${formatList(left)}`);
      await this.#compare(deploying, 0);
    });
  }

  /** Fetches each step when the commits of the previous one have their results. */
  async deployAlone(steps: readonly Step[]): Promise<void> {
    const { target } = this.setup.cluster;
    let changing = 0;
    for (const step of steps) {
      const changed = await this.#advance(step);
      await this.getConvoy().push(step);
      // A refused application is retried for minutes, as in Argo CD. The next commits arrive meanwhile.
      const seconds = changed.some((name) => this.#problems.has(name)) ? SECONDS.refused : SECONDS.commit;
      const removed = changed.filter((name) => !this.#fleet.has(name));
      let failures = await this.#waitForCommits(step, seconds);
      if (removed.length > 0 && failures.some((one) => one.includes("--confirm-prune"))) {
        this.#log(`Confirming the removal of ${formatList(removed)}`);
        await this.#require("sync", ROOT, "--confirm-prune", "--wait", `--timeout=${seconds}`);
        failures = await this.#waitForCommits(step, seconds);
      }
      const deploying = await this.#listDeploying();
      const own = changed.filter((name) => deploying.includes(name));
      const broken = own.filter((name) => this.#problems.has(name));
      if (own.length > 0) changing++;
      this.#log(`wait ${failures.length > 0 ? "FAILED" : "passed"} for ${formatList(own)}: ${step.title}`);
      for (const failure of failures) this.#log(`  ${failure.slice(0, 500)}`);
      // A commit that changes only a remote chart has no expected result.
      const isRight = broken.length > 0
        ? failures.some((one) => broken.some((name) => one.includes(name)))
        : failures.length === 0;
      if (!isRight && own.length > 0) {
        this.#report([`the API server refuses ${formatList(broken)}`]);
      }
      await this.#compare(own, failures.length > 0 ? SECONDS.cluster : 0);
    }
    const deploying = await this.#listDeploying();
    await this.#compare(deploying, 0);
    this.#report(await target.listLeftovers(this.#fleet.values(), [...this.#problems.keys()]));
    const objects = deploying.flatMap((name) => this.#fleet.get(name)?.objects ?? []);
    const { memory } = await readProcesses(this.getConvoy().pids);
    this.#log(
      `${steps.flatMap(({ commits }) => commits).length} commits in ${steps.length} fetches, of which ${changing} ` +
        `changed an application. Convoy deploys ${deploying.length} applications with ${objects.length} objects and ` +
        `hooks, and has ${memory.toFixed(0)} MiB. The API server refuses ${formatList([...this.#problems.keys()])}.`,
    );
    this.#log(`Convoy made ${this.#mistakes} mistakes.`);
  }

  /** Returns the errors. */
  async #waitForCommits({ commits }: Step, seconds: number): Promise<string[]> {
    const failures: string[] = [];
    for (const { sha } of commits) {
      const { code, err } = await this.#run("wait", ROOT, "--revision", sha, `--timeout=${seconds}`);
      if (code !== 0) failures.push(err.split("\n").at(-1)!);
    }
    return failures;
  }

  /** The last step only restores the tag. */
  async measure(title: string, tool: Tool, steps: readonly Step[]): Promise<void> {
    this.#log(`Measuring ${title}, at a load of ${loadavg()[0]!.toFixed(1)}`);
    const costs: Cost[] = (await measureUpdates(this.setup.cluster.target.client, tool, steps)).slice(0, -1);
    for (const cost of costs) this.#log(`  ${formatCost(cost)}`);
    this.#log(`Measured ${title}, at a load of ${loadavg()[0]!.toFixed(1)}. Medians: ${formatCost(getMedians(costs))}`);
  }

  /** @param refreshesAll as Argo CD's webhook does for Applications without `manifest-generate-paths` */
  async getArgoCd(refreshesAll: boolean): Promise<Tool> {
    const { cluster: { argoCd, target: { client } }, history, first } = this.setup;
    const body = { metadata: { annotations: { [REFRESH]: "normal" } } };
    const refreshed = (await client.list<Application>(APPLICATIONS)).items.filter(({ metadata, spec }) =>
      refreshesAll ? spec.source?.repoURL === history.url : metadata.name === first.metadata.name
    );
    return {
      pids: [...argoCd.pids].filter(([name]) => !name.includes("applicationset")).map(([, pid]) => pid),
      push: async (step) => {
        await history.moveBranch("main", step);
        await mapLimit(
          refreshed,
          ({ metadata }) => client.patch(APPLICATIONS, metadata, { type: "merge", body }),
        );
      },
      settle: async () => {
        const isIdle = ({ metadata, operation, status }: Application): boolean =>
          !metadata.annotations?.[REFRESH] && !operation && status?.operationState?.phase !== "Running";
        const options = { on: "Argo CD", timeout: SECONDS.install * 1000, every: 1_000 };
        await eventually(async () => isIdle(await this.#readApplication()), options);
      },
    };
  }

  getConvoy(): Tool {
    const { hub, setup: { history }, options } = this;
    return {
      pids: [hub.convoy.pid],
      async push(step) {
        await history.moveBranch("main", step);
        await hub.sendWebhook(history.url);
      },
      settle: async () => {
        const isDone = (release: Release): boolean =>
          release.spec.convertedFrom?.name === options.application &&
          condition(release, "RolloutSucceeded")?.status === "True" &&
          release.status?.observedGeneration === release.metadata.generation;
        await hub.releases.waitFor("rollouts have succeeded", 1, isDone);
      },
    };
  }

  /** Runs `convoy switch`. If that asks for a parent's edit, it runs the printed command and tries again. */
  async #switch(...args: string[]): Promise<Report> {
    const command = ["switch", ...args, "--yes", "-o", "json", `--timeout=${SECONDS.install}`];
    let result = await this.#run(...command);
    const edits = result.code === 0 ? [] : (JSON.parse(result.out || "{}") as Partial<Report>).gitChanges ?? [];
    for (const edit of edits) {
      const line = /^ *(kubectl .*)$/m.exec(edit)?.[1];
      if (!line) throw new Error(`The replay cannot make this change: ${edit}`);
      this.#log(`Editing the parent: ${line}`);
      const env = {
        KUBECONFIG: this.setup.cluster.target.plane.kubeconfig,
        PATH: dirname(await pinnedProgram("kubectl")),
      };
      const { success, stderr } = await new Deno.Command("/bin/sh", { args: ["-c", line], env }).output();
      assert(success, new TextDecoder().decode(stderr));
    }
    if (edits.length > 0) result = await this.#run(...command);
    assert.equal(result.code, 0, `convoy ${command.join(" ")}: ${result.err}`);
    if (this.options.isVerbose) this.options.log(result.err);
    return JSON.parse(result.out);
  }

  /** Reports each Pod that appears or disappears meanwhile. Those of Jobs are only counted, because each first sync runs hooks. */
  async #keepingPods(action: () => Promise<unknown>): Promise<void> {
    const read = async (): Promise<Map<string, { name: string; isJob: boolean }>> =>
      new Map(
        (await this.setup.cluster.target.client.list(PODS)).items
          .filter(({ metadata }) => !metadata.deletionTimestamp).map(({ metadata }) => [
            metadata.uid!,
            { name: metadata.name!, isJob: metadata.ownerReferences?.[0]?.kind === "Job" },
          ]),
      );
    const before = await read();
    await action();
    const after = await read();
    const kept = [...before].filter(([, { isJob }]) => !isJob);
    const removed = kept.filter(([uid]) => !after.has(uid));
    const added = [...after].filter(([uid]) => !before.has(uid)).map(([, pod]) => pod);
    const jobs = added.filter(({ isJob }) => isJob).length;
    this.#report(removed.map(([, { name }]) => `Pod ${name} is gone`));
    this.#report(added.filter(({ isJob }) => !isJob).map(({ name }) => `Pod ${name} is new`));
    this.#log(`${kept.length - removed.length} of ${kept.length} Pods kept running, and Jobs started ${jobs}`);
  }

  /** Renders the step with Helm, and returns the applications whose objects change. */
  async #advance(step: Step): Promise<string[]> {
    const before = this.#fleet;
    this.#fleet = await this.helm.render(step);
    const changed = listDifferences(before, this.#fleet, "output");
    for (const name of changed) {
      const problem = this.#fleet.has(name) && await this.setup.cluster.target.findProblem(this.#fleet.get(name)!);
      if (problem) this.#problems.set(name, problem);
      else this.#problems.delete(name);
    }
    return changed;
  }

  async #compare(names: readonly string[], seconds: number): Promise<void> {
    for (const name of names.filter((name) => this.#fleet.has(name) && !this.#problems.has(name))) {
      const list = (): Promise<string[]> => this.setup.cluster.target.listDifferences(this.#fleet.get(name)!);
      const isEmpty = async (): Promise<boolean> => (await list()).length === 0;
      if (seconds > 0) await eventually(isEmpty, { timeout: seconds * 1000, every: 500 }).catch(() => {});
      this.#report(await list());
    }
  }

  /** Waits until each Release that has a Render of the commit has compared it with the cluster. */
  async #untilObserved({ sha, title }: Step): Promise<void> {
    const hasCommit = ({ status }: Release): boolean =>
      Boolean(status?.source?.revision.endsWith(sha) && status.appliedGeneration);
    await this.#user.until(ROOT, hasCommit, `the commit ${title}`, SECONDS.install * 1000);
    const argo = await this.setup.cluster.readResults();
    await eventually(async () => {
      const releases = await this.#readReleases();
      const pending = [...argo].filter(([, { isRendered, outOfSync }]) => isRendered && outOfSync.length === 0)
        .map(([id]) => id.split("/").at(-1)!).filter((name) => releases.has(name) && !isInSync(releases.get(name)!));
      if (releases.size === 0 || pending.length > 0) throw new Error(`not in sync: ${formatList(pending)}`);
      return true;
    }, { on: "the observing Releases", timeout: SECONDS.install * 1000, every: 2_000 });
  }

  /** Returns the converted Releases by the name of their Application. */
  async #readReleases(): Promise<Map<string, Release>> {
    const { items } = await this.#user.client.list<Release>(RELEASES);
    return new Map(items.flatMap((one) => one.spec.convertedFrom ? [[one.spec.convertedFrom.name, one]] : []));
  }

  async #listDeploying(): Promise<string[]> {
    return [...await this.#readReleases()].filter(([, { spec }]) => !spec.observeOnly).map(([name]) => name);
  }

  #readApplication(): Promise<Application> {
    const { namespace, application: name } = this.options;
    return this.setup.cluster.target.client.get<Application>(APPLICATIONS, { namespace, name });
  }

  #report(mistakes: readonly string[]): void {
    this.#mistakes += mistakes.length;
    for (const mistake of mistakes) this.#log(`  WRONG: ${mistake}`);
  }

  #log(line: string): void {
    this.options.log(`${new Date(performance.now() - this.#startedAt).toISOString().slice(11, 19)} ${line}`);
  }

  #run(...args: string[]): Promise<CommandResult> {
    return runConvoy(String(this.hub.convoy.ready.kubeconfig), ...args);
  }

  async #require(...args: string[]): Promise<void> {
    const { code, err } = await this.#run(...args);
    assert.equal(code, 0, `convoy ${args.join(" ")}: ${err}`);
  }
}

function isInSync(release: Release): boolean {
  const { metadata, status } = release;
  const renderRef = status?.next?.renderRef;
  return status?.observedGeneration === metadata.generation && condition(release, "InSync")?.status === "True" &&
    (!renderRef || Boolean(status?.checkedRenderRef?.startsWith(renderRef)));
}
