/**
 * Records an upgrade fixture. `deno run -A tests/upgrade/record.ts CHECKOUT NAME` deploys applications with the Convoy
 * in CHECKOUT, and writes `fixtures/NAME.tar.gz`. The archive holds Convoy's database, the fetched sources, the API
 * objects as that version served them, the simulated target cluster and the Git repository.
 *
 * A suffix of NAME selects the state to record:
 * - `-unhealthy`: applications that later versions no longer assess as Healthy
 * - `-holds`: Releases that are pinned, observe-only, waiting, stopped or rolled back
 * - `-steps`: ReleaseSets that are halfway through their promotion steps
 * - `-sets`: ReleaseSets that, after two earlier versions, are soaking, pinned, rolled back or awaiting an approval
 * - `-incidents`: pins and approvals that are in force
 * - `-rollbacks`: revisions that wait after a rollback
 * - `-restarts`: workloads that read ConfigMaps and Secrets
 * - `-refused`: a rollback and a Git revert that the cluster has rejected
 * - `-switched`: Argo CD and Flux installations of which Convoy has taken over some applications
 * - `-pinned`: rollbacks that still have their pins
 *
 * @module
 */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { join, resolve } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { fileURLToPath, pathToFileURL } from "node:url";
import * as api from "../../shared/api/mod.ts";
import {
  createKubeClient,
  type KubeClient,
  kubeconfigFileTransport,
  type KubeObject,
  type Resource,
} from "../../shared/kube/client/mod.ts";
import type { Storage } from "../../apiserver/storage/mod.ts";
import { eventually } from "../support/base/mod.ts";
import type { SimCluster } from "../../apiserver/simcluster/cluster.ts";
import { startSimClusters } from "../../apiserver/simcluster/mod.ts";
import { readArchive } from "../support/sources/archive.ts";
import { startGitHttp } from "../support/sources/git_http.ts";
import { TestRepository } from "../support/sources/repository.ts";
import { NS, targetResource } from "../harness/system.ts";
import { applicationFiles, UNHEALTHY_RELEASES, unhealthyFiles } from "./applications.ts";
import { deployHolds } from "./deploy_holds.ts";
import { deployIncidents } from "./deploy_incidents.ts";
import { deployPinned } from "./deploy_pinned.ts";
import { deployRefused } from "./deploy_refused.ts";
import { deployRestarts } from "./deploy_restarts.ts";
import { deployRollbacks } from "./deploy_rollbacks.ts";
import { deploySets } from "./deploy_sets.ts";
import { deploySteps, STEP_CLUSTERS } from "./deploy_steps.ts";
import { deploySwitched } from "./deploy_switched.ts";
import { listObjects, STORED_KINDS, waitForCommit } from "./state.ts";

const [checkout, fixtureName] = Deno.args;
if (!checkout || !fixtureName) throw new Error("Usage: deno run -A tests/upgrade/record.ts CHECKOUT NAME");
const isUnhealthy = fixtureName.endsWith("-unhealthy");
const scenario = [
  { suffix: "-holds", deploy: deployHolds, clusters: ["c1", "c2"] },
  { suffix: "-steps", deploy: deploySteps, clusters: [...STEP_CLUSTERS] },
  { suffix: "-sets", deploy: deploySets, clusters: ["c1", "c2"] },
  { suffix: "-incidents", deploy: deployIncidents, clusters: ["c1", "c2"] },
  { suffix: "-rollbacks", deploy: deployRollbacks, clusters: ["c1", "c2"] },
  { suffix: "-pinned", deploy: deployPinned, clusters: ["c1"] },
  { suffix: "-restarts", deploy: deployRestarts, clusters: ["c1"] },
  { suffix: "-refused", deploy: deployRefused, clusters: ["c1"] },
  { suffix: "-switched", deploy: deploySwitched, clusters: ["c1"] },
].find(({ suffix }) => fixtureName.endsWith(suffix));
const clusterNames = scenario?.clusters ?? ["c1"];
const program = ["run", "-A", "--quiet", resolve(checkout, "mod.ts")];
// The checkout's own storage code must write the fixture. Release 433a236 has it under shared/server.
const storageModule = ["apiserver", "shared/server"].map((path) => resolve(checkout, path, "storage/mod.ts")).find(
  existsSync,
);
if (!storageModule) throw new Error(`${checkout} is not a Convoy checkout: storage/mod.ts not found`);
const dir = await Deno.makeTempDir({ prefix: "convoy-fixture-" });
const repository = new TestRepository(join(dir, "repository"));

