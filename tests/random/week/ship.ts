/** Takes changes from their pull requests to production, and records what their authors see. @module */
import { readPlanResult } from "../../../shared/api/plan/mod.ts";
import type { RunningCommand } from "../../harness/simulated_fleet.ts";
import { type Application, listFiles } from "./application.ts";
import { type Change, type ChangeName, CHANGES } from "./changes.ts";
import { type Company, FETCH_SECONDS } from "./company.ts";
import type { Disturbance } from "./disturbances.ts";

const APPROVAL_DELAY_MS = 3 * 3_600_000;

export interface Merge {
  change: ChangeName;
  before: Application | undefined;
  after: Application;
  /** Whether the next merge follows before Convoy fetches. */
  isOvertaken: boolean;
}

export const OUTPUTS = ["plan", "wait", "approval", "clusters", "status"] as const;
export type Output = typeof OUTPUTS[number];
/** Only `result` is compared. */
export type Outcome = Record<Output, { result: string; detail: string }> & { commit: string };

/** Returns the outcome of each merge. Each must change another application. */
export async function ship(company: Company, merges: readonly Merge[], disturbance?: Disturbance): Promise<Outcome[]> {
  const { fleet } = company;
  const plans: Outcome["plan"][] = [];
  for (const { after } of merges) plans.push(await plan(company, after));
  const commits: string[] = [];
  const waits: (RunningCommand | undefined)[] = [];
  const begin = (step: "wait" | "approve", index: number): RunningCommand | undefined => {
    const { change, after } = merges[index]!;
    const line = (CHANGES[change] as Change)[step]?.(after, commits[index]!);
    return line === undefined ? undefined : fleet.begin(`${line} --timeout ${disturbance ? 400 : 240}`);
  };
  let finishDisturbance: ReturnType<Disturbance> | undefined;
  for (const { after, isOvertaken } of merges) {
    if (commits.length === merges.length - 1) finishDisturbance = disturbance?.(fleet);
    commits.push(await company.commit(after));
    if (isOvertaken) continue;
    while (waits.length < commits.length) waits.push(begin("wait", waits.length));
    await fleet.run(FETCH_SECONDS);
  }
  await finishDisturbance?.();
  await company.finish(...waits);
  // Simulating each second of these hours would cost more than the rest of the run.
  const { clock } = fleet.platform.time;
  clock.moveTo(clock.now() + APPROVAL_DELAY_MS);
  await fleet.run(FETCH_SECONDS);
  const approvals = merges.map((_, index) => begin("approve", index));
  await company.finish(...approvals);
  await fleet.run(FETCH_SECONDS);
  return await Promise.all(merges.map(async ({ after }, index) => {
    const differences = await company.listDifferences(after);
    const status = company.listStatuses(commits[index]!).at(-1);
    return {
      commit: commits[index]!,
      plan: plans[index]!,
      wait: describeCommand(waits[index]),
      approval: describeCommand(approvals[index]),
      clusters: { result: differences.length > 0 ? "stalled" : "deployed", detail: differences.join("; ") },
      status: { result: status?.state ?? "none", detail: status?.description ?? "" },
    };
  }));
}

async function plan({ fleet }: Company, app: Application): Promise<Outcome["plan"]> {
  const report = await fleet.plan(await listFiles(app));
  const consequences = report.releases.flatMap(({ consequences }) => consequences);
  const types = [...new Set(consequences.map(({ type }) => type))].sort();
  return {
    result: [readPlanResult(report), ...types].join(" "),
    detail: JSON.stringify([...report.notChecked, ...consequences]),
  };
}

function describeCommand(command: RunningCommand | undefined): Outcome["wait"] {
  return { result: command?.code ? "failed" : "passed", detail: command?.output?.trim().split("\n").at(-1) ?? "" };
}
