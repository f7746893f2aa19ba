/** Finds the Secrets that the checks of a ReleaseSet use. @module */
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { objectField, objectItems, stringField } from "../../generic/mod.ts";

export function listCheckSecrets(spec: JsonObject): { check: JsonObject; name: string; field: string }[] {
  return objectItems(objectField(spec, "strategy")["steps"]).flatMap((step, i) =>
    objectItems(step["checks"]).flatMap((check, j) =>
      ["prometheus", "http"].flatMap((type) => {
        const name = stringField(objectField(objectField(check, type), "secretRef"), "name");
        return name ? { check, name, field: `spec.strategy.steps[${i}].checks[${j}].${type}.secretRef` } : [];
      })
    )
  );
}
