/**
 * Runs all controllers in a real process, kills it with SIGKILL every few writes to the API server or the target
 * cluster, and restarts it with the same data directory. The tests in `tests/random/crash` cover every write, with simulated
 * crashes.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { startApiServer } from "../../../apiserver/mod.ts";
import { allConditionsTrue } from "../../../cli/demo/live_table.ts";
import { API_VERSION, CLUSTERS, GIT_REPOSITORIES, type Release, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import {
  createKubeClient,
  hasReason,
  type KubeClient,
  type KubeObject,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import { inProcessTransport, type ServerRequest } from "../../../apiserver/generic/mod.ts";
import type { Storage } from "../../../apiserver/storage/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { TestRepository } from "../../support/sources/repository.ts";
import { CONFIG_MAPS, DEPLOYMENTS, NS } from "../../harness/system.ts";
import { bundledConvoy } from "../../support/programs/convoy.ts";

/**
 * A controller process that is killed after a fixed number of writes, alternately before and after the write is
 * applied.
 */
class CrashingProcess {
  readonly #command: string[];
  #child: Deno.ChildProcess | undefined;
  #writes = 0;
  #stopped = false;
  kills = 0;
  /** Enables the kills. The test disables them for its own writes. */
  armed = false;

  constructor(convoy: string[], kubeconfig: string, dataDir: string, private readonly every: number) {
    const roles = "cluster,gitrepository,release,drift,health";
    this.#command = [...convoy, "run", "--role", roles, "--kubeconfig", kubeconfig, "--data-dir", dataDir];
    this.#command.push("--allow-file-repositories", "--metrics-listen", "none", "--log-level", "error");
  }

  start(): void {
    const [program, ...args] = this.#command;
    this.#child = new Deno.Command(program!, { args, stdout: "null", stderr: "null" })
      .spawn();
  }

  /** Performs a write on behalf of the process, and kills the process if a kill is due. */
  async write<T>(write: () => Promise<T>): Promise<T> {
    if (!this.armed || this.#stopped || ++this.#writes % this.every !== 0) return await write();
    const isBefore = this.kills++ % 2 === 0;
    if (isBefore) {
      await this.#kill();
      throw new Error("The process was killed before its write was applied");
    }
    const result = await write();
    await this.#kill();
    return result;
  }

  async #kill(): Promise<void> {
    this.#child!.kill("SIGKILL");
    await this.#child!.status;
    if (!this.#stopped) this.start();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#kill();
  }
}

function interceptWrites(storage: Storage, controller: () => CrashingProcess | undefined): Storage {
  const write = <T>(f: () => Promise<T>) => controller()?.write(f) ?? f();
  return new Proxy(storage, {
    get(target, name) {
      const value = Reflect.get(target, name, target);
      if (typeof value !== "function") return value;
      if (name !== "create" && name !== "update" && name !== "delete") return value.bind(target);
      return (...args: unknown[]) => write(() => value.apply(target, args));
    },
  });
}

Deno.test("rollout, pruning and deletion complete although the controller process is killed repeatedly", async () => {
  const dir = await Deno.makeTempDir({ prefix: "convoy-kills-" });
  let controller: CrashingProcess | undefined;
  const sim = await startSimClusters({ names: ["c1"], delays: { ready: 100 } });
  const server = await startApiServer({ wrapStorage: (storage) => interceptWrites(storage, () => controller) });
  const client = createKubeClient(inProcessTransport(server.handler, { name: "test", groups: ["system:masters"] }));
  const cluster = sim.cluster("c1");
  const handle = cluster.handle.bind(cluster);
  cluster.handle = (request: ServerRequest) => {
    const isWrite = request.method !== "GET" && !request.path.includes("dryRun=");
    return isWrite && controller ? controller.write(() => handle(request)) : handle(request);
  };
  const target: KubeClient = await cluster.client();
  try {
    const repository = await TestRepository.create(dir);
    const kubeconfig = join(dir, "kubeconfig");
    await server.writeKubeconfig(kubeconfig, { user: "system:convoy:all", groups: ["system:masters"] });
    const apply = (resource: Resource, kind: string, name: string, content: object, apiVersion = API_VERSION) =>
      client.apply(resource, { apiVersion, kind, metadata: { name, namespace: NS }, ...content }, {
        fieldManager: "test",
        force: true,
      });
    await repository.commit({
      "web/ns.yaml": namespace(),
      "web/app.yaml": deployment("web"),
      "web/a.yaml": configMap("a", { version: "1" }),
      "web/b.yaml": configMap("b", { version: "1" }),
    });
    await apply(SECRETS, "Secret", "c1", { stringData: { kubeconfig: cluster.kubeconfig() } }, "v1");
    await apply(CLUSTERS, "Cluster", "c1", { spec: { kubeconfigSecretRef: { name: "c1" } } });
    await apply(GIT_REPOSITORIES, "GitRepository", "apps", { spec: { url: repository.url, interval: "1s" } });
    await apply(RELEASES, "Release", "web", {
      spec: { cluster: { name: "c1" }, source: { git: { repository: "apps", path: "web" } } },
    });
    const waitForRollout = (commit: string) =>
      eventually(async () => {
        const release = await client.get<Release>(RELEASES, { namespace: NS, name: "web" });
        return allConditionsTrue(release) && release.status?.source?.revision.endsWith(commit);
      }, { timeout: 180_000, every: 100, on: `the rollout of ${commit}` });
    const getUid = async (resource: Resource, name: string) =>
      (await target.get<KubeObject>(resource, { namespace: "apps", name })).metadata.uid;

    controller = new CrashingProcess(await bundledConvoy(), kubeconfig, join(dir, "data"), 11);
    controller.start();
    controller.armed = true;
    await waitForRollout(await repository.head());
    const before = [await getUid(DEPLOYMENTS, "web"), await getUid(CONFIG_MAPS, "a")];

    await waitForRollout(
      await repository.commit({
        "web/app.yaml": deployment("web", { image: "img:2" }),
        "web/a.yaml": configMap("a", { version: "2" }),
        "web/b.yaml": null,
        "web/c.yaml": configMap("c", { version: "2" }),
      }),
    );
    const maps = async () =>
      (await target.list<KubeObject>(CONFIG_MAPS, { labelSelector: "convoy.kumodo.io/release-uid" })).items
        .map((m) => m.metadata.name);
    await eventually(async () => assert.deepEqual(await maps(), ["a", "c"]) === undefined, { timeout: 60_000 });
    assert.deepEqual(
      [await getUid(DEPLOYMENTS, "web"), await getUid(CONFIG_MAPS, "a")],
      before,
      "no object was recreated",
    );

    controller.armed = false;
    await client.delete(RELEASES, { namespace: NS, name: "web" });
    controller.armed = true;
    await eventually(async () => {
      try {
        await client.get(RELEASES, { namespace: NS, name: "web" });
        return false;
      } catch (error) {
        return hasReason(error, "NotFound");
      }
    }, { timeout: 180_000, every: 100, on: "the Release to be deleted" });
    assert.deepEqual(await maps(), []);
    assert.ok(controller.kills >= 4, `the process was killed only ${controller.kills} times`);
  } finally {
    await controller?.stop();
    target.close();
    client.close();
    await server.close();
    await sim.close();
    await Deno.remove(dir, { recursive: true });
  }
});
