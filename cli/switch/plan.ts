/** Combines the parts of Convoy and of the other tool into the plan of a switch. It changes nothing. @module */
import { formatOrigin, isSwitchWanted, type Release } from "../../shared/api/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { getField } from "../../shared/base/json_fields/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { getGroupVersionKind, isPrerequisite } from "../../shared/render/pipeline/mod.ts";
import { entryId, formatObjectRef } from "../../shared/status/inventory/mod.ts";
import { readRender } from "../commands/common/preview/compare.ts";
import type { ApiConnection } from "../common/connect.ts";
import { findFollowingRoot } from "../wait/conversion.ts";
import type { Part, Step, SwitchContext } from "./adapter.ts";
import { type FollowedUnit, readFollowedTree } from "./followed_tree.ts";
import { type RootOptions, RootWriter } from "./following_root.ts";
import { withNewestRender } from "./newest_render.ts";
import { planObserveOnly } from "./observe_only.ts";
import { listReadOnlyBlockers } from "./read_only.ts";
import { readRecord } from "./record.ts";
import type { Sites } from "./sites.ts";
import { hasTakenOver, isDormant, isObserving, planHandBack, planTakeover, type TakeoverOptions } from "./takeover.ts";
import { findUnits, type Member, sortUnits, type Unit } from "./units.ts";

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
  /**
   * The applications that the steps act on. It is unset if the steps change the root Release, which converts the Argo
   * CD or Flux repository.
   */
  unit?: Unit;
  steps: (Step & { isDone?: boolean })[];
  /** Changes in Git that are due after the steps. */
  commits: string[];
  notes: string[];
}

export type UnitPlan = Required<Omit<Part, "checks">> & Pick<Group, "commits">;

export const EMPTY_PLAN: UnitPlan = { blockers: [], gitChanges: [], notes: [], steps: [], commits: [] };

/** Plans units for one reading of the hub and the clusters. */
export class Planner {
  readonly #writers = new Map<string, RootWriter>();
  /**
   * Caches the plan for each Release's takeover. Making that plan needs a comparison with the cluster, and the result
   * does not depend on which other applications are selected.
   */
  readonly #takeovers = new Map<Member, Promise<Part>>();

  constructor(readonly api: ApiConnection, readonly sites: Sites, private readonly options: RootOptions) {}

  /** @param selected all units that the command acts on */
  async plan(unit: Unit | FollowedUnit, action: Action, selected: Unit[]): Promise<UnitPlan> {
    const obstacle = "title" in unit && findObstacle(unit, action);
    if (obstacle) return { ...EMPTY_PLAN, blockers: [obstacle] };
    if (unit.deployers.length === 0) return unit.root ? EMPTY_PLAN : planUnmatched(unit.members[0]!.release, action);
    if (action === "Switch") return await this.#planSwitch(unit, selected);
    return action === "Back" ? await this.#planBack(unit, selected) : await this.#planFinish(unit, selected);
  }

  /** Collects the adapters' parts for the unit. */
  planTool(unit: Unit, method: "planStop" | "planResume" | "planRemove", selected: Unit[]): Promise<Required<Part>> {
    const all = selected.flatMap(({ deployers }) => deployers);
    const deployers = method === "planResume" ? unit.deployers.toReversed() : unit.deployers;
    return merge(deployers, async ({ deployer, site, members, lease }) => {
      const context: SwitchContext = {
        clock: this.api.clock,
        lease,
        releases: members,
        root: unit.root,
        selected: new Set(all.filter((other) => other.site === site).map((other) => other.deployer.title)),
        readRender: (release, renderRef) => readRender(this.api.client, release, renderRef),
        connectToTarget: async () => members[0] ? await this.sites.connectToTarget(members[0].release) : site.client,
      };
      const part = await deployer[method](context);
      if (hasRequest(unit, deployer.title, method === "planStop")) {
        for (const step of [...part.checks ?? [], ...part.steps ?? []]) delete step.undo;
      }
      return part;
    });
  }

  getWriter(root: Release): RootWriter {
    return this.#writers.getOrInsertComputed(keyOf(root), () => new RootWriter(this.api, root, this.options));
  }

  getTakeoverOptions({ deployers, root }: Unit): TakeoverOptions {
    const objects = deployers.map(({ deployer }) => deployer.object);
    const isSuspended = root !== undefined && objects.some((object) => getField(object, "spec", "suspend"));
    return { ...this.options, isResumed: objects.some((object) => readRecord(object)), isSuspended, root };
  }

