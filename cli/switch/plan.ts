/** Combines the parts of Convoy and of the other tool into the plan of a switch. It changes nothing. @module */
import type { Release } from "../../shared/api/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { entryId, formatObjectRef } from "../../shared/status/inventory/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import type { Part, Step, SwitchContext } from "./adapter.ts";
import { readRecord } from "./record.ts";
import type { Sites } from "./sites.ts";
import { hasTakenOver, isObserving, planHandBack, planTakeover } from "./takeover.ts";
import { findUnits, type Unit } from "./units.ts";

export type Action = "Switch" | "Back" | "Finish";

export interface Plan {
  action: Action;
  groups: Group[];
  blockers: string[];
  gitChanges: string[];
}

/** The plan for Releases that switch together. */
export interface Group {
  releases: string[];
  /** Unset if no object of another tool deploys the Releases' objects. */
  tool: string | undefined;
  toolObjects: string[];
  /** `leavesGap` marks a step whose failure can leave the objects to neither tool. */
  steps: (Step & { leavesGap?: boolean; isDone?: boolean })[];
  /** Changes in Git that are due after the steps. */
  commits: string[];
  notes: string[];
}

interface Planning {
  api: ApiConnection;
  reason: string | undefined;
  unit: Unit;
  /** Collects the adapters' parts for the unit. */
  planTool(method: "planStop" | "planResume" | "planRemove"): Promise<Required<Part>>;
}

type UnitPlan = Required<Omit<Part, "checks">> & Pick<Group, "commits">;

const PLANNERS: Record<Action, (planning: Planning) => Promise<UnitPlan>> = {
  Switch: planSwitch,
  Back: planBack,
  Finish: planFinish,
};

export async function createSwitchPlan(
  api: ApiConnection,
  sites: Sites,
  selected: Release[],
  action: Action,
  reason: string | undefined,
): Promise<Plan> {
  const units = await findUnits(api.client, sites, selected);
  const all = units.flatMap((unit) => unit.deployers);
  const selectedKeys = new Set(selected.map(keyOf));
  const groups: Group[] = [];
  const parts: Part[] = [];
  for (const unit of action === "Back" ? units.toReversed() : units) {
    const planTool: Planning["planTool"] = (method) =>
      merge(action === "Back" ? unit.deployers.toReversed() : unit.deployers, ({ deployer, site, members }) => {
        const context: SwitchContext = {
          clock: api.clock,
          releases: members,
          selected: new Set(all.filter((other) => other.site === site).map((other) => other.deployer.title)),
          connectToTarget: () => sites.connectToTarget(members[0]!.release),
        };
        return deployer[method](context);
      });
    const part = unit.deployers.length > 0
      ? await PLANNERS[action]({ api, reason, unit, planTool })
      : planUnmatched(unit.members[0]!.release, action);
    const releases = unit.members.map(({ release }) => keyOf(release));
    const toolObjects = unit.deployers.map(({ deployer }) => deployer.title);
    const added = releases.filter((key) => !selectedKeys.has(key))
      .map((key) => `Release ${key} is included, because it also has objects of ${formatNames(toolObjects)}.`);
    const { steps, commits } = part;
    const notes = [...listUnfinished(unit), ...added, ...part.notes];
    groups.push({ releases, tool: unit.deployers[0]?.tool, toolObjects, steps, commits, notes });
    parts.push(part);
  }
  const { blockers, gitChanges } = await merge(parts, async (part) => part);
  return { action, groups, blockers, gitChanges };
}

async function planSwitch({ api, reason, unit, planTool }: Planning): Promise<UnitPlan> {
  const tool = await planTool("planStop");
  const convoy = await merge(unit.members, (member) => planTakeover(api, member, reason));
  const steps = [...tool.steps, ...convoy.checks, ...convoy.steps];
  const isStarting = unit.members.some(({ release }) => isObserving(release));
  return {
    blockers: [...tool.blockers, ...convoy.blockers],
    gitChanges: tool.gitChanges,
    notes: [...tool.notes, ...convoy.notes, ...isStarting ? listUnrendered(unit) : []],
    steps: steps.map((step) => ({ ...step, leavesGap: isStarting })),
    commits: convoy.gitChanges,
  };
}

async function planBack({ api, reason, unit, planTool }: Planning): Promise<UnitPlan> {
  const tool = await planTool("planResume");
  const convoy = await merge(unit.members, ({ release }) => planHandBack(api, release, reason));
  const steps = [...convoy.steps, ...tool.steps].map((step) => ({ ...step, leavesGap: true }));
  return { ...await merge([convoy, tool], async (part) => part), steps: [...tool.checks, ...steps], commits: [] };
}

async function planFinish({ unit, planTool }: Planning): Promise<UnitPlan> {
  const tool = await planTool("planRemove");
  const early = unit.members.filter(({ release }) => !hasTakenOver(release)).map(({ release }) =>
    `Release ${keyOf(release)} has no successful rollout. Run "convoy switch ${release.metadata.name}" first.`
  );
  return { ...tool, blockers: [...early, ...tool.blockers], commits: [] };
}

function planUnmatched(release: Release, action: Action): UnitPlan {
  const empty = { blockers: [], gitChanges: [], notes: [], steps: [], commits: [] };
  const missing = `No object of Argo CD or Flux deploys the objects of Release ${keyOf(release)}`;
  const elsewhere = "If the tool runs on another cluster, pass that cluster with --tool-context.";
  if (action !== "Back" && !isObserving(release)) return { ...empty, notes: [`${missing}. ${elsewhere}`] };
  const fix = action === "Back"
    ? "If its object was removed, create it again at the deployed revision, without automated sync in Argo CD or " +
      "suspended in Flux, and run this command again."
    : release.status?.next
    ? "If Helm or no tool deploys them, remove spec.observeOnly yourself."
    : `The Release has not rendered anything yet: see "convoy status ${release.metadata.name}".`;
  return { ...empty, blockers: [`${missing}. ${elsewhere} ${fix}`] };
}

function listUnfinished({ deployers }: Unit): string[] {
  return deployers
    .filter(({ deployer, members }) =>
      readRecord(deployer.object) && members.some(({ release }) => isObserving(release))
    )
    .map(({ deployer: { title } }) =>
      `An earlier run for ${title} is unfinished, so neither tool may be updating its objects.`
    );
}

function listUnrendered({ members, deployers }: Unit): string[] {
  const rendered = new Set(members.flatMap(({ objects }) => objects.map(entryId)));
  return deployers.flatMap(({ deployer: { title, objects } }) => {
    const left = objects.filter((object) => !rendered.has(entryId(object))).map(formatObjectRef);
    if (left.length === 0) return [];
    return `No Release renders these objects of ${title}, so they stay and no tool updates them: ${left.join(", ")}.`;
  });
}

/** Plans the items one after another, and omits repeated texts. */
async function merge<T>(items: readonly T[], plan: (item: T) => Promise<Part>): Promise<Required<Part>> {
  const parts: Part[] = [];
  for (const item of items) parts.push(await plan(item));
  const join = <V>(select: (part: Part) => V[] | undefined): V[] => [...new Set(parts.flatMap((p) => select(p) ?? []))];
  return {
    blockers: join((part) => part.blockers),
    gitChanges: join((part) => part.gitChanges),
    notes: join((part) => part.notes),
    checks: join((part) => part.checks),
    steps: join((part) => part.steps),
  };
}
