/** Adds what the Pods show to the health results of workloads. @module */
import { GROUP, type InventoryEntry, type Release, type ReleaseSet } from "../../shared/api/mod.ts";
import { isSound, keepsPodsRunning, omitBuiltInRule } from "../../shared/api/state/mod.ts";
import { getNumber } from "../../shared/base/json_fields/mod.ts";
import { type Clock, forEachLimit, rfc3339 } from "../../shared/base/runtime/mod.ts";
import {
  assess,
  type CompiledHealthRules,
  isIgnored,
  matchCondition,
  usesGenericRules,
} from "../../shared/cluster/health/mod.ts";
import { type Target, unconfined } from "../../shared/cluster/target/mod.ts";
import { type Informer, StatusError } from "../../shared/kube/client/mod.ts";
import { entryId, type EntryKey, isObserved } from "../../shared/status/inventory/mod.ts";
import type { EntryResult, InventoryHealth } from "./assess_entries.ts";
import type { HealthCache } from "./cache.ts";
import { followCronJob, listJobs } from "./indirect/cron_jobs.ts";
import { followCanary } from "./indirect/flagger.ts";
import { findReferences, followHealth, resolveWorkloadRef } from "./indirect/other_controllers.ts";
import { applyNodeLoss, awaitLostNodes, watchNodeLoss } from "./node_loss.ts";
import { markLostPods } from "./pods/lost_pods.ts";
import { getSetKey } from "./pods/soaks.ts";
import { readStanding, type Standing } from "./standing.ts";
import { omitUnset, type PodFacts, PodTracker, type WorkloadState } from "./pods/tracker.ts";
import { isAutoscaled, listPods, type LiveObject, readWantedPods } from "../live/mod.ts";

interface PodContext {
  release: Release;
  sets: Informer<ReleaseSet>;
  target: Target;
  rules: CompiledHealthRules;
  cache: HealthCache;
  hasRunningHooks: boolean;
  settleMs: number | undefined;
  clock: Clock;
  signal: AbortSignal;
}

/** Sets `pods` in the results. A workload is Degraded while Pods that a rollout has just started have a fault. */
export async function addPodFacts(ctx: PodContext, results: InventoryHealth): Promise<void> {
  const { release, cache } = ctx;
  const set = ctx.sets.get(getSetKey(release) ?? "");
  const references = findReferences(results.entries);
  const delegated = new Set(references.values());
  const starting = results.entries.filter((result) => isStarting(result, cache.entry(entryId(result.entry)).pods));
  const followed = results.entries.filter((result) => references.has(result) || isFollowed(result, set !== undefined));
  await forEachLimit(followed, async (result) => {
    const standing = readStanding(release, set, result);
    const target = references.get(result)?.object as LiveObject | undefined;
    const own = result.object as LiveObject | undefined;
    const object = own?.kind === "Rollout" && target ? resolveWorkloadRef(result, target) : own;
    let after = Infinity;
    if (delegated.has(result)) delete cache.entry(entryId(result.entry)).pods;
    else if (keepsPodsRunning(result.entry) && (object?.kind !== "Rollout" || readWantedPods(object))) {
      const isRestStarting = ctx.hasRunningHooks || starting.some((other) => other !== result);
      after = await trackWorkload(ctx, result, object, { ...standing, isRestStarting });
    } else after = await trackOther(ctx, result, standing, target, results);
    result.pods &&= omitUnset({
      ...result.pods,
      revision: standing.revision,
      isScaled: (set && object && isAutoscaled(object)) || undefined,
      // An Argo Rollout with `workloadRef` takes its Pod template from another object, `target`. The drift loop reports
      // an edit of that template on `target`, so the Rollout is not marked as edited.
      ...target && { isEdited: undefined },
    });
    results.after = Math.min(results.after, after);
  });
  awaitLostNodes(results.entries);
}

function isFollowed({ entry, object, isUnverified }: EntryResult, isSetMember: boolean): boolean {
  if (keepsPodsRunning(entry)) return true;
  const live = object as LiveObject | undefined;
  if (!isSetMember || !live || isIgnored(live) || isObserved(entry)) return false;
  return isCronJob(entry) ||
    (usesGenericRules(live) && entry.group !== GROUP && live.status !== undefined && !isUnverified);
}