async function run(command: string, ...args: string[]): Promise<void> {
  const { success } = await new Deno.Command(command, { args, cwd: dir }).spawn().status;
  assert.ok(success, `${command} ${args.join(" ")} failed`);
}

const convoy = (...args: string[]): Promise<void> =>
  run(Deno.execPath(), ...program, ...args, "--kubeconfig=data/kubeconfig");

async function deploy(client: KubeClient, cluster: SimCluster, url: string): Promise<void> {
  const apply = (resource: Resource, name: string, body: object) =>
    client.apply(resource, {
      apiVersion: resource.group ? api.API_VERSION : "v1",
      kind: resource.kind,
      metadata: { name, namespace: NS },
      ...body,
    }, { fieldManager: "kubectl" });
  const buildSpec = (path: string, render = {}) => ({
    source: { git: { repository: "apps", path } },
    render: { targetNamespace: path, ...render },
    ...(isUnhealthy ? { interval: "1s", timeout: "45s", ...UNHEALTHY_RELEASES[path] } : {}),
  });
  const addRelease = (name: string, render = {}) =>
    apply(api.RELEASES, name, { spec: { cluster: { name: "c1" }, ...buildSpec(name, render) } });

  const first = await repository.commit(isUnhealthy ? unhealthyFiles() : applicationFiles(1));
  await apply(api.SECRETS, "c1", { stringData: { kubeconfig: cluster.kubeconfig() } });
  await apply(api.CLUSTERS, "c1", { spec: { kubeconfigSecretRef: { name: "c1" } } });
  await apply(api.GIT_REPOSITORIES, "apps", { spec: { url, ref: { branch: "main" }, interval: "1s" } });
  await apply(api.RELEASE_SETS, "fleet", {
    spec: { clusters: { names: ["c1"] }, template: { spec: buildSpec("fleet") } },
  });
  if (isUnhealthy) return await deployUnhealthy(client, await cluster.client(), first, addRelease);
  for (const name of ["manifests", "kustomize", "pinned", "suspended", "chart"]) await addRelease(name);
  await addRelease("chart-keep", { helm: { keepGenerated: true } });
  await waitForCommit(client, first);
  await waitForCommit(client, await repository.commit(applicationFiles(2)));

  await convoy("sync", "manifests", "--wait");
  await convoy("sync", "chart", "--wait");
  await convoy("pin", "pinned", "--revision=previous", "--reason=version 2 is slow");
  await convoy("suspend", "suspended", "--wait");
  await convoy("restart", "kustomize", "--wait");
  await Deno.writeTextFile(
    join(dir, "mutation.yaml"),
    "mutations: [{name: scale, reason: load, target: {group: apps, kind: Deployment}, mergePatch: {spec: {replicas: 2}}}]",
  );
  await convoy("mutate", "kustomize", "-f", "mutation.yaml");
  // The simulated cluster has no TTL controller.
  await (await cluster.client()).delete(targetResource("batch", "v1", "jobs", "Job"), {
    namespace: "manifests",
    name: "once",
  }, { propagationPolicy: "Background" });
  await addRelease("chart-new");
  // This commit changes render inputs, but no object.
  const last = await repository.commit({ "chart-keep/README.md": "Notes\n", "manifests/empty.yaml": "# Notes\n" });
  await waitForCommit(client, last, ["pinned", "fleet-c1"]);
}

