/** Plans Convoy's side of a switch: the takeover by a Release, and its return to observing. @module */
import { type Cluster, CLUSTERS, getClusterRef, type Release, RELEASES } from "../../shared/api/mod.ts";
import {
  activePin,
  describeFreeze,
  describeImages,
  describeNotReady,
  describeUnhealthy,
  findMilestone,
  hasNothingToCheck,
  haveSameImages,
  readFreeze,
  readReleaseState,
} from "../../shared/api/state/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { evaluateRolloutWait } from "../../shared/relations/mod.ts";
import { isToolController } from "../../shared/release/gates/other_tool.ts";
import { formatObjectRef, isObserved, managedEntries } from "../../shared/status/inventory/mod.ts";
import { sendAction } from "../commands/common/change.ts";
import {
  compareThroughHub,
  compareWithCluster,
  readRender,
  readStoredSide,
} from "../commands/common/preview/compare.ts";
import { releasePath } from "../commands/common/shared.ts";
import type { ApiConnection } from "../common/connect.ts";
import { rereadRelease } from "../wait/poll.ts";
import { addUnrecordedCommits, readSources } from "../wait/sources.ts";
import type { Part, Step } from "./adapter.ts";
import { isBeingDeployed } from "./catch_up.ts";
import { previewTakeoverHooks } from "./takeover_hooks.ts";
import type { RootOptions } from "./following_root.ts";
import { withNewestRender } from "./newest_render.ts";
import { mayPatchObjects } from "./patch_permission.ts";
import type { Member } from "./units.ts";
import { tryOnCluster } from "../commands/common/preview/preview_request.ts";

/** The reasons of the `Applied` condition that allow a takeover. The takeover applies the Render in `status.next`. */
const READY_REASONS = ["ObserveOnly", "WaitingForSync", "WaitingForDependency"];
/**
 * Matches a warning about a global setting of Argo CD. Such warnings come from the Release that converts the Argo CD
 * repository. Settings for specific resource kinds, such as health checks, do not match, because each affected Release
 * has its own warning about them.
 */
const GLOBAL_SETTING =
  /^ConfigMap \S+\/argocd-(cmd-params-)?cm\b(?!.*(health checks:|resource\.(customizations|(in|ex)clusions|compareoptions)))/;

export interface TakeoverOptions extends RootOptions {
  /** Whether an earlier run has compared the Release, and begun to stop the other tool. */
  isResumed: boolean;
  /**
   * Whether `root` is set and the Argo CD or Flux object is suspended. A suspended Release may then replace that
   * object, because the object deploys no updates either.
   */
  isSuspended: boolean;
  /** The root Release that has generated this Release from an Argo CD or Flux object, if any. */
  root?: Release | undefined;
}

/**
 * Plans the takeover of an application by one Release. In the result, `checks` run after Argo CD or Flux has stopped.
 * The user commits `gitChanges` only after these checks have passed.
 * @param change turns `spec.observeOnly` off
 */
export async function planTakeover(
  api: ApiConnection,
  member: Member,
  change: Part,
  options: TakeoverOptions,
): Promise<Part> {
  const { release } = member;
  const { reason } = options;
  if (hasTakenOver(release) || isDormant(release)) return change;
  const rollout = awaitRollout(api, release, reason);
  if (!isObserving(release)) return { ...change, steps: [...change.steps ?? [], rollout] };
  const blockers = await Array.fromAsync(findBlockers(api, member, options));
  const checked = { ...change, blockers: blockers.length > 0 ? blockers : change.blockers ?? [] };
  if (release.spec.suspend && options.isSuspended) {
    return { ...checked, notes: [`Release ${keyOf(release)} is suspended, and takes over when a commit resumes it.`] };
  }
  return {
    ...checked,
    notes: [
      ...change.notes ?? [],
      ...await Array.fromAsync(listEffects(api, member)),
      ...listDroppedSettings(options.root),
    ],
    checks: [compareAgain(api, release, options)],
    steps: change.gitChanges ? [] : [...change.steps ?? [], rollout],
  };
}

