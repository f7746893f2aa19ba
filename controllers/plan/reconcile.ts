/** Computes each Plan once, and deletes it after a day. This is the only writer of its status. @module */
import { type Plan, PLANS, SYSTEM_NAMESPACE } from "../../shared/api/mod.ts";
import { ignoreNotFound, type Informer } from "../../shared/kube/client/mod.ts";
import type { Action } from "../../shared/kube/controller/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";
import { deleteAbandonedReports, putPlanReport } from "../../shared/release/diff/mod.ts";
import { updateStatus } from "../common/mod.ts";
import { finishedStatus, queuedStatus, readReason, startedStatus } from "./status.ts";
import type { PlanReport } from "../../shared/api/plan/mod.ts";

const LIFETIME_MS = 24 * 3_600_000;

/** The queue key under which the reports of deleted Plans are removed from the system namespace. */
export const CLEANUP_KEY = "/reports";
const CLEANUP_INTERVAL_MS = 3_600_000;

/** The plan itself may have ended the process, which also runs the rollouts. */
const INTERRUPTED: PlanReport = {
  examined: 0,
  releases: [],
  diffs: [],
  notChecked: [{
    cause: "Unavailable",
    message: "The plan was interrupted twice. Check the log of the plan role, and plan again",
  }],
};

export class PlanReconciler {
  /** By the UID of the Plan. */
  readonly #running = new Map<string | undefined, AbortController>();
  readonly #systemNamespace: string;

  constructor(
    private readonly ctx: RoleContext,
    private readonly plans: Informer<Plan>,
    private readonly compute: (plan: Plan, signal: AbortSignal) => Promise<PlanReport>,
  ) {
    this.#systemNamespace = ctx.options.systemNamespace ?? SYSTEM_NAMESPACE;
  }

  cancel({ metadata }: Plan): void {
    this.#running.get(metadata.uid)?.abort();
  }

  /** Queues a new Plan, and deletes what has expired. It has its own loop, so that it never waits for a running plan. */
  async maintain(key: string, signal: AbortSignal): Promise<Action> {
    const { client, clock } = this.ctx;
    if (key === CLEANUP_KEY) {
      const listUids = () => [...this.plans.list()].flatMap(({ metadata }) => metadata.uid ?? []);
      await deleteAbandonedReports(client, this.#systemNamespace, listUids, signal);
      return { after: CLEANUP_INTERVAL_MS };
    }
    const plan = this.plans.get(key);
    if (!plan || plan.metadata.deletionTimestamp) return { await: "change" };
    const expiry = Date.parse(plan.metadata.creationTimestamp!) + LIFETIME_MS;
    if (expiry <= clock.now()) {
      await deletePlan(this.ctx, plan, signal);
      return { await: "change" };
    }
    if (!readReason(plan) && !plan.status?.result) {
      await updateStatus(client, PLANS, plan, queuedStatus(plan, clock.now()), signal);
    }
    return { after: Math.max(0, expiry - clock.now()) };
  }

  /** Computes a queued or interrupted Plan. */
  async reconcile(key: string, signal: AbortSignal): Promise<Action> {
    const plan = this.plans.get(key);
    if (!plan || !readReason(plan) || plan.status?.result || plan.metadata.deletionTimestamp) {
      return { await: "change" };
    }
    const deleted = new AbortController();
    this.#running.set(plan.metadata.uid, deleted);
    try {
      await this.#run(plan, AbortSignal.any([signal, deleted.signal]));
    } catch (error) {
      if (!deleted.signal.aborted) throw error;
    } finally {
      this.#running.delete(plan.metadata.uid);
    }
    return { await: "change" };
  }

  async #run(cached: Plan, signal: AbortSignal): Promise<void> {
    const { client, clock } = this.ctx;
    const plan = await this.#readUnfinished(cached, signal);
    if (!plan) return;
    await updateStatus(client, PLANS, plan, startedStatus(plan, clock.now()), signal);
    const report = readReason(plan) === "Replanning" ? INTERRUPTED : await this.compute(plan, signal);
    const current = await this.#readUnfinished(plan, signal);
    if (!current) return;
    const reportRef = await putPlanReport(client, current, report, this.#systemNamespace);
    await updateStatus(client, PLANS, current, finishedStatus(current, report, reportRef, clock.now()), signal);
  }

  async #readUnfinished({ metadata }: Plan, signal: AbortSignal): Promise<Plan | undefined> {
    const plan = await ignoreNotFound(this.ctx.client.get<Plan>(PLANS, metadata, { signal }));
    return plan?.metadata.uid === metadata.uid && !plan?.status?.result ? plan : undefined;
  }
}

export async function deletePlan({ client }: RoleContext, { metadata }: Plan, signal: AbortSignal): Promise<void> {
  await ignoreNotFound(client.delete(PLANS, metadata, { preconditions: { uid: metadata.uid! }, signal }));
}