function isCronJob({ group, kind }: EntryKey): boolean {
  return group === "batch" && kind === "CronJob";
}

/** Whether the object may be what another one's Pods cannot reach yet, such as a database or its migration. */
function isStarting({ entry, object, state }: EntryResult, tracker: PodTracker | undefined): boolean {
  if (!object || (state !== "Progressing" && state !== "Degraded")) return false;
  if (tracker && entry.assessedRenderRef === entry.renderRef) return tracker.isStarting;
  return state === "Progressing" &&
    (keepsPodsRunning(entry) || entry.kind === "Job" || usesGenericRules(object as LiveObject));
}

/** Follows an object whose Pods Convoy does not read. Returns the ms until it must be assessed again. */
async function trackOther(
  ctx: PodContext,
  result: EntryResult,
  standing: Standing,
  target: LiveObject | undefined,
  { entries }: InventoryHealth,
): Promise<number> {
  const { entry } = result;
  const cached = ctx.cache.entry(entryId(entry));
  const known = cached.facts ?? entry.pods;
  const object = result.object as LiveObject;
  const now = ctx.clock.now();
  let after = Infinity;
  if (target) {
    result.pods = followCanary(result, target, known, entries.flatMap(({ object }) => object as LiveObject ?? []));
  } else if (!result.current) result.pods = known;
  else if (isCronJob(entry)) {
    [result.pods, after] = await followCronJob(object, known, {
      ...standing,
      now,
      cached,
      targetTime: readTargetTime(ctx),
      listJobs: () => listJobs(ctx.target.client, entry.namespace, ctx.signal),
    });
  } else [result.pods, after] = followHealth(result, known, standing, cached, ctx.clock);
  cached.facts = result.pods;
  return after;
}

/** Returns the ms until the Pods must be read again. */
async function trackWorkload(
  ctx: PodContext,
  result: EntryResult,
  object: LiveObject | undefined,
  standing: Standing & Pick<WorkloadState, "isRestStarting">,
): Promise<number> {
  const { entry, state, current } = result;
  const cached = ctx.cache.entry(entryId(entry));
  const known = cached.pods?.facts ?? entry.pods;
  if (!object) {
    // Nothing replaces a bare Pod after an eviction. The drift loop reports it as missing.
    result.pods = known &&
      markRoutine({ ...known, isTolerated: undefined }, entry.kind === "Pod" && state === "Missing");
    return Infinity;
  }
  const wanted = readWantedPods(object);
  const isHealthy = state === "Healthy" || state === "Suspended";
  const builtIn = ctx.rules.covers(entry.group, entry.kind) ? assess(object).state : state;
  // A custom rule may accept a workload whose Pods are not ready.
  const isTolerated = isHealthy && builtIn !== "Healthy" && builtIn !== state && known?.phase !== "Settling";
  if (!wanted || isIgnored(object) || isTolerated) {
    delete cached.pods;
    return Infinity;
  }
  // The object may already be that of the next Render, whose first assessment must find the change.
  const isAhead = !current &&
    (["template", "instance", "replicas"] as const).some((key) => known?.[key] !== wanted[key]);
  if (isAhead || isObserved(entry)) {
    result.pods = isAhead ? known : { ...wanted, phase: "Stable" };
    if (!isAhead) delete cached.pods;
    // Without `pods`, `lastHealthy` means that the workload is stable, and these Pods may have just started.
    if (!result.pods) result.lastHealthy = entry.lastHealthy;
    return Infinity;
  }
  const workload = { ...standing, ...describeWorkload(ctx, result, object), wanted };
  const tracker = cached.pods ??= new PodTracker(ctx.clock, known ?? createFacts(ctx.release, result, workload));
  const untilNodes = await watchNodeLoss(cached, result, workload, isHealthy || builtIn === "Healthy", ctx.clock);
  const loss = cached.nodes?.loss;
  const after = await tracker.update(loss?.effect === "Complete" ? { ...workload, isHealthy: true } : workload);
  const { fault, restart, startedBy, isRoutine } = tracker.facts;
  const staysDegraded = state === "Degraded" && entry.state === "Degraded" && !entry.pods?.isRoutine;
  // A custom rule, or the analysis of an Argo Rollout, can find a problem that no Pod shows.
  const hasOtherCause = builtIn === "Healthy" || (state === "Degraded" && entry.kind === "Rollout");
  result.pods = markRoutine(tracker.facts, isRoutine === true && !staysDegraded && !hasOtherCause);
  applyNodeLoss(result, loss, workload);
  const problem = fault ?? (state === "Degraded" && hasOtherCause ? undefined : restart);
  if (problem && startedBy) {
    result.state = fault ? "Degraded" : "Progressing";
    result.message = result.message ? `${result.message}; ${problem}` : problem;
  }
  return Math.min(after, untilNodes);
}

