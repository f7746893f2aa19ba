/** Runs `deploy/three-processes.yaml` and kills each process in turn during a rollout. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ROOT } from "../../../scripts/repository.ts";
import { allConditionsTrue } from "../../../cli/demo/live_table.ts";
import { API_VERSION, CLUSTERS, GIT_REPOSITORIES, type Release, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { LEASES } from "../../../shared/kube/controller/mod.ts";
import {
  createKubeClient,
  hasReason,
  type KubeClient,
  kubeconfigFileTransport,
  type KubeObject,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { startGitHttp } from "../../support/sources/git_http.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { freePort } from "../../support/base/ports.ts";
import { TestRepository } from "../../support/sources/repository.ts";
import { CONFIG_MAPS, DEPLOYMENTS, NS } from "../../harness/system.ts";
import { bundledConvoy } from "../../support/programs/convoy.ts";

/** Runs `convoy up` and tracks its processes by parsing its output. */
class Layout {
  readonly pids = new Map<string, number>();
  readonly #child: Deno.ChildProcess;
  readonly #read: Promise<void>;
  readonly ready = new Set<string>();
  constructor([program, ...args]: string[], dir: string, port: number) {
    this.#child = new Deno.Command(program!, {
      args: [
        ...args,
        "up",
        "-f",
        join(ROOT, "deploy", "three-processes.yaml"),
        "--data-dir",
        dir,
        "--set",
        `PORT=${port}`,
      ],
      stdout: "piped",
      stderr: "null",
    }).spawn();
    this.#read = this.#follow();
  }

  async #follow() {
    let rest = "";
    for await (const chunk of this.#child.stdout.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + chunk).split("\n");
      rest = lines.pop()!;
      for (const line of lines) {
        const event = JSON.parse(line);
        if (event.started) this.pids.set(event.process, event.pid);
        if (event.ready) this.ready.add(event.process);
        if (event.ended !== undefined) this.ready.delete(event.process);
      }
    }
  }

  /** Sends SIGKILL to a process and waits until its replacement is ready. */
  async killAndWait(name: string): Promise<void> {
    const old = this.pids.get(name)!;
    Deno.kill(old, "SIGKILL");
    await eventually(() => this.pids.get(name) !== old && this.ready.has(name), {
      timeout: 60_000,
      on: `${name} to restart`,
    });
  }

  async untilReady(...names: string[]): Promise<void> {
    await eventually(() => names.every((n) => this.ready.has(n)), { timeout: 60_000, on: `${names.join(", ")} ready` });
  }

  /** Stops all processes and returns the shutdown time in milliseconds. */
  async stop(): Promise<number> {
    const started = performance.now();
    this.#child.kill("SIGTERM");
    await this.#child.status;
    await this.#read;
    return performance.now() - started;
  }
}

const ALL = ["apiserver", "controller-manager-0", "controller-manager-1", "observer"];

