/** Plans `convoy switch` for a whole following root. It changes nothing. @module */
import type { Release } from "../../shared/api/mod.ts";
import { readReleaseState, TOOL_NAMES } from "../../shared/api/state/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { mapLimit } from "../../shared/base/runtime/mod.ts";
import { keyOf, type KubeObject } from "../../shared/kube/client/mod.ts";
import { entryId } from "../../shared/status/inventory/mod.ts";
import { formatError } from "../common/format_error.ts";
import { type Step, toAdvance } from "./adapter.ts";
import { isBeingDeployed } from "./catch_up.ts";
import { type FollowedTree, type FollowedUnit, isChildOf, readFollowedTree } from "./followed_tree.ts";
import { isListed, type RootWriter } from "./following_root.ts";
import { withNewestRender } from "./newest_render.ts";
import {
  type Action,
  createGroup,
  EMPTY_PLAN,
  type Group,
  merge,
  type Plan,
  type Planner,
  type UnitPlan,
} from "./plan.ts";
import { readRecord } from "./record.ts";
import {
  describeToolInstallation,
  hasTakenOver,
  isDormant,
  isObserving,
  planHandBack,
  planTakeover,
} from "./takeover.ts";
import { mustFollow } from "./units.ts";

/** Its `gitChanges` hold back only the skipped applications. */
export interface RootPlan extends Plan {
  root: string;
  stages: Stage[];
  skipped: Skipped[];
  notes: string[];
  /**
   * The applications whose earlier switch to Convoy is incomplete: one of their Releases has never rolled out
   * successfully.
   */
  failed: string[];
  /** Whether the command must make and run a second plan after the stages of this one. */
  isPartial: boolean;
}

/** Groups that run concurrently. The next stage starts when all of them have succeeded. */
export interface Stage {
  title: string;
  /** What has happened to a group after its steps, such as `switched`. */
  result: string;
  tasks: Task[];
}

export interface Task {
  title: string;
  group: Group;
  /** The earlier tasks of the stage that must succeed first. */
  after: Task[];
}

export interface Skipped {
  object: string;
  releases: string[];
  causes: string[];
}

type Planned = Map<FollowedUnit, UnitPlan>;

interface Context extends FollowedTree {
  planner: Planner;
  root: Release;
  writer: RootWriter;
  tool: string;
}

export async function createRootPlan(planner: Planner, root: Release, action: Action): Promise<RootPlan> {
  const tree = await readFollowedTree(planner.api.client, planner.sites, root);
  const writer = planner.getWriter(root);
  const tool = TOOL_NAMES[root.spec.render.convert!.tool];
  const context = { ...tree, planner, root, writer, tool };
  const blockers = [...await writer.findBlockers()];
  if (![...tree.applications, ...tree.parents].some(({ deployers }) => deployers.length > 0)) {
    blockers.push(
      `${tool} has none of the objects that Release ${keyOf(root)} converts. ` +
        "If it runs on another cluster, pass that cluster with --tool-context.",
    );
  }
  const plan = { Switch: planApplications, Finish: planFinish, Back: hasBegunFinish(context) ? planUndo : planReturn };
  const part = blockers.length > 0 ? { blockers } : await plan[action](context);
  const { stages = [], ...rest }: Partial<RootPlan> = part;
  const busy = stages.filter(({ tasks }) => tasks.length > 0);
  const groups = busy.flatMap(({ tasks }) => tasks.map(({ group }) => group));
  const empty = { blockers: [], gitChanges: [], skipped: [], notes: [], failed: [], isPartial: false };
  return { action, root: keyOf(root), groups, ...empty, ...rest, stages: busy };
}

