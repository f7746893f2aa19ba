/** Adds what the Pods show to the health results of workloads. @module */
import { durationMs, type InventoryEntry, type Release, type ReleaseSet } from "../../shared/api/mod.ts";
import { isSound, keepsPodsRunning, omitBuiltInRule } from "../../shared/api/state/mod.ts";
import { type Clock, forEachLimit, rfc3339 } from "../../shared/base/runtime/mod.ts";
import { assess, type CompiledHealthRules, isIgnored } from "../../shared/cluster/health/mod.ts";
import { type Target, unconfined } from "../../shared/cluster/target/mod.ts";
import { type Informer, StatusError } from "../../shared/kube/client/mod.ts";
import { entryId, isObserved } from "../../shared/status/inventory/mod.ts";
import type { EntryResult, InventoryHealth } from "./assess_entries.ts";
import type { HealthCache } from "./cache.ts";
import type { LiveObject } from "./causes/finder.ts";
import { findSoakEnd, getSetKey } from "./pods/soaks.ts";
import { type PodFacts, PodTracker, type WorkloadState } from "./pods/tracker.ts";
import { listPods, readWantedPods, type WantedPods } from "../live/mod.ts";

interface PodContext {
  release: Release;
  sets: Informer<ReleaseSet>;
  target: Target;
  rules: CompiledHealthRules;
  cache: HealthCache;
  clock: Clock;
  signal: AbortSignal;
}

/** Sets `pods` in the results. A workload is Degraded while Pods that a rollout has just started have a fault. */
export async function addPodFacts(ctx: PodContext, results: InventoryHealth): Promise<void> {
  await forEachLimit(results.entries.filter(({ entry }) => keepsPodsRunning(entry)), async (result) => {
    const after = await trackWorkload(ctx, result);
    results.after = Math.min(results.after, after);
  });
}

/** Returns the ms until the Pods must be read again. */
async function trackWorkload(ctx: PodContext, result: EntryResult): Promise<number> {
  const { entry, state, current } = result;
  const cached = ctx.cache.entry(entryId(entry));
  const known = cached.pods?.facts ?? entry.pods;
  const object = result.object as LiveObject | undefined;
  if (!object) {
    // Nothing replaces a bare Pod after an eviction. The drift loop reports it as missing.
    result.pods = known && markRoutine(known, entry.kind === "Pod" && state === "Missing");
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
  const workload = describeWorkload(ctx, result, object, wanted);
  const tracker = cached.pods ??= new PodTracker(ctx.clock, known ?? createFacts(ctx.release, result, workload));
  const after = await tracker.update(workload);
  const { fault, startedBy, isRoutine } = tracker.facts;
  const staysDegraded = state === "Degraded" && entry.state === "Degraded" && !entry.pods?.isRoutine;
  // A custom rule, or the analysis of an Argo Rollout, can find a problem that no Pod shows.
  const hasOtherCause = builtIn === "Healthy" || (state === "Degraded" && entry.kind === "Rollout");
  result.pods = markRoutine(tracker.facts, isRoutine === true && !staysDegraded && !hasOtherCause);
  if (fault && startedBy) {
    result.state = "Degraded";
    result.message = result.message ? `${result.message}; ${fault}` : fault;
  }
  return after;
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
  if (!wasRolledOut && !wasHealthy) return { ...workload.wanted, phase: "Untested" };
  return { ...workload.wanted, phase: "Stable", ...workload.isHealthy && { readyAt: rfc3339(workload.targetTime) } };
}

function describeWorkload(ctx: PodContext, result: EntryResult, object: LiveObject, wanted: WantedPods): WorkloadState {
  const { release, target, clock } = ctx;
  const { entry, state, current } = result;
  const isNewRender = current && entry.assessedRenderRef !== entry.renderRef;
  const isRollingOut = release.status?.history?.at(-1)?.result === "Progressing" ||
    release.spec.desiredState === "Suspended";
  const setKey = getSetKey(release);
  return {
    wanted,
    resourceVersion: object.metadata.resourceVersion,
    isHealthy: (state === "Healthy" || state === "Suspended") && !result.hasOutdatedPods,
    rollout: isNewRender || (current && isRollingOut) ? entry.renderRef : undefined,
    isNewRender,
    isSetMember: setKey !== undefined,
    soakEndsAt: findSoakEnd(ctx.sets.get(setKey ?? ""), release),
    timeoutMs: durationMs(release.spec.timeout),
    targetTime: unconfined(target).serverTime?.() ?? clock.now(),
    readPods: () =>
      listPods(target.client, object, ctx.signal).catch((error) => {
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
