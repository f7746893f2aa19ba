/** A Helm release of the chart, in a namespace that enforces the restricted Pod Security Standard. @module */
import { join } from "node:path";
import { ROOT } from "../../../scripts/repository.ts";
import { eventually } from "../../support/base/eventually.ts";
import type { Pod, PodCluster } from "../../support/node/pod_cluster.ts";
import { kubernetesProgram } from "../../support/node/run.ts";

export const CHART: string = join(ROOT, "deploy/chart");
export const COMPONENTS: readonly string[] = ["apiserver", "controller-manager", "observer"];

export function waitFor<T>(on: string, condition: () => T | Promise<T>): Promise<NonNullable<T>> {
  return eventually(condition, { on, timeout: 120_000, every: 250 });
}

export class Installation implements AsyncDisposable {
  #failed = false;

  private constructor(
    private readonly test: Deno.TestContext,
    readonly cluster: PodCluster,
    readonly name: string,
    readonly namespace: string,
  ) {}

  /** Creates the namespace. It must be new, so that a test never touches an existing installation. */
  static async prepare(
    t: Deno.TestContext,
    cluster: PodCluster,
    name: string,
    namespace: string,
  ): Promise<Installation> {
    await cluster.kubectl(`create namespace ${namespace}`);
    await cluster.kubectl(`label namespace ${namespace} pod-security.kubernetes.io/enforce=restricted`);
    return new Installation(t, cluster, name, namespace);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Unlike helm uninstall, this also works after a failed step or an installation from install.yaml.
    const selector = `app.kubernetes.io/name=convoy,app.kubernetes.io/instance=${this.name}`;
    await this.cluster.kubectl(`delete apiservice,clusterrole,clusterrolebinding,rolebinding -A -l ${selector}`);
    await this.cluster.kubectl(`delete namespace ${this.namespace} --ignore-not-found --wait=false`);
  }

  /** Runs a test step. A failure reports diagnostics and skips the later steps, which depend on it. */
  async step(name: string, fn: () => Promise<void>): Promise<void> {
    const fail = async (cause: unknown) => {
      throw new Error(`${cause}\n\n${await this.#diagnostics()}`, { cause });
    };
    this.#failed = !await this.test.step({ name, fn: () => fn().catch(fail), ignore: this.#failed });
  }

  #diagnostics(): Promise<string> {
    return this.cluster.diagnostics(this.namespace, [
      "get apiservice v1alpha1.convoy.kumodo.io -o jsonpath={.status}",
      `-n ${this.namespace} get leases`,
      `-n ${this.namespace} get release/web gitrepository/web cluster/local -o jsonpath={..conditions}`,
    ]);
  }

  kubectl(args: string, input?: string): Promise<string> {
    return this.cluster.kubectl(`-n ${this.namespace} ${args}`, input);
  }

  helm(verb: "install" | "upgrade", values: object = {}, ...flags: string[]): Promise<string> {
    const args = [verb, this.name, CHART, "-n", this.namespace, "--values=-", "--wait", "--timeout=2m", ...flags];
    return this.cluster.helm(args, JSON.stringify(values));
  }

  /** Forwards a local port to a Service until the result is disposed. @param ports `[LOCAL]:REMOTE` */
  async forward(service: string, ports: string): Promise<AsyncDisposable & { address: string }> {
    const child = new Deno.Command(await kubernetesProgram("kubectl"), {
      args: ["-n", this.namespace, "port-forward", `service/${service}`, ports],
      env: { KUBECONFIG: this.cluster.node.kubeconfig },
      stdout: "piped",
    }).spawn();
    const [address] = new TextDecoder().decode((await child.stdout.getReader().read()).value).match(/127\S+/)!;
    return { address, [Symbol.asyncDispose]: () => child[Symbol.asyncDispose]() };
  }

  async uninstall(): Promise<void> {
    await this.cluster.helm(["uninstall", this.name, "-n", this.namespace, "--wait", "--timeout=2m"]);
    await this.waitForNoPods();
  }

  async waitForNoPods(): Promise<void> {
    await this.kubectl("wait pods -l app.kubernetes.io/name=convoy --for=delete --timeout=2m");
  }

  /** Waits until a process has exactly `count` pods, all ready, and returns them. */
  readyPods(component: string, count = 1): Promise<Pod[]> {
    return waitFor(`${count} ready ${component} pods`, async () => {
      const pods = await this.cluster.pods(this.namespace, `app.kubernetes.io/component=${component}`);
      return pods.length === count && pods.every((pod) => pod.status.containerStatuses?.[0]?.ready) ? pods : undefined;
    });
  }
}