/** @param change turns `spec.observeOnly` on */
export function planHandBack(api: ApiConnection, release: Release, change: Part): Part {
  const hasStopped = (current: Release): boolean =>
    current.spec.observeOnly === true && current.status?.observedSince !== undefined &&
    readReleaseState(current).conditions.Applied.current !== undefined;
  const blockers = [...change.blockers ?? [], ...listLostInputs(release)];
  if (hasStopped(release) && !(release.spec.convertedFrom && change.steps)) return { ...change, blockers };
  const verify: Step = {
    description: `Wait until Release ${keyOf(release)} has stopped writing`,
    advance: async (signal) =>
      hasStopped(await rereadRelease(api.client, release, signal))
        ? { done: true }
        : { pending: "the controller has not reconciled the current spec" },
  };
  const isRollingOut = !isObserving(release) && isProgressing(release);
  const notes = isRollingOut
    ? [`Release ${keyOf(release)} is in the middle of a rollout, which will be left unfinished.`]
    : [];
  return { ...change, blockers, notes: [...change.notes ?? [], ...notes], steps: [...change.steps ?? [], verify] };
}

/** The other tool deploys only what its source has, which can be an older or a rejected version. */
function* listLostInputs(release: Release): Iterable<string> {
  const title = `Release ${keyOf(release)}`;
  const { source, history = [] } = release.status ?? {};
  if (activePin(release)) {
    yield `${title} is pinned, and the other tool would deploy its newest source. ` +
      `Put the pinned version in that source, and run "convoy unpin ${release.metadata.name}".`;
  }
  if (
    release.spec.images?.length && source?.images &&
    history.some(({ images }) => !haveSameImages(images, source.images))
  ) {
    yield `${title} has followed image updates to ${
      describeImages(source.images)
    }, which the other tool's source may lack. ` +
      "Put those tags in that source, and remove spec.images.";
  }
}

/** Whether the Release manages its objects, and its last rollout has succeeded. */
export function hasTakenOver(release: Release): boolean {
  return !isObserving(release) && release.status?.history?.at(-1)?.result === "Succeeded";
}

/** Whether a converted Release is switched, but has been suspended since before its takeover. */
export function isDormant({ spec, status }: Release): boolean {
  return spec.convertedFrom !== undefined && spec.suspend && !spec.observeOnly && status?.observedSince !== undefined;
}

/** Whether the takeover has not started. */
export function isObserving({ spec, status }: Release): boolean {
  return spec.observeOnly === true || status?.observedSince !== undefined;
}

async function* findBlockers(api: ApiConnection, member: Member, options: TakeoverOptions): AsyncIterable<string> {
  const { release, inventory } = member;
  const { metadata: { namespace = "", name }, spec } = release;
  const title = `Release ${keyOf(release)}`;
  const installation = await describeToolInstallation(api.client, release);
  if (installation) return yield `${title} cannot be switched: ${installation}.`;
  for (const { reason, message } of spec.convertedFrom?.blockers ?? []) {
    if (reason !== "Restricted" || !options.ignoreRestrictions) yield `${title} cannot be switched: ${message}.`;
  }
  const cluster = await api.client.get<Cluster>(CLUSTERS, getClusterRef(release));
  const freeze = readFreeze(cluster, api.clock.now());
  if (freeze) yield `${describeFreeze(cluster.metadata.name, freeze)}. Switch when the freeze has ended.`;
  if (spec.suspend && options.isSuspended) return;
  if (spec.suspend) return yield `${title} is paused. Run "convoy unpause ${name}".`;
  if ((spec.desiredState ?? "Running") !== "Running") {
    return yield `${title} would stop its workloads. Set its spec.desiredState to Running.`;
  }
  const difference = await findDifference(api, release, options.isResumed && followsCommits(release));
  if (difference) yield difference;
  const next = release.status?.next;
  if (
    next?.unmonitored && !options.isResumed &&
    (await previewTakeoverHooks(api, release, inventory, next.renderRef)).mayRun
  ) {
    yield `${title} would run hooks, and has no other object from which Convoy could tell that it is already deployed. Sync it with the other tool first.`;
  }
  if (!await mayPatchObjects(api, member)) {
    yield `${title} may not patch its objects. Grant that permission to the credentials of Cluster ${spec.cluster.name}.`;
  }
  const removed = managedEntries(inventory).filter((entry) => !isObserved(entry));
  if (spec.prune && removed.length > 0) {
    yield `${title} would prune ${formatNames(removed.map(formatObjectRef))}, which it applied earlier and no longer ` +
      "renders. Set its spec.prune to false for the switch.";
  }
  for (const dependency of spec.dependsOn ?? []) {
    const other = await ignoreNotFound(api.client.get<Release>(RELEASES, { namespace, name: dependency.name }));
    const until = other && findMilestone(release, other, dependency.until);
    if (other && !until) continue;
    // An interrupted switch of the dependency must not block the rerun that completes it.
    const isSwitching = other && !other.spec.observeOnly && (isObserving(other) || isProgressing(other));
    const cause = other ? !isSwitching && describeNotReady(readReleaseState(other), until) : "it does not exist";
    if (cause) {
      yield `${title} would wait for Release ${dependency.name}: ${cause}. Fix that, or change spec.dependsOn.`;
    }
  }
}

