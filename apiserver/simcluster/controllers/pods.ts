/** Simulates the scheduler and the kubelet. @module */
import { getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { type Behavior, readBehavior } from "./behavior.ts";
import { RESOURCES, type SimContext, type SimController } from "./contract.ts";
import {
  buildCondition,
  childMeta,
  getControllerRef,
  getName,
  getNamespace,
  getUid,
  hasBrokenImage,
  hashSuffix,
} from "./fields.ts";
import { followNode, isOnLostNode } from "./nodes.ts";
import { getClaimNames } from "./volumes.ts";

/** Pods are scheduled immediately and become ready after `delays.ready`. A Job's pods finish after `delays.job`. */
export const pods: SimController = {
  resource: RESOURCES.Pod,
  async reconcile(object, ctx) {
    const phase = getString(object, "status", "phase");
    if (phase === "Succeeded" || phase === "Failed") return undefined;
    const spec = getObject(object, "spec");
    if (!getString(spec, "nodeName")) {
      const nodes = (await ctx.store.list(RESOURCES.Node)).filter((node) => !ctx.lostNodes.has(getName(node)));
      if (nodes.length === 0) return undefined;
      spec["nodeName"] = getName(nodes[uidToNumber(object) % nodes.length]!);
      await ctx.store.update(RESOURCES.Pod, object);
      // A claim may have waited for its first consumer.
      for (const claim of getClaimNames(object)) {
        ctx.enqueue(RESOURCES.PersistentVolumeClaim, getNamespace(object), claim);
      }
      return undefined; // The update triggers the next reconcile.
    }
    const owner = await findWorkload(object, ctx);
    if (owner && ctx.rollouts.get(owner.uid)?.countsPods) {
      ctx.enqueue(OWNERS[owner.kind]!, getNamespace(object), owner.name);
    }
    if (await followNode(object, ctx)) {
      const hash = getString(object, "metadata", "labels", "pod-template-hash");
      const isCurrent = !hash || hash === ctx.rollouts.get(owner?.uid ?? "")?.hash;
      if (isCurrent && isOnLostNode(object, ctx)) reportToWorkload(object, owner, "lost", ctx);
      return undefined;
    }
    const crash = hasBrokenImage({ spec }) ||
      (owner !== undefined && ctx.faults.crashes(owner.kind, getNamespace(object), owner.name)) ||
      ctx.faults.crashes("Pod", getNamespace(object), getName(object));
    const created = Date.parse(getString(object, "metadata", "creationTimestamp"));
    const { startMs = ctx.delays.ready, cycle } = readBehavior(spec);
    const readyAt = created + startMs;
    const writeState = (state: PodState) => ctx.store.writeStatus(RESOURCES.Pod, object, podStatus(object, state, ctx));
    if (crash) {
      await writeState(hasBrokenImage({ spec }) ? "pull" : "crash");
      await enqueueBudgets(object, ctx);
      await recordBackOff(object, ctx);
      return undefined;
    }
    if (owner?.kind === "Job") {
      const endsAt = created + ctx.delays.job;
      await writeState(ctx.now >= endsAt ? "done" : "ready");
      return ctx.now >= endsAt ? undefined : endsAt - ctx.now;
    }
    if (cycle && ctx.now >= readyAt) return await runCycle(object, owner, cycle, readyAt, ctx);
    reportToWorkload(object, owner, ctx.now >= readyAt ? "ready" : "starting", ctx);
    const wasReady = isReady(object);
    await writeState(ctx.now >= readyAt ? "ready" : "starting");
    if (wasReady !== (ctx.now >= readyAt)) await enqueueBudgets(object, ctx);
    return ctx.now >= readyAt ? undefined : readyAt - ctx.now;
  },
  async onDelete(object, ctx) {
    reportToWorkload(object, await findWorkload(object, ctx), "deleted", ctx);
    await ctx.store.remove(RESOURCES.Event, getNamespace(object), getEventName(object));
    for (const claim of getClaimNames(object)) {
      ctx.enqueue(RESOURCES.PersistentVolumeClaim, getNamespace(object), claim);
    }
    const owner = getControllerRef(object);
    const resource = owner && OWNERS[owner.kind];
    if (resource) ctx.enqueue(resource, getNamespace(object), owner.name);
  },
};

type Owner = ReturnType<typeof getControllerRef>;

/** Writes the status of a pod whose containers keep exiting. Returns the ms until its next change. */
async function runCycle(
  pod: JsonObject,
  owner: Owner,
  { upMs, downMs, exitCode, reason, times }: NonNullable<Behavior["cycle"]>,
  readyAt: number,
  ctx: SimContext,
): Promise<number | undefined> {
  const period = upMs + downMs;
  const restartCount = Math.min(times, Math.floor((ctx.now - readyAt) / period));
  const startedAt = readyAt + restartCount * period;
  const isUp = restartCount === times || ctx.now < startedAt + upMs;
  const lastStart = isUp ? startedAt - period : startedAt;
  const terminated = {
    exitCode,
    reason,
    startedAt: rfc3339(lastStart),
    finishedAt: rfc3339(lastStart + upMs),
  };
  const status = podStatus(pod, isUp ? "ready" : "crash", ctx);
  for (const container of getItems(status, "containerStatuses")) {
    Object.assign(container, { restartCount, lastState: lastStart < readyAt ? {} : { terminated } });
    if (isUp) container["state"] = { running: { startedAt: rfc3339(startedAt) } };
  }
  await ctx.store.writeStatus(RESOURCES.Pod, pod, status);
  reportToWorkload(pod, owner, isUp ? "ready" : "crash", ctx);
  return restartCount === times ? undefined : startedAt + (isUp ? upMs : period) - ctx.now;
}

/** Lets the status of a workload that has been rolled out show the exit or the replacement of one pod. */
function reportToWorkload(pod: JsonObject, owner: Owner, state: PodState | "deleted" | "lost", ctx: SimContext): void {
  const rollout = owner && ctx.rollouts.get(owner.uid);
  const resource = owner && OWNERS[owner.kind];
  if (!rollout || !resource || !(rollout.complete || state === "lost")) return;
  const disrupted = rollout.disrupted ??= new Map();
  const name = getName(pod);
  const before = disrupted.get(name);
  if (state === "ready") disrupted.delete(name);
  else if (state === "deleted") disrupted.set(name, "Deleted");
  else if (state === "crash" || state === "lost" || before) disrupted.set(name, "Down");
  if ((before === "Down") !== (disrupted.get(name) === "Down")) ctx.enqueue(resource, getNamespace(pod), owner.name);
}

export const isReady = (pod: JsonObject) =>
  getItems(pod, "status", "conditions").some((c) => c["type"] === "Ready" && c["status"] === "True");

const getEventName = (pod: JsonObject): string => `backoff.${getUid(pod)}`;

async function recordBackOff(pod: JsonObject, ctx: SimContext): Promise<void> {
  const namespace = getNamespace(pod);
  const name = getEventName(pod);
  if (await ctx.store.get(RESOURCES.Event, namespace, name)) return;
  const spec = getObject(pod, "spec");
  const container = getItems(spec, "containers")[0] ?? {};
  await ctx.store.create(RESOURCES.Event, {
    apiVersion: "v1",
    kind: "Event",
    metadata: { namespace, name },
    involvedObject: { apiVersion: "v1", kind: "Pod", namespace, name: getName(pod), uid: getUid(pod) },
    type: "Warning",
    reason: "BackOff",
    message: hasBrokenImage({ spec })
      ? `Back-off pulling image "${getString(container, "image")}"`
      : `Back-off restarting failed container ${getString(container, "name")}`,
    source: { component: "kubelet" },
    count: 3,
    lastTimestamp: rfc3339(ctx.now),
  });
}

async function enqueueBudgets(pod: JsonObject, ctx: SimContext): Promise<void> {
  for (const budget of await ctx.store.list(RESOURCES.PodDisruptionBudget, getNamespace(pod))) {
    ctx.enqueue(RESOURCES.PodDisruptionBudget, getNamespace(budget), getName(budget));
  }
}

const OWNERS: Record<string, typeof RESOURCES[keyof typeof RESOURCES] | undefined> = {
  Deployment: RESOURCES.Deployment,
  ReplicaSet: RESOURCES.ReplicaSet,
  ReplicationController: RESOURCES.ReplicationController,
  StatefulSet: RESOURCES.StatefulSet,
  DaemonSet: RESOURCES.DaemonSet,
  Job: RESOURCES.Job,
};

/** Returns the top-level workload of a pod, following a ReplicaSet to its Deployment. */
async function findWorkload(pod: JsonObject, ctx: SimContext): Promise<Owner> {
  const owner = getControllerRef(pod);
  if (owner?.kind !== "ReplicaSet") return owner;
  const set = await ctx.store.get(RESOURCES.ReplicaSet, getNamespace(pod), owner.name);
  return (set && getControllerRef(set)) ?? owner;
}

function uidToNumber(pod: JsonObject): number {
  return Number.parseInt(getUid(pod).replace(/[^0-9a-f]/g, "").slice(0, 6) || "0", 16);
}

type PodState = "starting" | "ready" | "crash" | "pull" | "done";

function podStatus(object: JsonObject, state: PodState, ctx: SimContext): JsonObject {
  const before = getObject(object, "status");
  const ready = state === "ready";
  const started = getString(before, "startTime") || rfc3339(ctx.now);
  const build = (type: string, ok: boolean, reason = "", message = "") =>
    buildCondition(before, type, ok ? "True" : "False", ok ? "" : reason, ok ? "" : message, ctx.now, "lastProbeTime");
  const notReadyReason = state === "done" ? "PodCompleted" : "ContainersNotReady";
  const number = uidToNumber(object);
  const podIP = `10.244.${(number >> 8) & 255}.${number & 255}`;
  const pending = state === "starting" || state === "pull";
  const containers = getItems(object, "spec", "containers").map((c) => {
    const previous = getItems(before, "containerStatuses").find((s) => getString(s, "name") === getString(c, "name")) ??
      {};
    const crashedAt = getString(previous, "lastState", "terminated", "finishedAt") || rfc3339(ctx.now);
    return {
      name: getString(c, "name"),
      image: getString(c, "image"),
      imageID: pending ? "" : `sim://${getString(c, "image")}`,
      ready,
      started: ready,
      restartCount: state === "crash" ? 3 : Number(previous["restartCount"] ?? 0),
      state: buildContainerState(state, getObject(previous, "state"), rfc3339(ctx.now)),
      lastState: state === "crash"
        ? { terminated: { exitCode: 1, reason: "Error", startedAt: started, finishedAt: crashedAt } }
        : {},
    };
  });
  return {
    phase: state === "done" ? "Succeeded" : pending ? "Pending" : "Running",
    qosClass: getString(before, "qosClass") || "BestEffort",
    startTime: started,
    hostIP: "192.0.2.10",
    hostIPs: [{ ip: "192.0.2.10" }],
    ...(pending ? {} : { podIP, podIPs: [{ ip: podIP }] }),
    conditions: [
      build("PodReadyToStartContainers", state !== "done"),
      build("Initialized", true),
      build("Ready", ready, notReadyReason, state === "done" ? "" : "containers are not ready"),
      build("ContainersReady", ready, notReadyReason, state === "done" ? "" : "containers are not ready"),
      build("PodScheduled", true),
    ],
    containerStatuses: containers,
  };
}

function buildContainerState(state: PodState, before: JsonObject, time: string): JsonObject {
  switch (state) {
    case "ready":
      return { running: { startedAt: getString(before, "running", "startedAt") || time } };
    case "starting":
      return { waiting: { reason: "ContainerCreating" } };
    case "pull":
      return { waiting: { reason: "ImagePullBackOff", message: "the image with this tag cannot be pulled" } };
    case "crash":
      return { waiting: { reason: "CrashLoopBackOff", message: "back-off 40s restarting failed container" } };
    case "done":
      return {
        terminated: {
          exitCode: 0,
          reason: "Completed",
          startedAt: getString(before, "running", "startedAt") || time,
          finishedAt: getString(before, "terminated", "finishedAt") || time,
        },
      };
  }
}

/** Creates and deletes the pods of a workload so that exactly the pods in `names` exist. */
export async function syncPods(
  owner: JsonObject,
  template: JsonObject,
  names: readonly string[],
  ctx: SimContext,
  customize: (pod: JsonObject, name: string) => void = () => {},
): Promise<void> {
  const all = await ctx.store.list(RESOURCES.Pod, getNamespace(owner));
  const owned = new Map(all.filter((p) => getControllerRef(p)?.uid === getUid(owner)).map((p) => [getName(p), p]));
  for (const name of owned.keys()) {
    if (!names.includes(name)) await ctx.store.remove(RESOURCES.Pod, getNamespace(owner), name);
  }
  for (const name of names) {
    if (owned.has(name)) continue;
    const meta = getObject(template, "metadata");
    const pod: JsonObject = {
      apiVersion: "v1",
      kind: "Pod",
      metadata: {
        ...childMeta(owner, name, { ...getObject(meta, "labels") }),
        ...(Object.keys(getObject(meta, "annotations")).length > 0
          ? { annotations: { ...getObject(meta, "annotations") } }
          : {}),
      },
      spec: structuredClone(getObject(template, "spec")),
    };
    customize(pod, name);
    await ctx.store.create(RESOURCES.Pod, pod);
  }
}

/** Returns deterministic pod names, so that repeated reconciles create no duplicates. */
export function podNames(owner: JsonObject, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${getName(owner)}-${hashSuffix([getUid(owner), i], 5)}`);
}
