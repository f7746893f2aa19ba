/** Measures one rollout, from an empty Convoy until all Releases are Applied. @module */
import {
  API_VERSION,
  CLUSTERS,
  GIT_REPOSITORIES,
  type Release,
  RELEASE_SETS,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { KubeClient, KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { TestRepository } from "../../../tests/support/sources/repository.ts";
import { startProfile } from "../cpu_profile.ts";
import { type ConvoyProcess, readUsage, type Samples, startConvoy, wait, waitUntilStable } from "../convoy_process.ts";
import { appFiles, appName, OBJECTS } from "./apps.ts";
import type { BenchTargets } from "./targets.ts";
import { inParallel } from "../../../shared/base/runtime/mod.ts";

export interface Scenario {
  name: string;
  targets: BenchTargets;
  /** Number of Releases on each cluster. */
  perCluster: number;
  /** Clusters that are not registered with Convoy. */
  without?: readonly string[];
  /** Clusters that are unreachable from the start. The measurement does not wait for their Releases. */
  dead?: readonly string[];
  /** Duration of the steady state measurement in seconds. 0 skips it. */
  steady: number;
  /** Output file for a CPU profile of Convoy during the rollout. */
  profile?: string;
  progress(line: string): void;
}

export interface Measurements {
  /** Time from creating the first object until the last Release is Applied. */
  seconds: number;
  /** Peak memory of Convoy and its child processes in MiB. */
  peak: number;
  /** CPU time used during the rollout in seconds. */
  cpu: { convoy: number; targets: number; bench: number };
  /** Target cluster requests per object until Convoy is idle, excluding watches. */
  requestsPerObject: number;
  /** Status writes per Release, summed over all roles. */
  writesPerRelease: number;
  /** Target cluster requests (excluding watches) and Release status writes during the steady state. */
  steady?: { requests: number; writes: number };
}

const INSPECTOR = "127.0.0.1:9339";
const NAMESPACE = "default";
const QUIET_MS = 10_000;
const STUCK_MS = 300_000;

/** Runs a scenario in a new Convoy process. @throws Error if the rollout makes no progress for 5 minutes */
export async function rollOut(scenario: Scenario): Promise<Measurements> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-bench-" });
  let convoy: ConvoyProcess | undefined;
  try {
    const repository = await TestRepository.create(dir);
    await repository.commit(appFiles(scenario.perCluster));
    if (scenario.dead) await scenario.targets.kill(scenario.dead);
    convoy = await startConvoy(dir, scenario.profile && INSPECTOR);
    return await measure(scenario, convoy, repository.url);
  } finally {
    await convoy?.stop();
    await Deno.remove(dir, { recursive: true });
  }
}

async function measure(scenario: Scenario, convoy: ConvoyProcess, repository: string): Promise<Measurements> {
  const { client, pid } = convoy;
  const clusters = [...scenario.targets.kubeconfigs].filter(([name]) => !scenario.without?.includes(name));
  const reachable = clusters.map(([name]) => name).filter((name) => !scenario.dead?.includes(name));
  const expected = reachable.length * scenario.perCluster;
  const cpuBefore = { targets: await scenario.targets.cpu(), bench: (await readUsage(Deno.pid)).cpu };
  const startedAt = Date.now();
  const creating = createObjects(client, repository, clusters, scenario.perCluster);
  creating.catch(() => {});
  const profile = scenario.profile && await startProfile(INSPECTOR);
  await waitUntilApplied(scenario, convoy, new Set(reachable), expected);
  const seconds = (await findLastAppliedTime(client, new Set(reachable)) - startedAt) / 1000;
  await creating;
  if (profile) await Deno.writeTextFile(scenario.profile!, JSON.stringify(await profile.end()));
  const cpu = {
    convoy: (await readUsage(pid)).cpu,
    targets: await scenario.targets.cpu() - cpuBefore.targets,
    bench: (await readUsage(Deno.pid)).cpu - cpuBefore.bench,
  };
  scenario.progress(`${scenario.name}: all ${expected} Applied after ${seconds.toFixed(1)} s`);
  const countActivity = () =>
    convoy.metrics().then((samples) => countTargetRequests(samples) + countStatusWrites(samples));
  // Unreachable clusters are probed indefinitely, so Convoy never becomes idle with them.
  if (!scenario.dead) await waitUntilStable(countActivity, QUIET_MS, STUCK_MS);
  const metrics = await convoy.metrics();
  const requests = countTargetRequests(metrics);
  const writes = countStatusWrites(metrics);
  const figures: Measurements = {
    seconds,
    cpu,
    peak: (await readUsage(pid)).peak,
    requestsPerObject: requests / (expected * OBJECTS),
    writesPerRelease: writes / (clusters.length * scenario.perCluster),
  };
  if (scenario.steady === 0) return figures;
  scenario.progress(`${scenario.name}: watching the steady state for ${scenario.steady} s`);
  await wait(scenario.steady * 1000);
  const later = await convoy.metrics();
  return {
    ...figures,
    steady: { requests: countTargetRequests(later) - requests, writes: countStatusWrites(later) - writes },
  };
}

export async function createObject(
  client: KubeClient,
  resource: Resource,
  name: string,
  content: object,
  namespace = NAMESPACE,
): Promise<void> {
  await client.create<KubeObject>(resource, {
    apiVersion: resource.group === "" ? resource.version : API_VERSION,
    kind: resource.kind,
    metadata: { name, namespace },
    ...content,
  });
}

/** Returns the fields of a Release's spec that select and render an application. */
export type ReleaseSpecOf = (app: number, cluster: string) => { source: object; render?: object };

/** Deploys the folder that has the application's name. */
export const folderSpec: ReleaseSpecOf = (app) => ({ source: { git: { repository: "apps", path: appName(app) } } });

export const releaseName = (app: number, cluster: string): string => `${appName(app)}-${cluster}`;

/**
 * Creates the repository, Clusters and Releases through the API with concurrent requests.
 * @param inSets creates a ReleaseSet for each application instead, which gives its Releases the same names
 */
export async function createObjects(
  client: KubeClient,
  repository: string,
  clusters: readonly [name: string, kubeconfig: string][],
  perCluster: number,
  specOf: ReleaseSpecOf = folderSpec,
  inSets = false,
): Promise<void> {
  await createObject(client, GIT_REPOSITORIES, "apps", { spec: { url: repository } });
  await inParallel(clusters, async ([name, kubeconfig]) => {
    await createObject(client, SECRETS, name, { stringData: { kubeconfig } });
    await createObject(client, CLUSTERS, name, { spec: { kubeconfigSecretRef: { name } } });
  });
  if (inSets) {
    const names = clusters.map(([name]) => name);
    return await inParallel(Array.from({ length: perCluster }, (_, i) => i), async (i) => {
      const spec = { clusters: { names }, template: { spec: specOf(i, names[0]!) } };
      await createObject(client, RELEASE_SETS, appName(i), { spec });
    });
  }
  const releases = Array.from({ length: perCluster }, (_, i) => clusters.map(([cluster]) => ({ i, cluster }))).flat();
  await inParallel(releases, async ({ i, cluster }) => {
    const spec = { cluster: { name: cluster }, ...specOf(i, cluster) };
    await createObject(client, RELEASES, releaseName(i, cluster), { spec });
  });
}

export async function waitUntilApplied(
  scenario: Pick<Scenario, "name" | "progress">,
  { client, pid }: ConvoyProcess,
  reachable: ReadonlySet<string>,
  expected: number,
): Promise<void> {
  const started = performance.now();
  let last = -1;
  let progressedAt = started;
  let reportedAt = started;
  for (;;) {
    const requestedAt = performance.now();
    const done = await countApplied(client, reachable);
    const now = performance.now();
    if (done >= expected) return;
    if (done !== last) [last, progressedAt] = [done, now];
    if (now - reportedAt >= 5_000) {
      reportedAt = now;
      const { rss } = await readUsage(pid);
      const seconds = Math.round((now - started) / 1000);
      scenario.progress(`${scenario.name}: ${done} of ${expected} Applied after ${seconds} s, ${rss.toFixed(0)} MiB`);
    }
    if (now - progressedAt > STUCK_MS) {
      throw new Error(
        `${scenario.name}: ${done} of ${expected} Releases are Applied, with no progress for ${STUCK_MS / 1000}s`,
      );
    }
    // Poll less often when listing is slow, so that polling does not distort the measurement.
    await wait(Math.min(5_000, Math.max(250, 30 * (now - requestedAt))));
  }
}

/** Counts the Applied Releases on these clusters, using the table that `kubectl get releases` shows. */
async function countApplied(client: KubeClient, clusters: ReadonlySet<string>): Promise<number> {
  const { columnDefinitions, rows } = await client.raw<{
    columnDefinitions: { name: string }[];
    rows: { cells: unknown[] }[];
  }>({
    method: "GET",
    path: `/apis/${API_VERSION}/namespaces/${NAMESPACE}/releases?includeObject=None`,
    accept: "application/json;as=Table;v=v1;g=meta.k8s.io",
  });
  const [cluster, applied] = ["Cluster", "Applied"].map((name) => columnDefinitions.findIndex((c) => c.name === name));
  return rows.filter(({ cells }) => cells[applied!] === "True" && clusters.has(String(cells[cluster!]))).length;
}

/** Returns when the last Release became Applied, in ms. Rounds up, because conditions store only seconds. */
async function findLastAppliedTime(client: KubeClient, clusters: ReadonlySet<string>): Promise<number> {
  let last = 0;
  let next: string | undefined;
  do {
    const page = await client.list<Release>(RELEASES, {
      namespace: NAMESPACE,
      limit: 500,
      ...(next ? { continue: next } : {}),
    });
    for (const { spec, status } of page.items) {
      const applied = status?.conditions?.find((c) => c.type === "Applied");
      if (applied && clusters.has(spec.cluster.name)) {
        last = Math.max(last, Date.parse(applied.lastTransitionTime) + 1000);
      }
    }
    next = page.metadata.continue;
  } while (next);
  return last;
}

function countTargetRequests(metrics: Samples): number {
  return metrics.sum("convoy_kube_requests_total", ({ server, verb }) => server === "target" && verb !== "WATCH");
}

function countStatusWrites(metrics: Samples): number {
  const isWrite = ({ verb, resource, code }: Record<string, string>) =>
    resource === "releases/status" && ["patch", "update"].includes(verb!) && code === "200";
  return metrics.sum("convoy_apiserver_requests_total", isWrite);
}