async function planApplications(context: Context): Promise<Partial<RootPlan>> {
  const { planner, applications, tool } = context;
  const { chosen, dropped } = await choose(applications, (unit, all) => planner.plan(unit, "Switch", all));
  // The later rollouts of an application are no part of its switch.
  const countWaits = (unit: FollowedUnit): number =>
    hasSwitched(unit) ? Math.max(1, unit.members.filter(({ release }) => !hasTakenOver(release)).length) : 0;
  const due = new Map([...chosen].filter(([unit, { steps }]) => steps.length > countWaits(unit)));
  const switched = [...chosen.keys()].filter((unit) => !due.has(unit));
  const stage = createStage(`Switch from ${tool} to Convoy`, "switched", due, mustFollow);
  const notes = [...listSwitched(switched.length), ...listFailed(switched)];
  return { stages: [stage], ...report(dropped), notes, failed: listFailedTakeovers(switched) };
}

async function planReturn({ planner, root, applications, parents, writer, tool }: Context): Promise<Partial<RootPlan>> {
  const touched = await mapLimit(applications, async (unit) => {
    const entries = await merge(unit.members, ({ release }) => writer.planEntry(release, false));
    return isStopped(unit) || entries.steps.length > 0 || !isObserved(unit) ? [unit] : [];
  });
  const units = touched.flat().reverse();
  const { chosen, dropped } = await choose(units, (unit, all) => planner.plan(unit, "Back", all));
  const stage = createStage(`Return to ${tool}`, "returned", chosen, (one, other) => mustFollow(other, one));
  // Flux does not prune a stopped object, and would not resume it if it returned to Git.
  const known = new Set([...applications, ...parents].map(({ title }) => title));
  const left = (await planner.sites.readTool(root)).map(({ deployer }) => deployer)
    .filter(({ title, object }) => !known.has(title) && isRecordedFor(root, object)).map(({ title }) => title);
  const note =
    `These objects were removed from Git, and stay stopped. Delete them. Otherwise Convoy may deploy them if they return to Git: ${
      left.join(", ")
    }.`;
  return { stages: [stage], ...report(dropped), notes: left.length > 0 ? [note] : [] };
}

