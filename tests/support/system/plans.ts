/** Plans changes to the repository of a test system. @module */
import { API_VERSION, type Plan, PLANS } from "../../../shared/api/mod.ts";
import type { PlanReport, PlanResult } from "../../../shared/api/plan/mod.ts";
import { type Clock, createMetrics, silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { createTargets } from "../../../shared/cluster/target/mod.ts";
import { createInformerFactory, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { LeadershipLostError } from "../../../shared/kube/controller/leader_election.ts";
import { DiskArtifactStore } from "../../../shared/render/artifact/mod.ts";
import type { Role, RoleOptions } from "../../../shared/role/mod.ts";
import { getPlanReport } from "../../../shared/rollout/mod.ts";
import { eventually } from "../base/mod.ts";
import { NS, type System } from "./system.ts";

export interface FinishedPlan extends PlanReport {
  result: PlanResult;
  plan: Plan;
}

/** Creates a Plan that merges the branch `change` into the GitRepository `apps`, unless `spec` says otherwise. */
export function createPlan(
  client: KubeClient,
  spec: Partial<Plan["spec"]> = {},
  namespace: string = NS,
): Promise<Plan> {
  return client.create<Plan>(PLANS, {
    apiVersion: API_VERSION,
    kind: "Plan",
    metadata: { namespace, name: `plan-${crypto.randomUUID()}` },
    spec: { source: { name: "apps" }, ref: "change", ...spec },
  });
}

/** Waits for the result, and returns it with the unrestricted report. */
export async function untilPlanned(client: KubeClient, { metadata }: Plan): Promise<FinishedPlan> {
  const plan = await eventually(async () => {
    const plan = await client.get<Plan>(PLANS, metadata);
    return plan.status?.result ? plan : undefined;
  }, { timeout: 120_000, every: 20, on: `the result of Plan ${metadata.name}` });
  return { ...(await getPlanReport(client, plan))!, result: plan.status!.result!, plan };
}

/** Commits the files to the branch `change`, which starts again at `main`, and plans it. */
export async function planChange(
  { client, repository }: System,
  files: Record<string, string | null>,
): Promise<FinishedPlan> {
  await repository.commitToBranch("change", files);
  return await untilPlanned(client, await createPlan(client));
}

/** Moves `main` to the branch `change`, and returns the commit. */
export async function mergeChange({ repository }: System): Promise<string> {
  await repository.git("merge", "--quiet", "--ff-only", "change");
  return await repository.head();
}

/** Runs the role as another process would, with its own caches and files. The returned function interrupts it. */
export function startPlanRole({ client, dir }: System, role: Role, clock: Clock = systemClock): () => Promise<void> {
  const abort = new AbortController();
  const base = { client, logger: silentLogger, metrics: createMetrics({ process: false }), signal: abort.signal };
  const informers = createInformerFactory({ ...base, clock: systemClock });
  const targets = createTargets({ ...base, clock, informers, allowExecPlugins: false });
  const options = { dataDir: `${dir}/plan`, allowFileProtocol: true } as RoleOptions;
  const artifacts = new DiskArtifactStore(options.dataDir);
  const done = role.run({ ...base, clock, informers, targets, artifacts, options, events: { event() {} } });
  return async () => {
    abort.abort(new LeadershipLostError("stopped by the test"));
    await Promise.all([done, informers.done]);
  };
}
