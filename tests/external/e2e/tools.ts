/** Controls the pod in tools.yaml. @module */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Pod, PodCluster } from "../../support/node/pod_cluster.ts";
import { kubernetesProgram, run } from "../../support/node/run.ts";

export const TOOLS_IMAGE = "localhost/convoy-tools:test";
const NAMESPACE = "e2e-tools";

export class Tools implements AsyncDisposable {
  /** The pod's IP address. */
  address = "";

  private constructor(readonly cluster: PodCluster) {}

  static async start(cluster: PodCluster): Promise<Tools> {
    const gitCore = await run("git", ["--exec-path"]);
    await cluster.loadBusyboxImage(TOOLS_IMAGE, {
      git: join(gitCore, "git"),
      "git-http-backend": join(gitCore, "git-http-backend"),
      etcd: await kubernetesProgram("etcd"),
    });
    const tools = new Tools(cluster);
    await cluster.kubectl(`create namespace ${NAMESPACE}`);
    await cluster.kubectl(`-n ${NAMESPACE} wait serviceaccount/default --for=create`);
    await cluster.kubectl(["-n", NAMESPACE, "create", "-f", join(import.meta.dirname!, "tools.yaml")]);
    await cluster.kubectl(`-n ${NAMESPACE} wait pod/tools --for=condition=Ready --timeout=2m`);
    tools.address = await cluster.kubectl(`-n ${NAMESPACE} get pod/tools -o jsonpath={.status.podIP}`);
    return tools;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster.kubectl(`delete namespace/${NAMESPACE} pv/e2e --ignore-not-found --wait=false`);
  }

  shell(script: string, input?: string): Promise<string> {
    // The end of an empty standard input can race with the output, which is then lost.
    const stdin = input === undefined ? [] : ["-i"];
    return this.cluster.kubectl(
      ["-n", NAMESPACE, "exec", ...stdin, "tools", "-c", "http", "--", "sh", "-ec", script],
      input,
    );
  }

  /** Reserves a directory for a claim, by default the one that this pod sees as /volume. */
  async provideVolume(namespace: string, claim: string, name = "e2e", path = "/var/lib/convoy-e2e"): Promise<void> {
    const volume = `
apiVersion: v1
kind: PersistentVolume
metadata: {name: ${name}}
spec:
  capacity: {storage: 8Gi}
  accessModes: [ReadWriteOnce]
  claimRef: {namespace: ${namespace}, name: ${claim}}
  local: {path: ${path}}
  nodeAffinity:
    required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}`;
    await this.cluster.kubectl("create -f -", volume);
  }

  /** Removes a pod without letting it shut down. Even a forced deletion would send SIGTERM first. */
  async killPod({ metadata, status }: Pod): Promise<void> {
    const container = /[0-9a-f]{64}$/.exec(status.containerStatuses![0]!.containerID)?.[0];
    assert(container, `Pod ${metadata.name} has no container ID`);
    // When a container's PID 1 ends, the kernel kills its other processes.
    await this.shell(`
      for process in $(grep -ls ${container} /proc/[0-9]*/cgroup | cut -d/ -f3); do
        if grep -qs '^NSpid:.*[[:space:]]1$' /proc/$process/status; then kill -KILL $process; exit; fi
      done
      exit 1`);
    await this.cluster.kubectl(`-n ${metadata.namespace} delete pod ${metadata.name} --force`);
  }
}