async function planFinish(context: Context): Promise<Partial<RootPlan>> {
  const { planner, root, writer, applications, tool } = context;
  const parents = context.parents.filter(exists);
  const planStop = (unit: FollowedUnit, all: FollowedUnit[]): Promise<UnitPlan> => planner.plan(unit, "Switch", all);
  const live = applications.filter(exists);
  // An interrupted finish has stopped parents, so it must be able to go on.
  const alone = hasBegunFinish(context) ? [] : (await choose(live, planStop)).chosen.keys();
  const early = [...alone].filter((unit) => awaitsTakeover(unit) || !isStopped(unit)).map(({ title }) => title);
  if (early.length > 0) {
    return {
      blockers: [
        `These applications can be switched, and still depend on their parents: ${formatNames(early, 10)}. ` +
        `Run "convoy switch ${root.metadata.name}" first.`,
      ],
    };
  }
  const { chosen, dropped } = await choose(live, (unit, all) => planStop(unit, [...parents, ...all]));
  const busy = [...dropped.keys()].filter(({ members }) =>
    members.some(({ release }) => isBeingDeployed(release, planner.api.clock.now()))
  );
  if (busy.length > 0 && !hasBegunFinish(context)) {
    return {
      blockers: [
        `${tool} has yet to deploy a recent commit to these applications: ${
          formatNames(busy.map(({ title }) => title), 10)
        }. When it has, run "convoy switch ${root.metadata.name}", and then repeat --finish.`,
      ],
    };
  }
  const along = [...chosen.keys()].filter((unit) => awaitsTakeover(unit) || !isStopped(unit));
  const absent = [...context.parents, ...applications].filter((unit) => !exists(unit));
  const idle: FollowedUnit[] = [];
  for (const unit of [...parents, ...absent]) {
    const installs = await mapLimit(
      unit.members,
      ({ release }) =>
        withNewestRender(planner.api, release, (one) => describeToolInstallation(planner.api.client, one)),
    );
    if (unit.isSet || installs.some(Boolean)) idle.push(unit);
  }
  const staying = [...dropped.keys()];
  const selected = [...parents, ...chosen.keys()];
  const stops: Planned = new Map();
  const takeovers: Planned = new Map();
  for (const unit of [...parents, ...along]) {
    const stop = await planner.planTool(unit, "planStop", selected);
    const convoy = await merge(idle.includes(unit) ? [] : unit.members, (member) => {
      const steps = isObserving(member.release) ? [writer.awaitRelease(member.release, true)] : [];
      return planTakeover(planner.api, member, { steps }, planner.getTakeoverOptions(unit));
    });
    stops.set(unit, {
      ...await merge([stop, convoy], async (part) => part),
      steps: [...stop.steps, ...convoy.checks],
      commits: [],
    });
    takeovers.set(unit, { ...EMPTY_PLAN, steps: hasSwitched(unit) ? [] : convoy.steps });
  }
  const added = absent.filter((unit) => !idle.includes(unit) && awaitsTakeover(unit));
  const except = [...staying, ...idle].map(({ title }) => title);
  const isSame = String(root.spec.render.convert!.finished?.except) === String(except);
  const record = isSame ? [] : [checkTree(context, staying), recordFinish(context, except)];
  const only = (units: FollowedUnit[]): Planned => new Map(units.map((unit) => [unit, stops.get(unit)!]));
  const left = idle.filter((unit) => parents.includes(unit)).map(({ title }) => title);
  return {
    stages: [
      createStage("Stop the parents", "stopped", only(parents), isChildOf),
      createStage(
        "Stop the applications that can be switched only together with their parents",
        "stopped",
        only(along),
        mustFollow,
      ),
      createRootStage(root, "Record the finish", "recorded", record),
      createStage("Take over", "switched", takeovers, () => false),
    ],
    blockers: [
      ...new Set([...stops.values()].flatMap(({ blockers, gitChanges }) => [...blockers, ...gitChanges])),
      // Neither tool or both would deploy these.
      ...[...dropped].filter(([unit]) => isStopped(unit) || !isObserved(unit)).flatMap(([unit, plan]) => [
        `The switch of ${unit.title} is incomplete. Complete it, or undo it with --back.`,
        ...plan.blockers,
        ...plan.gitChanges,
      ]),
      ...listOverlaps(added, staying),
    ],
    skipped: report(dropped).skipped,
    failed: listFailedTakeovers([...stops.keys()].filter(hasSwitched)),
    notes: [
      ...listFailed([...stops.keys()].filter(hasSwitched)),
      ...describeAll(staying, `stay with ${tool}, and no longer get their specs from Git`),
      ...left.map((title) => `${title} installs ${tool}, so no tool updates its own objects any more.`),
      ...describeAll(added, `are in Git but not in ${tool}, and Convoy will deploy them`),
      `Convoy deploys every application that is added to Git from now on. Nothing of ${tool} is deleted.`,
    ],
  };
}

/** Plans the first half of `--back`. The applications return once their parents have given them current specs. */
async function planUndo(context: Context): Promise<Partial<RootPlan>> {
  const { planner, root, writer, applications, parents, tool } = context;
  const settings = root.spec.render.convert!;
  const stopped = parents.filter(isStopped);
  const released = [...parents, ...applications]
    .filter(({ members }) => members.some(({ release }) => !isListed(settings, release)));
  const selected = [...stopped, ...released.filter(isStopped)];
  const checks: Planned = new Map();
  const resumes: Planned = new Map();
  const handBacks: Planned = new Map();
  for (const unit of stopped) {
    const part = await planner.planTool(unit, "planResume", selected);
    checks.set(unit, { ...EMPTY_PLAN, steps: part.checks });
    resumes.set(unit, { ...part, commits: [] });
  }
  const { except = [] } = settings.finished ?? {};
  for (const unit of released.filter(({ title }) => !except.includes(title))) {
    const part = await merge(
      unit.members,
      async ({ release }) => planHandBack(planner.api, release, { steps: [writer.awaitRelease(release, false)] }),
    );
    handBacks.set(unit, { ...part, commits: [] });
  }
  const parts = await merge([...resumes.values(), ...handBacks.values()], async (part) => part);
  return {
    stages: [
      createStage(`Check that ${tool} can resume the parents`, "checked", checks, isChildOf),
      createRootStage(root, "Undo the finish", "recorded", settings.finished ? [recordFinish(context, undefined)] : []),
      createStage("Stop deploying the applications that --finish took over", "observing", handBacks, () => false),
      createStage("Resume the parents", "resumed", resumes, isChildOf),
    ],
    blockers: [...parts.blockers, ...parts.gitChanges],
    notes: ["The applications return to the other tool in a second plan, once their parents run again."],
    isPartial: true,
  };
}

