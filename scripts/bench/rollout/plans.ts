/** Measures plans for one of many kustomizations and for a chart on many clusters, and their effect on rollouts. @module */
import { GIT_REPOSITORIES, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import type { PlanReport } from "../../../shared/api/plan/report.ts";
import { TestRepository } from "../../../tests/support/sources/repository.ts";
import { runConvoy } from "../../../tests/harness/run_convoy.ts";
import { median } from "../apiserver/run.ts";
import { readUsage, wait } from "../convoy_process.ts";
import { createRow, type Row } from "../rows.ts";
import { appManifests } from "./apps.ts";
import type { CommitOptions } from "./commits.ts";
import { hasCondition, type Hub, startHub } from "./hub.ts";
import { changedFiles, spreadApps, withTarget } from "./kustomizations.ts";
import { createObject, createObjects } from "./scenario.ts";
import { simulatedTargets } from "./targets.ts";

type Files = Record<string, string>;

const GOAL_SECONDS = 3;
/** How long to wait between the timed rollouts of the single Release. */
const PROBE_INTERVAL_MS = 1_000;
const PROBES_WITHOUT_PLAN = 9;

export function benchSmallPlan({ releases, rounds, target: kind, progress }: CommitOptions): Promise<Row[]> {
  progress(`plan: installing ${releases} kustomizations`);
  return withTarget(kind, async (target) => {
    await using hub = await startHub();
    const repository = await TestRepository.create(hub.dir);
    await repository.commit(changedFiles({ apps: [...Array(releases).keys()], version: "first" }));
    await createObjects(hub.convoy.client, repository.url, [...target.kubeconfigs], releases);
    await hub.waitUntilIdle(releases);
    const times: number[] = [];
    for (const [round, app] of spreadApps(releases, rounds).entries()) {
      const version = `round-${round}`;
      await repository.commitToBranch(version, changedFiles({ apps: [app], version }));
      times.push(await measurePlan(hub, version, 1));
    }
    const name = `plan for one of ${releases} kustomizations`;
    return [
      createRow(`${name}: first`, times[0]!, "s", GOAL_SECONDS),
      createRow(`${name}: median of ${rounds}`, median(times), "s", GOAL_SECONDS),
    ];
  });
}

export async function benchFleetPlan({ releases: clusters, progress }: CommitOptions): Promise<Row[]> {
  progress(`fleet-plan: installing a chart on ${clusters} clusters`);
  await using cleanup = new AsyncDisposableStack();
  const targets = cleanup.adopt(await simulatedTargets(clusters), (started) => started.stop());
  const hub = cleanup.use(await startHub());
  const { fleet, probe } = await installCharts(hub, [...targets.kubeconfigs]);
  const waitUntilIdle = (): Promise<void> => hub.waitUntilIdle(clusters + 1);
  await waitUntilIdle();

  // Each measurement has its own version, so that none finds the renders of another in a cache.
  progress("fleet-plan: rolling out a commit");
  const rollout = await measureRollout(hub, fleet, buildChart("web", "merged"), clusters);
  await waitUntilIdle();
  const peakBefore = (await readUsage(hub.convoy.pid)).peak;
  progress("fleet-plan: planning a commit");
  await fleet.commitToBranch("alone", buildChart("web", "alone"));
  const plan = await measurePlan(hub, "alone", clusters);
  await waitUntilIdle();

  progress("fleet-plan: rolling out another Release, without and during a plan");
  const without = await measureProbes(hub, probe, (count) => count < PROBES_WITHOUT_PLAN);
  await fleet.commitToBranch("concurrent", buildChart("web", "concurrent"));
  let isPlanning = true;
  const [during] = await Promise.all([
    measureProbes(hub, probe, () => isPlanning),
    measurePlan(hub, "concurrent", clusters).finally(() => isPlanning = false),
  ]);
  const name = `one chart on ${clusters} simulated clusters`;
  return [
    createRow(`${name}: rollout`, rollout, "s"),
    createRow(`${name}: plan`, plan, "s"),
    createRow(`${name}: ratio of the plan to the rollout`, plan / rollout, "", 1),
    ...buildLatencyRows("rollout of another Release without a plan", without),
    ...buildLatencyRows("rollout of another Release during the plan", during),
    createRow("peak memory of Convoy before the plans", peakBefore, "MiB"),
    createRow("peak memory of Convoy after the plans", (await readUsage(hub.convoy.pid)).peak, "MiB"),
  ];
}

/** Every object has the version and the name of its cluster as labels, so no two clusters share a render. */
function buildChart(name: string, version: string): Files {
  return {
    "chart/Chart.yaml": JSON.stringify({ apiVersion: "v2", name, version: "1.0.0" }),
    "chart/values.yaml": JSON.stringify({ version, cluster: "any" }),
    "chart/templates/app.yaml": appManifests(name, 'version: "{{ .Values.version }}", site: "{{ .Values.cluster }}"'),
  };
}

/** Creates a set for all clusters, and a Release on the first one. Returns their repositories. */
async function installCharts(
  { dir, convoy: { client } }: Hub,
  clusters: [name: string, kubeconfig: string][],
): Promise<Record<"fleet" | "probe", TestRepository>> {
  const fleet = await TestRepository.create(dir);
  const probe = await TestRepository.create(dir);
  await fleet.commit(buildChart("web", "first"));
  await probe.commit(buildChart("probe", "first"));
  await createObjects(client, fleet.url, clusters, 0);
  const spec = {
    source: { git: { repository: "apps", path: "chart" } },
    render: { helm: { values: { cluster: "${{ cluster.name }}" } } },
  };
  await createObject(client, RELEASE_SETS, "web", {
    spec: { clusters: { selector: {} }, variables: {}, strategy: { maxUnavailable: "100%" }, template: { spec } },
  });
  await createObject(client, GIT_REPOSITORIES, "probe", { spec: { url: probe.url } });
  await createObject(client, RELEASES, "probe", {
    spec: { cluster: { name: clusters[0]![0] }, source: { git: { repository: "probe", path: "chart" } } },
  });
  return { fleet, probe };
}

/** Returns the seconds that `convoy plan` takes. @throws Error unless the plan is complete and has `count` Releases */
async function measurePlan({ convoy }: Hub, branch: string, count: number): Promise<number> {
  const args = ["plan", "apps", "--ref", branch, "-o", "json", "--timeout", "1800"];
  const startedAt = performance.now();
  const { code, out, err } = await runConvoy(convoy.ready["kubeconfig"] as string, ...args);
  const seconds = (performance.now() - startedAt) / 1000;
  const { releases = [], notChecked = [] } = JSON.parse(out || "{}") as Partial<PlanReport>;
  if (code === 1 && releases.length === count) return seconds;
  const cause = notChecked[0]?.message ?? err;
  throw new Error(`convoy plan exited with ${code}, and lists ${releases.length} of ${count} Releases: ${cause}`);
}

/** Returns the seconds from the webhook of a commit until `count` Releases are Applied at that commit. */
async function measureRollout(hub: Hub, repository: TestRepository, files: Files, count: number): Promise<number> {
  const commit = await repository.commit(files);
  const startedAt = performance.now();
  const [appliedAt] = await Promise.all([
    hub.releases.waitFor("Releases are Applied", count, (release) => hasCondition(release, "Applied", commit)),
    hub.sendWebhook(repository.url),
  ]);
  return (appliedAt - startedAt) / 1000;
}

/** Rolls out commits to the single Release, at least one, while `continues` accepts their number. */
async function measureProbes(
  hub: Hub,
  probe: TestRepository,
  continues: (count: number) => boolean,
): Promise<number[]> {
  const times: number[] = [];
  do {
    times.push(await measureRollout(hub, probe, buildChart("probe", crypto.randomUUID()), 1));
    await wait(PROBE_INTERVAL_MS);
  } while (continues(times.length));
  return times;
}

function buildLatencyRows(name: string, times: number[]): Row[] {
  return [
    createRow(`${name}: median of ${times.length}`, median(times), "s"),
    createRow(`${name}: slowest`, Math.max(...times), "s"),
  ];
}