async function deployUnhealthy(
  client: KubeClient,
  target: KubeClient,
  commit: string,
  addRelease: (name: string) => Promise<unknown>,
): Promise<void> {
  for (const name of Object.keys(UNHEALTHY_RELEASES)) await addRelease(name);
  for (const { spec } of await waitForCommit(client, commit)) {
    const namespace = spec.source.git!.path;
    const body = { status: { phase: "Failed" } };
    const databases = targetResource(`${namespace}.example.com`, "v1", "databases", "Database");
    await target.patch(databases, { namespace, name: "failed" }, { type: "merge", body }, { subresource: "status" });
  }
  await eventually(async () => (await client.list<api.ReleaseSet>(api.RELEASE_SETS)).items[0]?.status?.finishedAt);
}

async function record(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const delays = { ready: 20, job: 20 };
  const sim = await startSimClusters({ names: clusterNames, dataDir: join(dir, "target"), token: "dummy", delays });
  stack.defer(() => sim.close());
  const git = stack.adopt(await startGitHttp(dir), (git) => git.close());
  const url = `${git.url}/repository`;
  await withConvoy(
    "all",
    (client) =>
      scenario
        ? scenario.deploy({ client, sim, repository, url, convoy, dir })
        : deploy(client, sim.cluster("c1"), url),
  );
  await withConvoy("apiserver", async (client) => {
    // Events contain the recording machine's host name.
    for (const { metadata } of (await client.list(api.EVENTS)).items) await client.delete(api.EVENTS, metadata);
    // Also remove the recording machine's host name from the holder identities of the heartbeat Leases.
    const leases = targetResource("coordination.k8s.io", "v1", "leases", "Lease");
    for (const lease of (await client.list(leases)).items) {
      await client.update(leases, JSON.parse(JSON.stringify(lease).replaceAll(`${hostname()}_`, "recorder_")));
    }
    const generated = await client.list<KubeObject & { data: object }>(api.SECRETS, { namespace: "convoy-system" });
    for (const secret of generated.items) {
      const data = Object.fromEntries(Object.keys(secret.data).map((key) => [key, btoa("dummy".padEnd(32, "0"))]));
      await client.update(api.SECRETS, { ...secret, data });
    }
    await Deno.writeTextFile(join(dir, "objects.json"), JSON.stringify(await listObjects(client, STORED_KINDS)));
  });
}

async function withConvoy(role: string, use: (client: KubeClient) => Promise<void>): Promise<void> {
  const flags = [`--role=${role}`, "--data-dir=data", "--listen=127.0.0.1:0", "--metrics-listen=none"];
  await using _process = new Deno.Command(Deno.execPath(), { args: [...program, "run", ...flags], cwd: dir }).spawn();
  const kubeconfig = join(dir, "data/kubeconfig");
  const client = createKubeClient(await eventually(() => kubeconfigFileTransport(kubeconfig), { timeout: 60_000 }));
  await use(client).finally(() => client.close());
  await Deno.remove(kubeconfig);
}

try {
  await run("git", "init", "--quiet", "--initial-branch=main", "repository");
  await record();
  await repository.git("bundle", "create", "../repository.bundle", "main");
  const stores = ["data/convoy.db", ...clusterNames.map((name) => `target/${name}.sqlite`)];
  const { openStorage } = await import(pathToFileURL(storageModule).href);
  for (const store of stores) {
    // Drop the change history, as a running server does after ten minutes.
    const storage: Storage = await openStorage(`sqlite:${join(dir, store)}`);
    await storage.compact(await storage.currentRevision());
    await storage.scrub?.();
    await storage.close();
    using database = new DatabaseSync(Deno.realPathSync(join(dir, store)));
    database.exec("VACUUM");
  }
  const archive = new URL(`fixtures/${fixtureName}.tar.gz`, import.meta.url);
  const contents = [...stores, "data/artifacts", "objects.json", "repository.bundle"];
  await run("tar", "--owner=0", "--group=0", "--numeric-owner", "-czf", fileURLToPath(archive), ...contents);
  for (const [path, bytes] of await readArchive(archive)) {
    const text = new TextDecoder().decode(bytes);
    for (const local of [dir, `${hostname()}_`]) assert.ok(!text.includes(local), `${path} contains ${local}`);
  }
} finally {
  await Deno.remove(dir, { recursive: true });
}