/** Drops the units that cannot proceed, and then those that needed them. */
async function choose(
  units: FollowedUnit[],
  plan: (unit: FollowedUnit, selected: FollowedUnit[]) => Promise<UnitPlan>,
): Promise<{ chosen: Planned; dropped: Planned }> {
  const dropped: Planned = new Map();
  while (true) {
    const selected = units.filter((unit) => !dropped.has(unit));
    const plans = await mapLimit(selected, async (unit): Promise<[FollowedUnit, UnitPlan]> => [
      unit,
      await plan(unit, selected).catch((error) => ({ ...EMPTY_PLAN, blockers: [formatError(error)] })),
    ]);
    const blocked = plans.filter(([, { blockers, gitChanges }]) => blockers.length + gitChanges.length > 0);
    if (blocked.length === 0) return { chosen: new Map(plans), dropped };
    for (const [unit, part] of blocked) dropped.set(unit, part);
  }
}

/** A change in Git is only worth making for an application that nothing else blocks. */
function report(dropped: Planned): Pick<RootPlan, "skipped" | "gitChanges"> {
  const gitChanges = [...dropped.values()].flatMap(({ blockers, gitChanges }) => blockers.length > 0 ? [] : gitChanges);
  const skipped = [...dropped].map(([{ title, members }, { blockers }]) => ({
    object: title,
    releases: members.map(({ release }) => keyOf(release)),
    causes: blockers.length > 0 ? blockers : [`${title} needs a change first.`],
  }));
  return { skipped, gitChanges: [...new Set(gitChanges)] };
}

/**
 * Returns the step that records `convoy switch --finish` in the root Release's `spec.render.convert.finished`. If
 * `except` is undefined, the step removes that field instead.
 */
function recordFinish({ root, writer }: Context, except: string[] | undefined): Step {
  const field = "spec.render.convert.finished";
  return {
    description: `${except ? `Set ${field} in` : `Remove ${field} from`} Release ${keyOf(root)}`,
    request: toAdvance(() => writer.writeFinished(except)),
    advance: async () => ({ done: true }),
  };
}

/**
 * Returns the step that checks that Argo CD or Flux deploys only the applications in `staying`. The parents are already
 * stopped at that point, so they cannot create an application after the check.
 */
function checkTree({ planner, root }: Context, staying: FollowedUnit[]): Step {
  return {
    description: "Check that no application has appeared",
    async advance() {
      const { applications, parents } = await readFollowedTree(planner.api.client, planner.sites, root);
      const expected = new Set(staying.map(({ title }) => title));
      const changed = [...parents, ...applications]
        .filter((unit) => exists(unit) && isStopped(unit) === expected.has(unit.title));
      if (changed.length > 0) {
        const names = formatNames(changed.map(({ title }) => title));
        return { failed: `These applications have appeared or changed since the plan was made: ${names}` };
      }
      return { done: true };
    },
  };
}