/** Returns why a converted Release must never deploy. The conversion cannot see into a chart from a registry. */
export async function describeToolInstallation(hub: KubeClient, release: Release): Promise<string | undefined> {
  const origin = release.spec.convertedFrom;
  const renderRef = release.status?.next?.renderRef;
  const blocker = origin?.blockers?.find(({ reason }) => reason === "InstallsTool");
  if (blocker || !origin || !renderRef) return blocker?.message;
  const found = (await readRender(hub, release, renderRef)).objects.find((one) => isToolController(one, origin.tool));
  return found && `it has ${found.kind} ${found.metadata.name}, and Convoy never installs the tool that it replaces`;
}

function isProgressing({ status }: Release): boolean {
  return status?.history?.at(-1)?.result === "Progressing";
}

async function* listEffects(api: ApiConnection, { release, inventory }: Member): AsyncIterable<string> {
  const renderRef = release.status?.next?.renderRef;
  if (!renderRef) return;
  const title = `Release ${keyOf(release)}`;
  for (const difference of release.spec.convertedFrom?.differences ?? []) yield `${title} differs: ${difference}.`;
  for (const warning of release.status?.warnings ?? []) yield `${title} warns: ${warning}.`;
  if (followsCommits(release) && readReleaseState(release).conditions.InSync.current?.status === "False") {
    yield `The takeover by ${title} changes the cluster. See "convoy diff ${release.metadata.name}".`;
  }
  const hooks = await previewTakeoverHooks(api, release, inventory, renderRef);
  yield `The takeover by ${title} runs ${hooks.text}.`;
  const unhealthy = describeUnhealthy(readReleaseState(release));
  if (unhealthy) yield `The rollout of ${title} fails unless its objects become healthy: ${unhealthy}.`;
}

function listDroppedSettings(root: Release | undefined): string[] {
  const warnings = root?.status?.warnings?.filter((text) => GLOBAL_SETTING.test(text)) ?? [];
  return warnings.map((text) => `A setting of Argo CD is not carried over: ${text}.`);
}

/** Commits keep arriving while the other tool is stopped. Only the takeover can deploy them, so they must not block it. */
function followsCommits({ spec }: Release): boolean {
  return spec.convertedFrom !== undefined && spec.syncPolicy !== "Manual";
}

function compareAgain(api: ApiConnection, release: Release, { isResumed }: TakeoverOptions): Step {
  return {
    description: `Check that Release ${keyOf(release)} still matches its cluster`,
    advance: async (signal) =>
      withNewestRender(api, await rereadRelease(api.client, release, signal), async (current) => {
        const hasMoved = isResumed || current.status?.next?.renderRef !== release.status?.next?.renderRef;
        const difference = isObserving(current) &&
          await findDifference(api, current, hasMoved && followsCommits(current));
        if (!difference) return { done: true };
        const differs = readReleaseState(current).conditions.InSync.current?.status === "False";
        return { pending: difference, ...differs && { failsIfLasting: difference } };
      }),
  };
}

