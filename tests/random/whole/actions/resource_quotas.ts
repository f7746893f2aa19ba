/** Plans of changes that compete for the room in a ResourceQuota. @module */
import type { ServedPlanReport } from "../../../../shared/api/plan/mod.ts";
import { QUOTAS } from "../../../../shared/release/changes/quota_usage.ts";
import { isPlanningDisturbed } from "../checks/plan_reports.ts";
import { SLOT, TARGET_NAMESPACE } from "../model/fixtures.ts";
import type { ReleaseModel } from "../model/release.ts";
import type { World } from "../world.ts";
import type { Action } from "./action.ts";
import { runPlan } from "./plans.ts";

const QUOTA = { namespace: TARGET_NAMESPACE, name: "slots" };

/** Whether the Release is going to start the Pods, and the plan claims to have checked that. */
function isCertain(world: World, report: ServedPlanReport, release: ReleaseModel): boolean {
  const { app, name, requests } = release;
  const planned = report.releases.find((planned) => planned.name === name);
  if (isPlanningDisturbed(world) || report.notChecked.length > 0 || app.head.value.defect) return false;
  if (app.currentSettings.observeOnly || (requests.suspended ?? requests.retired) !== undefined) return false;
  return report.diffs[planned?.diff ?? -1]?.objects.some(({ name }) => name.endsWith("-load")) ?? false;
}

function checkTotals(world: World, report: ServedPlanReport, hard: number, replicas: number): void {
  const isRefused = ({ name }: ReleaseModel): boolean =>
    report.releases.filter((planned) => planned.name === name).flatMap(({ consequences }) => consequences)
      .some(({ type, message }) => type === "Reject" && message?.includes(SLOT));
  const loaded = world.releases.filter(({ app }) => app.isInGit);
  for (const [cluster, releases] of Map.groupBy(loaded, ({ cluster }) => cluster)) {
    const certain = releases.filter((release) => isCertain(world, report, release));
    const fits = releases.length * replicas <= hard;
    if (!fits && certain.length * replicas <= hard) continue;
    world.count(fits ? "fitting quotas verified" : "exceeded quotas verified");
    if (fits ? !releases.some(isRefused) : certain.every(isRefused) && report.verdict === "Failed") continue;
    const total = `${releases.length} Releases each add ${replicas} Pods to a quota of ${hard} on ${cluster}`;
    world.report({ rule: "plan/quota", message: `${total}, but the plan has ${JSON.stringify(report.releases)}` });
  }
}

export const RESOURCE_QUOTAS: Record<string, Action> = {
  /**
   * `planload LIMIT REPLICAS` plans a branch that adds a Deployment to each application in Git, and never merges it. The
   * quota covers a resource that no other Pod requests, so it holds up no rollout.
   */
  planload: {
    weight: 3,
    choose: (_, random) => [random.pick(["2", "3", "4"]), random.pick(["2", "3"])],
    async run(world, [hard = "2", replicas = "2"]) {
      const spec = { hard: { [`requests.${SLOT}`]: hard } };
      const quota = { apiVersion: "v1", kind: QUOTAS.kind, metadata: QUOTA, spec };
      const clusters = new Set(world.releases.map(({ cluster }) => world.platform.clusters[cluster]!));
      for (const { client } of clusters) await client.create(QUOTAS, quota);
      const contents = new Map(world.apps.map((app) => [app, { ...app.head.value, load: Number(replicas) }]));
      const branch = `load-${world.step}`;
      await world.platform.sources.commitToBranch(branch, world.buildRepository({ contents }));
      await world.platform.settle();
      const result = await runPlan(world, branch);
      if (result) checkTotals(world, result.report, Number(hard), Number(replicas));
      for (const { client } of clusters) await client.delete(QUOTAS, QUOTA);
    },
  },
};
