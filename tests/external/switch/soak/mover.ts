/**
 * Moves one application between Convoy and Argo CD or Flux with `convoy switch`, as a user does, and checks the cluster
 * after each command.
 * @module
 */
import assert from "node:assert/strict";
import { wait } from "../../../../scripts/bench/convoy_process.ts";
import { type Release, RELEASES } from "../../../../shared/api/mod.ts";
import { NS } from "../../../harness/hub_user.ts";
import { eventually } from "../../../support/base/mod.ts";
import type { Random } from "../../../random/history/random.ts";
import type { Result } from "./convoy.ts";
import { type Fleet, until } from "./fleet.ts";
import { type Application, ROOT, type Tool } from "./tool.ts";

export type Victim = "the command" | "Convoy";
type Deployer = "Convoy" | Tool["title"];

const FLAGS = ["--yes", "--timeout=120"];
/**
 * How long to wait until `convoy status` suggests a recovery command after an interrupted switch. The wait is long
 * because the status can show a killed `convoy switch` as running for up to a minute.
 */
const GAP_MS = 120_000;
const MAX_REFUSALS = 30;

export interface Reporter {
  count(event: string): void;
  log(line: string): void;
  /** Receives the output of each command. */
  trace(text: string): void;
}

export class Mover {
  #version = 1;
  /**
   * How many writes of the application the audit log had when `deploy` started. Only the tool that should now deploy
   * the application may make further writes.
   */
  #checkedWrites = 0;
  readonly #release: string;

  constructor(private readonly fleet: Fleet, readonly application: Application, private readonly reporter: Reporter) {
    this.#release = fleet.tool.locate(application).release;
  }