function awaitRollout(api: ApiConnection, release: Release, reason: string | undefined): Step {
  const { namespace = "", name } = release.metadata;
  const isManual = release.spec.syncPolicy === "Manual" && isObserving(release);
  let isSynced = !isManual;
  return {
    description: isManual
      ? `Sync Release ${keyOf(release)} at the compared revision, and wait for its rollout`
      : `Wait for the rollout of Release ${keyOf(release)}`,
    async advance(signal) {
      const source = await readSources(api.client, release, signal);
      const current = await rereadRelease(api.client, release, signal);
      if (isSynced || !isObserving(current)) {
        // Under manual sync, a newer commit stays pending and does not concern the takeover.
        const revision = current.spec.syncPolicy === "Manual" && !isObserving(current)
          ? current.status?.history?.at(-1)?.renderRef
          : undefined;
        const carried = await addUnrecordedCommits(api.client, current, source, { signal });
        const progress = evaluateRolloutWait(carried, source, { revision, isSynced: true });
        return "done" in progress ? { done: true } : progress;
      }
      const { difference, revision } = await withNewestRender(api, current, async (one) => ({
        difference: await findDifference(api, one),
        revision: one.status?.next?.renderRef,
      }));
      if (difference) return { pending: difference };
      const body = { revision, fetch: false, reason };
      await sendAction(api.client, { method: "POST", path: `${releasePath(namespace, name)}/sync`, body }, {});
      isSynced = true;
      return { pending: "the sync is requested" };
    },
  };
}

/** Returns why the Release is not known to match its cluster. It reads the live objects, because `InSync` can lag. */
async function findDifference(api: ApiConnection, release: Release, mayDiffer = false): Promise<string | undefined> {
  const { namespace = "", name } = release.metadata;
  const title = `Release ${keyOf(release)}`;
  const state = readReleaseState(release);
  const { Applied: { current: applied }, InSync: { current: inSync } } = state.conditions;
  const to = release.status?.next?.renderRef;
  if (applied && !READY_REASONS.includes(applied.reason)) {
    return `${title} is not ready to take over: ${applied.reason}: ${applied.message}`;
  }
  const isEmpty = hasNothingToCheck(state, "InSync");
  if (!applied || !to || !isEmpty && inSync?.status !== "True" && inSync?.status !== "False") {
    const cause = inSync ? ` (${inSync.reason}: ${inSync.message})` : "";
    return `${title} is not compared with its cluster yet${cause}. See "convoy status ${name}".`;
  }
  if (mayDiffer) return undefined;
  const hint = `See "convoy diff ${name}".`;
  if (inSync?.status === "False") {
    const advice = isBeingDeployed(release, api.clock.now())
      ? "Try again when the other tool has deployed the recent commit."
      : hint;
    return `${title} differs from its cluster: ${inSync.message}. ${advice}`;
  }
  // Compare only the objects in the Release's inventory, which omits a chart's `crds/`. If the inventory is empty,
  // compare those CRDs too, because they are the only evidence that Argo CD or Flux has deployed the chart.
  const options = { isInventoryOnly: !isEmpty, format: "text" } as const;
  const hub = await compareThroughHub(api.client, releasePath(namespace, name), { from: "live", to, ...options });
  const result = hub.result?.unknown === 0 ? hub.result : await tryOnCluster(api, release, async (cluster, signal) => {
    const side = await readStoredSide(api.client, release, to);
    return await compareWithCluster(api, cluster, release, side, { ...options, signal });
  });
  if (typeof result === "string" || result.unknown > 0) {
    return `${title} cannot be compared with its cluster: ${
      typeof result === "string" ? result : result.warnings?.[0]
    }`;
  }
  if (result.changedObjects === 0) return undefined;
  return `${title} differs from its cluster in ${formatCount(result.changedObjects, "object")}. ${hint}`;
}
