/** Defaulting and validation for PersistentVolume, PersistentVolumeClaim, StorageClass and CSIDriver. @module */
import { equalJson, type JsonObject } from "../../shared/base/json/mod.ts";
import { getString } from "../../shared/base/json_fields/mod.ts";
import { parseQuantity } from "../../shared/cluster/drift/mod.ts";
import { type KindStrategy, required } from "../generic/mod.ts";
import {
  asObject,
  ensureObject,
  forbidden,
  immutable,
  listIn,
  objectAt,
  setDefault,
  setDefaultString,
  unsupported,
} from "./fields.ts";

const ACCESS_MODES = ["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"];

export const persistentVolume: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    setDefaultString(spec, "persistentVolumeReclaimPolicy", "Retain");
    setDefaultString(spec, "volumeMode", "Filesystem");
    setDefault(objectAt(spec, "hostPath"), "type", "");
    setDefaultString(ensureObject(object, "status"), "phase", "Pending");
  },
  allocate(object, old) {
    if (old) return;
    addProtectionFinalizer(object, "kubernetes.io/pv-protection");
    const status = ensureObject(object, "status");
    const created = objectAt(object, "metadata")?.creationTimestamp;
    if (status && created !== undefined) setDefault(status, "lastPhaseTransitionTime", created);
  },
};

/** Adds the finalizer that prevents a volume or claim from being deleted while it is in use. */
function addProtectionFinalizer(object: JsonObject, finalizer: string): void {
  const metadata = ensureObject(object, "metadata");
  if (!metadata) return;
  const finalizers = listIn(metadata, "finalizers");
  if (!finalizers.includes(finalizer)) metadata.finalizers = [...finalizers, finalizer];
}

export const persistentVolumeClaim: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    setDefaultString(spec, "volumeMode", "Filesystem");
    setDefaultString(ensureObject(object, "status"), "phase", "Pending");
  },
  allocate(object, old) {
    if (!old) addProtectionFinalizer(object, "kubernetes.io/pvc-protection");
  },
  validate(object, old) {
    const spec = objectAt(object, "spec");
    const modes = listIn(spec, "accessModes");
    const errors = modes.length === 0
      ? [required("spec.accessModes", "at least 1 access mode is required")]
      : modes.filter((m) => !ACCESS_MODES.includes(String(m))).map((m) =>
        unsupported("spec.accessModes", m, ACCESS_MODES)
      );
    if (objectAt(spec, "resources", "requests")?.storage === undefined) {
      errors.push(required("spec.resources[storage]"));
    }
    const oldSpec = objectAt(old, "spec");
    if (spec && oldSpec) {
      const bound = getString(objectAt(old, "status"), "phase") === "Bound";
      const immutableFields = (s: typeof spec) => {
        const out = { ...s };
        if (bound) delete out.volumeAttributesClassName;
        if (bound) delete out.resources;
        // The volume controller binds a claim once, and may set the default class.
        if (!oldSpec.volumeName) delete out.volumeName;
        if (!oldSpec.storageClassName) delete out.storageClassName;
        return out;
      };
      if (!equalJson(immutableFields(spec), immutableFields(oldSpec))) {
        errors.push(forbidden(
          "spec",
          "spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims",
        ));
      }
      const [next, previous, capacity] = [
        objectAt(spec, "resources", "requests"),
        objectAt(oldSpec, "resources", "requests"),
        objectAt(old, "status", "capacity"),
      ].map((resources) => parseQuantity(resources?.storage) ?? 0n);
      if (next! < previous! && next! <= capacity!) {
        errors.push(forbidden("spec.resources.requests.storage", "field can not be less than status.capacity"));
      }
    }
    return errors;
  },
};

export const storageClass: KindStrategy = {
  prepare(object) {
    setDefaultString(object, "reclaimPolicy", "Delete");
    setDefaultString(object, "volumeBindingMode", "Immediate");
  },
  validate(object, old) {
    if (!getString(object, "provisioner")) return [required("provisioner")];
    if (!old) return [];
    const errors = ["parameters", "provisioner", "reclaimPolicy"].filter((f) =>
      !equalJson(object[f] ?? null, old[f] ?? null)
    ).map((f) => forbidden(f, `updates to ${f} are forbidden.`));
    return [...errors, ...immutable("volumeBindingMode", object.volumeBindingMode, old.volumeBindingMode)];
  },
};

export const csiDriver: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    setDefault(spec, "attachRequired", true);
    for (const field of ["podInfoOnMount", "storageCapacity", "requiresRepublish", "seLinuxMount"]) {
      setDefault(spec, field, false);
    }
    setDefaultString(spec, "fsGroupPolicy", "ReadWriteOnceWithFSType");
    if (listIn(spec, "volumeLifecycleModes").length === 0) spec.volumeLifecycleModes = ["Persistent"];
  },
  validate: (object) => asObject(object.spec) ? [] : [required("spec")],
};
