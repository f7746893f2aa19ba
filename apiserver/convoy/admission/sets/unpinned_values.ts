/** Warns when a ReleaseSet starts to combine steps with values that the steps do not control. @module */
import { isObject, type JsonObject } from "../../../../shared/base/json/mod.ts";
import { asArray, valueAt } from "../../../../shared/base/json_fields/mod.ts";

const FIELDS = ["helm.valuesFrom", "substitute.variablesFrom"].map((field) => `spec.template.spec.render.${field}`);

export function warnAboutUnpinnedValues(set: JsonObject, old: JsonObject = {}): string[] {
  return FIELDS.filter((field) => hasUnpinnedValues(set, field) && !hasUnpinnedValues(old, field)).map((field) =>
    `${field}: a change to a ConfigMap or Secret that is read with clusterNamespace is deployed without this set's steps and approvals. ` +
    "To promote such changes step by step, create the object in the ReleaseSet's namespace and remove clusterNamespace, or apply it with a ReleaseSet"
  );
}

function hasUnpinnedValues(set: JsonObject, field: string): boolean {
  return asArray(valueAt(set, "spec.strategy.steps")).length > 0 &&
    valueAt(set, "spec.strategy.commits") !== "Follow" &&
    asArray(valueAt(set, field)).some((entry) => isObject(entry) && entry["clusterNamespace"] !== undefined);
}
