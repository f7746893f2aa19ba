/** Runs Convoy behind the aggregator of a real kube-apiserver. @module */
import { join } from "node:path";
import { type RunningProcess, startProcess } from "../../../../cli/run/process.ts";
import { completeRunOptions, type RunFlags } from "../../../../cli/run/run_options.ts";
import { API_SERVICES, API_VERSION, GROUP, NAMESPACES, RELEASES, VERSION } from "../../../../shared/api/mod.ts";
import { silentLogger } from "../../../../shared/base/runtime/mod.ts";
import {
  apiVersionOf,
  createKubeClient,
  hasReason,
  ignoreNotFound,
  kubeconfigFileTransport,
  type KubeObject,
  parseKubeconfig,
  type Resource,
} from "../../../../shared/kube/client/mod.ts";
import { createKubectl, expectOk } from "../../../support/apiserver/kubectl.ts";
import { createTestCa } from "../../../support/base/certs.ts";
import { eventually } from "../../../support/base/mod.ts";
import { freePort } from "../../../support/base/ports.ts";
import { TestRepository } from "../../../support/sources/repository.ts";
import { targetResource } from "../../../harness/system.ts";
import { startIssuer } from "../../../support/ui/issuer.ts";
import { controlPlaneProgram, kubectl as kubectlPath } from "../binaries.ts";
import { startControlPlane } from "../control_plane.ts";
import { startProgram } from "../processes.ts";

export const SYSTEM = "delivery";
export const PROXY_NAME = "front-proxy";
export const API_SERVICE = `${VERSION}.${GROUP}`;

/** The limit only guards against hangs. Twenty concurrent checks share two cores with other test files. */
export function until<T>(on: string, condition: () => T | Promise<T>): Promise<NonNullable<T>> {
  return eventually(condition, { on, timeout: 180_000, every: 100 });
}

export type Host = Awaited<ReturnType<typeof startHost>>;