  async #planChange({ root }: Unit, release: Release, observeOnly: boolean): Promise<Part> {
    root ??= await findFollowingRoot(this.api.client, release);
    return root
      ? await this.getWriter(root).planEntry(release, !observeOnly)
      : await planObserveOnly(this.api, release, observeOnly, this.options.reason);
  }

  async #planSwitch(unit: Unit, selected: Unit[]): Promise<UnitPlan> {
    const releases = [...unit.members.map(({ release }) => release), ...unit.root ? [unit.root] : []];
    const blockers = await listReadOnlyBlockers(this.api.client, releases, this.sites.options);
    if (blockers.length > 0) return { ...EMPTY_PLAN, blockers };
    const tool = await this.planTool(unit, "planStop", selected);
    const convoy = await merge(unit.members, (member) =>
      this.#takeovers.getOrInsertComputed(member, async () => {
        const change = await this.#planChange(unit, member.release, false);
        const plan = (release: Release): Promise<Part> =>
          planTakeover(this.api, { ...member, release }, change, this.getTakeoverOptions(unit));
        return await withNewestRender(this.api, member.release, plan);
      }));
    const steps = [...tool.steps, ...convoy.checks, ...convoy.steps];
    const isStarting = unit.members.some(({ release }) => isObserving(release));
    return {
      blockers: [...tool.blockers, ...convoy.blockers],
      gitChanges: tool.gitChanges,
      notes: [...tool.notes, ...convoy.notes, ...isStarting ? await listUnrendered(this.api, unit) : []],
      steps,
      commits: convoy.gitChanges,
    };
  }

  async #planBack(unit: Unit, selected: Unit[]): Promise<UnitPlan> {
    const tool = await this.planTool(unit, "planResume", selected);
    const convoy = await merge(
      unit.members,
      async ({ release }) => planHandBack(this.api, release, await this.#planChange(unit, release, true)),
    );
    const steps = [...tool.checks, ...convoy.steps, ...tool.steps];
    return { ...await merge([convoy, tool], async (part) => part), steps, commits: [] };
  }

  async #planFinish(unit: Unit, selected: Unit[]): Promise<UnitPlan> {
    const tool = await this.planTool(unit, "planRemove", selected);
    const early = unit.members.filter(({ release }) => !hasTakenOver(release)).map(({ release }) =>
      `Release ${keyOf(release)} has no successful rollout. Run "convoy switch ${release.metadata.name}" first.`
    );
    return { ...tool, blockers: [...early, ...tool.blockers], commits: [] };
  }
}

export async function createSwitchPlan(planner: Planner, selected: Release[], action: Action): Promise<Plan> {
  const units = sortUnits(await findSelectedUnits(planner, selected));
  const selectedKeys = new Set(selected.map(keyOf));
  const groups: Group[] = [];
  const parts: Part[] = [];
  for (const unit of action === "Back" ? units.toReversed() : units) {
    const part = await planner.plan(unit, action, units);
    const objects = formatNames(unit.deployers.map(({ deployer }) => deployer.title));
    const added = unit.members.map(({ release }) => keyOf(release)).filter((key) => !selectedKeys.has(key))
      .map((key) => `Release ${key} is included, because it also has objects of ${objects}.`);
    groups.push(createGroup(unit, { ...part, notes: [...added, ...part.notes] }));
    parts.push(part);
  }
  const { blockers, gitChanges } = await merge(parts, async (part) => part);
  return { action, groups, blockers, gitChanges };
}

/**
 * Whether Convoy has already been asked to deploy the Argo CD or Flux object `title`. The request can come from the
 * user or from an earlier run of `convoy switch`. If `deploys` is false, this tests for the opposite request: to only
 * observe the object.
 */
function hasRequest({ root, members }: Unit, title: string, deploys: boolean): boolean {
  const settings = root?.spec.render.convert;
  if (members.length === 0) return (settings !== undefined && isSwitchWanted(settings, title)) === deploys;
  return members.some(({ release: { spec: { observeOnly, convertedFrom } } }) =>
    !observeOnly === deploys ||
    (settings && isSwitchWanted(settings, formatOrigin(convertedFrom!), convertedFrom!.lapsedSwitch) === deploys)
  );
}

export function createGroup(unit: Unit, { steps, commits, notes }: UnitPlan): Group {
  return {
    unit,
    releases: unit.members.map(({ release }) => keyOf(release)),
    tool: unit.deployers[0]?.tool,
    toolObjects: unit.deployers.map(({ deployer }) => deployer.title),
    steps,
    commits,
    notes: [...listUnfinished(unit), ...notes],
  };
}