function markRoutine({ isRoutine: _, ...facts }: PodFacts, isRoutine: boolean): PodFacts {
  return isRoutine ? { ...facts, isRoutine } : facts;
}

/** A workload that was rolled out before its Pods were tracked, as by an earlier version of Convoy, counts as stable. */
function createFacts({ status }: Release, { entry, object }: EntryResult, workload: WorkloadState): PodFacts {
  const { uid, generation } = object!.metadata;
  const wasRolledOut = entry.assessedRenderRef === entry.renderRef && status?.history?.at(-1)?.result === "Succeeded";
  const wasHealthy = entry.lastHealthy?.uid === uid && entry.lastHealthy?.generation === generation &&
    !entry.hasOutdatedPods;
  if (!wasRolledOut && !wasHealthy) {
    return { ...workload.wanted, phase: "Untested", ...workload.isSetMember && { endsItself: false } };
  }
  return { ...workload.wanted, phase: "Stable", ...workload.isHealthy && { readyAt: rfc3339(workload.targetTime) } };
}

function readTargetTime({ target, clock }: PodContext): number {
  return unconfined(target).serverTime?.() ?? clock.now();
}

function describeWorkload(
  ctx: PodContext,
  result: EntryResult,
  object: LiveObject,
): Omit<WorkloadState, keyof Standing | "wanted"> {
  const { target } = ctx;
  const { state } = result;
  let pods: ReturnType<WorkloadState["readPods"]> | undefined;
  return {
    resourceVersion: object.metadata.resourceVersion,
    isHealthy: (state === "Healthy" || state === "Suspended") && !result.hasOutdatedPods,
    wasHealthy: state === "Degraded" &&
      matchCondition(object, "Progressing", "True")?.reason === "NewReplicaSetAvailable",
    hasReadyPod: ["readyReplicas", "numberReady"].some((field) => getNumber(object, "status", field)),
    settleMs: ctx.settleMs,
    targetTime: readTargetTime(ctx),
    readPods: () =>
      pods ??= listPods(target.client, object, ctx.signal).then((all) => markLostPods(target, all, readTargetTime(ctx)))
        .catch((error) => {
          if (!(error instanceof StatusError)) throw error;
          const identity = target.grant ? "the Grant's ServiceAccount" : "the Cluster's credentials";
          const isDenied = error.code === 403;
          const advice = isDenied
            ? `allow ${identity} to list pods in its namespace`
            : `listing pods failed with ${error.code}`;
          return { error: `its Pods cannot be read; ${advice}`, isDenied };
        }),
  };
}

/** Returns the entry's new `recovery`. Its cause is a stored text, which is already redacted. */
export function findRecovery(release: Release, result: EntryResult, now: number): InventoryEntry["recovery"] {
  const { entry, state, pods } = result;
  if (!getSetKey(release) || result.assessedRenderRef !== entry.assessedRenderRef) return undefined;
  // The end of a rollout starts the soak period anyway.
  if (release.status?.history?.at(-1)?.result !== "Succeeded") return entry.recovery;
  const time = rfc3339(now);
  if (pods && entry.pods && pods.template !== entry.pods.template) {
    return { time, cause: "its Pod template was changed" };
  }
  if (isSound(entry) || !isSound({ ...entry, state, pods })) return entry.recovery;
  return { time, cause: entry.pods?.fault ?? omitBuiltInRule(entry.message ?? `it was ${entry.state}`) };
}
