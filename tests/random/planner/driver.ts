/** Calls Convoy's planner, revision store and request handlers without I/O. @module */
import { approve } from "../../../apiserver/convoy/actions/approve.ts";
import { setPin } from "../../../apiserver/convoy/actions/set_pin.ts";
import { voidPinnedApprovals } from "../../../apiserver/convoy/admission/sets/set_requests.ts";
import type { ActionContext, ActionHandler } from "../../../apiserver/generic/mod.ts";
import {
  type DesiredRelease,
  pinKey,
  ResolvedReleaseSet,
  SetRevision,
} from "../../../shared/releaseset/resolve/mod.ts";
import type { SetDeps } from "../../../controllers/releaseset/deps.ts";
import { observeFleet, planSet } from "../../../controllers/releaseset/decide.ts";
import type { Pass } from "../../../controllers/releaseset/load.ts";
import { type CheckReader, type Differences, SoakTimer } from "../../../shared/releaseset/steps/mod.ts";
import type { CurrentInputs } from "../../../controllers/releaseset/revisions/current_inputs.ts";
import { resolveNewest } from "../../../controllers/releaseset/resolve.ts";
import { applyRetention } from "../../../controllers/releaseset/revisions/retention.ts";
import { RevisionStore } from "../../../controllers/releaseset/revisions/store.ts";
import { nextStatus, waitingStatus } from "../../../controllers/releaseset/status.ts";
import { listUpdates } from "../../../controllers/releaseset/writes.ts";
import {
  type Cluster,
  type Release,
  RELEASE_SET,
  type ReleaseInventory,
  type ReleaseSet,
  SET_REVISION,
  SET_ROLLOUT,
  SET_UPDATED_AT,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import {
  findSetHold,
  formatStepRevision,
  listSteps,
  planRollback,
  suggestSetCommands,
} from "../../../shared/api/state/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { type Name, NAMES } from "./configurations.ts";
import { type Content, getCluster, type ModelCluster, type World } from "./model.ts";
import {
  buildCluster,
  buildInventory,
  buildRelease,
  buildSpec,
  render,
  SET_METADATA,
  toClusterName,
  toModelName,
} from "./objects.ts";

/** What the set's status tells a user. */
interface Report {
  reason: string;
  message: string;
  /** The clusters that the message names. */
  named: Name[];
  revision: string;
  steps: { reason: string | undefined; revision: string | undefined; isRollingBack: boolean; clusters: Name[] }[];
  pinned: number[];
  /** When the soak periods started. */
  soaks: string;
  hasTimer: boolean;
}

interface MemberObjects {
  release: Release;
  inventory: ReleaseInventory | undefined;
}

interface WrittenRelease extends Pick<Release, "metadata" | "spec"> {
  overridesFreeze: boolean;
  /** By the state of the cluster. Convoy caches what it has read from an object. */
  objects: Map<string, MemberObjects>;
}

/** What Convoy stores, and what its controller remembers. */
export interface Hub {
  set: ReleaseSet;
  releases: Partial<Record<Name, WrittenRelease | undefined>>;
  timer: ForkedTimer;
  report: Report;
}

const VERBS = ["approve", "rollback", "pin", "unpin", "sync", "pause", "unpause"] as const;

export interface Command {
  verb: typeof VERBS[number];
  step?: number | undefined;
  /** A pin takes the newest revision by default. */
  revision?: string | undefined;
  skip?: boolean;
  waive?: string | undefined;
  overrideFreeze?: boolean;
}

/** A SoakTimer that several successors of a state can continue. */
class ForkedTimer extends SoakTimer {
  readonly #readings = new Map<string, number>();
  readonly #readAt = currentTime;

  constructor(parent?: ForkedTimer) {
    super();
    if (!parent) return;
    this.advanceTo(parent.#readAt);
    for (const [period, ms] of parent.#readings) super.read(period, ms);
  }

  override read(period: string, checkpointMs: number): number {
    const ms = super.read(period, checkpointMs);
    this.#readings.set(period, ms);
    return ms;
  }
}

const SYNC_REQUEST = "2030-01-01T00:00:00Z";

let currentTime = 0;
const clock = { now: (): number => currentTime, monotonic: (): number => currentTime };
const writer = { written: new Map(), rejected: new Map() };
const workloads = { predict: (): object[] => [{ kind: "Deployment", name: "web", hasPods: true }] };
const differences = {
  list(...sides: { members: { content?: ReleaseContent }[] }[]): Differences {
    const [base, other] = sides.map(({ members: [member] }) =>
      member?.content && new Set([...render(member.content.spec).split("+"), member.content.spec.timeout])
    );
    return base && other ? base.symmetricDifference(other) : "Unknown";
  },
};
const rollbacks = {
  compare(
    _set: ReleaseSet,
    { good, bad, candidate }: Record<string, Parameters<typeof differences.list>[0]>,
  ): boolean | string {
    const undone = differences.list(good!, bad!);
    const changes = differences.list(good!, candidate!);
    if (typeof undone === "string" || typeof changes === "string") return "Unknown";
    return undone.size > 0 && undone.isSubsetOf(changes);
  },
};
const repositories = { get: (): undefined => undefined };
/** All states share the store, which names each revision's Render after its inputs. One configuration runs at a time. */
const store = new RevisionStore({ clock, repositories } as unknown as SetDeps);
const clusterCache = new Map<string, Cluster>();
const specCache = new Map<string, ResolvedReleaseSet>();
const inputCache = new Map<string, CurrentInputs>();

function memoize<T>(cache: Map<string, T>, key: string, compute: () => T): T {
  if (!cache.has(key)) cache.set(key, compute());
  return cache.get(key)!;
}

export function createHub(): Hub {
  specCache.clear();
  inputCache.clear();
  const set = { metadata: SET_METADATA, spec: {} } as ReleaseSet;
  return { set, releases: {}, timer: new ForkedTimer(), report: readReport(set, 0) };
}

function readInputs(world: World, selected: readonly Cluster[]): CurrentInputs {
  const { images, ...settings } = world.inputs;
  const specKey = Object.values(settings).join();
  return memoize(inputCache, `${specKey} ${Object.values(images)} ${selected.map((c) => c.metadata.name)}`, () => {
    const resolved = memoize(specCache, specKey, () => {
      return new ResolvedReleaseSet({ metadata: SET_METADATA, spec: buildSpec(world) } as ReleaseSet, new Map());
    });
    const desired = resolved.resolve(selected) as DesiredRelease[];
    const pins = new Map(
      desired.map(({ content }) => content as ReleaseContent).map((content) => {
        const image = images[content.spec.source.git!.path as Name];
        return [pinKey(content), { value: image, revision: image }];
      }),
    );
    const candidate = SetRevision.capture(resolved, selected, desired, pins);
    const renderRef = `render-${inputCache.size}`;
    candidate.store = () => Promise.resolve(renderRef);
    const sources = { pins, sources: [], artifacts: [], revision: "", legacyRevision: "" };
    return { candidate, resolved, desired, sources, child: undefined, isOutdated: false, itemsRevision: undefined };
  });
}

function readObjects({ hub }: World, cluster: ModelCluster): MemberObjects | undefined {
  const written = hub.releases[cluster.name];
  const { applied, wait, pods, appliedAt, podsChangedAt, scaledAt, isPaused, isEdited, isRepaired } = cluster;
  const key = `${applied} ${wait} ${pods} ${appliedAt} ${podsChangedAt} ${scaledAt} ` +
    `${isPaused} ${isEdited} ${isRepaired} ${cluster.isScaledToZero}`;
  return written &&
    memoize(
      written.objects,
      key,
      () => ({ release: buildRelease(written, cluster), inventory: buildInventory(cluster) }),
    );
}

function createCheckReader(world: World, onFailure: (cluster: ModelCluster) => void): CheckReader {
  return ({ check: { name }, revision, clusters, soak, stored }) => {
    if (stored?.state === "Failed") return stored;
    const cluster = clusters.find((cluster) => getCluster(world, toModelName(cluster)).hasBadMetrics);
    if (!cluster) return { name, revision, state: soak?.isOver ? "Passed" : "Pending" };
    onFailure(getCluster(world, toModelName(cluster)));
    return { name, revision, state: "Failed", cluster };
  };
}

/** Returns the informers and the check runner, as far as observing and planning use them. */
function createDeps(world: World, readCheck: CheckReader): SetDeps {
  const members = world.clusters.map((cluster) => readObjects(world, cluster));
  return {
    clock,
    repositories,
    clusters: { get: () => undefined },
    listGrants: () => [],
    releases: { get: () => undefined, byIndex: () => members.flatMap((member) => member?.release ?? []) },
    inventories: { get: (key: string) => members[NAMES.indexOf(toModelName(key))]?.inventory },
    checks: { reader: () => readCheck },
  } as unknown as SetDeps;
}

/** Reconciles the set once. Returns the content of the Releases that it has written. */
export async function reconcile(
  world: World,
  onCheckFailure: (cluster: ModelCluster) => void,
): Promise<Map<ModelCluster, Content>> {
  const { hub, now } = world;
  currentTime = now;
  const selected = world.clusters.filter(({ isSelected }) => isSelected)
    .map((cluster) => memoize(clusterCache, cluster.name + cluster.isFrozen, () => buildCluster(cluster)));
  const inputs = readInputs(world, selected);
  const { pins, approvals, fixes } = hub.set.spec;
  const set = { ...hub.set, spec: { ...inputs.resolved.set.spec, pins, approvals, fixes, suspend: world.isSetPaused } };
  const deps = createDeps(world, createCheckReader(world, onCheckFailure));
  const soakTimer = new ForkedTimer(hub.timer);
  const cache = {
    store,
    writer,
    workloads,
    differences,
    rollbacks,
    soakTimer,
    inputs: { read: () => Promise.resolve(inputs) },
  };
  const sync = set.metadata.annotations && { request: SYNC_REQUEST };
  const revisions = await store.load(set, new AbortController().signal);
  const pass = { set, cache, selected, sync, now, revisions } as unknown as Pass;
  const newest = (await resolveNewest(deps, pass))!;
  if ("message" in newest) {
    storeSet(world, { ...set, status: waitingStatus(set, newest, now) });
    return new Map();
  }
  await store.include(pass.revisions, selected);
  const fleet = observeFleet(deps, pass, inputs);
  const plan = planSet(deps, pass, fleet, inputs);
  hub.timer = soakTimer;
  const status = nextStatus(set, {
    plan: { ...plan, progress: applyRetention(set.spec, plan.progress) },
    clusters: fleet.observe(plan.progress.revisions[0]!.revision),
    assigned: fleet.assign(plan),
    sources: [],
    pinnedArtifacts: [],
    removal: fleet.removal,
    now,
  });
  storeSet(world, { ...set, metadata: SET_METADATA, status });
  return new Map(listUpdates(set, fleet, plan).map((update) => storeRelease(world, update)));
}

function storeSet({ hub, now, trace }: World, set: ReleaseSet): void {
  hub.set = set;
  hub.report = readReport(set, now);
  const { reason, message, steps } = hub.report;
  trace?.(`  ${steps.map((s) => `[${s.clusters} ${s.revision ?? "-"} ${s.reason ?? "Pending"}]`).join(" ")}`);
  trace?.(`    ${reason}: ${message}`);
}

function storeRelease(world: World, update: ReturnType<typeof listUpdates>[number]): [ModelCluster, Content] {
  const { hub } = world;
  const { cluster, content } = update.member;
  const name = toModelName(cluster);
  const spec = content!.spec as Release["spec"];
  const annotations = {
    [SET_REVISION]: content!.digest,
    [SET_ROLLOUT]: formatStepRevision(update),
    [SET_UPDATED_AT]: rfc3339(world.now),
  };
  const metadata = { ...SET_METADATA, name: `web-${cluster}`, labels: { [RELEASE_SET]: "web" }, annotations };
  const overridesFreeze = hub.set.spec.pins?.find(({ step }) => step === update.step)?.overrideFreeze === true;
  hub.releases = { ...hub.releases, [name]: { metadata, spec, overridesFreeze, objects: new Map() } };
  world.trace?.(`  the Release of ${name} gets ${render(spec)} (${annotations[SET_ROLLOUT]})`);
  return [getCluster(world, name), render(spec)];
}

function readReport(set: ReleaseSet, now: number): Report {
  const { reason = "", message = "" } = set.status?.conditions?.find(({ type }) => type === "RolloutSucceeded") ?? {};
  const steps = listSteps(set);
  return {
    reason,
    message,
    named: NAMES.filter((name) => message.includes(toClusterName(name))),
    revision: set.status?.revision ?? "",
    steps: steps.map(({ reason, revision, trigger, clusterNames = [] }) => ({
      reason,
      isRollingBack: trigger === "Rollback",
      revision,
      clusters: clusterNames.map(toModelName),
    })),
    pinned: set.spec.pins?.map(({ step }) => step) ?? [],
    soaks: steps.map(({ soak }) => soak?.startedAt).join(),
    hasTimer: steps.some(({ soakEndsAt }) => soakEndsAt !== undefined && Date.parse(soakEndsAt) > now),
  };
}

export function isHeldBySet({ hub }: World, { name }: ModelCluster): boolean {
  const { metadata, spec } = hub.releases[name]!;
  return findSetHold(hub.set, { metadata, spec } as Release) !== undefined;
}

/** Sends a command as the CLI does. Returns the revision that it applies to, or why it is refused. */
export function send({ hub, now }: World, command: Command): { revision?: string | undefined } | string {
  const { verb, step, ...fields } = command;
  const set = { ...hub.set, spec: { ...hub.set.spec } };
  const fix = verb === "unpin" ? fields.revision?.replace("FIX", hub.report.revision) : undefined;
  const call = (handler: ActionHandler, method: string, body?: object): void => {
    const query = new URLSearchParams({ ...step && { step: `${step}` }, ...fix && { revision: fix } });
    const modify = (change: (object: ReleaseSet) => void): void => change(set);
    handler.run({ name: "web", user: { name: "ann" }, method, query, body, now, modify } as unknown as ActionContext);
    voidPinnedApprovals(set as unknown as JsonObject, hub.set as unknown as JsonObject);
    hub.set = set;
  };
  try {
    if (verb === "approve") {
      call(approve, "POST", {
        step,
        reason: "test",
        revision: fields.revision,
        skip: fields.skip,
        waive: fields.waive,
      });
      const { skips, steps } = set.spec.approvals!;
      return fields.skip || fields.waive
        ? skips!.find((skip) => skip.step === step && skip.check === fields.waive)!
        : steps!.find((approval) => approval.step === step)!;
    }
    if (verb === "pin") {
      const { revision = hub.report.revision, overrideFreeze } = fields;
      call(setPin, "PUT", { step, revision, overrideFreeze, reason: "test" });
      return { revision };
    }
    if (verb === "rollback") {
      const target = planRollback(set, step, now);
      if (typeof target === "string") return target;
      call(setPin, "PUT", { step, revision: target.revision, rollback: true });
    }
    if (verb === "unpin") call(setPin, "DELETE");
    if (verb === "sync") {
      hub.set = { ...set, metadata: { ...SET_METADATA, annotations: { [SYNC_REQUESTED_AT]: SYNC_REQUEST } } };
    }
    return {};
  } catch (error) {
    if (error instanceof StatusError) return error.message;
    throw error;
  }
}

const READ_ONLY_VERBS = ["check", "diff", "get", "history", "status", "tree", "wait"];

/** Lists the commands that `convoy status` suggests, without those that only read. */
export function listSuggestions({ hub, now }: World): { text: string; command: Command }[] {
  return suggestSetCommands(hub.set, now).flatMap(({ command: text }) => {
    const words = text.split(" ");
    if (READ_ONLY_VERBS.includes(words[1]!)) return [];
    if (!VERBS.some((verb) => verb === words[1]) || !/^(releaseset\/)?web$/.test(words[2]!)) {
      throw new Error(`Cannot run the suggested "${text}": add it to the driver`);
    }
    const read = (flag: string): string | undefined =>
      words.includes(flag) ? words[words.indexOf(flag) + 1] : undefined;
    const command = {
      verb: words[1] as Command["verb"],
      step: Number(read("--step")) || undefined,
      revision: read("--revision"),
      waive: read("--waive"),
      skip: words.includes("--skip"),
      overrideFreeze: words.includes("--override-freeze"),
    };
    return { text, command };
  });
}

/** Returns everything in the hub that a later decision can depend on. */
export function describeHub({ hub, clusters }: World): unknown {
  const { spec: { pins, approvals, fixes, suspend }, status } = hub.set;
  const { history = [], revisions = [] } = status!;
  const ends = revisions.map(({ finishedAt }) => Date.parse(finishedAt ?? ""));
  return [
    [pins, approvals, fixes, suspend, hub.set.metadata.annotations, hub.report.reason],
    { ...status, history: undefined, conditions: undefined, clusters: undefined },
    [...new Set(history.map(({ revision }) => revision).reverse())],
    listSteps(hub.set).map(({ step }) => history.findLast((entry) => entry.step === step)),
    clusters.map((
      { name, appliedAt },
    ) => [hub.releases[name]?.metadata.annotations, ends.map((end) => appliedAt <= end)]),
  ];
}
