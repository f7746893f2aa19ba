/** A disposable one-node cluster that runs real pods: the one in KUBECONFIG, or else a local node. @module */
import { join } from "node:path";
import { createKubeClient, type KubeClient, kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { buildBusyboxImage, listMissingImageTools } from "./busybox_image.ts";
import { localNodeSkipReason, startLocalNode, type TestNode } from "./local_node.ts";
import { kubernetesProgram, run } from "./run.ts";
import { trackLeftovers } from "../cluster/leftovers.ts";

/** The fields of a Pod that tests read. */
export interface Pod {
  metadata: { name: string; namespace: string; uid: string; deletionTimestamp?: string };
  status: { podIP?: string; containerStatuses?: { containerID: string; ready: boolean; restartCount: number }[] };
}

/** Returns why tests with real pods must be skipped. They never are if KUBECONFIG selects a cluster. */
export function podClusterSkipReason(): string | undefined {
  if (Deno.env.get("KUBECONFIG")) return undefined;
  const missing = listMissingImageTools();
  return localNodeSkipReason() ?? (missing.length > 0 ? `test images need ${missing.join(", ")}` : undefined);
}

export class PodCluster implements AsyncDisposable {
  /** @param dir A temporary directory that is removed with the cluster. */
  private constructor(
    readonly node: TestNode,
    readonly client: KubeClient,
    readonly dir: string,
    private readonly cleanup: AsyncDisposableStack,
  ) {}

  static async start(): Promise<PodCluster> {
    const kubeconfig = Deno.env.get("KUBECONFIG");
    await using cleanup = new AsyncDisposableStack();
    const node = cleanup.use(kubeconfig ? await useExistingNode(kubeconfig) : await startLocalNode());
    const client = createKubeClient(await kubeconfigFileTransport(node.kubeconfig), { requestTimeoutMs: 10_000 });
    cleanup.defer(() => client.close());
    if (kubeconfig) cleanup.use(await trackLeftovers(client));
    const dir = await Deno.makeTempDir({ prefix: "convoy-pods-" });
    cleanup.defer(() => Deno.remove(dir, { recursive: true }));
    return new PodCluster(node, client, dir, cleanup.move());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cleanup.disposeAsync();
  }

  /** Runs kubectl. A string is split at spaces. */
  async kubectl(args: string | string[], input?: string): Promise<string> {
    const flags = [`--kubeconfig=${this.node.kubeconfig}`, `--cache-dir=${this.dir}`];
    return run(await kubernetesProgram("kubectl"), flags.concat(Array.isArray(args) ? args : args.split(" ")), input);
  }

  async helm(args: string[], input?: string): Promise<string> {
    return run(await kubernetesProgram("helm"), [`--kubeconfig=${this.node.kubeconfig}`, ...args], input);
  }

  /** Builds and loads an image with BusyBox, `programs` and `files`. */
  async loadBusyboxImage(image: string, programs: Record<string, string> = {}, files: string[] = []): Promise<void> {
    const archive = join(this.dir, `${crypto.randomUUID()}.tar`);
    await buildBusyboxImage(image, archive, { programs, files });
    await this.node.loadImage(archive);
  }

  /** Lists the pods that match a label selector and are not terminating. */
  async pods(namespace: string, selector = ""): Promise<Pod[]> {
    const path = `/api/v1/namespaces/${namespace}/pods?labelSelector=${encodeURIComponent(selector)}`;
    const { items } = await this.client.raw<{ items: Pod[] }>({ method: "GET", path });
    return items.filter((pod) => !pod.metadata.deletionTimestamp);
  }

  /** Returns a namespace's pods, warnings and logs, and the output of the kubectl commands in `extra`. */
  async diagnostics(namespace: string, extra: string[] = []): Promise<string> {
    const commands = [
      "get pods -A -o wide",
      `-n ${namespace} get events --field-selector=type=Warning,reason!=MissingClusterDNS`,
      ...extra,
    ];
    for (const { metadata, status } of await this.pods(namespace).catch(() => [])) {
      const logs = `-n ${namespace} logs ${metadata.name} --tail=40`;
      commands.push(logs, ...(status.containerStatuses?.[0]?.restartCount ? [`${logs} --previous`] : []));
    }
    const outputs = await Promise.all(commands.map((c) => this.kubectl(`--request-timeout=10s ${c}`).catch(String)));
    return commands.map((command, index) => `$ kubectl ${command}\n${outputs[index]}`).join("\n\n");
  }
}

/** @throws Error unless the cluster is known to be disposable and to accept images. */
export async function useExistingNode(kubeconfig: string): Promise<TestNode> {
  const context = await run(await kubernetesProgram("kubectl"), ["config", "current-context"]);
  const kindName = /^kind-(.+)/.exec(context)?.[1];
  const loader = Deno.env.get("CONVOY_LOAD_IMAGE") ?? (kindName && `kind load image-archive --name ${kindName}`);
  if (!loader) {
    throw new Error(
      `Cannot load images: the context ${context} is not a kind cluster. Unset KUBECONFIG to use a local cluster. ` +
        "If the cluster is disposable, set CONVOY_LOAD_IMAGE to a command that loads an image archive into it",
    );
  }
  const [program, ...args] = loader.split(" ");
  return { kubeconfig, loadImage: (archive) => run(program!, [...args, archive]), async [Symbol.asyncDispose]() {} };
}
