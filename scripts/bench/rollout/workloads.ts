/** Measures how Convoy installs many applications and rolls out commits to them. @module */
import { TestRepository } from "../../../tests/support/sources/repository.ts";
import { freePort } from "../../../tests/support/base/ports.ts";
import { readUsage, type Samples } from "../convoy_process.ts";
import { startProfile } from "../cpu_profile.ts";
import type { AppKind } from "./app_kinds.ts";
import { countApiRequests, hasCondition, type Hub, startHub } from "./hub.ts";
import type { Change, WatchedTarget } from "./kustomizations.ts";
import { createObjects, releaseName } from "./scenario.ts";

/** Times are in seconds since the first object was created or the webhook was sent. */
export interface WorkloadResult {
  /** Time until the target has the change. */
  seconds: number;
  /** Time until the changed Releases are Applied at the new revision. */
  statusSeconds: number;
  /** CPU time until the target has the change, and Convoy's until it is idle. */
  cpu: { convoy: number; target: number; convoyUntilIdle: number };
  /** Peak memory of Convoy since it started, in MiB. */
  peak: number;
  /** Convoy's target requests until it is idle, by verb. */
  targetRequests: Map<string, number>;
  /** Requests to Convoy's API server until it is idle, by verb and resource. */
  apiRequests: Map<string, number>;
}

/** Rolls out a change. The first call installs the applications. `profile` is the file for a CPU profile. */
export type RunWorkload = (change: Change, profile?: string) => Promise<WorkloadResult>;

/** Runs `task` with a new Convoy process that has default settings, and `releases` applications. */
export async function withConvoy<T>(
  target: WatchedTarget,
  kind: AppKind,
  options: { releases: number; profile?: string; command?: string[] },
  task: (run: RunWorkload, hub: Hub, inspector: string | undefined) => Promise<T>,
): Promise<T> {
  const inspector = options.profile && `127.0.0.1:${await freePort()}`;
  await using hub = await startHub(inspector, [], options.command);
  const { convoy, releases } = hub;
  const repository = await TestRepository.create(hub.dir);
  const clusters = [...target.kubeconfigs];
  let trigger = () =>
    createObjects(convoy.client, repository.url, clusters, options.releases, kind.releaseSpec, kind.inSets);
  const readCpu = async () => ({ convoy: (await readUsage(convoy.pid)).cpu, target: await target.cpu() });

  const run: RunWorkload = async (change, profileFile) => {
    const commit = await repository.commit(kind.changedFiles(change));
    const names = new Set(change.apps.map((app) => releaseName(app, clusters[0]![0])));
    const before = await convoy.metrics();
    const cpuBefore = await readCpu();
    const profile = profileFile && await startProfile(inspector!);
    const startedAt = performance.now();
    const [[arrivedAt, cpu], reportedAt] = await Promise.all([
      target.waitFor(change).then(async (time) => [time, await readCpu()] as const),
      releases.waitFor(
        "Releases are Applied",
        names.size,
        (release) => names.has(release.metadata.name!) && hasCondition(release, "Applied", commit),
      ),
      trigger(),
    ]);
    trigger = () => hub.sendWebhook(repository.url);
    // The Release of a set stays at the last commit that has changed it.
    await hub.waitUntilIdle(...kind.inSets ? [names.size, commit] as const : [options.releases, commit] as const);
    if (profile) await Deno.writeTextFile(profileFile, JSON.stringify(await profile.end()));
    const after = await convoy.metrics();
    const usage = await readUsage(convoy.pid);
    return {
      seconds: (arrivedAt - startedAt) / 1000,
      statusSeconds: (reportedAt - startedAt) / 1000,
      cpu: {
        convoy: cpu.convoy - cpuBefore.convoy,
        target: cpu.target - cpuBefore.target,
        convoyUntilIdle: usage.cpu - cpuBefore.convoy,
      },
      peak: usage.peak,
      targetRequests: subtract(countTargetRequests(after), countTargetRequests(before)),
      apiRequests: subtract(countApiRequests(after), countApiRequests(before)),
    };
  };
  return await task(run, hub, inspector);
}

function countTargetRequests(metrics: Samples): Map<string, number> {
  return metrics.sumBy(
    "convoy_kube_requests_total",
    ({ server, verb }) => server === "target" && verb !== "WATCH" ? verb : undefined,
  );
}

function subtract(after: Map<string, number>, before: Map<string, number>): Map<string, number> {
  return new Map([...after].map(([key, n]) => [key, n - (before.get(key) ?? 0)] as const).filter(([, n]) => n > 0));
}