Deno.test("the three-process deployment completes rollouts with no missing or stale objects when each process is killed", async () => {
  const dir = await Deno.makeTempDir({ prefix: "convoy-layout-" });
  const sim = await startSimClusters({ names: ["c1", "c2"], clock: systemClock, delays: { ready: 300 } });
  const repository = await TestRepository.create(dir);
  const git = await startGitHttp(dir);
  const layout = new Layout(await bundledConvoy(), join(dir, "data"), await freePort());
  let client: KubeClient | undefined;
  try {
    await layout.untilReady(...ALL);
    client = createKubeClient(await kubeconfigFileTransport(join(dir, "data", "kubeconfig")));
    const apply = (r: Resource, object: unknown) =>
      client!.apply<KubeObject>(r, object as KubeObject, { fieldManager: "test", force: true });
    const object = (kind: string, name: string, spec: object) => ({
      apiVersion: API_VERSION,
      kind,
      metadata: { name, namespace: NS },
      spec,
    });
    const files = (version: number) => {
      const all: Record<string, string> = { "web/0-ns.yaml": namespace() };
      for (let i = 0; i < 8; i++) {
        all[`web/d${i}.yaml`] = deployment(`d${i}`, { image: `img:${version}` });
        all[`web/c${i}.yaml`] = configMap(`c${i}`, { version: String(version) });
      }
      return all;
    };
    await repository.commit(files(1));
    await apply(
      GIT_REPOSITORIES,
      object("GitRepository", "apps", { url: `${git.url}/${repository.name}`, interval: "1s" }),
    );
    for (const cluster of sim.clusters.values()) {
      await apply(SECRETS, {
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name: cluster.name, namespace: NS },
        stringData: { kubeconfig: cluster.kubeconfig() },
      });
      await apply(CLUSTERS, object("Cluster", cluster.name, { kubeconfigSecretRef: { name: cluster.name } }));
      await apply(
        RELEASES,
        object("Release", `web-${cluster.name}`, {
          cluster: { name: cluster.name },
          source: { git: { repository: "apps", path: "web" } },
        }),
      );
    }
    const waitForCommit = (commit: string, description: string) =>
      eventually(async () => {
        const { items } = await client!.list<Release>(RELEASES, { namespace: NS });
        return items.length === 2 &&
          items.every((r) => allConditionsTrue(r) && r.status?.source?.revision.endsWith(commit));
      }, { timeout: 120_000, every: 100, on: description });
    await waitForCommit(await repository.head(), "the first rollout");

    let version = 1;
    for (const victim of ["observer", "apiserver", "leader", "leader", "apiserver", "observer"]) {
      const commit = await repository.commit({
        ...files(++version),
        [`web/c7.yaml`]: version % 2 ? configMap("c7", { version: String(version) }) : "# gone\n",
      });
      // Wait until the rollout has updated at least one object.
      const target = await sim.cluster("c1").client();
      await eventually(async () => {
        const { items } = await target.list<KubeObject & { data?: Record<string, string> }>(CONFIG_MAPS, {
          namespace: "apps",
        });
        return items.some((c) => c.data?.version === String(version));
      }, { timeout: 60_000, on: `version ${version} arriving` });
      await layout.killAndWait(victim === "leader" ? await findLeader(client, layout) : victim);
      await waitForCommit(commit, `version ${version} after ${victim} was killed`);
      for (const cluster of sim.clusters.values()) {
        const live = await cluster.client();
        const maps = await live.list<KubeObject & { data: Record<string, string> }>(CONFIG_MAPS, {
          namespace: "apps",
          labelSelector: "convoy.kumodo.io/release-uid",
        });
        const expected = Array.from({ length: version % 2 ? 8 : 7 }, (_, i) => `c${i}=${version}`);
        await eventually(async () => {
          const { items } = await live.list<typeof maps.items[number]>(CONFIG_MAPS, {
            namespace: "apps",
            labelSelector: "convoy.kumodo.io/release-uid",
          });
          assert.deepEqual(items.map((m) => `${m.metadata.name}=${m.data.version}`).sort(), expected);
          return true;
        }, { on: `just the objects of version ${version} on ${cluster.name}` });
        const deployments = await live.list<KubeObject>(DEPLOYMENTS, { namespace: "apps" });
        assert.equal(deployments.items.length, 8);
        live.close();
      }
      target.close();
    }
    const shutdownMs = await layout.stop();
    assert.ok(shutdownMs < 60_000, "the processes hang after SIGTERM");
  } finally {
    client?.close();
    await layout.stop().catch(() => {});
    await git.close();
    await sim.close();
    await Deno.remove(dir, { recursive: true });
  }
});

/** Returns the name of the controller-manager process that holds the leader lease. */
async function findLeader(client: KubeClient, layout: Layout): Promise<string> {
  return await eventually(async () => {
    const lease = await client.get<KubeObject & { spec?: { holderIdentity?: string } }>(LEASES, {
      namespace: "convoy-system",
      name: "convoy-controller-manager",
    }).catch((e) => {
      if (hasReason(e, "NotFound")) return undefined;
      throw e;
    });
    const pid = Number(lease?.spec?.holderIdentity?.split("_").at(-1));
    return [...layout.pids].find(([, p]) => p === pid)?.[0];
  }, { timeout: 60_000, on: "a leader" });
}
