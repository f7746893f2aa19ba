/** Field accessors and rollout tracking shared by the simulated controllers. @module */
import { canonicalJson, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { readBehavior } from "./behavior.ts";
import type { Rollout, SimContext } from "./contract.ts";
import { setCondition } from "../../../shared/kube/controller/mod.ts";

export function getNumber(object: JsonObject, field: string, fallback = 0): number {
  const value = object[field];
  return typeof value === "number" ? value : fallback;
}

export const getName = (object: JsonObject): string => getString(object, "metadata", "name");
/** Returns `metadata.namespace`, or an empty string for a cluster-scoped object. */
export const getNamespace = (object: JsonObject): string => getString(object, "metadata", "namespace");
export const getUid = (object: JsonObject): string => getString(object, "metadata", "uid");
export const getGeneration = (owner: JsonObject): number => getNumber(getObject(owner, "metadata"), "generation");

export function getControllerRef(object: JsonObject): { kind: string; name: string; uid: string } | undefined {
  const ref = getItems(object, "metadata", "ownerReferences").find((owner) => owner["controller"] === true);
  return ref && { kind: getString(ref, "kind"), name: getString(ref, "name"), uid: getString(ref, "uid") };
}

/** Builds the metadata of a dependent object, with a controller reference to its owner. */
export function childMeta(owner: JsonObject, name: string, labels: JsonObject): JsonObject {
  return {
    name,
    namespace: getNamespace(owner),
    labels,
    ownerReferences: [{
      apiVersion: getString(owner, "apiVersion"),
      kind: getString(owner, "kind"),
      name: getName(owner),
      uid: getUid(owner),
      controller: true,
      blockOwnerDeletion: true,
    }],
  };
}

const ALPHABET = "bcdfghjklmnpqrstvwxz2456789";

/** Hashes a value into a short, deterministic suffix for object names. */
export function hashSuffix(value: JsonValue, length = 10): string {
  const json = canonicalJson(value);
  let a = 0x811c9dc5;
  let b = 0x01000193;
  for (let i = 0; i < json.length; i++) {
    a = Math.imul(a ^ json.charCodeAt(i), 0x01000193) >>> 0;
    b = Math.imul(b ^ json.charCodeAt(i), 0x85ebca6b) >>> 0;
  }
  let out = "";
  for (let i = 0; i < length; i++) {
    out += ALPHABET[(i % 2 ? a : b) % ALPHABET.length];
    if (i % 2) a = Math.floor(a / ALPHABET.length) || b ^ 0x9e3779b9;
    else b = Math.floor(b / ALPHABET.length) || 0x85ebca6b;
    a >>>= 0;
    b >>>= 0;
  }
  return out;
}

/**
 * Builds a condition from the previous status `before`, in the format of the built-in kinds. Empty reasons and messages
 * are omitted, and `extra` names the additional timestamp that the kind's conditions have.
 */
export function buildCondition(
  before: JsonObject,
  type: string,
  status: "True" | "False" | "Unknown",
  reason: string,
  message: string,
  now: number,
  extra?: "lastUpdateTime" | "lastProbeTime",
): JsonObject {
  const time = rfc3339(now);
  const old = getItems(before, "conditions").find((c) => getString(c, "type") === type);
  const previous = old && [{
    type,
    status: old["status"] as typeof status,
    reason: getString(old, "reason"),
    message: getString(old, "message"),
    lastTransitionTime: getString(old, "lastTransitionTime") || time,
  }];
  const next = setCondition(previous, { type, status, reason, message }, now);
  const out: JsonObject = { type, status };
  if (extra === "lastUpdateTime") out["lastUpdateTime"] = next === previous ? old?.["lastUpdateTime"] ?? time : time;
  if (extra === "lastProbeTime") out["lastProbeTime"] = null;
  out["lastTransitionTime"] = next[0]!.lastTransitionTime;
  if (reason) out["reason"] = reason;
  if (message) out["message"] = message;
  return out;
}

/** Reports whether a container uses the image tag `broken`, which simulates a failed image pull. */
export function hasBrokenImage(template: JsonObject): boolean {
  const spec = getObject(template, "spec");
  return [...getItems(spec, "containers"), ...getItems(spec, "initContainers")].some((c) =>
    /:broken$/.test(getString(c, "image"))
  );
}

/** Updates and returns a workload's rollout state from its template, replica count and injected faults. */
export function trackRollout(
  object: JsonObject,
  template: JsonObject,
  replicas: number,
  settled: boolean,
  ctx: SimContext,
): Rollout {
  const { now, delays } = ctx;
  const startMs = readBehavior(getObject(template, "spec")).startMs ?? delays.ready;
  const uid = getUid(object);
  const hash = hashSuffix(template);
  // A workload without replicas has no pods that could crash.
  const allPodsCrash = replicas > 0 &&
    ctx.faults.crashes(getString(object, "kind"), getNamespace(object), getName(object));
  const crash = allPodsCrash || (replicas > 0 && hasBrokenImage(template));
  const seconds = getNumber(getObject(object, "spec"), "progressDeadlineSeconds", 600);
  const deadlineAt = now + (delays.progressDeadline ?? seconds * 1000);
  const before = ctx.rollouts.get(uid);
  const rollout: Rollout = before ?? {
    hash,
    // A workload that is already settled when first seen was rolled out before this process restarted.
    stableHash: settled ? hash : "",
    replicas,
    crash,
    allPodsCrash,
    readyAt: settled ? now : now + startMs,
    deadlineAt,
    complete: settled,
  };
  if (rollout.hash !== hash) {
    delete rollout.disrupted;
    Object.assign(rollout, { hash, complete: false, readyAt: now + startMs, deadlineAt });
  } else if (replicas > rollout.replicas) rollout.readyAt = now + startMs;
  if (rollout.crash && !crash) rollout.readyAt = now + startMs;
  if (replicas === 0 && !crash) rollout.readyAt = now;
  rollout.replicas = replicas;
  rollout.crash = crash;
  rollout.allPodsCrash = allPodsCrash;
  if (!crash && now >= rollout.readyAt) {
    rollout.complete = true;
    rollout.stableHash = hash;
  }
  ctx.rollouts.set(uid, rollout);
  return rollout;
}

/** Counts the ready pods of a rollout that has become ready. */
export function countReady({ replicas, disrupted }: Rollout): number {
  return Math.max(0, replicas - [...disrupted?.values() ?? []].filter((state) => state === "Down").length);
}

/** Returns the ms until the rollout becomes ready or exceeds its deadline, or undefined if neither is pending. */
export function timeUntilRolloutEnds(rollout: Rollout, now: number): number | undefined {
  if (rollout.crash) return rollout.complete || now >= rollout.deadlineAt ? undefined : rollout.deadlineAt - now;
  return now >= rollout.readyAt ? undefined : rollout.readyAt - now;
}
