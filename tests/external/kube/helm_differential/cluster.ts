/** A real control plane that records what each application's installer writes. @module */
import { join } from "node:path";
import {
  createKubeClient,
  type KubeClient,
  kubeconfigFileTransport,
  type KubeObject,
} from "../../../../shared/kube/client/mod.ts";
import { targetResource } from "../../../harness/system.ts";
import { type ControlPlane, kubeconfigText, startControlPlane } from "../control_plane.ts";

const INSTALLERS = "system:serviceaccounts:default";
const SERVICES = targetResource("", "v1", "services", "Service");
const CLAIMS = targetResource("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim");

/** A successful write. */
export interface Write {
  /** API path of the object. */
  path: string;
  created: boolean;
}

interface AuditEvent {
  user: { username: string };
  requestURI: string;
  verb: string;
  objectRef: { name?: string; subresource?: string };
  responseStatus: { code: number };
}

interface Provisioned extends KubeObject {
  spec: { type?: string; accessModes?: string[]; storageClassName?: string; resources?: { requests: object } };
}

/** A control plane with an audit log, a volume provisioner and a load balancer provider. */
export class AuditedCluster {
  readonly #abort = new AbortController();
  readonly #providers: Promise<unknown>;
  readonly #log: Deno.FsFile;
  readonly #writes = new Map<string, Write[]>();
  #partialLine = "";

  private constructor(readonly plane: ControlPlane, readonly client: KubeClient) {
    this.#log = Deno.openSync(join(plane.dir, "audit.jsonl"));
    this.#providers = Promise.all([this.#provideVolumes(), this.#provideLoadBalancers()]).catch((error) => {
      if (!this.#abort.signal.aborted) throw error;
    });
  }

  static async start(): Promise<AuditedCluster> {
    const auditRules = [{ level: "Metadata", userGroups: [INSTALLERS], verbs: ["create", "update", "patch"] }];
    const plane = await startControlPlane({ auditRules });
    const cluster = new AuditedCluster(plane, createKubeClient(await kubeconfigFileTransport(plane.kubeconfig)));
    await cluster.#post("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
      metadata: { name: "installers" },
      roleRef: { kind: "ClusterRole", name: "cluster-admin" },
      subjects: [{ kind: "Group", name: INSTALLERS }],
    });
    return cluster;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abort.abort();
    await this.#providers;
    this.#log.close();
    this.client.close();
    await this.plane.stop();
  }

  /** Creates an administrator whose writes are recorded, and returns the path of its kubeconfig. */
  async addInstaller(name: string): Promise<string> {
    const accounts = "/api/v1/namespaces/default/serviceaccounts";
    await this.#post(accounts, { metadata: { name } });
    const { status } = await this.#post<{ status: { token: string } }>(`${accounts}/${name}/token`, { spec: {} });
    const file = join(this.plane.dir, `${name}.kubeconfig`);
    await Deno.writeTextFile(file, kubeconfigText(this.plane.url, status.token));
    this.#writes.set(name, []);
    return file;
  }

  /** Returns an installer's writes so far, oldest first. */
  listWrites(installer: string): readonly Write[] {
    const buffer = new Uint8Array(65_536);
    for (let size; (size = this.#log.readSync(buffer));) {
      const lines = (this.#partialLine + new TextDecoder().decode(buffer.subarray(0, size))).split("\n");
      this.#partialLine = lines.pop()!;
      for (const line of lines) this.#record(JSON.parse(line));
    }
    return this.#writes.get(installer)!;
  }

  #record({ user, requestURI, verb, objectRef, responseStatus: { code } }: AuditEvent): void {
    const { pathname, searchParams } = new URL(requestURI, this.plane.url);
    if (code >= 300 || searchParams.has("dryRun") || !objectRef.name || objectRef.subresource) return;
    const path = decodeURIComponent(pathname) + (verb === "create" ? `/${objectRef.name}` : "");
    this.#writes.get(user.username.split(":").at(-1)!)!.push({ path, created: code === 201 });
  }

  #post<T>(path: string, body: object): Promise<T> {
    return this.client.raw<T>({ method: "POST", path, body });
  }

  async *#added(resource: typeof SERVICES): AsyncIterable<Provisioned> {
    const options = { signal: this.#abort.signal, timeoutSeconds: 86_400 };
    for await (const event of await this.client.watch<Provisioned>(resource, options)) {
      if (event.type === "ADDED") yield event.object;
    }
  }

  async #provideVolumes(): Promise<void> {
    for await (const { metadata: { name, namespace, uid }, spec } of this.#added(CLAIMS)) {
      await this.#post("/api/v1/persistentvolumes", {
        metadata: { name: `pvc-${uid}` },
        spec: {
          claimRef: { name, namespace, uid },
          accessModes: spec.accessModes,
          storageClassName: spec.storageClassName,
          capacity: spec.resources?.requests,
          hostPath: { path: "/volume" },
        },
      });
    }
  }

  async #provideLoadBalancers(): Promise<void> {
    const body = { status: { loadBalancer: { ingress: [{ hostname: "balancer.invalid" }] } } };
    for await (const { metadata, spec } of this.#added(SERVICES)) {
      if (spec.type !== "LoadBalancer") continue;
      await this.client.patch(SERVICES, metadata, { type: "merge", body }, { subresource: "status" });
    }
  }
}