/** Starts the host and Convoy's API server. `stack` stops them. */
export async function startHost(stack: AsyncDisposableStack) {
  const dir = await Deno.makeTempDir({ prefix: "convoy-aggregated-" });
  stack.defer(() => Deno.remove(dir, { recursive: true }));
  const proxyCa = await createTestCa();
  const proxy = await proxyCa.client(PROXY_NAME);
  for (const [name, text] of Object.entries({ ca: proxyCa.ca, ...proxy })) {
    await Deno.writeTextFile(join(dir, name), text);
  }
  const plane = await startControlPlane({
    controllers: false,
    apiServerFlags: [
      `--requestheader-client-ca-file=${dir}/ca`,
      `--requestheader-allowed-names=${PROXY_NAME}`,
      "--requestheader-username-headers=X-Remote-User",
      "--requestheader-group-headers=X-Remote-Group",
      "--requestheader-extra-headers-prefix=X-Remote-Extra-",
      `--proxy-client-cert-file=${dir}/cert`,
      `--proxy-client-key-file=${dir}/key`,
    ],
  });
  stack.defer(plane.stop);
  const { kubeconfig } = plane;
  const client = createKubeClient(await kubeconfigFileTransport(kubeconfig));
  stack.defer(client.close);
  const runKubectl = createKubectl(await kubectlPath(), dir);
  const kubectl = async (args: string, input?: unknown) => expectOk(await runKubectl(args, input, kubeconfig));
  const create = (resource: Resource, metadata: KubeObject["metadata"], fields: object = {}) =>
    client.create<KubeObject>(resource, {
      apiVersion: apiVersionOf(resource),
      kind: resource.kind,
      metadata,
      ...fields,
    });
  const exists = (resource: Resource, name: string, namespace = "") =>
    client.get(resource, { namespace, name }).then(
      () => true,
      (e) => hasReason(e, "NotFound") ? false : Promise.reject(e),
    );

  const port = await freePort();
  const serviceName = `convoy.${SYSTEM}.svc`;
  async function run(role: string, flags: Partial<RunFlags>): Promise<RunningProcess> {
    const options = completeRunOptions({
      role: [role],
      kubeconfig,
      systemNamespace: SYSTEM,
      listen: `127.0.0.1:${port}`,
      dataDir: join(dir, role),
      issue: [],
      metricsListen: "none",
      simclusters: "0",
      workersPerCluster: "2",
      resync: "600",
      allowFileRepositories: true,
      logFormat: "text",
      logLevel: "info",
      ...flags,
    });
    options.apiServer.hosts = [serviceName];
    const running = await startProcess(options, { logger: silentLogger, signal: new AbortController().signal });
    stack.defer(running.stop);
    return running;
  }
  await create(NAMESPACES, { name: SYSTEM });
  await until(
    "the authentication ConfigMap",
    () =>
      client.raw({
        method: "GET",
        path: "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication",
      }),
  );
  const userCa = await createTestCa();
  const clientCaFile = join(dir, "user-ca");
  await Deno.writeTextFile(clientCaFile, userCa.ca);
  const issuer = stack.use(await startIssuer(dir));
  const uiListen = `127.0.0.1:${await freePort()}`;
  const auditLog = join(dir, "audit.log");
  const { ready } = await run("apiserver", {
    aggregated: true,
    localCluster: "local",
    clientCaFile,
    uiListen,
    oidcIssuerUrl: issuer.url,
    oidcClientId: "confidential",
    oidcClientSecretFile: issuer.clientSecretFile,
    oidcCaFile: issuer.caFile,
    oidcUsernameClaim: "email",
    oidcGroupsClaim: "groups",
    auditLogPath: auditLog,
  });
  const { pem: ca } = parseKubeconfig(await Deno.readTextFile(ready.kubeconfig!), { label: "test" }).tls.ca as {
    pem: string;
  };
  await create(targetResource("", "v1", "services", "Service"), { namespace: SYSTEM, name: "convoy" }, {
    spec: { type: "ExternalName", externalName: "localhost" },
  });
  const service = { namespace: SYSTEM, name: "convoy", port };
  await create(API_SERVICES, { name: API_SERVICE }, {
    spec: {
      group: GROUP,
      version: VERSION,
      groupPriorityMinimum: 1000,
      versionPriority: 15,
      caBundle: btoa(ca),
      service,
    },
  });
  await until(API_VERSION, () => client.list(RELEASES));
  await until("discovery", () => kubectl("get releases -o json"));
  // Started after the registration, because the garbage collector discovers new kinds only every 30 seconds.
  const name = "kube-controller-manager";
  await Deno.symlink(await controlPlaneProgram(name), join(plane.dir, name));
  const manager = startProgram({
    dir: plane.dir,
    name,
    file: join(plane.dir, name),
    detached: false,
    args: [
      `--kubeconfig=${kubeconfig}`,
      "--leader-elect=false",
      "--secure-port=0",
      "--controllers=namespace,garbagecollector,clusterrole-aggregation",
    ],
  });
  stack.defer(async () => {
    manager.kill("SIGKILL");
    await manager.status;
  });
  return {
    plane,
    client,
    kubectl,
    create,
    exists,
    /** Waits until no object has the name. A timeout shows whether the object is blocked or was recreated. */
    async untilDeleted(resource: Resource, name: string, namespace = ""): Promise<void> {
      await until(`the deletion of ${resource.kind} ${name}`, async () => {
        const object = await ignoreNotFound(
          client.get<KubeObject & { status?: { conditions?: unknown } }>(resource, { namespace, name }),
        );
        if (!object) return true;
        const { creationTimestamp, deletionTimestamp = null, finalizers } = object.metadata;
        const conditions = object.status?.conditions ?? [];
        throw new Error(JSON.stringify({ creationTimestamp, deletionTimestamp, finalizers, conditions }));
      }).catch(async (error) => {
        const isRegistered = await exists(API_SERVICES, API_SERVICE).catch(String);
        throw new Error(`${error.message}; APIService exists: ${isRegistered}`, { cause: error });
      });
    },
    /** Deletes a namespace without waiting for the namespace controller. */
    async removeNamespace(name: string): Promise<void> {
      await client.delete(NAMESPACES, { name });
      await until(`the deletion of ${name}`, async () => {
        if (!await exists(NAMESPACES, name)) return true;
        await client.update(NAMESPACES, { ...await client.get(NAMESPACES, { name }), spec: {} }, {
          subresource: "finalize",
        });
      });
    },
    proxyCa,
    userCa,
    direct: { server: ready.url!, ca, kubeconfig: ready.kubeconfig!, uiUrl: `http://${uiListen}`, auditLog },
    issuer,
    repository: await TestRepository.create(dir),
    startLoops: (leaderElect = true) => run("controller-manager,observer", { leaderElect }),
  };
}
