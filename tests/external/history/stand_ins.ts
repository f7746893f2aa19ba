/** Does the work of a cloud and of operators on a control plane with simulated Pods. @module */
import { silentLogger, sleep, systemClock } from "../../../shared/base/runtime/mod.ts";
import { createInformer, type KubeClient, type KubeObject, type Resource } from "../../../shared/kube/client/mod.ts";
import { targetResource } from "../../harness/system.ts";

const CLAIMS = targetResource("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim");
const VOLUMES = targetResource("", "v1", "persistentvolumes", "PersistentVolume", false);
const SERVICES = targetResource("", "v1", "services", "Service");
const PODS = targetResource("", "v1", "pods", "Pod");
const INGRESSES = targetResource("networking.k8s.io", "v1", "ingresses", "Ingress");
const fieldManager = "cloud";
const RETRIES = 3;

export type LiveObject = KubeObject & { spec?: Record<string, unknown>; status?: Record<string, unknown> };

export class StandIns implements Disposable {
  readonly #abort = new AbortController();

  /** Starts to provide volumes and the addresses of load balancers. */
  constructor(private readonly client: KubeClient) {
    this.#serve(CLAIMS, async ({ metadata: { namespace, name, uid }, spec = {} }) => {
      if (spec.volumeName) return;
      const { accessModes, storageClassName, volumeMode, resources } = spec;
      const capacity = Object(resources).requests;
      const claimRef = { namespace, name, uid };
      const volume = { accessModes, storageClassName, volumeMode, capacity, claimRef, hostPath: { path: "/unused" } };
      const object = { apiVersion: "v1", kind: VOLUMES.kind, metadata: { name: uid! }, spec: volume };
      await client.create(VOLUMES, object, { fieldManager });
    });
    for (const resource of [SERVICES, INGRESSES]) {
      this.#serve(resource, async (object) => {
        const { spec, status } = object;
        if (Object(status?.loadBalancer).ingress || resource === SERVICES && spec!.type !== "LoadBalancer") return;
        await this.#writeStatus(resource, object, { loadBalancer: { ingress: [{ hostname: "balancer.invalid" }] } });
      });
    }
  }

  [Symbol.dispose](): void {
    this.#abort.abort();
  }

  /** Runs every Pod, whatever node, resources or volumes it asks for. */
  bindPods(): void {
    this.#serve(PODS, async ({ metadata: { namespace, name } }) => {
      const body = { apiVersion: "v1", kind: "Binding", metadata: { name }, target: { kind: "Node", name: "node-0" } };
      await this.client.raw({ method: "POST", path: `/api/v1/namespaces/${namespace}/pods/${name}/binding`, body });
    }, "spec.nodeName=");
  }

  /** Reports each object of a custom kind as ready, as the operator of an ExternalSecret does. */
  operate(resource: Resource): void {
    this.#serve(resource, async (object) => {
      const observedGeneration = object.metadata.generation;
      if (object.status?.observedGeneration === observedGeneration) return;
      const conditions = [{ type: "Ready", status: "True", reason: "StandIn", observedGeneration }];
      await this.#writeStatus(resource, object, { observedGeneration, conditions });
    });
  }

  async #writeStatus(
    resource: Resource,
    { metadata: { namespace = "", name } }: LiveObject,
    status: object,
  ): Promise<void> {
    const options = { subresource: "status", fieldManager };
    await this.client.patch(resource, { namespace, name }, { type: "merge", body: { status } }, options);
  }

  #serve(resource: Resource, reconcile: (object: LiveObject) => Promise<void>, fieldSelector = ""): void {
    const { signal } = this.#abort;
    const options = { client: this.client, resource, fieldSelector, signal, clock: systemClock, logger: silentLogger };
    const informer = createInformer<LiveObject>(options);
    const attempt = (object: LiveObject, retries: number): Promise<void> =>
      reconcile(object).catch(async () => {
        await sleep(systemClock, 1_000, signal);
        if (retries > 0) await attempt(object, retries - 1);
      });
    const handle = (object: LiveObject): void => void attempt(object, RETRIES).catch(() => {});
    informer.addHandler({ onAdd: handle, onUpdate: (_, object) => handle(object) });
    informer.start();
  }
}
