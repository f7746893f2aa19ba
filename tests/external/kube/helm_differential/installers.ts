/** Runs the steps of a sequence with Helm and with Convoy. @module */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { runCommandLine } from "../../../../cli/program.ts";
import { CLUSTERS, type Release, RELEASES } from "../../../../shared/api/mod.ts";
import { hasReason } from "../../../../shared/kube/client/mod.ts";
import { eventually } from "../../../support/base/mod.ts";
import { condition, hasCondition, NS, type System } from "../../../harness/system.ts";
import { pinnedProgram } from "../binaries.ts";
import type { WorkingChart } from "./chart.ts";
import type { Step } from "./sequence.ts";

/** Guards against a step that hangs. */
const TIMEOUT_MS = 180_000;

/** The result of a step. */
export interface Outcome {
  success: boolean;
  /** What the installer reported. */
  output: string;
}

/** Manages one release with the `helm` program. */
export class HelmInstaller {
  /** Whether each revision succeeded, oldest first. */
  readonly #revisions: boolean[] = [];

  constructor(readonly chart: WorkingChart, readonly namespace: string, readonly kubeconfig: string) {}

  async run({ operation }: Step): Promise<Outcome> {
    const args = {
      // --replace retries a failed first install as an install.
      install: [...await this.#chartArguments(), "--create-namespace", "--replace"],
      upgrade: [...await this.#chartArguments(), "--reset-values"],
      rollback: [String(this.#revisions.slice(0, -1).lastIndexOf(true) + 1)],
      uninstall: [],
    }[operation];
    const outcome = await this.#helm(operation, ...args, "--wait", `--timeout=${TIMEOUT_MS}ms`);
    this.#revisions.push(outcome.success);
    return outcome;
  }

  /** Returns the output of `helm template`. */
  async template(): Promise<string> {
    const { success, output } = await this.#helm("template", ...await this.#chartArguments(), "--skip-tests");
    assert.ok(success, output);
    return output;
  }

  async #chartArguments(): Promise<string[]> {
    const values = `${this.kubeconfig}.values.json`;
    await Deno.writeTextFile(values, JSON.stringify(this.chart.values));
    // The API server validates the objects anyway, and parsing its schemas is slow.
    return [this.chart.folder, `--values=${values}`, "--disable-openapi-validation"];
  }

  async #helm(command: string, ...args: string[]): Promise<Outcome> {
    const { success, stdout, stderr } = await new Deno.Command(await pinnedProgram("helm"), {
      args: [command, this.chart.name, ...args, `--namespace=${this.namespace}`],
      clearEnv: true,
      env: { KUBECONFIG: this.kubeconfig, HOME: join(dirname(this.kubeconfig), "home"), GOGC: "400" },
    }).output();
    return { success, output: new TextDecoder().decode(success ? stdout : stderr) };
  }
}

/** Manages one Release with default settings. Its Cluster, GitRepository and target namespace have the same name. */
export class ConvoyInstaller {
  #rollouts = 0;
  #pinned = false;

  constructor(readonly chart: WorkingChart, readonly name: string, readonly system: System) {}

  async run({ operation }: Step): Promise<Outcome> {
    if (operation === "uninstall") return await this.#uninstall();
    if (operation === "rollback") await this.#cli("rollback");
    else await this.#deploy();
    this.#pinned = operation === "rollback";

    const isFinished = (release: Release): boolean => {
      const { history = [], observedGeneration } = release.status ?? {};
      if (observedGeneration !== release.metadata.generation) return false;
      if (hasCondition(release, "Applied", "False", "RenderFailed")) return true;
      return history.length > this.#rollouts && history.at(-1)!.result !== "Progressing";
    };
    const release = await this.#waitFor("the end of the rollout", isFinished);
    const output = describeConditions(release);
    assert.equal(release.status!.history?.length, ++this.#rollouts, `A step must cause one rollout:\n${output}`);
    const success = condition(release, "RolloutSucceeded")?.status === "True";
    if (success) {
      await this.#waitFor(
        "all conditions",
        (r) => ["Applied", "InSync", "Healthy"].every((type) => hasCondition(r, type, "True")),
      );
    }
    return { success, output };
  }

  #waitFor(on: string, isReached: (release: Release) => boolean): Promise<Release> {
    return eventually(async () => {
      const release = await this.system.release(this.name);
      if (!isReached(release)) throw new Error(describeConditions(release));
      return release;
    }, { timeout: TIMEOUT_MS, every: 200, on });
  }

  async #deploy(): Promise<void> {
    const { chart, name, system } = this;
    const addRelease = (suspend: boolean) =>
      system.addRelease(name, {
        cluster: name,
        spec: {
          suspend,
          source: { git: { repository: name, path: "chart" } },
          createNamespace: {},
          // Turn off `restartOnConfigChange`, because Helm does not restart a workload when its configuration changes.
          render: {
            targetNamespace: name,
            restartOnConfigChange: false,
            helm: { releaseName: chart.name, values: chart.values },
          },
        },
      });
    // Suspending makes the commit, the values and the end of a pin one change, as they are for Helm.
    await addRelease(true);
    await eventually(async () => {
      const spec = { url: chart.repository.url, ref: { commit: chart.commit }, interval: "1h" };
      return (await system.addRepository(spec, name)).status?.artifact?.revision.includes(chart.commit);
    }, { timeout: TIMEOUT_MS, every: 100, on: `the fetch of ${name}` });
    if (this.#pinned) await this.#cli("unpin");
    await addRelease(false);
  }

  async #uninstall(): Promise<Outcome> {
    const { name, system } = this;
    await system.client.delete(RELEASES, { namespace: NS, name });
    await eventually(
      () => system.release(name).then((r) => assert.fail(describeConditions(r)), (e) => hasReason(e, "NotFound")),
      { timeout: TIMEOUT_MS, every: 100, on: `the deletion of ${name}` },
    );
    await system.client.delete(CLUSTERS, { namespace: NS, name });
    return { success: true, output: "" };
  }

  async #cli(command: string): Promise<void> {
    const output: string[] = [];
    const print = (text: string) => void output.push(text);
    const args = [command, this.name, `--kubeconfig=${this.system.ready.kubeconfig}`];
    const version = { convoy: "", deno: "", platform: "" };
    assert.equal(await runCommandLine(args, { print, printError: print, version }), 0, output.join("\n"));
  }
}

function describeConditions({ status }: Release): string {
  return (status?.conditions ?? []).map((c) => `${c.type}=${c.status} ${c.reason}: ${c.message}`).join("\n");
}
