/**
 * Simulated controllers for Services, Ingresses, Namespaces, ServiceAccounts, PodDisruptionBudgets and APIServices.
 * @module
 */
import { getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { selectorMatches } from "../../builtin/mod.ts";
import { createTimedRollout, RESOURCES, type SimContext, type SimController } from "./contract.ts";
import { buildCondition, getGeneration, getName, getNamespace, getUid, hashSuffix } from "./fields.ts";
import { isReady } from "./pods.ts";

/** Derives a stable address in the documentation range 198.51.100.0/24 from an object's UID. */
function deriveAddress(object: JsonObject): string {
  let n = 7;
  for (const c of hashSuffix(getUid(object))) n = (n * 31 + c.charCodeAt(0)) % 254;
  return `198.51.100.${n + 1}`;
}

async function assignAddress(
  object: JsonObject,
  ctx: SimContext,
  resource: SimController["resource"],
): Promise<number | undefined> {
  const status = getObject(object, "status");
  if (getItems(status, "loadBalancer", "ingress").length > 0) return undefined;
  const key = getUid(object);
  const known = ctx.rollouts.get(key);
  const readyAt = known?.readyAt ?? ctx.now + ctx.delays.address;
  if (ctx.now < readyAt) {
    ctx.rollouts.set(key, createTimedRollout(readyAt));
    return readyAt - ctx.now;
  }
  ctx.rollouts.delete(key);
  await ctx.store.writeStatus(resource, object, {
    ...status,
    loadBalancer: { ingress: [{ ip: deriveAddress(object) }] },
  });
  return undefined;
}

/** LoadBalancer Services get an address after `delays.address`. It is removed when the type changes. */
export const services: SimController = {
  resource: RESOURCES.Service,
  async reconcile(object, ctx) {
    if (getString(object, "spec", "type") === "LoadBalancer") {
      return assignAddress(object, ctx, RESOURCES.Service);
    }
    const status = getObject(object, "status");
    if (getItems(status, "loadBalancer", "ingress").length > 0) {
      await ctx.store.writeStatus(RESOURCES.Service, object, { ...status, loadBalancer: {} });
    }
    return undefined;
  },
};

export const ingresses: SimController = {
  resource: RESOURCES.Ingress,
  reconcile: (object, ctx) => assignAddress(object, ctx, RESOURCES.Ingress),
};

export const namespaces: SimController = {
  resource: RESOURCES.Namespace,
  async reconcile(object, ctx) {
    if (getObject(object, "metadata")["deletionTimestamp"]) return undefined;
    await ctx.store.create(RESOURCES.ServiceAccount, {
      apiVersion: "v1",
      kind: "ServiceAccount",
      metadata: { name: "default", namespace: getName(object) },
    });
    return undefined;
  },
};

/** Triggers the recreation of a deleted `default` ServiceAccount. */
export const serviceAccounts: SimController = {
  resource: RESOURCES.ServiceAccount,
  reconcile: () => Promise.resolve(undefined),
  async onDelete(object, ctx) {
    if (getName(object) === "default") ctx.enqueue(RESOURCES.Namespace, "", getNamespace(object));
  },
};

export const disruptionBudgets: SimController = {
  resource: RESOURCES.PodDisruptionBudget,
  async reconcile(object, ctx) {
    const spec = getObject(object, "spec");
    const before = getObject(object, "status");
    const pods = (await ctx.store.list(RESOURCES.Pod, getNamespace(object))).filter((p) =>
      selectorMatches(getObject(spec, "selector"), getObject(p, "metadata", "labels"))
    );
    const healthy = pods.filter(isReady).length;
    const resolveIntOrPercent = (v: unknown): number =>
      typeof v === "number" ? v : typeof v === "string" ? Math.ceil(pods.length * Number.parseInt(v) / 100) : 0;
    const desired = spec["minAvailable"] !== undefined
      ? resolveIntOrPercent(spec["minAvailable"])
      : Math.max(0, pods.length - resolveIntOrPercent(spec["maxUnavailable"]));
    const allowed = Math.max(0, healthy - desired);
    const reason = allowed > 0 ? "SufficientPods" : "InsufficientPods";
    await ctx.store.writeStatus(RESOURCES.PodDisruptionBudget, object, {
      observedGeneration: getGeneration(object),
      conditions: [{
        ...buildCondition(before, "DisruptionAllowed", allowed > 0 ? "True" : "False", reason, "", ctx.now),
        message: "",
        observedGeneration: getGeneration(object),
      }],
      currentHealthy: healthy,
      desiredHealthy: desired,
      disruptionsAllowed: allowed,
      expectedPods: pods.length,
    });
    return undefined;
  },
};

export const apiServices: SimController = {
  resource: RESOURCES.APIService,
  async reconcile(object, ctx) {
    const local = Object.keys(getObject(object, "spec", "service")).length === 0;
    const [reason, message] = local
      ? ["Local", "Local APIServices are always available"]
      : ["Passed", "all checks passed"];
    const condition = buildCondition(getObject(object, "status"), "Available", "True", reason, message, ctx.now);
    await ctx.store.writeStatus(RESOURCES.APIService, object, { conditions: [condition] });
    return undefined;
  },
};