async function findSelectedUnits({ api: { client }, sites }: Planner, selected: Release[]): Promise<Unit[]> {
  const roots = new Map<string, Release>();
  const others: Release[] = [];
  for (const release of selected) {
    const root = await findFollowingRoot(client, release);
    if (root) roots.set(keyOf(root), root);
    else others.push(release);
  }
  const units = others.length > 0 ? await findUnits(client, sites, others) : [];
  const keys = new Set(selected.map(keyOf));
  for (const root of roots.values()) {
    const { applications, parents } = await readFollowedTree(client, sites, root);
    const all = [...applications, ...parents];
    units.push(...all.filter(({ members }) => members.some(({ release }) => keys.has(keyOf(release)))));
  }
  return units;
}

/** Returns why the action does not apply to an object that a root converts. */
function findObstacle(unit: FollowedUnit, action: Action): string | undefined {
  const { root, title, members, deployers } = unit;
  const command = `convoy switch ${root.metadata.name}`;
  if (action === "Finish") {
    return `${title} must stay in Git, because Release ${
      keyOf(root)
    } converts it. To stop its parents, run "${command} --finish".`;
  }
  if (unit.isParent) {
    return action === "Back"
      ? `${title} applies other applications, so only "${command} --back" resumes it.`
      : `${title} applies other applications, so it keeps running until "${command} --finish".`;
  }
  if (unit.isSet) return `${title} is converted to a ReleaseSet, which cannot be switched.`;
  if (members.length === 0) {
    return action === "Back" ? undefined : `${title} has no Release. It was removed from Git, or is not converted yet.`;
  }
  const isDone = members.every(({ release }) => isObserving(release) === (action === "Back"));
  if (deployers.length > 0 || isDone) return undefined;
  return `${title} is in Git, but not on the cluster. Wait until its parent has created it, or pass the cluster that ` +
    "runs the tool with --tool-context.";
}

function planUnmatched(release: Release, action: Action): UnitPlan {
  const missing = `No object of Argo CD or Flux deploys the objects of Release ${keyOf(release)}`;
  const elsewhere = "If the tool runs on another cluster, pass that cluster with --tool-context.";
  if (action !== "Back" && !isObserving(release)) return { ...EMPTY_PLAN, notes: [`${missing}. ${elsewhere}`] };
  const fix = action === "Back"
    ? "If the tool's object was removed, create it again at the deployed revision, without automated sync in Argo CD or " +
      "suspended in Flux, and run this command again."
    : release.status?.next
    ? "If Helm or no tool deploys them, remove spec.observeOnly yourself."
    : `The Release has not rendered anything yet: see "convoy status ${release.metadata.name}".`;
  return { ...EMPTY_PLAN, blockers: [`${missing}. ${elsewhere} ${fix}`] };
}

function listUnfinished({ deployers }: Unit): string[] {
  return deployers
    .filter(({ deployer, members }) =>
      readRecord(deployer.object) && members.some(({ release }) => isObserving(release) && !isDormant(release))
    )
    .map(({ deployer: { title } }) =>
      `An earlier run of convoy switch for ${title} is unfinished, so it is possible that neither tool updates its objects.`
    );
}

async function listUnrendered(api: ApiConnection, { members, deployers }: Unit): Promise<string[]> {
  const rendered = new Set(members.flatMap(({ objects }) => objects.map(entryId)));
  if (deployers.every(({ deployer }) => deployer.objects.every((object) => rendered.has(entryId(object))))) return [];
  for (const { release } of members) {
    for (const id of await withNewestRender(api, release, (one) => listUpgradedCrds(api, one))) rendered.add(id);
  }
  return deployers.flatMap(({ deployer: { title, objects } }) => {
    const left = objects.filter((object) => !rendered.has(entryId(object))).map(formatObjectRef);
    if (left.length === 0) return [];
    return `No Release renders these objects of ${title}, so they stay and no tool updates them: ${left.join(", ")}.`;
  });
}

/**
 * Returns the IDs of the objects from a chart's `crds/` that the Release updates. The Release's inventory omits these
 * objects, so this reads them from the Render.
 */
async function listUpgradedCrds({ client }: ApiConnection, release: Release): Promise<string[]> {
  const renderRef = release.status?.next?.renderRef;
  if (!renderRef || !release.spec.render.helm?.upgradeCRDs) return [];
  const { objects } = await readRender(client, release, renderRef);
  return objects.filter(isPrerequisite).map((one) => entryId({ ...getGroupVersionKind(one), ...one.metadata }));
}

/** Plans the items one after another, and omits repeated texts. */
export async function merge<T>(items: readonly T[], plan: (item: T) => Promise<Part>): Promise<Required<Part>> {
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