  /**
   * Switches the application to Convoy, or back to Argo CD or Flux. Call it right after the newest commit has been
   * applied.
   * @param victim the process to kill at a random moment during the switch
   * @returns whether `victim` was killed. It is false if the command ended before that moment
   */
  async move(target: Deployer, random: Random, victim?: Victim): Promise<boolean> {
    const args = ["switch", this.#release, ...target === "Convoy" ? [] : ["--back"]];
    let hasKilled = false;
    let deployer: Deployer;
    do {
      await wait(random.pick([0, 0, 0, 100, 500]));
      const outcome = await this.#run(args, random, hasKilled ? undefined : victim);
      hasKilled ||= outcome === "killed";
      deployer = outcome === "succeeded" ? target : await this.#recover(random);
      await this.deploy(deployer);
    } while (deployer !== target);
    return hasKilled;
  }

  /** Checks that only `expected` is set to deploy the application, and that it alone applies the next commit. */
  async deploy(expected: Deployer): Promise<void> {
    const { fleet, application } = this;
    this.#checkedWrites = fleet.audit.list(application.name).length;
    assert.deepEqual(await this.#listDeployers(), [expected], `Only ${expected} should be set to deploy`);
    const version = ++this.#version;
    await fleet.push(application, version);
    const writes = await until(`${expected} to apply version ${version}`, () => {
      const writes = fleet.audit.list(application.name);
      return writes.some((write) => write.version === version) ? writes : undefined;
    });
    const versions = writes.map((write) => write.version);
    const isOrdered = versions.every((one, index) => one >= (versions[index - 1] ?? 1));
    assert.ok(isOrdered, `The application was deleted, or went back to an older version: ${versions}`);
    const isAlone = writes.slice(this.#checkedWrites).every(({ isByConvoy }) => isByConvoy === (expected === "Convoy"));
    assert.ok(
      isAlone,
      `Another tool than ${expected} has written: ${JSON.stringify(writes.slice(this.#checkedWrites))}`,
    );
    assert.deepEqual(await this.#listDeployers(), [expected], `Only ${expected} should still be set to deploy`);
  }

  /**
   * Runs `convoy switch`, and retries while the command refuses to start. It refuses until Convoy has compared the
   * newest commit with the cluster.
   */
  async #run(args: string[], random: Random, victim?: Victim): Promise<"succeeded" | "killed" | "cut off"> {
    const { fleet: { convoy }, reporter } = this;
    for (let refusals = 0;; refusals++) {
      await convoy.untilReady();
      const { epoch } = convoy;
      const { code, output, hasKilled } = await this.#runAndKill(args, random, victim);
      reporter.trace(`convoy ${args.join(" ")}: exit ${code}\n${output}`);
      if (hasKilled) return "killed";
      if (code === 0) return "succeeded";
      if (epoch % 2 === 1 || convoy.epoch !== epoch) {
        reporter.count("commands cut off by a kill of Convoy that was meant for another");
        return "cut off";
      }
      const isRefused = output.includes("Nothing was changed") && refusals < MAX_REFUSALS;
      assert.ok(isRefused, `convoy ${args.join(" ")} has failed without a kill:\n${output}`);
      reporter.count("refusals that changed nothing");
      await wait(1_000);
    }
  }

  /**
   * Runs `convoy switch`, which prints a numbered list of its steps. If `victim` is set, kills that process shortly
   * after a random one of those steps has started.
   */
  async #runAndKill(args: string[], random: Random, victim?: Victim): Promise<Result & { hasKilled: boolean }> {
    const { fleet: { convoy }, reporter } = this;
    if (!victim) return { ...await convoy.run([...args, ...FLAGS]), hasKilled: false };
    const [position, delay] = [random.next(), random.pick([10, 30, 100, 300])];
    let timer: ReturnType<typeof setTimeout> | undefined;
    let hasKilled = false;
    const result = await convoy.spawn([...args, ...FLAGS], (text, child) => {
      const steps = text.match(/(?<=^ +)\d+\. .*/gm) ?? [];
      const index = Math.floor(position * steps.length);
      const done = text.match(/^done: /gm)?.length ?? 0;
      if (!steps[index] || done < index || text.includes("Blocked:")) return;
      timer ??= setTimeout(() => {
        try {
          if (victim === "Convoy") convoy.kill();
          else child.kill("SIGKILL");
        } catch {
          return; // The command has just exited.
        }
        hasKilled = true;
        reporter.count(`kills of ${victim}`);
        reporter.log(`${args.join(" ")}: killed ${victim} ${delay} ms into step ${steps[index]}`);
      }, delay);
    });
    clearTimeout(timer);
    return { ...result, hasKilled };
  }

  /**
   * Returns which tool deploys the application after an interrupted switch. If none does, it first runs one of the
   * commands that `convoy status` suggests.
   */
  async #recover(random: Random): Promise<Deployer> {
    const { fleet: { convoy }, reporter } = this;
    for (;;) {
      const next = await eventually(async (): Promise<Deployer | string[]> => {
        const [deployer, ...others] = await this.#listDeployers();
        if (deployer && others.length === 0) return deployer;
        if (deployer) return [];
        const { output } = await convoy.run(["status", this.#release]);
        const named = new Set(output.match(/(?<=convoy )switch [\w.]*\w( -n \w+)?( --back)?/g));
        assert.ok(named.size >= 2, `No tool deploys the application, and the status says:\n${output}`);
        return [...named];
      }, { on: "the commands that continue and undo the switch", timeout: GAP_MS, every: 2_000 });
      if (typeof next === "string") return next;
      assert.ok(next.length > 0, "Both tools are set to deploy");
      const line = random.pick(next);
      reporter.log(`The status names: convoy ${line}`);
      reporter.count("commands taken from the status");
      if (await this.#run(line.split(" "), random) !== "succeeded") continue;
      return line.endsWith("--back") ? this.fleet.tool.title : "Convoy";
    }
  }

  /**
   * Lists the tools that are set to deploy the application. It first waits until the application's Release agrees with
   * the `ROOT` Release, which generates it. If `ROOT` lists the application as switched to Convoy, `observeOnly` must
   * be off, and otherwise it must be on.
   */
  async #listDeployers(): Promise<Deployer[]> {
    const { fleet: { convoy, tool, site }, application } = this;
    const { resource, namespace } = tool.locate(application);
    const read = (name: string): Promise<Release> => convoy.client.get<Release>(RELEASES, { namespace: NS, name });
    const { spec } = await until(`${this.#release} to agree with its root`, async () => {
      const { switched = [] } = (await read(ROOT)).spec.render.convert!;
      const isSwitched = switched.some(({ object }) => object.endsWith(`/${application.name}`));
      const release = await read(this.#release);
      return isSwitched === !release.spec.observeOnly ? release : undefined;
    });
    const object = await site.client.get(resource, { namespace, name: application.name });
    if (!spec.observeOnly) return tool.isActive(object) ? [tool.title, "Convoy"] : ["Convoy"];
    return tool.isActive(object) && tool.isUpdated(object) ? [tool.title] : [];
  }

  /** Returns the application's Argo CD or Flux object and the output of `convoy status`, to help debug a failure. */
  async describe(): Promise<string> {
    const { fleet: { convoy, tool, site }, application: { name } } = this;
    const { resource, namespace } = tool.locate(this.application);
    const object = await site.client.get(resource, { namespace, name });
    delete object.metadata.managedFields;
    const { output } = await convoy.run(["status", this.#release]);
    return `${JSON.stringify(object)}\n${output}`;
  }
}
