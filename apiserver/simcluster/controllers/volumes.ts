/** Simulates dynamic provisioning and binding of persistent volumes. @module */
import { asArray, getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { createTimedRollout, RESOURCES, type SimContext, type SimController } from "./contract.ts";
import { getName, getNamespace, getUid } from "./fields.ts";
import type { Resource } from "../../../shared/kube/client/mod.ts";

const PVC_PROTECTION = "kubernetes.io/pvc-protection";
const PV_PROTECTION = "kubernetes.io/pv-protection";
const DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class";

/**
 * Binds a claim after the delay `delays.bind`. The delay starts when the claim is created. With WaitForFirstConsumer,
 * it starts when the claim's first Pod appears. A bound claim is resized immediately.
 */
export const claims: SimController = {
  resource: RESOURCES.PersistentVolumeClaim,
  async reconcile(object, ctx) {
    if (getObject(object, "metadata")["deletionTimestamp"]) {
      if (!await hasConsumer(object, ctx)) {
        await removeFinalizer(object, RESOURCES.PersistentVolumeClaim, PVC_PROTECTION, ctx);
      }
      return undefined;
    }
    const spec = getObject(object, "spec");
    const storage = getObject(spec, "resources", "requests")["storage"] ?? "1Gi";
    const isBound = getString(object, "status", "phase") === "Bound";
    if (isBound && getString(object, "status", "capacity", "storage") === storage) return undefined;
    const volumeName = getString(spec, "volumeName");
    if (isBound || volumeName) {
      await ctx.store.writeStatus(RESOURCES.PersistentVolumeClaim, object, {
        phase: "Bound",
        accessModes: spec["accessModes"] ?? [],
        capacity: { storage },
      });
      return undefined;
    }
    const storageClass = await findStorageClass(object, ctx);
    if (!storageClass) return undefined; // A claim without a StorageClass has no provisioner.
    if (typeof spec["storageClassName"] !== "string") {
      spec["storageClassName"] = getName(storageClass);
      await ctx.store.update(RESOURCES.PersistentVolumeClaim, object);
      return undefined;
    }
    const waits = getString(storageClass, "volumeBindingMode") === "WaitForFirstConsumer";
    if (waits && !await hasConsumer(object, ctx)) return undefined;
    const key = getUid(object);
    const binding = ctx.rollouts.get(key);
    if (!binding) {
      const readyAt = ctx.now + ctx.delays.bind;
      ctx.rollouts.set(key, createTimedRollout(readyAt));
      return ctx.delays.bind;
    }
    if (ctx.now < binding.readyAt) return binding.readyAt - ctx.now;
    ctx.rollouts.delete(key);
    const name = `pvc-${getUid(object)}`;
    await ctx.store.create(RESOURCES.PersistentVolume, buildVolume(object, storageClass, name));
    spec["volumeName"] = name;
    await ctx.store.update(RESOURCES.PersistentVolumeClaim, object);
    return undefined;
  },
  async onDelete(object, ctx) {
    const name = getString(object, "spec", "volumeName");
    const volume = name ? await ctx.store.get(RESOURCES.PersistentVolume, "", name) : undefined;
    if (volume && getString(volume, "spec", "persistentVolumeReclaimPolicy") === "Delete") {
      await ctx.store.remove(RESOURCES.PersistentVolume, "", name);
    }
  },
};

async function removeFinalizer(
  object: JsonObject,
  resource: Resource,
  finalizer: string,
  ctx: SimContext,
): Promise<void> {
  const metadata = getObject(object, "metadata");
  const finalizers = asArray(metadata["finalizers"]);
  if (!finalizers.includes(finalizer)) return;
  metadata["finalizers"] = finalizers.filter((f) => f !== finalizer);
  await ctx.store.update(resource, object);
}

async function findStorageClass(claim: JsonObject, ctx: SimContext): Promise<JsonObject | undefined> {
  const name = getObject(claim, "spec")["storageClassName"];
  if (typeof name === "string") return name ? await ctx.store.get(RESOURCES.StorageClass, "", name) : undefined;
  const all = await ctx.store.list(RESOURCES.StorageClass);
  return all.find((c) => getString(c, "metadata", "annotations", DEFAULT_CLASS) === "true");
}

async function hasConsumer(claim: JsonObject, ctx: SimContext): Promise<boolean> {
  const pods = await ctx.store.list(RESOURCES.Pod, getNamespace(claim));
  return pods.some((p) => getClaimNames(p).includes(getName(claim)));
}

export function getClaimNames(pod: JsonObject): string[] {
  return getItems(pod, "spec", "volumes").map((v) => getString(v, "persistentVolumeClaim", "claimName")).filter((n) =>
    n
  );
}

function buildVolume(claim: JsonObject, storageClass: JsonObject, name: string): JsonObject {
  const spec = getObject(claim, "spec");
  return {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name, annotations: { "pv.kubernetes.io/provisioned-by": getString(storageClass, "provisioner") } },
    spec: {
      accessModes: spec["accessModes"] ?? [],
      capacity: { storage: getObject(spec, "resources", "requests")["storage"] ?? "1Gi" },
      claimRef: {
        apiVersion: "v1",
        kind: "PersistentVolumeClaim",
        namespace: getNamespace(claim),
        name: getName(claim),
        uid: getUid(claim),
      },
      csi: { driver: getString(storageClass, "provisioner"), volumeHandle: name },
      persistentVolumeReclaimPolicy: getString(storageClass, "reclaimPolicy") || "Delete",
      storageClassName: getName(storageClass),
      volumeMode: getString(spec, "volumeMode") || "Filesystem",
    },
  };
}

/** Marks claimed volumes as Bound and blocks their deletion while the claim exists. */
export const volumes: SimController = {
  resource: RESOURCES.PersistentVolume,
  async reconcile(object, ctx) {
    const claim = getObject(object, "spec", "claimRef");
    if (getObject(object, "metadata")["deletionTimestamp"]) {
      const resource = RESOURCES.PersistentVolumeClaim;
      const used = await ctx.store.get(resource, getString(claim, "namespace"), getString(claim, "name"));
      if (!used || getUid(used) !== getString(claim, "uid")) {
        await removeFinalizer(object, RESOURCES.PersistentVolume, PV_PROTECTION, ctx);
      }
      return undefined;
    }
    const claimed = Object.keys(claim).length > 0;
    await ctx.store.writeStatus(RESOURCES.PersistentVolume, object, {
      ...getObject(object, "status"),
      phase: claimed ? "Bound" : "Available",
    });
    return undefined;
  },
};

/** Requeues unbound claims when a StorageClass is created or changed. */
export const storageClasses: SimController = {
  resource: RESOURCES.StorageClass,
  async reconcile(_object, ctx) {
    for (const claim of await ctx.store.list(RESOURCES.PersistentVolumeClaim)) {
      if (getString(claim, "status", "phase") !== "Bound") {
        ctx.enqueue(RESOURCES.PersistentVolumeClaim, getNamespace(claim), getName(claim));
      }
    }
    return undefined;
  },
};