/** After a rename that the tool has not carried out, the old and the new application have the same objects. */
function* listOverlaps(added: FollowedUnit[], staying: FollowedUnit[]): Iterable<string> {
  for (const unit of added) {
    const ids = new Set(unit.members.flatMap(({ objects }) => objects.map(entryId)));
    const other = staying.find(({ deployers }) => deployers[0]!.deployer.objects.some((one) => ids.has(entryId(one))));
    if (!other) continue;
    yield `${unit.title} is only in Git, and has objects that ${other.title} deploys. Sync their parent first.`;
  }
}

function createStage(
  title: string,
  result: string,
  planned: Planned,
  isAfter: (unit: FollowedUnit, other: FollowedUnit) => boolean,
): Stage {
  const tasks = new Map<FollowedUnit, Task>();
  for (const [unit, plan] of planned) {
    if (plan.steps.length === 0) continue;
    const after = [...tasks].filter(([other]) => isAfter(unit, other)).map(([, task]) => task);
    tasks.set(unit, { title: unit.title, group: createGroup(unit, plan), after });
  }
  return { title, result, tasks: [...tasks.values()] };
}

function createRootStage(root: Release, title: string, result: string, steps: Step[]): Stage {
  const group = { releases: [keyOf(root)], tool: undefined, toolObjects: [], steps, commits: [], notes: [] };
  return { title, result, tasks: steps.length > 0 ? [{ title: `Release ${keyOf(root)}`, group, after: [] }] : [] };
}

function describeAll(units: FollowedUnit[], predicate: string): string[] {
  return units.length > 0 ? [`These applications ${predicate}: ${units.map(({ title }) => title).join(", ")}.`] : [];
}

function listSwitched(count: number): string[] {
  return count > 0 ? [`Already switched: ${formatCount(count, "application")}.`] : [];
}

function listFailed(switched: FollowedUnit[]): string[] {
  return switched.flatMap(({ title, members }) =>
    members.filter(({ release }) => hasFailed(release)).map(({ release }) =>
      `Convoy deploys ${title}, but Release ${keyOf(release)} has failed. See "convoy status ${release.metadata.name}".`
    )
  );
}

function listFailedTakeovers(switched: FollowedUnit[]): string[] {
  return switched.filter(({ members }) => !members.every(({ release }) => hasSucceeded(release)))
    .map(({ title }) => title);
}

function hasBegunFinish({ root, parents }: Context): boolean {
  return root.spec.render.convert!.finished !== undefined || parents.some(isStopped);
}

function exists({ deployers }: FollowedUnit): boolean {
  return deployers.length > 0;
}

/** Whether a switch has begun to stop the tool's object. */
function isStopped({ deployers }: FollowedUnit): boolean {
  return deployers.some(({ deployer }) => readRecord(deployer.object));
}

/** Whether the object was stopped for Releases of this root, whose names end with that of the root. */
function isRecordedFor({ metadata: { namespace, name } }: Release, object: KubeObject): boolean {
  return readRecord(object)?.releases.some((key) => key.startsWith(`${namespace}/`) && key.endsWith(`.${name}`)) ??
    false;
}

/** Whether no Release of the unit deploys. */
function isObserved({ members }: FollowedUnit): boolean {
  return members.every(({ release }) =>
    release.spec.observeOnly && (!release.status?.history?.length || release.status.observedSince)
  );
}

function awaitsTakeover({ members }: FollowedUnit): boolean {
  return members.some(({ release }) => isObserving(release) && !isDormant(release));
}

function hasFailed(release: Release): boolean {
  const { Applied, RolloutSucceeded } = readReleaseState(release).conditions;
  return !isObserving(release) && [Applied, RolloutSucceeded].some(({ current }) => current?.status === "False");
}

/** Whether each of the application's Releases has either had a successful rollout or is failing now. */
function hasSwitched({ members }: FollowedUnit): boolean {
  return members.every(({ release }) => hasFailed(release) || hasSucceeded(release));
}

function hasSucceeded(release: Release): boolean {
  return !isObserving(release) && (release.status?.history ?? []).some(({ result }) => result === "Succeeded");
}
